/* Repeats a request until it reaches the leader. */
#include <stdio.h>

#include "base/clock.h"
#include "ctl/ctl.h"
#include "json/json.h"

enum { DNS_CACHE_MS = 35000, RESEND_MS = 500 };

static bool is_worth_repeating(const struct ctl_answer *answer)
{
    return answer->code == ERR_UNREACHABLE && !answer->unverified;
}

struct ctl_answer ctl_leader_request(struct ctl *ctl, const char *method, const json_t *leader,
                                     const char *path, const json_t *body, int64_t timeout_ms)
{
    const char *name = json_string_or_empty(leader, "name");
    struct mono until = mono_add(clock_mono(), DNS_CACHE_MS);
    struct ctl_answer answer = ctl_member_request(ctl, method, leader, path, body, timeout_ms);
    if (!is_worth_repeating(&answer))
        return answer;
    (void)fflush(stdout);
    (void)fprintf(stderr, "Note: cannot reach %s (%s); trying again for about %d s\n", name,
                  answer.error, DNS_CACHE_MS / 1000);
    bool still_leads = true;
    while (is_worth_repeating(&answer) && mono_before(clock_mono(), until)) {
        loop_run_for(ctl->loop, RESEND_MS);
        auto_cluster struct ctl_cluster now = { 0 };
        still_leads = false;
        if (ctl_cluster_load(ctl, &now, NULL) != ERR_OK)
            continue;
        still_leads = text_equal(now.leader, name);
        if (!still_leads)
            break;
        if (ctl_cluster_leader(&now) == NULL)
            continue;
        ctl_answer_done(&answer);
        answer = ctl_member_request(ctl, method, ctl_cluster_leader(&now), path, body, timeout_ms);
    }
    if (!still_leads)
        (void)text_copy(answer.error, sizeof(answer.error),
                        "the request was not sent, and that member may no longer lead; check "
                        "\"pgvigilctl list\" before you repeat it");
    return answer;
}
