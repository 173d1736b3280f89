#include "sidecar/core/plan.h"

#include <assert.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/await.h"
#include "sidecar/core/cascade.h"
#include "sidecar/core/checkpoint.h"
#include "sidecar/core/history.h"
#include "sidecar/core/plan_scripts.h"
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

/* Deadlines of steps that talk to the store, the guard or a healthy local server. */
enum {
    QUICK_MS = 3000,
    ROLES_MS = 30000,
    STOP_MS = 20000, /* fast stop with a shutdown checkpoint; then the tree is killed */
    KILL_MS = 60000,
    RECEIVED_MS = 1000,
    REPLAY_MS = 5000,
    REPLAY_IN_GRACE_MS = 1000, /* G2: the checkpoint needs the rest */
    OUT_MS = 2000,
    REACH_MS = 8000, /* a tool that connects, for 5 s at most: its own words say more */
    SYNC_MS = 3000,  /* commits wait while the set grows */
    PROBE_MS = 2000,
    CHECKPOINT_MS = 300000,
    MEASURE_MS = 300000,
    READ_WAL_MS = 60000, /* as long as the recovery that follows would read it */
    UNBOUNDED = 0,       /* base backup, rewind, restore, a user's command: as long as it takes */
};

static struct step *add(struct plan *plan, enum step_kind kind, int64_t deadline_ms)
{
    assert(plan->n < LIMIT_STEPS);
    struct step *step = &plan->steps[plan->n++];
    *step = (struct step){ .kind = kind, .deadline_ms = deadline_ms };
    return step;
}

static void add_optional(struct plan *plan, enum step_kind kind, int64_t deadline_ms)
{
    add(plan, kind, deadline_ms)->optional = true;
}

static void add_named(struct plan *plan, enum step_kind kind, int64_t deadline_ms, const char *name)
{
    (void)text_copy(add(plan, kind, deadline_ms)->name, LIMIT_NAME, name);
}

static void add_names(struct plan *plan, enum step_kind kind, int64_t deadline_ms,
                      const struct names *names)
{
    add(plan, kind, deadline_ms)->names = *names;
}

static struct step *add_rule(struct plan *plan, enum step_kind kind, int64_t deadline_ms,
                             const struct names *names, int any)
{
    struct step *step = add(plan, kind, deadline_ms);
    step->names = *names;
    step->any = any;
    return step;
}

static void add_ssn(struct plan *plan, enum ssn_kind kind, const struct names *names)
{
    struct step *step = add(plan, STEP_SET_SSN, QUICK_MS);
    step->ssn = kind;
    if (kind == SSN_NAMES)
        step->names = *names;
}

static void add_stop(struct plan *plan, int64_t deadline_ms)
{
    add_optional(plan, STEP_STOP_FAST, deadline_ms);
    add(plan, STEP_KILL_TREE, KILL_MS);
}

/* Clients wait for the next primary: the archiver and other WAL consumers get little time. */
static void add_hurried_stop(struct plan *plan, const struct names *standbys)
{
    struct step *stop = &plan->steps[plan->n];
    add_stop(plan, STOP_MS);
    stop->hurry = true;
    stop->names = *standbys;
}

/* P1: only before a planned stop, and its failure changes nothing. */
static void add_pause_poolers(struct plan *plan, const struct view *view)
{
    if (view->policy.pooler_pause_ms > 0)
        add_optional(plan, STEP_PAUSE_POOLERS, view->policy.pooler_pause_ms);
}

static void add_checkpoint_before_stop(struct plan *plan)
{
    add_optional(plan, STEP_CHECKPOINT, CHECKPOINT_MS);
    plan->steps[plan->n - 1].hurry = true;
}

/* "A restart in place as primary needs an SSN on disk that covers /sync" (S2): the start writes it. */
static void add_start_primary(struct plan *plan, const struct view *view,
                              const struct names *standbys)
{
    add_names(plan, STEP_START_PRIMARY, QUICK_MS, standbys);
    plan->steps[plan->n - 1].ssn = sync_ssn_for(view, standbys);
}

