#include "sidecar/core/plan/plan.h"

#include <string.h>

#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/catch_up.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/await_replay.h"
#include "sidecar/core/plan/checkpoint.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/plan/plan_build.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/sync/quorum.h"
#include "sidecar/core/sync/sync.h"
#include "sidecar/core/view/cluster_kind.h"

#define STEP_NAME(name, text) [STEP_##name] = (text),
static const char *const step_names[] = { STEPS(STEP_NAME) };
static_assert(sizeof(step_names) / sizeof(step_names[0]) == STEP_MAX, "a name for each step");

const char *step_name(enum step_kind kind)
{
    return step_names[kind];
}

/* --- leading --- */

/* Is this a standby cluster's server, which stays in recovery even while its member leads? */
static bool leads_in_recovery(const struct view *view)
{
    return view->pg.in_recovery && !cluster_kind(view)->leader_is_primary;
}

/* Adds the start of a primary. That step first writes a synchronous_standby_names that includes all
 * standbys in /sync (S2). */
static void add_start_primary(struct plan_builder *plan, const struct names *standbys, int any)
{
    add_step_with_quorum(plan, STEP_START_PRIMARY, LAUNCH_MS, standbys, any)->sync_names =
        sync_names_kind_for(plan->view, standbys);
}

/* Waits until recovery has read the archive to its end. Replay that is paused or delayed gets there
 * only in the promotion, which is enough unless the archive has a later timeline. */
static void add_read_archive(struct plan_builder *plan)
{
    add_step(plan, STEP_FOLLOW, QUICK_MS)->more_wal = true;
    add_optional_step(plan, STEP_END_REPLAY_BLOCKERS, QUICK_MS)->more_wal = true;
    add_step(plan, STEP_READ_ARCHIVE, UNBOUNDED)->more_wal =
        archive_need_has_later_timeline(plan->view);
    add_step(plan, STEP_GUARD_DEADLINE, plan->view->policy.ttl_ms);
}

/* Promotes the local standby, always in one order (V5): whatever can take long comes first, the gate
 * then checks that the basis still holds, and the last step before pg_promote reserves the timeline.
 * In synchronous mode, it also writes /sync with this member as leader and no standbys (S4). */
