/* The runner of plans, with steps that the test carries out: the two kinds of steps are link-time
 * seams (sidecar/core/plan/step_op.h), and the ones here win over those in the library. */
#include "sidecar/act/runner.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/view_stub.h"
#include "base/mem.h"
#include "sidecar/act/steps_dcs.h"
#include "tests/unit/support/suite.h"

/* ---- the steps of this test ------------------------------------------------------------- */

struct fake_op {
    struct step_op op;
    step_done_fn *done;
    void *arg;
};

static struct {
    struct fake_op *running; /* the operation under way */
    struct plan_memory *memory;
    struct mono deadline;
    const struct view *view;
    int started, freed, begun;
    enum step_kind kind;
    bool by_postgres;
} fake;

static void fake_free(struct step_op *op)
{
    fake.freed++;
    fake.running = NULL;
    free(op);
}

static struct step_op *fake_start(const struct step_call *call, bool by_postgres)
{
    struct fake_op *op = mem_struct(struct fake_op);
    *op = (struct fake_op){ { fake_free }, call->done, call->arg };
    fake.running = op;
    fake.started++;
    fake.kind = call->step->kind;
    fake.by_postgres = by_postgres;
    fake.memory = call->memory;
    fake.deadline = call->deadline;
    fake.view = call->view;
    return &op->op;
}

bool steps_dcs_handles(enum step_kind kind)
{
    return kind == STEP_ACQUIRE_KEY || kind == STEP_WRITE_SYNC;
}

bool steps_postgres_handles(enum step_kind kind)
{
    return kind == STEP_CHECKPOINT || kind == STEP_STOP_FAST || kind == STEP_PROMOTE ||
           kind == STEP_REACH_LEADER;
}

void steps_dcs_begin_plan(struct steps_dcs *)
{
    fake.begun++;
}

struct step_op *steps_dcs_start(struct steps_dcs *, const struct step_call *call)
{
    return fake_start(call, false);
}

struct step_op *steps_postgres_start(struct steps_postgres *, const struct step_call *call)
{
    return fake_start(call, true);
}

/* ---- one runner -------------------------------------------------------------------------- */

static struct {
    struct machine machine;
    struct runner *runner;
    struct view view;
    int cycles_due;
} test;

static void send_event(void *, const struct machine_event *event)
{
    const struct effects effects = machine_step(&test.machine, event);
    if (effects.ended.step != OUTCOME_NONE)
        runner_end_step(test.runner, &effects.ended);
    if (effects.start_step)
        runner_start_step(test.runner, effects.plan_began);
    test.cycles_due += effects.cycle_now;
}

static void step_machine(enum machine_event_kind kind)
{
    send_event(NULL, &(struct machine_event){ .kind = kind });
}

static void set_up(void)
{
    memset(&fake, 0, sizeof(fake));
    memset(&test, 0, sizeof(test));
    machine_init(&test.machine, &test.view, (struct mono){ 1 }, 0);
    view_of_leader(&test.view);
    test.runner = runner_new(&(struct runner_spec){ .machine = &test.machine, .send = send_event });
}

static void tear_down(void)
{
    runner_free(test.runner);
    ck_assert_int_eq(fake.started, fake.freed);
}

static void start(enum step_kind first, enum step_kind second)
{
    test.machine.run.plan = (struct plan){
        ACT_POST_PROMOTION, 2, { { .kind = first, .deadline_ms = 1000 }, { .kind = second } }
    };
    step_machine(MACHINE_ACT);
}

static void done(enum err_code code)
{
    ck_assert_ptr_nonnull(fake.running);
    fake.running->done(fake.running->arg, code, NULL);
}

/* ---- tests -------------------------------------------------------------------------------- */

START_TEST(each_step_goes_to_its_executor)
{
    start(STEP_CHECKPOINT, STEP_WRITE_SYNC);
    ck_assert(fake.by_postgres);
    ck_assert_ptr_eq(fake.view, &test.view);
    ck_assert_ptr_eq(fake.memory, &test.machine.run.memory);
    ck_assert_int_eq(fake.deadline.ms, test.view.now.ms + 1000);
    done(ERR_OK);
    ck_assert_int_eq(test.cycles_due, 1);
    step_machine(MACHINE_ACT);
    ck_assert_int_eq(fake.kind, STEP_WRITE_SYNC);
    ck_assert(!fake.by_postgres);
    ck_assert_int_eq(fake.freed, 1);
    done(ERR_OK);
    step_machine(MACHINE_ACT);
    ck_assert(!test.machine.run.running);
    ck_assert_int_eq(fake.freed, 2);
    ck_assert_int_eq(fake.begun, 1);
}
END_TEST

START_TEST(a_condition_has_no_operation)
{
    start(STEP_AWAIT_PRIMARY, STEP_WRITE_SYNC);
    ck_assert_int_eq(fake.started, 0);
    step_machine(MACHINE_ACT);
    ck_assert_int_eq(fake.kind, STEP_WRITE_SYNC);
}
END_TEST

START_TEST(a_failure_starts_nothing_more)
{
    start(STEP_WRITE_SYNC, STEP_PROMOTE);
    done(ERR_CONFLICT);
    step_machine(MACHINE_ACT);
    ck_assert(!test.machine.run.running);
    ck_assert_int_eq(fake.started, 1);
    ck_assert_int_eq(fake.freed, 1);
}
END_TEST

START_TEST(the_deadline_cancels_the_operation)
{
    start(STEP_CHECKPOINT, STEP_WRITE_SYNC);
    test.view.now = fake.deadline;
    step_machine(MACHINE_ACT);
    ck_assert_int_eq(fake.freed, 1);
}
END_TEST

START_TEST(an_interruption_cancels_the_operation)
{
    start(STEP_CHECKPOINT, STEP_WRITE_SYNC);
    test.machine.decision.action = ACT_FENCE;
    step_machine(MACHINE_PLAN);
    ck_assert_int_eq(fake.freed, 1);
}
END_TEST

START_TEST(freed_in_the_middle)
{
    start(STEP_CHECKPOINT, STEP_WRITE_SYNC);
    test.runner = runner_free(test.runner);
    ck_assert_int_eq(fake.freed, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("act/runner");
    TCase *tests = tcase_create("runner");
    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_add_test(tests, each_step_goes_to_its_executor);
    tcase_add_test(tests, a_condition_has_no_operation);
    tcase_add_test(tests, a_failure_starts_nothing_more);
    tcase_add_test(tests, the_deadline_cancels_the_operation);
    tcase_add_test(tests, an_interruption_cancels_the_operation);
    tcase_add_test(tests, freed_in_the_middle);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
