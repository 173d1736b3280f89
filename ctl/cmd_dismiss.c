/* dismiss: gives up a timeline in a standby cluster's archive, or a member that its promotion waits for. */
#include <stdlib.h>

#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { DISMISS_TIMEOUT_MS = 20000 };

/* Returns NULL if the arguments name neither. */
static json_t *request_body(const struct ctl_args *args)
{
    char *end;
    if (args->n_names != 2)
        return NULL;
    if (text_equal(args->names[0], "member"))
        return json_pack("{s:s,s:b}", "member", args->names[1], "undo", args->undo);
    long long tli = strtoll(args->names[1], &end, 10);
    if (!text_equal(args->names[0], "timeline") || *end != '\0' || tli <= 0 || tli > UINT32_MAX)
        return NULL;
    return json_pack("{s:I,s:b}", "timeline", (json_int_t)tli, "undo", args->undo);
}

int ctl_cmd_dismiss(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    const struct ctl_args *args = &ctl->args;
    auto_json json_t *body = request_body(args);
    if (body == NULL) {
        ctl_fail("expected \"dismiss timeline NUMBER\" or \"dismiss member NAME\"");
        return CTL_USAGE;
    }
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *leader = ctl_cluster_leader(&cluster);
    if (leader == NULL)
        return ctl_fail("the cluster has no leader; run \"pgvigilctl doctor\"");
    if (!args->undo &&
        !ctl_confirm(
            ctl,
            "Are you sure you want to dismiss %s %s? A promotion gives up the commits that only it has.",
            args->names[0], args->names[1]))
        return ctl_fail("Aborted dismissal");
    /* It is sent once, because a late one could overtake its undo. */
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, "POST", leader, REST_DISMISS, body, DISMISS_TIMEOUT_MS);
    return ctl_print_answer(&answer);
}