static void plan_promote(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct names no_standbys = { .n = 0 };
    if (gate_asks_archive(view))
        add_optional_step(plan, STEP_LIST_TIMELINES, READ_ARCHIVE_MS);
    /* The script runs first: the lease and the guard's deadline are checked after it (L4), and
     * /sync is still untouched if it fails (S4). */
    if (view->policy.pre_promote)
        add_step(plan, STEP_PRE_PROMOTE, PRE_PROMOTE_MS);
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    bool closed = view_standby_is_closed(view);
    if (archive_need_is_readable(view))
        add_read_archive(plan);
    else
        add_optional_step(plan, STEP_END_REPLAY_BLOCKERS, QUICK_MS)->more_wal =
            view->lease.owns_key || strcmp(view->dcs.holder.name, view->self) == 0;
    /* A member lacks the confirmed position here only after an accepted loss. The position is then
     * deleted, or it would block every later leader. It is also deleted in an asynchronous cluster,
     * where no leader updates it and it would age with each promotion. In synchronous mode S4 deletes
     * it, because it must still protect the next race if this promotion is abandoned. */
    bool synchronous = view->policy.sync_on || sync_mode_is_active(&view->dcs.sync);
    if (!synchronous && (!view_has_confirmed_wal(view) || view->dcs.confirmed_exists))
        add_step(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (sync_first_commits_must_wait(view))
        add_set_sync_names(plan, sync_names_kind_for(view, &no_standbys), &no_standbys)
            ->sessionless = closed;
    if (synchronous) {
        struct step *s4 = add_step_with_standbys(plan, STEP_WRITE_SYNC, QUICK_MS, &no_standbys);
        s4->reserves_timeline = true;
        s4->drops_confirmed = !view_has_confirmed_wal(view);
    } else {
        add_step(plan, STEP_RESERVE_TIMELINE, QUICK_MS);
    }
    add_step(plan, STEP_PROMOTE, QUICK_MS)->sessionless = closed;
    add_step(plan, STEP_AWAIT_PRIMARY, view->policy.primary_start_timeout_ms);
    add_optional_step(plan, STEP_WRITE_HISTORY, QUICK_MS); /* the former primary needs /history */
}

/* Reacquires the leader key for a server that is already primary (L6, L8). If fencing is suspended,
 * the guard gets the new cookie and still has no deadline. Otherwise the next confirmed renewal
 * moves the deadline. */
static void plan_reacquire_key(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    if (view->guard.fencing_suspended)
        add_step(plan, STEP_SUSPEND_FENCING, QUICK_MS);
    else
        add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
}

/* Records the suspension in etcd, then tells the guard. The flag is written even if it is set, or a
 * delayed request that ends an earlier suspension could clear it (L8). */
static void plan_suspend_fencing(struct plan_builder *plan)
{
    add_step(plan, STEP_RECORD_SUSPENSION, QUICK_MS);
    if (plan->view->guard.tree_alive)
        add_step(plan, STEP_SUSPEND_FENCING, QUICK_MS);
}

/* Gives the guard a deadline again, and only then clears the suspension flag in etcd (L8). */
static void plan_resume_fencing(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (view->guard.fencing_suspended)
        add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    add_step(plan, STEP_CLEAR_SUSPENSION, QUICK_MS);
}

/* Initializes an empty etcd from this member's data. A standby cluster writes /config first, or a
 * member whose own file lacks standby_cluster would be promoted (R3). STEP_CLAIM keeps members with
 * less WAL from leading (S1); a standby cluster needs it only for a primary's data. */
static void plan_initialize_from_local_data(struct plan_builder *plan)
{
    if (!cluster_kind(plan->view)->config_comes_first) {
        add_step_for_peer(plan, STEP_CLAIM, QUICK_MS);
        return;
    }
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
    add_step(plan, plan->view->pg.down.was_primary ? STEP_CLAIM : STEP_WRITE_INITIALIZE, QUICK_MS);
}

/* Runs initdb and starts the first primary. /initialize is written before the new directory is
 * renamed. From then on this data belongs to the cluster, and rule_bootstrap completes the work
 * after a crash. */
static void plan_bootstrap(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct names no_standbys = { .n = 0 };
    if (view->dcs.initialize == 0) {
        add_step(plan, STEP_CREATE_INITIALIZE, QUICK_MS);
        if (cluster_kind(view)->data_is_copy) { /* the next plan writes /initialize */
            add_step_for_member(plan, STEP_BASE_BACKUP, UNBOUNDED,
                                cluster_kind(view)->leader_upstream);
            return;
        }
        add_step(plan, STEP_INITDB, UNBOUNDED);
        add_step(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    }
    add_step(plan, STEP_INSTALL_NEW_CLUSTER, QUICK_MS);
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on)
        add_step_with_standbys(plan, STEP_WRITE_SYNC, QUICK_MS, &no_standbys);
    add_start_primary(plan, &no_standbys, 0);
    add_step(plan, STEP_AWAIT_PRIMARY, UNBOUNDED);
    add_step(plan, STEP_CREATE_ROLES, ROLES_MS);
    if (view->policy.bootstrap_by_command) { /* it has started without workers for subscriptions */
        add_stop_and_kill(plan, STOP_MS);
        add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
        add_start_primary(plan, &no_standbys, 0);
        add_step(plan, STEP_AWAIT_PRIMARY, UNBOUNDED);
    }
    add_step(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

/* Starts the server as primary. /sync is written even if it does not change. Otherwise a delayed
 * write that adds a standby could arrive after the server has started with a
 * synchronous_standby_names that does not cover it (S2). If /sync names another leader, this write
 * is the transaction of S4. */
static void plan_start_primary(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const struct sync_state *sync = &view->dcs.sync;
    struct names standbys = { .n = 0 };
    int any = 0;
    if (strcmp(sync->leader, view->self) == 0 && sync_state_commit_rule(sync).needed > 0) {
        standbys = sync->standbys;
        any = quorum_size_in_sync_key(view);
    }
    add_step(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on || sync_mode_is_active(sync))
        add_step_with_quorum(plan, STEP_WRITE_SYNC, QUICK_MS, &standbys, any);
    add_start_primary(plan, &standbys, any);
}

static void plan_finish_bootstrap(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (view->pg.pending_reload ||
        view->requests.reload) { /* a setting may be what refuses a step */
        add_optional_step(plan, STEP_WRITE_CONF, QUICK_MS);
        add_optional_step(plan, STEP_RELOAD, QUICK_MS);
    }
    add_step(plan, STEP_CREATE_ROLES, ROLES_MS);
    if (view->dcs.initialize == 0)
        add_step(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    if (view->pg.subscriptions_held) { /* the next plan does the rest */
        add_stop_and_kill(plan, STOP_MS);
        plan_start_primary(plan);
        return;
    }
    if (dcs_has_config(&view->dcs))
        return;
    add_step(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

static void plan_acquire_key(struct plan_builder *plan)
{
    const struct lease_holder *former = &plan->view->dcs.holder;
    add_step(plan, STEP_ACQUIRE_KEY, QUICK_MS);
    if (rejoin_fetches_wal(plan->view)) {
        struct step *fetch = add_step_for_member(plan, STEP_FETCH_WAL, UNSENT_WAL_MS, former->name);
        fetch->optional = true;
        memcpy(fetch->wal_token, former->wal_token, sizeof(fetch->wal_token));
    }
    const struct peer *ahead = catch_up_source(plan->view);
    if (ahead != NULL) {
        struct step *catch_up =
            add_step_for_member(plan, STEP_CATCH_UP, CATCH_UP_MS, ahead->member.name);
        catch_up->optional = true;
        catch_up->lsn = ahead->position;
    }
    if (plan->decision->resumes)
        plan_start_primary(plan);
    else if (cluster_kind(plan->view)->leader_is_primary)
        plan_promote(plan);
    else
        add_delete_sync_keys(plan);
}

static void add_standby_leader_maintenance(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    add_delete_sync_keys(plan);
    if (!dcs_has_config(&view->dcs))
        add_step(plan, STEP_WRITE_CONFIG, QUICK_MS);
    if (history_key_is_outdated(view))
        add_step(plan, STEP_WRITE_HISTORY, QUICK_MS);
    if (view->pg.slots_differ)
        add_step(plan, STEP_SLOTS, QUICK_MS);
}

static void plan_post_promotion(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (leads_in_recovery(view)) {
        add_standby_leader_maintenance(plan);
        return;
    }
    if (view->pg.slots_differ)
        add_step(plan, STEP_SLOTS, QUICK_MS);
    if (!view->pg.primary.checkpointed || history_key_is_outdated(view))
        add_step(plan, STEP_WRITE_HISTORY, QUICK_MS)->optional =
            view->pg.slots_differ || checkpoint_is_due(view);
    if (checkpoint_is_due(view))
        add_step(plan, STEP_CHECKPOINT, CHECKPOINT_MS);
}

/* --- stopping --- */

/* Returns primary_stop_timeout if it is set and synchronous mode is on, or else `default_ms`. Only
 * a synchronous standby has every commit of a primary that is killed in mid-shutdown (S1). */
static int64_t stop_timeout_or_default(const struct view *view, int64_t default_ms)
{
    int64_t timeout_ms = view->policy.primary_stop_timeout_ms;
    return timeout_ms != 0 && view->policy.sync_on ? timeout_ms : default_ms;
}

static int64_t at_most_stop_timeout(const struct view *view, int64_t deadline_ms)
{
    int64_t timeout_ms = stop_timeout_or_default(view, deadline_ms);
    return timeout_ms < deadline_ms ? timeout_ms : deadline_ms;
}

/* Adds a fast shutdown and a kill. Clients are waiting for the next primary, so the archiver and
 * all WAL consumers except `successor` ("": none) get little time to finish. */
static void add_urgent_stop(struct plan_builder *plan, int64_t deadline_ms, const char *successor,
                            bool until_no_commits)
{
    struct step *stop = add_optional_step(plan, STEP_STOP_FAST, deadline_ms);
    stop->urgent = true;
    stop->until_no_commits = until_no_commits;
    if (successor[0] != '\0')
        names_add(&stop->names, successor);
    add_step(plan, STEP_KILL_TREE, KILL_MS)->until_no_commits = until_no_commits;
}

/* Stops the primary before the lease ends, and waits for no script or pooler (L2). Processes that
 * remain after half of the remaining time are killed. While fencing is suspended (L8) the lease has
 * no end, and the usual stop timeout applies. */
static void plan_demote(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    if (view->guard.halted) { /* it must not continue, so it cannot shut down (N2) */
        add_step(plan, STEP_KILL_TREE, KILL_MS);
        return;
    }
    int64_t left_ms = lease_left_ms(&view->lease, view->now) -
                      lease_fence_margin_ms(view->policy.ttl_ms, view->policy.cpu_limited);
    int64_t wait_ms = left_ms > 200 ? left_ms / 2 : 100;
    add_stop_and_kill(plan, at_most_stop_timeout(view, wait_ms < STOP_MS ? wait_ms : STOP_MS));
}

/* Stops the primary to turn the cluster into a standby cluster. It keeps the leader key, and its
 * WAL senders and archiver get time to finish (R1). */
static void plan_demote_cluster(struct plan_builder *plan)
{
    add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    add_planned_stop(plan, REMOTE_DEMOTION_MS);
}

/* Should the release of the leader key be announced as a failover? An asynchronous successor may
 * lack commits, and a switchover would let it skip the archive (I2). A switchover that an
 * administrator requested stays one. */
static bool releases_as_failover(const struct view *view)
{
    bool switchover = view_failover_due(view) && view->dcs.failover.leader[0] != '\0';
    return !switchover && !sync_mode_is_active(&view->dcs.sync) &&
           cluster_kind(view)->leader_is_primary;
}

/* Releases the leader key after the guard confirms that no process can commit, including any from
 * an earlier start request (G1). No kill is needed if the guard and all its processes are gone, or
 * if the server is a standby leader that cannot have been promoted (R2). */
static void plan_release(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    copy_member_name(plan->result->successor, plan->decision->peer);
    /* The other members would wait for the requested candidate, which has just given up. */
    bool yields = takeover_is_named(view) && basis_yields_to(view) != NULL;
    if (yields || (view->dcs.failover.exists && view_pre_promote_failed(view)))
        add_optional_step(plan, STEP_CLEAR_FAILOVER, view->policy.ttl_ms / 4);
    if (!view->guard.gone && !standby_leader_is_unfenced(view))
        add_step(plan, STEP_KILL_TREE, KILL_MS)->until_no_commits = true;
    /* The report of a running server can predate a pause in which another was started by hand (L8). */
    if (view->guard.tree_alive && !view_cannot_commit(view) && view->guard.connected &&
        view->memory.pause.exposed)
        add_step(plan, STEP_STOP_UNMANAGED, KILL_MS);
    struct step *release = add_step_for_peer(plan, STEP_RELEASE_KEY, QUICK_MS);
    release->as_failover = releases_as_failover(view);
    /* An asynchronous switchover gives the basis `handover` only with the shutdown record (V5). */
    release->needs_clean_stop = !release->as_failover && !sync_mode_is_active(&view->dcs.sync) &&
                                cluster_kind(view)->leader_is_primary;
}

static void plan_abandon_lease(struct plan_builder *plan)
{
    if (!standby_leader_is_unfenced(plan->view)) /* a standby leader may keep running (R2) */
        add_step(plan, STEP_KILL_TREE, KILL_MS);
    add_step(plan, STEP_REVOKE_LEASE, QUICK_MS);
}

/* Returns the requested successor, or else the best one that is ready, or "". */
static const char *choose_successor(const struct plan_builder *plan)
{
    const struct peer *ready = view_ready_successor(plan->view);
    const char *requested = plan->decision->peer;
    return requested[0] == '\0' && ready != NULL ? ready->member.name : requested;
}

/* Stops the primary and releases the leader key once the successor has the shutdown checkpoint. The
 * server then still has to free its shared memory, and the second stop waits for that (G1). */
static void plan_handover(struct plan_builder *plan)
{
    const struct view *view = plan->view;
    const char *successor = choose_successor(plan);
    int64_t stop_ms = stop_timeout_or_default(view, STOP_MS);
    bool synchronous = sync_mode_is_active(&view->dcs.sync);

    /* A standby leader has no commits to hand over, and may keep running (R2). */
    if (leads_in_recovery(view)) {
        if (!standby_leader_is_unfenced(view))
            add_planned_stop(plan, stop_ms);
        add_step_for_peer(plan, STEP_RELEASE_KEY, QUICK_MS);
        return;
    }

    copy_member_name(plan->result->successor, successor);
    if (successor[0] != '\0' && await_replay_is_due(view)) {
        add_optional_step(plan, STEP_READ_FLUSH, FRESH_POSITION_MS);
        add_step_for_peer(plan, STEP_AWAIT_REPLAY, AWAIT_REPLAY_MS)->optional = true;
    }
    if (view->pg.state == PG_UP)
        add_checkpoint_before_stop(plan, at_most_stop_timeout(view, CHECKPOINT_MS));
    add_before_stop_script(plan);
    add_pause_poolers(plan);
    if (successor[0] == '\0') {
        add_stop_and_kill(plan, stop_ms);
        add_step(plan, STEP_RELEASE_KEY, QUICK_MS);
        return;
    }

    /* The control file of a server that has not answered a query yet may describe the previous
     * shutdown. An asynchronous standby has every commit only once its WAL sender has exited. */
    bool until_no_commits =
        view->pg.state == PG_UP && !view->guard.fencing_suspended && synchronous;
    add_urgent_stop(plan, stop_ms, successor, until_no_commits);
    struct step *received = add_step_for_peer(plan, STEP_AWAIT_RECEIVED, RECEIVED_MS);
    received->optional = true;
    received->names = view->dcs.sync.standbys;
    if (view->dcs.sync.quorum > 0) /* spares the successor a poll of the other standbys (S9) */
        add_optional_step(plan, STEP_NARROW_SYNC, QUICK_MS);
    add_step_for_peer(plan, STEP_RELEASE_KEY, QUICK_MS)->needs_clean_stop = !synchronous;
    add_urgent_stop(plan, stop_ms, successor, false);
}

static void plan_stop_standby(struct plan_builder *plan)
{
    add_leave_sync(plan, false);
    add_planned_stop(plan, STOP_MS);
}

/* Unless another member leads, clients may be waiting for this standby's promotion, and nobody would
 * remove it from /sync. */
static void add_stop_to_restart_standby(struct plan_builder *plan)
{
    if (view_other_leads(plan->view)) {
        plan_stop_standby(plan);
        return;
    }
    add_before_stop_script(plan);
    add_urgent_stop(plan, STOP_MS, "", false);
}

static void plan_restart(struct plan_builder *plan)
{
    if (!view_is_primary(plan->view)) {
        add_stop_to_restart_standby(plan);
        add_fetch_histories(plan);
        struct step *start = add_step_for_peer(plan, STEP_START_STANDBY, LAUNCH_MS);
        start->holds = divergence_holds_restart(plan->view);
        start->defers_archive = admission_defers_archive(plan->view);
        return;
    }
    add_checkpoint_before_stop(plan, CHECKPOINT_MS);
    add_before_stop_script(plan);
    add_pause_poolers(plan);
    add_urgent_stop(plan, STOP_MS, "", false);
    plan_start_primary(plan);
}

/* Stops the server, to restart it without restore_command. A promotion, or commits in strict mode,
 * may be waiting for this restart, so it skips before_stop and waits for no archiver. */
static void plan_bypass_archive(struct plan_builder *plan)
{
    add_step(plan, STEP_BYPASS_ARCHIVE, QUICK_MS);
    add_urgent_stop(plan, STOP_MS, "", false);
}

/* --- short plans --- */

static void plan_reload(struct plan_builder *plan)
{
    add_step(plan, STEP_WRITE_CONF, QUICK_MS);
    add_step(plan, STEP_RELOAD, QUICK_MS);
}

static void plan_one_step(struct plan_builder *plan)
{
    static const struct {
        enum step_kind kind;
        int64_t deadline_ms;
    } steps[ACT_MAX] = {
        [ACT_FENCE] = { STEP_KILL_TREE, KILL_MS },
        [ACT_STOP_UNMANAGED] = { STEP_STOP_UNMANAGED, KILL_MS },
        [ACT_ADOPT] = { STEP_ADOPT_KEY, QUICK_MS },
        [ACT_RELEASE_LOST] = { STEP_RELEASE_LOST_KEY, QUICK_MS },
        [ACT_STOPPED] = { STEP_HANDED_OVER, QUICK_MS },
        [ACT_FOLLOW] = { STEP_FOLLOW, QUICK_MS },
        [ACT_CLEAR_FAILOVER] = { STEP_CLEAR_FAILOVER, QUICK_MS },
        [ACT_PREPARE_UPGRADE] = { STEP_PREPARE_UPGRADE, MEASURE_MS },
        [ACT_RECORD_UPGRADE] = { STEP_RECORD_UPGRADE, QUICK_MS },
        [ACT_REVERT_UPGRADE] = { STEP_REVERT_UPGRADE, QUICK_MS },
    };
    enum action action = plan->decision->action;
    add_step_for_peer(plan, steps[action].kind, steps[action].deadline_ms);
}

/* --- the plan of each action --- */

static plan_fn *const planners[] = {
    [ACT_FENCE] = plan_one_step,
    [ACT_DEMOTE] = plan_demote,
    [ACT_ADOPT] = plan_one_step,
    [ACT_REACQUIRE] = plan_reacquire_key,
    [ACT_SUSPEND_FENCING] = plan_suspend_fencing,
    [ACT_RESUME_FENCING] = plan_resume_fencing,
    [ACT_ABANDON] = plan_abandon_lease,
    [ACT_CLAIM] = plan_initialize_from_local_data,
    [ACT_BOOTSTRAP] = plan_bootstrap,
    [ACT_FINISH_BOOTSTRAP] = plan_finish_bootstrap,
    [ACT_CLONE] = plan_clone,
    [ACT_START_STANDBY] = plan_start_standby,
    [ACT_READ_WAL] = plan_read_wal,
    [ACT_START_PRIMARY] = plan_start_primary,
    [ACT_RELEASE] = plan_release,
    [ACT_RELEASE_LOST] = plan_one_step,
    [ACT_ACQUIRE] = plan_acquire_key,
    [ACT_PROMOTE] = plan_promote,
    [ACT_HANDOVER] = plan_handover,
    [ACT_DEMOTE_CLUSTER] = plan_demote_cluster,
    [ACT_LEAVE] = plan_stop_standby,
    [ACT_STOPPED] = plan_one_step,
    [ACT_FOLLOW] = plan_one_step,
    [ACT_REWIND] = plan_rewind,
    [ACT_RECLONE] = plan_reclone,
    [ACT_SYNC_REMOVE] = plan_sync_remove,
    [ACT_SYNC_ADD] = plan_sync_add,
    [ACT_SYNC_WAKE] = plan_sync_wake,
    [ACT_SYNC_OFF] = plan_sync_off,
    [ACT_CLEAR_FAILOVER] = plan_one_step,
    [ACT_RESTART] = plan_restart,
    [ACT_BYPASS_ARCHIVE] = plan_bypass_archive,
    [ACT_STOP_UNMANAGED] = plan_one_step,
    [ACT_PREPARE_UPGRADE] = plan_one_step,
    [ACT_UPGRADE] = plan_upgrade,
    [ACT_RESTORE] = plan_restore,
    [ACT_SETTLE_UPGRADE] = plan_settle_upgrade,
    [ACT_RECORD_UPGRADE] = plan_one_step,
    [ACT_REVERT_UPGRADE] = plan_one_step,
    [ACT_RELOAD] = plan_reload,
    [ACT_POST_PROMOTION] = plan_post_promotion,
};
static_assert(sizeof(planners) / sizeof(planners[0]) == ACT_MAX, "a plan for each action");

struct plan plan_for_decision(const struct view *view, const struct decision *decision)
{
    struct plan plan = { .action = decision->action };
    if (plan.action != ACT_WAIT && plan.action < ACT_MAX)
        planners[plan.action](&(struct plan_builder){ view, decision, &plan });
    return plan;
}
