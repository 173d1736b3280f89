/* Memory, requests, retries and the pace of the cycle. */
#include "sidecar/core/machine.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const struct dcs_memory file = { true, 5, 40 };
static struct view view;
static struct machine machine;
static struct machine_event observation;

#define SEND(...) machine_step(&machine, &(struct machine_event){ __VA_ARGS__ })

static struct effects observe(void)
{
    return machine_step(&machine, &observation);
}

static void set_up(void)
{
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    view_of_standby(&view);
    observation = (struct machine_event){ MACHINE_OBSERVED, .observed = { .dcs = { 5, 40 } } };
    SEND(MACHINE_RECORD_LOADED, .loaded = { &file });
    observe();
}

/* A plan of one step without a condition, unless the kind has one. */
static struct effects begin(enum action action, enum step_kind kind)
{
    machine.run.plan = (struct plan){ action, 1, { { .kind = kind } } };
    return SEND(.kind = MACHINE_ACT);
}

static struct effects finish(enum err_code code)
{
    SEND(MACHINE_OPERATION_ENDED, .operation = { code });
    struct effects effects = SEND(.kind = MACHINE_ACT);
    ck_assert(!machine.run.running && effects.cycle_now);
    return effects;
}

static struct effects run_to(enum action action, enum err_code code)
{
    begin(action, STEP_WRITE_CONF);
    return finish(code);
}

static bool begins_plan(void)
{
    SEND(.kind = MACHINE_PLAN);
    return SEND(.kind = MACHINE_ACT).plan_began;
}

START_TEST(a_decision_becomes_a_plan)
{
    ck_assert(!begins_plan());
    ck_assert(SEND(.kind = MACHINE_RELOAD).cycle_now);
    observe();
    ck_assert(begins_plan());
    ck_assert_int_eq(run_current_action(&machine.run), ACT_RELOAD);
    ck_assert(machine_defers_decision(&machine));
    ck_assert(!begins_plan());
}
END_TEST

START_TEST(data_that_is_being_replaced_needs_no_reinit)
{
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_BROKEN;
    observe();
    ck_assert(machine.decision.needs_reinit);
    begin(ACT_RECLONE, STEP_BASE_BACKUP);
    observe();
    ck_assert(!machine.decision.needs_reinit);
}
END_TEST

START_TEST(safety_interrupts_and_begins_in_the_same_cycle)
{
    view_of_leader(&view);
    begin(ACT_RELOAD, STEP_WRITE_CONF);
    view.lease.owns_key = false;
    view.dcs.leader_exists = false;
    view.guard.has_deadline = false;
    observe();
    ck_assert_int_eq(SEND(.kind = MACHINE_PLAN).ended.plan, OUTCOME_INTERRUPTED);
    ck_assert_int_eq(machine.retry.action, ACT_WAIT);
    ck_assert(SEND(.kind = MACHINE_ACT).plan_began);
    ck_assert_int_eq(run_current_action(&machine.run), ACT_FENCE);
}
END_TEST

START_TEST(a_failed_plan_waits_before_it_is_retried)
{
    SEND(.kind = MACHINE_RELOAD);
    observe();
    run_to(ACT_RELOAD, ERR_SYSTEM);
    view.now = mono_add(view.now, 99);
    ck_assert(!begins_plan());
    view.now = mono_add(view.now, 1);
    ck_assert(begins_plan());
}
END_TEST

START_TEST(the_pause_doubles_up_to_five_seconds)
{
    static const int64_t pauses[] = { 100, 200, 400, 800, 1600, 3200, 5000, 5000 };
    for (size_t i = 0; i < sizeof(pauses) / sizeof(pauses[0]); i++) {
        run_to(ACT_CLONE, ERR_SYSTEM);
        ck_assert_int_eq(mono_diff(machine.retry.at, view.now), pauses[i]);
    }
    run_to(ACT_FOLLOW, ERR_SYSTEM);
    ck_assert_int_eq(machine.retry.pause_ms, 100);
    run_to(ACT_FOLLOW, ERR_OK);
    ck_assert_int_eq(machine.retry.action, ACT_WAIT);
}
END_TEST

