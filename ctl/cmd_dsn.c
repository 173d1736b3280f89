/* dsn: prints the host and port of a member's PostgreSQL. */
#include <stdio.h>

#include "ctl/ctl.h"

int ctl_member_port(const json_t *member)
{
    json_int_t port = json_int_at(member, "port");
    return port != 0 ? (int)port : 5432;
}

int ctl_cmd_dsn(struct ctl *ctl)
{
    struct err err;
    struct ctl_cluster cluster;
    if (!ctl_check_member_options(&ctl->args))
        return CTL_FAILED;
    if (ctl_cluster_load(ctl, &cluster, &err) != ERR_OK)
        return ctl_fail("%s", err.text);
    const json_t *member = ctl_pick_one_member(&ctl->args, &cluster);
    int status = member != NULL ? CTL_OK : ctl_fail("Can not find a suitable member");
    if (member != NULL)
        printf("host=%s port=%d\n", json_string_or_empty(member, "host"), ctl_member_port(member));
    ctl_cluster_done(&cluster);
    return status;
}
