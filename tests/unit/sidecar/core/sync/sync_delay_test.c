#include "sidecar/core/sync/sync_delay.h"

#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct sync_delay delay;
static struct alarms alarms;
static int64_t lag_ms[LIMIT_MEMBERS];

static void setup(void)
{
    view_of_leader(&view);
    view.pg.primary.waiters = 1;
    lag_ms[0] = 1500;
}

static void add_sound_standby(void)
{
    view_add_peer(&view, "c")->member.streaming = true;
    view_add_walsender(&view, "c")->sync = false;
    lag_ms[1] = 2;
}

/* Each second, the primary writes `bytes`, and b is `backlog` behind. Returns the alarm. */
static const char *pass(int seconds, lsn_t bytes, lsn_t backlog)
{
    for (int i = 0; i < seconds; i++) {
        view.now = mono_add(view.now, 1000);
        view.pg.position += bytes;
        for (size_t at = 0; at < view.pg.n_walsenders; at++)
            view.pg.walsenders[at].flush = view.pg.position - (at == 0 ? backlog : 0);
        sync_delay_update(&delay, &view, lag_ms, &alarms);
    }
    return alarms.message[ALARM_SYNC_SLOW];
}

#define HAS(text, words) ck_assert_msg(strstr(text, words) != NULL, "%s", text)

START_TEST(a_slow_standby_is_named_with_the_command_that_fits)
{
    ck_assert_str_eq(pass(10, 1000, 500), "");
    const char *alarm = pass(10, 1000, 500);
    HAS(alarm, "standby b delays every commit: it needs 1500 ms");
    HAS(alarm, "with one copy fewer, run \"pgvigilctl stop b\"");
    view.policy.sync_strict = true;
    ck_assert_ptr_null(strstr(pass(1, 1000, 500), "pgvigilctl"));
    view.dcs.sync.standbys = view_names("b", "d");
    HAS(pass(1, 1000, 500), "with one copy fewer");
    add_sound_standby();
    pass(1, 1000, 500);
    HAS(alarm, "To let c replace it, run \"pgvigilctl stop b\"");
    lag_ms[0] = 3;
    ck_assert_str_eq(pass(1, 1000, 500), "");
}
END_TEST

START_TEST(it_outlasts_a_pause_between_commits_but_not_the_standby)
{
    pass(20, 1000, 500);
    view.pg.primary.waiters = 0;
    lag_ms[0] = 0;
    ck_assert_str_ne(pass(30, 0, 0), "");
    view.pg.walsenders[0].sync = _i == 0;
    ck_assert_str_eq(pass(_i == 0 ? 30 : 1, 0, 0), "");
}
END_TEST

enum harmless { BULK_LOAD, DISTANT_ZONE, STANDS_STILL, NOBODY_WAITS, HICCUPS, OUTVOTED, HARMLESS };

START_TEST(other_lag_raises_nothing)
{
    lsn_t bytes = _i == BULK_LOAD ? 50 << 20 : _i == STANDS_STILL ? 0 : 1000;
    view.pg.primary.waiters = _i != NOBODY_WAITS;
    if (_i == OUTVOTED) {
        add_sound_standby();
        view.pg.walsenders[1].sync = true;
        view.pg.primary.sync_names_list = view_names("b", "c");
        view.pg.primary.sync_names_any = 1;
    }
    for (int second = 0; second < 120; second++) {
        lag_ms[0] = _i == DISTANT_ZONE ? 300 : _i == HICCUPS && second % 10 == 0 ? 2 : 1500;
        ck_assert_str_eq(pass(1, bytes, _i == BULK_LOAD ? bytes : 500), "");
    }
}
END_TEST

/* The alarm after b has been slow for long, with these lags of b and c. */
static const char *advice_with(int64_t b_ms, int64_t c_ms)
{
    const int64_t lags[LIMIT_MEMBERS] = { b_ms, c_ms };
    view.pg.primary.waiters = 1;
    delay = (struct sync_delay){
        .name = "b", .since = mono_add(view.now, -60000), .seen_at = view.now, .flushes = 4
    };
    sync_delay_update(&delay, &view, lags, &alarms);
    return alarms.message[ALARM_SYNC_SLOW];
}

START_TEST(only_a_member_that_reports_a_position_is_slow)
{
    view_of_leader(&view);
    ck_assert_ptr_nonnull(strstr(advice_with(900, 0), "standby b"));
    view.pg.walsenders[0].flush = LSN_NONE;
    ck_assert_str_eq(advice_with(900, 0), "");
    view_of_leader(&view);
    view.dcs.n_peers = 0;
    ck_assert_str_eq(advice_with(900, 0), "");
}
END_TEST

START_TEST(of_two_slow_standbys_the_known_one_stays_named)
{
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    ck_assert_ptr_nonnull(strstr(advice_with(900, 900), "standby b"));
    text_copy(view.pg.walsenders[0].name, sizeof(view.pg.walsenders[0].name), "c");
    text_copy(view.pg.walsenders[1].name, sizeof(view.pg.walsenders[1].name), "b");
    ck_assert_ptr_nonnull(strstr(advice_with(900, 900), "standby b"));
}
END_TEST

START_TEST(only_a_fast_member_that_may_join_is_a_replacement)
{
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c")->sync = false;
    ck_assert_ptr_nonnull(strstr(advice_with(900, 0), "let c replace"));
    ck_assert_ptr_null(strstr(advice_with(900, 900), "let c replace"));
    view.policy.sync_on = false;
    ck_assert_ptr_nonnull(strstr(advice_with(900, 0), "Do not stop it"));
    view.policy.sync_on = view.dcs.peers[1].member.tags.nosync = true;
    ck_assert_ptr_null(strstr(advice_with(900, 0), "let c replace"));
    view.dcs.n_peers = 1;
    ck_assert_ptr_null(strstr(advice_with(900, 0), "let c replace"));
}
END_TEST

START_TEST(a_standby_reports_no_slow_commits)
{
    view_of_leader(&view);
    view.pg.in_recovery = true;
    ck_assert_str_eq(advice_with(900, 0), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/sync_delay");
    TCase *tests = tcase_create("delay");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_slow_standby_is_named_with_the_command_that_fits);
    tcase_add_loop_test(tests, it_outlasts_a_pause_between_commits_but_not_the_standby, 0, 2);
    tcase_add_loop_test(tests, other_lag_raises_nothing, 0, HARMLESS);
    tcase_add_test(tests, only_a_member_that_reports_a_position_is_slow);
    tcase_add_test(tests, of_two_slow_standbys_the_known_one_stays_named);
    tcase_add_test(tests, only_a_fast_member_that_may_join_is_a_replacement);
    tcase_add_test(tests, a_standby_reports_no_slow_commits);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
