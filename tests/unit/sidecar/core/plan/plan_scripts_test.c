/* pre_promote, before_stop and primary_stop_timeout in plans. */
#include "sidecar/core/plan/plan.h"

#include <check.h>

#include "sidecar/core/machine.h"
#include "sidecar/core/preempt.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct plan plan;

static void set_up(void)
{
    view_of_leader(&view);
    view.policy.pre_promote = view.policy.before_stop = true;
}

/* The first step of this kind in the action's plan, or NULL. */
static const struct step *step_of(enum action action, enum step_kind kind)
{
    plan = plan_for_decision(&view, &(struct decision){ .action = action, .peer = "b" });
    for (size_t i = 0; i < plan.n; i++)
        if (plan.steps[i].kind == kind)
            return &plan.steps[i];
    return NULL;
}

START_TEST(the_lease_is_checked_after_pre_promote)
{
    const struct step *step = step_of(ACT_ACQUIRE, STEP_PRE_PROMOTE);
    ck_assert(!step->optional);
    ck_assert_int_eq(step[-1].kind, STEP_ACQUIRE_KEY);
    ck_assert_int_eq(step[1].kind, STEP_GUARD_DEADLINE);
    ck_assert_ptr_nonnull(step_of(ACT_PROMOTE, STEP_PRE_PROMOTE));
    ck_assert_ptr_null(step_of(ACT_START_PRIMARY, STEP_PRE_PROMOTE));
}
END_TEST

START_TEST(a_restart_that_clients_may_wait_for_is_urgent)
{
    static const enum action restarts[] = { ACT_BYPASS_ARCHIVE, ACT_RESTART };
    view_of_standby(&view);
    ck_assert(step_of(restarts[_i], STEP_STOP_FAST)->urgent ==
              (restarts[_i] == ACT_BYPASS_ARCHIVE));
    view.dcs.leader_exists = false;
    const struct step *step = step_of(restarts[_i], STEP_STOP_FAST);
    ck_assert(step->urgent);
    ck_assert_uint_eq(step->names.n, 0);
    ck_assert(!step->until_no_commits && !step[1].until_no_commits);
    ck_assert_ptr_null(step_of(restarts[_i], STEP_AWAIT_SYNC_REMOVAL));
}
END_TEST

START_TEST(only_planned_stops_run_before_stop)
{
    static const enum action planned[] = { ACT_HANDOVER, ACT_RESTART, ACT_LEAVE, ACT_RECLONE };
    static const enum action urgent[] = { ACT_DEMOTE, ACT_FENCE, ACT_RELEASE, ACT_BYPASS_ARCHIVE };
    ck_assert_ptr_null(step_of(urgent[_i], STEP_BEFORE_STOP));
    const struct step *step = step_of(planned[_i], STEP_BEFORE_STOP);
    ck_assert(step->optional);
    ck_assert_int_eq(step[1].kind, STEP_STOP_FAST);
    ck_assert(plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_DEMOTE));
    ck_assert(plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_FENCE));
    ck_assert(plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_SYNC_REMOVE));
    ck_assert(plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_SYNC_WAKE));
    ck_assert(plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_ACQUIRE));
    ck_assert(!plan_is_preempted(planned[_i], STEP_BEFORE_STOP, ACT_RELOAD));
    view.policy.pooler_pause_ms = 2000;
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_BEFORE_STOP)[1].kind, STEP_PAUSE_POOLERS);
    view.pg.state = PG_STARTING;
    ck_assert_ptr_null(step_of(planned[_i], STEP_BEFORE_STOP));
}
END_TEST

