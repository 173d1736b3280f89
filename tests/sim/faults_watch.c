/* Watches that fall behind just when it matters. A member then learns from its own renewal that the leader
 * key is gone, while every other key in its table is stale. */
#include "tests/sim/dcs_internal.h"
#include "tests/sim/faults.h"
#include "tests/sim/focus.h"

static int standby_in(struct sim *sim, node_set set)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || sim->dcs.stall.active)
        return NODE_NONE;
    for (int i = 0; i < sim->n; i++)
        if ((set >> i & 1) && i != kv->leader.owner && sim->node[i].alive)
            return i;
    return NODE_NONE;
}

static void stall_after(struct sim *sim, int purpose)
{
    sim->dcs.stall = (struct stall){ .active = true, .after = purpose, .cut = NODE_NONE };
}

static void cut_writer(struct sim *sim, int by)
{
    if (sim->focus != NULL && sim->focus->spares_non_voters)
        fault_cut_from_etcd(sim, sim->dcs.stall.cut, by);
    else
        fault_cut(sim, sim->dcs.stall.cut, by);
}

static void on_cut(struct sim *sim, const struct event *event)
{
    struct stall *stall = &sim->dcs.stall;
    if (!stall->stalled || stall->cut != NODE_NONE)
        return;
    stall->cut = (int)event->arg[0];
    cut_writer(sim, 1);
}

/* The writer gets its reply and is cut off before its next renewal. */
void fault_watch_applied(struct sim *sim, const struct request *request)
{
    struct stall *stall = &sim->dcs.stall;
    if (stall->after == FOR_OTHER || stall->after != request->purpose || stall->stalled)
        return;
    stall->stalled = true;
    say_line(sim, request->node, "FAULT: the watches miss this write");
    sim_at(sim, MS(5),
           &(struct event){ .fn = on_cut, .host = HOST_NONE, .arg = { request->node } });
}

void fault_watches_resume(struct sim *sim, const struct fault *)
{
    if (sim->dcs.stall.cut != NODE_NONE)
        cut_writer(sim, -1);
    sim->dcs.stall = (struct stall){ .active = false };
    for (int i = 0; i < sim->n; i++)
        dcs_watch_send(sim, i);
}

bool fault_sync_missed(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    fault->a = standby_in(sim, kv->sync.exists ? kv->sync.standbys : 0);
    if (fault->a == NODE_NONE)
        return false;
    fault_cut_standby(sim, (int)fault->a, 1);
    stall_after(sim, FOR_STEP(STEP_WRITE_SYNC));
    return true;
}

void fault_sync_seen(struct sim *sim, const struct fault *fault)
{
    fault_cut_standby(sim, (int)fault->a, -1);
    fault_watches_resume(sim, fault);
}

/* A member's lease ends early, so the leader drops it from /failsafe. */
bool fault_failsafe_missed(struct sim *sim, struct fault *)
{
    int standby = standby_in(sim, dcs_now(sim)->failsafe.names);
    if (standby == NODE_NONE || !dcs_may_expire_early(sim))
        return false;
    operator_revoke(sim, dcs_now(sim)->member[standby].lease);
    stall_after(sim, FOR_FAILSAFE);
    return true;
}

/* Only the guard is left to stop the primary, at the deadline of its last renewal. */
static void on_early_end(struct sim *sim, const struct event *)
{
    const struct kv *kv = dcs_now(sim);
    if (!sim->dcs.stall.stalled || !kv->leader.exists)
        return;
    struct fault away = { .target = kv->leader.owner };
    if (fault_sidecar_away(sim, &away))
        sidecar_crash(sim, away.target, MS(sim->ttl_ms));
    operator_revoke(sim, kv->leader.lease);
}

bool fault_renewals_missed(struct sim *sim, struct fault *)
{
    if (standby_in(sim, (node_set)~0u) == NODE_NONE || !dcs_may_expire_early(sim))
        return false;
    stall_after(sim, FOR_OTHER);
    sim->dcs.stall.stalled = true;
    sim_at(sim, MS(rng_range(&sim->rng, sim->ttl_ms / 2, sim->ttl_ms)),
           &(struct event){ .fn = on_early_end, .host = HOST_NONE });
    return true;
}
