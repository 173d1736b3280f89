#pragma once
/* Runs concurrent lease renewal attempts (etcd/renewal.h) and chooses their endpoints.
 * Each reply also updates the cached cluster state. core/lease/keeper.h decides when to start an attempt
 * and what its reply means. */

#include "sidecar/core/lease/keeper.h"
#include "sidecar/observe/cluster.h"

struct renewals;

typedef void renewals_fn(void *arg, const struct keeper_reply *reply);

struct renewals *renewals_new(struct etcd *etcd, struct cluster *cluster, renewals_fn *done,
                              void *arg);
struct renewals *renewals_free(struct renewals *renewals);

/* Starts an attempt for `lease`. The `first` attempt of a round uses the client's current endpoint,
 * and a later one uses the next endpoint. If `txn` has no writes, the attempt ends with a read.
 * `confirmed` is the value for a write of TXN_CONFIRMED, or NULL. */
void renewals_start(struct renewals *renewals, bool first, const struct lease *lease,
                    const struct txn *txn, const char *confirmed);
void renewals_cancel(struct renewals *renewals);
/* Makes the etcd endpoint that replied last the client's current one. */
void renewals_prefer_endpoint(struct renewals *renewals);
/* Directs the next renewal attempt to the etcd endpoint that replied last. */
void renewals_retry_endpoint(struct renewals *renewals);