START_TEST(primary_stop_timeout)
{
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_BEFORE_STOP)->deadline_ms, 10000);
    int64_t demote_ms = step_of(ACT_DEMOTE, STEP_STOP_FAST)->deadline_ms;
    view.policy.primary_stop_timeout_ms = 60000;
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_BEFORE_STOP)->deadline_ms, 60000);
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_STOP_FAST)->deadline_ms, 60000);
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_CHECKPOINT)->deadline_ms, 60000);
    ck_assert_int_eq(step_of(ACT_DEMOTE, STEP_STOP_FAST)->deadline_ms, demote_ms);
    view.guard.stop_requested = true;
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_BEFORE_STOP)->deadline_ms, 10000);
    view.policy.primary_stop_timeout_ms = 1000;
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_BEFORE_STOP)->deadline_ms, 1000);
    ck_assert_int_eq(step_of(ACT_DEMOTE, STEP_STOP_FAST)->deadline_ms, 1000);
    ck_assert_int_eq(step_of(ACT_RESTART, STEP_STOP_FAST)->deadline_ms, 20000);
    view.policy.sync_on = false;
    ck_assert_int_eq(step_of(ACT_HANDOVER, STEP_STOP_FAST)->deadline_ms, 20000);
}
END_TEST

static enum await awaits(enum step_kind kind)
{
    return step_check_condition(&view, &(struct step){ .kind = kind }, &(struct plan_memory){ 0 });
}

START_TEST(what_ends_a_script)
{
    ck_assert_int_eq(awaits(STEP_PRE_PROMOTE), AWAIT_YES);
    view.lease.held_once = false;
    ck_assert_int_eq(awaits(STEP_PRE_PROMOTE), AWAIT_YES);
    view.lease.held_once = true;
    if (_i == 0)
        view.guard.tree_alive = false;
    if (_i == 1)
        view.pg.state = PG_STOPPING;
    if (_i == 2)
        view.lease.owns_key = false;
    if (_i == 3)
        view.now = mono_add(view.now, VIEW_TTL_MS);
    if (_i == 4)
        view.guard.stop_requested = true;
    ck_assert_int_eq(awaits(STEP_PRE_PROMOTE), AWAIT_FAILED);
    ck_assert_int_eq(awaits(STEP_BEFORE_STOP), _i < 2 ? AWAIT_FAILED : AWAIT_YES);
}
END_TEST

START_TEST(a_failed_pre_promote_leaves_the_key_to_others)
{
    static struct machine machine;
    struct member member = { .role = MEMBER_ROLE_REPLICA };
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    set_up();
    view.pg.in_recovery = true;
    machine.decision = DECIDES(&view, "promote", ACT_PROMOTE);
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_PLAN });
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_ACT });
    machine_step(&machine, &(struct machine_event){
                               MACHINE_OPERATION_ENDED,
                               .operation = { _i == 0 ? ERR_SYSTEM : ERR_REFUSED, NULL } });
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_ACT });
    machine_fill_member(&machine, &member);
    ck_assert(member.tags.nofailover == (_i == 0));
    if (_i == 0) {
        DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
        ck_assert_ptr_null(step_of(ACT_RELEASE, STEP_CLEAR_FAILOVER));
        view_ask_failover(&view, "b", "a");
        ck_assert_ptr_nonnull(step_of(ACT_RELEASE, STEP_CLEAR_FAILOVER));
        view.now = mono_add(view.now, VIEW_TTL_MS);
        ck_assert_ptr_null(step_of(ACT_RELEASE, STEP_CLEAR_FAILOVER));
    }
    ck_assert(!view_pre_promote_failed(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/plan_scripts");
    TCase *tests = tcase_create("plan_scripts");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, the_lease_is_checked_after_pre_promote);
    tcase_add_loop_test(tests, a_restart_that_clients_may_wait_for_is_urgent, 0, 2);
    tcase_add_loop_test(tests, only_planned_stops_run_before_stop, 0, 4);
    tcase_add_test(tests, primary_stop_timeout);
    tcase_add_loop_test(tests, what_ends_a_script, 0, 5);
    tcase_add_loop_test(tests, a_failed_pre_promote_leaves_the_key_to_others, 0, 2);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
