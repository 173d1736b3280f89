#include "sidecar/core/plan.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/await.h"
#include "sidecar/core/cascade.h"
#include "sidecar/core/checkpoint.h"
#include "sidecar/core/history.h"
#include "sidecar/core/plan_build.h"
#include "sidecar/core/plan_remote.h"
#include "sidecar/core/plan_scripts.h"
#include "sidecar/core/plan_sync.h"
#include "sidecar/core/quorum.h"
#include "sidecar/core/remote.h"
#include "sidecar/core/sync.h"

#define STEP_NAME(name, text) [STEP_##name] = (text),
static const char *const step_names[] = { STEPS(STEP_NAME) };
_Static_assert(sizeof(step_names) / sizeof(step_names[0]) == STEP_MAX, "a name for each step");

const char *step_name(enum step_kind kind)
{
    return step_names[kind];
}

/* Clients are waiting for the next primary, so the archiver and other WAL consumers get little time
 * to finish. */
static void add_urgent_stop(struct plan *plan, const struct names *standbys)
{
    struct step *stop = &plan->steps[plan->n];
    add_stop(plan, STOP_MS);
    stop->urgent = true;
    stop->names = *standbys;
}

/* P1: poolers are paused only before a planned stop, and the plan continues if that fails. */
static void add_pause_poolers(struct plan *plan, const struct view *view)
{
    if (view->policy.pooler_pause_ms > 0)
        add_optional(plan, STEP_PAUSE_POOLERS, view->policy.pooler_pause_ms);
}

/* S2: a primary restarts in place only if synchronous_standby_names on disk covers /sync. The start
 * step writes that value. */
static void add_start_primary(struct plan *plan, const struct view *view,
                              const struct names *standbys)
{
    add_names(plan, STEP_START_PRIMARY, QUICK_MS, standbys);
    plan->steps[plan->n - 1].sync_names = sync_names_kind_for(view, standbys);
}

/* S4: the last step before pg_promote writes /sync with this member as leader and no standbys. An
 * asynchronous cluster omits that step. */
static void add_promotion(struct plan *plan, const struct view *view)
{
    const struct names no_standbys = { .n = 0 };
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms); /* L4 */
    add_optional(plan, STEP_END_REPLAY_BLOCKERS, QUICK_MS);
    /* A member lacks the confirmed position here only after an accepted loss. The position is then
     * deleted, or it would block every later leader. It is also deleted in an asynchronous cluster,
     * where no leader updates it and it would age with each promotion. */
    bool synchronous = view->policy.sync_on || sync_in_force(&view->dcs.sync);
    if (!view_has_confirmed(view) || (!synchronous && view->dcs.confirmed_exists))
        add_step(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (view->policy.sync_on && view->policy.sync_strict)
        add_set_sync_names(plan, SYNC_NAMES_PLACEHOLDER,
                           &no_standbys); /* strict: the first commits must wait too */
    if (synchronous)
        add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &no_standbys);
    add_step(plan, STEP_PROMOTE, QUICK_MS);
    add_step(plan, STEP_AWAIT_PRIMARY, view->policy.primary_start_timeout_ms);
    add_optional(plan, STEP_WRITE_HISTORY, QUICK_MS); /* the former primary needs /history */
}

static void plan_acquire_key(struct plan *plan, const struct view *view)
{
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    add_promotion(plan, view);
}

/* L6, L8: reacquires the leader key for a server that is already primary. If fencing is suspended,
 * the guard gets the new cookie and still has no deadline. Otherwise the next confirmed renewal
 * moves the deadline. */
static void plan_reacquire_key(struct plan *plan, const struct view *view)
{
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    if (view->guard.fencing_suspended)
        add_step(plan, STEP_SUSPEND_FENCING, QUICK_MS);
    else
        add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
}

/* L8: the suspension flag is written even if it is already set. Otherwise a delayed request that
 * ends an earlier suspension could clear it. */
static void plan_suspend_fencing(struct plan *plan, const struct view *view)
{
    add_step(plan, STEP_RECORD_SUSPENSION, QUICK_MS);
    if (view->guard.tree_alive)
        add_step(plan, STEP_SUSPEND_FENCING, QUICK_MS);
}

