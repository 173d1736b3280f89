/* G4: the timeout, and what a member does whose required watchdog does not work. */
#include "sidecar/core/lease/watchdog.h"

#include <check.h>

#include "sidecar/core/machine.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

START_TEST(times)
{
    const struct policy policy = { .ttl_ms = 21000 };
    ck_assert_int_eq(watchdog_timeout_s(&policy, 5), 16);
    ck_assert_int_eq(watchdog_timeout_s(&policy, -1), 10);
    ck_assert_int_eq(watchdog_timeout_s(&(struct policy){ .ttl_ms = 3000 }, 5), 1);
    ck_assert_int_gt(watchdog_slack_ms(&policy), 0);
    ck_assert_int_lt(watchdog_slack_ms(&policy), lease_fence_margin_ms(policy.ttl_ms, false));
}
END_TEST

START_TEST(it_does_not_become_leader)
{
    static struct machine machine = { .view = &view };
    struct member member = { .role = MEMBER_ROLE_REPLICA };
    view_of_leaderless(&view);
    view.guard.watchdog_failed = true;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    machine_fill_member(&machine, &member);
    ck_assert(member.tags.nofailover);

    view_of_nothing(&view);
    view.guard.watchdog_failed = true;
    DECIDES(&view, "watchdog-failed", ACT_WAIT);

    view_of_lost_postmaster(&view);
    view.guard.watchdog_failed = true;
    view.dcs.n_peers = 0;
    DECIDES(&view, "watchdog-failed", ACT_RELEASE);
}
END_TEST

START_TEST(it_still_becomes_a_standby)
{
    view_of_stopped(&view);
    view.guard.watchdog_failed = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.dir = DATA_DIR_EMPTY;
    DECIDES(&view, "clone", ACT_CLONE);
}
END_TEST

START_TEST(a_primary_hands_over_if_it_can)
{
    view_of_leader(&view);
    view.guard.watchdog_failed = true;
    DECIDES(&view, "watchdog-failed", ACT_HANDOVER);
    if (_i == 0)
        view.policy.pause = true;
    else
        view_edit_peer(&view, "b")->member.tags.nofailover = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

static enum await deadline_step(void)
{
    return step_check_condition(&view, &(struct step){ .kind = STEP_GUARD_DEADLINE },
                                &(struct plan_memory){ 0 });
}

START_TEST(a_promotion_waits_until_it_is_armed)
{
    view_of_leader(&view);
    view.guard.watchdog_unarmed = true;
    ck_assert_int_eq(deadline_step(), AWAIT_YES); /* the end of a pause */
    view.pg.in_recovery = true;
    ck_assert_int_eq(deadline_step(), AWAIT_NOT_YET);
    view.guard.watchdog_failed = true;
    ck_assert_int_eq(deadline_step(), AWAIT_FAILED);
    view.guard.tree_alive = false;
    ck_assert_int_eq(deadline_step(), AWAIT_YES); /* the guard arms it with the start */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/watchdog");
    TCase *tests = tcase_create("watchdog");
    tcase_add_test(tests, times);
    tcase_add_test(tests, it_does_not_become_leader);
    tcase_add_test(tests, it_still_becomes_a_standby);
    tcase_add_loop_test(tests, a_primary_hands_over_if_it_can, 0, 2);
    tcase_add_test(tests, a_promotion_waits_until_it_is_armed);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
