#include "ctl/alarms.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/rest.h"

enum { FETCH_MS = 1000 };

struct fetch {
    struct loop *loop;
    size_t *pending;
    json_t *member;
    struct http_call *call;
};

static void copy_alarms(json_t *member, const json_t *status)
{
    json_t *alarms = json_object_get(json_object_get(status, "pgvigil"), "alarms");
    if (json_array_size(alarms) > 0)
        json_object_set(member, "alarms", alarms);
}

static void on_status(void *arg, const struct http_result *result)
{
    struct fetch *fetch = arg;
    auto_json json_t *status = result->code == ERR_OK && result->body != NULL
                                   ? json_parse_or_null(result->body, strlen(result->body))
                                   : NULL;
    if (status != NULL)
        copy_alarms(fetch->member, status);
    else
        json_object_set_new(fetch->member, "alarms_unknown", json_true());
    if (--*fetch->pending == 0)
        loop_stop(fetch->loop);
}

void ctl_alarms_fetch(struct ctl *ctl, json_t *members)
{
    size_t n = json_array_size(members), pending = n;
    if (n == 0)
        return;
    auto_free struct fetch *fetches = mem_array(n, sizeof(struct fetch));
    for (size_t i = 0; i < n; i++) {
        struct fetch *fetch = &fetches[i];
        *fetch = (struct fetch){ .loop = ctl->loop,
                                 .pending = &pending,
                                 .member = json_array_get(members, i) };
        auto_free char *url = ctl_url_with_path(ctl_member_url(fetch->member), REST_PATRONI);
        const struct http_request request = { .method = "GET",
                                              .url = url,
                                              .member = json_string_at(fetch->member, "name"),
                                              .timeout_ms = FETCH_MS,
                                              .connect_timeout_ms = FETCH_MS,
                                              .tls = ctl->tls };
        fetch->call = http_start(ctl->http, &request, on_status, fetch);
    }
    loop_run(ctl->loop);
    for (size_t i = 0; i < n; i++)
        http_call_free(fetches[i].call);
}

/* Appends "code: message", without control characters that could break a TSV row or terminal. */
static void add_alarm(struct text *to, const json_t *alarm)
{
    size_t at = to->len;
    text_addf(to, "%s: %s", json_string_or_empty(alarm, "code"),
              json_string_or_empty(alarm, "message"));
    for (; at < to->len; at++)
        if ((unsigned char)to->data[at] < ' ')
            to->data[at] = ' ';
}

void ctl_alarms_print(const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const json_t *alarms = json_object_get(member, "alarms");
        if (json_object_get(member, "alarms_unknown") != NULL)
            printf(" Alarms of %s are unknown: its REST API did not answer\n",
                   json_string_or_empty(member, "name"));
        for (size_t j = 0; j < json_array_size(alarms); j++) {
            auto_text struct text line = text_new(LIMIT_FILE);
            add_alarm(&line, json_array_get(alarms, j));
            printf(" Alarm on %s: %s\n", json_string_or_empty(member, "name"), text_str(&line));
        }
    }
}

json_t *ctl_alarms_line(const json_t *alarms)
{
    auto_text struct text line = text_new(LIMIT_FILE);
    for (size_t i = 0; i < json_array_size(alarms); i++) {
        text_add(&line, i > 0 ? " | " : "");
        add_alarm(&line, json_array_get(alarms, i));
    }
    return json_string(text_str(&line));
}

const char *ctl_alarm_message(const json_t *status, const char *code)
{
    const json_t *alarms = json_object_get(json_object_get(status, "pgvigil"), "alarms");
    for (size_t i = 0; i < json_array_size(alarms); i++)
        if (strcmp(json_string_or_empty(json_array_get(alarms, i), "code"), code) == 0)
            return json_string_or_empty(json_array_get(alarms, i), "message");
    return NULL;
}