/* S4: "The last step before pg_promote is a transaction that writes /sync = {leader: self, no
 * standbys}." Not where the cluster is asynchronous. */
static void add_promotion(struct plan *plan, const struct view *view)
{
    const struct names nobody = { .n = 0 };
    add(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms); /* L4 */
    add_optional(plan, STEP_END_BLOCKERS, QUICK_MS);
    /* Only an accepted loss comes here without it; what is lost must not bar the next leader for ever. Nor must
     * what nobody renews: without synchronous replication it grows older with each promotion. */
    bool synchronous = view->policy.sync_on || sync_in_force(&view->store.sync);
    if (!view_has_confirmed(view) || (!synchronous && view->store.confirmed_exists))
        add(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (view->policy.sync_on && view->policy.sync_strict)
        add_ssn(plan, SSN_NOBODY, &nobody); /* or the first commits had one copy */
    if (synchronous)
        add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &nobody);
    add(plan, STEP_PROMOTE, QUICK_MS);
    add(plan, STEP_AWAIT_PRIMARY, view->policy.primary_start_timeout_ms);
    add_optional(plan, STEP_WRITE_HISTORY, QUICK_MS); /* the former primary waits to compare */
}

static void plan_take(struct plan *plan, const struct view *view)
{
    add(plan, STEP_TAKE_KEY, QUICK_MS);
    add_promotion(plan, view);
}

/* L6, L8: as take, but Postgres is a primary already. Under a lift the guard learns the new cookie and
 * stays without a deadline; else the next renewal that counts moves it. */
