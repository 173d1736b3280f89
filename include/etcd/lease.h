#pragma once
/* etcd's lease requests. cluster/lease.h decides whether a response confirms a renewal (L1). */
#include "base/instant.h"
#include "etcd/etcd.h"

struct etcd_lease_result {
    struct etcd_outcome outcome;
    int64_t id;
    /* For a grant, the granted TTL. For a keepalive, the new TTL, or 0 if the lease is gone. For
     * time-to-live, the remaining TTL, or -1 if the lease is gone. */
    int64_t ttl_s;
    int64_t granted_s; /* set only by etcd_lease_time_to_live */
    struct mono sent;  /* CLOCK_BOOTTIME before the (last) request was sent */
};
typedef void etcd_lease_fn(void *arg, const struct etcd_lease_result *result);

/* Requests a lease. etcd may grant a longer TTL, because its minimum is 1.5 election timeouts. */
struct etcd_call *etcd_lease_grant(struct etcd *etcd, int64_t ttl_s, struct etcd_options options,
                                   etcd_lease_fn *done, void *arg);
/* Sends one keepalive. The request completes with the first line of the gateway's stream. */
struct etcd_call *etcd_lease_keepalive(struct etcd *etcd, int64_t id, struct etcd_options options,
                                       etcd_lease_fn *done, void *arg);
/* Revokes the lease, which deletes its keys. Fails with ERR_NOT_FOUND if it was already gone. */
struct etcd_call *etcd_lease_revoke(struct etcd *etcd, int64_t id, struct etcd_options options,
                                    etcd_lease_fn *done, void *arg);
/* Reads the remaining TTL without extending it. etcd forwards the request to the raft leader. */
struct etcd_call *etcd_lease_time_to_live(struct etcd *etcd, int64_t id,
                                          struct etcd_options options, etcd_lease_fn *done,
                                          void *arg);
