/* Faults of nodes, sidecars and guards. */
#include <string.h>

#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

/* ---- nodes ------------------------------------------------------------------------------ */

void host_down(struct sim *sim, int host)
{
    if (!sim->host[host].alive)
        return;
    if (host < sim->n) {
        node_die(sim, host);
        memset(&sim->guard[host], 0, sizeof(sim->guard[host]));
        pg_dead(sim, host);
    }
    fault_etcd_ended(sim, host);
    sim->host[host].alive = false;
    for (int proc = 0; proc < PROC_MAX; proc++)
        sim_kill_proc(sim, host, (enum proc)proc);
}

static void on_node_boot(struct sim *sim, const struct event *event)
{
    node_boot(sim, (int)event->arg[0]);
}

void host_up(struct sim *sim, int host)
{
    if (sim->host[host].alive)
        return;
    sim->host[host].alive = true;
    fault_etcd_begins(sim, host);
    if (host >= sim->n || host == WITNESS)
        return;
    sim->guard[host].alive = true;
    struct event event = { .fn = on_node_boot, .host = HOST_NONE, .arg = { host } };
    sim_at(sim, rng_range(&sim->rng, MS(100), SECONDS(2)), &event);
}

bool fault_node_killed(struct sim *sim, struct fault *fault)
{
    if (!sim->host[fault->target].alive)
        return false;
    host_down(sim, fault->target);
    return true;
}

void fault_node_back(struct sim *sim, const struct fault *fault)
{
    host_up(sim, fault->target);
}

static void freeze(struct sim *sim, int host, bool frozen)
{
    for (int proc = 0; proc < PROC_MAX; proc++)
        sim_freeze(sim, host, (enum proc)proc, frozen);
}

bool fault_node_frozen(struct sim *sim, struct fault *fault)
{
    const struct host *host = &sim->host[fault->target];
    if (!host->alive || host->frozen[PROC_SIDECAR] || host->frozen[PROC_GUARD])
        return false;
    freeze(sim, fault->target, true);
    return true;
}

void fault_node_thawed(struct sim *sim, const struct fault *fault)
{
    if (!sim->host[fault->target].alive)
        return;
    sim->host[fault->target].thawed_us = sim->now_us;
    freeze(sim, fault->target, false);
    check_thawed(sim, fault->target);
}

/* ---- sidecars --------------------------------------------------------------------------- */

bool fault_sidecar_killed(struct sim *sim, struct fault *fault)
{
    const struct node *node = &sim->node[fault->target];
    if (!node->alive || sim->host[fault->target].frozen[PROC_GUARD] ||
        !sim->guard[fault->target].alive)
        return false;
    sidecar_crash(sim, fault->target, rng_tail(&sim->rng, MS(100), SECONDS(2)));
    return true;
}

void fault_moment(struct sim *sim, int node, enum moment moment)
{
    if (sim->focus == NULL || !(sim->focus->kills & moment) || sim->healed_us != 0)
        return;
    say_line(sim, node, "FAULT: sidecar killed at the worst moment");
    sidecar_crash(sim, node, moment == AFTER_PROMISE ? MS(100) : MS(sim->ttl_ms) * 3 / 2);
}

/* What a former process of this name still has in mind, with the revisions that it knew. */
enum ghost { GHOST_RELEASE, GHOST_SYNC, GHOST_KEEPALIVE, GHOST_FAILSAFE, GHOST_KINDS };

static node_set any_members(struct sim *sim)
{
    return (node_set)(rng_next(&sim->rng) & ((1u << sim->n) - 1));
}

/* arg: who, what, the key's create revision, the transaction's place in sim.ghost or the lease. */
static void on_ghost(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    const struct node *node = &sim->node[i];
    enum ghost what = (enum ghost)event->arg[1];
    /* Whoever leads by then has adopted the key, or taken it anew. */
    if (what != GHOST_KEEPALIVE && !(node->alive && node->keeper.lease.owns_key)) {
        if (dcs_now(sim)->leader.exists && dcs_now(sim)->leader.create == event->arg[2])
            sim_at(sim, MS(200), event);
        return;
    }
    struct request request = { .node = i, .member = dcs_any_member(sim) };
    if (what == GHOST_KEEPALIVE) {
        request.kind = REQ_KEEPALIVE;
        request.lease = event->arg[3];
    } else {
        request.kind = REQ_TXN;
        request.txn = &sim->ghost[event->arg[3]];
        request.given.failsafe = any_members(sim) | (node_set)(1u << i);
    }
    if (sim->host[i].alive)
        dcs_send(sim, &request);
}