static void plan_retake(struct plan *plan, const struct view *view)
{
    add(plan, STEP_TAKE_KEY, QUICK_MS);
    if (view->guard.lifted)
        add(plan, STEP_GUARD_LIFT, QUICK_MS);
    else
        add(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
}

/* L8. The mark is written even where it stands already: a late end of a former lift would else take it
 * away. */
static void plan_lift(struct plan *plan, const struct view *view)
{
    add(plan, STEP_MARK_LIFTED, QUICK_MS);
    if (!view->pg.unmanaged)
        add(plan, STEP_GUARD_LIFT, QUICK_MS);
}

/* L8: the deadline is back before anybody may count with it. */
static void plan_unlift(struct plan *plan, const struct view *view)
{
    if (view->guard.lifted)
        add(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    add(plan, STEP_CLEAR_LIFTED, QUICK_MS);
}

static void plan_round_the_lease(struct plan *plan, const struct view *view)
{
    if (plan->action == ACT_RETAKE)
        plan_retake(plan, view);
    else if (plan->action == ACT_LIFT)
        plan_lift(plan, view);
    else
        plan_unlift(plan, view);
}

/* L2: read-only before the lease ends; what is left after half of the time is killed. Under a lift
 * (L8) there is no end, and no reason to wait longer than any stop does. */
static void plan_demote(struct plan *plan, const struct view *view)
{
    int64_t left_ms = lease_left_ms(&view->lease, view->now) -
                      lease_margin_ms(view->policy.ttl_ms, view->policy.cpu_limited);
    int64_t wait_ms = left_ms > 200 ? left_ms / 2 : 100;
    add_stop(plan, wait_ms < STOP_MS ? wait_ms : STOP_MS);
}

/* Initdb, then the first primary. WRITE_INITIALIZE stands before the rename: from then on this node's
 * initdb is the cluster's, also after a crash (rule_bootstrap finishes it). */
static void plan_bootstrap(struct plan *plan, const struct view *view)
{
    const struct names nobody = { .n = 0 };
    if (view->store.initialize == 0) {
        add(plan, STEP_CREATE_INITIALIZE, QUICK_MS);
        add(plan, STEP_INITDB, UNBOUNDED);
        add(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    }
    add(plan, STEP_ADOPT_NEW, QUICK_MS);
    add(plan, STEP_TAKE_KEY, QUICK_MS);
    add(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on)
        add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &nobody);
    add_start_primary(plan, view, &nobody);
    add(plan, STEP_AWAIT_PRIMARY, UNBOUNDED);
    add(plan, STEP_CREATE_ROLES, ROLES_MS);
    add(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

static void plan_finish_bootstrap(struct plan *plan, const struct view *view)
{
    add(plan, STEP_CREATE_ROLES, ROLES_MS);
    if (view->store.initialize == 0)
        add(plan, STEP_WRITE_INITIALIZE, QUICK_MS);
    if (view->store.config_exists)
        return;
    add(plan, STEP_POST_BOOTSTRAP, UNBOUNDED);
    add(plan, STEP_WRITE_CONFIG, QUICK_MS);
}

/* /sync is written even where it stays as it is: a late write of a growth that was cut short would else
 * arrive after a start with names that do not cover it (S2). Where it names another leader this is S4's
 * transaction. */
static void plan_start_primary(struct plan *plan, const struct view *view)
{
    const struct sync_state *sync = &view->store.sync;
    struct names standbys = { .n = 0 };
    int any = 0;
    if (strcmp(sync->leader, view->self) == 0 && sync_rule(sync).needed > 0) {
        standbys = sync->standbys;
        any = quorum_any_in_sync(view);
    }
    add(plan, STEP_GUARD_DEADLINE, view->policy.ttl_ms);
    if (view->policy.sync_on || sync_in_force(sync))
        add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, &standbys, any);
    add_start_primary(plan, view, &standbys);
    plan->steps[plan->n - 1].any = any;
}

/* G1: the guard's word about everything that was asked of it before, a start included; or the proof that
 * nothing of it is left. */
static void plan_release(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    if (!view->guard.gone)
        add(plan, STEP_KILL_TREE, KILL_MS)->until_inert = true;
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
}

static void plan_abandon(struct plan *plan)
{
    add(plan, STEP_KILL_TREE, KILL_MS); /* as for a release */
    add(plan, STEP_REVOKE_LEASE, QUICK_MS);
}

/* A promotion first replays all that was received. Better that it catches up while clients can write. */
static void add_await_replay(struct plan *plan, const struct view *view, const char *successor)
{
    if (!await_replay_lags(view, successor))
        return;
    int64_t wait_ms = view->guard.stop_requested ? REPLAY_IN_GRACE_MS : REPLAY_MS;
    add_named(plan, STEP_AWAIT_REPLAY, wait_ms, successor);
    plan->steps[plan->n - 1].optional = true;
}

/* G1: the key goes when the successor has the shutdown checkpoint. The server then still has to free its
 * shared memory, and the second stop waits for that. */
static void add_succession(struct plan *plan, const struct view *view,
                           const struct decision *decision, const char *name)
{
    struct names successor = { .n = 0 };
    struct step *stop = &plan->steps[plan->n];
    names_add(&successor, name);
    add_hurried_stop(plan, &successor);
    /* The control file of a server that has not answered yet may tell of the previous shutdown.
     * An asynchronous standby has every commit only once its WAL sender has exited. */
    stop[0].until_inert = stop[1].until_inert =
        view->pg.state == PG_UP && !view->guard.lifted && sync_in_force(&view->store.sync);
    struct step *received = add(plan, STEP_AWAIT_RECEIVED, RECEIVED_MS);
    received->optional = true;
    received->names = view->store.sync.standbys;
    (void)text_copy(received->name, LIMIT_NAME, decision->peer);
    if (view->store.sync.quorum > 0) /* S9: the successor then needs no votes */
        add_optional(plan, STEP_NARROW_SYNC, QUICK_MS);
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    add_hurried_stop(plan, &successor);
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
        add_succession(plan, view, decision, successor);
        return;
    }
    add_stop(plan, STOP_MS);
    add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
}

/* S5: "A sync standby that stops in order first asks to leave /sync and stops when the primary has
 * shrunk, or after 2 s". */
static void add_leave_sync(struct plan *plan, const struct view *view, bool must)
{
    if (!names_has(&view->store.sync.standbys, view->self))
        return;
    add(plan, STEP_ASK_OUT, QUICK_MS)->optional = !must;
    add(plan, STEP_AWAIT_OUT, must ? view->policy.ttl_ms : OUT_MS)->optional = !must;
}

static void plan_leave(struct plan *plan, const struct view *view)
{
    add_leave_sync(plan, view, false);
    add_stop(plan, STOP_MS);
}

/* After a clone or a rewind, for which decision->peer is the leader. */
static void add_rejoin(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_START_STANDBY, QUICK_MS,
              view_other_leads(view) ? cascade_own_upstream(view) : decision->peer);
}

static void add_clone(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_BASE_BACKUP, UNBOUNDED,
              remote_is_named(decision->peer) ? REMOTE_NAME : view_clone_source(view));
    add_rejoin(plan, view, decision);
}

