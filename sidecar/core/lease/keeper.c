#include "sidecar/core/lease/keeper.h"

enum {
    RETRY_MS = 50,      /* delay before trying another endpoint after a failed attempt */
    RETRY_TERM_MS = 10, /* delay before retrying the same endpoint after a raft election */
    GRANT_RETRY_MS = 250,
};

/* --- effects --- */

struct keeper_effects keeper_take_effects(struct keeper *keeper)
{
    struct keeper_effects effects = keeper->effects;
    keeper->effects = (struct keeper_effects){ .renew = KEEPER_NO_RENEWAL };
    return effects;
}

static void arm_timer(struct keeper *keeper, struct mono at)
{
    keeper->effects.arm = true;
    keeper->effects.timer = at;
}

/* Cancels the renewals in progress, so that none is applied after the leader key changes hands. */
static void cancel_renewals(struct keeper *keeper)
{
    keeper->effects.cancel_renewals = true;
    keeper->effects.renew = KEEPER_NO_RENEWAL;
}

static void cancel_grant(struct keeper *keeper)
{
    keeper->granting = keeper->effects.grant = false;
    keeper->effects.cancel_grant = true;
}

static void cancel_move_grant(struct keeper *keeper)
{
    keeper->move.granting = keeper->effects.move_grant = false;
    keeper->effects.cancel_move_grant = true;
}

static void cancel_on_ownership_change(struct keeper *keeper)
{
    cancel_renewals(keeper);
    cancel_move_grant(keeper);
    keeper->move.sending = keeper->effects.move = false;
    keeper->move.lease_id = 0;
    keeper->effects.cancel_move = true;
    keeper->effects.changed = true;
}

/* Tells the guard when to kill PostgreSQL: at the end of the lease minus a safety margin (L3). */
static void send_guard_deadline(struct keeper *keeper)
{
    const struct lease *lease = &keeper->lease;
    if (lease->owns_key) {
        keeper->cookie_lease = lease->id;
        keeper->cookie_create = lease->create_revision;
    }
    if (!(lease->owns_key || lease->keyless) || keeper->policy.witness ||
        keeper->keeps_fencing_suspended || keeper->standby_leader)
        return;
    int64_t margin_ms = lease_fence_margin_ms(lease->ttl_ms, keeper->policy.cpu_limited);
    keeper->effects.send_deadline = true;
    keeper->effects.deadline = mono_add(lease->held_until, -margin_ms);
}

void keeper_resend_deadline(struct keeper *keeper, struct mono now)
{
    const struct lease *lease = &keeper->lease;
    if (lease->owns_key && lease->held_once && mono_before(now, lease->held_until))
        send_guard_deadline(keeper);
}

void keeper_send_short_deadline(struct keeper *keeper, struct mono now)
{
    if (keeper->lease.held_once && mono_before(now, keeper->lease.held_until))
        send_guard_deadline(keeper);
}

/* --- the length of the lease --- */

/* Returns the configured ttl rounded down to whole seconds, as etcd requires. */
static int64_t requested_ttl_ms(const struct keeper *keeper)
{
    return keeper->policy.ttl_ms / 1000 * 1000;
}

/* The lease length that etcd is expected to grant for the configured ttl. */
static int64_t expected_grant_ms(const struct keeper *keeper)
{
    return keeper->etcd_min_ttl_ms > requested_ttl_ms(keeper) ? keeper->etcd_min_ttl_ms
                                                              : requested_ttl_ms(keeper);
}

/* Remembers that etcd granted more than was requested; its minimum is 1.5 election timeouts. This
 * process still relies on such a lease only for the configured ttl. */
static void record_etcd_min_ttl(struct keeper *keeper, int64_t granted_ms)
{
    keeper->etcd_min_ttl_ms = granted_ms > requested_ttl_ms(keeper) ? granted_ms : 0;
}

static void record_granted_ttl(struct keeper *keeper, int64_t granted_ms)
{
    keeper->granted_ms = granted_ms;
    keeper->lease.ttl_ms =
        granted_ms < requested_ttl_ms(keeper) ? granted_ms : requested_ttl_ms(keeper);
}

int64_t keeper_failsafe_ttl_ms(const struct keeper *keeper)
{
    return keeper->lease.ttl_ms < keeper->renewal_record_ms ? keeper->lease.ttl_ms
                                                            : keeper->renewal_record_ms;
}

/* --- renewal rounds --- */

static int64_t renewal_interval_ms(const struct keeper *keeper)
{
    int64_t ttl_ms = lease_length_ms(&keeper->lease);
    if (keeper->lease.owns_key)
        return ttl_ms / 4;
    return keeper->policy.witness ? ttl_ms / 2 : ttl_ms * 2 / 5;
}