/* Builds the transaction with the product's code, from what the process knew. Returns its place. */
static int64_t make_ghost(struct sim *sim, int i, enum ghost what)
{
    const struct node *node = &sim->node[i];
    int place = sim->ghosts++ % GHOSTS_MAX;
    struct txn *txn = &sim->ghost[place];
    if (what == GHOST_FAILSAFE) {
        txn_init(txn, node_name(i));
        txn_put_failsafe(txn, &node->keeper.lease, node->cache.failsafe.mod);
        return place;
    }
    struct step step = { .kind = what == GHOST_SYNC ? STEP_WRITE_SYNC : STEP_RELEASE_KEY };
    node_set standbys = any_members(sim);
    for (int p = 0; what == GHOST_SYNC && p < sim->n; p++)
        if (p != i && (standbys >> p & 1))
            names_add(&step.names, node_name(p));
    struct keeper keeper = node->keeper;
    struct dcs_step op;
    (void)step_dcs_build(sim, i, &step, &keeper, &op);
    *txn = op.txn;
    return place;
}

/* Two processes of one name: a second one takes over, and the first goes on for a while with what it
 * knew. The guard serves the second alone. */
bool fault_two_of_one_name(struct sim *sim, struct fault *fault)
{
    int i = fault->target;
    const struct node *node = &sim->node[i];
    const struct kv *kv = &node->cache;
    if (!node->keeper.lease.owns_key || !node->keeper.lease.held_once || !kv->leader.exists ||
        kv->leader.mod != node->keeper.lease.mod_revision || sim->host[i].frozen[PROC_SIDECAR])
        return false;
    int64_t lease = node->keeper.lease.id;
    if (!fault_sidecar_killed(sim, fault))
        return false;
    for (int64_t n = rng_range(&sim->rng, 1, 4); n > 0; n--) {
        enum ghost what = (enum ghost)rng_range(&sim->rng, 0, GHOST_KINDS - 1 - !sim->failsafe);
        struct event event = {
            .fn = on_ghost,
            .host = HOST_NONE,
            .arg = { i, what, kv->leader.create,
                     what == GHOST_KEEPALIVE ? lease : make_ghost(sim, i, what) },
        };
        sim_at(sim, rng_tail(&sim->rng, MS(50), SECONDS(8)), &event);
    }
    return true;
}

bool fault_sidecar_away(struct sim *sim, struct fault *fault)
{
    if (!sim->node[fault->target].alive || sim->host[fault->target].frozen[PROC_GUARD] ||
        !sim->guard[fault->target].alive)
        return false;
    node_die(sim, fault->target);
    return true;
}

void fault_sidecar_back(struct sim *sim, const struct fault *fault)
{
    node_boot(sim, fault->target);
}

bool fault_sidecar_stopped(struct sim *sim, struct fault *fault)
{
    if (!sim->node[fault->target].alive || sim->host[fault->target].frozen[PROC_SIDECAR] ||
        !sim->guard[fault->target].alive)
        return false;
    sim_freeze(sim, fault->target, PROC_SIDECAR, true);
    return true;
}

void fault_sidecar_goes_on(struct sim *sim, const struct fault *fault)
{
    sim_freeze(sim, fault->target, PROC_SIDECAR, false);
}

/* ---- guards ----------------------------------------------------------------------------- */

static void on_guard_back(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    if (!sim->host[i].alive || sim->guard[i].alive)
        return;
    /* The sidecar ends what the former guard started, whatever the plan that runs waits for, and starts
     * another one once that is gone. One with a container of its own comes back with that. */
    bool sees = sim->guard[i].apart || (sim->node[i].alive && sim_lives(sim, i, PROC_SIDECAR));
    if (sees && pg_tree_alive(&sim->pg[i]))
        pg_kill_tree(sim, i);
    if (pg_tree_alive(&sim->pg[i]) || !sees) {
        sim_at(sim, MS(100), event);
        return;
    }
    memset(&sim->guard[i], 0, sizeof(sim->guard[i]));
    sim->guard[i].alive = true;
    guard_connect(sim, i);
}

