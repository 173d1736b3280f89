/* Drives the lease state machine (core/lease/keeper.h) with timers and etcd replies, and runs its
 * effects. */
#include "sidecar/act/lease_keeper.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/claims_json.h"
#include "cluster/keys.h"
#include "etcd/lease.h"
#include "sidecar/act/dcs_txn.h"
#include "sidecar/act/renewals.h"

struct lease_keeper {
    struct lease_keeper_spec spec;
    struct keeper state;
    struct source *timer;
    struct source *changed;
    struct renewals *renewals;
    struct etcd_call *grant;
    struct etcd_call *move_grant;
    struct dcs_txn *move;

    struct lease_keeper_stats stats;
    bool warned; /* an unconfirmed renewal was logged, and no confirmed one since */
    bool grant_failing;
    int64_t logged_floor_ms;
    uint64_t term; /* the highest one seen */
    struct mono last_election_at;
};

/* --- logs --- */

static void log_renewal_verdict(struct lease_keeper *keeper, enum lease_verdict verdict)
{
    bool changed = verdict != keeper->stats.last;
    keeper->stats.last = verdict;
    if (changed && verdict != LEASE_CONFIRMED) {
        log_warn("lease: renewal was not confirmed: %s; retrying until the lease expires",
                 lease_verdict_name(verdict));
        keeper->warned = true;
    } else if (verdict == LEASE_CONFIRMED && keeper->warned) {
        log_info("lease: renewals are confirmed again");
        keeper->warned = false;
    }
    if (verdict == LEASE_KEY_LOST)
        log_error("lease: this member no longer holds the leader key");
}

/* Each Raft election extends all leases, so elections within one ttl can postpone expiry
 * forever. */
static void warn_of_frequent_raft_elections(struct lease_keeper *keeper, uint64_t term)
{
    if (term <= keeper->term)
        return;
    bool first = keeper->term == 0;
    keeper->term = term;
    if (first)
        return;
    struct mono now = clock_mono();
    if (!mono_is_never(keeper->last_election_at) &&
        mono_diff(now, keeper->last_election_at) < keeper->state.policy.ttl_ms)
        log_warn(
            "lease: etcd elected a Raft leader twice within one ttl; each election extends "
            "all leases and delays failover. Check etcd's disk and network latency. term=%" PRIu64,
            term);
    keeper->last_election_at = now;
}

static void log_state_changes(struct lease_keeper *keeper, const struct keeper_effects *effects)
{
    const struct keeper *state = &keeper->state;
    if (state->etcd_min_ttl_ms != 0 && state->etcd_min_ttl_ms != keeper->logged_floor_ms)
        log_error("lease: etcd's minimum lease is %d s (1.5 election timeouts) but ttl is %d s, "
                  "so failover takes longer; raise ttl or lower etcd's --election-timeout",
                  (int)(state->etcd_min_ttl_ms / 1000), (int)(state->policy.ttl_ms / 1000));
    keeper->logged_floor_ms = state->etcd_min_ttl_ms;
    if (state->stalled && !keeper->stats.stalled)
        log_error("lease: the control loop has stalled; suspending lease renewal");
    if (!state->stalled && keeper->stats.stalled)
        log_warn("lease: the stall has ended; resuming lease renewal");
    keeper->stats.stalled = state->stalled;
    if (effects->expired != 0)
        log_warn("lease: %llx has expired or was revoked; requesting a new lease",
                 (unsigned long long)effects->expired);
    if (effects->moved)
        log_info("lease: the leader key moved to a lease of %d s", (int)(state->granted_ms / 1000));
    if (state->lease.id != 0)
        keeper->grant_failing = false;
}

static void record_grant_failure(struct lease_keeper *keeper, const char *text)
{
    if (!keeper->grant_failing) /* log only the first of consecutive failures */
        log_warn("lease: could not obtain a lease: %s; retrying", text);
    keeper->grant_failing = true;
    source_trigger(keeper->changed);
}

