/* The leader's side of the short lease: N1, N3 and N5. */
#include <check.h>

#include "base/text.h"
#include "sidecar/core/lease/keeper.h"
#include "sidecar/core/plan/await.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { PROCESS = 77, RECORD = 40, TICK_MS = 250 };

static struct view view;
static struct short_lease lease;

static void observe(void)
{
    view.lease.held_until = mono_add(view.now, VIEW_TTL_MS);
    short_lease_observe(&lease, &view, true);
}

static struct short_effects tick(void)
{
    (void)short_lease_take_effects(&lease);
    view.now = mono_add(view.now, TICK_MS);
    short_lease_on_timer(&lease, view.now);
    return short_lease_take_effects(&lease);
}

static struct short_effects reply(enum short_answer answer)
{
    short_lease_on_reply(&lease, answer, PROCESS, view.now);
    return short_lease_take_effects(&lease);
}

static void lead(void)
{
    lease = (struct short_lease){ .spent = 0 };
    view_of_leader(&view);
    view.policy.short_lease_ms = 2000;
    view.guard.can_halt = true;
    view.dcs.holder = (struct lease_holder){
        .exists = true, .lease_id = VIEW_LEASE, .name = "a", .mod_revision = RECORD
    };
}

static void begin(void)
{
    lead();
    observe();
    ck_assert(tick().ask && lease.request.ask == SHORT_IDENTIFY);
    ck_assert(reply(SHORT_AGREED).send_deadline);
}

static void hold(void)
{
    begin();
    view.guard.halt_revision = RECORD;
    observe();
    ck_assert(tick().ask && lease.request.ask == SHORT_GRANT);
    ck_assert(reply(SHORT_AGREED).send_deadline);
    ck_assert_int_eq(short_lease_in_force_ms(&lease), 2000);
}

/* Returns for how long the standby had to answer until a short lease began, on a new record. */
static int64_t time_to_next_lease_ms(void)
{
    struct mono began = mono_add(view.now, TICK_MS);
    view.dcs.holder.mod_revision++;
    observe();
    for (observe(); lease.halt.revision == 0; observe()) {
        ck_assert(tick().ask);
        (void)reply(SHORT_AGREED);
    }
    view.guard.halt_revision = lease.halt.revision;
    observe();
    return mono_diff(view.now, began);
}

static void fall_silent(void)
{
    while (!tick().rewrite)
        (void)reply(SHORT_SILENT);
}

START_TEST(no_request_before_the_guard_has_the_deadline)
{
    begin();
    ck_assert_int_eq(lease.halt.revision, RECORD);
    ck_assert_int_eq(lease.halt.at.ms, view.now.ms + 1750);
    view.guard.halt_revision = RECORD - 1;
    observe();
    ck_assert(!tick().ask && !tick().ask);
    struct short_effects effects = tick(); /* the grantor knows of nothing, so etcd is not needed */
    ck_assert(effects.send_deadline && !effects.rewrite && lease.halt.revision == 0);
}

START_TEST(a_grant_counts_from_its_request)
{
    hold();
    ck_assert(tick().ask);
    struct mono sent = view.now;
    ck_assert(lease.request.process == PROCESS && lease.request.revision == RECORD &&
              lease.request.lease_id == VIEW_LEASE && lease.request.length_ms == 2000);
    ck_assert(!tick().ask);
    (void)reply(SHORT_AGREED);
    ck_assert_int_eq(lease.halt.at.ms, sent.ms + 1750);
    ck_assert(!short_lease_has_lapsed(&lease, mono_add(sent, 1749)));
    ck_assert(short_lease_has_lapsed(&lease, mono_add(sent, 1750)));
    ck_assert(!reply(SHORT_AGREED).send_deadline);
}

START_TEST(a_cpu_limit_lengthens_the_lease_by_its_margin)
{
    lead();
    view.policy.cpu_limited = true;
    observe();
    ck_assert(lease.terms.length_ms == 2750 && lease.terms.margin_ms == 1000);
}

static void break_condition(int which)
{
    bool *const set[] = { &view.policy.pause,
                          &view.policy.callbacks,
                          &view.policy.standby_cluster,
                          &view.guard.watchdog_unarmed,
                          &view.guard.fencing_suspended,
                          &view.dcs.holder.fencing_suspended,
                          &view_edit_peer(&view, "b")->member.tags.nofailover };
    bool *const cleared[] = { &view.guard.can_halt, &view.dcs.reachable,
                              &view_edit_peer(&view, "b")->has_key };
    if (which < 7)
        *set[which] = true;
    else if (which < 10)
        *cleared[which - 7] = false;
    else if (which == 10)
        view.policy.short_lease_ms = 0;
    else if (which == 11)
        view.dcs.sync.quorum = 1;
    else if (which == 12)
        view.dcs.sync.standbys.n = 0;
    else
        view.dcs.sync.leader[0] = 'b';
    view.pg.in_recovery = view.policy.standby_cluster;
}
enum { CONDITIONS = 14 };

