#include "sidecar/core/health/reach.h"

#include <string.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct reach_tests tests;

/* Returns the number of tests that were due. */
static int pass(int seconds, bool witness, enum reach result)
{
    int n = 0;
    for (int i = 0; i < seconds; i++) {
        view.now = mono_add(view.now, 1000);
        if (!reach_test_is_due(&tests, &view, witness))
            continue;
        reach_note_result(&tests, tests.conn_url, result);
        n++;
    }
    return n;
}

static void follow_primary(void)
{
    tests = (struct reach_tests){ .last = REACH_UNKNOWN };
    view_of_standby(&view);
    (void)text_copy(view_edit_peer(&view, "b")->member.conn_url, LIMIT_URL, "postgres://b:5432/p");
}

START_TEST(a_standby_tests_only_while_none_streams)
{
    follow_primary();
    ck_assert_int_eq(pass(300, false, REACH_FAILS), 0);
    view.pg.standby.streaming = false;
    ck_assert_int_eq(pass(5, false, REACH_FAILS), 1);
    ck_assert_int_eq(reach_finding(&tests, false), REACH_UNKNOWN);
    pass(5, false, REACH_FAILS);
    ck_assert_int_eq(reach_finding(&tests, false), REACH_FAILS);
    pass(5, false, REACH_CONNECTS);
    ck_assert_int_eq(reach_finding(&tests, false), REACH_CONNECTS);
    pass(10, false, REACH_FAILS);
    if (_i == 0)
        view_add_peer(&view, "c")->member.streaming = true;
    else
        view_edit_peer(&view, "b")->member.state = MEMBER_STOPPING;
    ck_assert_int_eq(pass(30, false, REACH_FAILS), 0);
    ck_assert_int_eq(reach_finding(&tests, false), REACH_UNKNOWN);
}
END_TEST

START_TEST(a_witness_counts_only_if_it_once_had_access)
{
    bool has_access = _i == 1;
    follow_primary();
    view.pg = (struct pg_view){ .state = PG_DOWN };
    struct peer *standby = view_add_peer(&view, "c");
    standby->member.streaming = true;
    ck_assert_int_eq(pass(100, true, has_access ? REACH_CONNECTS : REACH_FAILS),
                     has_access ? 1 : 2);
    ck_assert_int_eq(reach_finding(&tests, true), REACH_UNKNOWN);
    standby->member.streaming = false;
    pass(10, true, REACH_FAILS);
    ck_assert_int_eq(reach_finding(&tests, true), has_access ? REACH_FAILS : REACH_UNKNOWN);
}
END_TEST

static const char *alarm_for(const struct reach_reports *reports)
{
    static struct alarms alarms;
    alarm_clear(&alarms, ALARM_PRIMARY_UNREACHABLE);
    reach_raise_alarm(&alarms, &view, reports);
    return alarms.message[ALARM_PRIMARY_UNREACHABLE];
}

#define HAS(text, words) ck_assert_msg(strstr(text, words) != NULL, "%s", text)

START_TEST(the_alarm_has_the_evidence_and_a_way_out)
{
    view_of_leader(&view);
    struct reach_reports reports = { .witness = "w" };
    ck_assert_str_eq(alarm_for(&reports), "");
    reports.standbys = view_names("b", NULL);
    HAS(alarm_for(&reports), "nor can the witness w");
    HAS(alarm_for(&reports), "To accept a loss");
    view.policy.sync_strict = true;
    HAS(alarm_for(&reports), "\"pgvigilctl stop a\": b has every acknowledged commit");
    view.policy.pause = true;
    HAS(alarm_for(&reports), "--candidate b\", which has every acknowledged commit");
    view.dcs.sync.standbys.n = 0;
    HAS(alarm_for(&reports), "To accept a loss");
    struct member *ahead = &view_add_peer(&view, "c")->member;
    ahead->xlog_location = view_peer(&view, "b")->member.xlog_location + 1;
    HAS(alarm_for(&reports), "--candidate c");
    ahead->tags.nofailover = view_edit_peer(&view, "b")->member.tags.nofailover = true;
    HAS(alarm_for(&reports), "No standby can take over");
    reports.witness[0] = '\0';
    HAS(alarm_for(&reports), "at either end");
    reports.any_connects = true;
    ck_assert_str_eq(alarm_for(&reports), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/reach");
    TCase *all = tcase_create("reach");
    tcase_add_loop_test(all, a_standby_tests_only_while_none_streams, 0, 2);
    tcase_add_loop_test(all, a_witness_counts_only_if_it_once_had_access, 0, 2);
    tcase_add_test(all, the_alarm_has_the_evidence_and_a_way_out);
    suite_add_tcase(suite, all);
    return suite_run(suite);
}
