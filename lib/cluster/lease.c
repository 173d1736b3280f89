#include "cluster/lease.h"

#include "base/text.h"

/* Returns true if the renewal shows that this process still owns the leader key. A key older than
 * this process's last write does not count: etcd was then restored to an earlier revision (S6). */
static bool key_is_ours(const struct lease *lease, const struct lease_renewal *renewal)
{
    return lease->owns_key && lease->id != 0 && renewal->key_exists &&
           renewal->key_lease == lease->id &&
           renewal->key_create_revision == lease->create_revision &&
           renewal->key_mod_revision >= lease->mod_revision;
}

/* True if all replies of the renewal have the same raft term. 0 means that a reply had none. */
static bool is_within_one_term(const struct lease_renewal *renewal)
{
    return renewal->term_before != 0 && renewal->term_before == renewal->term_keepalive &&
           renewal->term_before == renewal->term_read;
}

/* Returns how long this renewal extends the lease: the least of the lease's ttl, the ttl in the
 * keepalive's reply, and the ttl written to pgvigil/renewed (L7). A raised ttl therefore applies
 * only from the next renewal. */
static int64_t confirmed_ttl_ms(const struct lease *lease, const struct lease_renewal *renewal)
{
    int64_t ttl_ms = lease->ttl_ms;
    if (renewal->keepalive_ttl_s <= ttl_ms / 1000)
        ttl_ms = renewal->keepalive_ttl_s * 1000;
    return renewal->renewal_record_ms != 0 && renewal->renewal_record_ms < ttl_ms
               ? renewal->renewal_record_ms
               : ttl_ms;
}

/* Records that this process has lost the leader key. etcd may expire a lease during an outage, or
 * too early. While failsafe acknowledgements are valid (L6) or fencing is suspended (L8), no other
 * member can acquire the key, so this process may reacquire it. */
static void handle_leader_key_loss(struct lease *lease, const struct lease_renewal *renewal)
{
    bool failsafe_acked = lease->held_once && mono_before(renewal->sent, lease->failsafe_until);
    lease->owns_key = false;
    lease->keyless = !renewal->key_exists && (failsafe_acked || lease->fencing_suspended);
    if (failsafe_acked)
        lease->held_until = mono_min(lease->held_until, lease->failsafe_until);
}

/* Extends held_until, but never moves it back. */
static void extend_held_until(struct lease *lease, struct mono until, int64_t ttl_ms)
{
    if (lease->held_once && !mono_before(lease->held_until, until))
        return;
    lease->held_once = true;
    lease->held_until = until;
    lease->held_ms = ttl_ms;
}

/* A renewal is a keepalive sent at time t, followed by a linearizable read of the leader key or a
 * transaction on it. It is confirmed only if the previous renewal was still valid at t, the key has
 * this process's lease and create_revision, and the last reply before the keepalive, the
 * keepalive's reply and the read's reply have the same raft_term and endpoint. The lease is then
 * held until t + ttl, and never longer (L1).
 *
 * The read is linearizable, so the loss of the key is certain even if the terms differ. An expired
 * lease is reported only by the member that answered the keepalive, so the terms are checked
 * first. */
enum lease_verdict lease_apply_renewal(struct lease *lease, const struct lease_renewal *renewal)
{
    if (!renewal->complete)
        return LEASE_NO_ANSWER;
    if (!key_is_ours(lease, renewal)) {
        handle_leader_key_loss(lease, renewal);
        return LEASE_KEY_LOST;
    }
    if (!is_within_one_term(renewal))
        return LEASE_TERM_CHANGED;
    if (renewal->keepalive_ttl_s <= 0)
        return LEASE_GONE;
    if (!lease->fencing_suspended && lease->held_once &&
        !mono_before(renewal->sent, lease->held_until))
        return LEASE_LATE;

    int64_t ttl_ms = confirmed_ttl_ms(lease, renewal);
    extend_held_until(lease, mono_add(renewal->sent, ttl_ms), ttl_ms);
    lease->inherited = false; /* this renewal is later than any request of the previous process */
    return LEASE_CONFIRMED;
}

enum lease_verdict lease_apply_renewal_without_key(struct lease *lease,
                                                   const struct lease_renewal *renewal)
{
    if (!renewal->complete)
        return LEASE_NO_ANSWER;
    if (!is_within_one_term(renewal))
        return LEASE_TERM_CHANGED;
    if (renewal->keepalive_ttl_s <= 0)
        return LEASE_GONE;
    lease->proof = (struct lease_proof){ .sent = renewal->sent,
                                         .ttl_ms = confirmed_ttl_ms(lease, renewal),
                                         .term = renewal->term_read,
                                         .member_id = renewal->member_id };
    return LEASE_CONFIRMED;
}