START_TEST(none_begins_without_its_conditions)
{
    lead();
    break_condition(_i);
    observe();
    struct short_effects effects = tick();
    ck_assert(!effects.ask && !effects.arm);
}

START_TEST(it_is_returned_when_a_condition_ends)
{
    hold();
    if (_i < CONDITIONS)
        break_condition(_i);
    view.policy.short_lease_ms += _i == CONDITIONS ? 1000 : 0;
    short_lease_observe(&lease, &view, _i <= CONDITIONS);
    ck_assert(short_lease_take_effects(&lease).arm);
    struct short_effects effects = tick();
    ck_assert(effects.ask && !effects.rewrite && lease.request.ask == SHORT_RETURN);
    ck_assert(lease.halt.revision == RECORD && short_lease_in_force_ms(&lease) == 2000);
    ck_assert(reply(SHORT_AGREED).send_deadline && lease.halt.revision == 0);
    ck_assert_int_eq(short_lease_in_force_ms(&lease), 0);
    ck_assert(!short_lease_has_lapsed(&lease, MONO_NEVER));
}

START_TEST(a_return_follows_the_request_that_was_under_way)
{
    hold();
    ck_assert(tick().ask && lease.request.ask == SHORT_GRANT);
    view.policy.short_lease_ms = 0;
    observe();
    ck_assert(!tick().ask);
    struct short_effects effects = reply(SHORT_AGREED);
    ck_assert(effects.arm && mono_diff(effects.timer, view.now) == 0);
    short_lease_on_timer(&lease, view.now);
    ck_assert(short_lease_take_effects(&lease).ask && lease.request.ask == SHORT_RETURN);
}

START_TEST(none_begins_for_a_server_that_does_not_serve)
{
    lead();
    view.pg.state = PG_STARTING;
    observe();
    (void)tick();
    ck_assert(!reply(SHORT_AGREED).send_deadline);
}

START_TEST(the_grantor_stays_while_it_may)
{
    hold();
    view_add_peer(&view, "0");
    view.dcs.sync.standbys = view_names("0", "b");
    observe();
    ck_assert_str_eq(lease.wanted.grantor, "b");
    view_edit_peer(&view, "b")->member.tags.nofailover = true;
    observe();
    ck_assert_str_eq(lease.wanted.grantor, "0");
}

START_TEST(a_revision_is_used_once)
{
    hold();
    short_lease_observe(&lease, &view, false);
    (void)tick();
    (void)reply(SHORT_AGREED);
    observe();
    (void)tick();
    struct short_effects effects = reply(SHORT_AGREED);
    ck_assert(effects.rewrite && lease.halt.revision == 0);
    ck_assert_int_eq(time_to_next_lease_ms(), 0);
}

START_TEST(only_a_later_record_of_its_own_ends_it)
{
    hold();
    struct mono granted = view.now;
    fall_silent();
    ck_assert_int_eq(mono_diff(view.now, granted), 750);
    struct txn txn;
    txn_init(&txn, "a");
    short_lease_rewrite_txn(&lease, &view.lease, &txn);
    ck_assert(txn.compares[0].key == TXN_HOLDER && txn.compares[0].number == RECORD);
    ck_assert(txn.n_compares == 3 && txn.n_writes == 1 && !txn.holder.released);
    observe();
    view.dcs.holder.mod_revision++;
    view.dcs.holder.released = true;
    observe();
    view.dcs.holder.released = false;
    view.dcs.holder.lease_id = VIEW_OTHER_LEASE;
    observe();
    view.dcs.holder.lease_id = VIEW_LEASE;
    view.lease.owns_key = false;
    view.lease.keyless = true;
    observe();
    ck_assert_int_eq(lease.halt.at.ms, granted.ms + 1750);
    view.lease.owns_key = true;
    observe();
    ck_assert(lease.halt.revision == 0 && short_lease_take_effects(&lease).send_deadline);
}

START_TEST(a_former_leader_forgets_it_and_leaves_the_guard_alone)
{
    hold();
    view.lease.owns_key = false;
    observe();
    ck_assert_int_eq(lease.halt.revision, 0);
    struct keeper keeper = { .lease = view.lease };
    keeper_send_short_deadline(&keeper, view.now);
    ck_assert(!keeper_take_effects(&keeper).send_deadline);
}

START_TEST(a_refusal_causes_a_rewrite)
{
    hold();
    (void)tick();
    ck_assert(reply(SHORT_REFUSED).rewrite && lease.halt.revision == RECORD);
    ck_assert(tick().rewrite);
    (void)reply(SHORT_REFUSED);
    ck_assert_int_eq(time_to_next_lease_ms(), 2000);
}

START_TEST(a_standby_that_grants_none_is_seldom_asked)
{
    lead();
    observe();
    (void)tick();
    struct short_effects effects = reply(SHORT_REFUSED);
    ck_assert(!effects.rewrite && !effects.send_deadline);
    ck_assert_int_eq(mono_diff(effects.timer, view.now), 10000);
}

