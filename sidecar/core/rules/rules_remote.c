/* Rules for a standby cluster: its demotion, and the member that follows the remote. */
#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/rules.h"

enum { STARTING_MS = 1000 }; /* a younger postmaster may not handle a reload yet */

/* Stops the primary once standby_cluster is set, except during a pause (R1). */
bool rule_demote_cluster(const struct view *view, struct decision *decision)
{
    if (!view->policy.standby_cluster || view->policy.promoting || view->policy.pause ||
        !view_is_primary(view))
        return false;
    return set_decision(decision, ACT_DEMOTE_CLUSTER, "standby_cluster is set");
}

/* --- rewinding and cloning --- */

static bool remote_lacks_needed_wal(const struct view *view)
{
    return view->pg.standby.wal_missing && is_remote_primary_name(view->pg.standby.upstream);
}

static bool decide_automatic_repair(const struct view *view, struct decision *decision,
                                    enum repair_cause cause)
{
    static const char *const causes[] = {
        [REPAIR_FOR_DOUBT] = "the local timeline may have diverged from that of the remote primary",
        [REPAIR_FOR_DIVERGENCE] = "the local timeline has diverged from that of the remote primary",
        [REPAIR_FOR_MISSING_WAL] =
            "the remote primary no longer has the WAL that this member needs",
    };
    enum repair repair = repair_choose(view, cause);
    const char *clone = cause == REPAIR_FOR_DIVERGENCE
                            ? " and cannot be rewound; the configuration allows a clone"
                            : ", and the configuration allows a clone";
    if (repair == REPAIR_NONE)
        return false;
    return set_decision(decision, repair_action(repair, decision), "%s%s", causes[cause],
                        repair == REPAIR_REWIND ? "" : clone);
}

/* May this member be rewound or cloned from the remote? The standby leader may. Without a leader,
 * so may a member that is not up, because it could never become the leader. */
static bool may_rewind_or_clone(const struct view *view)
{
    bool stranded = !view->dcs.leader_exists && view->pg.state != PG_UP;
    return (stranded || view_self_leads(view)) && !view_is_primary(view) &&
           remote_repair_objection(view) == NULL;
}

static bool decide_repair(const struct view *view, struct decision *decision)
{
    if (!may_rewind_or_clone(view))
        return false;
    if (remote_reinit_is_due(view)) {
        if (view->pg.dir == DATA_DIR_UNKNOWN) /* it may be worth keeping */
            return false;
        decision->keeps_data = reinit_moves_data_aside(view);
        return set_decision(decision, ACT_RECLONE, "reinitialization was requested");
    }
    if (view->policy.pause || view->policy.promoting || !view->policy.remote_streams)
        return false;
    if (view->pg.down.rewinding || divergence_to_repair(view) == HISTORY_DIVERGED)
        return decide_automatic_repair(view, decision, REPAIR_FOR_DIVERGENCE);
    if (admission_of(view) == ADMISSION_DOUBTFUL)
        return decide_automatic_repair(view, decision, REPAIR_FOR_DOUBT);
    return remote_lacks_needed_wal(view) &&
           decide_automatic_repair(view, decision, REPAIR_FOR_MISSING_WAL);
}

static bool no_member_has_data(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (view->pg.dir != DATA_DIR_EMPTY || dcs->leader_exists || dcs->initialize == 0 ||
        view->policy.pause || sync_mode_is_active(&dcs->sync))
        return false;
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (dcs->peers[i].has_key && dcs->peers[i].member.role != MEMBER_ROLE_UNINITIALIZED)
            return false;
    return true;
}

/* --- following --- */

/* Should this member connect to the remote primary? Normally only the standby leader connects to
 * the remote and uses its slot. A member that is too far behind to race, or is not consistent yet,
 * has no other way to catch up. */
static bool should_stream_from_remote(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state == PG_STARTING)
        return mono_diff(view->now, pg->state_since) > STARTING_MS;
    if (view_self_leads(view))
        return true;
    return !sync_mode_is_active(&view->dcs.sync) &&
           view_own_position_in_history(view) + (lsn_t)view->policy.max_lag_on_failover <
               view->dcs.optime;
}

bool rule_follow_remote(const struct view *view, struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    if (!remote_is_wal_source(view))
        return false;
    if (view->remote.awaited)
        return set_decision(decision, ACT_WAIT, "comparing the timeline with the remote's");
    bool runs = view->guard.tree_alive && pg->in_recovery;
    bool applies = decide_repair(view, decision);
    if (!applies && !view->guard.tree_alive && admission_of(view) == ADMISSION_UNCHECKED &&
        (!view->policy.pause || view->requests.restart || view->memory.owes_start))
        applies = set_decision(decision, read_wal_to(WAL_SEARCH_FORK, decision),
                               "checking whether this member has WAL that the remote lacks");
    if (!applies && no_member_has_data(view))
        applies = set_decision(decision, ACT_CLONE, "no member of the standby cluster has data");
    if (!applies && runs && !is_remote_primary_name(pg->standby.upstream) &&
        should_stream_from_remote(view))
        applies = set_decision(decision, ACT_FOLLOW, "%s",
                               view_self_leads(view) ? "this member is the standby leader"
                                                     : "the standby cluster has no leader");
    if (applies)
        copy_member_name(decision->peer, REMOTE_NAME);
    return applies;
}

