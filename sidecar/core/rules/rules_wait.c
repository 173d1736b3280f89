/* Rules that mostly wait. Their reasons are shown in the REST API and the log. */
#include <string.h>

#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/sync/site.h"
#include "sidecar/core/sync/sync.h"

/* How long a shutdown that no plan supervises, as after a sidecar restart, may take until a
 * kill. */
enum { STOPPING_MAX_MS = 30000 };

/* After a process stall or clock jump, observe for one cycle and start nothing new. */
bool rule_time_jump(const struct view *view, struct decision *decision)
{
    if (view->no_time_jump)
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "a process stall or clock jump was detected; refreshing state before acting");
}

bool rule_guard_unreachable(const struct view *view, struct decision *decision)
{
    if (view->guard.connected)
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "not connected to the guard; PostgreSQL cannot be started or stopped until it "
        "responds");
}

bool rule_dcs_not_loaded(const struct view *view, struct decision *decision)
{
    if (view->dcs.loaded)
        return false;
    return set_decision(decision, ACT_WAIT, "no response from etcd; the cluster state is unknown");
}

bool rule_dcs_unreachable(const struct view *view, struct decision *decision)
{
    if (view->dcs.reachable)
        return false;
    if (decide_upstream_reload(view, decision))
        return true;
    if (view_is_primary(view) && view->guard.fencing_suspended)
        return set_decision(
            decision, ACT_WAIT,
            "etcd is unreachable; remaining primary because the cluster is paused and "
            "fencing is suspended");
    if (view_is_primary(view) && mono_before(view->now, view->lease.failsafe_until))
        return set_decision(
            decision, ACT_WAIT,
            "etcd is unreachable; remaining primary while every member in /failsafe "
            "acknowledges it");
    if (view_is_primary(view))
        return set_decision(
            decision, ACT_WAIT,
            "etcd is unreachable; remaining primary only while the lease is valid (%d ms left)",
            (int)lease_left_ms(&view->lease, view->now));
    return set_decision(
        decision, ACT_WAIT,
        "etcd is unreachable or has no quorum; this member cannot be promoted until it "
        "responds");
}

static bool all_members_show_pause(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key && !view->dcs.peers[i].member.pause)
            return false;
    return view->dcs.self_paused;
}

/* The guard's deadline is suspended only after every member key shows `pause: true` (L8). The
 * suspension is first written to the holder record, which outlives the leader key. */
bool rule_suspend_fencing(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || !view_is_primary(view) || view->pg.state != PG_UP ||
        !view_self_leads(view) || !view_holds_lease(view))
        return false;
    if (view->guard.fencing_suspended || !all_members_show_pause(view))
        return false;
    return set_decision(
        decision, ACT_SUSPEND_FENCING,
        "every member has acknowledged the pause; the primary will keep running even "
        "if etcd fails");
}

/*
 * The primary whose fencing was suspended is down, and it ran under this sidecar process or on this
 * data directory.
 */
static bool suspended_primary_stopped_here(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    if (!unmanaged_may_clear_suspension(view) || view_other_leads(view))
        return false;
    bool same_process =
        holder->lease_id != 0 &&
        (holder->lease_id == view->lease.id || holder->lease_id == view->lease.acquire_attempt_id);
    return same_process || (strcmp(holder->name, view->self) == 0 && view->pg.down.was_primary &&
                            view->pg.dir == DATA_DIR_VALID);
}

/* No member acquires the key until the last leader itself has seen the pause end (L8). If its
 * server is down, the flag in the holder record is cleared before the next start, which would
 * change the role in the control file. */
bool rule_resume_fencing(const struct view *view, struct decision *decision)
{
    const struct lease_holder *holder = &view->dcs.holder;
    if (!holder->exists || !holder->fencing_suspended || holder->released)
        return false;
    if (suspended_primary_stopped_here(view))
        return set_decision(decision, ACT_RESUME_FENCING,
                            "the primary whose fencing was suspended is down");
    if (view->policy.pause || !view_self_leads(view))
        return false;
    return set_decision(decision, ACT_RESUME_FENCING,
                        "the pause has ended; the primary requires a valid lease again");
}

