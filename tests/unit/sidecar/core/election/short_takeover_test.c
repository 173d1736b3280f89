/* What keeps a takeover short under load: when the key may go (G1), and when checkpoints run. */
#include <check.h>

#include "sidecar/core/machine.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/checkpoint.h"
#include "sidecar/core/preempt.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

/* A handover is past its wait for replay. */
static struct plan planned(void)
{
    view.memory.replay_wait.stage = REPLAY_WAIT_PASSED;
    const struct decision decision = decide(&view);
    return plan_for_decision(&view, &decision);
}

static void expect(const struct step *step, enum step_kind kind, enum await verdict)
{
    ck_assert_int_eq(step->kind, kind);
    ck_assert_int_eq(step_check_condition(&view, step, NULL), verdict);
}

static void stopping(void)
{
    view.pg.state = PG_STOPPING;
    view.pg.state_since = view.now;
}

static void released(void)
{
    view.lease.owns_key = view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
}

START_TEST(the_key_goes_when_every_process_is_exiting)
{
    view_of_leader(&view);
    stopping();
    DECIDES(&view, "stopping", ACT_WAIT);
    view.guard.exiting = true;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    const struct plan plan = planned();
    expect(&plan.steps[0], STEP_KILL_TREE, AWAIT_YES);
    view.guard.exiting = false;
    expect(&plan.steps[0], STEP_KILL_TREE, AWAIT_NOT_YET);
}
END_TEST

START_TEST(nothing_else_happens_before_the_processes_are_gone)
{
    const struct step kill = { .kind = STEP_KILL_TREE };
    view_of_leader(&view);
    stopping();
    view.guard.exiting = true;
    expect(&kill, STEP_KILL_TREE, AWAIT_NOT_YET);
    view_edit_peer(&view, "b")->has_key = false;
    DECIDES(&view, "stopping", ACT_WAIT); /* no restart in place */
    released();
    DECIDES(&view, "stopping", ACT_WAIT);
}
END_TEST

START_TEST(suspended_fencing_needs_the_processes_gone)
{
    view_of_leader(&view);
    view.guard.fencing_suspended = true;
    view_ask_failover(&view, "a", "b");
    ck_assert(!planned().steps[1].until_no_commits);
    view.guard.exiting = true;
    ck_assert(!view_cannot_commit(&view) && view_is_primary(&view));
}
END_TEST

START_TEST(a_handover_goes_on_when_the_successor_has_the_shutdown_checkpoint)
{
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    const struct plan plan = planned();
    struct peer *b = view_edit_peer(&view, "b");
    stopping();
    b->answered = true;
    b->position = VIEW_LSN + 100;
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_NOT_YET);
    expect(&plan.steps[2], STEP_KILL_TREE, AWAIT_NOT_YET);
    view.guard.exiting = true; /* killed before its checkpoint */
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_NOT_YET);
    view.guard.exiting = false;
    view.pg.primary.shutdown_at = b->position;
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_NOT_YET);
    expect(&plan.steps[3], STEP_AWAIT_RECEIVED, AWAIT_NOT_YET);
    b->asked = true;
    b->answered = false;
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_YES);
    expect(&plan.steps[3], STEP_AWAIT_RECEIVED, AWAIT_NOT_YET);
    b->answered = true;
    b->position += 120;
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_YES);
    expect(&plan.steps[2], STEP_KILL_TREE, AWAIT_YES);
    expect(&plan.steps[3], STEP_AWAIT_RECEIVED, AWAIT_YES);
    expect(&plan.steps[5], STEP_STOP_FAST, AWAIT_NOT_YET);
    expect(&plan.steps[6], STEP_KILL_TREE, AWAIT_NOT_YET);
    view.dcs.n_peers = 0; /* the successor has left the cluster */
    expect(&plan.steps[1], STEP_STOP_FAST, AWAIT_YES);
    view.guard.tree_alive = false;
    ck_assert(!view_cannot_commit(&view));
}
END_TEST

