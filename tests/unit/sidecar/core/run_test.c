/* Step sequencing, with the test in place of the operations. */
#include "sidecar/core/run.h"

#include <check.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct {
    struct run run;
    struct view view;
    struct effects effects; /* of the last call */
} test;

static void set_up(void)
{
    memset(&test, 0, sizeof(test));
    view_of_leader(&test.view);
    test.view.dcs.config_mod_revision = 33;
    test.run.plan.action = ACT_HANDOVER;
}

static struct effects *fresh(void)
{
    test.effects = (struct effects){ .cycle_now = false };
    return &test.effects;
}

static struct step *add(enum step_kind kind, int64_t deadline_ms)
{
    struct step *step = &test.run.plan.steps[test.run.plan.n++];
    *step = (struct step){ .kind = kind, .deadline_ms = deadline_ms };
    return step;
}

static void start(void)
{
    run_begin(&test.run, &test.view, fresh());
    ck_assert(test.effects.plan_began && test.effects.start_step);
}

static void done(enum err_code code, const char *text)
{
    struct err err = { .code = code };
    if (text != NULL)
        err_set(&err, code, "%s", text);
    run_operation_ended(&test.run, code, text != NULL ? &err : NULL, fresh());
    ck_assert(test.effects.cycle_now);
}

/* True: the plan has ended. */
static bool cycle(void)
{
    run_advance(&test.run, &test.view, fresh());
    return test.effects.ended.plan != OUTCOME_NONE;
}

static void expect_step(enum step_kind kind)
{
    ck_assert_ptr_nonnull(run_current_step(&test.run));
    ck_assert_str_eq(step_name(run_current_step(&test.run)->kind), step_name(kind));
}

static void expect_ended(enum run_outcome outcome, enum step_kind step, enum err_code code)
{
    const struct ended *end = &test.effects.ended;
    ck_assert_ptr_null(run_current_plan(&test.run));
    ck_assert_ptr_null(run_current_step(&test.run));
    ck_assert(!test.effects.start_step);
    ck_assert_int_eq(end->action, ACT_HANDOVER);
    ck_assert_int_eq(end->plan, outcome);
    ck_assert_int_ne(end->step, OUTCOME_NONE);
    ck_assert_str_eq(step_name(end->kind), step_name(step));
    ck_assert_str_eq(err_code_name(end->failure.code), err_code_name(code));
    ck_assert_int_eq(end->failure.text[0] != '\0', code != ERR_OK);
}

/* ---- tests -------------------------------------------------------------------------------- */

START_TEST(idle)
{
    ck_assert_ptr_null(run_current_plan(&test.run));
    ck_assert_ptr_null(run_current_step(&test.run));
    ck_assert_int_eq(run_current_action(&test.run), ACT_WAIT);
}
END_TEST

/* The next step begins in the cycle in which the last has ended. */
START_TEST(step_by_step)
{
    add(STEP_CHECKPOINT, 1000);
    add(STEP_WRITE_SYNC, 1000);
    start();
    ck_assert_int_eq(run_current_plan(&test.run)->action, ACT_HANDOVER);
    expect_step(STEP_CHECKPOINT);
    ck_assert(!cycle());
    done(ERR_OK, NULL);
    ck_assert(!cycle());
    expect_step(STEP_WRITE_SYNC);
    done(ERR_OK, NULL);
    ck_assert(cycle());
    expect_ended(OUTCOME_COMPLETED, STEP_WRITE_SYNC, ERR_OK);
}
END_TEST

/* L8: ACQUIRE_KEY compares `config` as it was when the plan began; the memory lives as long as the
 * plan and not longer. */
START_TEST(memory_of_the_plan)
{
    add(STEP_ACQUIRE_KEY, 1000);
    add(STEP_WRITE_SYNC, 1000);
    start();
    ck_assert_int_eq(test.run.memory.config_mod_revision, 33);
    test.view.dcs.config_mod_revision = 34;
    test.run.memory.sync_mod_revision = 5;
    done(ERR_OK, NULL);
    ck_assert(!cycle());
    ck_assert_int_eq(test.run.memory.config_mod_revision, 33);
    ck_assert_int_eq(test.run.memory.sync_mod_revision, 5);
    done(ERR_OK, NULL);
    ck_assert(cycle());
    start();
    ck_assert_int_eq(test.run.memory.config_mod_revision, 34);
    ck_assert_int_eq(test.run.memory.sync_mod_revision, 0);
}
END_TEST

/* "A step that fails ends the plan": nothing after it is begun. */
START_TEST(failure_ends_the_plan)
{
    add(STEP_WRITE_SYNC, 1000);
    add(STEP_PROMOTE, 1000);
    start();
    done(ERR_CONFLICT, "somebody was faster");
    ck_assert(cycle());
    expect_ended(OUTCOME_FAILED, STEP_WRITE_SYNC, ERR_CONFLICT);
    ck_assert_str_eq(test.effects.ended.failure.text, "somebody was faster");
}
END_TEST

START_TEST(failure_without_words)
{
    add(STEP_WRITE_SYNC, 1000);
    start();
    done(ERR_TIMEOUT, NULL);
    ck_assert(cycle());
    expect_ended(OUTCOME_FAILED, STEP_WRITE_SYNC, ERR_TIMEOUT);
    ck_assert_str_eq(test.effects.ended.failure.text, "timeout");
}
END_TEST

