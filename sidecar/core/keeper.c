#include "sidecar/core/keeper.h"

enum {
    RETRY_MS = 50,      /* after an attempt that failed at once: on another endpoint */
    RETRY_TERM_MS = 10, /* after one that saw an election: on the same endpoint */
    GRANT_RETRY_MS = 250,
};

/* --- effects --- */

struct keeper_effects keeper_take_effects(struct keeper *keeper)
{
    struct keeper_effects effects = keeper->effects;
    keeper->effects = (struct keeper_effects){ .renew = KEEPER_NO_RENEWAL };
    return effects;
}

static void arm(struct keeper *keeper, struct mono at)
{
    keeper->effects.arm = true;
    keeper->effects.timer = at;
}

/* A renewal that was under way when the key changed hands must not be applied (cluster/lease.h). */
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

static void key_changes_hands(struct keeper *keeper)
{
    cancel_renewals(keeper);
    cancel_move_grant(keeper);
    keeper->move.sending = keeper->effects.move = false;
    keeper->move.lease_id = 0;
    keeper->effects.cancel_move = true;
    keeper->effects.changed = true;
}

/* L3: the guard kills at the end of the lease less the margin. */
static void offer_deadline(struct keeper *keeper)
{
    const struct lease *lease = &keeper->lease;
    if (lease->owns_key) {
        keeper->cookie_lease = lease->id;
        keeper->cookie_create = lease->create_revision;
    }
    if (!(lease->owns_key || lease->keyless) || keeper->policy.witness || keeper->keeps_lift ||
        keeper->stands_by)
        return;
    int64_t margin_ms = lease_margin_ms(lease->ttl_ms, keeper->policy.cpu_limited);
    keeper->effects.offer = true;
    keeper->effects.deadline = mono_add(lease->held_until, -margin_ms);
}

void keeper_repeat(struct keeper *keeper, struct mono now)
{
    const struct lease *lease = &keeper->lease;
    if (lease->owns_key && lease->held_once && mono_before(now, lease->held_until))
        offer_deadline(keeper);
}

/* --- the length of the lease --- */

/* etcd counts in whole seconds. */
static int64_t wanted_ms(const struct keeper *keeper)
{
    return keeper->policy.ttl_ms / 1000 * 1000;
}

/* What etcd grants when asked for the ttl. */
static int64_t grantable_ms(const struct keeper *keeper)
{
    return keeper->floor_ms > wanted_ms(keeper) ? keeper->floor_ms : wanted_ms(keeper);
}

/* etcd's minimum is 1.5 election timeouts. A longer lease than requested is used, and counts for the ttl
 * only. */
static void note_floor(struct keeper *keeper, int64_t granted_ms)
{
    keeper->floor_ms = granted_ms > wanted_ms(keeper) ? granted_ms : 0;
}

static void note_length(struct keeper *keeper, int64_t granted_ms)
{
    keeper->granted_ms = granted_ms;
    keeper->lease.ttl_ms = granted_ms < wanted_ms(keeper) ? granted_ms : wanted_ms(keeper);
}

int64_t keeper_promise_ms(const struct keeper *keeper)
{
    return keeper->lease.ttl_ms < keeper->traced_ms ? keeper->lease.ttl_ms : keeper->traced_ms;
}

/* --- rounds --- */

static int64_t round_ms(const struct keeper *keeper)
{
    int64_t ttl_ms = lease_length_ms(&keeper->lease);
    if (keeper->lease.owns_key)
        return ttl_ms / 4;
    return keeper->policy.witness ? ttl_ms / 2 : ttl_ms * 2 / 5;
}

static int64_t attempt_ms(const struct keeper *keeper)
{
    return lease_length_ms(&keeper->lease) / (keeper->lease.owns_key ? 8 : 16);
}

static bool may_renew(const struct keeper *keeper)
{
    return keeper->lease.id != 0 && !keeper->suspended && !keeper->stalled && !keeper->move.sending;
}

