#include "sidecar/core/plan/await.h"

#include <string.h>

#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/catch_up.h"
#include "sidecar/core/plan/await_replay.h"
#include "sidecar/core/sync/sync.h"
#include "sidecar/core/view/cluster_kind.h"

static enum await done_if(bool condition)
{
    return condition ? AWAIT_YES : AWAIT_NOT_YET;
}

/* Has the guard acknowledged a fencing deadline for this lease? A promotion requires that (L4). */
static enum await check_guard_has_deadline(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    if (!view->lease.owns_key)
        return AWAIT_FAILED;
    if (guard->watchdog_unarmed && guard->tree_alive && view->pg.in_recovery)
        return guard->watchdog_failed ? AWAIT_FAILED : AWAIT_NOT_YET;
    return done_if(view_holds_lease(view) && guard->connected && guard->has_deadline &&
                   guard->lease_id == view->lease.id &&
                   guard->create_revision == view->lease.create_revision &&
                   mono_before(view->now, guard->deadline));
}

static enum await check_fencing_suspended(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    if (!view->lease.owns_key || !guard->tree_alive)
        return AWAIT_FAILED;
    return done_if(guard->fencing_suspended && guard->lease_id == view->lease.id &&
                   guard->create_revision == view->lease.create_revision);
}

static enum await check_sync_names_in_effect(const struct view *view, const struct step *step)
{
    return done_if(view->pg.primary.sync_names == step->sync_names &&
                   (step->sync_names != SYNC_NAMES_LIST ||
                    (names_equal(&view->pg.primary.sync_names_list, &step->names) &&
                     view->pg.primary.sync_names_any == step->any)));
}

/* Have `step->any` of the named standbys become synchronous and flushed up to `flush` (S8)? Fails
 * as soon as fewer than that many are working (S5). */
static enum await check_quorum_caught_up(const struct view *view, const struct step *step,
                                         lsn_t flush)
{
    int working = 0, reached = 0;
    for (size_t i = 0; i < step->names.n; i++) {
        const struct walsender *sender = view_walsender(view, step->names.name[i]);
        if (sender == NULL || !sender->only_one ||
            sync_standby_fault(view, step->names.name[i]) != NULL)
            continue;
        working++;
        reached +=
            sender->streaming && sender->holds_slot && sender->sync && sender->flush >= flush;
    }
    if (working < step->any)
        return AWAIT_FAILED;
    return reached >= step->any ? check_sync_names_in_effect(view, step) : AWAIT_NOT_YET;
}

/* Does each named standby have exactly one WAL sender, which uses the member's slot, is
 * synchronous, and has flushed up to the LSN that STEP_READ_FLUSH saved (S2)? */
static enum await check_sync_standbys_caught_up(const struct view *view, const struct step *step,
                                                const struct plan_memory *memory)
{
    if (memory->flush == LSN_NONE)
        return AWAIT_FAILED;
    if (step->any > 0)
        return check_quorum_caught_up(view, step, memory->flush);
    for (size_t i = 0; i < step->names.n; i++) {
        const struct walsender *sender = view_walsender(view, step->names.name[i]);
        if (sender == NULL || !sender->only_one || sender->stranger_confirms)
            return AWAIT_FAILED;
        if (!sender->streaming || !sender->holds_slot || !sender->sync ||
            sender->flush < memory->flush)
            return AWAIT_NOT_YET;
    }
    return check_sync_names_in_effect(
        view, &(struct step){ .sync_names = SYNC_NAMES_LIST, .names = step->names });
}

bool standby_has_shutdown_record(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    lsn_t record = view->guard.tree_alive ? view->pg.primary.shutdown_at : view->pg.position;
    return peer != NULL && peer->answered && peer->timeline.tli == view->pg.timeline.tli &&
           peer->position > record;
}

static bool is_shut_down(const struct view *view)
{
    return view_cannot_commit(view) && view->pg.primary.shutdown_at != LSN_NONE;
}

struct names standbys_with_shutdown_record(const struct view *view)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    struct names complete = { .n = 0 };
    if (view->guard.tree_alive ? !is_shut_down(view)
                               : view->pg.dir != DATA_DIR_VALID || !view->pg.down.clean_stop)
        return complete;
    for (size_t i = 0; i < standbys->n; i++)
        if (standby_has_shutdown_record(view, standbys->name[i]))
            names_add(&complete, standbys->name[i]);
    return complete;
}

