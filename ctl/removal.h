#pragma once
/* Decides whether a cluster's keys may be deleted. Does no I/O.
 *
 * Only the keys prevent a second primary from starting (L7) and record which member has every
 * commit (S1). They are therefore deleted only when no member can be running as primary. */
#include "cluster/lease.h"
#include "ctl/ctl.h"
#include "etcd/kv.h"

struct removal {
    size_t n_keys;
    char leased[LIMIT_URL]; /* a key that a process keeps alive; "": none */
    /* etcd's record of the last leader; absent if only Patroni has led */
    struct lease_holder holder;
    char last_leader[LIMIT_NAME];
    int64_t ttl_ms;     /* the longest time for which a renewal may be valid */
    int64_t renewed_at; /* etcd revision of the leader's last published lease renewal */
    bool pause;
    bool failsafe;    /* /failsafe lists a member */
    json_t *api_urls; /* REST URLs of the members that the keys mention, by name; owned */
};

enum removal_verdict {
    REMOVAL_SAFE,
    REMOVAL_WAIT_KEYS,  /* a leased key still exists */
    REMOVAL_WAIT_LEASE, /* the last leader did not release the key and may rely on its lease */
    REMOVAL_UNFENCED,   /* the last leader may run without a lease (L6, L8) and is not in --dead */
};

/* Summarizes the cluster's keys. `skip` is the length of their common prefix. */
struct removal removal_summarize_keys(const struct etcd_kv *kvs, size_t n, size_t skip);
void removal_done(struct removal *removal);
/* Decides whether the keys may be deleted. `quiet_ms`: time since a lease renewal was seen. */
enum removal_verdict removal_decide(const struct removal *removal, int64_t quiet_ms,
                                    const struct ctl_args *args);
