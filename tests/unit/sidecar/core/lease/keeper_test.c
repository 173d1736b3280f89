/* The lease's state machine, the move to another lease, and failsafe rounds. */
#include "sidecar/core/lease/keeper.h"

#include <check.h>

#include "cluster/lease_sequence.h"
#include "sidecar/core/lease/failsafe_rounds.h"
#include "tests/unit/support/suite.h"

enum { TTL_MS = 8000, MARGIN_MS = 250, LEASE = 7, OTHER_LEASE = 8, KEY = 100 };

static struct keeper keeper;
static struct mono now;
static struct lease_holder holder;

static struct keeper_effects effects(void)
{
    return keeper_take_effects(&keeper);
}

static int64_t timer_in(void)
{
    struct keeper_effects taken = effects();
    ck_assert(taken.arm);
    return mono_diff(taken.timer, now);
}

static void start(struct keeper_policy policy)
{
    now = (struct mono){ 100000 };
    holder = (struct lease_holder){ .exists = true, .mod_revision = KEY };
    keeper_init(&keeper, &policy, now);
    ck_assert(effects().grant);
}

static void grant(int64_t ttl_s)
{
    keeper_on_lease_granted(&keeper, &(struct keeper_grant){ LEASE, ttl_s, now }, now);
}

static struct keeper_reply good_reply(void)
{
    return (struct keeper_reply){
        .txn_succeeded = true,
        .renewal = { .complete = true,
                     .sent = now,
                     .term_before = 2,
                     .term_keepalive = 2,
                     .term_read = 2,
                     .member_id = 1,
                     .keepalive_ttl_s = keeper.granted_ms / 1000,
                     .renewal_record_ms = keeper.lease.owns_key ? keeper.lease.ttl_ms : 0,
                     .key_exists = true,
                     .key_lease = LEASE,
                     .key_create_revision = KEY,
                     .key_mod_revision = KEY },
    };
}

static enum lease_verdict renewed(struct keeper_reply reply)
{
    return keeper_on_renewal_reply(&keeper, &reply, &holder, now);
}

static void pass(int64_t ms)
{
    now = mono_add(now, ms);
    keeper_note_sidecar_progress(&keeper, now);
}

static void follow(void)
{
    start((struct keeper_policy){ .ttl_ms = TTL_MS });
    grant(TTL_MS / 1000);
    (void)effects();
}

static void lead(void)
{
    follow();
    ck_assert_int_eq(renewed(good_reply()), LEASE_CONFIRMED);
    ck_assert(!effects().send_deadline);
    ck_assert(keeper_key_acquired(&keeper, LEASE, &(struct lease_acquisition){ KEY, now, 2, 1 }));
    struct keeper_effects taken = effects();
    ck_assert(taken.send_deadline && taken.cancel_renewals && taken.renew == KEEPER_FIRST_ATTEMPT);
}

START_TEST(asks_until_it_has_a_lease)
{
    start((struct keeper_policy){ .ttl_ms = TTL_MS, .witness = true });
    keeper_on_timer(&keeper, now);
    ck_assert(!effects().grant);
    keeper_on_key_move_ended(&keeper, ERR_CONFLICT, 0, now);
    ck_assert_int_eq(effects().renew, KEEPER_NO_RENEWAL);
    keeper_on_lease_granted(&keeper, &(struct keeper_grant){ .id = 0 }, now);
    ck_assert_int_eq(timer_in(), 250);
    keeper_on_timer(&keeper, now);
    ck_assert(effects().grant);
    grant(10); /* etcd's minimum */
    ck_assert_int_eq(timer_in(), TTL_MS / 2);
    ck_assert(keeper.lease.ttl_ms == TTL_MS && keeper.etcd_min_ttl_ms == 10000);
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(effects().renew, KEEPER_FIRST_ATTEMPT);
    keeper.lease.keyless = true;
    ck_assert(renewed(good_reply()) == LEASE_CONFIRMED && !effects().send_deadline);
}
END_TEST

