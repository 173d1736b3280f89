#pragma once
/* What is asked of the etcd model, and what it answers. */
#include <stdint.h>

#include "base/err.h"
#include "sidecar/core/plan/txn.h"
#include "tests/sim/dcs.h"

enum request_kind {
    REQ_READ,
    REQ_KEEPALIVE,
    REQ_TTL,
    REQ_GRANT,
    REQ_REVOKE,
    REQ_TXN,
    REQ_PUT_MEMBER,
};

/* Why a request is sent. Faults and invariants look at it; evaluating a transaction does not. */
enum { FOR_OTHER, FOR_RENEWAL, FOR_MOVE, FOR_FAILSAFE, FOR_REWRITE, FOR_STEPS };
#define FOR_STEP(kind) (FOR_STEPS + (int)(kind))

/* The values that the sender of a transaction supplies (core/plan/txn.h). */
struct given {
    node_set failsafe;
    int branch; /* TXN_CONFIRMED, TXN_HISTORY */
    int author; /* TXN_HISTORY */
    lsn_t lsn;
    enum setting setting; /* TXN_CONFIG */
    int64_t value;
    bool asks_failover; /* TXN_FAILOVER: an operator's request, which may name no candidate */
    bool accepts_loss;  /* TXN_LEADER, for the invariants */
    bool retake;        /* the same: sent by a primary whose key had vanished (L6, L8) */
};

struct reply {
    enum err_code code; /* OK, TIMEOUT, or NOT_FOUND: the lease of a put is gone */
    int member;         /* who answered */
    bool txn_ok;
    int64_t rev;
    uint64_t term;
    int64_t ttl_s;
    int64_t lease;
};

typedef void reply_fn(struct sim *sim, int node, int64_t ctx, const struct reply *reply);

struct request {
    enum request_kind kind;
    int purpose;
    int node; /* NODE_NONE: an operator; answered by nothing */
    int member;
    int64_t lease;
    int64_t ttl_s;
    const struct txn *txn; /* copied by dcs_send */
    struct given given;
    struct kv_member published; /* REQ_PUT_MEMBER, under `lease` */
    int64_t timeout_us;
    int64_t late_us; /* on its way for that much longer */
    reply_fn *done;  /* NULL: nobody waits */
    int64_t ctx;
};

void dcs_send(struct sim *sim, const struct request *request);
int dcs_any_member(struct sim *sim);

/* An operator's writes. They go to the Raft leader and are lost if there is none. */
void operator_send(struct sim *sim, const struct txn *txn, struct given given);
void operator_put(struct sim *sim, enum txn_key key, struct given given);
void operator_delete(struct sim *sim, enum txn_key key);
void operator_revoke(struct sim *sim, int64_t lease);
/* Either node may be NODE_NONE. */
void operator_failover(struct sim *sim, int leader, int candidate);