/* S2: "A member clones only while /sync does not name it, and writes a new data id first". */
static void plan_clone(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    add_clone(plan, view, decision);
}

static void plan_reclone(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    add_leave_sync(plan, view, true);
    if (!remote_is_source(view) || view->policy.remote_streams)
        add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    if (decision->keeps_data)
        add_named(plan, STEP_CHECK_ROOM, MEASURE_MS, decision->peer);
    if (view->guard.tree_alive)
        add_stop(plan, STOP_MS);
    add_named(plan, STEP_ARCHIVE_WAL, UNBOUNDED, decision->peer);
    add(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    add(plan, decision->keeps_data ? STEP_SET_ASIDE : STEP_REMOVE_DATA, UNBOUNDED);
    add_clone(plan, view, decision);
}

/* A crashed primary: before a restart in place (S7), or before it follows another. */
static void plan_read_wal(struct plan *plan, const struct view *view)
{
    if (view->lease.owns_key)
        add(plan, STEP_READ_WAL, READ_WAL_MS);
    else
        add(plan, STEP_SEEK_END, READ_WAL_MS)->lsn = history_fork(view);
}

/* The leader's first checkpoint removes WAL from before the fork, and pg_rewind deletes its own copy of a
 * file that disappears while it runs. Before PostgreSQL 16 it also takes the timeline from that checkpoint.
 * The new data ID asks the leader for it (core/checkpoint.h), and crash recovery uses the time. */
static void plan_rewind(struct plan *plan, const struct view *view, const struct decision *decision)
{
    add_named(plan, STEP_REACH_LEADER, REACH_MS, decision->peer);
    if (view->guard.tree_alive)
        add_stop(plan, STOP_MS);
    add_named(plan, STEP_ARCHIVE_WAL, UNBOUNDED, decision->peer);
    add(plan, STEP_WRITE_DATA_ID, QUICK_MS);
    if (!view->guard.tree_alive && view->pg.was_primary && !view->pg.clean_stop) {
        add_named(plan, STEP_RECOVER, UNBOUNDED, decision->peer);
        plan->steps[plan->n - 1].optional = true; /* pg_rewind tries again, and reports the cause */
    }
    if (!remote_is_source(view))
        add_named(plan, STEP_AWAIT_CHECKPOINT, CHECKPOINT_MS, decision->peer);
    add_named(plan, STEP_REWIND, UNBOUNDED, decision->peer);
    add_rejoin(plan, view, decision);
}

static void plan_restart(struct plan *plan, const struct view *view,
                         const struct decision *decision)
{
    if (decision->action == ACT_BYPASS_ARCHIVE) {
        add(plan, STEP_BYPASS_ARCHIVE, QUICK_MS);
        add_stop(plan, STOP_MS);
        return;
    }
    if (view_is_primary(view)) {
        add_checkpoint_before_stop(plan);
        add_pause_poolers(plan, view);
        add_hurried_stop(plan, &(struct names){ .n = 0 });
        plan_start_primary(plan, view);
        return;
    }
    add_leave_sync(plan, view, false);
    add_stop(plan, STOP_MS);
    add_named(plan, STEP_START_STANDBY, QUICK_MS, decision->peer);
}

/* Backends wait until a standby answers. Where all of them wait nothing new is sent that it could answer
 * to, until the next keepalive seconds later. */
static void add_wake(struct plan *plan, const struct names *names)
{
    add_names(plan, STEP_WAKE_WAITERS, PROBE_MS, names);
    plan->steps[plan->n - 1].optional = true;
}

/* S2: "shrink /sync first, then SSN"; "SSN is emptied only after a /sync write of this very shrink has
 * succeeded".
 *
 * Each walsender reloads on its own. One that has reloaded needs fewer standbys, and counts a removed one
 * whose walsender still shows its old priority in place of one that stays. So if two or more stay, all
 * priorities are first brought to 0, as for a growth. A single standby releases commits only by itself. */
static void plan_sync_shrink(struct plan *plan, const struct view *view,
                             const struct decision *decision)
{
    add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
    if (decision->names.n > 1) {
        add_ssn(plan, SSN_NOBODY, &decision->names);
        add(plan, STEP_PROBE_WAITS, PROBE_MS);
    }
    add_ssn(plan, sync_ssn_for(view, &decision->names), &decision->names);
    add(plan, STEP_AWAIT_SSN_SHOWN, QUICK_MS)->ssn = sync_ssn_for(view, &decision->names);
    plan->steps[plan->n - 1].names = decision->names;
    if (decision->names.n > 0)
        add_wake(plan, &decision->names);
}

/* S2: "Every growth goes by way of the name that nobody has: see a probe commit not wait (from empty),
 * set that name, see it wait and every walsender at sync_priority 0, read the LSN, set the real names",
 * wait for each to be sync beyond that LSN, and only then grow /sync. */
static void plan_sync_grow(struct plan *plan, const struct view *view,
                           const struct decision *decision)
{
    const struct names nobody = { .n = 0 };
    if (view->pg.ssn == SSN_EMPTY)
        add(plan, STEP_PROBE_FREE, PROBE_MS);
    add_ssn(plan, SSN_NOBODY, &nobody);
    add(plan, STEP_PROBE_WAITS, PROBE_MS);
    add(plan, STEP_READ_FLUSH, QUICK_MS);
    add_ssn(plan, SSN_NAMES, &decision->names);
    add_names(plan, STEP_AWAIT_SYNC, SYNC_MS, &decision->names);
    add_wake(plan, &decision->names);
    add_names(plan, STEP_WRITE_SYNC, QUICK_MS, &decision->names);
}

/* S8: /sync first promises only what holds under both the old and the new names. It promises more once
 * no commit can be acknowledged under the old ones, and enough voters have all that were. The first write
 * also makes any delayed write of an earlier change fail. */
static void plan_quorum(struct plan *plan, const struct view *view, const struct decision *decision)
{
    const struct names *voters = &decision->names;
    const struct commit_rule target = ssn_rule(voters, decision->any);
    const struct commit_rule interim = quorum_interim(view, &target);
    bool promises_more = !commit_rule_equal(&interim, &target);
    add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, &interim.names, interim.needed);
    if (view->pg.ssn == SSN_EMPTY)
        add(plan, STEP_PROBE_FREE, PROBE_MS);
    add_ssn(plan, SSN_NOBODY, voters);
    add(plan, STEP_PROBE_WAITS, PROBE_MS);
    if (promises_more)
        add(plan, STEP_READ_FLUSH, QUICK_MS);
    add_rule(plan, STEP_SET_SSN, QUICK_MS, voters, decision->any)->ssn = SSN_NAMES;
    enum step_kind await = promises_more ? STEP_AWAIT_SYNC : STEP_AWAIT_SSN_SHOWN;
    add_rule(plan, await, SYNC_MS, voters, decision->any)->ssn = SSN_NAMES;
    add_rule(plan, STEP_WAKE_WAITERS, PROBE_MS, voters, decision->any)->optional = true;
    if (promises_more)
        add_rule(plan, STEP_WRITE_SYNC, QUICK_MS, voters, decision->any);
}