START_TEST(a_follower_replaces_its_lease)
{
    follow();
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(timer_in(), TTL_MS / 16);
    ck_assert_int_eq(renewed(good_reply()), LEASE_CONFIRMED);
    ck_assert_int_eq(timer_in(), TTL_MS * 2 / 5);
    struct keeper_reply gone = good_reply();
    gone.renewal.keepalive_ttl_s = 0;
    ck_assert(renewed(gone) == LEASE_GONE && effects().expired == LEASE && keeper.lease.id == 0);

    follow();
    keeper_set_ttl(&keeper, TTL_MS, now);
    keeper_lease_not_found(&keeper, 0, now);
    keeper_lease_not_found(&keeper, OTHER_LEASE, now);
    ck_assert(!effects().arm);
    keeper_set_ttl(&keeper, 4000, now);
    ck_assert(effects().cancel_grant && keeper.lease.id == 0);

    lead();
    keeper_set_ttl(&keeper, 4000, now);
    keeper_end_ownership(&keeper);
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(keeper.lease.id, 0);
}
END_TEST

START_TEST(a_leader_renews_in_rounds)
{
    lead();
    pass(TTL_MS / 8);
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(effects().renew, KEEPER_NEXT_ATTEMPT);
    ck_assert_int_eq(renewed(good_reply()), LEASE_CONFIRMED);
    struct keeper_effects taken = effects();
    ck_assert(taken.send_deadline && taken.prefer_endpoint && taken.cancel_renewals);
    ck_assert_int_eq(taken.deadline.ms, now.ms + TTL_MS - MARGIN_MS);
    ck_assert_int_eq(taken.timer.ms, now.ms + TTL_MS / 8);
    ck_assert(keeper.cookie_lease == LEASE && keeper.cookie_create == KEY);

    struct keeper_reply reply = good_reply();
    reply.renewal.term_read++;
    ck_assert(renewed(reply) == LEASE_TERM_CHANGED && effects().retry_endpoint);
    reply = good_reply();
    reply.renewal.keepalive_ttl_s = 0;
    ck_assert(renewed(reply) == LEASE_GONE && timer_in() == 50);
    ck_assert(renewed((struct keeper_reply){ 0 }) == LEASE_NO_ANSWER && timer_in() == 50);
    keeper_lease_not_found(&keeper, LEASE, now);
    ck_assert(timer_in() == 0 && keeper.lease.owns_key);
    pass(TTL_MS);
    keeper_resend_deadline(&keeper, now);
    ck_assert(renewed(good_reply()) == LEASE_LATE && !effects().send_deadline);
}
END_TEST

START_TEST(a_renewal_counts_only_with_its_trace)
{
    lead();
    struct keeper_reply reply = good_reply();
    reply.txn_succeeded = false;
    ck_assert(renewed(reply) == LEASE_NO_ANSWER && keeper.skips_confirmed);
    reply.no_space = true;
    reply.renewal.renewal_record_ms = 1;
    ck_assert(renewed(reply) == LEASE_CONFIRMED && keeper.renewal_record_ms == TTL_MS);
    for (int lost = 0; lost < 3; lost++) {
        lead();
        reply = good_reply();
        reply.txn_succeeded = false;
        reply.renewal.key_exists = lost != 0;
        reply.renewal.key_lease += lost == 1;
        reply.renewal.key_create_revision += lost == 2;
        ck_assert(renewed(reply) == LEASE_KEY_LOST && timer_in() == 0 && !keeper.lease.owns_key);
    }
}
END_TEST

START_TEST(suspension_and_stall_stop_renewals_and_promises)
{
    lead();
    struct mono until = keeper.lease.held_until;
    keeper_suspend_renewal(&keeper, false, now);
    ck_assert(!effects().cancel_renewals);
    keeper_suspend_renewal(&keeper, true, now);
    pass(1000);
    keeper_on_timer(&keeper, now);
    keeper_failsafe_acked(&keeper, now, TTL_MS);
    ck_assert(effects().renew == KEEPER_NO_RENEWAL && keeper.lease.held_until.ms == until.ms);
    keeper_key_adopted(&keeper, &(struct lease_adoption){ LEASE, KEY, KEY, until }, now);
    ck_assert_int_eq(effects().renew, KEEPER_NO_RENEWAL);
    ck_assert_int_eq(keeper.lease.held_until.ms, until.ms + MARGIN_MS);

    lead();
    keeper.policy.stall_limit_ms = 500;
    now = mono_add(now, 501);
    keeper_on_timer(&keeper, now);
    keeper_failsafe_acked(&keeper, now, TTL_MS);
    ck_assert(keeper.stalled && keeper.lease.held_until.ms == until.ms);
    ck_assert_int_eq(effects().renew, KEEPER_NO_RENEWAL);
    pass(0);
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(effects().renew, KEEPER_FIRST_ATTEMPT);
    keeper_failsafe_acked(&keeper, now, 2 * TTL_MS);
    ck_assert_int_eq(effects().deadline.ms, now.ms + TTL_MS - MARGIN_MS);
    keeper_failsafe_acked(&keeper, mono_add(now, TTL_MS), TTL_MS);
    ck_assert(!effects().send_deadline);
}
END_TEST

