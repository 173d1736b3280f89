#pragma once
/* L1: the requests of one renewal, in order, and what their replies add up to. "The last reply before the
 * keepalive, the keepalive's and the read's carry the same raft_term from the same endpoint." An address
 * may lead to several etcd members, so "the same endpoint" means the member ID in the replies. */
#include <stdint.h>

#include "cluster/lease.h"

enum lease_stage {
    LEASE_READ_TERM, /* a linearizable read, only for its Raft term */
    LEASE_KEEP_ALIVE,
    LEASE_READ_KEY, /* a linearizable read of the leader key, or a transaction on it */
    LEASE_COMPLETE,
    LEASE_OTHER_MEMBER, /* another member replied: nothing can be concluded */
};

struct lease_sequence {
    enum lease_stage stage;
    struct lease_renewal renewal; /* the caller adds traced_ms and the key */
};

struct lease_reply {
    uint64_t member_id;
    uint64_t term;
    struct mono sent; /* keepalive: taken before it was sent */
    int64_t ttl_s;    /* keepalive */
};

/* `member_id`, `term`: of the endpoint's last reply, which then takes the place of the first read; 0: not
 * known. */
struct lease_sequence lease_sequence_begin(uint64_t member_id, uint64_t term);
/* Takes the reply to the request of the current stage, and moves to the next stage. */
void lease_sequence_reply(struct lease_sequence *sequence, const struct lease_reply *reply);
