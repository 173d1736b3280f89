#pragma once
/* Keeps this process's etcd lease alive on its own timer, independently of the cycle. core/lease/keeper.h
 * makes the decisions; this module sends the requests. Each confirmed renewal moves the guard's
 * deadline to held_until - margin. Members that do not lead renew their lease too, because
 * members/<name> is attached to it.
 *
 * The owner must call lease_keeper_report_progress() whenever a cycle completes.
 * Renewal stops after stall_limit without such a call, so a hung sidecar cannot keep the leader
 * key. */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "base/text.h"
#include "cluster/lease.h"
#include "loop/loop.h"
#include "sidecar/core/lease/keeper.h"
#include "sidecar/observe/cluster.h"

struct lease_keeper;

/* Sends a new fencing deadline to the guard. The keeper does not wait for a reply. */
typedef void lease_deadline_fn(void *arg, struct mono deadline, int64_t lease_id,
                               int64_t create_revision, struct guard_halt halt);
/* Formats the next value of pgvigil/confirmed (S7). Returns false if there is nothing to write (not
 * a primary, /sync names no standby, or the position has not moved). `ret_sync_revision` receives
 * the mod_revision of /sync that the value is based on. */
typedef bool lease_confirmed_fn(void *arg, struct text *value, int64_t *ret_sync_revision);

struct lease_keeper_spec {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    int64_t ttl_ms;
    bool cpu_limited;              /* selects the larger fencing margin (L3) */
    int64_t stall_limit_ms;        /* 0: use the ttl */
    lease_deadline_fn *deadline;   /* NULL on a witness, which has no guard and never leads */
    lease_confirmed_fn *confirmed; /* NULL: no confirmed position is written */
    loop_fn *changed;              /* called when the lease or a renewal's result changes */
    void *arg;                     /* passed to the three callbacks */
};

/* Requests a lease at once, and retries until it has one. */
struct lease_keeper *lease_keeper_new(const struct lease_keeper_spec *spec);
/* Does not revoke the lease, which remains in etcd until it expires. */
struct lease_keeper *lease_keeper_free(struct lease_keeper *keeper);

/* Returns the current lease state; borrowed. */
const struct lease *lease_keeper_lease(const struct lease_keeper *keeper);
const struct short_lease *lease_keeper_short_lease(const struct lease_keeper *keeper);
/* Reports that a cycle has completed, so lease renewal may continue. */
void lease_keeper_report_progress(struct lease_keeper *keeper, struct mono now);
/* Reports whether the guard's fencing deadline is `suspended` (L8). With `keep`, the cluster is
 * still paused and no deadline is sent to the guard; without it, the next confirmed renewal ends
 * the suspension. */
void lease_keeper_set_fencing_suspended(struct lease_keeper *keeper, bool suspended, bool keep);
/* While `stands_by` is true (a standby leader), renewals give the guard no deadline (R2). */
void lease_keeper_set_standby(struct lease_keeper *keeper, bool stands_by);
/* Extends the guard's deadline as a renewal does, after every member has acknowledged a failsafe
 * round (L6). `sent` and `ttl_ms` are as for lease_extend_by_failsafe. */
void lease_keeper_failsafe_acked(struct lease_keeper *keeper, struct mono sent, int64_t ttl_ms);
/* Returns the ttl for a failsafe round, one that the other members can have seen in etcd; 0:
 * none. */
int64_t lease_keeper_failsafe_ttl_ms(const struct lease_keeper *keeper);
/* While `suspended`, the lease is neither renewed nor released, because PostgreSQL processes may
 * still run and no guard confirms their exit (G1). */
void lease_keeper_suspend_renewal(struct lease_keeper *keeper, bool suspended);
/* Requests a lease with the new ttl. Without the leader key, it replaces the old lease at once.
 * Otherwise the key is rewritten under the new lease. A shorter ttl is first applied to renewals of
 * the old lease, until the guard's deadline is within it. */
void lease_keeper_set_ttl(struct lease_keeper *keeper, int64_t ttl_ms);
/* Reports that a write failed because this lease does not exist. */
void lease_keeper_lease_not_found(struct lease_keeper *keeper, int64_t lease_id);

/* Plan steps that write to etcd (core/plan/dcs_step.h) modify this state, and must then call
 * lease_keeper_run_effects to carry out the resulting effects. */
struct keeper *lease_keeper_state(struct lease_keeper *keeper);
void lease_keeper_run_effects(struct lease_keeper *keeper);

/* The state that was last logged. */
struct lease_keeper_stats {
    enum lease_verdict last;
    bool stalled; /* renewal has stopped because nothing completed for stall_limit */
};
const struct lease_keeper_stats *lease_keeper_stats(const struct lease_keeper *keeper);
