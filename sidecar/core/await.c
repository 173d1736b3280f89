#include "sidecar/core/await.h"

#include <string.h>

#include "sidecar/core/plan_scripts.h"
#include "sidecar/core/remote.h"
#include "sidecar/core/sync.h"

enum { REPLAY_LAG_BYTES = 8 << 20 }; /* about 0.1 s of replay */

static enum await when(bool condition)
{
    return condition ? AWAIT_YES : AWAIT_NOT_YET;
}

/* L4: "a promotion happens only after … the guard has acknowledged a deadline for that lease". */
static enum await guard_deadline(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    if (!view->lease.owns_key)
        return AWAIT_FAILED;
    if (guard->watchdog_unarmed && guard->tree_alive && view->pg.in_recovery) /* G4 */
        return guard->watchdog_failed ? AWAIT_FAILED : AWAIT_NOT_YET;
    return when(view_holds_lease(view) && guard->connected && guard->has_deadline &&
                guard->lease_id == view->lease.id &&
                guard->create_revision == view->lease.create_revision &&
                mono_before(view->now, guard->deadline));
}

static enum await lifted(const struct view *view)
{
    const struct guard_view *guard = &view->guard;
    if (!view->lease.owns_key || !guard->tree_alive)
        return AWAIT_FAILED;
    return when(guard->lifted && guard->lease_id == view->lease.id &&
                guard->create_revision == view->lease.create_revision);
}

static enum await ssn_shown(const struct view *view, const struct step *step)
{
    return when(view->pg.ssn == step->ssn &&
                (step->ssn != SSN_NAMES || (names_equal(&view->pg.ssn_names, &step->names) &&
                                            view->pg.ssn_any == step->any)));
}

/* S8: as below, for any k of the names. S5: the wait ends as soon as too few of them work. */
static enum await quorum_reached(const struct view *view, const struct step *step, lsn_t flush)
{
    int working = 0, reached = 0;
    for (size_t i = 0; i < step->names.n; i++) {
        const struct walsender *sender = view_walsender(view, step->names.name[i]);
        if (sender == NULL || !sender->only_one || sync_fault(view, step->names.name[i]) != NULL)
            continue;
        working++;
        reached +=
            sender->streaming && sender->holds_slot && sender->sync && sender->flush >= flush;
    }
    if (working < step->any)
        return AWAIT_FAILED;
    return reached >= step->any ? ssn_shown(view, step) : AWAIT_NOT_YET;
}

/* S2: "until exactly one walsender of that name, whose pid is the active_pid of that member's slot, is
 * sync and has flushed past a primary flush LSN read after commits were seen to wait". */
static enum await sync_reached(const struct view *view, const struct step *step,
                               const struct plan_memory *memory)
{
    if (memory->flush == LSN_NONE)
        return AWAIT_FAILED;
    if (step->any > 0)
        return quorum_reached(view, step, memory->flush);
    for (size_t i = 0; i < step->names.n; i++) {
        const struct walsender *sender = view_walsender(view, step->names.name[i]);
        if (sender == NULL || !sender->only_one)
            return AWAIT_FAILED;
        if (!sender->streaming || !sender->holds_slot || !sender->sync ||
            sender->flush < memory->flush)
            return AWAIT_NOT_YET;
    }
    return ssn_shown(view, &(struct step){ .ssn = SSN_NAMES, .names = step->names });
}

static bool has_shutdown_record(const struct view *view, const char *name)
{
    const struct peer *peer = view_peer(view, name);
    lsn_t record = view->guard.tree_alive ? view->pg.shutdown_at : view->pg.position;
    return peer != NULL && peer->answered && peer->position > record;
}

bool await_replay_lags(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    return view->pg.state == PG_UP && sender != NULL && sender->replay != LSN_NONE &&
           sender->replay + REPLAY_LAG_BYTES < sender->flush;
}

static bool is_shut_down(const struct view *view)
{
    return view_is_inert(view) && view->pg.shutdown_at != LSN_NONE;
}

struct names await_complete_standbys(const struct view *view)
{
    const struct names *standbys = &view->store.sync.standbys;
    struct names complete = { .n = 0 };
    if (view->guard.tree_alive ? !is_shut_down(view)
                               : view->pg.dir != DATA_DIR_VALID || !view->pg.clean_stop)
        return complete;
    for (size_t i = 0; i < standbys->n; i++)
        if (has_shutdown_record(view, standbys->name[i]) &&
            view_peer(view, standbys->name[i])->timeline.tli == view->pg.timeline.tli)
            names_add(&complete, standbys->name[i]);
    return complete;
}

static bool is_silent(const struct peer *peer)
{
    return peer == NULL || (peer->asked && !peer->answered);
}

/* The stop is not cut short while the successor reports that it is behind. If it does not answer,
 * AWAIT_RECEIVED bounds the wait: a stalled WAL consumer could keep the postmaster for a ttl. */
static enum await stopped(const struct view *view, const struct step *step)
{
    if (!view->guard.tree_alive || !step->until_inert)
        return when(!view->guard.tree_alive);
    if (step->kind == STEP_KILL_TREE)
        return when(view_is_inert(view));
    const char *successor = step->names.name[0];
    return when(is_shut_down(view) &&
                (has_shutdown_record(view, successor) || is_silent(view_peer(view, successor))));
}