/* L8: the guard has its deadline again before the flag is cleared and other members rely on it. */
static void plan_resume_fencing(struct plan *plan, const struct view *view)
{
    if (view->guard.fencing_suspended)
        add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    add_step(plan, STEP_CLEAR_SUSPENSION, QUICK_MS);
}

static void plan_reacquire_or_fencing_change(struct plan *plan, const struct view *view)
{
    if (plan->action == ACT_REACQUIRE)
        plan_reacquire_key(plan, view);
    else if (plan->action == ACT_SUSPEND_FENCING)
        plan_suspend_fencing(plan, view);
    else
        plan_resume_fencing(plan, view);
}

/* L2: stops the primary before the lease ends. Processes that remain after half of the remaining
 * time are killed. While fencing is suspended (L8) the lease has no end, and the usual stop timeout
 * applies. */
static void plan_demote(struct plan *plan, const struct view *view)
{
    int64_t left_ms = lease_left_ms(&view->lease, view->now) -
                      lease_margin_ms(view->policy.ttl_ms, view->policy.cpu_limited);
    int64_t wait_ms = left_ms > 200 ? left_ms / 2 : 100;
    add_stop(plan, wait_ms < STOP_MS ? wait_ms : STOP_MS);
}

/* Runs initdb and starts the first primary. /initialize is written before the new directory is
 * renamed. From then on this data belongs to the cluster, and rule_bootstrap completes the work
 * after a crash. */