/* An optional step that fails is gone on without. */
START_TEST(optional_goes_on)
{
    add(STEP_CHECKPOINT, 1000)->optional = true;
    add(STEP_WRITE_SYNC, 1000);
    start();
    done(ERR_REFUSED, "no");
    ck_assert(!cycle());
    expect_step(STEP_WRITE_SYNC);
    done(ERR_OK, NULL);
    ck_assert(cycle());
    expect_ended(OUTCOME_COMPLETED, STEP_WRITE_SYNC, ERR_OK);
}
END_TEST

/* Also when it is the last one. */
START_TEST(optional_last)
{
    add(STEP_CHECKPOINT, 1000)->optional = true;
    start();
    done(ERR_REFUSED, "no");
    ck_assert(cycle());
    expect_ended(OUTCOME_COMPLETED, STEP_CHECKPOINT, ERR_REFUSED);
}
END_TEST

/* "Every step has a deadline": the operation is told it, and ends with it. */
START_TEST(deadline_of_an_operation)
{
    add(STEP_CHECKPOINT, 1000);
    start();
    ck_assert_int_eq(test.run.deadline.ms, test.view.now.ms + 1000);
    test.view.now = mono_add(test.view.now, 999);
    ck_assert(!cycle());
    test.view.now = mono_add(test.view.now, 1);
    ck_assert(cycle());
    expect_ended(OUTCOME_FAILED, STEP_CHECKPOINT, ERR_TIMEOUT);
}
END_TEST

/* The deadline covers operation and condition together, from the step's start. */
START_TEST(deadline_of_a_condition)
{
    add(STEP_STOP_FAST, 1000)->optional = true;
    add(STEP_WRITE_SYNC, 500);
    start();
    test.view.now = mono_add(test.view.now, 800);
    done(ERR_OK, NULL);
    ck_assert(!cycle()); /* the tree is still there */
    expect_step(STEP_STOP_FAST);
    test.view.now = mono_add(test.view.now, 200);
    ck_assert(!cycle());
    expect_step(STEP_WRITE_SYNC);
    ck_assert_int_eq(test.run.deadline.ms, test.view.now.ms + 500);
}
END_TEST

START_TEST(unbounded)
{
    add(STEP_CHECKPOINT, 0);
    start();
    ck_assert_int_eq(test.run.deadline.ms, MONO_NEVER.ms);
    test.view.now = mono_add(test.view.now, 1000000000);
    ck_assert(!cycle());
    expect_step(STEP_CHECKPOINT);
}
END_TEST

/* A condition is asked only of a view that is newer than the end of the step before: what was seen
 * earlier proves nothing about it. */
START_TEST(condition_needs_a_newer_view)
{
    add(STEP_PROMOTE, 1000);
    add(STEP_AWAIT_PRIMARY, 1000); /* holds in this very view */
    add(STEP_WRITE_SYNC, 1000);
    start();
    done(ERR_OK, NULL);
    ck_assert(!cycle());
    expect_step(STEP_AWAIT_PRIMARY);
    run_step_has_no_operation(&test.run, fresh());
    ck_assert(test.effects.cycle_now);
    ck_assert(!cycle());
    expect_step(STEP_WRITE_SYNC);
}
END_TEST

/* A condition that cannot come any more ends the plan before its deadline. */
START_TEST(condition_fails)
{
    add(STEP_AWAIT_PRIMARY, 1000);
    test.view.guard.tree_alive = false;
    start();
    run_step_has_no_operation(&test.run, fresh());
    ck_assert(!test.effects.cycle_now); /* not for a first step */
    ck_assert(cycle());
    expect_ended(OUTCOME_FAILED, STEP_AWAIT_PRIMARY, ERR_REFUSED);
}
END_TEST

/* Nor is the end of an operation waited for whose condition cannot come any more. */
START_TEST(condition_fails_meanwhile)
{
    add(STEP_REACH_LEADER, 1000);
    (void)text_copy(test.run.plan.steps[0].name, LIMIT_NAME, test.view.dcs.leader);
    start();
    ck_assert(!cycle());
    test.view.dcs.leader_exists = false;
    ck_assert(cycle());
    expect_ended(OUTCOME_FAILED, STEP_REACH_LEADER, ERR_REFUSED);
}
END_TEST

/* Safety interrupts: the operation under way is cancelled, the runner is free at once. */
START_TEST(drop)
{
    add(STEP_CHECKPOINT, 1000);
    add(STEP_WRITE_SYNC, 1000);
    start();
    run_interrupt(&test.run, &test.view, fresh());
    expect_ended(OUTCOME_INTERRUPTED, STEP_CHECKPOINT, ERR_CANCELLED);
    start();
    expect_step(STEP_CHECKPOINT);
}
END_TEST

/* An operation that reports its own cancellation is no failure to back off from. */
START_TEST(canceled_operation)
{
    add(STEP_CHECKPOINT, 1000);
    start();
    done(ERR_CANCELLED, NULL);
    ck_assert(cycle());
    expect_ended(OUTCOME_INTERRUPTED, STEP_CHECKPOINT, ERR_CANCELLED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/run");
    TCase *tests = tcase_create("run");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, idle);
    tcase_add_test(tests, step_by_step);
    tcase_add_test(tests, memory_of_the_plan);
    tcase_add_test(tests, failure_ends_the_plan);
    tcase_add_test(tests, failure_without_words);
    tcase_add_test(tests, optional_goes_on);
    tcase_add_test(tests, optional_last);
    tcase_add_test(tests, deadline_of_an_operation);
    tcase_add_test(tests, deadline_of_a_condition);
    tcase_add_test(tests, unbounded);
    tcase_add_test(tests, condition_needs_a_newer_view);
    tcase_add_test(tests, condition_fails);
    tcase_add_test(tests, condition_fails_meanwhile);
    tcase_add_test(tests, drop);
    tcase_add_test(tests, canceled_operation);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