static void begin_round(struct keeper *keeper, struct mono now)
{
    keeper->round_began = now;
    keeper->round_over = !may_renew(keeper);
    if (!keeper->round_over)
        keeper->effects.renew = KEEPER_FIRST_ATTEMPT;
    arm(keeper, mono_add(now, attempt_ms(keeper)));
}

static void next_round_at(struct keeper *keeper, struct mono at)
{
    cancel_renewals(keeper);
    keeper->round_over = true;
    arm(keeper, at);
}

static void end_round(struct keeper *keeper)
{
    next_round_at(keeper, mono_add(keeper->round_began, round_ms(keeper)));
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

void keeper_granted(struct keeper *keeper, const struct keeper_grant *grant, struct mono now)
{
    keeper->granting = false;
    if (grant->id == 0) {
        arm(keeper, mono_add(now, GRANT_RETRY_MS));
        return;
    }
    note_floor(keeper, grant->ttl_s * 1000);
    note_length(keeper, grant->ttl_s * 1000);
    keeper->lease.id = grant->id;
    keeper->round_over = true;
    arm(keeper, mono_add(now, round_ms(keeper)));
    keeper->effects.changed = true;
}

void keeper_forget(struct keeper *keeper, struct mono now)
{
    key_changes_hands(keeper);
    lease_forget_id(&keeper->lease);
    next_round_at(keeper, now);
}

void keeper_give_up(struct keeper *keeper, struct mono now)
{
    keeper->effects.revoke = keeper->lease.id;
    keeper_forget(keeper, now);
}

static void lease_expired(struct keeper *keeper, struct mono now)
{
    keeper->effects.expired = keeper->lease.id;
    keeper_forget(keeper, now);
}

void keeper_missed(struct keeper *keeper, int64_t lease_id, struct mono now)
{
    if (lease_id == 0 || keeper->lease.id != lease_id)
        return;
    if (keeper->lease.owns_key)
        next_round_at(keeper, now); /* a renewal finds out what became of the key */
    else
        lease_expired(keeper, now);
}

void keeper_set_ttl(struct keeper *keeper, int64_t ttl_ms, struct mono now)
{
    if (keeper->policy.ttl_ms == ttl_ms)
        return;
    keeper->policy.ttl_ms = ttl_ms;
    /* Requests under way asked for the previous ttl. */
    cancel_grant(keeper);
    cancel_move_grant(keeper);
    if (!keeper->lease.owns_key)
        keeper_forget(keeper, now);
}

/* --- moving the key to another lease --- */

static void key_moved(struct keeper *keeper, int64_t revision, struct mono now)
{
    cancel_move_grant(keeper);
    note_length(keeper, keeper->move.ttl_ms);
    lease_move_finish(&keeper->move, &keeper->lease, revision);
    keeper_repeat(keeper, now); /* L7: a new process adopts the key by the guard's cookie */
    keeper->effects.moved = keeper->effects.changed = true;
    begin_round(keeper, now);
}

void keeper_move_granted(struct keeper *keeper, const struct keeper_grant *grant)
{
    if (grant->id == 0) {
        keeper->move.granting = false; /* the next renewal asks again */
        return;
    }
    note_floor(keeper, grant->ttl_s * 1000);
    if (!lease_move_granted(&keeper->move, &keeper->lease, grant->id, grant->ttl_s * 1000,
                            grant->sent))
        return;
    cancel_renewals(keeper); /* they would find the key under a lease that they do not know */
    keeper->effects.move = true;
}

void keeper_move_ended(struct keeper *keeper, enum err_code code, int64_t revision, struct mono now)
{
    keeper->move.sending = false;
    if (code == ERR_OK) {
        key_moved(keeper, revision, now);
        return;
    }
    if (code != ERR_TIMEOUT) /* otherwise it may still apply: lease_move_seen looks for it */
        keeper->move.lease_id = 0;
    begin_round(keeper, now);
}

/* --- renewal --- */

/* Design part 2: "renewal stops when neither a cycle nor a local probe has completed for
 * stall_limit". */
static bool is_stalled(const struct keeper *keeper, struct mono now)
{
    const struct keeper_policy *policy = &keeper->policy;
    int64_t limit_ms = policy->stall_limit_ms != 0 ? policy->stall_limit_ms : policy->ttl_ms;
    return mono_diff(now, keeper->alive_at) > limit_ms;
}

void keeper_timer(struct keeper *keeper, struct mono now)
{
    if (keeper->lease.id == 0) {
        request_lease(keeper);
        return;
    }
    if (!keeper->lease.owns_key && keeper->granted_ms != grantable_ms(keeper)) {
        keeper_forget(keeper, now); /* the ttl has changed */
        return;
    }
    if (is_stalled(keeper, now)) {
        keeper->stalled = keeper->effects.changed = true;
        cancel_renewals(keeper);
    }
    if (!may_renew(keeper)) {
        arm(keeper, mono_add(now, round_ms(keeper)));
    } else if (keeper->round_over) {
        begin_round(keeper, now);
    } else {
        keeper->effects.renew = KEEPER_NEXT_ATTEMPT;
        arm(keeper, mono_add(now, attempt_ms(keeper)));
    }
}

/* A renewal counts only if it wrote its trace. If just S7's comparisons failed, the next attempt goes
 * without them. E5: while etcd is out of space nobody can take the key either, so the last trace
 * stands. */
static struct lease_renewal with_trace(struct keeper *keeper, const struct keeper_reply *reply)
{
    const struct lease *lease = &keeper->lease;
    struct lease_renewal renewal = reply->renewal;
    if (reply->no_space) {
        renewal.traced_ms = keeper->traced_ms;
    } else if (lease->owns_key && renewal.complete) {
        keeper->skips_confirmed = !reply->txn_succeeded && renewal.key_exists &&
                                  renewal.key_lease == lease->id &&
                                  renewal.key_create_revision == lease->create_revision;
        renewal.complete = !keeper->skips_confirmed;
    }
    return renewal;
}

static void schedule_after(struct keeper *keeper, enum lease_verdict verdict, struct mono now)
{
    if (verdict == LEASE_COUNTS || verdict == LEASE_LATE) {
        keeper->effects.prefer_endpoint = true;
        end_round(keeper);
    } else if (verdict == LEASE_KEY_LOST) {
        keeper->effects.prefer_endpoint = true;
        next_round_at(keeper, now); /* finds out whether the lease itself still lives */
    } else if (verdict == LEASE_TERM_MOVED) {
        keeper->effects.retry_endpoint = true; /* it replies, and its term is known now */
        arm(keeper, mono_add(now, RETRY_TERM_MS));
    } else if (verdict == LEASE_GONE && !keeper->lease.owns_key) {
        lease_expired(keeper, now);
    } else { /* with LEASE_GONE, the next attempt reads that the key is gone too */
        arm(keeper, mono_add(now, RETRY_MS));
    }
}

enum lease_verdict keeper_renewed(struct keeper *keeper, const struct keeper_reply *reply,
                                  const struct lease_holder *holder, struct mono now)
{
    struct lease *lease = &keeper->lease;
    struct lease_renewal renewal = with_trace(keeper, reply);
    if (lease_move_seen(&keeper->move, lease, &renewal)) {
        cancel_renewals(keeper);
        key_moved(keeper, renewal.key_mod_revision, now);
        return LEASE_VERDICT_MAX;
    }
    if (renewal.complete && renewal.keepalive_ttl_s > 0)
        note_length(keeper, renewal.keepalive_ttl_s * 1000);
    enum lease_verdict verdict =
        lease->owns_key ? lease_apply(lease, &renewal) : lease_prove(lease, &renewal);
    keeper->effects.changed = true;
    schedule_after(keeper, verdict, now);
    if (verdict != LEASE_COUNTS)
        return verdict;
    if (lease->owns_key) /* otherwise the others were told nothing new */
        keeper->traced_ms = renewal.traced_ms;
    offer_deadline(keeper);
    if (keeper->granted_ms != grantable_ms(keeper) &&
        lease_move_begin(&keeper->move, lease, holder, grantable_ms(keeper), now))
        keeper->effects.move_grant = true;
    return verdict;
}

void keeper_alive(struct keeper *keeper, struct mono at)
{
    keeper->alive_at = mono_max(keeper->alive_at, at);
    if (!keeper->stalled)
        return;
    keeper->stalled = false;
    next_round_at(keeper, at);
}

void keeper_suspend(struct keeper *keeper, bool suspended, struct mono now)
{
    if (keeper->suspended == suspended)
        return;
    keeper->suspended = suspended;
    next_round_at(keeper, now);
}

/* --- holding without etcd: L6, L8 --- */

void keeper_set_lift(struct keeper *keeper, bool lifted, bool keep, struct mono now)
{
    if (keeper->keeps_lift && !keep)
        next_round_at(keeper, now);
    keeper->lease.lifted = lifted;
    keeper->keeps_lift = keep;
}

void keeper_set_standby(struct keeper *keeper, bool stands_by)
{
    keeper->stands_by = stands_by;
}

void keeper_promised(struct keeper *keeper, struct mono sent, int64_t ttl_ms)
{
    /* L7: if the ttl was lowered since the members were asked, the traces tell the lower one. */
    int64_t most_ms = keeper_promise_ms(keeper);
    if (keeper->suspended || keeper->stalled ||
        !lease_promised(&keeper->lease, sent, ttl_ms < most_ms ? ttl_ms : most_ms))
        return;
    offer_deadline(keeper);
    keeper->effects.changed = true;
}

/* --- the leader key --- */

void keeper_tries(struct keeper *keeper)
{
    keeper->lease.tried = keeper->lease.id;
}

bool keeper_took(struct keeper *keeper, int64_t lease_id, const struct lease_taken *taken)
{
    if (keeper->lease.id != lease_id)
        return false; /* lost meanwhile: the key goes with it */
    key_changes_hands(keeper);
    lease_take(&keeper->lease, taken);
    if (keeper->lease.held_once) {
        keeper->traced_ms = keeper->lease.ttl_ms;
        offer_deadline(keeper);
    }
    begin_round(keeper, taken->now);
    return true;
}

/* The lease granted at our start is left to expire: the member key moves away from it first. */
void keeper_adopted(struct keeper *keeper, const struct lease_adoption *adoption, struct mono now)
{
    key_changes_hands(keeper);
    cancel_grant(keeper);
    /* The smallest margin and ttl that the previous process can have counted with. */
    int64_t margin_ms = lease_margin_ms(0, false);
    bool running = adoption->guard_deadline.ms != MONO_NEVER.ms;
    keeper->lease = (struct lease){
        .id = adoption->lease_id,
        .ttl_ms = wanted_ms(keeper),
        .owns_key = true,
        .inherited = true,
        .create_revision = adoption->create_revision,
        .mod_revision = adoption->mod_revision,
        .held_once = running,
        .held_until = running ? mono_add(adoption->guard_deadline, margin_ms) : (struct mono){ 0 },
        .held_ms = LEASE_TTL_MIN_MS,
        .lifted = keeper->lease.lifted,
        .tried = keeper->lease.tried,
    };
    begin_round(keeper, now);
}

void keeper_let_go(struct keeper *keeper)
{
    key_changes_hands(keeper);
    keeper->lease.owns_key = false;
    keeper->lease.keyless = false;
    keeper->lease.held_once = false;
    keeper->lease.promised_until = (struct mono){ 0 };
    end_round(keeper);
}