static void plan_bootstrap(struct plan *plan, const struct view *view)
{
    const struct names no_standbys = { .n = 0 };
    if (view->dcs.initialize == 0) {
        add_step(plan, STEP_CREATE_INITIALIZE, QUICK_MS);
        add_step(plan, STEP_INITDB, UNBOUNDED);
        add_step(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    }
    add_step(plan, STEP_INSTALL_NEW_CLUSTER, QUICK_MS);
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on)
        add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &no_standbys);
    add_start_primary(plan, view, &no_standbys);
    add_step(plan, STEP_AWAIT_PRIMARY, UNBOUNDED);
    add_step(plan, STEP_CREATE_ROLES, ROLES_MS);
    add_step(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

static void plan_finish_bootstrap(struct plan *plan, const struct view *view)
{
    add_step(plan, STEP_CREATE_ROLES, ROLES_MS);
    if (view->dcs.initialize == 0)
        add_step(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    if (view->dcs.config_exists)
        return;
    add_step(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

/* /sync is written even if it does not change. Otherwise a delayed write that adds a standby could
 * arrive after the server has started with a synchronous_standby_names that does not cover it (S2).
 * If /sync names another leader, this write is the transaction of S4. */
static void plan_start_primary(struct plan *plan, const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    struct names standbys = { .n = 0 };
    int any = 0;
    if (strcmp(sync->leader, view->self) == 0 && sync_rule(sync).needed > 0) {
        standbys = sync->standbys;
        any = quorum_size_in_sync_key(view);
    }
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on || sync_in_force(sync))
        add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, &standbys, any);
    add_start_primary(plan, view, &standbys);
    plan->steps[plan->n - 1].any = any;
}

/* Without a clean handover, an asynchronous successor may lack commits. It must not mistake the
 * release for a switchover, which would let it skip the archive (I2). A switchover that an
 * administrator requested stays one. */
static bool releases_as_failover(const struct view *view)
{
    bool switchover = view_failover_due(view) && view->dcs.failover.leader[0] != '\0';
    return !switchover && !sync_in_force(&view->dcs.sync) && !view->policy.standby_cluster;
}

/* G1: before the release, the guard confirms that no process can commit, including any from a start
 * that was requested earlier. That is unnecessary if the guard and all its processes are known to
 * be gone. */
static void plan_release(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    if (!view->guard.gone)
        add_step(plan, STEP_KILL_TREE, KILL_MS)->until_no_commits = true;
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    plan->steps[plan->n - 1].as_failover = releases_as_failover(view);
}

static void plan_abandon_lease(struct plan *plan)
{
    add_step(plan, STEP_KILL_TREE, KILL_MS); /* G1, as before a release */
    add_step(plan, STEP_REVOKE_LEASE, QUICK_MS);
}

/* A promotion first replays all received WAL, so the successor should catch up while clients can
 * still write. */
static void add_await_replay(struct plan *plan, const struct view *view, const char *successor)
{
    if (!await_replay_lags(view, successor))
        return;
    int64_t wait_ms = view->guard.stop_requested ? REPLAY_IN_GRACE_MS : REPLAY_MS;
    add_named(plan, STEP_AWAIT_REPLAY, wait_ms, successor);
    plan->steps[plan->n - 1].optional = true;
}

/* G1: the key is released once the successor has the shutdown checkpoint. The server then still has
 * to free its shared memory, and the second stop waits for that. */
static void add_handover_to_successor(struct plan *plan, const struct view *view,
                                      const struct decision *decision, const char *name)
{
    struct names successor = { .n = 0 };
    struct step *stop = &plan->steps[plan->n];
    names_add(&successor, name);
    add_urgent_stop(plan, &successor);
    /* The control file of a server that has not answered a query yet may describe the previous
     * shutdown. An asynchronous standby has every commit only once its WAL sender has exited. */
    stop[0].until_no_commits = stop[1].until_no_commits =
        view->pg.state == PG_UP && !view->guard.fencing_suspended && sync_in_force(&view->dcs.sync);
    struct step *received = add_step(plan, STEP_AWAIT_RECEIVED, RECEIVED_MS);
    received->optional = true;
    received->names = view->dcs.sync.standbys;
    (void)text_copy(received->name, LIMIT_NAME, decision->peer);
    if (view->dcs.sync.quorum > 0) /* S9: the successor then needs no votes */
        add_optional(plan, STEP_NARROW_SYNC, QUICK_MS);
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    plan->steps[plan->n - 1].needs_clean_stop = !sync_in_force(&view->dcs.sync);
    add_urgent_stop(plan, &successor);
}

static void plan_handover(struct plan *plan, const struct view *view,
                          const struct decision *decision)
{
    const struct peer *ready = view_ready_successor(view);
    const char *successor = decision->peer;
    if (successor[0] == '\0' && ready != NULL)
        successor = ready->member.name;
    add_await_replay(plan, view, successor);
    if (view->pg.state == PG_UP)
        add_checkpoint_before_stop(plan);
    add_pause_poolers(plan, view);
    if (successor[0] != '\0') {
        add_handover_to_successor(plan, view, decision, successor);
        return;
    }
    add_stop(plan, STOP_MS);
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
}

/* S5: before a clean shutdown, a synchronous standby asks to leave /sync and waits up to 2 s for
 * the primary to remove it. If `required` is set, it waits up to one ttl, and a timeout fails the
 * plan. */
static void add_leave_sync(struct plan *plan, const struct view *view, bool required)
{
    if (!names_has(&view->dcs.sync.standbys, view->self))
        return;
    add_step(plan, STEP_REQUEST_SYNC_REMOVAL, QUICK_MS)->optional = !required;
    add_step(plan, STEP_AWAIT_SYNC_REMOVAL, required ? view->policy.ttl_ms : SYNC_REMOVAL_MS)
        ->optional = !required;
}

static void plan_stop_standby(struct plan *plan, const struct view *view)
{
    add_leave_sync(plan, view, false);
    add_stop(plan, STOP_MS);
}

/* Starts the standby after a clone or a rewind. decision->peer is the leader. */
static void add_rejoin(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_START_STANDBY, QUICK_MS,
              view_other_leads(view) ? cascade_own_upstream(view) : decision->peer);
}

static void add_clone(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_BASE_BACKUP, UNBOUNDED,
              remote_is_remote_name(decision->peer) ? REMOTE_NAME : view_clone_source(view));
    add_rejoin(plan, view, decision);
}

/* S2: a member clones only while /sync does not name it, and writes a new data ID first. */
static void plan_clone(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    add_clone(plan, view, decision);
}

static void add_archive_wal(struct plan *plan, const struct view *view,
                            const struct decision *decision)
{
    add_named(plan, STEP_ARCHIVE_WAL, UNBOUNDED, decision->peer);
    plan->steps[plan->n - 1].lsn = history_fork(view);
}

