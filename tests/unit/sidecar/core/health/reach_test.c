#include "sidecar/core/health/reach.h"

#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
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

static bool doubts_primary(void)
{
    (void)reach_test_is_due(&tests, &view, false);
    return tests.doubts;
}

static const char *advice_for(const struct reach_reports *reports)
{
    static struct alarms raised;
    alarm_clear(&raised, ALARM_PRIMARY_UNREACHABLE);
    reach_raise_alarm(&raised, &view, reports);
    return raised.message[ALARM_PRIMARY_UNREACHABLE];
}

START_TEST(only_a_direct_stream_of_a_live_member_removes_the_doubt)
{
    view_of_standby(&view);
    ck_assert(!doubts_primary());
    text_copy(view.pg.standby.upstream, sizeof(view.pg.standby.upstream), "c");
    ck_assert(doubts_primary());
    view_add_peer(&view, "c")->member.streaming = true;
    ck_assert(!doubts_primary());
    view.dcs.peers[1].has_key = false;
    ck_assert(doubts_primary());
    view.dcs.peers[1].has_key = true;
    text_copy(view.dcs.peers[1].member.tags.replicatefrom,
              sizeof(view.dcs.peers[1].member.tags.replicatefrom), "a");
    ck_assert(doubts_primary());
}
END_TEST

START_TEST(only_a_live_primary_is_tested)
{
    view_of_stopped(&view);
    ck_assert(doubts_primary());
    view.dcs.peers[0].member.role = MEMBER_ROLE_STANDBY_LEADER;
    ck_assert(!doubts_primary());
    view_of_stopped(&view);
    view.dcs.peers[0].has_key = false;
    ck_assert(!doubts_primary());
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    ck_assert(!doubts_primary());
}
END_TEST

START_TEST(a_result_for_another_address_is_dropped)
{
    tests = (struct reach_tests){ .conn_url = "postgres://b" };
    reach_note_result(&tests, "postgres://c", REACH_FAILS);
    ck_assert_int_eq(tests.last, REACH_UNKNOWN);
}
END_TEST

START_TEST(only_the_running_leader_reports_that_it_is_unreachable)
{
    const struct reach_reports reports = { .standbys = view_names("b", "c") };
    view_of_leader(&view);
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "b and other standbys"));
    view.pg.state = PG_STARTING;
    ck_assert_str_eq(advice_for(&reports), "");
    view_of_leader(&view);
    view.dcs.leader_exists = false;
    ck_assert_str_eq(advice_for(&reports), "");
    view_of_standby(&view);
    ck_assert_str_eq(advice_for(&reports), "");
}
END_TEST

START_TEST(no_successor_is_named_that_could_not_take_over)
{
    const struct reach_reports reports = { .standbys = view_names("b", NULL) };
    view_of_leader(&view);
    view.policy.sync_strict = true;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "b has every"));
    view.dcs.sync.quorum = 1;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "accept a loss"));
    view.dcs.sync.quorum = 0;
    view.dcs.peers[0].member.tags.nofailover = true;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "No standby"));
    view.dcs.peers[0].member.tags.nofailover = false;
    view.dcs.peers[0].member.state = MEMBER_STOPPED;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "No standby"));
    view.dcs.peers[0].has_key = false;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "No standby"));
    view.dcs.n_peers = 0;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "No standby"));
}
END_TEST

START_TEST(the_standby_with_most_wal_is_named)
{
    const struct reach_reports reports = { .standbys = view_names("b", NULL) };
    view_of_leader(&view);
    view_add_peer(&view, "c")->member.xlog_location = VIEW_LSN;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "--candidate c"));
    view.dcs.peers[0].member.xlog_location = VIEW_LSN + 1;
    ck_assert_ptr_nonnull(strstr(advice_for(&reports), "--candidate b"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/reach");
    TCase *all = tcase_create("reach");
    tcase_add_loop_test(all, a_standby_tests_only_while_none_streams, 0, 2);
    tcase_add_loop_test(all, a_witness_counts_only_if_it_once_had_access, 0, 2);
    tcase_add_test(all, the_alarm_has_the_evidence_and_a_way_out);
    tcase_add_test(all, only_a_direct_stream_of_a_live_member_removes_the_doubt);
    tcase_add_test(all, only_a_live_primary_is_tested);
    tcase_add_test(all, a_result_for_another_address_is_dropped);
    tcase_add_test(all, only_the_running_leader_reports_that_it_is_unreachable);
    tcase_add_test(all, no_successor_is_named_that_could_not_take_over);
    tcase_add_test(all, the_standby_with_most_wal_is_named);
    suite_add_tcase(suite, all);
    return suite_run(suite);
}