static bool is_unresponsive(const struct peer *peer)
{
    return peer == NULL || (peer->asked && !peer->answered);
}

/* Is a stop or kill step complete? An early end of a fast shutdown needs the successor to have the
 * shutdown record, or to be unresponsive. In that case STEP_AWAIT_RECEIVED bounds the wait, because
 * a stalled WAL consumer could keep the postmaster running for a whole ttl. */
static enum await check_server_stopped(const struct view *view, const struct step *step)
{
    /* Nothing continues a former leader's halted server, so the kill must follow (N2). */
    if (step->kind == STEP_STOP_FAST && view->guard.halted && !view->lease.owns_key &&
        !view->lease.keyless)
        return AWAIT_FAILED;
    if (!view->guard.tree_alive || !step->until_no_commits)
        return done_if(!view->guard.tree_alive);
    if (step->kind == STEP_KILL_TREE)
        return done_if(view_cannot_commit(view));
    const char *successor = step->names.name[0];
    return done_if(is_shut_down(view) && (standby_has_shutdown_record(view, successor) ||
                                          is_unresponsive(view_peer(view, successor))));
}

static enum await check_successor_has_wal(const struct view *view, const struct step *step)
{
    if (step->kind == STEP_AWAIT_REPLAY)
        return done_if(!await_replay_is_due(view));
    if (view->guard.tree_alive ? !is_shut_down(view) : view->pg.dir == DATA_DIR_UNKNOWN)
        return AWAIT_NOT_YET;
    if (!view->guard.tree_alive && !view->pg.down.clean_stop)
        return AWAIT_YES; /* there is no shutdown record to wait for */
    if (step->name[0] != '\0')
        return done_if(standby_has_shutdown_record(view, step->name));
    for (size_t i = 0; i < step->names.n; i++)
        if (standby_has_shutdown_record(view, step->names.name[i]))
            return AWAIT_YES;
    return done_if(step->names.n == 0);
}

/* The step fails as soon as step->name is no longer the leader, because this member may then have
 * to take over and cannot wait for the operation to end. */
static enum await check_peer_still_leads(const struct view *view, const struct step *step)
{
    bool leads = view->dcs.leader_exists && strcmp(view->dcs.leader, step->name) == 0;
    bool feeds_leader = !view_other_leads(view) && step->name[0] != '\0' &&
                        strcmp(cluster_kind(view)->leader_upstream, step->name) == 0;
    return leads || feeds_leader ? AWAIT_YES : AWAIT_FAILED;
}

static enum await check_leader_checkpointed(const struct view *view, const struct step *step)
{
    const struct peer *leader = view_peer(view, step->name);
    if (check_peer_still_leads(view, step) == AWAIT_FAILED || !view_leader_is_primary(view))
        return AWAIT_FAILED;
    return done_if(!leader->member.checkpoint_pending);
}

/* Returns AWAIT_FAILED if before_stop, or a step that delays a promotion, must be aborted. */
static enum await check_long_step_may_continue(const struct view *view, enum step_kind kind)
{
    if (!view->guard.tree_alive || view->pg.state == PG_STOPPING)
        return AWAIT_FAILED;
    if (kind == STEP_BEFORE_STOP)
        return AWAIT_YES;
    bool lost = !view->lease.owns_key || (view->lease.held_once && !view_holds_lease(view));
    return lost || view_is_told_to_stop(view) ? AWAIT_FAILED : AWAIT_YES;
}

/* The rules take over if the server has left recovery, the cluster is demoted, the basis no longer
 * holds, or the server needs a restart or a reload. So they do once a later timeline is reached and
 * replay stands there. */
static enum await check_archive_is_still_needed(const struct view *view, const struct step *step)
{
    bool stands_on_latest =
        archive_need_replay_stands(view) && !archive_need_has_later_timeline(view);
    if (!view_needs_promotion(view) || view->requests.accept_loss ||
        candidate_objection(view) != NULL || view->pg.standby.needs_higher_limits ||
        (step->more_wal && stands_on_latest))
        return AWAIT_FAILED;
    return check_long_step_may_continue(view, STEP_READ_ARCHIVE);
}

