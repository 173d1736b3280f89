/* stop and start: keep one member's PostgreSQL stopped, through the setting stopped_members. */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/rest.h"
#include "ctl/ctl.h"

enum { STOP_WAIT_MS = 180000, POLL_MS = 500 };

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

static bool is_down(const json_t *member)
{
    static const char *const states[] = { "stopped", "crashed", "start failed", "restart failed" };
    for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
        if (text_equal(json_string_at(member, "state"), states[i]))
            return true;
    return false;
}

static int wait_until_stopped(struct ctl *ctl, const char *name)
{
    struct mono until = mono_add(clock_mono(), STOP_WAIT_MS);
    for (; mono_before(clock_mono(), until); loop_run_for(ctl->loop, POLL_MS)) {
        auto_cluster struct ctl_cluster cluster = { 0 };
        if (ctl_cluster_load(ctl, &cluster, NULL) != ERR_OK)
            continue;
        const json_t *member = ctl_cluster_member(&cluster, name);
        if (member != NULL && (member == ctl_cluster_leader(&cluster) || !is_down(member)))
            continue;
        printf("Success: %s %s until you run \"pgvigilctl start %s\"\n", name,
               member != NULL
                   ? "is stopped, and stays so"
                   : "no longer reports. It stops when it reaches etcd, and stays stopped",
               name);
        return CTL_OK;
    }
    return ctl_fail("%s has not reported its stop within %d s; its disk may hang, or it may run a "
                    "release before 1.1.0. The order stays until you run \"pgvigilctl start %s\"",
                    name, STOP_WAIT_MS / 1000, name);
}

int ctl_cmd_stop(struct ctl *ctl)
{
    auto_cluster struct ctl_cluster cluster = { 0 };
    const char *name = member_name(ctl);
    if (name == NULL)
        return CTL_USAGE;
    if (!ctl_cluster_load_or_report(ctl, &cluster))
        return CTL_FAILED;
    const json_t *member = ctl_cluster_member(&cluster, name);
    if (member == NULL)
        return ctl_fail("%s is not a data member that reports to etcd; see \"pgvigilctl list\"",
                        name);
    if (!ctl_confirm(ctl, "Are you sure you want to stop PostgreSQL on %s? %s", name,
                     member == ctl_cluster_leader(&cluster)
                         ? "It is the leader, so writes stop unless a standby can take over."
                         : "It cannot take over or confirm commits until you start it."))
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
