/* reconnect: renews the poolers' server connections, which drops their prepared statements. */
#include <stdio.h>

#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { RECONNECT_TIMEOUT_MS = 20000 };

int ctl_cmd_reconnect(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    struct err err;
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    const json_t *leader = ctl_cluster_leader(&cluster);
    if (leader == NULL)
        return ctl_fail("the cluster has no leader; run \"pgvigilctl doctor\"");
    auto_json json_t *body = json_object();
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, "POST", leader, REST_POOLER_RECONNECT, body, RECONNECT_TIMEOUT_MS);
    if (answer.code != ERR_OK)
        return ctl_fail("%s: %s", answer.url, answer.error);
    if (answer.status == 501)
        return ctl_fail("the leader runs a version without this command; finish the upgrade first");
    if (answer.status != 200)
        return ctl_fail("status %d: %s", answer.status, answer.body);
    printf("Success: %s\n", answer.body);
    return CTL_OK;
}
