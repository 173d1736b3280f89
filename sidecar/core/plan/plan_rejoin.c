/* Plans that bring a member back as a standby (docs/internals/design/rejoin.md). */
#include "sidecar/core/election/last_leader.h"
#include "sidecar/core/plan/plan_build.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/view/cluster_kind.h"
#include "sidecar/core/view/superseded.h"

/* The member key that the decision rests on may be from before the leader's latest promotion. */
static void add_reach_member(struct plan_builder *plan, const char *name)
{
    const struct peer *leader = view_peer(plan->view, name);
    struct step *step = add_step_for_member(
        plan, STEP_REACH_LEADER, is_remote_primary_name(name) ? REMOTE_REACH_MS : REACH_MS, name);
    if (leader != NULL && leader->member.role == MEMBER_ROLE_PRIMARY)
        step->timeline = leader->member.timeline;
}

static void add_reach_leader(struct plan_builder *plan)
{
    add_reach_member(plan, plan->decision->peer);
}

/* No other plan ends a hold (W3). A comparison of the files has reached the source already. */
void plan_start_standby(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct cluster_kind *kind = cluster_kind(view);
    bool demoted = !kind->leader_is_primary && view->lease.owns_key && view->pg.down.was_primary &&
                   view->pg.down.clean_stop && !view->pg.held;
    bool admits = view->pg.held && admission_of(view) == ADMISSION_GRANTED;
    if (admits && !view->pg.down.files_match)
        add_reach_member(plan, admission_source(view));
    if (!demoted) {
        struct step *start = add_step_for_peer(plan, STEP_START_STANDBY, LAUNCH_MS);
        start->admits = admits;
        start->holds = admission_holds(view) && !admits;
        start->defers_archive = admission_defers_archive(view);
        return;
    }
    /* After a clean stop every connected standby has all WAL, and the archive gets the rest
     * (R1). */
    add_optional_step(plan, STEP_SEAL_WAL, QUICK_MS);
    struct step *archive =
        add_step_for_member(plan, STEP_ARCHIVE_WAL, UNBOUNDED, kind->leader_upstream);
    archive->optional = archive->keeps_slots = true;
    add_delete_sync_keys(plan);
    add_step_for_member(plan, STEP_START_STANDBY, LAUNCH_MS, kind->leader_upstream);
}

/* An archive that does not respond never prevents a start. */
void add_fetch_histories(struct plan_builder *plan)
{
    if (archive_start_applies(plan->view))
        add_optional_step(plan, STEP_FETCH_HISTORIES, READ_ARCHIVE_MS);
}

/* Starts the standby after a clone or a rewind. decision->peer is the leader. */
static void add_start_as_standby(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_step_for_member(plan, STEP_START_STANDBY, LAUNCH_MS,
                        view_other_leads(view) ? cascade_own_upstream(view) : plan->decision->peer)
        ->defers_archive = true;
}

static void add_clone(struct plan_builder *plan)
{
    add_step_for_member(
        plan, STEP_BASE_BACKUP, UNBOUNDED,
        is_remote_primary_name(plan->decision->peer) ? REMOTE_NAME : view_clone_source(plan->view));
    add_fetch_histories(plan);
    add_start_as_standby(plan);
}

/* Writes a new data ID, which fails while /sync names this member, and then clones (S2). */
void plan_clone(struct plan_builder *plan)
{
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    add_clone(plan);
}

static void add_archive_wal(struct plan_builder *plan)
{
    struct step *step = add_step_for_peer(plan, STEP_ARCHIVE_WAL, UNBOUNDED);
    step->lsn = history_fork_lsn(plan->view);
    step->timeline = history_last_common_timeline(plan->view);
}

