#pragma once
/* The requests to etcd and to other members that a node has under way. */
#include <stdint.h>

#include "cluster/lease_sequence.h"
#include "sidecar/core/lease/failsafe_rounds.h"
#include "sidecar/core/lease/keeper.h"
#include "sidecar/core/plan/dcs_step.h"
#include "sidecar/core/plan/txn_result.h"
#include "tests/sim/dcs_request.h"

/* `applied` is meaningful with ERR_OK. */
typedef void txn_done_fn(struct sim *sim, int node, enum err_code code,
                         const struct lease_acquisition *applied);

/* A transaction that is sent again until it has a result, as by act/dcs_txn.c. */
enum txn_slot { SLOT_STEP, SLOT_MOVE, SLOT_FAILSAFE, SLOT_REWRITE, TXN_SLOTS };
struct txn_call {
    int64_t id; /* of the attempt under way; 0: none */
    int64_t sent_us;
    struct txn_attempts attempts;
    struct request request;
    struct txn txn;
    txn_done_fn *done;
};

typedef void renew_done_fn(struct sim *sim, int node, const struct keeper_reply *reply);

/* One attempt to renew the lease (L1). */
struct attempt {
    int64_t id; /* 0: not under way */
    int member;
    int64_t began_us, deadline_us;
    struct mono sent; /* of the last request */
    renew_done_fn *done;
    struct lease_sequence sequence;
    struct given given;
    struct txn txn;
};

struct requests {
    int64_t last_id;                  /* ids tell late replies from those that are awaited */
    int64_t timer, grant, move_grant; /* ids; 0: none */
    struct mono move_grant_sent;
    struct txn_call call[TXN_SLOTS];
    struct dcs_step step;
    int64_t plan_revision;

    struct attempt attempt[KEEPER_ATTEMPTS];
    int next_member, replied_member;
    bool retries;
    uint64_t known_term[ETCD_MEMBERS];

    struct write_doubt failsafe_write;
    bool may_ask; /* there is a way round the lease: asking these */
    node_set others;
    int64_t round; /* id */
    struct failsafe_rounds rounds;

    int64_t short_timer, short_request; /* ids */
};

/* dcs_client.c. `request` gives txn, purpose and given. A slot holds one transaction at a time. */
void txn_send(struct sim *sim, int node, enum txn_slot slot, const struct request *request,
              struct mono deadline, txn_done_fn *done);
/* True: one was under way, and may still apply. */
bool txn_cancel(struct sim *sim, int node, enum txn_slot slot);

/* keeper.c: carries out what the last event left in the node's keeper. */
void keeper_run(struct sim *sim, int node);
void keeper_start(struct sim *sim, int node);
/* In each cycle: before the view is filled, and after the machine has seen it. */
void keeper_before_cycle(struct sim *sim, int node);
void keeper_after_cycle(struct sim *sim, int node);

/* renew.c */

void renew_start(struct sim *sim, int node, bool first, renew_done_fn *done);
void renew_cancel(struct sim *sim, int node);
