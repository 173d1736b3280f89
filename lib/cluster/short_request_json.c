#include "cluster/short_request_json.h"

#include "base/clean.h"
#include "json/json.h"

enum { LENGTH_MAX_MS = 2 * 86400 * 1000 }; /* more than short_lease and its margin can be */

#define SHORT_ASK_TEXT(name, text) [SHORT_##name] = (text),
static const char *const ask_names[] = { SHORT_ASKS(SHORT_ASK_TEXT) };

void short_request_write(struct text *to, const struct short_request *request)
{
    auto_json json_t *body =
        json_pack("{s:s,s:I,s:I,s:I,s:I}", "ask", ask_names[request->ask], "process",
                  (json_int_t)request->process, "revision", (json_int_t)request->revision, "lease",
                  (json_int_t)request->lease_id, "length_ms", (json_int_t)request->length_ms);
    json_write(to, body);
}

bool short_request_from_json(const json_t *body, struct short_request *ret_request)
{
    enum short_ask ask = 0;
    while (ask < SHORT_ASK_MAX && !text_equal(json_string_at(body, "ask"), ask_names[ask]))
        ask++;
    *ret_request =
        (struct short_request){ ask, json_int_at(body, "process"), json_int_at(body, "revision"),
                                json_int_at(body, "lease"), json_int_at(body, "length_ms") };
    bool names_lease = ret_request->revision > 0 && ret_request->length_ms > 0 &&
                       ret_request->length_ms <= LENGTH_MAX_MS;
    return ask == SHORT_IDENTIFY || (ask != SHORT_ASK_MAX && names_lease);
}