static enum await check_server_is_primary(const struct view *view)
{
    /* The rules can repair a primary that refuses the sidecar, but only after this plan. */
    bool refuses = view->pg.no_session == NO_SESSION_FAILING && !view->pg.in_recovery;
    if (!view->guard.tree_alive || archive_need_allows_bypass(view) || refuses ||
        view->pg.standby.needs_higher_limits)
        return AWAIT_FAILED;
    return done_if(view->pg.state == PG_UP && !view->pg.in_recovery);
}

/* Have all poolers paused? If the server is no longer up, there is nothing to wait for. */
static enum await check_poolers_paused(const struct view *view, const struct plan_memory *memory)
{
    return done_if(view->poolers.registered == 0 || view->poolers.paused == memory->pause ||
                   view->pg.state != PG_UP);
}

static enum await check_data_directory_ready(const struct view *view, const struct step *step)
{
    if (step->kind == STEP_INITDB)
        return done_if(view->pg.dir == DATA_DIR_STAGED && view->pg.system_id != 0);
    return done_if(view->pg.dir == DATA_DIR_VALID);
}

/* Until a probe shows the first checkpoint after a promotion, another one would be requested. */
static enum await check_checkpoint_is_seen(const struct view *view, const struct step *step)
{
    return done_if(step->urgent || view->pg.state != PG_UP || view->pg.in_recovery ||
                   view->pg.primary.checkpointed);
}

/* pg_upgrade is given up as soon as no commit can follow it. A later step must not act on a scan
 * from before the directories changed. */
static enum await check_upgrade_step(const struct view *view, enum step_kind kind)
{
    if (kind == STEP_AWAIT_STATISTICS)
        return done_if(view->upgrade.has_statistics);
    const struct upgrade *record = &view->dcs.upgrade;
    bool entitled = record->restore.leaderless ? !view->dcs.leader_exists : view_holds_lease(view);
    if (kind == STEP_RESTORE && !upgrade_is_pending(record))
        return AWAIT_FAILED;
    if ((kind == STEP_PG_UPGRADE || kind == STEP_RESTORE) &&
        (view_is_told_to_stop(view) || !entitled))
        return AWAIT_FAILED;
    return done_if(view->pg.dir != DATA_DIR_UNKNOWN);
}

/* These steps are complete as soon as their operation succeeds. They are listed explicitly so that
 * the compiler reports a step kind that is missing from the switch. */
#define STEPS_WITHOUT_CONDITION(X)                                                                 \
    X(REJECT_HISTORY)                                                                              \
    X(CREATE_INITIALIZE)                                                                           \
    X(WRITE_INITIALIZE)                                                                            \
    X(CLAIM)                                                                                       \
    X(WRITE_CONFIG)                                                                                \
    X(ACQUIRE_KEY)                                                                                 \
    X(ADOPT_KEY)                                                                                   \
    X(RECORD_SUSPENSION)                                                                           \
    X(CLEAR_SUSPENSION)                                                                            \
    X(RELEASE_KEY)                                                                                 \
    X(RELEASE_LOST_KEY)                                                                            \
    X(REVOKE_LEASE)                                                                                \
    X(WRITE_SYNC)                                                                                  \
    X(NARROW_SYNC)                                                                                 \
    X(DELETE_SYNC)                                                                                 \
    X(DROP_CONFIRMED)                                                                              \
    X(CLEAR_FAILOVER)                                                                              \
    X(WRITE_DATA_ID)                                                                               \
    X(REQUEST_SYNC_REMOVAL)                                                                        \
    X(RESERVE_TIMELINE)                                                                            \
    X(WRITE_HISTORY)                                                                               \
    X(STOP_UNMANAGED)                                                                              \
    X(HANDED_OVER)                                                                                 \
    X(START_STANDBY)                                                                               \
    X(START_PRIMARY)                                                                               \
    X(CREATE_ROLES)                                                                                \
    X(POST_BOOTSTRAP)                                                                              \
    X(REMOVE_DATA)                                                                                 \
    X(SET_ASIDE)                                                                                   \
    X(BYPASS_ARCHIVE)                                                                              \
    X(CHECK_ARCHIVE)                                                                               \
    X(LIST_TIMELINES)                                                                              \
    X(SEAL_WAL)                                                                                    \
    X(REWIND)                                                                                      \
    X(FOLLOW)                                                                                      \
    X(END_REPLAY_BLOCKERS)                                                                         \
    X(PROMOTE)                                                                                     \
    X(FETCH_WAL)                                                                                   \
    X(VERIFY_COMMIT_COMPLETES)                                                                     \
    X(SET_SYNC_NAMES)                                                                              \
    X(VERIFY_COMMIT_WAITS)                                                                         \
    X(READ_FLUSH)                                                                                  \
    X(BEGIN_UPGRADE)                                                                               \
    X(COMMIT_UPGRADE)                                                                              \
    X(RECORD_UPGRADE)                                                                              \
    X(REVERT_UPGRADE)                                                                              \
    X(PREPARE_UPGRADE)                                                                             \
    X(WRITE_CONF)                                                                                  \
    X(RELOAD)
