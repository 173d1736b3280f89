/* reconnect: renews the poolers' server connections, which drops their prepared statements. */
#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { RECONNECT_TIMEOUT_MS = 20000 };

int ctl_cmd_reconnect(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *leader = ctl_cluster_leader(&cluster);
    if (leader == NULL)
        return ctl_fail("the cluster has no leader; run \"pgvigilctl doctor\"");
    auto_json json_t *body = json_object();
    auto_answer struct ctl_answer answer =
        ctl_leader_request(ctl, "POST", leader, REST_POOLER_RECONNECT, body, RECONNECT_TIMEOUT_MS);
    return ctl_print_answer(&answer);
}
