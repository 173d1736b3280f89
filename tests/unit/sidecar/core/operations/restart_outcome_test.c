#include <string.h>

#include "sidecar/core/operations/restart.h"
#include "tests/unit/sidecar/core/operations/cycle_fixture.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const struct restart_options at_once = { .postmaster_start_us = 7 };
static const struct restart_options in_100_s = { .schedule = "1970-01-01T00:18:20+00:00",
                                                 .postmaster_start_us = 7 };

static void setup(void)
{
    reset_cycle();
}

START_TEST(conditions_are_checked)
{
    ck_assert_int_eq(restart_parse_version("9.6.1.2"), 0);
    server.pending_restart = true;
    ck_assert_ptr_null(restart_mismatch(&(struct restart_options){ .if_pending = true }, &server));
}
END_TEST

START_TEST(a_schedule_yields_to_another_restart)
{
    restart_request(&journal, &view, &in_100_s);
    ck_assert_int_eq(operations_due_in_ms(&journal), 100000);
    restart_request(&journal, &view, &at_once);
    ck_assert_int_eq(after(100000), OPERATION_CANCELED);
}
END_TEST

START_TEST(an_inherited_schedule_waits_until_the_server_is_known)
{
    restart_request(&journal, &view, &in_100_s)->inherited = true;
    entry->restart.postmaster_start_us = server.postmaster_start_us = 0;
    ck_assert_int_eq(after(100000), OPERATION_PENDING);
    ck_assert(!view.requests.restart);
    server.postmaster_start_us = 7;
    after(0);
    ck_assert(view.requests.restart);
}
END_TEST

START_TEST(a_server_that_could_not_start_is_not_stopped)
{
    restart_request(&journal, &view, &(struct restart_options){ .checked = true });
    server.ssl_checking = true;
    server.ssl_error = _i ? "no key" : "";
    ck_assert_int_eq(after(4999), OPERATION_PENDING);
    ck_assert(!view.requests.restart && operations_due_in_ms(&journal) < 1000);
    ck_assert_int_eq(after(1), _i ? OPERATION_FAILED : OPERATION_PENDING);
    ck_assert_int_eq(view.requests.restart, !_i);
}
END_TEST

START_TEST(a_member_that_needs_something_else_first_refuses)
{
    restart_request(&journal, &view, &at_once);
    ck_assert_int_eq(after(6000), OPERATION_PENDING);
    decision.needs_reinit = _i == 0;
    decision.refuses_restart = !decision.needs_reinit;
    ck_assert_int_eq(after(1000), OPERATION_PENDING);
    ck_assert_int_eq(after(5000), OPERATION_FAILED);
    ck_assert(!view.requests.restart);
}
END_TEST

START_TEST(in_a_pause_any_wait_before_a_start_ends)
{
    view.pg.state = PG_DOWN;
    server.postmaster_start_us = 0;
    restart_request(&journal, &view, &(struct restart_options){ .timeout_ms = 0 });
    ck_assert_int_eq(after(3 * VIEW_TTL_MS), OPERATION_PENDING);
    view.policy.pause = true;
    ck_assert_int_eq(after(2 * VIEW_TTL_MS), OPERATION_PENDING);
    ck_assert_int_eq(after(6000), OPERATION_FAILED);
    ck_assert(!view.requests.restart && reason_has(decision.reason));
}
END_TEST

START_TEST(a_failed_start_is_reported_before_a_rejected_setting)
{
    restart_request(&journal, &view, &at_once);
    view.requests.restart = false;
    view.pg.state = PG_DOWN;
    server.state = _i ? MEMBER_RESTART_FAILED : MEMBER_STOP_FAILED;
    alarm_raise(&alarms, ALARM_CONFIG_REJECTED, "setting");
    alarm_raise(&alarms, ALARM_START_FAILED, "port");
    ck_assert_int_eq(after(1000), OPERATION_FAILED);
    ck_assert_str_eq(entry->record.reason, "port");
}
END_TEST

START_TEST(a_server_that_never_stopped_has_not_restarted)
{
    restart_request(&journal, &view,
                    &(struct restart_options){ .postmaster_start_us = _i ? 7 : 0 });
    view.requests.restart = false;
    server.postmaster_start_us = 0;
    ck_assert_int_eq(after(1000), OPERATION_PENDING);
    server.postmaster_start_us = 7;
    ck_assert_int_eq(after(1000), OPERATION_FAILED);
}
END_TEST

START_TEST(an_inherited_restart_is_lost_in_a_pause_once_the_server_is_known_to_be_down)
{
    restart_request(&journal, &view, &at_once)->inherited = true;
    view.requests.restart = false;
    view.policy.pause = true;
    view.pg.state = PG_STARTING;
    ck_assert_int_eq(after(1000), OPERATION_PENDING);
    view.pg.state = PG_DOWN;
    view.guard.connected = false;
    ck_assert_int_eq(after(1000), OPERATION_PENDING);
    view.guard.connected = true;
    ck_assert_int_eq(after(1000), OPERATION_LOST);
}
END_TEST

START_TEST(an_expired_request_still_starts_the_server_that_it_stopped)
{
    restart_request(&journal, &view, &(struct restart_options){ .postmaster_start_us = _i });
    view.pg.state = PG_DOWN;
    ck_assert_int_eq(after(view.policy.primary_start_timeout_ms), OPERATION_EXPIRED);
    ck_assert_int_eq(view.requests.restart, _i);
}
END_TEST

START_TEST(a_restart_of_a_stopped_member_fails)
{
    reset_cycle();
    view.policy.stopped = true;
    restart_request(&journal, &view, &at_once);
    ck_assert_int_eq(after(5000), OPERATION_FAILED);
}
END_TEST

START_TEST(a_restart_in_a_pause_outlasts_an_outage_of_etcd)
{
    reset_cycle();
    view_of_stopped(&view);
    view.policy.pause = true;
    view.dcs.reachable = false;
    restart_request(&journal, &view, &(struct restart_options){ .timeout_ms = 0 });
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    view.dcs.reachable = true;
    ck_assert_int_eq(after(60000), OPERATION_FAILED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("restart_outcome");
    TCase *tests = tcase_create("restart_outcome");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, conditions_are_checked);
    tcase_add_loop_test(tests, a_member_that_needs_something_else_first_refuses, 0, 2);
    tcase_add_test(tests, a_schedule_yields_to_another_restart);
    tcase_add_test(tests, an_inherited_schedule_waits_until_the_server_is_known);
    tcase_add_loop_test(tests, a_server_that_could_not_start_is_not_stopped, 0, 2);
    tcase_add_loop_test(tests, a_failed_start_is_reported_before_a_rejected_setting, 0, 2);
    tcase_add_loop_test(tests, a_server_that_never_stopped_has_not_restarted, 0, 2);
    tcase_add_test(tests,
                   an_inherited_restart_is_lost_in_a_pause_once_the_server_is_known_to_be_down);
    tcase_add_loop_test(tests, an_expired_request_still_starts_the_server_that_it_stopped, 0, 2);
    tcase_add_test(tests, in_a_pause_any_wait_before_a_start_ends);
    tcase_add_test(tests, a_restart_of_a_stopped_member_fails);
    tcase_add_test(tests, a_restart_in_a_pause_outlasts_an_outage_of_etcd);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