/* --- events --- */

static void on_timer(void *arg)
{
    struct lease_keeper *keeper = arg;
    keeper_on_timer(&keeper->state, clock_mono());
    lease_keeper_run_effects(keeper);
}

static struct keeper_grant grant_from_result(const struct etcd_lease_result *result)
{
    if (result->outcome.code != ERR_OK)
        return (struct keeper_grant){ .id = 0 };
    return (struct keeper_grant){ .id = result->id, .ttl_s = result->ttl_s, .sent = result->sent };
}

static void on_grant(void *arg, const struct etcd_lease_result *result)
{
    struct lease_keeper *keeper = arg;
    struct keeper_grant grant = grant_from_result(result);
    keeper->grant = etcd_call_free(keeper->grant);
    if (result->outcome.code == ERR_OK)
        cluster_record_response(keeper->spec.cluster, result->sent, result->outcome.header.revision,
                                result->outcome.header.raft_term);
    else
        record_grant_failure(keeper, result->outcome.error);
    keeper_on_lease_granted(&keeper->state, &grant, clock_mono());
    lease_keeper_run_effects(keeper);
}

/* Parses the key that names the last leader's lease. An unreadable value counts as absent. */
static struct lease_holder read_lease_holder_key(const struct lease_keeper *keeper)
{
    struct cluster_key key;
    struct lease_holder holder = { .exists = false };
    if (cluster_get(keeper->spec.cluster, KEY_RELEASE, &key))
        (void)lease_holder_from_json(key.value, key.len, key.mod_revision, &holder, NULL);
    return holder;
}

static void on_renewal(void *arg, const struct keeper_reply *reply)
{
    struct lease_keeper *keeper = arg;
    struct lease_holder holder = read_lease_holder_key(keeper);
    if (reply->renewal.complete)
        warn_of_frequent_raft_elections(keeper, reply->renewal.term_read);
    enum lease_verdict verdict =
        keeper_on_renewal_reply(&keeper->state, reply, &holder, clock_mono());
    if (verdict != LEASE_VERDICT_MAX)
        log_renewal_verdict(keeper, verdict);
    lease_keeper_run_effects(keeper);
}

static void on_new_ttl_lease_granted(void *arg, const struct etcd_lease_result *result)
{
    struct lease_keeper *keeper = arg;
    struct keeper_grant grant = grant_from_result(result);
    keeper->move_grant = etcd_call_free(keeper->move_grant);
    keeper_on_new_lease_granted(&keeper->state, &grant);
    lease_keeper_run_effects(keeper);
}

static void on_leader_key_moved(void *arg, enum err_code code, const struct err *err,
                                int64_t revision)
{
    struct lease_keeper *keeper = arg;
    if (code != ERR_OK)
        log_warn("lease: could not move the leader key to a lease with the new ttl: %s; retrying",
                 err->text);
    keeper->move = dcs_txn_free(keeper->move);
    keeper_on_key_move_ended(&keeper->state, code, revision, clock_mono());
    lease_keeper_run_effects(keeper);
}

/* --- effects --- */

/* Adds a write of pgvigil/confirmed to a lease renewal, conditional on the mod_revision of /sync
 * (S7). Returns false if there is nothing new to publish. */
static bool add_confirmed_position_write(const struct lease_keeper *keeper, struct txn *txn,
                                         struct text *value)
{
    int64_t sync_revision = 0;
    if (keeper->state.skips_confirmed || keeper->spec.confirmed == NULL ||
        !keeper->spec.confirmed(keeper->spec.arg, value, &sync_revision) || value->overflow)
        return false;
    struct cluster_key present;
    bool exists = cluster_get(keeper->spec.cluster, KEY_CONFIRMED, &present);
    if (exists && strcmp(present.value, text_str(value)) == 0)
        return false;
    txn_put_confirmed_position(txn, sync_revision, exists ? present.mod_revision : 0);
    return true;
}

