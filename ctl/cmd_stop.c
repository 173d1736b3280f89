/* stop and start: keep one member's PostgreSQL stopped, through the setting stopped_members. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { STOP_WAIT_MS = 180000, ASK_MS = 2000 };

static const char setting[] = "stopped_members";

static const char *member_name(const struct ctl *ctl)
{
    if (ctl->args.n_names == 1)
        return ctl->args.names[0];
    ctl_fail("name exactly one member");
    return NULL;
}

static bool write_setting(struct ctl *ctl, const struct ctl_cluster *cluster, const char *name,
                          bool stopped)
{
    auto_text struct text reply = text_new(LIMIT_LOG_LINE);
    auto_json json_t *patch =
        json_pack("{s:{s:o}}", setting, name, stopped ? json_true() : json_null());
    if (ctl_request_any_member(ctl, cluster, "PATCH", REST_CONFIG, patch, &reply))
        return true;
    ctl_fail("could not change %s: %s", setting, text_str(&reply));
    return false;
}

/* Has the member seen the order, and finished all that it was doing? */
static bool confirms_stop(struct ctl *ctl, const json_t *member)
{
    auto_json json_t *status = ctl_get_json(ctl, ctl_member_url(member), REST_PATRONI, ASK_MS);
    const json_t *own = json_object_get(status, "pgvigil");
    return text_equal(json_string_at(own, "rule"), "stop-member") &&
           text_equal(json_string_at(own, "action"), "wait") &&
           json_string_at(own, "running") == NULL;
}

static int report_stop(const struct ctl_cluster *cluster, const char *name, bool confirmed)
{
    printf("Success: %s %s until you run \"pgvigilctl start %s\"\n", name,
           confirmed ? "is stopped, and stays so"
                     : "does not report, and another member leads. Its server may still run; it "
                       "stops when its sidecar reaches etcd, and stays stopped",
           name);
    if (cluster->pause && cluster->leader == NULL)
        printf("The cluster is paused, so no standby takes over; run \"pgvigilctl failover "
               "--candidate MEMBER\"\n");
    return CTL_OK;
}

/* A member that does not report may be a primary that a pause or failsafe mode keeps running. */
static int wait_until_stopped(struct ctl *ctl, const char *name)
{
    struct mono began = clock_mono(), until = mono_add(began, STOP_WAIT_MS);
    for (; mono_before(clock_mono(), until); ctl_poll_pause(ctl, began)) {
        auto_cluster struct ctl_cluster cluster = { 0 };
        if (ctl_cluster_load(ctl, &cluster, NULL) != ERR_OK || text_equal(cluster.leader, name))
            continue;
        const json_t *member = ctl_cluster_member(&cluster, name);
        if (member != NULL ? confirms_stop(ctl, member) : cluster.leader != NULL)
            return report_stop(&cluster, name, member != NULL);
        if (member == NULL && cluster.pause)
            break;
    }
    return ctl_fail("%s has not confirmed its stop, so its server may still run; make sure that it "
                    "is down before a failover. It may also be finishing a rewind or a clone. "
                    "The order stays until you run \"pgvigilctl start %s\"",
                    name, name);
}

static const char *consequence(const struct ctl_cluster *cluster, const char *name)
{
    if (ctl_cluster_member(cluster, name) == NULL)
        return "No data member of that name reports now, so the order applies when one does.";
    if (!text_equal(cluster->leader, name))
        return "It cannot take over or confirm commits until you start it.";
    return cluster->pause ? "It leads a paused cluster, so writes stop until you run a failover."
                          : "It is the leader, so writes stop unless a standby can take over.";
}

/* The leader also knows the members that are down. Without its reply, any name may be one. */
static bool may_be_member(struct ctl *ctl, const struct ctl_cluster *cluster, const char *name)
{
    if (ctl_cluster_member(cluster, name) != NULL || ctl_cluster_leader(cluster) == NULL)
        return true;
    auto_json json_t *status = ctl_get_json(ctl, ctl_member_url(ctl_cluster_leader(cluster)),
                                            REST_PATRONI "?details=1", ASK_MS);
    const json_t *members = json_at_path(status, "details.members"), *member;
    size_t at;
    json_array_foreach (members, at, member)
        if (text_equal(json_string_at(member, "name"), name))
            return !json_true_at(member, "witness");
    return members == NULL;
}

int ctl_cmd_stop(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    const char *name = member_name(ctl);
    if (name == NULL)
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (!may_be_member(ctl, &cluster, name))
        return ctl_fail("the cluster has no data member named %s; see \"pgvigilctl list\"", name);
    if (!ctl_confirm(ctl, "Are you sure you want to stop PostgreSQL on %s? %s", name,
                     consequence(&cluster, name)))
        return ctl_fail("Aborted stop");
    return write_setting(ctl, &cluster, name, true) ? wait_until_stopped(ctl, name) : CTL_FAILED;
}

int ctl_cmd_start(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    auto_text struct text reply = text_new(LIMIT_FILE);
    const char *name = member_name(ctl);
    if (name == NULL)
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    if (!ctl_request_any_member(ctl, &cluster, "GET", REST_CONFIG, NULL, &reply))
        return ctl_fail("could not read the settings: %s", text_str(&reply));
    auto_json json_t *config = json_loads(text_str(&reply), 0, NULL);
    if (!json_true_at(json_object_get(config, setting), name))
        return ctl_fail("%s was not stopped with \"pgvigilctl stop\"; \"pgvigilctl doctor\" says "
                        "why a member is down",
                        name);
    if (!write_setting(ctl, &cluster, name, false))
        return CTL_FAILED;
    if (cluster.pause)
        printf("Success: %s may start. The cluster is paused, so run \"pgvigilctl restart %s\"\n",
               name, name);
    else
        printf("Success: %s is starting; \"pgvigilctl list\" shows its progress\n", name);
    return CTL_OK;
}
