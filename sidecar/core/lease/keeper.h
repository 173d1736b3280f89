#pragma once
/* The state machine for this process's etcd lease (L1 to L3, L5 to L8). It takes events and
 * produces effects, and is the only code that writes struct lease. After each event the caller runs
 * keeper_take_effects and carries out the result. The callers are act/lease_keeper.c and the
 * simulation.
 *
 * The holder of the leader key starts a renewal round every ttl/4, and another attempt on the next
 * endpoint after each ttl/8 without a valid reply. The first valid reply ends the round. Other
 * members renew every 2/5 of the ttl and try again after ttl/16, so that one missing reply does not
 * make etcd count as unreachable (ttl/2). */
#include <stdint.h>

#include "base/err.h"
#include "cluster/lease.h"
#include "sidecar/core/lease/lease_move.h"
#include "sidecar/core/lease/short_lease.h"

/* Enough for all attempts that begin within keeper_attempt_timeout_ms. None must give way to a later
 * one: with slow disks, the oldest is the nearest to its end. */
enum { KEEPER_ATTEMPTS = 11 };

/* The requests and timer changes that the caller must carry out, cancellations first. */
struct keeper_effects {
    bool cancel_renewals, cancel_grant, cancel_move_grant, cancel_move;
    int64_t revoke;  /* a lease to revoke without waiting for the reply; 0: none */
    bool grant;      /* request a lease of policy.ttl_ms, then call keeper_on_lease_granted */
    bool move_grant; /* request a lease to move the key to, then call keeper_on_new_lease_granted */
    bool move;       /* send lease_move_txn, then call keeper_on_key_move_ended */
    enum keeper_renew {
        KEEPER_NO_RENEWAL,
        KEEPER_FIRST_ATTEMPT, /* renew on the current endpoint, then call keeper_on_renewal_reply */
        /* Also renew on the next endpoint. If KEEPER_ATTEMPTS are in progress, replace the oldest. */
        KEEPER_NEXT_ATTEMPT,
    } renew;
    bool prefer_endpoint; /* the endpoint that just replied becomes the current one */
    bool retry_endpoint;  /* the endpoint that just replied gets the next attempt */
    bool send_deadline;   /* send the guard `deadline`, the keeper's cookie and short_lease.halt */
    struct mono deadline;
    bool arm; /* call keeper_on_timer at `timer`, which replaces any time set before */
    struct mono timer;
    bool changed;    /* the view is stale */
    bool moved;      /* the leader key is now attached to a lease of the new length */
    int64_t expired; /* a lease that was found to have expired; 0: none */
};

struct keeper_policy {
    int64_t ttl_ms;
    bool cpu_limited;       /* the container has a CPU limit, which widens the margin of L3 */
    int64_t stall_limit_ms; /* renewal stops after this long without progress; 0: ttl */
    bool witness;           /* a witness has no guard and never acquires the leader key */
};

struct keeper {
    struct keeper_policy policy;
    struct lease lease;
    bool granting;
    int64_t granted_ms;        /* the length of the lease in etcd */
    int64_t etcd_min_ttl_ms;   /* etcd's minimum length if that is above ttl, otherwise 0 */
    int64_t renewal_record_ms; /* the ttl in the renewal record of the last confirmed renewal */
    struct lease_move move;
    struct short_lease short_lease;

    struct mono round_began;
    bool round_over;
    bool skips_confirmed;   /* writing the confirmed WAL position failed; omit it next time */
    bool no_space;          /* etcd refused the last renewal's write (E5) */
    bool renewal_suspended; /* until the guard reports on PostgreSQL again (G1) */
    bool stalled;           /* no cycle or probe completed within the stall limit */
    struct mono alive_at;

    bool standby_leader;          /* the guard of a standby leader gets no deadline (R2) */
    bool keeps_fencing_suspended; /* fencing stays suspended, so the guard gets no deadline (L8) */
    /* The guard's cookie, which is the lease and create_revision of the leader key (L7). It is kept
     * after the key is gone. */
    int64_t cookie_lease;
    int64_t cookie_create;
    struct keeper_effects effects;
};