START_TEST(urgent_actions_are_retried_after_100_ms)
{
    static const enum action urgent[] = { ACT_FENCE, ACT_DEMOTE, ACT_ACQUIRE, ACT_PROMOTE,
                                          ACT_RELEASE };
    run_to(urgent[_i], ERR_SYSTEM);
    run_to(urgent[_i], ERR_SYSTEM);
    ck_assert_int_eq(machine.retry.pause_ms, 100);
}
END_TEST

START_TEST(any_start_that_ran_its_course_ends_a_restart_request)
{
    static const enum action starts[] = { ACT_RESTART, ACT_START_PRIMARY, ACT_START_STANDBY };
    ck_assert(SEND(.kind = MACHINE_RESTART).cycle_now);
    run_to(ACT_FOLLOW, ERR_OK);
    run_to(starts[_i], ERR_CANCELLED);
    ck_assert(view.requests.restart);
    run_to(starts[_i], ERR_SYSTEM);
    ck_assert(!view.requests.restart);
}
END_TEST

START_TEST(the_timeout_of_a_restart_lasts_until_postgres_is_up)
{
    SEND(MACHINE_RESTART, .restart = { 7000 });
    observe();
    ck_assert_int_eq(view.policy.primary_start_timeout_ms, 7000);
    run_to(ACT_RESTART, ERR_OK);
    view.pg.state = PG_STARTING;
    observe();
    ck_assert_int_eq(view.requests.start_timeout_ms, 7000);
    view.pg.state = PG_UP;
    observe();
    ck_assert_int_eq(view.requests.start_timeout_ms, 0);
}
END_TEST

START_TEST(reload_and_reinit_last_until_they_succeed)
{
    SEND(.kind = MACHINE_RELOAD);
    ck_assert(SEND(MACHINE_REINIT, .reinit = { true }).cycle_now);
    run_to(ACT_RELOAD, ERR_SYSTEM);
    run_to(ACT_RECLONE, ERR_SYSTEM);
    ck_assert(!observe().reinit_canceled);
    ck_assert(view.requests.reload && view.requests.reinit && view.requests.from_leader);
    run_to(ACT_RELOAD, ERR_OK);
    run_to(ACT_RECLONE, ERR_OK);
    ck_assert(!view.requests.reload && !view.requests.reinit);
}
END_TEST

START_TEST(leading_cancels_a_reinit)
{
    view_of_leader(&view);
    SEND(.kind = MACHINE_REINIT);
    ck_assert(observe().reinit_canceled);
    ck_assert(!view.requests.reinit);
}
END_TEST

START_TEST(a_claim_ends_when_only_another_member_has_data)
{
    view.dcs.initialize = 0;
    view.dcs.with_data[0] = 'b';
    view.pg.dir = DATA_DIR_UNKNOWN;
    SEND(.kind = MACHINE_ACCEPT);
    observe();
    ck_assert(view.requests.claim);
    view.pg.dir = DATA_DIR_EMPTY;
    observe();
    ck_assert(!view.requests.claim);
}
END_TEST

START_TEST(accepting_an_empty_etcd_claims_it)
{
    ck_assert(SEND(.kind = MACHINE_ACCEPT).cycle_now);
    ck_assert(view.accept_restored && !view.requests.claim);
    view.dcs.initialize = 0;
    SEND(.kind = MACHINE_ACCEPT);
    observe();
    ck_assert(view.requests.claim);
    view.dcs.initialize = view.pg.system_id;
    observe();
    ck_assert(!view.requests.claim);
}
END_TEST

START_TEST(a_clone_is_unproven_until_it_streams)
{
    run_to(_i == 0 ? ACT_CLONE : ACT_RECLONE, ERR_OK);
    view.pg.standby.streaming = false;
    observe();
    ck_assert(view.memory.clone_unproven);
    view.pg.standby.streaming = true;
    observe();
    ck_assert(!view.memory.clone_unproven);
    view.pg.standby.replayed = view.memory.streams_from = VIEW_LSN;
    observe();
    ck_assert_uint_eq(view.memory.clones, 1); /* the stream has brought nothing to replay */
    view.pg.standby.replayed++;
    observe();
    ck_assert_uint_eq(view.memory.clones, 0);
}
END_TEST

