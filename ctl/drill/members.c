/* What the drill asks of the cluster's members. */
#include <string.h>

#include "base/clean.h"
#include "cluster/rest.h"
#include "ctl/drill/drill.h"
#include "ctl/operation.h"

enum { ASK_MS = 3000, SWITCHOVER_MS = 90000 };

/* A restored copy has the same system identifier, but not the same microsecond of its start. */
enum err_code drill_identify_primary(struct drill *drill, char ret_name[LIMIT_NAME],
                                     struct err *err)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (ctl_cluster_load(drill->ctl, &cluster, err) != ERR_OK)
        return err->code;
    const json_t *leader = ctl_cluster_leader(&cluster);
    drill->has_no_leader = leader == NULL;
    auto_json json_t *status =
        leader != NULL ? ctl_get_json(drill->ctl, ctl_member_url(leader), REST_PATRONI, ASK_MS)
                       : NULL;
    const char *started = json_string_or_empty(status, "postmaster_start_time");
    if (started[0] == '\0' || started[strspn(started, "0123456789-+:. TZ")] != '\0')
        return err_set(
            err, ERR_UNREACHABLE,
            "the cluster has no running leader that responds; run \"pgvigilctl doctor\"");
    if (drill_client_query(
            &drill->client, err,
            "SELECT pg_catalog.pg_postmaster_start_time() OPERATOR(pg_catalog.=) '%s'",
            started) != ERR_OK)
        return err->code;
    if (drill_client_value(&drill->client, 0)[0] != 't')
        return err_set(err, ERR_CONFLICT,
                       "the URI leads to another server than this cluster's leader %s",
                       cluster.leader);
    (void)text_copy(ret_name, LIMIT_NAME, cluster.leader);
    return ERR_OK;
}

static enum err_code load_healthy_cluster(struct drill *drill, struct ctl_cluster *cluster,
                                          struct err *err)
{
    if (ctl_cluster_load(drill->ctl, cluster, err) != ERR_OK)
        return err->code;
    if (cluster->pause)
        return err_set(err, ERR_REFUSED, "the cluster is paused; run \"pgvigilctl resume\" first");
    size_t i;
    const json_t *member;
    json_array_foreach (json_object_get(cluster->cluster, "members"), i, member) {
        const char *role = json_string_at(member, "role");
        if ((text_equal(role, "sync_standby") || text_equal(role, "quorum_standby")) &&
            ctl_member_is_up(member))
            return ERR_OK;
    }
    return err_set(
        err, ERR_REFUSED,
        "the cluster has no synchronous standby; see \"pgvigilctl doctor\". In asynchronous mode, "
        "omit --switchover and run \"pgvigilctl switchover\" during the drill");
}

enum err_code drill_check_switchover(struct drill *drill, struct err *err)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    return load_healthy_cluster(drill, &cluster, err);
}

enum err_code drill_switch_over(struct drill *drill, struct err *err)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    if (load_healthy_cluster(drill, &cluster, err) != ERR_OK)
        return err->code;
    if (!text_equal(cluster.leader, drill->first_primary))
        return err_set(err, ERR_CONFLICT, "%s is no longer the leader", drill->first_primary);
    const struct ctl_wait wait = { ctl_member_url(ctl_cluster_leader(&cluster)), &cluster,
                                   SWITCHOVER_MS };
    auto_json json_t *body = json_pack("{s:s}", "leader", cluster.leader);
    auto_answer struct ctl_answer answer = ctl_rest_request(
        drill->ctl, "POST", wait.api_url, REST_SWITCHOVER QUERY_ASYNC, body, SWITCHOVER_MS);
    struct operation operation;
    if (answer.code != ERR_OK)
        return err_set(err, answer.code, "%s: %s", answer.url, answer.error);
    if (!ctl_operation_from_answer(&answer, &operation))
        return answer.status == 200
                   ? ERR_OK
                   : err_set(err, ERR_REFUSED, "%s (status %d)", answer.body, answer.status);
    return ctl_operation_wait(drill->ctl, &wait, &operation)
               ? ERR_OK
               : err_set(err, ERR_REFUSED, "%s", operation.reason);
}
