#include "sidecar/core/election/no_primary.h"

#include <string.h>

#include "sidecar/core/remote/remote.h"
#include "sidecar/core/upgrade/upgrade.h"

/* Without etcd, the leader's keys prove nothing, but a stream or a failsafe request does. */
static bool sees_primary(const struct view *view)
{
    if ((view_is_primary(view) && view->pg.state == PG_UP) || is_running_standby_leader(view) ||
        view->pg.down.unmanaged_primary == FACT_TRUE)
        return true;
    if (view->dcs.reachable)
        return view_leader_is_primary(view);
    return view->pg.standby.streaming || mono_before(view->now, view->memory.failsafe_ack_until);
}

/* A bootstrap or a restore into a new cluster may take hours, and has its own alarms. */
static bool cluster_is_new(const struct view *view)
{
    return !dcs_has_config(&view->dcs) &&
           (view->pg.dir != DATA_DIR_VALID || view->dcs.leader_exists);
}

void no_primary_update_memory(struct view *view)
{
    struct mono *since = &view->memory.no_primary_since;
    if (sees_primary(view) || cluster_is_new(view) || upgrade_holds_primary(view) ||
        view->guard.stop_requested)
        *since = (struct mono){ 0 };
    else if (since->ms == 0)
        *since = view->now;
}

/* Would the leader, whose server is down or starting as primary, yield to this member? */
static bool may_request_failover(const struct view *view, const struct peer *leader)
{
    const struct sync_state *sync = &view->dcs.sync;
    const struct pg_view *pg = &view->pg;
    bool ready = pg->state == PG_UP ||
                 (pg->standby.read_from_files && pg->no_session == NO_SESSION_RECOVERING);
    return leader != NULL && leader->member.role != MEMBER_ROLE_REPLICA && ready &&
           !view->tags.nofailover &&
           (!sync_mode_is_active(sync) || names_has(&sync->standbys, view->self));
}

static void raise_for_other_leader(struct alarms *alarms, const struct view *view)
{
    const char *name = view->dcs.leader;
    if (may_request_failover(view, view_peer(view, name)))
        alarm_raise(
            alarms, ALARM_NO_PRIMARY,
            "the cluster has no primary: %s is the leader, but its server is not ready. Wait for it, or run \"pgvigilctl failover --candidate %s\"%s",
            name, view->self,
            sync_mode_is_active(&view->dcs.sync) ? "" : ", which may lose commits");
    else
        alarm_raise(
            alarms, ALARM_NO_PRIMARY,
            "the cluster has no primary: %s is the leader, but its server is not ready. Run \"pgvigilctl doctor\" for the cause",
            name);
}

/* The steps of a takeover share one text, because each change of an alarm is announced. */
static const char *cause(const struct decision *decision)
{
    static const char prefix[] = "no leader: ";
    if (decision->action == ACT_ACQUIRE || decision->action == ACT_PROMOTE)
        return "this member is taking over, and first replays its WAL";
    return decision->reason +
           (strncmp(decision->reason, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0);
}

static const char *remedy(const struct view *view, const struct decision *decision)
{
    if (strstr(decision->reason, "pgvigilctl") != NULL)
        return "";
    if (!view->dcs.reachable)
        return ". Start the other members or repair the network; \"pgvigilctl doctor\" shows which respond";
    return ". See the server log, and run \"pgvigilctl doctor\" for the state of each member";
}

/* A lost primary's keys last for one ttl, and this adds one and a half. */
void no_primary_raise_alarm(struct alarms *alarms, const struct view *view,
                            const struct decision *decision)
{
    if (!mono_true_for(view->memory.no_primary_since, view->now, view->policy.ttl_ms * 3 / 2))
        return;
    if (view->dcs.reachable && view_other_leads(view))
        raise_for_other_leader(alarms, view);
    else if (view->pg.start_failures > 0 && !view_standby_is_running(view))
        alarm_raise(
            alarms, ALARM_NO_PRIMARY,
            "the cluster has no primary: PostgreSQL fails to start on this member. Correct the cause that \"pgvigilctl doctor\" shows; the start is retried");
    else
        alarm_raise(alarms, ALARM_NO_PRIMARY, "%s: %s%s",
                    view->dcs.reachable ? "the cluster has no primary"
                                        : "this member sees no primary",
                    cause(decision), remedy(view, decision));
}