static void plan_sync_off(struct plan *plan, const struct view *view)
{
    const struct names nobody = { .n = 0 };
    if (view->store.sync.exists)
        add(plan, STEP_DELETE_SYNC, QUICK_MS);
    add_ssn(plan, SSN_EMPTY, &nobody);
}

static void plan_sync(struct plan *plan, const struct view *view, const struct decision *decision)
{
    bool changes_set = decision->action == ACT_SYNC_SHRINK || decision->action == ACT_SYNC_GROW;
    if (changes_set && decision->names.n > 0 && quorum_in_use(view))
        plan_quorum(plan, view, decision);
    else if (decision->action == ACT_SYNC_SHRINK)
        plan_sync_shrink(plan, view, decision);
    else if (decision->action == ACT_SYNC_GROW)
        plan_sync_grow(plan, view, decision);
    else if (decision->action == ACT_SYNC_WAKE)
        add_rule(plan, STEP_WAKE_WAITERS, PROBE_MS, &decision->names, decision->any);
    else
        plan_sync_off(plan, view);
}

static void plan_reload(struct plan *plan)
{
    add(plan, STEP_WRITE_CONF, QUICK_MS);
    add(plan, STEP_RELOAD, QUICK_MS);
}

static void plan_settle(struct plan *plan, const struct view *view)
{
    if (view->pg.slots_differ)
        add(plan, STEP_SLOTS, QUICK_MS);
    if (!view->pg.checkpointed)
        add_optional(plan, STEP_WRITE_HISTORY, QUICK_MS);
    if (checkpoint_is_due(view))
        add(plan, STEP_CHECKPOINT, CHECKPOINT_MS);
}

