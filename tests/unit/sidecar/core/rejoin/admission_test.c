#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/repair.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
constexpr lsn_t FORK = VIEW_LSN + 0x100;

/* A stopped standby before the leader's fork, whose WAL has been searched. */
static void searched(void)
{
    view_of_stopped(&view);
    view_fork_leader(&view, FORK);
    view.pg.down.fork_checked = true;
}

static void runs_held(enum admission verdict)
{
    view_of_standby(&view);
    view_fork_leader(&view, FORK);
    view.pg.held = true;
    view.memory.admission = verdict;
    view.memory.admission_fork = FORK;
}

START_TEST(a_search_counts_only_for_its_own_timeline)
{
    searched();
    view.pg.down.ends_by = FORK;
    view.pg.down.searched_for = 2;
    ck_assert(!admission_needs_search(&view));
    view.pg.down.searched_for = 3;
    ck_assert(admission_needs_search(&view));
}
END_TEST

START_TEST(a_failed_search_holds_a_standby_that_has_only_the_history)
{
    searched();
    view.pg.down.later_history = view.dcs.peers[0].timeline;
    ck_assert(admission_holds(&view));
    ck_assert_int_eq(admission_of(&view), ADMISSION_BEHIND);
    view.pg.position = FORK;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DOUBTFUL);
    view.pg.down.on_later_history = true;
    ck_assert(!admission_holds(&view));
}
END_TEST

START_TEST(a_delayed_standby_has_diverged_when_its_wal_is_exhausted)
{
    runs_held(ADMISSION_DELAYED);
    ck_assert_int_eq(admission_of(&view), ADMISSION_DELAYED);
    view.pg.standby.wal_exhausted = true;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DIVERGED);
}
END_TEST

START_TEST(a_verdict_holds_only_for_its_fork)
{
    runs_held(ADMISSION_DOUBTFUL);
    ck_assert_int_eq(admission_of(&view), ADMISSION_DOUBTFUL);
    view.memory.admission_fork++;
    ck_assert_int_eq(admission_of(&view), ADMISSION_UNCHECKED);
    view.memory.admission = ADMISSION_DELAYED;
    ck_assert_int_eq(admission_of(&view), ADMISSION_UNCHECKED);
}
END_TEST

START_TEST(files_stay_in_doubt_if_replay_cannot_bring_them_further)
{
    searched();
    view.pg.held = view.pg.down.ends_early = true;
    view.pg.down.ends_by = view.pg.position = FORK;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DOUBTFUL);
    searched();
    view.pg.down.ends_by = FORK;
    view.pg.held = view.pg.down.files_match = view.pg.down.just_promoted = true;
    ck_assert_int_eq(admission_of(&view), ADMISSION_BEHIND);
    view.pg.start_failures = 1;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DOUBTFUL);
}
END_TEST

START_TEST(a_held_copy_first_becomes_consistent)
{
    runs_held(ADMISSION_DOUBTFUL);
    view.pg.in_backup = true;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DEFERRED);
}
END_TEST

START_TEST(a_standby_leader_judges_a_later_timeline_only_after_the_fork)
{
    runs_held(ADMISSION_UNCHECKED);
    view.dcs.peers[0].member.role = MEMBER_ROLE_STANDBY_LEADER;
    view.pg.timeline = (struct timeline){ 3, 1, { { 1, VIEW_LSN - 100 } } };
    view.dcs.peers[0].member.xlog_location = FORK + 100;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DIVERGED);
    view.dcs.peers[0].member.timeline = 1;
    view.dcs.peers[0].member.xlog_location = VIEW_LSN - 200;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DEFERRED);
}
END_TEST

START_TEST(a_record_past_the_fork_is_remembered_unless_later_wal_exists)
{
    searched();
    view.policy.remote_archive = true;
    view.pg.down.continues_at = FORK;
    view.pg.later_wal = 2;
    admission_update_memory(&view);
    ck_assert_uint_eq(view.memory.record_at, LSN_NONE);
    view.pg.later_wal = 0;
    admission_update_memory(&view);
    ck_assert_uint_eq(view.memory.record_at, FORK);
}
END_TEST

START_TEST(a_pause_holds_a_comparison_until_a_restart_is_requested)
{
    runs_held(ADMISSION_UNCHECKED);
    view.policy.pause = true;
    DECIDES(&view, "stop-uncompared", ACT_WAIT);
    view.requests.restart = true;
    DECIDES(&view, "stop-uncompared", ACT_READ_WAL);
    view.memory.admission = ADMISSION_DELAYED;
    view.pg.standby.wal_exhausted = true;
    DECIDES(&view, "stop-uncompared", ACT_READ_WAL);
}
END_TEST

START_TEST(a_held_standby_that_has_diverged_at_rest_asks_to_leave_sync)
{
    runs_held(ADMISSION_DOUBTFUL);
    ck_assert(!repair_asks_to_leave_sync(&view));
    view.memory.admission = ADMISSION_DIVERGED;
    ck_assert(repair_asks_to_leave_sync(&view));
}
END_TEST

START_TEST(a_fork_in_a_local_history_proves_nothing_about_the_leader)
{
    searched();
    view.pg.down.later_history = view.dcs.peers[0].timeline;
    view.dcs.peers[0].timeline = (struct timeline){ .tli = 2 };
    ck_assert_int_eq(admission_of(&view), ADMISSION_DOUBTFUL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/admission");
    TCase *tests = tcase_create("admission");
    tcase_add_test(tests, a_search_counts_only_for_its_own_timeline);
    tcase_add_test(tests, a_failed_search_holds_a_standby_that_has_only_the_history);
    tcase_add_test(tests, a_delayed_standby_has_diverged_when_its_wal_is_exhausted);
    tcase_add_test(tests, a_verdict_holds_only_for_its_fork);
    tcase_add_test(tests, files_stay_in_doubt_if_replay_cannot_bring_them_further);
    tcase_add_test(tests, a_held_copy_first_becomes_consistent);
    tcase_add_test(tests, a_standby_leader_judges_a_later_timeline_only_after_the_fork);
    tcase_add_test(tests, a_record_past_the_fork_is_remembered_unless_later_wal_exists);
    tcase_add_test(tests, a_pause_holds_a_comparison_until_a_restart_is_requested);
    tcase_add_test(tests, a_held_standby_that_has_diverged_at_rest_asks_to_leave_sync);
    tcase_add_test(tests, a_fork_in_a_local_history_proves_nothing_about_the_leader);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
