/* The guard: the real deadline (guard/deadline), a kill, the word that all is gone. */
#include <string.h>

#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

static int64_t true_us_until(const struct sim *sim, int host, struct mono at)
{
    int64_t local_ms = mono_diff(at, node_clock(sim, host));
    return local_ms <= 0 ? 0 : MS(local_ms) - MS(local_ms) * sim->host[host].ppm / 1000000 + 1;
}

bool guard_has_child(const struct sim *sim, int node)
{
    return pg_tree_alive(&sim->pg[node]) && !sim->pg[node].unmanaged && !sim->guard[node].blind;
}

/* The last word is the present one. */
void guard_heard(struct sim *sim, int i)
{
    struct node *node = &sim->node[i];
    const struct guard *guard = &sim->guard[i];
    if (!node->alive || !node->guard_connected)
        return;
    const struct pg *pg = &sim->pg[i];
    bool gone = !pg_tree_alive(pg) || guard->blind || pg->unmanaged;
    node->guard_seen = (struct guard_view){
        .connected = guard->alive,
        .tree_alive = !gone,
        .exiting = !gone && pg->exiting,
        .has_deadline = guard->deadline.is_set,
        .deadline = guard->deadline.at,
        .fencing_suspended = guard->deadline.fencing_suspended,
        .lease_id = guard->deadline.cookie.lease_id,
        .create_revision = guard->deadline.cookie.create_revision,
        .can_halt = guard->alive,
        .halt_revision = guard->deadline.halt.revision,
        .halted = !gone && sim->host[i].halted && !guard->killing,
        .stop_requested = guard->stop.requested,
        .stop_by = guard->stop.fast_at,
    };
    node->guard_seen_dying = !gone && (guard->killing || !pg->postmaster);
    node_wake(sim, i);
}

static void on_status(struct sim *sim, const struct event *event)
{
    guard_heard(sim, event->host);
}

void guard_tell(struct sim *sim, int node)
{
    if (!sim->guard[node].alive || !sim->node[node].alive)
        return;
    struct event event = { .fn = on_status, .host = node, .proc = PROC_SIDECAR };
    int64_t late_us = source_delay_us(sim, node, SOURCE_GUARD);
    if (late_us >= 0)
        sim_at(sim, late_us + rng_range(&sim->rng, 50, 400), &event);
}

/* L3: the clock first. */
static bool passed(struct sim *sim, int node)
{
    struct guard *guard = &sim->guard[node];
    if (!deadline_check_expiry(&guard->deadline, node_clock(sim, node)))
        return false;
    if (!guard->killing) {
        guard->killing = true;
        say_line(sim, node, "guard: the deadline has passed -> kill");
        pg_kill_tree(sim, node);
    }
    return true;
}

bool guard_enforce_halt(struct sim *sim, int node)
{
    const struct guard *guard = &sim->guard[node];
    const struct pg *pg = &sim->pg[node];
    bool halts =
        deadline_halts(guard->blind ? &guard->former : &guard->deadline, node_clock(sim, node));
    if (halts == sim->host[node].halted || guard->killing || !pg_tree_alive(pg))
        return false;
    say_line(sim, node, "guard: %s", halts ? "the short deadline has passed -> halt" : "continue");
    sim_halt(sim, node, halts);
    if (!halts)
        check_continued(sim, node);
    return true;
}

static void on_deadline(struct sim *sim, const struct event *event)
{
    if (passed(sim, event->host) || guard_enforce_halt(sim, event->host))
        guard_tell(sim, event->host);
}

static void wake_at(struct sim *sim, int node, struct mono at, event_fn *fn)
{
    struct event event = { .fn = fn, .host = node, .proc = PROC_GUARD };
    if (!mono_is_never(at))
        sim_at(sim, true_us_until(sim, node, at), &event);
}

void guard_arm(struct sim *sim, int node)
{
    wake_at(sim, node, deadline_next_wakeup(&sim->guard[node].deadline), on_deadline);
    wake_at(sim, node, deadline_halt_at(&sim->guard[node].deadline), on_deadline);
}

static void on_offer(struct sim *sim, const struct event *event)
{
    struct guard *guard = &sim->guard[event->host];
    if (!guard->alive)
        return;
    struct mono at = { event->arg[0] };
    struct guard_cookie cookie = { event->arg[1], event->arg[2] };
    struct guard_halt halt = { event->arg[3], { event->arg[4] } };
    /* The status does not have the short deadline, so a grant does not change it. */
    bool is_grant = halt.revision != 0 && halt.revision == guard->deadline.halt.revision &&
                    guard->deadline.is_set && at.ms == guard->deadline.at.ms;
    (void)passed(sim, event->host);
    if (deadline_extend(&guard->deadline, node_clock(sim, event->host), at, cookie) ==
        DEADLINE_OK) {
        deadline_set_halt(&guard->deadline, halt);
        guard_arm(sim, event->host);
    }
    if (guard_enforce_halt(sim, event->host) || !is_grant)
        guard_tell(sim, event->host);
}