START_TEST(noise_doubles_the_wait_until_it_is_long_ago)
{
    hold();
    for (int64_t wait_ms = 2000; wait_ms <= 8000; wait_ms *= 2) {
        fall_silent();
        ck_assert_int_eq(time_to_next_lease_ms(), wait_ms);
    }
    fall_silent();
    view.guard.halted = true;
    observe();
    view.guard.halted = false;
    ck_assert_int_eq(time_to_next_lease_ms(), SHORT_QUIET_MAX_MS);
    for (int i = 0; i < SHORT_QUIET_MAX_MS / TICK_MS; i++) {
        (void)tick();
        (void)reply(SHORT_AGREED);
    }
    fall_silent();
    ck_assert_int_eq(time_to_next_lease_ms(), 2000);
}

START_TEST(a_deleted_record_is_written_again)
{
    hold();
    view.dcs.holder = (struct lease_holder){ .exists = false };
    observe();
    fall_silent();
    struct txn txn;
    txn_init(&txn, "a");
    short_lease_rewrite_txn(&lease, &view.lease, &txn);
    ck_assert(txn.compares[0].number == 0 && txn.holder.lease_id == VIEW_LEASE);
}

START_TEST(a_new_term_begins_without_the_wait)
{
    hold();
    fall_silent();
    view.guard.halted = true;
    observe();
    view.guard.halted = view.lease.owns_key = false;
    observe();
    view.lease.owns_key = true;
    ck_assert_int_eq(time_to_next_lease_ms(), 0);
}

START_TEST(a_halted_server_is_killed_and_not_shut_down)
{
    lead();
    view.guard.halted = true;
    const struct plan plan = { .n = 1, .steps = { { .kind = STEP_STOP_FAST } } };
    const struct plan_memory memory = { .flush = LSN_NONE };
    ck_assert_int_eq(step_check_condition(&view, plan.steps, &memory), AWAIT_NOT_YET);
    view.lease.held_until = mono_add(view.now, 500);
    PLANS(&view, ACT_DEMOTE, "kill");
    view.lease.owns_key = false;
    ck_assert_int_eq(step_check_condition(&view, plan.steps, &memory), AWAIT_FAILED);
}

START_TEST(a_late_grant_does_not_end_the_backoff_of_an_abandoned_lease)
{
    struct short_lease late = {
        .asking = true, .request.ask = SHORT_GRANT, .abandoned = true, .quiet_ms = 4000
    };
    short_lease_on_reply(&late, SHORT_AGREED, 1, (struct mono){ SHORT_QUIET_MAX_MS });
    ck_assert_int_eq(late.quiet_ms, 4000);
}
END_TEST

START_TEST(a_lease_is_not_in_force_before_its_first_grant)
{
    struct short_lease asked = { .terms.length_ms = 2000,
                                 .wanted.length_ms = 2000,
                                 .halt.revision = 5 };
    ck_assert_int_eq(short_lease_in_force_ms(&asked), 0);
    asked.granted = true;
    ck_assert_int_eq(short_lease_in_force_ms(&asked), 2000);
    asked.abandoned = true;
    ck_assert_int_eq(short_lease_in_force_ms(&asked), 2000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("short_lease");
    TCase *tcase = tcase_create("short_lease");
    tcase_add_test(tcase, no_request_before_the_guard_has_the_deadline);
    tcase_add_test(tcase, a_grant_counts_from_its_request);
    tcase_add_test(tcase, a_cpu_limit_lengthens_the_lease_by_its_margin);
    tcase_add_loop_test(tcase, none_begins_without_its_conditions, 0, CONDITIONS);
    tcase_add_loop_test(tcase, it_is_returned_when_a_condition_ends, 0, CONDITIONS + 2);
    tcase_add_test(tcase, a_return_follows_the_request_that_was_under_way);
    tcase_add_test(tcase, none_begins_for_a_server_that_does_not_serve);
    tcase_add_test(tcase, the_grantor_stays_while_it_may);
    tcase_add_test(tcase, a_revision_is_used_once);
    tcase_add_test(tcase, only_a_later_record_of_its_own_ends_it);
    tcase_add_test(tcase, a_former_leader_forgets_it_and_leaves_the_guard_alone);
    tcase_add_test(tcase, a_refusal_causes_a_rewrite);
    tcase_add_test(tcase, a_standby_that_grants_none_is_seldom_asked);
    tcase_add_test(tcase, noise_doubles_the_wait_until_it_is_long_ago);
    tcase_add_test(tcase, a_deleted_record_is_written_again);
    tcase_add_test(tcase, a_new_term_begins_without_the_wait);
    tcase_add_test(tcase, a_halted_server_is_killed_and_not_shut_down);
    tcase_add_test(tcase, a_late_grant_does_not_end_the_backoff_of_an_abandoned_lease);
    tcase_add_test(tcase, a_lease_is_not_in_force_before_its_first_grant);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
