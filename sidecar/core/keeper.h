#pragma once
/* This process's lease as a state machine (L1 to L3, L5 to L8): events in, effects out. It alone writes
 * struct lease. After each event the caller runs keeper_take_effects and carries them out; the callers
 * are act/lease_keeper.c and the simulation.
 *
 * The holder of the leader key starts a round of renewal every ttl/4, and another attempt on the next
 * endpoint after each ttl/8 without a good reply. The first good reply ends the round. Other members
 * renew every 2/5 of the ttl and try again after ttl/16, so that one missing reply does not make etcd
 * count as unreachable (ttl/2). */
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "cluster/lease.h"
#include "sidecar/core/lease_move.h"

/* The caller carries out the cancellations first. */
struct keeper_effects {
    bool cancel_renewals, cancel_grant, cancel_move_grant, cancel_move;
    int64_t revoke;  /* this lease, without waiting for the reply; 0: none */
    bool grant;      /* request a lease of policy.ttl_ms; ends in keeper_granted */
    bool move_grant; /* the same for a move; ends in keeper_move_granted */
    bool move;       /* send lease_move_txn; ends in keeper_move_ended */
    enum keeper_renew {
        KEEPER_NO_RENEWAL,
        KEEPER_FIRST_ATTEMPT, /* on the current endpoint; ends in keeper_renewed */
        KEEPER_NEXT_ATTEMPT, /* on the next one, beside the first or in place of the older of two */
    } renew;
    bool prefer_endpoint; /* the endpoint that just replied becomes the current one */
    bool retry_endpoint;  /* it gets the next attempt */
    bool offer;           /* send the guard `deadline` and the keeper's cookie */
    struct mono deadline;
    bool arm; /* call keeper_timer at `timer`, in place of any earlier time */
    struct mono timer;
    bool changed;    /* the view is stale */
    bool moved;      /* the key is under a lease of the new length now */
    int64_t expired; /* this lease turned out to be gone; 0: none */
};

struct keeper_policy {
    int64_t ttl_ms;
    bool cpu_limited;       /* L3's margin */
    int64_t stall_limit_ms; /* 0: ttl */
    bool witness;           /* has no guard and never takes the key */
};

struct keeper {
    struct keeper_policy policy;
    struct lease lease;
    bool granting;
    int64_t granted_ms; /* the length of the lease in etcd */
    int64_t floor_ms;   /* etcd's minimum length if that is above ttl, otherwise 0 */
    int64_t traced_ms;  /* the ttl that the last counted renewal told the others */
    struct lease_move move;

    struct mono round_began;
    bool round_over;
    bool skips_confirmed; /* S7's comparisons failed: the next attempt goes without txn_confirm */
    bool suspended;       /* G1 */
    bool stalled;         /* nothing completed within the stall limit */
    struct mono alive_at;

    bool stands_by;       /* R2: the guard of a standby leader gets no deadline */
    bool keeps_lift;      /* L8: the guard gets no deadline */
    int64_t cookie_lease; /* the key as the guard knows it, even after the key is gone */
    int64_t cookie_create;
    struct keeper_effects effects;
};

void keeper_init(struct keeper *keeper, const struct keeper_policy *policy, struct mono now);
/* Returns the effects of the events since the last call, and forgets them. */
struct keeper_effects keeper_take_effects(struct keeper *keeper);
/* The ttl that a failsafe round may count with: what the others can know of. 0: none. */
int64_t keeper_promise_ms(const struct keeper *keeper);

/* --- the timer and replies --- */

struct keeper_grant {
    int64_t id; /* 0: the request failed */
    int64_t ttl_s;
    struct mono sent;
};

struct keeper_reply {
    struct lease_renewal renewal; /* traced_ms: lease.ttl_ms when txn_renew was built, or 0 */
    bool txn_succeeded;
    bool no_space; /* E5: etcd refused the transaction, and a read took its place */
};

void keeper_timer(struct keeper *keeper, struct mono now);
void keeper_granted(struct keeper *keeper, const struct keeper_grant *grant, struct mono now);
/* `holder`: the holder record as last seen. Returns LEASE_VERDICT_MAX if the renewal only showed that
 * the key has moved. */
enum lease_verdict keeper_renewed(struct keeper *keeper, const struct keeper_reply *reply,
                                  const struct lease_holder *holder, struct mono now);
void keeper_move_granted(struct keeper *keeper, const struct keeper_grant *grant);
void keeper_move_ended(struct keeper *keeper, enum err_code code, int64_t revision,
                       struct mono now);

/* --- from the control loop; act/lease_keeper.h describes each --- */

void keeper_alive(struct keeper *keeper, struct mono at);
void keeper_suspend(struct keeper *keeper, bool suspended, struct mono now);
void keeper_set_lift(struct keeper *keeper, bool lifted, bool keep, struct mono now);
void keeper_set_standby(struct keeper *keeper, bool stands_by);
void keeper_set_ttl(struct keeper *keeper, int64_t ttl_ms, struct mono now);
void keeper_promised(struct keeper *keeper, struct mono sent, int64_t ttl_ms);
void keeper_missed(struct keeper *keeper, int64_t lease_id, struct mono now);

/* --- from the steps (core/store_step.h) --- */

/* A transaction that takes the key is about to be sent under our lease. */
void keeper_tries(struct keeper *keeper);
/* We created the key under this lease (lease_take). False: that is no longer our lease. */
bool keeper_took(struct keeper *keeper, int64_t lease_id, const struct lease_taken *taken);
/* L7: the key was rewritten under the lease that it had: that of a previous process of this name, whose
 * PostgreSQL runs under the guard's deadline, or our own after a renewal came too late. */
struct lease_adoption {
    int64_t lease_id;
    int64_t create_revision;
    int64_t mod_revision;       /* of the rewrite */
    struct mono guard_deadline; /* shows that the lease was held until slightly later. MONO_NEVER:
                                   PostgreSQL is down or has no deadline (L8); nothing is held yet */
};
void keeper_adopted(struct keeper *keeper, const struct lease_adoption *adoption, struct mono now);
/* Offers the guard the current deadline again, unless it has passed. The guard forgets a deadline when
 * its child exits, and the next renewal may be ttl/4 away. */
void keeper_repeat(struct keeper *keeper, struct mono now);
/* L7: a release is about to be sent. Nothing is held from now on, whatever the reply. */
void keeper_let_go(struct keeper *keeper);
/* The lease was revoked, or it is unknown which keys it carries: stop renewing it and get another. */
void keeper_forget(struct keeper *keeper, struct mono now);
/* Also revokes it. PostgreSQL must not be running as primary. */
void keeper_give_up(struct keeper *keeper, struct mono now);