START_TEST(only_a_failure_of_pg_rewind_or_its_recovery_is_remembered)
{
    run_to(ACT_REWIND, ERR_SYSTEM);
    ck_assert(!view.memory.rewind_failed && !view.memory.rewind_checked);
    begin(ACT_REWIND, STEP_REWIND);
    finish(ERR_UNREACHABLE);
    ck_assert(!view.memory.rewind_failed);
    begin(ACT_REWIND, STEP_REWIND);
    finish(ERR_LIMIT);
    for (int attempt = 0; attempt < 3; attempt++) {
        ck_assert(!view.memory.rewind_failed);
        begin(ACT_REWIND, STEP_REWIND);
        finish(ERR_SYSTEM);
    }
    run_to(ACT_REWIND, ERR_CANCELLED);
    observe();
    ck_assert(view.memory.rewind_failed);
    view.dcs.leader_create_revision++;
    observe();
    ck_assert(!view.memory.rewind_failed);
    run_to(ACT_REWIND, ERR_OK);
    ck_assert(view.memory.rewind_checked);
    begin(ACT_REWIND, STEP_RECOVER);
    finish(ERR_LIMIT);
    ck_assert_uint_eq(view.memory.rewinds, 1);
    begin(ACT_REWIND, STEP_RECOVER);
    finish(ERR_SYSTEM);
    ck_assert_uint_eq(view.memory.rewinds, 2);
}
END_TEST

START_TEST(promotion_growth_and_handover_are_remembered)
{
    run_to(ACT_ACQUIRE, ERR_OK);
    ck_assert_int_eq(view.memory.promoted_at.ms, view.now.ms);
    view.now = mono_add(view.now, 5);
    run_to(ACT_PROMOTE, ERR_OK);
    ck_assert_int_eq(view.memory.promoted_at.ms, view.now.ms);
    run_to(ACT_SYNC_ADD, ERR_TIMEOUT);
    ck_assert_int_eq(view.memory.sync_add_failed_at.ms, view.now.ms);
    ck_assert(!view.memory.handed_over);
    run_to(ACT_STOPPED, ERR_OK);
    ck_assert(view.memory.handed_over);
}
END_TEST

START_TEST(nosync_stays_while_the_member_stops)
{
    ck_assert(run_to(ACT_LEAVE, ERR_OK).withdraw_nosync);
    view.guard.stop_requested = true;
    ck_assert(!run_to(ACT_LEAVE, ERR_OK).withdraw_nosync);
}
END_TEST

START_TEST(a_promise_lasts_one_ttl)
{
    SEND(MACHINE_FAILSAFE_ACKED,
         .failsafe_acked = { view.now, &(struct failsafe_request){ .name = "b" } });
    ck_assert_int_eq(mono_diff(view.memory.failsafe_ack_until, view.now), VIEW_TTL_MS);
}
END_TEST

/* A5 */
START_TEST(a_stall_or_a_clock_jump_spoils_one_view)
{
    view.now = mono_add(view.now, 3000);
    ck_assert(observe().stalled_ms == 0 && view.no_time_jump);
    view.now = mono_add(view.now, 3001);
    ck_assert(observe().stalled_ms == 3001 && !view.no_time_jump);
    observation.observed.wall_offset_ms = -1001;
    ck_assert(observe().stalled_ms == 0 && !view.no_time_jump);
    observe();
    ck_assert(view.no_time_jump);
}
END_TEST

static struct member shown(void)
{
    struct member member = { .pause = false };
    observe();
    machine_fill_member(&machine, &member);
    return member;
}

/* S6: while the newest /sync cannot be written to the volume, not for anything else that could not. */
START_TEST(a_member_that_would_refuse_shows_nofailover)
{
    SEND(MACHINE_RECORDED, .recorded = { view.now, false });
    ck_assert(!shown().tags.nofailover);
    observation.observed.dcs.sync_revision++;
    ck_assert(shown().tags.nofailover);
    view.now = mono_add(view.now, 1000);
    ck_assert(observe().write_record);
    ck_assert(SEND(MACHINE_RECORDED, .recorded = { view.now, true }).cycle_now);
    observation.observed.dcs.sync_revision++;
    ck_assert(!shown().tags.nofailover);
    observation.observed.dcs.cluster_id++;
    ck_assert(shown().tags.nofailover);
}
END_TEST

