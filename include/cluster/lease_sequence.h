#pragma once
/* The state machine of one lease renewal. The last reply before the keepalive, the keepalive's
 * reply and the read's reply must come from one endpoint and have the same raft_term (L1). One
 * address may lead to several etcd members, so the member IDs in the replies are compared. */
#include <stdint.h>

#include "cluster/lease.h"

enum lease_stage {
    LEASE_READ_TERM, /* a linearizable read, only for its Raft term */
    LEASE_KEEP_ALIVE,
    LEASE_READ_KEY, /* a linearizable read of the leader key, or a transaction on it */
    LEASE_COMPLETE,
    LEASE_OTHER_MEMBER, /* a different etcd member replied, so the renewal is invalid */
};

struct lease_sequence {
    enum lease_stage stage;
    struct lease_renewal renewal; /* the caller fills in the key_ fields and renewal_record_ms */
};

struct lease_reply {
    uint64_t member_id;
    uint64_t term;
    struct mono sent; /* keepalive only: taken before it was sent */
    int64_t ttl_s;    /* keepalive only */
};

/* Starts a renewal. `member_id` and `term` come from the endpoint's last reply, or are 0 if
 * unknown. If both are known, the first read is skipped. */
struct lease_sequence lease_sequence_begin(uint64_t member_id, uint64_t term);
/* Records the reply to the current stage's request, and advances to the next stage. */
void lease_sequence_record_reply(struct lease_sequence *sequence, const struct lease_reply *reply);
