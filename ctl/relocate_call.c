/* REST requests and polling for "pgvigilctl relocate". */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/relocate.h"

enum { GET_MS = 5000, POST_MS = 20000, POLL_MS = 500 };

static struct ctl_answer post(struct ctl *ctl, const char *api_url, const char *path,
                              const json_t *body, struct text *why)
{
    auto_free char *url = ctl_url(api_url, path);
    auto_text struct text text = text_new(LIMIT_HTTP_BODY);
    json_write(&text, body);
    struct ctl_answer answer = ctl_rest(ctl, "POST", url, text_str(&text), POST_MS);
    if (answer.code != ERR_OK)
        text_addf(why, "%s: %s", url, answer.error);
    else if (answer.status >= 300)
        text_addf(why, "%s: status %d, %s", url, answer.status, answer.body);
    return answer;
}

static json_t *consume_json_reply(struct ctl_answer *answer)
{
    json_t *json = NULL;
    if (answer->code == ERR_OK && answer->status == 200)
        (void)json_parse(answer->body, strlen(answer->body), "reply", &json, NULL);
    ctl_answer_done(answer);
    return json;
}

json_t *relocate_check(const struct relocate *relocate, const char *api_url, struct text *why)
{
    auto_json json_t *body = json_pack("{s:s,s:b}", "as", relocate->as, "check", true);
    struct ctl_answer answer = post(relocate->ctl, api_url, REST_RELOCATE, body, why);
    return consume_json_reply(&answer);
}

bool relocate_post(struct ctl *ctl, const char *api_url, const char *path, const json_t *body,
                   struct text *why)
{
    struct ctl_answer answer = post(ctl, api_url, path, body, why);
    ctl_answer_done(&answer);
    return answer.code == ERR_OK && answer.status < 300;
}

json_t *relocate_get(struct ctl *ctl, const char *api_url, const char *path)
{
    auto_free char *url = ctl_url(api_url, path);
    struct ctl_answer answer = ctl_rest(ctl, "GET", url, NULL, GET_MS);
    return consume_json_reply(&answer);
}

bool relocate_await(struct relocate *relocate, relocate_step_fn *step, void *arg)
{
    for (;;) {
        auto_text struct text why = text_new(LIMIT_LOG_LINE);
        enum relocate_step result = step(relocate, arg, &why);
        if (result == RELOCATE_FAILED)
            ctl_fail("%s", text_str(&why));
        if (result != RELOCATE_WAITS)
            return result == RELOCATE_DONE;
        if (!mono_before(clock_mono(), relocate->deadline)) {
            ctl_fail("timed out: %s. Repeat the command to continue", text_str(&why));
            return false;
        }
        if (!text_equal(text_str(&why), text_str(&relocate->waiting_for)))
            printf("  %s\n", text_str(&why));
        (void)fflush(stdout);
        text_clear(&relocate->waiting_for);
        text_add(&relocate->waiting_for, text_str(&why));
        ctl_sleep(relocate->ctl, POLL_MS);
    }
}
