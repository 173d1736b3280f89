#pragma once
/* After a change of ttl, the leader moves its key to a lease of the new length. The same
 * transaction updates the holder record.
 *
 * The guard's deadline never moves back, so the key may move to a shorter lease only if that lease
 * outlasts the time already held under the longer one. Renewals use the shorter ttl from the change
 * on, and the move waits until this condition is met. */
#include <stdint.h>

#include "cluster/lease.h"
#include "sidecar/core/plan/txn.h"

struct lease_move {
    bool granting;
    bool sending;     /* the transaction is in progress, and renewal pauses */
    int64_t lease_id; /* the new lease, kept while the key may still move to it; 0: none */
    int64_t ttl_ms;
    struct mono granted;     /* when the request for the new lease was sent */
    struct race race;        /* from the holder record, which keeps it (V5) */
    int64_t holder_revision; /* of the holder record when the move was decided */
};

/* Starts a move to a lease of `length_ms` if that is safe now. If it returns true, the caller
 * requests the lease. */
bool lease_move_begin(struct lease_move *move, const struct lease *lease,
                      const struct lease_holder *holder, int64_t length_ms, struct mono now);
/* Records the lease granted for a request sent at `sent`. If it returns true, the caller sends
 * lease_move_txn. Otherwise the new lease is left to expire. */
bool lease_move_granted(struct lease_move *move, const struct lease *lease, int64_t id,
                        int64_t ttl_ms, struct mono sent);
/* Fills an empty transaction with the writes that attach the leader key to the new lease. */
void lease_move_txn(const struct lease_move *move, const struct lease *lease, struct txn *txn);
/* Does this renewal show that the leader key is on the new lease, although no reply said so? */
bool lease_move_was_applied(const struct lease_move *move, const struct lease *lease,
                            const struct lease_renewal *renewal);
/* Updates the lease and ends the move, after the key has moved at `revision`. */
void lease_move_finish(struct lease_move *move, struct lease *lease, int64_t revision);