static void start_renewal(struct lease_keeper *keeper, bool first)
{
    const struct lease *lease = &keeper->state.lease;
    auto_text struct text confirmed = text_new(LIMIT_FILE);
    bool confirms = false;
    struct txn txn;
    txn_init(&txn, cluster_self(keeper->spec.cluster));
    if (lease->owns_key) {
        txn_add_renewal(&txn, lease, clock_mono());
        confirms = add_confirmed_position_write(keeper, &txn, &confirmed);
    }
    renewals_start(keeper->renewals, first, lease, &txn, confirms ? text_str(&confirmed) : NULL);
}

static void move_leader_key_to_new_lease(struct lease_keeper *keeper)
{
    const struct keeper *state = &keeper->state;
    struct txn txn;
    txn_init(&txn, cluster_self(keeper->spec.cluster));
    lease_move_txn(&state->move, &state->lease, &txn);
    keeper->move = dcs_txn_new(keeper->spec.loop, keeper->spec.etcd, keeper->spec.cluster);
    dcs_txn_add(keeper->move, &txn, NULL);
    dcs_txn_send(keeper->move, mono_add(clock_mono(), state->lease.ttl_ms / 4), on_leader_key_moved,
                 keeper);
}

static struct etcd_options any_endpoint_with_timeout(int64_t timeout_ms)
{
    return (struct etcd_options){ .timeout_ms = timeout_ms, .endpoint = ETCD_ANY };
}

static void cancel_requests(struct lease_keeper *keeper, const struct keeper_effects *effects)
{
    if (effects->cancel_renewals)
        renewals_cancel(keeper->renewals);
    if (effects->cancel_grant)
        keeper->grant = etcd_call_free(keeper->grant);
    if (effects->cancel_move_grant)
        keeper->move_grant = etcd_call_free(keeper->move_grant);
    if (effects->cancel_move)
        keeper->move = dcs_txn_free(keeper->move);
}

static void send_requests(struct lease_keeper *keeper, const struct keeper_effects *effects)
{
    struct etcd *etcd = keeper->spec.etcd;
    int64_t ttl_ms = keeper->state.policy.ttl_ms;
    if (effects->prefer_endpoint)
        renewals_prefer_endpoint(keeper->renewals);
    if (effects->retry_endpoint)
        renewals_retry_endpoint(keeper->renewals);
    if (effects->revoke != 0)
        etcd_call_abandon(etcd_lease_revoke(etcd, effects->revoke,
                                            any_endpoint_with_timeout(ttl_ms), NULL, NULL));
    if (effects->grant)
        keeper->grant = etcd_lease_grant(etcd, ttl_ms / 1000, any_endpoint_with_timeout(ttl_ms / 4),
                                         on_grant, keeper);
    if (effects->move_grant)
        keeper->move_grant = etcd_lease_grant(
            etcd, ttl_ms / 1000, any_endpoint_with_timeout(keeper->state.lease.ttl_ms / 4),
            on_new_ttl_lease_granted, keeper);
    if (effects->move)
        move_leader_key_to_new_lease(keeper);
    if (effects->renew != KEEPER_NO_RENEWAL)
        start_renewal(keeper, effects->renew == KEEPER_FIRST_ATTEMPT);
}

void lease_keeper_run_effects(struct lease_keeper *keeper)
{
    struct keeper *state = &keeper->state;
    if (state->effects.grant && etcd_endpoint_current(keeper->spec.etcd) == ETCD_ANY) {
        state->effects.grant = false; /* there is no endpoint to ask yet */
        keeper_on_lease_granted(state, &(struct keeper_grant){ .id = 0 }, clock_mono());
    }
    const struct keeper_effects effects = keeper_take_effects(state);
    log_state_changes(keeper, &effects);
    if (effects.send_deadline)
        keeper->spec.deadline(keeper->spec.arg, effects.deadline, state->cookie_lease,
                              state->cookie_create, state->short_lease.halt);
    cancel_requests(keeper, &effects);
    send_requests(keeper, &effects);
    if (effects.arm)
        source_arm_at(keeper->timer, effects.timer);
    if (effects.changed)
        source_trigger(keeper->changed);
}