START_TEST(nothing_is_offered_without_a_holding_or_in_pause)
{
    follow();
    keeper_resend_deadline(&keeper, now);
    ck_assert(!keeper_key_acquired(&keeper, OTHER_LEASE, &(struct lease_acquisition){ KEY, now }));
    ck_assert(keeper_key_acquired(&keeper, LEASE, &(struct lease_acquisition){ KEY, now }));
    keeper_key_adopted(&keeper, &(struct lease_adoption){ LEASE, KEY, KEY, MONO_NEVER }, now);
    keeper_resend_deadline(&keeper, now);
    ck_assert(!effects().send_deadline);
    keeper_set_fencing_suspended(&keeper, true, true, now);
    keeper_set_fencing_suspended(&keeper, true, true, now);
    ck_assert(renewed(good_reply()) == LEASE_CONFIRMED && !effects().send_deadline);
    keeper_set_fencing_suspended(&keeper, true, false, now);
    ck_assert_int_eq(timer_in(), 0);
    ck_assert(renewed(good_reply()) == LEASE_CONFIRMED && effects().send_deadline);
}
END_TEST

static bool starts_move(void)
{
    ck_assert_int_eq(renewed(good_reply()), LEASE_CONFIRMED);
    return effects().move_grant;
}

static bool sends_move(int64_t ttl_s)
{
    keeper_on_new_lease_granted(&keeper, &(struct keeper_grant){ OTHER_LEASE, ttl_s, now });
    return effects().move;
}

START_TEST(a_shorter_lease_waits_for_the_holding)
{
    lead();
    keeper_set_ttl(&keeper, 4000, now);
    ck_assert(!starts_move());
    ck_assert_int_eq(keeper_failsafe_ttl_ms(&keeper), 4000);
    pass(4000);
    ck_assert(starts_move() && !starts_move());
    keeper_on_new_lease_granted(&keeper, &(struct keeper_grant){ .id = 0 });
    ck_assert(starts_move() && !sends_move(3));
    ck_assert(starts_move() && sends_move(4) && !starts_move());
    keeper_on_timer(&keeper, now);
    ck_assert_int_eq(effects().renew, KEEPER_NO_RENEWAL);
    keeper_on_key_move_ended(&keeper, ERR_CONFLICT, 0, now);
    ck_assert(starts_move() && sends_move(4));
    keeper_on_key_move_ended(&keeper, ERR_OK, KEY + 1, now);
    struct keeper_effects taken = effects();
    ck_assert(taken.moved && taken.send_deadline && keeper.cookie_lease == OTHER_LEASE);
    ck_assert(keeper.lease.mod_revision == KEY + 1 && keeper.granted_ms == 4000);
}
END_TEST

START_TEST(a_move_in_doubt_is_found_by_a_renewal)
{
    lead();
    keeper_set_ttl(&keeper, 20000, now);
    ck_assert(starts_move() && sends_move(20));
    keeper_on_key_move_ended(&keeper, ERR_TIMEOUT, 0, now);
    ck_assert(!starts_move());
    struct keeper_reply reply = good_reply();
    reply.renewal.key_lease = OTHER_LEASE;
    struct lease_renewal other = reply.renewal;
    other.key_create_revision++;
    ck_assert(!lease_move_was_applied(&keeper.move, &keeper.lease, &other));
    other.key_exists = false;
    ck_assert(!lease_move_was_applied(&keeper.move, &keeper.lease, &other));
    struct lease_move late = keeper.move;
    ck_assert(!lease_move_begin(&late, &keeper.lease, &holder, 20000, mono_add(now, 40000)));
    ck_assert(renewed(reply) == LEASE_VERDICT_MAX && keeper.lease.id == OTHER_LEASE);
}
END_TEST

START_TEST(no_move_without_the_key_or_while_fencing_is_suspended)
{
    lead();
    keeper_set_ttl(&keeper, 20000, now);
    holder.fencing_suspended = true;
    ck_assert(!starts_move());
    holder = (struct lease_holder){ .exists = false };
    ck_assert(!starts_move());
    holder.exists = keeper.lease.fencing_suspended = true;
    ck_assert(!starts_move());
    keeper.lease.fencing_suspended = false;
    ck_assert(starts_move());
    keeper.lease.owns_key = false;
    ck_assert(!sends_move(20) && !starts_move());
}
END_TEST