static enum await received(const struct view *view, const struct step *step)
{
    if (step->kind == STEP_AWAIT_REPLAY)
        return when(!await_replay_lags(view, step->name));
    if (view->guard.tree_alive ? !is_shut_down(view) : view->pg.dir == DATA_DIR_UNKNOWN)
        return AWAIT_NOT_YET;
    if (!view->guard.tree_alive && !view->pg.clean_stop)
        return AWAIT_YES; /* there is no shutdown record to wait for */
    if (step->name[0] != '\0')
        return when(has_shutdown_record(view, step->name));
    for (size_t i = 0; i < step->names.n; i++)
        if (has_shutdown_record(view, step->names.name[i]))
            return AWAIT_YES;
    return when(step->names.n == 0);
}

/* Where it does not, somebody must take over: no time for its answer. */
static enum await leads_still(const struct view *view, const struct step *step)
{
    bool leads = view->store.leader_exists && strcmp(view->store.leader, step->name) == 0;
    if (remote_is_named(step->name))
        leads = remote_is_source(view);
    return leads ? AWAIT_YES : AWAIT_FAILED;
}

static enum await leader_checkpointed(const struct view *view, const struct step *step)
{
    const struct peer *leader = view_peer(view, step->name);
    if (leads_still(view, step) == AWAIT_FAILED || !view_leader_is_primary(view))
        return AWAIT_FAILED;
    return when(!leader->member.checkpoint_pending);
}

static enum await primary_up(const struct view *view)
{
    if (!view->guard.tree_alive || view_restore_stalled(view))
        return AWAIT_FAILED;
    return when(view->pg.state == PG_UP && !view->pg.in_recovery);
}

/* A server that has died has no transactions to wait for. */
static enum await poolers_paused(const struct view *view, const struct plan_memory *memory)
{
    return when(view->poolers.registered == 0 || view->poolers.paused == memory->pause ||
                view->pg.state != PG_UP);
}

static enum await directory_made(const struct view *view, const struct step *step)
{
    if (step->kind == STEP_INITDB)
        return when(view->pg.dir == DATA_DIR_FRESH && view->pg.system_id != 0);
    return when(view->pg.dir == DATA_DIR_VALID);
}

/* Their operation's success is the step's. Named, so that the compiler reports a kind that is forgotten. */
#define STEPS_WITHOUT_CONDITION(X)                                                                 \
    X(CREATE_INITIALIZE)                                                                           \
    X(WRITE_INITIALIZE)                                                                            \
    X(CLAIM)                                                                                       \
    X(WRITE_CONFIG)                                                                                \
    X(TAKE_KEY)                                                                                    \
    X(ADOPT_KEY)                                                                                   \
    X(MARK_LIFTED)                                                                                 \
    X(CLEAR_LIFTED)                                                                                \
    X(RELEASE_KEY)                                                                                 \
    X(REVOKE_LEASE)                                                                                \
    X(WRITE_SYNC)                                                                                  \
    X(NARROW_SYNC)                                                                                 \
    X(DELETE_SYNC)                                                                                 \
    X(TRIM_WAL)                                                                                    \
    X(DROP_CONFIRMED)                                                                              \
    X(CLEAR_FAILOVER)                                                                              \
    X(WRITE_DATA_ID)                                                                               \
    X(ASK_OUT)                                                                                     \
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
    X(SEAL_WAL)                                                                                    \
    X(REWIND)                                                                                      \
    X(FOLLOW)                                                                                      \
    X(END_BLOCKERS)                                                                                \
    X(PROMOTE)                                                                                     \
    X(CHECKPOINT)                                                                                  \
    X(PROBE_FREE)                                                                                  \
    X(SET_SSN)                                                                                     \
    X(PROBE_WAITS)                                                                                 \
    X(READ_FLUSH)                                                                                  \
    X(WRITE_CONF)                                                                                  \
    X(RELOAD)
#define STEP_CASE(name) case STEP_##name:

enum await step_await(const struct view *view, const struct step *step,
                      const struct plan_memory *memory)
{
    switch (step->kind) {
    case STEP_INITDB:
    case STEP_ADOPT_NEW:
    case STEP_BASE_BACKUP:
        return directory_made(view, step);
    case STEP_GUARD_DEADLINE:
        return guard_deadline(view);
    case STEP_GUARD_LIFT:
        return lifted(view);
    case STEP_READ_WAL:
    case STEP_SEEK_END:
        return when(step->kind == STEP_READ_WAL ? view->pg.wal_read : view->pg.end_sought);
    case STEP_STOP_FAST:
    case STEP_KILL_TREE:
        return stopped(view, step);
    case STEP_AWAIT_CHECKPOINT:
        return leader_checkpointed(view, step);
    case STEP_RECOVER:
    case STEP_REACH_LEADER:
    case STEP_CHECK_ROOM:
    case STEP_ARCHIVE_WAL:
        return leads_still(view, step);
    case STEP_SLOTS:
        return when(!view->pg.slots_differ);
    case STEP_AWAIT_OUT:
        return when(!names_has(&view->store.sync.standbys, view->self));
    case STEP_AWAIT_PRIMARY:
        return primary_up(view);
    case STEP_AWAIT_SSN_SHOWN:
        return ssn_shown(view, step);
    case STEP_AWAIT_SYNC:
        return sync_reached(view, step, memory);
    case STEP_WAKE_WAITERS:
        return when(!sync_overlooked(view));
    case STEP_AWAIT_REPLAY:
    case STEP_AWAIT_RECEIVED:
        return received(view, step);
    case STEP_PAUSE_POOLERS:
        return poolers_paused(view, memory);
    case STEP_PRE_PROMOTE:
    case STEP_BEFORE_STOP:
        return script_await(view, step->kind);
        STEPS_WITHOUT_CONDITION(STEP_CASE)
    case STEP_MAX:
        return AWAIT_YES;
    }
    return AWAIT_YES;
}