static int64_t attempt_interval_ms(const struct keeper *keeper)
{
    return lease_length_ms(&keeper->lease) / (keeper->lease.owns_key ? 8 : 16);
}

int64_t keeper_attempt_timeout_ms(const struct lease *lease)
{
    return lease->ttl_ms * 5 / 8;
}

static bool may_renew(const struct keeper *keeper)
{
    return keeper->lease.id != 0 && !keeper->renewal_suspended && !keeper->stalled &&
           !keeper->move.sending;
}

static void begin_renewal_round(struct keeper *keeper, struct mono now)
{
    keeper->round_began = now;
    keeper->round_over = !may_renew(keeper);
    if (!keeper->round_over)
        keeper->effects.renew = KEEPER_FIRST_ATTEMPT;
    arm_timer(keeper, mono_add(now, attempt_interval_ms(keeper)));
}

static void schedule_renewal_round(struct keeper *keeper, struct mono at)
{
    cancel_renewals(keeper);
    keeper->round_over = true;
    arm_timer(keeper, at);
}

static void end_renewal_round(struct keeper *keeper)
{
    schedule_renewal_round(keeper, mono_add(keeper->round_began, renewal_interval_ms(keeper)));
}

/* --- getting and losing a lease --- */

static void request_lease(struct keeper *keeper)
{
    if (!keeper->granting)
        keeper->granting = keeper->effects.grant = true;
}

void keeper_init(struct keeper *keeper, const struct keeper_policy *policy, struct mono now)
{
    *keeper = (struct keeper){ .policy = *policy, .alive_at = now, .round_over = true };
    request_lease(keeper);
}

void keeper_on_lease_granted(struct keeper *keeper, const struct keeper_grant *grant,
                             struct mono now)
{
    keeper->granting = false;
    if (grant->id == 0) {
        arm_timer(keeper, mono_add(now, GRANT_RETRY_MS));
        return;
    }
    record_etcd_min_ttl(keeper, grant->ttl_s * 1000);
    record_granted_ttl(keeper, grant->ttl_s * 1000);
    keeper->lease.id = grant->id;
    keeper->round_over = true;
    arm_timer(keeper, mono_add(now, renewal_interval_ms(keeper)));
    keeper->effects.changed = true;
}

void keeper_discard_lease(struct keeper *keeper, struct mono now)
{
    cancel_on_ownership_change(keeper);
    lease_forget_id(&keeper->lease);
    schedule_renewal_round(keeper, now);
}

void keeper_revoke_lease(struct keeper *keeper, struct mono now)
{
    keeper->effects.revoke = keeper->lease.id;
    keeper_discard_lease(keeper, now);
}

static void handle_lease_expiry(struct keeper *keeper, struct mono now)
{
    keeper->effects.expired = keeper->lease.id;
    keeper_discard_lease(keeper, now);
}

void keeper_lease_not_found(struct keeper *keeper, int64_t lease_id, struct mono now)
{
    if (lease_id == 0 || keeper->lease.id != lease_id)
        return;
    if (keeper->lease.owns_key)
        schedule_renewal_round(keeper, now); /* to check whether the key still exists */
    else
        handle_lease_expiry(keeper, now);
}

void keeper_set_ttl(struct keeper *keeper, int64_t ttl_ms, struct mono now)
{
    if (keeper->policy.ttl_ms == ttl_ms)
        return;
    keeper->policy.ttl_ms = ttl_ms;
    /* The requests in progress asked for the previous ttl. */
    cancel_grant(keeper);
    cancel_move_grant(keeper);
    if (!keeper->lease.owns_key)
        keeper_discard_lease(keeper, now);
}

/* --- moving the key to another lease --- */

static void finish_lease_move(struct keeper *keeper, int64_t revision, struct mono now)
{
    cancel_move_grant(keeper);
    record_granted_ttl(keeper, keeper->move.ttl_ms);
    lease_move_finish(&keeper->move, &keeper->lease, revision);
    keeper_resend_deadline(keeper,
                           now); /* a new process adopts the key by the guard's cookie (L7) */
    keeper->effects.moved = keeper->effects.changed = true;
    begin_renewal_round(keeper, now);
}

void keeper_on_new_lease_granted(struct keeper *keeper, const struct keeper_grant *grant)
{
    if (grant->id == 0) {
        keeper->move.granting = false; /* the next renewal requests the lease again */
        return;
    }
    record_etcd_min_ttl(keeper, grant->ttl_s * 1000);
    if (!lease_move_granted(&keeper->move, &keeper->lease, grant->id, grant->ttl_s * 1000,
                            grant->sent))
        return;
    cancel_renewals(keeper); /* they would find the leader key under the new lease */
    keeper->effects.move = true;
}