static void plan_reclone(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    /* In strict mode commits may block from here on, so the clone must be able to start. */
    if (view->policy.sync_strict && names_has(&view->dcs.sync.standbys, view->self))
        add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    add_leave_sync(plan, view, true);
    if (!remote_is_source(view) || view->policy.remote_streams)
        add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    if (decision->keeps_data)
        add_named(plan, STEP_CHECK_DISK_SPACE, MEASURE_MS, decision->peer);
    if (view->guard.tree_alive)
        add_stop(plan, STOP_MS);
    add_archive_wal(plan, view, decision);
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    add_step(plan, decision->keeps_data ? STEP_SET_ASIDE : STEP_REMOVE_DATA, UNBOUNDED);
    add_clone(plan, view, decision);
}

/* Scans the local WAL before a crashed primary restarts in place (S7), or before a server follows a
 * newer timeline. */
static void plan_read_wal(struct plan *plan, const struct view *view)
{
    if (view->lease.owns_key)
        add_step(plan, STEP_READ_WAL, READ_WAL_MS);
    else
        add_step(plan, STEP_CHECK_WAL_PAST_FORK, READ_WAL_MS)->lsn = history_fork(view);
}

/* Crash recovery makes a standby diverge. It also marks a rewound directory as clean before it is
 * consistent, and pg_rewind then misses the pages that were copied. */
static bool may_run_crash_recovery(const struct view *view)
{
    if (view->pg.was_primary || view->pg.in_backup)
        return !view->pg.in_backup;
    return remote_is_source(view) ? remote_has_diverged(view)
                                  : history_against_leader(view) == HISTORY_DIVERGED;
}

/* pg_rewind waits for the leader's first checkpoint, because that checkpoint removes WAL from
 * before the fork and pg_rewind deletes its own copy of a file that disappears while it runs.
 * Before PostgreSQL 16 it also takes the timeline from that checkpoint. The new data ID asks the
 * leader for the checkpoint (core/checkpoint.h), and crash recovery runs meanwhile. */