START_TEST(the_member_key_shows_pause_and_a_pending_checkpoint)
{
    view.pg.primary.checkpointed = false;
    ck_assert(!shown().checkpoint_pending && !shown().pause);
    view_of_leader(&view);
    ck_assert(!shown().checkpoint_pending);
    view.pg.primary.checkpointed = false;
    view.policy.pause = true;
    ck_assert(shown().checkpoint_pending && shown().pause);
    view.pg.primary.checkpointed =
        true; /* PostgreSQL's own has ended, and the requested one follows */
    begin(ACT_POST_PROMOTION, STEP_CHECKPOINT);
    ck_assert(shown().checkpoint_pending);
    finish(ERR_OK);
    begin(ACT_POST_PROMOTION, STEP_SLOTS);
    ck_assert(!shown().checkpoint_pending);
}
END_TEST

START_TEST(peers_are_asked_in_a_race_and_a_handover)
{
    static const enum step_kind waiting[] = { STEP_STOP_FAST, STEP_KILL_TREE, STEP_AWAIT_RECEIVED };
    ck_assert_int_eq(begin(ACT_HANDOVER, STEP_WRITE_CONF).poll_peers_ms, 0);
    machine.decision.poll_peers = true;
    ck_assert_int_eq(finish(ERR_OK).poll_peers_ms, 500);
    ck_assert_int_eq(begin(ACT_HANDOVER, waiting[_i]).poll_peers_ms, CYCLE_HANDOVER_MS);
    ck_assert_int_eq(machine_next_cycle_timing(&machine).in_ms, CYCLE_HANDOVER_MS);
}
END_TEST

static void expect_pace(int64_t in_ms, int64_t slack_ms)
{
    ck_assert_int_eq(machine_next_cycle_timing(&machine).in_ms, in_ms);
    ck_assert_int_eq(machine_next_cycle_timing(&machine).slack_ms, slack_ms);
}

START_TEST(whatever_goes_on_speeds_up_the_cycle)
{
    expect_pace(CYCLE_IDLE_MS, CYCLE_SLACK_MS);
    if (_i == 0)
        begin(ACT_RELOAD, STEP_WRITE_CONF);
    if (_i == 1)
        run_to(ACT_RELOAD, ERR_SYSTEM);
    if (_i == 2)
        machine.guard.silent_since = view.now;
    view.pg.primary.waiters = _i == 3;
    view.dcs.leader_exists = _i != 4;
    view.guard.stop_requested = _i == 5;
    view.pg.state = _i == 6 ? PG_STARTING : _i == 7 ? PG_STOPPING : PG_UP;
    ck_assert(machine_next_cycle_timing(&machine).busy);
    expect_pace(CYCLE_BUSY_MS, 0);
}
END_TEST

START_TEST(the_cycle_runs_at_the_deadline_of_a_step)
{
    machine.run.plan =
        (struct plan){ ACT_RELOAD, 1, { { .kind = STEP_WRITE_CONF, .deadline_ms = 30 } } };
    SEND(.kind = MACHINE_ACT);
    SEND(.kind = MACHINE_NO_OPERATION);
    expect_pace(30, 0);
}
END_TEST

/* L2 */
START_TEST(the_cycle_runs_when_a_demotion_is_due)
{
    view_of_leader(&view);
    expect_pace(CYCLE_IDLE_MS, CYCLE_SLACK_MS);
    view.now =
        mono_add(view.lease.held_until, -lease_demote_threshold_ms(&view.lease, false) - 1200);
    expect_pace(1201, 0);
    view.now = mono_add(view.now, 1201);
    expect_pace(CYCLE_IDLE_MS, CYCLE_SLACK_MS);
}
END_TEST

START_TEST(a_witness_plans_nothing)
{
    SEND(.kind = MACHINE_WITNESS_CYCLE);
    ck_assert_str_eq(machine.decision.rule, "witness");
    ck_assert(!begins_plan());
}
END_TEST

START_TEST(a_halt_is_remembered_until_the_term_ends)
{
    view_of_leader(&view);
    view.guard.halted = true;
    observe();
    view.guard.halted = false;
    observe();
    ck_assert_int_eq(view.memory.halted_at.ms, view.now.ms);
    view.lease.owns_key = false;
    observe();
    ck_assert_int_eq(view.memory.halted_at.ms, 0);
}

