/* Replica methods with no_leader. */
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* An empty member of an initialized cluster without a leader. */
static void view_of_orphan(struct view *view)
{
    view_of_nothing(view);
    view->policy.clone_without_leader = true;
    view->dcs.initialize_create_revision = view->dcs.config_mod_revision = 3;
    view->dcs.initialize = 42;
}

START_TEST(clones_from_nobody)
{
    struct view view;
    view_of_orphan(&view);
    struct decision decision = DECIDES(&view, "clone", ACT_CLONE);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert_int_eq(plan.steps[0].kind, STEP_WRITE_DATA_ID);
    ck_assert_int_eq(plan.steps[1].kind, STEP_BASE_BACKUP);
    ck_assert_str_eq(plan.steps[1].name, "");
    view.policy.clone_without_leader = false;
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

START_TEST(leaves_data_and_a_pause_alone)
{
    struct view view;
    view_of_orphan(&view);
    view.policy.pause = view.requests.restart = true;
    ck_assert_int_ne(decide(&view).action, ACT_CLONE);
    view_of_orphan(&view);
    view.pg.dir = DATA_DIR_VALID;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

START_TEST(waits_for_a_bootstrap)
{
    struct view view;
    view_of_orphan(&view);
    view.dcs.config_mod_revision = 0;
    view.policy.may_bootstrap = false;
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view.dcs.config_mod_revision = 3;
    view.dcs.initialize = 0;
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view.dcs.initialize_create_revision = 0;
    DECIDES(&view, "clone", ACT_CLONE);
    view.policy.may_bootstrap = true;
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

/* S2: a backup would take the place of a member that has every commit. */
START_TEST(not_while_sync_names_it)
{
    struct view view, standby;
    view_of_orphan(&view);
    view_of_standby(&standby);
    view.dcs.sync = standby.dcs.sync;
    DECIDES(&view, "clone", ACT_WAIT);
}
END_TEST

START_TEST(does_not_lead_outside_failsafe)
{
    struct view view;
    view_of_leaderless(&view);
    view.policy.clone_without_leader = true;
    view.dcs.failsafe = view_names("b", NULL);
    view.pg.followed = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.followed = false; /* as a new sidecar finds it, too */
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.dcs.failsafe = view_names("a", "b");
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.failsafe = (struct names){ .n = 0 };
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.failsafe = view_names("b", NULL);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/no_leader");
    TCase *tests = tcase_create("rules");
    tcase_add_test(tests, clones_from_nobody);
    tcase_add_test(tests, leaves_data_and_a_pause_alone);
    tcase_add_test(tests, waits_for_a_bootstrap);
    tcase_add_test(tests, not_while_sync_names_it);
    tcase_add_test(tests, does_not_lead_outside_failsafe);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
