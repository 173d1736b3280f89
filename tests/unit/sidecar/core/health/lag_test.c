#include "sidecar/core/health/lag.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { BYTES_PER_MS = 50000 };

static struct view view;
static struct lag lag;

static void setup(void)
{
    view_of_standby(&view);
    view.dcs.optime = (lsn_t)1 << 40;
    lag = (struct lag){ .n = 0 };
}

/* One cycle after `ms` of a bulk load, with replay `behind_ms` behind. */
static bool lags_after(int64_t ms, int64_t behind_ms)
{
    view.now = mono_add(view.now, ms);
    view.dcs.optime += (lsn_t)ms * BYTES_PER_MS;
    view.pg.standby.replayed = view.dcs.optime - (lsn_t)behind_ms * BYTES_PER_MS;
    lag_note_primary(&lag, &view, LSN_NONE);
    return lag_is_sustained(&lag, &view);
}

START_TEST(only_lag_of_five_seconds_counts_whatever_the_pace_of_the_cycles)
{
    int64_t cycle_ms = (int64_t[]){ 20, 333, 1000 }[_i];
    for (int64_t ms = 0; ms < 20000; ms += cycle_ms)
        ck_assert(!lags_after(cycle_ms, ms < 4900 ? ms : 4900));
    ck_assert(lags_after(cycle_ms, 6100));
    ck_assert(!lags_after(cycle_ms, 60));
}
END_TEST

START_TEST(a_new_sidecar_takes_no_lagging_standby_for_current)
{
    ck_assert(lags_after(1000, 60000));
    ck_assert_uint_eq(lag_primary_position(&lag, &view, LAG_BRIEF_MS), view.dcs.optime);
}
END_TEST

START_TEST(the_upstream_s_position_counts_without_etcd)
{
    view.pg.standby.replayed = view.dcs.optime;
    lag_note_primary(&lag, &view, view.dcs.optime + (lsn_t)view.policy.max_lag_on_failover + 1);
    ck_assert(lag_is_sustained(&lag, &view));
}
END_TEST

START_TEST(no_lag_is_known_without_the_primarys_position)
{
    struct lag empty = { .n = 0 };
    view_of_standby(&view);
    view.dcs.optime = LSN_NONE;
    lag_note_primary(&empty, &view, LSN_NONE);
    ck_assert_uint_eq(empty.n, 0);
    ck_assert_uint_eq(lag_primary_position(&empty, &view, 0), LSN_NONE);
}
END_TEST

START_TEST(only_a_running_follower_lags)
{
    const struct lag far = { 1, { { { 1 }, VIEW_LSN } } };
    view_of_standby(&view);
    ck_assert(lag_is_sustained(&far, &view));
    view_of_stopped(&view);
    ck_assert(!lag_is_sustained(&far, &view));
    view_of_leader(&view);
    ck_assert(!lag_is_sustained(&far, &view));
    view_of_site_leader(&view);
    ck_assert(!lag_is_sustained(&far, &view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/lag");
    TCase *tests = tcase_create("lag");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_loop_test(tests, only_lag_of_five_seconds_counts_whatever_the_pace_of_the_cycles, 0,
                        3);
    tcase_add_test(tests, a_new_sidecar_takes_no_lagging_standby_for_current);
    tcase_add_test(tests, the_upstream_s_position_counts_without_etcd);
    tcase_add_test(tests, no_lag_is_known_without_the_primarys_position);
    tcase_add_test(tests, only_a_running_follower_lags);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
