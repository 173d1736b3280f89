/* The order of commands on PgBouncer's console. */
#include "pooler/core/drive.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct drive drive;
static struct mono now, next_call_at;

#define NEXT(command)                                                                              \
    ck_assert_int_eq(drive_next_command(&drive, now, &next_call_at), COMMAND_##command)

static void count(int64_t active, int64_t logging_in)
{
    NEXT(COUNT);
    drive_on_pool_counts(&drive, active, logging_in, now);
}

static void set_up(void)
{
    now = (struct mono){ 100000 };
    drive = (struct drive){ .intent = INTENT_SERVE, .pause = PAUSE_OFF };
    count(3, 0);
    NEXT(NONE);
    ck_assert_int_eq(mono_diff(next_call_at, now), DRIVE_IDLE_POLL_MS);
    now = mono_add(now, 100);
}

static void hold(bool planned)
{
    drive.intent = INTENT_HOLD;
    drive.planned = planned;
}

static void serve(bool replaced)
{
    drive.intent = INTENT_SERVE;
    drive.planned = false;
    drive.reload = drive.evict = replaced;
}

START_TEST(pool_sizes_need_no_reload_and_delay_no_pause)
{
    drive.unsent = 2;
    NEXT(SET);
    hold(false);
    NEXT(PAUSE);
    count(0, 0);
    serve(false);
    NEXT(SET);
    NEXT(RESUME);
    NEXT(NONE);
}
END_TEST

START_TEST(switchover)
{
    hold(true);
    count(3, 1);
    NEXT(NONE);
    now = next_call_at;
    count(3, 0);
    NEXT(PAUSE);
    drive.pause_in_flight = true;
    count(3, 0);
    NEXT(NONE);
    ck_assert_int_eq(mono_diff(next_call_at, now), DRIVE_IDLE_POLL_MS);
    drive_on_pause_result(&drive, true);
    ck_assert_int_eq(drive.pause, PAUSE_DRAINED);
    serve(true);
    NEXT(RELOAD);
    NEXT(RESUME);
    NEXT(NONE);
}
END_TEST

START_TEST(logins_delay_a_pause_only_briefly)
{
    hold(true);
    count(3, 1);
    now = mono_add(now, DRIVE_LOGIN_WAIT_MS);
    NEXT(PAUSE);
    drive_on_pause_result(&drive, true);
    ck_assert_int_eq(drive.pause, PAUSE_DRAINED);
}
END_TEST

START_TEST(a_count_from_before_the_pause_is_ignored)
{
    static const enum pause_state states[] = { PAUSE_SENT, PAUSE_DRAINING };
    for (size_t i = 0; i < 2; i++) {
        drive.pause = states[i];
        drive_on_pool_counts(&drive, 0, 0, now);
        ck_assert_int_eq(drive.pause, states[i]);
    }
}
END_TEST

START_TEST(lost_node)
{
    serve(true);
    NEXT(PAUSE);
    count(3, 0);
    NEXT(EVICT);
    NEXT(RELOAD);
    NEXT(RESUME);
    drive_on_pause_result(&drive, true);
    ck_assert_int_eq(drive.pause, PAUSE_OFF);
}
END_TEST

START_TEST(resume_does_not_overtake_pause)
{
    hold(false);
    NEXT(PAUSE);
    serve(false);
    count(0, 0);
    NEXT(RESUME);
}
END_TEST

START_TEST(a_reload_waits_for_logins)
{
    drive.reload = true;
    count(3, 0);
    NEXT(RELOAD);
    NEXT(NONE);
}
END_TEST

START_TEST(adoption_in_a_pause)
{
    drive_on_connection_lost(&drive);
    drive.intent = INTENT_UNDECIDED;
    NEXT(RELOAD);
    NEXT(NONE);
    hold(true);
    count(1, 0);
    NEXT(PAUSE);
    drive_on_pause_result(&drive, false);
    now = mono_add(now, DRIVE_URGENT_POLL_MS);
    count(1, 0);
    ck_assert_int_eq(drive.pause, PAUSE_DRAINING);
    now = mono_add(now, DRIVE_URGENT_POLL_MS);
    count(0, 0);
    ck_assert_int_eq(drive.pause, PAUSE_DRAINED);
}
END_TEST

START_TEST(adoption_after_a_pause)
{
    drive_on_connection_lost(&drive);
    NEXT(RELOAD);
    NEXT(RESUME);
}
END_TEST

START_TEST(an_unplanned_hold_does_not_poll)
{
    hold(false);
    NEXT(PAUSE);
    count(3, 0);
    NEXT(NONE);
    ck_assert_int_eq(mono_diff(next_call_at, now), DRIVE_IDLE_POLL_MS);
}
END_TEST

START_TEST(a_reconnect_waits_for_logins)
{
    drive.reconnect = true;
    count(3, 0);
    NEXT(RECONNECT);
    NEXT(NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pooler/drive");
    TCase *tests = tcase_create("drive");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, switchover);
    tcase_add_test(tests, logins_delay_a_pause_only_briefly);
    tcase_add_test(tests, a_count_from_before_the_pause_is_ignored);
    tcase_add_test(tests, lost_node);
    tcase_add_test(tests, resume_does_not_overtake_pause);
    tcase_add_test(tests, a_reload_waits_for_logins);
    tcase_add_test(tests, adoption_in_a_pause);
    tcase_add_test(tests, adoption_after_a_pause);
    tcase_add_test(tests, an_unplanned_hold_does_not_poll);
    tcase_add_test(tests, a_reconnect_waits_for_logins);
    tcase_add_test(tests, pool_sizes_need_no_reload_and_delay_no_pause);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
