/* What an operator writes to etcd, with pgvigilctl or etcdctl. */
#include "base/text.h"
#include "tests/sim/sim.h"

void operator_send(struct sim *sim, const struct txn *txn, struct given given)
{
    struct request request = { .kind = REQ_TXN,
                               .node = NODE_NONE,
                               .member = dcs_raft_leader(sim),
                               .txn = txn,
                               .given = given };
    if (request.member != NODE_NONE)
        dcs_send(sim, &request);
}

void operator_put(struct sim *sim, enum txn_key key, struct given given)
{
    struct txn txn;
    txn_init(&txn, "");
    txn_put(&txn, key, 0);
    operator_send(sim, &txn, given);
}

void operator_delete(struct sim *sim, enum txn_key key)
{
    struct txn txn;
    txn_init(&txn, "");
    txn_delete(&txn, key);
    operator_send(sim, &txn, (struct given){ 0 });
}

void operator_failover(struct sim *sim, int leader, int candidate)
{
    struct txn txn;
    txn_init(&txn, node_name(leader));
    (void)text_copy(txn.candidate, sizeof(txn.candidate), node_name(candidate));
    txn_put(&txn, TXN_FAILOVER, 0);
    operator_send(sim, &txn, (struct given){ .asks_failover = true });
}

void operator_revoke(struct sim *sim, int64_t lease)
{
    struct request request = {
        .kind = REQ_REVOKE, .node = NODE_NONE, .member = dcs_raft_leader(sim), .lease = lease
    };
    if (request.member != NODE_NONE)
        dcs_send(sim, &request);
}
