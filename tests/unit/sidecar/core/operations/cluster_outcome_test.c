/* The records of switchovers and promotions, and how members share them. */
#include <string.h>

#include "cluster/failover.h"
#include "sidecar/core/operations/switchover.h"
#include "tests/unit/sidecar/core/operations/cycle_fixture.h"
#include "tests/unit/support/suite.h"

static void setup(void)
{
    reset_cycle();
}

static void ask(int64_t in_ms)
{
    view_ask_failover(&view, view.dcs.leader, "");
    view.dcs.failover.scheduled_at_ms = in_ms > 0 ? journal.wall.ms + in_ms : 0;
    ck_assert_int_eq(after(0), OPERATION_PENDING);
}

START_TEST(a_deleted_schedule_is_canceled_by_the_leader_first)
{
    if (_i)
        view_of_leader(&view);
    ask(100000);
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(0), _i ? OPERATION_CANCELED : OPERATION_PENDING);
    ck_assert_int_eq(after(1500), OPERATION_CANCELED);
}
END_TEST

START_TEST(a_refused_schedule_keeps_its_reason)
{
    ask(100000);
    decision.action = ACT_CLEAR_FAILOVER;
    after(_i ? 100000 + FAILOVER_LATE_MS : 0);
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(0), _i ? OPERATION_EXPIRED : OPERATION_FAILED);
    ck_assert_str_eq(entry->record.reason, decision.reason);
}
END_TEST

START_TEST(a_missed_schedule_expires)
{
    ask(1000);
    after(1000 + FAILOVER_LATE_MS);
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(1500), OPERATION_EXPIRED);
}
END_TEST

START_TEST(a_schedule_and_an_immediate_request_replace_each_other)
{
    ask(_i ? 100000 : 0);
    view.dcs.failover.mod_revision++;
    view.dcs.failover.scheduled_at_ms = _i ? 0 : journal.wall.ms + 100000;
    ck_assert_int_eq(after(1500), OPERATION_CANCELED);
}
END_TEST

START_TEST(a_failover_that_suspended_fencing_bars_fails_at_once)
{
    view_ask_failover(&view, "", "a");
    switchover_request(&journal, &view, &view.dcs.failover, NULL);
    view.dcs.leader_exists = view.dcs.failover.after_leader_loss = false;
    view.policy.pause = view.dcs.holder.fencing_suspended = view.dcs.holder.lease_gone = true;
    decision = DECIDES(&view, "race", ACT_CLEAR_FAILOVER);
    ck_assert_int_eq(after(0), OPERATION_PENDING);
    view.dcs.failover.exists = false;
    decision = decide(&view);
    ck_assert_int_eq(after(0), OPERATION_FAILED);
    ck_assert(reason_has("make sure that it is down"));
}
END_TEST

START_TEST(a_running_handover_outlasts_its_request)
{
    ask(0);
    view.dcs.failover.exists = false;
    runs(ACT_HANDOVER, STEP_STOP_FAST);
    ck_assert_int_eq(after(5000), OPERATION_PENDING);
}
END_TEST

START_TEST(an_earlier_failover_cancels_a_schedule)
{
    ask(1000000);
    view.dcs.leader_exists = false;
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    view_of_leader(&view);
    ck_assert_int_eq(after(0), OPERATION_CANCELED);
}
END_TEST

START_TEST(a_promotion_has_one_record)
{
    view.policy.standby_cluster = view.policy.promoting = true;
    view.dcs.leader_exists = false;
    ck_assert_int_eq(after(0), OPERATION_PENDING);
    ck_assert(reason_has("no leader"));
    view_of_leader(&view);
    view.pg.in_recovery = true;
    ck_assert_int_eq(after(0), OPERATION_PENDING);
    ck_assert_str_eq(entry->record.reason, decision.reason);
    view.policy.standby_cluster = true;
    ck_assert_int_eq(after(0), OPERATION_CANCELED);
    view.policy.promoting = true;
    after(0);
    ck_assert_uint_eq(journal.n, 1);
}
END_TEST

START_TEST(withdrawn_consent_says_why)
{
    operations_consent(&journal, &view, OPERATION_ACCEPT_LOSS);
    view.lease.owns_key = _i;
    ck_assert_int_eq(after(0), OPERATION_CANCELED);
    ck_assert(reason_has(_i ? "standby_cluster" : "no longer the leader"));
}
END_TEST

START_TEST(consent_does_not_expire_during_the_promotion)
{
    operations_consent(&journal, &view, OPERATION_ACCEPT_LOSS);
    view.requests.accept_loss = true;
    decision.action = ACT_PROMOTE;
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_PENDING);
    runs(ACT_PROMOTE, STEP_PROMOTE);
    ck_assert_int_eq(after(0), OPERATION_PENDING);
    ck_assert(view.requests.accept_loss);
}
END_TEST

START_TEST(stored_records_change_neither_own_progress_nor_an_outcome)
{
    struct operation stored = { "x", OPERATION_SWITCHOVER, .reason = "1" };
    operations_merge(&journal, &view, &stored);
    stored.reason[0] = '2';
    operations_merge(&journal, &view, &stored);
    entry->acting = true;
    stored.reason[0] = '3';
    operations_merge(&journal, &view, &stored);
    operations_merge(&journal, &view,
                     &(struct operation){ "x", OPERATION_REINIT, .outcome = OPERATION_FAILED });
    ck_assert_str_eq(entry->record.reason, "2");
    entry->record.outcome = OPERATION_SUCCEEDED;
    operations_merge(&journal, &view, &stored);
    ck_assert_int_eq(entry->record.outcome, OPERATION_SUCCEEDED);
}
END_TEST

START_TEST(what_others_carry_out_is_not_followed)
{
    operations_merge(&journal, &view, &(struct operation){ "x", OPERATION_REINIT, "b" });
    operations_merge(
        &journal, &view,
        &(struct operation){ "y", OPERATION_REINIT, "a", .outcome = OPERATION_FAILED });
    ck_assert_uint_eq(journal.n, 0);
    journal_add(&journal, &(struct operation){ "z", OPERATION_UPGRADE });
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_PENDING);
    journal_add(&journal, &(struct operation){ "z", OPERATION_KIND_MAX + 1 });
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_PENDING);
    ck_assert_uint_eq(journal.n, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster_outcome");
    TCase *tests = tcase_create("cluster_outcome");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_loop_test(tests, a_deleted_schedule_is_canceled_by_the_leader_first, 0, 2);
    tcase_add_loop_test(tests, a_refused_schedule_keeps_its_reason, 0, 2);
    tcase_add_test(tests, a_missed_schedule_expires);
    tcase_add_loop_test(tests, a_schedule_and_an_immediate_request_replace_each_other, 0, 2);
    tcase_add_test(tests, a_failover_that_suspended_fencing_bars_fails_at_once);
    tcase_add_test(tests, a_running_handover_outlasts_its_request);
    tcase_add_test(tests, an_earlier_failover_cancels_a_schedule);
    tcase_add_test(tests, a_promotion_has_one_record);
    tcase_add_loop_test(tests, withdrawn_consent_says_why, 0, 2);
    tcase_add_test(tests, consent_does_not_expire_during_the_promotion);
    tcase_add_test(tests, stored_records_change_neither_own_progress_nor_an_outcome);
    tcase_add_test(tests, what_others_carry_out_is_not_followed);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
