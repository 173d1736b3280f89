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
    struct ctl_answer answer = ctl_rest_request(ctl, "POST", api_url, path, body, POST_MS);
    if (answer.code != ERR_OK)
        text_addf(why, "%s: %s", answer.url, answer.error);
    else if (answer.status >= 300)
        text_addf(why, "%s: status %d, %s", answer.url, answer.status, answer.body);
    return answer;
}

json_t *relocate_request_dry_run(const struct relocate *relocate, const char *api_url,
                                 struct text *why)
{
    auto_json json_t *body = json_pack("{s:s,s:b}", "as", relocate->as, "check", true);
    auto_answer struct ctl_answer answer = post(relocate->ctl, api_url, REST_RELOCATE, body, why);
    return ctl_answer_json(&answer);
}

bool relocate_post(struct ctl *ctl, const char *api_url, const char *path, const json_t *body,
                   struct text *why)
{
    auto_answer struct ctl_answer answer = post(ctl, api_url, path, body, why);
    return answer.code == ERR_OK && answer.status < 300;
}

json_t *relocate_get(struct ctl *ctl, const char *api_url, const char *path)
{
    auto_answer struct ctl_answer answer =
        ctl_rest_request(ctl, "GET", api_url, path, NULL, GET_MS);
    return ctl_answer_json(&answer);
}

bool relocate_repeat_until_done(struct relocate *relocate, relocate_step_fn *step, void *arg)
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
        loop_run_for(relocate->ctl->loop, POLL_MS);
    }
}