bool rule_archive_histories(const struct view *view, struct decision *decision)
{
    uint32_t rejected = archive_start_rejects(view);
    if (archive_start_asks(view))
        return set_decision(decision, read_wal_to(WAL_FETCH_HISTORIES, decision),
                            "asking the archive for later timelines before the start");
    if (rejected == 0)
        return false;
    return set_decision(
        decision, read_wal_to(WAL_REJECT_HISTORY, decision),
        "timeline %u is dismissed or may lack WAL of this member, so the start does not aim at it",
        rejected);
}

/* --- the standby leader --- */

static const char *maintenance_reason(const struct view *view)
{
    if (view->dcs.sync.exists || view->dcs.confirmed_exists)
        return "a standby cluster has no synchronous replication";
    if (!dcs_has_config(&view->dcs))
        return "the /config key does not exist in etcd yet";
    if (view->pg.slots_differ)
        return "replication slots need updating";
    return history_key_is_outdated(view) ? "the timeline has changed" : NULL;
}

static bool decide_needs_reinit(const struct view *view, struct decision *decision,
                                const char *what)
{
    decision->needs_reinit = true;
    return set_decision(
        decision, ACT_WAIT, "standby leader; %s%s; run \"pgvigilctl reinit %s%s\"", what,
        repair_no_space_text(view), view->self,
        repair_clones_are_futile(view) && view->policy.remote_streams ? " --from-leader" : "");
}

bool decide_reused_timeline_number(const struct view *view, struct decision *decision)
{
    bool reuses = remote_reuses_timeline_number(view);
    if (view->policy.promoting || !(reuses || view->remote.foreign))
        return false;
    decision->needs_reinit = true;
    if (!reuses)
        return set_decision(
            decision, ACT_WAIT,
            "the remote's timeline %u lacks WAL that this member has under the same number, so it is "
            "not followed; save what you need from this member, then run \"pgvigilctl reinit %s\"",
            view->pg.timeline.tli, view->self);
    return set_decision(
        decision, ACT_WAIT,
        "the local timeline %u has diverged from a timeline of the remote primary with the same "
        "number, and cannot be rewound%s; run \"pgvigilctl reinit %s\"",
        view->pg.timeline.tli, repair_no_space_text(view), view->self);
}

bool rule_standby_leader(const struct view *view, struct decision *decision)
{
    if (!is_running_standby_leader(view))
        return false;
    const char *due = maintenance_reason(view);
    if (due != NULL)
        return set_decision(decision, ACT_POST_PROMOTION, "%s", due);
    if (view->policy.promoting)
        return promotion_decide_wait(view, decision);
    if (view->pg.standby.streaming && !view->remote.foreign)
        return set_decision(decision, ACT_WAIT,
                            "standby leader; streaming from the remote primary");
    if (admission_of(view) == ADMISSION_UNCHECKED)
        return set_decision(
            decision, ACT_WAIT,
            "standby leader; it crashed as a primary or has diverged, and follows the remote only after "
            "\"pgvigilctl restart %s\" or \"pgvigilctl resume\"",
            view->self);
    if (admission_of(view) == ADMISSION_DOUBTFUL)
        return decide_needs_reinit(
            view, decision,
            "it crashed as a primary or has diverged, and its files may not fit the remote's later timeline");
    if (decide_reused_timeline_number(view, decision))
        return true;
    if (conflict_decide_wait(view, decision))
        return true;
    if (divergence_to_repair(view) == HISTORY_DIVERGED)
        return decide_needs_reinit(
            view, decision,
            "the local timeline has diverged from that of the remote primary and "
            "cannot be rewound");
    if (remote_lacks_needed_wal(view))
        return decide_needs_reinit(
            view, decision, "the remote primary no longer has the WAL that this member needs");
    if (view->remote.system_id != 0 && view->remote.system_id != view->pg.system_id)
        return set_decision(decision, ACT_WAIT,
                            "standby leader; the remote primary belongs to another cluster (system "
                            "identifier %llu, expected %llu); correct standby_cluster.host",
                            (unsigned long long)view->remote.system_id,
                            (unsigned long long)view->pg.system_id);
    if (view->pg.standby.replay_wait == REPLAY_DELAYED && view->policy.remote_streams)
        return set_decision(decision, ACT_WAIT,
                            "standby leader; replaying local WAL with recovery_min_apply_delay; "
                            "streaming resumes at its end");
    if (view->pg.held && view->policy.remote_streams)
        return set_decision(
            decision, ACT_WAIT,
            "standby leader; not streaming. It crashed as a primary or has diverged, and follows a later timeline "
            "only once a primary in standby_cluster.host responds");
    return set_decision(decision, ACT_WAIT, "standby leader; %s",
                        view->policy.remote_streams ? "not streaming from the remote primary"
                                                    : "recovering from the archive");
}
