#pragma once
/* After a change of ttl the leader moves its key to a lease of the new length, in one transaction with
 * the holder record.
 *
 * The guard's deadline never moves back, so a shorter lease may carry the key only once the time held
 * under the longer one ends within it. From the change on, renewals count for the shorter time, and the
 * move waits for that condition. */
#include <stdbool.h>
#include <stdint.h>

#include "cluster/lease.h"
#include "sidecar/core/txn.h"

struct lease_move {
    bool granting;
    bool sending;     /* the transaction is under way; renewal pauses */
    int64_t lease_id; /* the new lease; 0: none. Kept while the key may still move there */
    int64_t ttl_ms;
    struct mono granted;     /* when its grant was sent */
    int64_t holder_revision; /* of the holder record when the move was decided */
};

/* Starts a move to a lease of `length_ms` if that is safe now. True: request the lease. */
bool lease_move_begin(struct lease_move *move, const struct lease *lease,
                      const struct lease_holder *holder, int64_t length_ms, struct mono now);
/* The lease was granted on a request sent at `sent`. True: send lease_move_txn. Otherwise the new lease
 * is left to expire. */
bool lease_move_granted(struct lease_move *move, const struct lease *lease, int64_t id,
                        int64_t ttl_ms, struct mono sent);
/* Adds the move to an empty transaction. */
void lease_move_txn(const struct lease_move *move, const struct lease *lease, struct txn *txn);
/* Does this renewal show that a move whose reply was lost has applied? */
bool lease_move_seen(const struct lease_move *move, const struct lease *lease,
                     const struct lease_renewal *renewal);
/* The key moved at `revision`: updates the lease and ends the move. */
void lease_move_finish(struct lease_move *move, struct lease *lease, int64_t revision);