void keeper_on_key_move_ended(struct keeper *keeper, enum err_code code, int64_t revision,
                              struct mono now)
{
    keeper->move.sending = false;
    if (code == ERR_OK) {
        finish_lease_move(keeper, revision, now);
        return;
    }
    if (code !=
        ERR_TIMEOUT) /* after a timeout the move may still apply; see lease_move_was_applied */
        keeper->move.lease_id = 0;
    begin_renewal_round(keeper, now);
}

/* --- renewal --- */

/* Has neither a cycle nor a local probe completed within the stall limit? Renewal then stops, so
 * that a hung sidecar cannot keep the leader key. */
static bool sidecar_is_stalled(const struct keeper *keeper, struct mono now)
{
    const struct keeper_policy *policy = &keeper->policy;
    int64_t limit_ms = policy->stall_limit_ms != 0 ? policy->stall_limit_ms : policy->ttl_ms;
    return mono_diff(now, keeper->alive_at) > limit_ms;
}

void keeper_on_timer(struct keeper *keeper, struct mono now)
{
    if (keeper->lease.id == 0) {
        request_lease(keeper);
        return;
    }
    if (!keeper->lease.owns_key && keeper->granted_ms != expected_grant_ms(keeper)) {
        keeper_discard_lease(keeper, now); /* the ttl has changed */
        return;
    }
    if (sidecar_is_stalled(keeper, now)) {
        keeper->stalled = keeper->effects.changed = true;
        cancel_renewals(keeper);
    }
    if (!may_renew(keeper)) {
        arm_timer(keeper, mono_add(now, renewal_interval_ms(keeper)));
    } else if (keeper->round_over) {
        begin_renewal_round(keeper, now);
    } else {
        keeper->effects.renew = KEEPER_NEXT_ATTEMPT;
        arm_timer(keeper, mono_add(now, attempt_interval_ms(keeper)));
    }
}

/* Returns the renewal, marked incomplete if it did not write the renewal record (L7). If only the
 * comparisons for the confirmed position (S7) failed, the next attempt omits them. While etcd is
 * out of space, no other member can acquire the key, so the last record stays valid (E5). */
static struct lease_renewal validate_renewal_reply(struct keeper *keeper,
                                                   const struct keeper_reply *reply)
{
    const struct lease *lease = &keeper->lease;
    struct lease_renewal renewal = reply->renewal;
    if (renewal.complete)
        keeper->no_space = reply->no_space;
    if (reply->no_space) {
        renewal.renewal_record_ms = keeper->renewal_record_ms;
    } else if (lease->owns_key && renewal.complete) {
        keeper->skips_confirmed = !reply->txn_succeeded && renewal.key_exists &&
                                  renewal.key_lease == lease->id &&
                                  renewal.key_create_revision == lease->create_revision;
        renewal.complete = !keeper->skips_confirmed;
    }
    return renewal;
}

static void schedule_after_renewal(struct keeper *keeper, enum lease_verdict verdict,
                                   struct mono now)
{
    if (verdict == LEASE_CONFIRMED || verdict == LEASE_LATE) {
        keeper->effects.prefer_endpoint = true;
        end_renewal_round(keeper);
    } else if (verdict == LEASE_KEY_LOST) {
        keeper->effects.prefer_endpoint = true;
        schedule_renewal_round(keeper, now); /* to find out whether the lease itself still exists */
    } else if (verdict == LEASE_TERM_CHANGED) {
        keeper->effects.retry_endpoint = true; /* the endpoint replies, and its term is now known */
        arm_timer(keeper, mono_add(now, RETRY_TERM_MS));
    } else if (verdict == LEASE_GONE && !keeper->lease.owns_key) {
        handle_lease_expiry(keeper, now);
    } else { /* after LEASE_GONE, the next attempt finds that the key is gone too */
        arm_timer(keeper, mono_add(now, RETRY_MS));
    }
}

enum lease_verdict keeper_on_renewal_reply(struct keeper *keeper, const struct keeper_reply *reply,
                                           const struct lease_holder *holder, struct mono now)
{
    struct lease *lease = &keeper->lease;
    struct lease_renewal renewal = validate_renewal_reply(keeper, reply);
    if (lease_move_was_applied(&keeper->move, lease, &renewal)) {
        cancel_renewals(keeper);
        finish_lease_move(keeper, renewal.key_mod_revision, now);
        return LEASE_VERDICT_MAX;
    }
    if (renewal.complete && renewal.keepalive_ttl_s > 0)
        record_granted_ttl(keeper, renewal.keepalive_ttl_s * 1000);
    enum lease_verdict verdict = lease->owns_key ? lease_apply_renewal(lease, &renewal)
                                                 : lease_apply_renewal_without_key(lease, &renewal);
    keeper->effects.changed = true;
    schedule_after_renewal(keeper, verdict, now);
    if (verdict != LEASE_CONFIRMED)
        return verdict;
    if (lease->owns_key) /* only the leader writes a renewal record */
        keeper->renewal_record_ms = renewal.renewal_record_ms;
    send_guard_deadline(keeper);
    if (keeper->granted_ms != expected_grant_ms(keeper) &&
        lease_move_begin(&keeper->move, lease, holder, expected_grant_ms(keeper), now))
        keeper->effects.move_grant = true;
    return verdict;
}

