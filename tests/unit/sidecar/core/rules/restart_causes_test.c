/* A restart that has begun is finished in a pause, and some causes restart only once. The table itself
 * is in election/takeover_test.c. */
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/rules/restart_causes.h"

#include <check.h>

#include "sidecar/core/health/alarms.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static void server_has_stopped(void)
{
    view.guard.tree_alive = view.pg.standby.streaming = false;
    view.pg.state = PG_DOWN;
    view.pg.down.clean_stop = true;
    view.pg.down.unmanaged = FACT_FALSE;
    restart_cause_update_memory(&view, ACT_WAIT);
    view_update_pause(&view);
    pause_note_plan_success(&view, ACT_STOP_UNMANAGED);
}

static void plan_ends(enum action action, enum run_outcome outcome)
{
    restart_cause_note_plan_end(&view, &(struct ended){ .action = action, .plan = outcome });
}

static const enum action stops[] = { ACT_RESTART, ACT_BYPASS_ARCHIVE, ACT_RECLONE };

START_TEST(a_paused_member_starts_the_server_that_it_has_stopped)
{
    view_of_standby(&view);
    view.policy.pause = true;
    restart_cause_note_plan_begin(&view, stops[_i]);
    restart_cause_update_memory(&view, stops[_i]);
    plan_ends(stops[_i], OUTCOME_INTERRUPTED);
    server_has_stopped();
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    ck_assert(!view.requests.restart);
    plan_ends(ACT_START_STANDBY, OUTCOME_FAILED);
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

enum end { NEVER_STOPPED, WAS_DOWN, STOPPED_BY_ADMINISTRATOR, EMPTIED, HELD, WAS_PRIMARY, N_ENDS };

START_TEST(it_starts_and_repairs_nothing_else)
{
    view_of_standby(&view);
    view.policy.pause = true;
    if (_i == WAS_DOWN)
        server_has_stopped();
    restart_cause_note_plan_begin(&view, ACT_RECLONE);
    if (_i == NEVER_STOPPED)
        restart_cause_update_memory(&view, ACT_WAIT);
    view.policy.stopped = _i == STOPPED_BY_ADMINISTRATOR;
    view.pg.dir = _i == EMPTIED ? DATA_DIR_EMPTY : DATA_DIR_VALID;
    view.pg.held = _i == HELD;
    view.pg.down.was_primary = _i == WAS_PRIMARY;
    server_has_stopped();
    view.pg.down.clean_stop = _i != WAS_PRIMARY;
    view.policy.stopped = false;
    DECIDES(&view, "pause", ACT_WAIT);
    view.dcs.leader_exists = false;
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

START_TEST(only_a_restart_that_has_stopped_the_server_counts)
{
    view_of_standby(&view);
    view.memory.promotion.given_up = 2;
    ck_assert_ptr_nonnull(restart_cause_before_leading(&view));
    restart_cause_note_plan_begin(&view, ACT_RESTART);
    plan_ends(ACT_RESTART, OUTCOME_INTERRUPTED);
    restart_cause_update_memory(&view, ACT_WAIT);
    ck_assert_ptr_nonnull(restart_cause(&view));
    restart_cause_note_plan_begin(&view, ACT_RESTART);
    plan_ends(ACT_RESTART, OUTCOME_COMPLETED);
    restart_cause_update_memory(&view, ACT_WAIT);
    ck_assert_ptr_null(restart_cause(&view));
}
END_TEST

START_TEST(the_reason_and_the_alarm_give_the_same_remedy)
{
    static struct alarms alarms;
    view_of_standby(&view);
    view.policy.pause = view.pg.standby.needs_higher_limits = true;
    view.pg.standby.replay_wait = REPLAY_PAUSED;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "\"pgvigilctl restart a\"");
    alarms_from_view(&alarms, &view, &decision);
    ck_assert_str_eq(alarms.message[ALARM_REPLAY_STALLED], decision.reason);
    view.requests.restart = true;
    DECIDES(&view, "restart", ACT_RESTART);
}
END_TEST

START_TEST(a_restart_that_the_rules_will_make_is_not_asked_for)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view.pg.standby.needs_higher_limits = true;
    restart_cause_explain_wait(&view, &decision);
    ck_assert(!decision.needs_restart);
    view.policy.pause = true;
    restart_cause_explain_wait(&view, &decision);
    ck_assert(decision.needs_restart);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/restart_causes");
    TCase *tests = tcase_create("restarts");
    tcase_add_loop_test(tests, a_paused_member_starts_the_server_that_it_has_stopped, 0,
                        sizeof(stops) / sizeof(stops[0]));
    tcase_add_loop_test(tests, it_starts_and_repairs_nothing_else, 0, N_ENDS);
    tcase_add_test(tests, only_a_restart_that_has_stopped_the_server_counts);
    tcase_add_test(tests, the_reason_and_the_alarm_give_the_same_remedy);
    tcase_add_test(tests, a_restart_that_the_rules_will_make_is_not_asked_for);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
