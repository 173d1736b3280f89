/* The primary reaches etcd, but its keepalives are lost, so failsafe rounds hold its lease (L6). */
#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

bool fault_keepalives_lost(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    if (!kv->leader.exists || sim->dcs.drops_keepalives_of != NODE_NONE)
        return false;
    fault->target = sim->dcs.drops_keepalives_of = kv->leader.owner;
    return true;
}

void fault_requests_arrive(struct sim *sim, const struct fault *)
{
    sim->dcs.drops_keepalives_of = sim->dcs.drops_member_key_of = NODE_NONE;
}

/* False: the event comes again, unless the fault has ended. arg[0]: the primary. */
static bool promises_hold(struct sim *sim, const struct event *event)
{
    const struct node *node = &sim->node[event->arg[0]];
    if (sim->dcs.drops_keepalives_of != event->arg[0])
        return false;
    if (node->alive && lease_held_by_failsafe(&node->keeper.lease))
        return true;
    sim_at(sim, MS(50), event);
    return false;
}

static bool when_promises_hold(struct sim *sim, struct fault *fault, event_fn *fn)
{
    if (!sim->failsafe || !dcs_may_expire_early(sim) || !fault_keepalives_lost(sim, fault))
        return false;
    sim_at(sim, 0, &(struct event){ .fn = fn, .host = HOST_NONE, .arg = { fault->target } });
    return true;
}

static void on_revoke(struct sim *sim, const struct event *event)
{
    if (!promises_hold(sim, event))
        return;
    sim->dcs.drops_keepalives_of = NODE_NONE;
    operator_revoke(sim, sim->node[event->arg[0]].keeper.lease.id);
}

/* The primary then takes the key again. */
bool fault_promised_revoked(struct sim *sim, struct fault *fault)
{
    return when_promises_hold(sim, fault, on_revoke);
}

/* Half of the time the primary's sidecar is replaced first, and the new one knows of no promises. */
static void on_return(struct sim *sim, const struct event *event)
{
    if (!promises_hold(sim, event))
        return;
    if (rng_chance(&sim->rng, 500))
        (void)fault_sidecar_killed(sim, &(struct fault){ .target = (int)event->arg[0] });
    sim->dcs.drops_member_key_of = NODE_NONE;
}

/* A standby loses its member key, and with it its place in /failsafe, until a round has counted without it. */
bool fault_member_returns(struct sim *sim, struct fault *fault)
{
    const struct kv *kv = dcs_now(sim);
    int standby = fault->target;
    if (standby == kv->leader.owner || !kv->member[standby].exists ||
        !when_promises_hold(sim, fault, on_return))
        return false;
    sim->dcs.drops_member_key_of = standby;
    operator_revoke(sim, kv->member[standby].lease);
    return true;
}