void keeper_note_sidecar_progress(struct keeper *keeper, struct mono at)
{
    keeper->alive_at = mono_max(keeper->alive_at, at);
    if (!keeper->stalled)
        return;
    keeper->stalled = false;
    schedule_renewal_round(keeper, at);
}

void keeper_suspend_renewal(struct keeper *keeper, bool suspended, struct mono now)
{
    if (keeper->renewal_suspended == suspended)
        return;
    keeper->renewal_suspended = suspended;
    schedule_renewal_round(keeper, now);
}

/* --- leadership without etcd (L6, L8) --- */

void keeper_set_fencing_suspended(struct keeper *keeper, bool suspended, bool keep, struct mono now)
{
    if (keeper->keeps_fencing_suspended && !keep)
        schedule_renewal_round(keeper, now);
    keeper->lease.fencing_suspended = suspended;
    keeper->keeps_fencing_suspended = keep;
}

void keeper_set_standby_leader(struct keeper *keeper, bool stands_by)
{
    keeper->standby_leader = stands_by;
}

void keeper_failsafe_acked(struct keeper *keeper, struct mono sent, int64_t ttl_ms)
{
    /* If the ttl was lowered after the round began, the renewal record has the lower value (L7). */
    int64_t limit_ms = keeper_failsafe_ttl_ms(keeper);
    if (keeper->renewal_suspended || keeper->stalled ||
        !lease_extend_by_failsafe(&keeper->lease, sent, ttl_ms < limit_ms ? ttl_ms : limit_ms))
        return;
    send_guard_deadline(keeper);
    keeper->effects.changed = true;
}

/* --- the leader key --- */

void keeper_note_acquire_attempt(struct keeper *keeper)
{
    keeper->lease.acquire_attempt_id = keeper->lease.id;
}

bool keeper_key_acquired(struct keeper *keeper, int64_t lease_id,
                         const struct lease_acquisition *taken)
{
    if (keeper->lease.id != lease_id)
        return false; /* the lease was lost meanwhile, and the key expires with it */
    cancel_on_ownership_change(keeper);
    short_lease_on_own_record(&keeper->short_lease);
    lease_record_acquisition(&keeper->lease, taken);
    if (keeper->lease.held_once) {
        keeper->renewal_record_ms = keeper->lease.ttl_ms;
        send_guard_deadline(keeper);
    }
    begin_renewal_round(keeper, taken->now);
    return true;
}

/* Switches to the adopted lease. The one granted when this process started is left to expire; the
 * member key moves to the adopted lease before then. */
void keeper_key_adopted(struct keeper *keeper, const struct lease_adoption *adoption,
                        struct mono now)
{
    cancel_on_ownership_change(keeper);
    cancel_grant(keeper);
    short_lease_on_own_record(&keeper->short_lease);
    /* Assume the smallest margin and ttl that the previous process can have used. */
    int64_t margin_ms = lease_fence_margin_ms(0, false);
    bool running = !mono_is_never(adoption->guard_deadline);
    keeper->lease = (struct lease){
        .id = adoption->lease_id,
        .ttl_ms = requested_ttl_ms(keeper),
        .owns_key = true,
        .inherited = true,
        .create_revision = adoption->create_revision,
        .mod_revision = adoption->mod_revision,
        .held_once = running,
        .held_until = running ? mono_add(adoption->guard_deadline, margin_ms) : (struct mono){ 0 },
        .held_ms = LEASE_TTL_MIN_MS,
        .fencing_suspended = keeper->lease.fencing_suspended,
        .acquire_attempt_id = keeper->lease.acquire_attempt_id,
    };
    begin_renewal_round(keeper, now);
}

void keeper_end_ownership(struct keeper *keeper)
{
    cancel_on_ownership_change(keeper);
    keeper->lease.owns_key = false;
    keeper->lease.keyless = false;
    keeper->lease.held_once = false;
    keeper->lease.failsafe_until = (struct mono){ 0 };
    end_renewal_round(keeper);
}
