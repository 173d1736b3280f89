#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/health/damage.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

START_TEST(failing_logins_are_an_occasion_to_search)
{
    struct view view;
    view_of_leader(&view);
    const uint32_t usual = damage_occasions(&view);
    view.pg.stall.one_database = true;
    const uint32_t failing = damage_occasions(&view);
    ck_assert(failing != usual);
    view.pg.stall = (struct stall_facts){ .login_since = view.now };
    ck_assert_uint_eq(damage_occasions(&view), failing);
}
END_TEST

START_TEST(the_leaders_findings_are_kept_while_it_searches_again)
{
    struct view view;
    char lost[LIMIT_REASON] = "(1) a file";
    view_of_standby(&view);
    view.dcs.peers[0].member.checking = true;
    ck_assert(!damage_remember_leader(&view, lost));
    ck_assert_str_eq(lost, "(1) a file");
    text_copy(view.dcs.peers[0].member.unsearched, sizeof(view.dcs.peers[0].member.unsearched),
              "database shop");
    ck_assert(damage_remember_leader(&view, lost));
    ck_assert_str_eq(lost, "");
}
END_TEST

START_TEST(a_demanded_search_is_published_before_it_begins)
{
    struct view view;
    struct member member = { .checking = false };
    view_of_leader(&view);
    view.pg.search_demanded = true;
    damage_fill_member(&view, &member);
    ck_assert(member.checking);
}
END_TEST

START_TEST(a_stuck_search_is_reported_with_its_place_if_known)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped(&view);
    view.memory.search_stuck = true;
    text_copy(view.dcs.peers[0].member.unsearched, sizeof(view.dcs.peers[0].member.unsearched),
              "database shop");
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_TRANSFER_STALLED), "database shop"));
    view.dcs.n_peers = 0;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_TRANSFER_STALLED), "its databases"));
}
END_TEST

START_TEST(only_usable_data_is_offered_in_place_of_a_damaged_leader)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped(&view);
    decision.source_damaged = true;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_DATA_DAMAGED), "failover --candidate a"));
    view.pg.dir = DATA_DIR_BROKEN;
    ck_assert_ptr_null(strstr(view_alarm(&view, &decision, ALARM_DATA_DAMAGED), "failover"));
    view.pg.dir = DATA_DIR_VALID;
    view.dcs.upgrade.predecessor = view.pg.system_id;
    ck_assert_ptr_null(strstr(view_alarm(&view, &decision, ALARM_DATA_DAMAGED), "failover"));
}
END_TEST

START_TEST(a_damaged_leader_is_repaired_before_it_is_copied)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    text_copy(view.pg.damage, sizeof(view.pg.damage), "a file is lost");
    ck_assert_ptr_null(
        strstr(view_alarm(&view, &decision, ALARM_DATA_DAMAGED), "Repair the leader"));
    view.dcs.peers[0].member.damaged = true;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_DATA_DAMAGED), "Repair the leader"));
}
END_TEST

START_TEST(a_leader_answers_the_latest_copy)
{
    struct view view;
    struct member member = { .checked = 0 };
    view_of_leader(&view);
    view.dcs.peers[0].data_id_revision = 7;
    damage_fill_member(&view, &member);
    ck_assert_int_eq(member.checked, 8);
}
END_TEST

START_TEST(a_leaders_findings_are_taken_over_when_it_has_some_or_is_done)
{
    struct view view;
    char lost[LIMIT_REASON] = "(1) a file";
    view_of_standby(&view);
    ck_assert(damage_remember_leader(&view, lost));
    ck_assert_str_eq(lost, "");
    view.dcs.peers[0].member.checking = view.dcs.peers[0].member.damaged = true;
    text_copy(view.dcs.peers[0].member.lost, sizeof(view.dcs.peers[0].member.lost), "(2) a file");
    ck_assert(damage_remember_leader(&view, lost));
    ck_assert_str_eq(lost, "(2) a file");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/damage");
    TCase *tests = tcase_create("damage");
    tcase_add_test(tests, failing_logins_are_an_occasion_to_search);
    tcase_add_test(tests, the_leaders_findings_are_kept_while_it_searches_again);
    tcase_add_test(tests, a_demanded_search_is_published_before_it_begins);
    tcase_add_test(tests, a_stuck_search_is_reported_with_its_place_if_known);
    tcase_add_test(tests, only_usable_data_is_offered_in_place_of_a_damaged_leader);
    tcase_add_test(tests, a_damaged_leader_is_repaired_before_it_is_copied);
    tcase_add_test(tests, a_leader_answers_the_latest_copy);
    tcase_add_test(tests, a_leaders_findings_are_taken_over_when_it_has_some_or_is_done);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