/* A member with the wrong system identifier does not join. It reports why and keeps its data. */
bool rule_wrong_system_identifier(const struct view *view, struct decision *decision)
{
    if (view->dcs.initialize == 0 || view->pg.system_id == 0 ||
        view->pg.system_id == view->dcs.initialize)
        return false;
    if (view->pg.dir == DATA_DIR_STAGED)
        return false;
    decision->needs_reinit = true;
    return set_decision(
        decision, ACT_WAIT,
        "the data directory belongs to another cluster (system identifier %llu, "
        "expected %llu), so this member cannot join; run \"pgvigilctl reinit %s\" to "
        "replace its data",
        (unsigned long long)view->pg.system_id, (unsigned long long)view->dcs.initialize,
        view->self);
}

/* While PostgreSQL is stopping, wait until the guard reports that all processes are gone (G1). */
bool rule_stopping(const struct view *view, struct decision *decision)
{
    if (!view->guard.tree_alive || view->pg.state != PG_STOPPING)
        return false;
    int64_t for_ms = mono_diff(view->now, view->pg.state_since);
    int64_t max_ms = cluster_demotion_in_progress(view) ? REMOTE_DEMOTION_MS : STOPPING_MAX_MS;
    if (for_ms > max_ms + view->policy.primary_stop_timeout_ms)
        return set_decision(
            decision, ACT_FENCE,
            "PostgreSQL has been stopping for %d s and its processes have not exited",
            (int)(for_ms / 1000));
    return set_decision(decision, ACT_WAIT, "PostgreSQL is stopping");
}

bool rule_data_unknown(const struct view *view, struct decision *decision)
{
    if (view->guard.tree_alive || view->pg.dir != DATA_DIR_UNKNOWN)
        return false;
    return set_decision(decision, ACT_WAIT, "PostgreSQL is down; inspecting the data directory");
}

/* Reports an idle primary's status, including a missing synchronous standby or blocked commits. */
static bool report_primary_status(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    if (view->pg.primary.sync_names == SYNC_NAMES_PLACEHOLDER)
        return set_decision(decision, ACT_WAIT,
                            "leading; no commit is acknowledged until a standby%s is "
                            "synchronous%s",
                            site_restriction_text(view),
                            view->policy.sync_strict ? " (synchronous_mode_strict)"
                                                     : ", or the attempt to add one ends");
    const struct sync_backoff *backoff = sync_find_backoff(view);
    if (view->pg.primary.sync_names != SYNC_NAMES_LIST && backoff != NULL)
        return set_decision(
            decision, ACT_WAIT,
            "leading with no synchronous standby: %s is streaming but did not confirm WAL "
            "in time (%u in a row); retrying when it has flushed, or after a delay",
            backoff->name, backoff->times);
    if (view->pg.primary.sync_names != SYNC_NAMES_LIST)
        return set_decision(decision, ACT_WAIT, "leading with no synchronous standby%s",
                            site_restriction_text(view));
    if (sync_standbys_to_keep(view, why).n == 0 && view->dcs.sync.standbys.n > 0)
        return set_decision(decision, ACT_WAIT,
                            "leading; no commit is acknowledged "
                            "(synchronous_mode_strict): %s",
                            why);
    return set_decision(decision, ACT_WAIT, "leading");
}

/* Waits and reports the member's status. This is the last rule, and always applies. */
bool rule_idle(const struct view *view, struct decision *decision)
{
    if (view_is_primary(view))
        return report_primary_status(view, decision);
    if (decide_missing_wal(view, decision))
        return true;
    const char *upstream = cascade_own_upstream(view);
    if (upstream[0] != '\0' && !view->pg.standby.streaming &&
        view->pg.standby.replay_wait == REPLAY_DELAYED)
        return set_decision(
            decision, ACT_WAIT,
            "replaying local WAL with recovery_min_apply_delay; streaming from %s resumes "
            "at its end",
            upstream);
    if (upstream[0] != '\0')
        return set_decision(
            decision, ACT_WAIT,
            view->pg.standby.streaming ? "streaming from %s" : "not streaming from %s", upstream);
    if (view_other_leads(view))
        return set_decision(decision, ACT_WAIT, "%s",
                            view->pg.standby.archive
                                ? "recovering from the archive (nostream)"
                                : "receiving no WAL: this member is tagged nostream and has "
                                  "no restore_command; set one, or remove the tag");
    if (view->dcs.leader_exists && !view->lease.owns_key)
        return set_decision(decision, ACT_WAIT,
                            "waiting for an earlier leader key with this member's name to expire");
    return set_decision(decision, ACT_WAIT, "nothing to do");
}
