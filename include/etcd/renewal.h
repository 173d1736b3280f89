#pragma once
/* Runs one lease renewal (L1) on one endpoint: an optional read, a keepalive, and then a read of
 * the leader key or a transaction on it. This module only collects the results; cluster/lease.h
 * evaluates them. Two renewals may run at once on different endpoints, because a second attempt
 * starts when the first is slow. */
#include "base/instant.h"
#include "base/limits.h"
#include "etcd/kv.h"

struct etcd_renewal;

struct etcd_renewal_spec {
    const char *leader_key;
    int64_t lease;
    int endpoint;       /* endpoint index, not ETCD_ANY */
    int64_t timeout_ms; /* covers all requests of the renewal */
    /* Member ID and raft term of the last reply from this endpoint, or 0 if unknown. If both are
     * known, the first read is skipped, because it serves only to learn them. */
    uint64_t known_member_id;
    uint64_t known_term;
    /* A transaction to send instead of the final linearizable read (S7), or NULL. The last
     * operation of both branches must be a range of the leader key. It is copied. */
    const struct etcd_txn *txn;
};

struct etcd_renewal_result {
    struct etcd_outcome outcome; /* outcome of the last request; an error ends the renewal */
    bool complete;               /* the same member answered every request */
    struct mono sent;            /* CLOCK_BOOTTIME, taken before the keepalive was sent */
    uint64_t member_id;          /* responding member; pass it as the next known_member_id */
    uint64_t term_before;        /* raft_term of the reply before the keepalive */
    uint64_t term_keepalive;
    uint64_t term_read;
    int64_t revision;        /* revision of the last reply */
    int64_t keepalive_ttl_s; /* 0: the lease is gone */
    bool txn_succeeded;
    bool no_space; /* NOSPACE rejected the transaction, so a read replaced it (E5) */
    bool key_exists;
    char key_value[LIMIT_NAME];
    int64_t key_lease;
    int64_t key_create_revision;
    int64_t key_mod_revision;
};
typedef void etcd_renewal_fn(void *arg, const struct etcd_renewal_result *result);

/* Starts a lease renewal. Calls `done` exactly once, from the loop; it may free the renewal. */
struct etcd_renewal *etcd_renewal_start(struct etcd *etcd, const struct etcd_renewal_spec *spec,
                                        etcd_renewal_fn *done, void *arg);
/* Cancels the renewal. Accepts NULL and returns NULL. Call it before freeing the client. */
struct etcd_renewal *etcd_renewal_free(struct etcd_renewal *renewal);