void guard_offer(struct sim *sim, int node, struct mono at, struct guard_cookie cookie,
                 struct guard_halt halt)
{
    struct guard *guard = &sim->guard[node];
    if (!sim->node[node].guard_connected)
        return;
    struct event event = { .fn = on_offer,
                           .host = node,
                           .proc = PROC_GUARD,
                           .arg = { at.ms, cookie.lease_id, cookie.create_revision, halt.revision,
                                    halt.at.ms } };
    int64_t at_us = sim->now_us + rng_range(&sim->rng, 50, 500);
    guard->offer_us = at_us > guard->offer_us ? at_us : guard->offer_us;
    sim_at(sim, guard->offer_us - sim->now_us, &event);
}

/* G1: said only when nothing is left. */
void guard_tree_gone(struct sim *sim, int node)
{
    struct guard *guard = &sim->guard[node];
    if (!guard->blind)
        deadline_on_child_gone(&guard->deadline);
    guard->blind = false;
    guard->former.fencing_suspended = false;
    guard->killing = false;
    guard_tell(sim, node);
}

static void on_connect(struct sim *sim, const struct event *event)
{
    struct guard *guard = &sim->guard[event->host];
    if (!guard->alive)
        return;
    guard->conn++;
    guard->connected = sim->node[event->host].alive;
    deadline_on_sidecar_change(&guard->deadline);
    sim->node[event->host].guard_connected = true;
    step_postgres_cut(sim, event->host);
    guard_tell(sim, event->host);
}

void guard_connect(struct sim *sim, int node)
{
    struct event event = { .fn = on_connect, .host = node, .proc = PROC_GUARD };
    sim_at(sim, rng_tail(&sim->rng, MS(1), MS(150)), &event);
}

void guard_left(struct sim *sim, int node)
{
    sim->guard[node].connected = false;
    sim->guard[node].since = node_clock(sim, node);
    sim->node[node].guard_connected = false;
}

/* ---- G2 ------------------------------------------------------------------------------- */

enum { STOP_LOOK_US = 50000 };

static enum stop_step due(struct sim *sim, int node, bool etcd)
{
    const struct guard *guard = &sim->guard[node];
    const struct stop_facts facts = {
        .now = node_clock(sim, node),
        .connected = guard->connected,
        .disconnected_at = guard->since,
        .child = !etcd && guard_has_child(sim, node),
        .etcd = etcd,
    };
    return stop_step(etcd ? &guard->etcd_stop : &guard->stop, &facts);
}

static void stop_postgres(struct sim *sim, int node)
{
    struct guard *guard = &sim->guard[node];
    switch (due(sim, node, false)) {
    case STOP_WAIT:
        break;
    case STOP_FAST:
        pg_stop_fast(sim, node);
        break;
    case STOP_KILL:
        pg_kill_tree(sim, node);
        break;
    case STOP_EXIT:
        guard->exited = true;
        break;
    }
}

static void on_stop(struct sim *sim, const struct event *event)
{
    int node = event->host;
    struct guard *guard = &sim->guard[node];
    if (!guard->alive || !guard->stop.requested || guard->exited)
        return;
    stop_postgres(sim, node);
    if (!guard->etcd_exited && due(sim, node, true) != STOP_WAIT) {
        guard->etcd_exited = true;
        fault_etcd_ended(sim, node);
    }
    sim_at(sim, STOP_LOOK_US, event);
}

void guard_stop(struct sim *sim, int node, int64_t grace_ms)
{
    struct guard *guard = &sim->guard[node];
    guard->stop_began_us = sim->now_us;
    stop_request(&guard->stop, node_clock(sim, node), grace_ms);
    stop_request(&guard->etcd_stop, node_clock(sim, node), grace_ms);
    guard_tell(sim, node);
    struct event event = { .fn = on_stop, .host = node, .proc = PROC_GUARD };
    sim_at(sim, MS(1), &event);
}

/* ---- G3 ------------------------------------------------------------------------------- */

/* The guard that started it goes on to watch over it. */
static void on_former_deadline(struct sim *sim, const struct event *event)
{
    struct guard *guard = &sim->guard[event->host];
    if (guard->blind && deadline_check_expiry(&guard->former, node_clock(sim, event->host)))
        pg_kill_tree(sim, event->host);
    else if (guard->blind)
        (void)guard_enforce_halt(sim, event->host);
}

void guard_second(struct sim *sim, int node)
{
    struct guard *guard = &sim->guard[node];
    uint32_t conn = guard->conn;
    struct deadline former = guard->deadline;
    sim_kill_proc(sim, node, PROC_GUARD);
    *guard = (struct guard){ .alive = true, .conn = conn + 1, .blind = true, .former = former };
    guard->since = node_clock(sim, node);
    wake_at(sim, node, deadline_next_wakeup(&former), on_former_deadline);
    wake_at(sim, node, deadline_halt_at(&former), on_former_deadline);
}

void guard_former_killed(struct sim *sim, int node)
{
    if (sim->guard[node].blind)
        pg_kill_tree(sim, node);
}
