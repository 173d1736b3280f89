#pragma once
/* One conditional etcd transaction on the cluster's keys, which are named without the prefix.
 * Successful writes enter the cached cluster state at once. A failed comparison reports which
 * revision differs and caches the current values. The transaction is sent again if its reply is
 * lost (core/txn_result.h). */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/txn.h"
#include "sidecar/observe/cluster.h"

struct store_txn;

/* `code` is ERR_OK, with the revision; ERR_CONFLICT; ERR_TIMEOUT if the write may have been applied
 * without reaching the cache; ERR_NOT_FOUND if the lease of a put no longer exists; or another
 * error of the etcd client. */
typedef void store_txn_fn(void *arg, enum err_code code, const struct err *err, int64_t revision);

struct store_txn *store_txn_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster);
/* Cancels the transaction, which may already have been sent. Accepts NULL; returns NULL. */
struct store_txn *store_txn_free(struct store_txn *txn);

/* Adds a transaction that the core has built. `given`: as for txn_write_value (act/txn_wire.h). */
void store_txn_add(struct store_txn *txn, const struct txn *built, const char *given);
/* Requires that `target` equals `number`, which is 0 for an absent key. Use it only for keys that
 * no safety rule depends on. */
void store_txn_expect(struct store_txn *txn, const char *name, enum etcd_target target,
                      int64_t number);
void store_txn_put(struct store_txn *txn, const char *name, const char *value, int64_t lease);
void store_txn_delete(struct store_txn *txn, const char *name);

/* The Raft term and etcd member of the successful reply, valid from the `done` callback on. Both
 * are zero if an earlier attempt may have applied the transaction. */
struct store_txn_reply {
    uint64_t term;
    uint64_t member_id;
};
struct store_txn_reply store_txn_reply(const struct store_txn *txn);

/* Call it only once. `done` may free the transaction. */
void store_txn_send(struct store_txn *txn, struct mono deadline, store_txn_fn *done, void *arg);