static enum failsafe_progress begin(struct failsafe_rounds *rounds, size_t others)
{
    return failsafe_rounds_begin(rounds, &keeper.lease, keeper_failsafe_ttl_ms(&keeper), others,
                                 now);
}

START_TEST(a_failsafe_round_needs_everybody)
{
    struct failsafe_rounds rounds = { 0 };
    follow();
    ck_assert_int_eq(failsafe_rounds_due(&rounds, &keeper.lease).ms, MONO_NEVER.ms);
    ck_assert_int_eq(begin(&rounds, 2), FAILSAFE_IDLE);
    lead();
    ck_assert_int_eq(begin(&rounds, 2), FAILSAFE_IDLE);
    pass(TTL_MS * 3 / 8);
    ck_assert_int_eq(begin(&rounds, 2), FAILSAFE_WAITING);
    ck_assert_int_eq(begin(&rounds, 2), FAILSAFE_IDLE);
    ck_assert_int_eq(failsafe_rounds_timeout_ms(&rounds), TTL_MS / 4);
    ck_assert_int_eq(failsafe_rounds_reply(&rounds, true, now), FAILSAFE_WAITING);
    ck_assert_int_eq(failsafe_rounds_reply(&rounds, false, now), FAILSAFE_FAILED);
    ck_assert_int_eq(failsafe_rounds_due(&rounds, &keeper.lease).ms, now.ms + TTL_MS / 16);
    pass(TTL_MS / 16);
    ck_assert_int_eq(begin(&rounds, 1), FAILSAFE_WAITING);
    ck_assert_int_eq(failsafe_rounds_reply(&rounds, true, mono_add(now, 900)), FAILSAFE_CONFIRMED);
    ck_assert_int_eq(rounds.accepted.ms, now.ms);
    keeper_failsafe_acked(&keeper, rounds.accepted, TTL_MS - 1);
    ck_assert_int_eq(failsafe_rounds_due(&rounds, &keeper.lease).ms, now.ms + TTL_MS / 4);
    pass(TTL_MS / 4);
    ck_assert_int_eq(begin(&rounds, 0), FAILSAFE_CONFIRMED);
    pass(TTL_MS);
    ck_assert_int_eq(begin(&rounds, 0), FAILSAFE_IDLE);
}
END_TEST

START_TEST(a_renewal_stays_with_one_etcd_member)
{
    const struct lease_reply reply = { .member_id = 1, .term = 2, .sent = { 5 }, .ttl_s = 8 };
    ck_assert_int_eq(lease_sequence_begin(1, 0).stage, LEASE_READ_TERM);
    struct lease_sequence sequence = lease_sequence_begin(0, 2);
    for (enum lease_stage stage = LEASE_READ_TERM; stage != LEASE_COMPLETE; stage++) {
        ck_assert(sequence.stage == stage && !sequence.renewal.complete);
        lease_sequence_record_reply(&sequence, &reply);
    }
    ck_assert(sequence.renewal.complete && sequence.renewal.sent.ms == 5);
    sequence = lease_sequence_begin(3, 2);
    ck_assert_int_eq(sequence.stage, LEASE_KEEP_ALIVE);
    lease_sequence_record_reply(&sequence, &reply);
    ck_assert(sequence.stage == LEASE_OTHER_MEMBER && !sequence.renewal.complete);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("keeper");
    TCase *tcase = tcase_create("keeper");
    tcase_add_test(tcase, asks_until_it_has_a_lease);
    tcase_add_test(tcase, a_follower_replaces_its_lease);
    tcase_add_test(tcase, a_leader_renews_in_rounds);
    tcase_add_test(tcase, a_renewal_counts_only_with_its_trace);
    tcase_add_test(tcase, suspension_and_stall_stop_renewals_and_promises);
    tcase_add_test(tcase, nothing_is_offered_without_a_holding_or_in_pause);
    tcase_add_test(tcase, a_shorter_lease_waits_for_the_holding);
    tcase_add_test(tcase, a_move_in_doubt_is_found_by_a_renewal);
    tcase_add_test(tcase, no_move_without_the_key_or_while_fencing_is_suspended);
    tcase_add_test(tcase, a_failsafe_round_needs_everybody);
    tcase_add_test(tcase, a_renewal_stays_with_one_etcd_member);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
