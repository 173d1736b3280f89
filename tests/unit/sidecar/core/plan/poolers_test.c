/* The roster of poolers, the step that waits for them, and what they are told. */
#include "sidecar/core/plan/poolers.h"

#include <check.h>
#include <stdio.h>

#include "sidecar/core/preempt.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const struct mono now = { VIEW_NOW_MS };
static struct pooler_roster roster;
static struct view view;
static struct run run;

static void set_up(void)
{
    roster.n = 0;
    run = (struct run){ .running = false };
    view_of_leader(&view);
    view.policy.pooler_pause_ms = 2000;
}

START_TEST(a_pause_needs_every_registered_pooler)
{
    ck_assert(poolers_register(&roster, "p", 7, now));
    ck_assert(poolers_register(&roster, "q", 6, now));
    ck_assert(poolers_register(&roster, "r", 7, now));
    ck_assert_int_eq(poolers_expire_and_summarize(&roster, now).paused, 0);
    ck_assert(poolers_register(&roster, "q", 7, now));
    ck_assert(poolers_register(&roster, "q", 0, now)); /* an older poll arrives late */
    ck_assert_int_eq(poolers_expire_and_summarize(&roster, now).paused, 7);
    ck_assert_uint_eq(poolers_expire_and_summarize(&roster, now).registered, 3);
}
END_TEST

START_TEST(registrations_end)
{
    ck_assert(poolers_register(&roster, "silent", 0, now));
    ck_assert(poolers_register(&roster, "leaving", 0, mono_add(now, 1)));
    ck_assert(poolers_register(&roster, "alive", 7, mono_add(now, 1)));
    poolers_remove(&roster, "leaving");
    poolers_remove(&roster, "unknown");
    ck_assert_uint_eq(
        poolers_expire_and_summarize(&roster, mono_add(now, POOLER_VALID_MS)).registered, 2);
    ck_assert_int_eq(
        poolers_expire_and_summarize(&roster, mono_add(now, POOLER_VALID_MS + 1)).paused, 7);
}
END_TEST

START_TEST(the_roster_is_bounded)
{
    for (int i = 0; i <= LIMIT_POOLERS; i++) {
        char name[LIMIT_NAME];
        (void)snprintf(name, sizeof(name), "p%d", i);
        ck_assert((poolers_register(&roster, name, 0, now) != NULL) == (i < LIMIT_POOLERS));
    }
    ck_assert(poolers_register(&roster, "p0", 0, now));
}
END_TEST

/* Its index; plan->n if the plan has none. */
static size_t pause_step(const struct plan *plan)
{
    size_t i = 0;
    while (i < plan->n && plan->steps[i].kind != STEP_PAUSE_POOLERS)
        i++;
    return i;
}

/* P1 */
START_TEST(only_planned_stops_wait)
{
    for (enum action action = 0; action < ACT_MAX; action++) {
        const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = action });
        size_t at = pause_step(&plan);
        ck_assert((at < plan.n) ==
                  (action == ACT_HANDOVER || action == ACT_RESTART || action == ACT_UPGRADE));
        if (at == plan.n)
            continue;
        ck_assert(at > 0 && plan.steps[at].optional);
        ck_assert_int_eq(plan.steps[at].deadline_ms, 2000);
        ck_assert_int_eq(plan.steps[at + 1].kind,
                         action == ACT_UPGRADE ? STEP_BEGIN_UPGRADE : STEP_STOP_FAST);
        ck_assert(plan_is_preempted(action, STEP_PAUSE_POOLERS, ACT_DEMOTE));
        ck_assert(plan_is_preempted(action, STEP_PAUSE_POOLERS, ACT_FENCE));
        ck_assert(plan_is_preempted(action, STEP_PAUSE_POOLERS, ACT_SYNC_REMOVE));
    }
    view.policy.pooler_pause_ms = 0;
    const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_HANDOVER });
    ck_assert_uint_eq(pause_step(&plan), plan.n);
}
END_TEST

