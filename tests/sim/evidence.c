/* I2: what justifies each irreversible action, checked against the simulated world and not against the view of
 * the member that acts. */
#include "tests/sim/sim.h"

void evidence_note_failover(struct sim *sim, const struct request *request)
{
    const struct kv *kv = store_now(sim);
    if (request->node == NODE_NONE && kv->failover.leader == NODE_NONE &&
        kv->failover.candidate != NODE_NONE)
        sim->evidence.failover_rev[kv->failover.candidate] = kv->rev;
}

/* An operator can accept a loss only in the knowledge that the last leader is gone. */
void evidence_for_take(struct sim *sim, const struct request *request)
{
    int node = request->node;
    if (request->given.accepts_loss &&
        sim->evidence.failover_rev[node] <= store_now(sim)->leader.deleted)
        check_broken(
            sim, "I2",
            "%s accepts a loss, but no failover to it was requested after the leader was lost",
            node_name(node));
}
