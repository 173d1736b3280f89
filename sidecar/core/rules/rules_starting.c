/* Rules for a server that runs and gives the sidecar no session (enum no_session). */
#include <string.h>

#include "sidecar/core/election/vote.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/rules/restart_causes.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/sync/sync.h"

/* A starting standby gets this long before its upstream is changed by a reload. */
enum { STARTING_FOLLOW_MS = 1000 };

/*
 * After a backend crash, PostgreSQL gets this long to recover before a synchronous standby takes
 * over. The postmaster alone can wait 5 s for a child to exit, and replay can take minutes.
 */
enum { CRASH_RESTART_MS = 2000 };

/* Is a starting standby pointed at the wrong upstream? It may need WAL that only the current leader
 * has to become consistent. */
static bool starts_with_wrong_upstream(const struct view *view)
{
    return view->pg.in_recovery && !view->lease.owns_key && view_other_leads(view) &&
           view_peer(view, view->dcs.leader) != NULL &&
           strcmp(view->pg.standby.upstream, cascade_own_upstream(view)) != 0;
}

bool decide_missing_wal(const struct view *view, struct decision *decision)
{
    if (!view_other_leads(view) || !view->pg.standby.wal_missing)
        return false;
    decision->needs_reinit = true;
    if (view->memory.clone_unproven)
        return set_decision(decision, ACT_WAIT,
                            "%s has removed WAL that this member's new clone needs; raise "
                            "max_slot_wal_keep_size or enlarge its volume, then run "
                            "\"pgvigilctl reinit %s\"",
                            view->dcs.leader, view->self);
    return set_decision(
        decision, ACT_WAIT,
        "%s no longer has the WAL that this member needs%s%s; run \"pgvigilctl reinit %s\"",
        view->dcs.leader, view->pg.standby.archive ? ", nor does the archive" : "",
        repair_no_space_text(view), view->self);
}

static bool decide_lost_backup_end(const struct view *view, struct decision *decision)
{
    if (!view->pg.standby.backup_end_lost)
        return false;
    decision->needs_reinit = true;
    return set_decision(
        decision, ACT_WAIT,
        "this copy cannot become consistent, because a failover has discarded the end of "
        "its backup; run \"pgvigilctl reinit %s --from-leader\", and take a new backup",
        view->self);
}

/*
 * Handles a standby that would wait forever for the WAL that it needs to become consistent after
 * pg_rewind or a base backup.
 */
static bool handle_start_that_cannot_finish(const struct view *view, struct decision *decision)
{
    bool may_repair =
        view_other_leads(view) && !view->policy.pause && admission_of(view) != ADMISSION_DELAYED;
    /* Its first start has set the control file back to the backup's beginning, before the fork. */
    bool refused = view->pg.in_backup && view->memory.clone_unproven && view->memory.rewind_failed;
    if (may_repair && view->pg.in_recovery && view_leader_is_primary(view) &&
        (refused || history_has_diverged(view, HISTORY_OF_LEADER)))
        return repair_decide(view, decision, HISTORY_DIVERGED);
    return (may_repair && repair_decide_wal_missing(view, decision)) ||
           decide_lost_backup_end(view, decision) || decide_missing_wal(view, decision) ||
           decide_reused_timeline_number(view, decision);
}

/* Should a server that cannot be queried reload? That can fix a pg_hba.conf that rejects the probe.
 * No standby can be removed from /sync without a probe, so a primary does not reload a file that no
 * longer names its standbys (S2). */
static bool should_reload_without_session(const struct view *view)
{
    return view->pg.pending_reload && (view->pg.in_recovery || view->dcs.sync.standbys.n == 0 ||
                                       view->pg.sync_names_disk == SYNC_NAMES_LIST);
}

/* A primary_start_timeout of 0 asks for a failover after a crash, not during a planned start. */
static int64_t start_timeout_ms(const struct view *view)
{
    int64_t timeout_ms = view->policy.primary_start_timeout_ms;
    if (!view->pg.crashed)
        return timeout_ms > 0 ? timeout_ms : view->policy.ttl_ms;
    bool replaceable = sync_mode_is_active(&view->dcs.sync) && !view->policy.pause;
    return replaceable && CRASH_RESTART_MS < timeout_ms ? CRASH_RESTART_MS : timeout_ms;
}

/* A start may take as long as crash recovery needs. It is aborted on request, or after
 * primary_start_timeout if another member can take over at once. A server that has not been
 * observed, as after a restart of the sidecar, is not known to be starting (I2). */
static bool decide_replace_starting_primary(const struct view *view, struct decision *decision)
{
    if (!view->lease.owns_key || view->pg.in_recovery || view->pg.no_session == NO_SESSION_UNKNOWN)
        return false;
    if (decide_failover_without_primary(view, decision))
        return true;
    int64_t for_ms = mono_diff(view->now, view->pg.state_since);
    const struct peer *successor = view_ready_successor(view);
    if (for_ms <= start_timeout_ms(view) || successor == NULL || !vote_enough_voters_running(view))
        return false;
    return set_decision(decision, ACT_RELEASE,
                        "the primary has been starting for %d s and %s is ready",
                        (int)(for_ms / 1000), successor->member.name);
}

/* A closed standby is left to the rules for a running one. */
bool rule_starting(const struct view *view, struct decision *decision)
{
    if (!view->guard.tree_alive || view->pg.state != PG_STARTING)
        return false;
    if (decide_replace_starting_primary(view, decision))
        return true;
    if (starts_with_wrong_upstream(view) &&
        mono_diff(view->now, view->pg.state_since) > STARTING_FOLLOW_MS) {
        copy_member_name(decision->peer, cascade_own_upstream(view));
        return set_decision(decision, ACT_FOLLOW,
                            "the standby is starting but is not configured to follow leader %s",
                            view->dcs.leader);
    }
    if (should_reload_without_session(view))
        return set_decision(decision, ACT_RELOAD,
                            "the configuration changed while PostgreSQL cannot be queried");
    if (restart_cause_decide(view, restart_cause(view), decision) ||
        handle_start_that_cannot_finish(view, decision))
        return true;
    if (view_standby_is_closed(view))
        return false;
    return set_decision(decision, ACT_WAIT, "%s",
                        view->pg.no_session == NO_SESSION_FAILING
                            ? "PostgreSQL is running but cannot be queried"
                            : "PostgreSQL is starting");
}