static void begin_pause(void)
{
    struct effects effects = { .cycle_now = false };
    run.plan = (struct plan){ ACT_HANDOVER,
                              2,
                              { { STEP_PAUSE_POOLERS, 2000, true }, { STEP_STOP_FAST } } };
    run_begin(&run, &view, &effects);
    run_step_has_no_operation(&run, &effects);
    view.poolers = (struct poolers_view){ .registered = 1, .paused = 5 };
}

static enum run_outcome advance(void)
{
    struct effects effects = { .cycle_now = false };
    run_advance(&run, &view, &effects);
    return effects.ended.step;
}

START_TEST(the_wait_ends)
{
    begin_pause();
    ck_assert_int_eq(advance(), OUTCOME_NONE);
    int64_t pause = poolers_build_report(&view, &run).pause;
    ck_assert_int_ne(pause, 0);
    if (_i == 0)
        view.poolers.paused = pause;
    if (_i == 1)
        view.poolers.registered = 0;
    if (_i == 2)
        view.pg.state = PG_STOPPING;
    if (_i == 3)
        view.now = mono_add(view.now, 2000);
    ck_assert_int_eq(advance(), _i == 3 ? OUTCOME_FAILED : OUTCOME_COMPLETED);
    ck_assert_int_eq(run_current_step(&run)->kind, STEP_STOP_FAST);
    ck_assert_int_eq(poolers_build_report(&view, &run).pause, _i == 2 ? 0 : pause);
}
END_TEST

START_TEST(an_abandoned_handover_withdraws_the_pause)
{
    struct effects effects = { .cycle_now = false };
    begin_pause();
    run_interrupt(&run, &view, &effects);
    const struct pooler_report report = poolers_build_report(&view, &run);
    ck_assert_int_eq(report.server, POOLER_SERVER_PRIMARY);
    ck_assert_int_eq(report.pause, 0);
    ck_assert_int_eq(report.leader_revision, VIEW_KEY_REVISION);
}
END_TEST

START_TEST(a_server_is_unavailable_only_on_evidence)
{
    view.pg.state = PG_STARTING;
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNKNOWN);
    view.pg.crashed = true;
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNAVAILABLE);
    view_of_leader(&view);
    view.lease.owns_key = false; /* a new sidecar has yet to adopt the key */
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNKNOWN);
    ck_assert_int_eq(poolers_build_report(&view, &run).leader_revision, 0);
    view_of_standby(&view);
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNAVAILABLE);
    view_of_leader(&view);
    run = (struct run){ .running = true, .plan.action = ACT_DEMOTE };
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNAVAILABLE);
    run.plan.action = ACT_FENCE;
    ck_assert_int_eq(poolers_build_report(&view, &run).server, POOLER_SERVER_UNAVAILABLE);
}
END_TEST

START_TEST(poolers_share_the_connections)
{
    static struct pooler_roster shared;
    ck_assert_int_eq(poolers_share(&shared, 0), 0);
    ck_assert_int_eq(poolers_share(&shared, 100), 80);
    shared.n = 2;
    ck_assert_int_eq(poolers_share(&shared, 100), 40);
    shared.n = LIMIT_POOLERS;
    ck_assert_int_eq(poolers_share(&shared, 20), 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/poolers");
    TCase *tests = tcase_create("poolers");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_pause_needs_every_registered_pooler);
    tcase_add_test(tests, registrations_end);
    tcase_add_test(tests, the_roster_is_bounded);
    tcase_add_test(tests, only_planned_stops_wait);
    tcase_add_loop_test(tests, the_wait_ends, 0, 4);
    tcase_add_test(tests, an_abandoned_handover_withdraws_the_pause);
    tcase_add_test(tests, a_server_is_unavailable_only_on_evidence);
    tcase_add_test(tests, poolers_share_the_connections);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
