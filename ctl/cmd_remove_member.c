/* remove-member: removes a member that is permanently gone: its vote in managed etcd, its keys and its
 * slot. Each part is skipped if it is done already, so the command can be repeated. */
#include <stdio.h>

#include "base/clean.h"
#include "base/platform.h"
#include "base/url.h"
#include "cluster/rest.h"
#include "cluster/roster_json.h"
#include "ctl/ctl.h"
#include "etcd/members.h"

enum { REQUEST_MS = 10000 };

struct vote {
    struct loop *loop;
    const char *name;
    uint64_t id; /* 0: etcd lists no member of that name */
    struct err err;
};

static void on_members(void *arg, const struct etcd_members_result *result)
{
    struct vote *vote = arg;
    vote->id = 0;
    err_set(&vote->err, result->outcome.code, "%s", result->outcome.error);
    for (size_t i = 0; result->outcome.code == ERR_OK && i < result->n_members; i++)
        if (text_equal(result->members[i].name, vote->name))
            vote->id = result->members[i].id;
    loop_stop(vote->loop);
}

static bool await(struct etcd_call *call, const struct vote *vote)
{
    loop_run(vote->loop);
    etcd_call_free(call);
    return vote->err.code == ERR_OK;
}

/* Only the leader can tell, because the file of an administrator names every etcd in `etcd3`. */
static bool find_vote(struct ctl *ctl, const json_t *leader_status, struct vote *vote)
{
    const struct etcd_options options = { REQUEST_MS, ETCD_ANY };
    if (!json_is_false(json_at_path(leader_status, "details.etcd.external")))
        return true;
    if (ctl->etcd == NULL) {
        ctl_fail("a vote is removed through etcd; run the command on a member, without -d");
        return false;
    }
    if (await(etcd_member_list(ctl->etcd, true, options, on_members, vote), vote))
        return true;
    ctl_fail("could not list etcd's members: %s", vote->err.text);
    return false;
}

/* The request names the ID, so it cannot hit a successor of the same name. etcd refuses it if the
 * remaining voters would have no quorum. */
static bool remove_vote(struct ctl *ctl, struct vote *vote)
{
    const struct etcd_options options = { REQUEST_MS, ETCD_ANY };
    if (!await(etcd_member_remove(ctl->etcd, vote->id, options, on_members, vote), vote)) {
        ctl_fail("etcd has not confirmed the removal of %s: %s. Check the other voters with "
                 "\"pgvigilctl doctor\", and repeat the command",
                 vote->name, vote->err.text);
        return false;
    }
    printf("%s no longer votes in etcd. With fewer than three voters, etcd survives no loss\n",
           vote->name);
    return true;
}

static int remove_data_member(struct ctl *ctl, const json_t *leader, const char *name, bool voted)
{
    auto_text struct text path = text_newf(LIMIT_PATH, REST_MEMBERS);
    url_add_encoded(&path, name);
    auto_answer struct ctl_answer answer =
        ctl_member_request(ctl, "DELETE", leader, text_str(&path), NULL, REQUEST_MS);
    if (answer.code != ERR_OK || (answer.status != 200 && answer.status != 404))
        return ctl_fail("the keys and the slot of %s remain: %s. Repeat the command later", name,
                        answer.code != ERR_OK ? answer.error : answer.body);
    if (answer.status == 404 && !voted)
        return ctl_fail("the cluster has no vote, key or slot of %s; see \"pgvigilctl doctor\"",
                        name);
    printf("Success: %s is removed\n", name);
    return CTL_OK;
}

static bool is_registered(const struct ctl_cluster *cluster, const char *name)
{
    return ctl_cluster_member(cluster, name) != NULL ||
           roster_find(json_object_get(cluster->cluster, "witness"), name) != NULL;
}

int ctl_cmd_remove_member(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    struct vote vote = { .loop = ctl->loop, .name = ctl->args.names[0] };
    if (ctl->args.n_names != 1 || vote.name[0] == '\0') {
        ctl_fail("name exactly one member");
        return CTL_USAGE;
    }
    if (platform_is_kubernetes())
        return ctl_fail(
            "on Kubernetes, the controller removes members; lower the Helm value replicas");
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *leader = ctl_cluster_leader(&cluster);
    if (is_registered(&cluster, vote.name))
        return ctl_fail(
            "%s is still registered, so nothing was removed. Stop it permanently, and repeat "
            "the command when \"pgvigilctl list\" no longer shows it",
            vote.name);
    auto_json json_t *status =
        leader != NULL ? ctl_get_json(ctl, ctl_member_url(leader), ROSTER_PATH, REQUEST_MS) : NULL;
    if (json_at_path(status, "details.etcd") == NULL)
        return ctl_fail("no leader answers, so nothing was removed; run \"pgvigilctl doctor\"");
    if (!find_vote(ctl, status, &vote))
        return CTL_FAILED;
    bool votes = vote.id != 0;
    if (!ctl_confirm(ctl, "Are you sure you want to remove %s, with %sits replication slot?",
                     vote.name, votes ? "its vote in etcd and " : ""))
        return ctl_fail("Aborted removal");
    auto_cluster struct ctl_cluster after_prompt = { 0 };
    if (!ctl_cluster_load_or_report(ctl, &after_prompt))
        return CTL_FAILED;
    if (is_registered(&after_prompt, vote.name))
        return ctl_fail("%s has returned, so nothing was removed", vote.name);
    if (votes && !remove_vote(ctl, &vote))
        return CTL_FAILED;
    return remove_data_member(ctl, leader, vote.name, votes);
}