#define STEP_CASE(name) case STEP_##name:

enum await step_check_condition(const struct view *view, const struct step *step,
                                const struct plan_memory *memory)
{
    switch (step->kind) {
    case STEP_INITDB:
    case STEP_INSTALL_NEW_CLUSTER:
    case STEP_BASE_BACKUP:
        return check_data_directory_ready(view, step);
    case STEP_FETCH_HISTORIES: /* the start depends on what it has put into pg_wal */
        return done_if(view->pg.dir != DATA_DIR_UNKNOWN);
    case STEP_GUARD_DEADLINE:
        return check_guard_has_deadline(view);
    case STEP_SUSPEND_FENCING:
        return check_fencing_suspended(view);
    case STEP_READ_WAL:
    case STEP_CHECK_WAL_PAST_FORK:
        return done_if(step->kind == STEP_READ_WAL ? view->pg.down.wal_read
                                                   : view->pg.down.fork_checked);
    case STEP_STOP_FAST:
    case STEP_KILL_TREE:
        return check_server_stopped(view, step);
    case STEP_CHECKPOINT:
        return check_checkpoint_is_seen(view, step);
    case STEP_AWAIT_CHECKPOINT:
        return check_leader_checkpointed(view, step);
    case STEP_RECOVER:
    case STEP_REACH_LEADER:
    case STEP_CHECK_DISK_SPACE:
    case STEP_ARCHIVE_WAL:
        return check_peer_still_leads(view, step);
    case STEP_CATCH_UP:
        return done_if(!memory->catching_up || catch_up_is_done(view, step->name, step->lsn));
    case STEP_SLOTS:
        return done_if(!view->pg.slots_differ);
    case STEP_AWAIT_SYNC_REMOVAL:
        return done_if(!names_has(&view->dcs.sync.standbys, view->self));
    case STEP_AWAIT_PRIMARY:
        return check_server_is_primary(view);
    case STEP_AWAIT_SYNC_NAMES:
        return check_sync_names_in_effect(view, step);
    case STEP_AWAIT_SYNC:
        return check_sync_standbys_caught_up(view, step, memory);
    case STEP_WAKE_WAITERS:
        return done_if(!sync_commits_need_wakeup(view));
    case STEP_AWAIT_REPLAY:
    case STEP_AWAIT_RECEIVED:
        return check_successor_has_wal(view, step);
    case STEP_PG_UPGRADE:
    case STEP_RESTORE:
    case STEP_INSTALL_UPGRADE:
    case STEP_UNDO_UPGRADE:
    case STEP_KEEP_OLD_DATA:
    case STEP_RETURN_OLD_DATA:
    case STEP_AWAIT_STATISTICS:
        return check_upgrade_step(view, step->kind);
    case STEP_PAUSE_POOLERS:
        return check_poolers_paused(view, memory);
    case STEP_READ_ARCHIVE:
        return check_archive_is_still_needed(view, step);
    case STEP_PRE_PROMOTE:
    case STEP_BEFORE_STOP:
        return check_long_step_may_continue(view, step->kind);
        STEPS_WITHOUT_CONDITION(STEP_CASE)
    case STEP_MAX:
        return AWAIT_YES;
    }
    return AWAIT_YES;
}