void lease_record_acquisition(struct lease *lease, const struct lease_acquisition *taken)
{
    const struct lease_proof *proof = &lease->proof;
    struct mono until = mono_add(proof->sent, proof->ttl_ms);
    bool held = lease->held_once && lease_is_held(lease, taken->now);
    bool proved = proof->ttl_ms > 0 && taken->term != 0 && taken->term == proof->term &&
                  taken->member_id == proof->member_id &&
                  mono_diff(until, taken->now) >= proof->ttl_ms / 2;
    lease->owns_key = true;
    lease->keyless = false;
    lease->create_revision = taken->revision;
    lease->mod_revision = taken->revision;
    lease->held_once = held;
    if (proved)
        extend_held_until(lease, until, proof->ttl_ms);
    lease->proof = (struct lease_proof){ 0 }; /* the next acquisition may publish a different ttl */
}

static const char *const verdict_names[] = {
    [LEASE_CONFIRMED] = "counts",
    [LEASE_NO_ANSWER] = "no response",
    [LEASE_TERM_CHANGED] = "etcd elected a raft leader during the renewal",
    [LEASE_LATE] = "response arrived too late",
    [LEASE_GONE] = "lease expired or revoked",
    [LEASE_KEY_LOST] = "leader key lost",
};
static_assert(sizeof(verdict_names) / sizeof(verdict_names[0]) == LEASE_VERDICT_MAX,
              "every verdict has a name");

const char *lease_verdict_name(enum lease_verdict verdict)
{
    return verdict_names[verdict];
}

bool lease_is_held(const struct lease *lease, struct mono now)
{
    if (lease->fencing_suspended)
        return true;
    return (lease->owns_key || lease->keyless) && lease->held_once &&
           mono_before(now, lease->held_until);
}

/* Extends the lease to `sent` + ttl, as a renewal does. The other members count the ttl from
 * receiving the failsafe request, so their promise not to take over ends later (L6). */
bool lease_extend_by_failsafe(struct lease *lease, struct mono sent, int64_t ttl_ms)
{
    if (lease->fencing_suspended || !lease_is_held(lease, sent))
        return false;
    struct mono until = mono_add(sent, ttl_ms);
    lease->failsafe_until = mono_max(lease->failsafe_until, until);
    extend_held_until(lease, until, ttl_ms);
    return true;
}

bool lease_held_by_failsafe(const struct lease *lease)
{
    return lease->failsafe_until.ms != 0 && lease->held_until.ms == lease->failsafe_until.ms;
}

void lease_forget_id(struct lease *lease)
{
    struct lease kept = { .ttl_ms = lease->ttl_ms,
                          .fencing_suspended = lease->fencing_suspended,
                          .acquire_attempt_id = lease->acquire_attempt_id };
    if ((lease->owns_key || lease->keyless) && lease->held_once && lease->failsafe_until.ms != 0) {
        kept.keyless = true;
        kept.held_once = true;
        kept.failsafe_until = lease->failsafe_until;
        kept.held_until = mono_min(lease->held_until, lease->failsafe_until);
        kept.held_ms = lease->held_ms;
    }
    *lease = kept;
}

int64_t lease_left_ms(const struct lease *lease, struct mono now)
{
    if (lease->fencing_suspended)
        return INT32_MAX;
    return lease_is_held(lease, now) ? mono_diff(lease->held_until, now) : 0;
}

static int64_t max_ms(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

int64_t lease_length_ms(const struct lease *lease)
{
    bool shorter = lease->held_once && lease->held_ms != 0 && lease->held_ms < lease->ttl_ms;
    return shorter ? lease->held_ms : lease->ttl_ms;
}

int64_t lease_renewal_record_ttl_s(const struct lease *lease, struct mono now)
{
    int64_t left_ms = lease->held_once ? mono_diff(lease->held_until, now) : 0;
    return (left_ms > lease->ttl_ms ? left_ms + 999 : lease->ttl_ms) / 1000;
}

int64_t lease_fence_margin_ms(int64_t ttl_ms, bool cpu_limited)
{
    return max_ms(cpu_limited ? 1000 : 250, ttl_ms / 50);
}

int64_t lease_demote_threshold_ms(const struct lease *lease, bool cpu_limited)
{
    int64_t ttl_ms = lease_length_ms(lease);
    return lease_fence_margin_ms(ttl_ms, cpu_limited) + max_ms(1000, ttl_ms / 10);
}

/* Returns true if an absent leader key may be acquired: it had no holder, the last holder released
 * it, or that holder's lease is gone or is this member's own (L7). */
bool lease_may_acquire(const struct lease_holder *holder, int64_t own_lease_id)
{
    return !holder->exists || holder->released || holder->lease_gone ||
           (own_lease_id != 0 && holder->lease_id == own_lease_id);
}

#define RACE_BASIS_NAME(name, text) [BASIS_##name] = (text),
static const char *const basis_names[BASIS_MAX] = { RACE_BASES(RACE_BASIS_NAME) };

const char *race_basis_name(enum race_basis basis)
{
    return basis_names[basis];
}

enum race_basis race_basis_from_name(const char *name)
{
    for (enum race_basis basis = 0; basis < BASIS_MAX; basis++)
        if (text_equal(name, basis_names[basis]))
            return basis;
    return BASIS_UNKNOWN;
}