bool fault_guard_starved(struct sim *sim, struct fault *fault)
{
    if (!sim->guard[fault->target].alive || sim->host[fault->target].frozen[PROC_GUARD])
        return false;
    sim_freeze(sim, fault->target, PROC_GUARD, true);
    return true;
}

void fault_guard_runs(struct sim *sim, const struct fault *fault)
{
    if (!sim->host[fault->target].frozen[PROC_POSTGRES])
        sim_freeze(sim, fault->target, PROC_GUARD, false);
}

/* In the odd seeds it is the first process of a container, which ends with it and is started again later. In
 * the others it is the sidecar's own: the postmaster dies with it, its backends do not. */
bool fault_guard_killed(struct sim *sim, struct fault *fault)
{
    int i = fault->target;
    /* With the sidecar gone at the same time nobody is left to end what the guard started. */
    if (!sim->guard[i].alive || !sim->node[i].alive || sim->pg[i].unmanaged ||
        sim->host[i].frozen[PROC_GUARD] || sim->host[i].frozen[PROC_SIDECAR])
        return false;
    guard_left(sim, i);
    sim->guard[i].alive = false;
    bool apart = sim->seed % 2 != 0;
    sim->guard[i].apart = apart;
    sim->guard[i].stop.requested = false;
    if (sim->guard[i].etcd_exited) /* for a stop that is off now */
        fault_etcd_begins(sim, i);
    sim_kill_proc(sim, i, PROC_GUARD);
    if (apart)
        pg_kill_tree(sim, i);
    else
        pg_postmaster_crash(sim, i);
    node_wake(sim, i);
    struct event event = { .fn = on_guard_back, .host = HOST_NONE, .arg = { i } };
    sim_at(sim, apart ? rng_range(&sim->rng, MS(100), SECONDS(20)) : MS(100), &event);
    return true;
}

static void on_return(struct sim *sim, const struct event *event)
{
    host_up(sim, (int)event->arg[0]);
}

/* The pod ends when its guard has, or is killed when the grace is over. arg: node, when that is. */
static void on_stopping(struct sim *sim, const struct event *event)
{
    int i = (int)event->arg[0];
    const struct guard *guard = &sim->guard[i];
    bool over = sim->now_us >= event->arg[1];
    if (!sim->host[i].alive || !guard->alive || !guard->stop.requested)
        return;
    if (!guard->exited && !over) {
        sim_at(sim, MS(50), event);
        return;
    }
    check_stopped(sim, i);
    host_down(sim, i);
    struct event back = { .fn = on_return, .host = HOST_NONE, .arg = { i } };
    sim_at(sim, rng_range(&sim->rng, SECONDS(1), SECONDS(10)), &back);
}

bool fault_planned_stop(struct sim *sim, struct fault *fault)
{
    int i = fault->target;
    if (!sim->guard[i].alive || sim->guard[i].stop.requested || !sim->host[i].alive ||
        sim->host[i].frozen[PROC_GUARD] || sim->guard[i].blind)
        return false;
    int64_t grace_ms = rng_chance(&sim->rng, 500) ? 10000 : 30000;
    guard_stop(sim, i, grace_ms);
    struct event event = { .fn = on_stopping,
                           .host = HOST_NONE,
                           .arg = { i, sim->now_us + MS(grace_ms) } };
    sim_at(sim, MS(50), &event);
    return true;
}

/* Two pods on one volume: the second one's guard finds what the first one's started still there. Its
 * sidecar is a new one too; nobody answers for the first any more. */
bool fault_two_guards(struct sim *sim, struct fault *fault)
{
    int i = fault->target;
    if (!sim->guard[i].alive || sim->guard[i].stop.requested || sim->guard[i].blind ||
        !sim->node[i].alive || !sim->pg[i].postmaster || sim->pg[i].unmanaged ||
        sim->host[i].frozen[PROC_GUARD] || sim->host[i].frozen[PROC_SIDECAR])
        return false;
    guard_second(sim, i);
    sidecar_crash(sim, i, rng_tail(&sim->rng, MS(100), SECONDS(3)));
    return true;
}

void fault_former_guard_ended(struct sim *sim, const struct fault *fault)
{
    guard_former_killed(sim, fault->target);
}