START_TEST(a_server_that_is_shut_down_is_left_to_exit)
{
    view_of_leader(&view);
    stopping();
    view.pg.primary.shutdown_at = VIEW_LSN;
    view.dcs.leader_exists = false; /* the watch is ahead of the release's reply */
    ck_assert(!action_interrupts(ACT_HANDOVER, decide(&view).action));
    released();
    DECIDES(&view, "stopping", ACT_WAIT);
    view.pg.primary.shutdown_at = LSN_NONE;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

START_TEST(the_control_file_of_a_starting_server_is_not_believed)
{
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    view.guard.stop_requested = true;
    const struct plan plan = planned();
    ck_assert_int_eq(plan.steps[0].kind, STEP_STOP_FAST);
    ck_assert(!plan.steps[0].until_no_commits && !plan.steps[1].until_no_commits);
}
END_TEST

START_TEST(an_asynchronous_handover_waits_for_the_exit)
{
    view_of_leader(&view);
    view.policy.sync_on = false;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view_ask_failover(&view, "a", "b");
    const struct plan plan = planned();
    ck_assert(plan.steps[1].urgent && !plan.steps[1].until_no_commits);
}
END_TEST

/* G2: the plan ends before the data directory has been inspected. */
START_TEST(a_former_primary_stays_for_the_takeover)
{
    view_of_lost_postmaster(&view);
    released();
    view.guard.stop_requested = true;
    view.pg = (struct pg_view){ .state = PG_DOWN, .state_since = view.now };
    DECIDES(&view, "stopped", ACT_WAIT);
    view.pg.dir = DATA_DIR_VALID; /* it was a standby */
    DECIDES(&view, "stopped", ACT_STOPPED);
}
END_TEST

START_TEST(a_stopping_primary_wakes_its_standby_but_keeps_it)
{
    view_of_leader(&view);
    view.guard.stop_requested = true;
    view_edit_walsender(&view, "b")->replay = view.pg.position;
    view.pg.primary.stalled_ms = SYNC_WAKEUP_MS;
    DECIDES(&view, "stop-primary", ACT_SYNC_WAKE);
    view.pg.primary.stalled_ms = 0;
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    DECIDES(&view, "stop-primary", ACT_HANDOVER);
}
END_TEST

START_TEST(checkpoints_repeat_while_they_shrink)
{
    ck_assert(!checkpoint_should_repeat(1, 0, CHECKPOINT_SHORT_MS));
    ck_assert(checkpoint_should_repeat(1, 0, 4000));
    ck_assert(checkpoint_should_repeat(2, 4000, 1900));
    ck_assert(!checkpoint_should_repeat(2, 4000, 2000));
    ck_assert(!checkpoint_should_repeat(CHECKPOINT_ROUNDS_MAX, 4000, 400));
}
END_TEST

static void promoted(int64_t ago_ms)
{
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view.pg.n_walsenders = 0;
    view.pg.primary.checkpointed = false;
    view.memory.promoted_at = mono_add(view.now, -ago_ms);
    view_edit_peer(&view, "b")->data_id_revision = VIEW_KEY_REVISION - 1;
}

START_TEST(the_first_checkpoint_waits_for_a_standby)
{
    promoted(CHECKPOINT_POSTPONED_MS - 1);
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.slots_differ = true;
    PLANS(&view, ACT_POST_PROMOTION, "member slots, write history?");
    promoted(CHECKPOINT_POSTPONED_MS);
    PLANS(&view, ACT_POST_PROMOTION, "write history?, checkpoint");
    promoted(1000);
    view_edit_peer(&view, "b")->data_id_revision = VIEW_KEY_REVISION + 1; /* it has to rewind */
    ck_assert(checkpoint_is_due(&view));
    promoted(1000);
    view.dcs.sync.standbys = view_names("b", NULL);
    ck_assert(checkpoint_is_due(&view));
    promoted(1000);
    view.policy.sync_on = false;
    ck_assert(checkpoint_is_due(&view));
}
END_TEST

START_TEST(a_fresh_primary_wakes_for_its_slots_and_its_standby)
{
    static struct machine machine;
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    promoted(300);
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    ck_assert_int_eq(machine_next_cycle_timing(&machine).in_ms, 200);
    view_edit_peer(&view, "b")->member.state = MEMBER_RUNNING;
    ck_assert(machine_next_cycle_timing(&machine).busy);
    view.policy.sync_on = false;
    ck_assert(!machine_next_cycle_timing(&machine).busy);
    promoted(SYNC_EXPECTED_MS);
    ck_assert(!machine_next_cycle_timing(&machine).busy);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/short_takeover");
    TCase *tests = tcase_create("takeover");
    tcase_add_test(tests, the_key_goes_when_every_process_is_exiting);
    tcase_add_test(tests, nothing_else_happens_before_the_processes_are_gone);
    tcase_add_test(tests, suspended_fencing_needs_the_processes_gone);
    tcase_add_test(tests, a_handover_goes_on_when_the_successor_has_the_shutdown_checkpoint);
    tcase_add_test(tests, a_server_that_is_shut_down_is_left_to_exit);
    tcase_add_test(tests, the_control_file_of_a_starting_server_is_not_believed);
    tcase_add_test(tests, an_asynchronous_handover_waits_for_the_exit);
    tcase_add_test(tests, a_former_primary_stays_for_the_takeover);
    tcase_add_test(tests, a_stopping_primary_wakes_its_standby_but_keeps_it);
    tcase_add_test(tests, checkpoints_repeat_while_they_shrink);
    tcase_add_test(tests, the_first_checkpoint_waits_for_a_standby);
    tcase_add_test(tests, a_fresh_primary_wakes_for_its_slots_and_its_standby);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