/* --- standby clusters --- */

/* Commits are no longer acknowledged here, and the remote may discard some that were. */
static void add_end_of_sync(struct plan *plan, const struct view *view)
{
    if (view->store.confirmed_exists)
        add(plan, STEP_DROP_CONFIRMED, QUICK_MS);
    if (view->store.sync.exists)
        add(plan, STEP_DELETE_SYNC, QUICK_MS);
}

/* R1: after a clean stop every connected standby has all WAL, and the archive gets the rest. */
static void plan_start_demoted(struct plan *plan, const struct view *view)
{
    add_optional(plan, STEP_SEAL_WAL, QUICK_MS);
    add_named(plan, STEP_ARCHIVE_WAL, UNBOUNDED, REMOTE_NAME);
    plan->steps[plan->n - 1].optional = true;
    add_end_of_sync(plan, view);
    add_named(plan, STEP_START_STANDBY, QUICK_MS, REMOTE_NAME);
}

/* R3: /config comes first. Without it, a member whose own file lacks standby_cluster would be promoted.
 * The data of a primary keep other members out of the race, as in any cluster (S1). */
static void plan_claim_standby(struct plan *plan, const struct view *view)
{
    add(plan, STEP_WRITE_CONFIG, QUICK_MS);
    add(plan, view->pg.was_primary ? STEP_CLAIM : STEP_WRITE_INITIALIZE, QUICK_MS);
}

