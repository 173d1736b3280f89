#include "sidecar/core/remote/remote.h"

#include <string.h>

#include "cluster/timeline_reuse.h"

enum { SLOW_START_MS = 5000, DEMOTION_PATIENCE_MS = 1000 };

bool is_remote_primary_name(const char *name)
{
    return strcmp(name, REMOTE_NAME) == 0;
}

bool remote_is_wal_source(const struct view *view)
{
    return view->policy.standby_cluster && !view_other_leads(view);
}

bool is_running_standby_leader(const struct view *view)
{
    return view->policy.standby_cluster && view_standby_is_running(view) && view_self_leads(view);
}

/* Once the guard has a fencing deadline, it lasts until the server exits and must be renewed. */
bool standby_cluster_needs_no_deadline(const struct view *view)
{
    return view->policy.standby_cluster && !view->guard.has_deadline &&
           !view->guard.fencing_suspended && !view_is_primary(view);
}

bool standby_leader_is_unfenced(const struct view *view)
{
    return standby_cluster_needs_no_deadline(view) && view->guard.connected &&
           view_standby_is_running(view);
}

/* Until the stopped directory is inspected, in_recovery may miss a promotion that no probe saw. */
bool cluster_demotion_in_progress(const struct view *view)
{
    return view->policy.standby_cluster && view->lease.owns_key &&
           (!view->pg.in_recovery || view->pg.dir == DATA_DIR_UNKNOWN);
}

/* Two timelines that begin at the same position have equal histories. But no copy of a primary's
 * timeline can be ahead of that primary. */
bool remote_is_foreign(const struct timeline *history, lsn_t position, bool primary,
                       const struct timeline *own, lsn_t own_end)
{
    return history_reuses_number(history, own) ||
           (primary && timeline_equal(history, own) && position < own_end);
}

lsn_t remote_own_end(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state == PG_UP && pg->in_recovery)
        return pg->standby.replayed;
    return pg->down.was_primary ? pg->position : LSN_NONE;
}

bool remote_is_awaited_after_demotion(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    bool demoted = pg->state == PG_DOWN && pg->down.was_primary && pg->down.clean_stop && !pg->held;
    return demoted && mono_diff(view->now, pg->state_since) < DEMOTION_PATIENCE_MS;
}

bool cannot_follow_remote(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (!remote_is_wal_source(view) || !view->policy.remote_streams)
        return false;
    /* A remote that has not responded must not delay the start of a held server. */
    if (pg->state == PG_DOWN)
        return pg->start_failures > 0 || (pg->held && view->remote.system_id != 0);
    bool fails =
        pg->standby.follow_stuck || (view->remote.foreign && pg->state == PG_UP && pg->in_recovery);
    return pg->held || (fails && is_remote_primary_name(pg->standby.upstream));
}

bool remote_start_is_slow(const struct view *view)
{
    bool starting =
        view->pg.state == PG_STARTING && view->pg.in_recovery && !view_standby_is_closed(view);
    return starting && remote_is_wal_source(view) &&
           mono_diff(view->now, view->pg.state_since) > SLOW_START_MS;
}

bool remote_history_is_needed(const struct view *view)
{
    bool follows = remote_is_wal_source(view) && view->policy.remote_streams;
    return cannot_follow_remote(view) || (follows && view->remote.foreign) ||
           (remote_is_usable(view, true) && remote_start_is_slow(view));
}

bool remote_reuses_timeline_number(const struct view *view)
{
    return remote_history_is_needed(view) && view->remote.system_id == view->pg.system_id &&
           history_reuses_number(&view->remote.timeline, &view->pg.timeline);
}

bool remote_must_confirm_leader(const struct view *view)
{
    return view->policy.remote_streams && view->memory.disputes_since.ms != 0;
}

bool remote_can_be_copied(const struct view *view, bool basebackup)
{
    const struct policy *policy = &view->policy;
    if (basebackup)
        return policy->remote_streams;
    return policy->remote_restores || (policy->remote_streams && !policy->remote_methods_unknown);
}

const char *remote_repair_objection(const struct view *view)
{
    if (view_distrusts_dcs(view))
        return "etcd has been replaced or restored; see \"pgvigilctl doctor\"";
    if (sync_lists_member(&view->dcs.sync, view->self))
        return "/sync still names this member, so it may have commits that the remote lacks; "
               "start another member of /sync, or run \"pgvigilctl failover\" for one outside it. "
               "If no member has data, see docs/replication/standby-clusters.md";
    return NULL;
}

bool remote_is_usable(const struct view *view, bool basebackup)
{
    bool for_conflict = view->requests.reinit && view->requests.reinit_keeps_data;
    return view->policy.standby_cluster && (!view->policy.promoting || for_conflict) &&
           remote_can_be_copied(view, basebackup);
}

bool remote_reinit_is_due(const struct view *view)
{
    const struct admin_requests *requests = &view->requests;
    return requests->reinit && requests->from_remote &&
           remote_is_usable(view, requests->from_leader);
}

bool initializes_standby_cluster(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool etcd_is_empty = dcs->reachable && !dcs_has_initialize(dcs) && !dcs_has_config(dcs);
    bool has_copy = view->pg.state == PG_DOWN && view->pg.dir == DATA_DIR_VALID;
    return view->policy.standby_cluster && etcd_is_empty && has_copy;
}