static void plan_rewind(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    if (view->guard.tree_alive)
        add_stop(plan, STOP_MS);
    add_archive_wal(plan, view, decision);
    add_step(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    if (!view->guard.tree_alive && view->pg.was_primary && !view->pg.clean_stop) {
        add_named(plan, STEP_RECOVER, UNBOUNDED, decision->peer);
        plan->steps[plan->n - 1].optional = true; /* pg_rewind tries again, and reports the cause */
    }
    if (!remote_is_source(view))
        add_named(plan, STEP_AWAIT_CHECKPOINT, CHECKPOINT_MS, decision->peer);
    add_named(plan, STEP_REWIND, UNBOUNDED, decision->peer);
    plan->steps[plan->n - 1].recovers = may_run_crash_recovery(view);
    add_rejoin(plan, view, decision);
}

/* Replay goes on until the server has stopped, so only the next cycle can tell whether a trim is
 * enough. */
static void plan_trim_wal(struct plan *plan, const struct view *view,
                          const struct decision *decision)
{
    add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    if (view->guard.tree_alive)
        add_stop(plan, STOP_MS);
    else
        add_step(plan, STEP_TRIM_WAL, READ_WAL_MS)->lsn = history_fork(view);
}

static void plan_rejoin(struct plan *plan, const struct view *view, const struct decision *decision)
{
    if (decision->action == ACT_CLONE)
        plan_clone(plan, view, decision);
    else if (decision->action == ACT_TRIM_WAL)
        plan_trim_wal(plan, view, decision);
    else if (decision->action == ACT_REWIND)
        plan_rewind(plan, view, decision);
    else
        plan_reclone(plan, view, decision);
}

static void plan_restart(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    if (decision->action == ACT_BYPASS_ARCHIVE) {
        add_step(plan, STEP_BYPASS_ARCHIVE, QUICK_MS);
        add_stop(plan, STOP_MS);
        return;
    }
    if (view_is_primary(view)) {
        add_checkpoint_before_stop(plan);
        add_pause_poolers(plan, view);
        add_urgent_stop(plan, &(struct names){ .n = 0 });
        plan_start_primary(plan, view);
        return;
    }
    add_leave_sync(plan, view, false);
    add_stop(plan, STOP_MS);
    add_named(plan, STEP_START_STANDBY, QUICK_MS, decision->peer);
}

static void plan_reload(struct plan *plan)
{
    add_step(plan, STEP_WRITE_CONF, QUICK_MS);
    add_step(plan, STEP_RELOAD, QUICK_MS);
}

static void plan_post_promotion(struct plan *plan, const struct view *view)
{
    if (view->pg.slots_differ)
        add_step(plan, STEP_SLOTS, QUICK_MS);
    if (!view->pg.checkpointed || history_key_is_outdated(view))
        add_step(plan, STEP_WRITE_HISTORY, QUICK_MS)->optional =
            view->pg.slots_differ || checkpoint_is_due(view);
    if (checkpoint_is_due(view))
        add_step(plan, STEP_CHECKPOINT, CHECKPOINT_MS);
}

static void plan_one_step(struct plan *plan, const struct decision *decision)
{
    static const enum step_kind steps[ACT_MAX] = {
        [ACT_FENCE] = STEP_KILL_TREE,
        [ACT_STOP_UNMANAGED] = STEP_STOP_UNMANAGED,
        [ACT_ADOPT] = STEP_ADOPT_KEY,
        [ACT_CLAIM] = STEP_CLAIM,
        [ACT_START_STANDBY] = STEP_START_STANDBY,
        [ACT_STOPPED] = STEP_HANDED_OVER,
        [ACT_FOLLOW] = STEP_FOLLOW,
        [ACT_CLEAR_FAILOVER] = STEP_CLEAR_FAILOVER,
    };
    bool stops = decision->action == ACT_FENCE || decision->action == ACT_STOP_UNMANAGED;
    int64_t deadline_ms = stops ? KILL_MS : QUICK_MS;
    add_named(plan, steps[decision->action], deadline_ms, decision->peer);
}

static void plan_normal_cluster(struct plan *plan, const struct view *view,
                                const struct decision *decision)
{
    switch (decision->action) {
    case ACT_WAIT:
    case ACT_DEMOTE_CLUSTER:
    case ACT_MAX:
        break;
    case ACT_FENCE:
    case ACT_STOP_UNMANAGED:
    case ACT_ADOPT:
    case ACT_CLAIM:
    case ACT_START_STANDBY:
    case ACT_STOPPED:
    case ACT_FOLLOW:
    case ACT_CLEAR_FAILOVER:
        plan_one_step(plan, decision);
        break;
    case ACT_DEMOTE:
        plan_demote(plan, view);
        break;
    case ACT_ABANDON:
        plan_abandon_lease(plan);
        break;
    case ACT_BOOTSTRAP:
        plan_bootstrap(plan, view);
        break;
    case ACT_FINISH_BOOTSTRAP:
        plan_finish_bootstrap(plan, view);
        break;
    case ACT_READ_WAL:
        plan_read_wal(plan, view);
        break;
    case ACT_START_PRIMARY:
        plan_start_primary(plan, view);
        break;
    case ACT_RELEASE:
        plan_release(plan, view, decision);
        break;
    case ACT_ACQUIRE:
        plan_acquire_key(plan, view);
        break;
    case ACT_REACQUIRE:
    case ACT_SUSPEND_FENCING:
    case ACT_RESUME_FENCING:
        plan_reacquire_or_fencing_change(plan, view);
        break;
    case ACT_PROMOTE:
        add_promotion(plan, view);
        break;
    case ACT_HANDOVER:
        plan_handover(plan, view, decision);
        break;
    case ACT_LEAVE:
        plan_stop_standby(plan, view);
        break;
    case ACT_CLONE:
    case ACT_TRIM_WAL:
    case ACT_REWIND:
    case ACT_RECLONE:
        plan_rejoin(plan, view, decision);
        break;
    case ACT_SYNC_REMOVE:
    case ACT_SYNC_ADD:
    case ACT_SYNC_WAKE:
    case ACT_SYNC_OFF:
        plan_sync(plan, view, decision);
        break;
    case ACT_RESTART:
    case ACT_BYPASS_ARCHIVE:
        plan_restart(plan, view, decision);
        break;
    case ACT_RELOAD:
        plan_reload(plan);
        break;
    case ACT_POST_PROMOTION:
        plan_post_promotion(plan, view);
        break;
    }
}

struct plan plan_make(const struct view *view, const struct decision *decision)
{
    struct plan plan = { .action = decision->action };
    if (!view->policy.standby_cluster || !plan_standby_cluster(&plan, view, decision))
        plan_normal_cluster(&plan, view, decision);
    plan_add_scripts(&plan, view);
    return plan;
}