void plan_reclone(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    bool keeps_data = plan->decision->keeps_data;
    /* A timeline conflict arises only while no host responds as a primary. */
    bool restores = view->requests.reinit && view->requests.reinit_keeps_data &&
                    view->policy.remote_restores && !view->requests.from_leader;
    bool has_server = !remote_is_wal_source(view) || (view->policy.remote_streams && !restores);
    /* In strict mode commits may block from here on, so the clone must be able to start. */
    if (view->policy.sync_strict && names_has(&view->dcs.sync.standbys, view->self))
        add_reach_leader(plan);
    add_leave_sync(plan, true);
    if (has_server)
        add_reach_leader(plan);
    if (keeps_data)
        add_step_for_peer(plan, STEP_CHECK_DISK_SPACE, MEASURE_MS);
    if (view->guard.tree_alive)
        add_planned_stop(plan, STOP_MS);
    add_archive_wal(plan);
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    if (has_server) /* the stop and the archiving may have outlasted it */
        add_reach_leader(plan);
    if (keeps_data)
        add_step_for_peer(
            plan, upgrade_keeps_data_until_cloned(view) ? STEP_KEEP_OLD_DATA : STEP_SET_ASIDE,
            UNBOUNDED);
    else /* the source selects the list of replica methods, and with it keep_data */
        add_step_for_peer(plan, STEP_REMOVE_DATA, UNBOUNDED);
    add_clone(plan);
}

/* A fast shutdown writes a restartpoint. Past the fork, that saves wrong hint bits, and removes WAL
 * that pg_rewind needs. But crash recovery replays only the timeline that the control file names. */
static void add_stop_for_repair(struct plan_builder *plan, bool past_fork)
{
    if (!past_fork || plan->view->pg.standby.control_lags) {
        add_planned_stop(plan, STOP_MS);
        return;
    }
    add_before_stop_script(plan);
    add_step(plan, STEP_KILL_TREE, KILL_MS);
}

void plan_read_wal(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    switch (plan->decision->purpose) { /* coverage: there is no other purpose */
    case WAL_SEARCH_FORK:
        add_step_for_member(plan, STEP_CHECK_WAL_PAST_FORK, READ_WAL_MS, admission_source(view))
            ->lsn = admission_fork_lsn(view);
        break;
    case WAL_STOP_FOR_SEARCH:
        if (!view->pg.held)
            add_reach_leader(plan);
        add_stop_for_repair(plan, !view->pg.held || admission_of(view) == ADMISSION_DIVERGED);
        break;
    case WAL_VERIFY_CONFIRMED:
        add_step(plan, STEP_READ_WAL, READ_WAL_MS)->lsn = last_leader_required_lsn(view);
        break;
    case WAL_CHECK_ARCHIVE:
        add_step(plan, STEP_CHECK_ARCHIVE, READ_ARCHIVE_MS);
        break;
    case WAL_FETCH_HISTORIES:
        add_optional_step(plan, STEP_FETCH_HISTORIES, READ_ARCHIVE_MS);
        break;
    case WAL_REJECT_HISTORY:
        add_step(plan, STEP_REJECT_HISTORY, READ_WAL_MS)->timeline = archive_start_rejects(view);
        break;
    }
}

/* May crash recovery run on this data? Not on a standby that has not diverged, which it
 * would make diverge. Nor on a rewound directory that is not consistent yet: it would be marked as
 * clean, and pg_rewind would then miss the pages that were copied. */
static bool may_run_crash_recovery(const struct view *view)
{
    if (admission_holds(view))
        return true;
    if (view->pg.in_backup || (view->pg.down.was_primary && view->pg.down.clean_stop))
        return false;
    return history_has_diverged(view, history_followed(view));
}

/* Rewinds the local data and starts it as a standby. pg_rewind waits for the leader's first
 * checkpoint, because that checkpoint removes WAL from before the fork and pg_rewind deletes its
 * own copy of a file that disappears while it runs. Before PostgreSQL 16 it also takes the timeline
 * from that checkpoint. The new data ID asks the leader for the checkpoint (core/plan/checkpoint.h), and
 * crash recovery runs meanwhile. */
void plan_rewind(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_reach_leader(plan);
    if (view->guard.tree_alive)
        add_stop_for_repair(plan, may_run_crash_recovery(view));
    add_archive_wal(plan);
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    if (may_run_crash_recovery(view))
        add_step_for_peer(plan, STEP_RECOVER, UNBOUNDED);
    if (!remote_is_wal_source(view))
        add_step_for_peer(plan, STEP_AWAIT_CHECKPOINT, CHECKPOINT_MS);
    add_step_for_peer(plan, STEP_REWIND, UNBOUNDED)->lsn = admission_fork_lsn(view);
    add_fetch_histories(plan);
    add_start_as_standby(plan);
}
