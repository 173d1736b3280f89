#include "sidecar/core/remote/archive_start.h"

#include "sidecar/core/remote/remote.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { FORK = VIEW_LSN + 0x1000 };

static struct view view;

static void setup(void)
{
    view_of_stopped(&view);
    view.policy.standby_cluster = view.policy.remote_archive = true;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = view.dcs.leader_exists = false;
    view.dcs.leader[0] = '\0';
}

static void find_successor(void)
{
    view.memory.archive_asked = true;
    view.pg.down.later_history = (struct timeline){ 2, 1, { { 1, FORK } } };
}

static void assert_starts_unheld(void)
{
    const struct decision decision = DECIDES(&view, "start-standby", ACT_START_STANDBY);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert(plan.n == 1 && plan.steps[0].defers_archive && !plan.steps[0].holds);
}

static void assert_rejects_successor(void)
{
    const struct decision decision = DECIDES(&view, "archive-histories", ACT_READ_WAL);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert(plan.steps[0].kind == STEP_REJECT_HISTORY && plan.steps[0].timeline == 2);
}

START_TEST(asks_once_and_starts_whatever_the_answer)
{
    PLANS(&view, ACT_READ_WAL, "fetch timeline histories?");
    view.memory.archive_asked = true;
    assert_starts_unheld();
}
END_TEST

START_TEST(only_a_member_that_can_follow_the_archive_asks)
{
    view.pg.held = true;
    ck_assert(!archive_start_asks(&view));
    setup();
    view.pg.system_id++;
    ck_assert(!archive_start_asks(&view));
    setup();
    view.policy.remote_archive = false;
    ck_assert(!archive_start_asks(&view));
    view_of_stopped(&view);
    view.policy.standby_cluster = view.policy.remote_archive = true;
    ck_assert(!archive_start_asks(&view));
}
END_TEST

START_TEST(aims_at_a_successor_that_contains_its_wal)
{
    find_successor();
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    view.pg.down.fork_checked = true;
    view.pg.down.ends_by = FORK;
    assert_starts_unheld();
}
END_TEST

START_TEST(rejects_one_that_may_not)
{
    find_successor();
    view.pg.down.fork_checked = true; /* and has failed */
    assert_rejects_successor();
    view.pg.down.continues_at = FORK;
    assert_rejects_successor();
    setup();
    find_successor();
    view.pg.position = FORK + 8;
    assert_rejects_successor();
    view.pg.down.on_later_history = true;
    ck_assert_uint_eq(archive_start_rejects(&view), 0);
}
END_TEST

START_TEST(rejects_a_dismissed_one)
{
    find_successor();
    branch_marks_put(&view.dcs.branches, (struct branch_mark){ 2, FORK, FORK, true });
    assert_rejects_successor();
}
END_TEST

START_TEST(a_leader_on_that_timeline_still_holds_a_diverged_member)
{
    view_of_stopped(&view);
    view.policy.standby_cluster = view.policy.remote_archive = true;
    find_successor();
    view.pg.position = FORK + 8;
    struct peer *leader = view_edit_peer(&view, "b");
    leader->member.role = MEMBER_ROLE_STANDBY_LEADER;
    ck_assert_uint_eq(archive_start_rejects(&view), 2);
    leader->timeline = view.pg.down.later_history;
    leader->member.timeline = 2;
    ck_assert_uint_eq(archive_start_rejects(&view), 0);
}
END_TEST

START_TEST(the_archive_is_asked_for_any_copy_that_starts_as_a_standby)
{
    view_of_stopped(&view);
    view.policy.standby_cluster = view.policy.remote_archive = true;
    view.dcs.leader_exists = false;
    view.dcs.initialize = 0;
    ck_assert(archive_start_asks(&view));
    view.pg.down.was_primary = true;
    ck_assert(!archive_start_asks(&view));
    view.pg.in_backup = true;
    ck_assert(archive_start_asks(&view));
    view.pg.down.rewinding = true;
    ck_assert(!archive_start_asks(&view));
}
END_TEST

START_TEST(a_backup_bars_only_a_related_history_that_lacks_it)
{
    static const struct branch_marks none;
    const struct timeline first = { .tli = 1 }, second = { 2, 1, { { 1, 100 } } },
                          unrelated = { 9, 1, { { 8, 100 } } };
    ck_assert(archive_start_bars(&none, &second, &first, 101));
    ck_assert(!archive_start_bars(&none, &second, &first, 100));
    ck_assert(!archive_start_bars(&none, &unrelated, &first, 101));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("archive_start");
    TCase *tests = tcase_create("archive_start");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, asks_once_and_starts_whatever_the_answer);
    tcase_add_test(tests, only_a_member_that_can_follow_the_archive_asks);
    tcase_add_test(tests, aims_at_a_successor_that_contains_its_wal);
    tcase_add_test(tests, rejects_one_that_may_not);
    tcase_add_test(tests, rejects_a_dismissed_one);
    tcase_add_test(tests, a_leader_on_that_timeline_still_holds_a_diverged_member);
    tcase_add_test(tests, the_archive_is_asked_for_any_copy_that_starts_as_a_standby);
    tcase_add_test(tests, a_backup_bars_only_a_related_history_that_lacks_it);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