START_TEST(a_dispute_is_published_until_the_remote_confirms_the_leader)
{
    struct member member = { .disputes = false };
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_standby(&view);
    machine.decision.disputes = true;
    machine_fill_member(&machine, &member);
    ck_assert(member.disputes);
    view.policy.remote_streams = true;
    view.remote = (struct remote_view){ .system_id = 42, .timeline = { .tli = 1 } };
    machine_fill_member(&machine, &member);
    ck_assert(!member.disputes);
}
END_TEST

START_TEST(an_empty_member_claims_only_a_cluster_without_other_data)
{
    const struct machine_event accept = { .kind = MACHINE_ACCEPT };
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_nothing(&view);
    (void)machine_step(&machine, &accept);
    ck_assert(view.requests.claim);
    view_add_peer(&view, "b");
    (void)machine_step(&machine, &accept);
    ck_assert(!view.requests.claim);
}
END_TEST

START_TEST(the_archive_counts_as_asked_only_when_the_step_has_ended)
{
    const struct machine_event act = { .kind = MACHINE_ACT };
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_UNKNOWN;
    machine.run = (struct run){ .running = true,
                                .phase = RUN_AWAITING,
                                .deadline = MONO_NEVER,
                                .plan = { ACT_READ_WAL, 1, { { .kind = STEP_FETCH_HISTORIES } } } };
    (void)machine_step(&machine, &act);
    ck_assert(!view.memory.archive_asked);
    view.pg.dir = DATA_DIR_VALID;
    (void)machine_step(&machine, &act);
    ck_assert(view.memory.archive_asked);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/machine");
    TCase *tests = tcase_create("machine");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_decision_becomes_a_plan);
    tcase_add_test(tests, data_that_is_being_replaced_needs_no_reinit);
    tcase_add_test(tests, safety_interrupts_and_begins_in_the_same_cycle);
    tcase_add_test(tests, a_failed_plan_waits_before_it_is_retried);
    tcase_add_test(tests, the_pause_doubles_up_to_five_seconds);
    tcase_add_loop_test(tests, urgent_actions_are_retried_after_100_ms, 0, 5);
    tcase_add_loop_test(tests, any_start_that_ran_its_course_ends_a_restart_request, 0, 3);
    tcase_add_test(tests, the_timeout_of_a_restart_lasts_until_postgres_is_up);
    tcase_add_test(tests, reload_and_reinit_last_until_they_succeed);
    tcase_add_test(tests, leading_cancels_a_reinit);
    tcase_add_test(tests, a_claim_ends_when_only_another_member_has_data);
    tcase_add_test(tests, accepting_an_empty_etcd_claims_it);
    tcase_add_loop_test(tests, a_clone_is_unproven_until_it_streams, 0, 2);
    tcase_add_test(tests, only_a_failure_of_pg_rewind_or_its_recovery_is_remembered);
    tcase_add_test(tests, promotion_growth_and_handover_are_remembered);
    tcase_add_test(tests, nosync_stays_while_the_member_stops);
    tcase_add_test(tests, a_promise_lasts_one_ttl);
    tcase_add_test(tests, a_stall_or_a_clock_jump_spoils_one_view);
    tcase_add_test(tests, a_member_that_would_refuse_shows_nofailover);
    tcase_add_test(tests, the_member_key_shows_pause_and_a_pending_checkpoint);
    tcase_add_loop_test(tests, peers_are_asked_in_a_race_and_a_handover, 0, 3);
    tcase_add_loop_test(tests, whatever_goes_on_speeds_up_the_cycle, 0, 8);
    tcase_add_test(tests, the_cycle_runs_at_the_deadline_of_a_step);
    tcase_add_test(tests, the_cycle_runs_when_a_demotion_is_due);
    tcase_add_test(tests, a_witness_plans_nothing);
    tcase_add_test(tests, a_halt_is_remembered_until_the_term_ends);
    tcase_add_test(tests, a_dispute_is_published_until_the_remote_confirms_the_leader);
    tcase_add_test(tests, an_empty_member_claims_only_a_cluster_without_other_data);
    tcase_add_test(tests, the_archive_counts_as_asked_only_when_the_step_has_ended);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