static void plan_settle_standby(struct plan *plan, const struct view *view)
{
    add_end_of_sync(plan, view);
    if (!view->store.config_exists)
        add(plan, STEP_WRITE_CONFIG, QUICK_MS);
    if (remote_history_is_due(view))
        add(plan, STEP_WRITE_HISTORY, QUICK_MS);
    if (view->pg.slots_differ)
        add(plan, STEP_SLOTS, QUICK_MS);
}

/* R2: a server without a deadline cannot have been promoted, so its readers stay connected. */
static bool plan_unfenced(struct plan *plan, const struct view *view,
                          const struct decision *decision)
{
    if (!remote_is_unfenced(view))
        return false;
    if (plan->action == ACT_RELEASE || plan->action == ACT_HANDOVER)
        add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    if (plan->action == ACT_ABANDON)
        add(plan, STEP_REVOKE_LEASE, QUICK_MS);
    return plan->n > 0;
}

/* False: the action has its usual plan. */
static bool plan_standby_cluster(struct plan *plan, const struct view *view,
                                 const struct decision *decision)
{
    enum action action = plan->action;
    bool demoted = view->lease.owns_key && view->pg.was_primary && view->pg.clean_stop;
    if (action == ACT_DEMOTE_CLUSTER) {
        add_checkpoint_before_stop(plan);
        add_stop(plan, REMOTE_DEMOTION_MS);
    } else if (action == ACT_START_STANDBY && demoted) {
        plan_start_demoted(plan, view);
    } else if (action == ACT_BOOTSTRAP && view->store.initialize == 0) {
        add(plan, STEP_CREATE_INITIALIZE, QUICK_MS); /* rule_claim goes on with the copy */
        add_named(plan, STEP_BASE_BACKUP, UNBOUNDED, REMOTE_NAME);
    } else if (action == ACT_CLAIM) {
        plan_claim_standby(plan, view);
    } else if (action == ACT_TAKE) {
        add(plan, STEP_TAKE_KEY, QUICK_MS);
        add_end_of_sync(plan, view);
    } else if (action == ACT_SETTLE && view->pg.in_recovery) {
        plan_settle_standby(plan, view);
    } else if (action == ACT_HANDOVER && view->pg.in_recovery && !remote_is_unfenced(view)) {
        add_stop(plan, STOP_MS);
        add_named(plan, STEP_RELEASE_KEY, QUICK_MS, decision->peer);
    } else {
        return plan_unfenced(plan, view, decision);
    }
    return true;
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

static void plan_usual(struct plan *plan, const struct view *view, const struct decision *decision)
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
        plan_abandon(plan);
        break;
    case ACT_BOOTSTRAP:
        plan_bootstrap(plan, view);
        break;
    case ACT_FINISH_BOOTSTRAP:
        plan_finish_bootstrap(plan, view);
        break;
    case ACT_CLONE:
        plan_clone(plan, view, decision);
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
    case ACT_TAKE:
        plan_take(plan, view);
        break;
    case ACT_RETAKE:
    case ACT_LIFT:
    case ACT_UNLIFT:
        plan_round_the_lease(plan, view);
        break;
    case ACT_PROMOTE:
        add_promotion(plan, view);
        break;
    case ACT_HANDOVER:
        plan_handover(plan, view, decision);
        break;
    case ACT_LEAVE:
        plan_leave(plan, view);
        break;
    case ACT_REWIND:
        plan_rewind(plan, view, decision);
        break;
    case ACT_RECLONE:
        plan_reclone(plan, view, decision);
        break;
    case ACT_SYNC_SHRINK:
    case ACT_SYNC_GROW:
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
    case ACT_SETTLE:
        plan_settle(plan, view);
        break;
    }
}

struct plan plan_make(const struct view *view, const struct decision *decision)
{
    struct plan plan = { .action = decision->action };
    if (!view->policy.standby_cluster || !plan_standby_cluster(&plan, view, decision))
        plan_usual(&plan, view, decision);
    plan_add_scripts(&plan, view);
    return plan;
}
