#pragma once
/* The renewal attempts that are under way (etcd/renewal.h), at most two, and the endpoints that they go
 * to. Each reply also updates the cluster's table. core/keeper.h decides when to start one and what its
 * reply means. */
#include <stdbool.h>

#include "sidecar/core/keeper.h"
#include "sidecar/observe/cluster.h"

struct renewals;

typedef void renewals_fn(void *arg, const struct keeper_reply *reply);

struct renewals *renewals_new(struct etcd *etcd, struct cluster *cluster, renewals_fn *done,
                              void *arg);
struct renewals *renewals_free(struct renewals *renewals);

/* Starts an attempt for `lease`. `first` of a round: on the client's current endpoint, otherwise on the
 * next one. If `txn` has no writes, the attempt ends with a read. `confirmed`: the value for its write of
 * TXN_CONFIRMED, NULL if it has none. */
void renewals_start(struct renewals *renewals, bool first, const struct lease *lease,
                    const struct txn *txn, const char *confirmed);
void renewals_cancel(struct renewals *renewals);
/* The endpoint of the last reply becomes the client's current one. */
void renewals_prefer_endpoint(struct renewals *renewals);
/* The endpoint of the last reply gets the next attempt. */
void renewals_retry_endpoint(struct renewals *renewals);
