#pragma once
/* One conditional etcd transaction on the cluster's keys, which are named without the prefix.
 * Successful writes enter the cached cluster state at once. A failed comparison reports which
 * revision differs and caches the current values. The transaction is sent again if its reply is
 * lost (core/plan/txn_result.h). */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "etcd/kv.h"
#include "loop/loop.h"
#include "sidecar/core/plan/txn.h"
#include "sidecar/observe/cluster.h"

struct dcs_txn;

/* Completion callback. `code` is ERR_OK, with the revision; ERR_CONFLICT; ERR_TIMEOUT if the write
 * may have been applied without reaching the cache; ERR_NOT_FOUND if the lease of a put no longer
 * exists; or another error of the etcd client. */
typedef void dcs_txn_fn(void *arg, enum err_code code, const struct err *err, int64_t revision);

struct dcs_txn *dcs_txn_new(struct loop *loop, struct etcd *etcd, struct cluster *cluster);
/* Cancels the transaction, which may already have been sent. Accepts NULL; returns NULL. */
struct dcs_txn *dcs_txn_free(struct dcs_txn *txn);

/* Adds the comparisons and writes of `built`. `given` is as for txn_write_value
 * (act/txn_wire.h). */
void dcs_txn_add(struct dcs_txn *txn, const struct txn *built, const char *given);
/* Requires that `target` equals `number`, which is 0 for an absent key. Use it only for keys that
 * no safety rule depends on. */
void dcs_txn_expect(struct dcs_txn *txn, const char *name, enum etcd_target target, int64_t number);
void dcs_txn_put(struct dcs_txn *txn, const char *name, const char *value, int64_t lease);
void dcs_txn_delete(struct dcs_txn *txn, const char *name);

/* Sends every attempt to this endpoint, and leaves the client's current one alone. */
void dcs_txn_use_endpoint(struct dcs_txn *txn, int endpoint);

/* The Raft term and etcd member of the successful reply, valid from the `done` callback on. Both
 * are zero if an earlier attempt may have applied the transaction. */
struct dcs_txn_reply {
    uint64_t term;
    uint64_t member_id;
};
struct dcs_txn_reply dcs_txn_reply(const struct dcs_txn *txn);

/* Sends the transaction, retrying until `deadline`. Call it only once. `done` may free `txn`. */
void dcs_txn_send(struct dcs_txn *txn, struct mono deadline, dcs_txn_fn *done, void *arg);
