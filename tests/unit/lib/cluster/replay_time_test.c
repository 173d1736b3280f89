#include "cluster/replay_time.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct replay_meter meter;
static struct replay_sample sample;

static void set_up(void)
{
    meter = (struct replay_meter){ .n_samples = 0 };
    sample = (struct replay_sample){ { 1000 }, 1000, 1000 };
}

static int64_t after(int64_t ms, lsn_t received, lsn_t replayed)
{
    sample.at.ms += ms;
    sample.received += received;
    sample.replayed += replayed;
    return replay_meter_add(&meter, sample);
}

START_TEST(a_backlog_is_divided_by_the_recent_speed)
{
    ck_assert_int_eq(after(1000, 21000, 1000), 0); /* no speed is known yet */
    for (int s = 19; s >= 10; s--)
        ck_assert_int_eq(after(1000, 0, 1000), s * 1000);
    ck_assert_int_eq(after(30, 5000, 0), 10000); /* too soon for a sample */
    for (int s = 0; s < REPLAY_SAMPLES; s++)
        (void)after(1000, 3000, 3000);
    ck_assert_int_eq(after(1000, 3000, 3000), 5000);
    ck_assert_int_eq(after(30, 0, 15000), 0);
}
END_TEST

START_TEST(page_images_after_a_checkpoint_are_not_overrated)
{
    for (int s = 0; s < 200; s++)
        (void)after(1000, 2000, 1000);
    ck_assert_int_eq(meter.estimate_ms, 200000);
    ck_assert_int_eq(after(1000, 100 << 20, 1000), 201000);
}
END_TEST

START_TEST(a_standby_that_keeps_up_reports_nothing)
{
    (void)after(1000, 1 << 20, 0);
    for (int s = 0; s < 20; s++)
        ck_assert_int_eq(after(1000, 50 << 20, 50 << 20), 0);
}
END_TEST

START_TEST(idle_time_before_a_burst_is_not_taken_for_slowness)
{
    (void)after(1000, 100, 0);
    ck_assert_int_eq(after(1000, 100 << 20, 200), 1000);
    ck_assert_int_eq(after(1000, 0, 80 << 20), 249);
}
END_TEST

START_TEST(without_progress_the_time_is_unknown)
{
    (void)after(1000, 100000, 0);
    ck_assert_int_eq(after(1000, 0, 1000), 99000);
    for (int s = 0; s < REPLAY_SAMPLES; s++)
        (void)after(1000, 0, 0);
    ck_assert_int_eq(meter.estimate_ms, 0);
    ck_assert_int_eq(after(1000, (lsn_t)1 << 62, 1), 86400000);
    sample.replayed = LSN_NONE;
    ck_assert_int_eq(after(1000, 0, 0), 0);
}
END_TEST

static void report(struct replay_trend *trend, int64_t replay_ms, lsn_t bytes, int64_t at_ms)
{
    const struct member member = { .replay_ms = replay_ms,
                                   .replay_lsn = 100,
                                   .receive_lsn = 100 + bytes };
    replay_trend_update(trend, &member, (struct mono){ at_ms });
}

START_TEST(a_smaller_backlog_extends_a_wait_despite_a_noisy_estimate)
{
    struct replay_trend trend = { .lowest_ms = 0 };
    report(&trend, 60000, 500, 1000);
    report(&trend, 90000, 490, 2000);
    report(&trend, 90000, 495, 3000);
    report(&trend, 0, 1, 4000);
    ck_assert_int_eq(trend.fell_at.ms, 2000);
    ck_assert_int_eq(trend.lowest_ms, 60000);
}
END_TEST

START_TEST(only_a_new_low_extends_a_wait)
{
    struct replay_trend trend = { .lowest_ms = 0 };
    ck_assert(replay_trend_is_falling(&trend, (struct mono){ 90000 }, REPLAY_PATIENCE_MS));
    report(&trend, 9000, 500, 1000);
    report(&trend, 8000, 500, 2000);
    report(&trend, 9000, 500, 3000);
    report(&trend, 8000, 500, 4000);
    ck_assert(replay_trend_is_falling(&trend, (struct mono){ 1999 + REPLAY_PATIENCE_MS },
                                      REPLAY_PATIENCE_MS));
    ck_assert(!replay_trend_is_falling(&trend, (struct mono){ 2000 + REPLAY_PATIENCE_MS },
                                       REPLAY_PATIENCE_MS));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replay_time");
    TCase *tests = tcase_create("replay_time");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_backlog_is_divided_by_the_recent_speed);
    tcase_add_test(tests, page_images_after_a_checkpoint_are_not_overrated);
    tcase_add_test(tests, a_standby_that_keeps_up_reports_nothing);
    tcase_add_test(tests, idle_time_before_a_burst_is_not_taken_for_slowness);
    tcase_add_test(tests, without_progress_the_time_is_unknown);
    tcase_add_test(tests, a_smaller_backlog_extends_a_wait_despite_a_noisy_estimate);
    tcase_add_test(tests, only_a_new_low_extends_a_wait);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