/* --- from the control loop --- */

void lease_keeper_report_progress(struct lease_keeper *keeper, struct mono now)
{
    keeper_note_sidecar_progress(&keeper->state, now);
    lease_keeper_run_effects(keeper);
}

void lease_keeper_suspend_renewal(struct lease_keeper *keeper, bool suspended)
{
    keeper_suspend_renewal(&keeper->state, suspended, clock_mono());
    lease_keeper_run_effects(keeper);
}

void lease_keeper_set_fencing_suspended(struct lease_keeper *keeper, bool suspended, bool keep)
{
    keeper_set_fencing_suspended(&keeper->state, suspended, keep, clock_mono());
    lease_keeper_run_effects(keeper);
}

void lease_keeper_set_standby(struct lease_keeper *keeper, bool stands_by)
{
    keeper_set_standby_leader(&keeper->state, stands_by);
}

void lease_keeper_set_ttl(struct lease_keeper *keeper, int64_t ttl_ms)
{
    keeper_set_ttl(&keeper->state, ttl_ms, clock_mono());
    lease_keeper_run_effects(keeper);
}

void lease_keeper_failsafe_acked(struct lease_keeper *keeper, struct mono sent, int64_t ttl_ms)
{
    keeper_failsafe_acked(&keeper->state, sent, ttl_ms);
    lease_keeper_run_effects(keeper);
}

void lease_keeper_lease_not_found(struct lease_keeper *keeper, int64_t lease_id)
{
    keeper_lease_not_found(&keeper->state, lease_id, clock_mono());
    lease_keeper_run_effects(keeper);
}

int64_t lease_keeper_failsafe_ttl_ms(const struct lease_keeper *keeper)
{
    return keeper_failsafe_ttl_ms(&keeper->state);
}

const struct short_lease *lease_keeper_short_lease(const struct lease_keeper *keeper)
{
    return &keeper->state.short_lease;
}

const struct lease *lease_keeper_lease(const struct lease_keeper *keeper)
{
    return &keeper->state.lease;
}

const struct lease_keeper_stats *lease_keeper_stats(const struct lease_keeper *keeper)
{
    return &keeper->stats;
}

struct keeper *lease_keeper_state(struct lease_keeper *keeper)
{
    return &keeper->state;
}

/* --- creation and destruction --- */

struct lease_keeper *lease_keeper_new(const struct lease_keeper_spec *spec)
{
    struct lease_keeper *keeper = mem_struct(struct lease_keeper);
    keeper->spec = *spec;
    keeper->timer = loop_timer(spec->loop, on_timer, keeper);
    keeper->changed = loop_defer(spec->loop, spec->changed, spec->arg);
    keeper->renewals = renewals_new(spec->etcd, spec->cluster, on_renewal, keeper);
    keeper->last_election_at = MONO_NEVER;
    keeper->stats.last = LEASE_NO_ANSWER;
    keeper_init(&keeper->state,
                &(struct keeper_policy){ .ttl_ms = spec->ttl_ms,
                                         .cpu_limited = spec->cpu_limited,
                                         .stall_limit_ms = spec->stall_limit_ms,
                                         .witness = spec->deadline == NULL },
                clock_mono());
    lease_keeper_run_effects(keeper);
    return keeper;
}

struct lease_keeper *lease_keeper_free(struct lease_keeper *keeper)
{
    if (keeper == NULL)
        return NULL;
    renewals_free(keeper->renewals);
    etcd_call_free(keeper->grant);
    etcd_call_free(keeper->move_grant);
    dcs_txn_free(keeper->move);
    source_free(keeper->timer);
    source_free(keeper->changed);
    free(keeper);
    return NULL;
}