void keeper_init(struct keeper *keeper, const struct keeper_policy *policy, struct mono now);
/* Returns the effects of the events since the last call, and forgets them. */
struct keeper_effects keeper_take_effects(struct keeper *keeper);
/* Returns how long one attempt may take: about until a primary would demote itself without it (L2). */
int64_t keeper_attempt_timeout_ms(const struct lease *lease);
/* Returns the ttl that a failsafe round may use, or 0 if there is none. It is no longer than the
 * ttl that the other members can read in the renewal record. */
int64_t keeper_failsafe_ttl_ms(const struct keeper *keeper);

/* --- the timer and replies --- */

struct keeper_grant {
    int64_t id; /* 0: the request failed */
    int64_t ttl_s;
    struct mono sent;
};

struct keeper_reply {
    /* renewal.renewal_record_ms is lease.ttl_ms as of when txn_add_renewal was built, or 0. */
    struct lease_renewal renewal;
    bool txn_succeeded;
    bool no_space; /* etcd refused the transaction with NOSPACE, so a read was used instead (E5) */
};

void keeper_on_timer(struct keeper *keeper, struct mono now);
void keeper_on_lease_granted(struct keeper *keeper, const struct keeper_grant *grant,
                             struct mono now);
/* Processes the reply to a renewal. `holder` is the holder record as last seen. Returns
 * LEASE_VERDICT_MAX if the renewal only showed that the key has moved to the new lease. */
enum lease_verdict keeper_on_renewal_reply(struct keeper *keeper, const struct keeper_reply *reply,
                                           const struct lease_holder *holder, struct mono now);
void keeper_on_new_lease_granted(struct keeper *keeper, const struct keeper_grant *grant);
void keeper_on_key_move_ended(struct keeper *keeper, enum err_code code, int64_t revision,
                              struct mono now);

/* --- events from the control loop, described in act/lease_keeper.h --- */

void keeper_note_sidecar_progress(struct keeper *keeper, struct mono at);
void keeper_suspend_renewal(struct keeper *keeper, bool suspended, struct mono now);
void keeper_set_fencing_suspended(struct keeper *keeper, bool suspended, bool keep,
                                  struct mono now);
void keeper_set_standby_leader(struct keeper *keeper, bool stands_by);
void keeper_set_ttl(struct keeper *keeper, int64_t ttl_ms, struct mono now);
void keeper_failsafe_acked(struct keeper *keeper, struct mono sent, int64_t ttl_ms);
/* Sends the guard the current deadlines, because the short one has changed (N2). */
void keeper_send_short_deadline(struct keeper *keeper, struct mono now);
void keeper_lease_not_found(struct keeper *keeper, int64_t lease_id, struct mono now);

/* --- events from plan steps (core/plan/dcs_step.h) --- */

/* Call this before sending a transaction that acquires the leader key under our lease. */
void keeper_note_acquire_attempt(struct keeper *keeper);
/* Records that this process created the leader key under `lease_id` (see lease_record_acquisition).
 * Returns false if that is no longer its lease. */
bool keeper_key_acquired(struct keeper *keeper, int64_t lease_id,
                         const struct lease_acquisition *taken);
/* The leader key was rewritten under its existing lease (L7). That lease belongs to this member's
 * previous sidecar, whose PostgreSQL runs under the guard's deadline, or to this process after a
 * renewal came too late. */
struct lease_adoption {
    int64_t lease_id;
    int64_t create_revision;
    int64_t mod_revision; /* the revision at which the key was rewritten */
    /* The lease is known to be held until slightly after this deadline. MONO_NEVER: PostgreSQL is
     * down or has no deadline (L8), so the lease does not count as held yet. */
    struct mono guard_deadline;
};
void keeper_key_adopted(struct keeper *keeper, const struct lease_adoption *adoption,
                        struct mono now);
/* Sends the current deadline to the guard again, unless it has passed. The guard forgets a deadline
 * when its child exits, and the next renewal may be ttl/4 away. */
void keeper_resend_deadline(struct keeper *keeper, struct mono now);
/* Ends leadership now. Call it before sending the request that releases the leader key (L7). */
void keeper_end_ownership(struct keeper *keeper);
/* Stops renewing the lease and requests a new one. Use it if the lease was revoked, or if it is
 * unknown which keys are attached to it. */
void keeper_discard_lease(struct keeper *keeper, struct mono now);
/* Like keeper_discard_lease, but also revokes the lease. PostgreSQL must not be running as
 * primary. */
void keeper_revoke_lease(struct keeper *keeper, struct mono now);
