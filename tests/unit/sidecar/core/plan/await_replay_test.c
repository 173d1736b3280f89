/* A handover's wait for its successor's replay, with the real rules, plan and gate. */
#include "sidecar/core/plan/await_replay.h"

#include <check.h>

#include "base/instant.h"
#include "base/text.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/preempt.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { TICK_MS = 100 };

static struct view view;
static struct run run;
static struct member *successor;
static struct walsender *sender;

enum { BACKLOG = 300000 }; /* bytes, which a cold standby needs seconds for */

static void set_up(void)
{
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    run = (struct run){ .running = false };
    successor = &view_edit_peer(&view, "b")->member;
    successor->replay_ms = 9000;
    sender = view_edit_walsender(&view, "b");
    successor->replay_lsn = sender->replay = view.pg.position - BACKLOG;
}

static void cycle(void)
{
    struct effects effects = { .cycle_now = false };
    await_replay_update_memory(&view, &run);
    run_step_has_no_operation(&run, &effects);
    run_advance(&run, &view, &effects);
}

static bool waits(void)
{
    return run.running && run_current_step(&run)->kind == STEP_AWAIT_REPLAY;
}

/* Returns true if the handover waits. The primary has flushed `unseen` bytes since its last probe. */
static bool begin_after(lsn_t unseen)
{
    struct effects effects = { .cycle_now = false };
    run.running = false;
    await_replay_update_memory(&view, &run);
    const struct decision decision = decide(&view);
    ck_assert_int_eq(decision.action, ACT_HANDOVER);
    run.plan = plan_for_decision(&view, &decision);
    run_begin(&run, &view, &effects);
    if (run_current_step(&run)->kind != STEP_READ_FLUSH)
        return false;
    run.memory.flush = view.pg.position + unseen;
    cycle();
    cycle();
    return waits();
}

static bool begin(void)
{
    return begin_after(0);
}

/* Returns for how long the wait lasts, while so many bytes are replayed and written in each tick. */
static int64_t wait_ms(lsn_t replayed, lsn_t written, int64_t limit_ms)
{
    int64_t ms = 0;
    for (; waits() && ms < limit_ms; ms += TICK_MS) {
        view.now.ms += TICK_MS;
        view.lease.held_until.ms += TICK_MS;
        view.guard.deadline.ms += TICK_MS;
        view_edit_peer(&view, "b")->progress_at = view.now;
        sender->flush = view.pg.position += written;
        sender->replay =
            sender->replay + replayed < sender->flush ? sender->replay + replayed : sender->flush;
        cycle();
    }
    await_replay_update_memory(&view, &run);
    return ms;
}

/* After the wait: is the handover decided again, and without another wait? */
static bool goes_on(void)
{
    ck_assert(!run.running);
    return decide(&view).action == ACT_HANDOVER && !begin();
}

static void stop_with_grace(int64_t stop_in_ms)
{
    view.dcs.failover = (struct failover_request){ .exists = false };
    view.guard.stop_requested = true;
    view.guard.stop_by.ms = stop_in_ms != 0 ? view.now.ms + stop_in_ms : 0;
}

START_TEST(a_switchover_waits_for_a_small_backlog_without_an_estimate)
{
    successor->replay_ms = 0;
    ck_assert(begin());
    ck_assert(plan_is_preempted(ACT_HANDOVER, STEP_AWAIT_REPLAY, ACT_SYNC_REMOVE));
    ck_assert_int_eq(wait_ms(BACKLOG / 120, 0, 99000), 12000 + TICK_MS);
    successor->replay_ms = 9000; /* an estimate that is out of date refuses nothing */
    ck_assert(goes_on());
}
END_TEST

START_TEST(a_burst_since_the_last_probe_is_awaited)
{
    sender->replay = view.pg.position;
    ck_assert(begin_after(BACKLOG));
}
END_TEST

START_TEST(a_warm_standby_holds_nothing_up)
{
    sender->replay = view.pg.position - (lsn_t)_i;
    ck_assert(begin() == _i);
    ck_assert_int_eq(wait_ms(BACKLOG, 1000, 99000), _i * TICK_MS);
    ck_assert(run.running && run_current_step(&run)->kind == STEP_CHECKPOINT);
}
END_TEST

START_TEST(rounds_repeat_while_they_shrink)
{
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(BACKLOG / 32, BACKLOG / 64, 99000),
                     3200 + 1600 + 800 + 400 + 200 + 100);
    ck_assert(goes_on());
}
END_TEST

START_TEST(a_round_ends_when_no_complete_record_is_left)
{
    struct peer *peer = view_edit_peer(&view, "b");
    peer->answered = peer->awaits_wal = true;
    peer->replayed = sender->replay;
    peer->position = view.pg.position - (lsn_t)_i; /* 1: the response is from before that WAL */
    ck_assert(begin() == _i);
}
END_TEST

/* Replay stands (0), creeps (1), or is slower than the clients (2). */
START_TEST(a_long_replay_refuses_the_switchover)
{
    static const int64_t lasts_ms[] = { REPLAY_PATIENCE_MS, AWAIT_REPLAY_MS, 4000 + 8000 };
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(_i == 2 ? BACKLOG / 40 : (lsn_t)_i, _i == 2 ? BACKLOG / 20 : 0, 99000),
                     lasts_ms[_i]);
    ck_assert(!run.running);
    const struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "--accept-delay");
    view.dcs.failover.mod_revision++;
    ck_assert(begin()); /* the next request gets its own wait */
}
END_TEST

START_TEST(a_short_or_accepted_replay_is_not_refused)
{
    successor->replay_ms = _i == 0 ? REPLAY_LONG_MS : 9000;
    view.dcs.failover.accepts_delay = _i == 1;
    view.policy.stopped = _i == 2;
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(0, 0, 99000), REPLAY_PATIENCE_MS);
    ck_assert(goes_on());
}
END_TEST

START_TEST(a_forced_or_scheduled_switchover_waits_less)
{
    view.dcs.failover.accepts_delay = _i == 0;
    view.dcs.failover.scheduled_at_ms = _i == 1;
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(1, 0, 99000), REPLAY_FORCED_MS);
    ck_assert(goes_on() == (_i == 0));
}
END_TEST

START_TEST(a_stop_waits_for_a_sixth_of_its_grace_period)
{
    static const int64_t stop_in_ms[] = { 5000, 20000, 110000, 0 },
                         limit_ms[] = { 1700, 5000, 20000, 300 };
    stop_with_grace(stop_in_ms[_i]);
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(1, 0, 99000), limit_ms[_i]);
    ck_assert(goes_on());
}
END_TEST

START_TEST(neither_an_interruption_nor_a_stop_extends_the_wait)
{
    ck_assert(begin());
    (void)wait_ms(1, 0, 1000);
    stop_with_grace(5000);
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(1, 0, 99000), 1000);
    ck_assert(goes_on());
}
END_TEST

START_TEST(a_withdrawn_or_replaced_request_ends_the_plan)
{
    ck_assert(begin());
    view.dcs.failover.exists = _i == 1;
    view.dcs.failover.mod_revision++;
    ck_assert_int_eq(wait_ms(1, 0, 99000), TICK_MS);
    ck_assert(!run.running);
}
END_TEST

START_TEST(a_failover_a_damaged_primary_and_replay_that_is_held_up_do_not_wait)
{
    if (_i == 0)
        view_ask_failover(&view, "", "b");
    if (_i == 1 || _i == 2)
        (void)text_copy(view.pg.damage, sizeof(view.pg.damage), "a file is missing");
    if (_i == 2)
        stop_with_grace(20000);
    successor->replay_waits = _i == 3;
    ck_assert(!begin());
}
END_TEST

static void befall(int fault)
{
    successor->replay_ms = 0;
    if (fault == 0)
        successor->state = MEMBER_CRASHED;
    view.dcs.reachable = fault != 1;
    successor->tags.nofailover = fault == 2;
}

START_TEST(a_fault_during_the_wait_keeps_the_primary_running)
{
    ck_assert(begin());
    (void)wait_ms(1, 0, 1000);
    befall(_i);
    (void)wait_ms(0, 0, 99000);
    ck_assert(!goes_on());
}
END_TEST

START_TEST(a_fault_during_the_checkpoint_does_too)
{
    const struct plan_memory memory = { 0 };
    sender->replay = view.pg.position;
    ck_assert(!begin());
    size_t stop = 0;
    while (run.plan.steps[stop].kind != STEP_STOP_FAST)
        stop++;
    ck_assert_int_eq(gate_for_step(&view, &run.plan, stop, &memory).verdict, GATE_OPEN);
    befall(_i);
    ck_assert_int_eq(gate_for_step(&view, &run.plan, stop, &memory).verdict, GATE_CLOSED);
}
END_TEST

START_TEST(the_synchronous_standby_with_less_replay_is_chosen)
{
    view_ask_failover(&view, "a", "");
    view_add_peer(&view, "c")->member.receive_lsn = successor->receive_lsn - 1;
    view_add_walsender(&view, "c")->replay = view.pg.position;
    names_add(&view.dcs.sync.standbys, "c");
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "c");
    view_edit_peer(&view, "c")->member.replay_waits = true;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
    view_edit_peer(&view, "c")->member.replay_waits = false;
    stop_with_grace(20000); /* either may win the leader race */
    ck_assert(begin());
    ck_assert_str_eq(run.plan.successor, "c");
    view.dcs.sync = (struct sync_state){ .exists = false };
    successor->streaming = view_edit_peer(&view, "c")->member.streaming = true;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
}
END_TEST

START_TEST(a_handover_that_cannot_be_refused_does_not_wait_for_a_growing_backlog)
{
    view.dcs.failover.accepts_delay = _i == 0;
    if (_i == 1)
        stop_with_grace(110000);
    ck_assert(begin());
    ck_assert_int_eq(wait_ms(100, 200, 99000), REPLAY_PATIENCE_MS);
    ck_assert(goes_on());
}
END_TEST

START_TEST(a_stop_does_not_wait_for_a_silent_standby)
{
    stop_with_grace(110000);
    ck_assert(begin());
    view_edit_peer(&view, "b")->asked = true;
    ck_assert_int_eq(wait_ms(0, 0, 99000), TICK_MS);
}
END_TEST

/* Ends a round that took `took_ms` after one of `previous_ms`, and returns the stage. */
static enum replay_wait_stage stage_after_round(int64_t took_ms, int64_t previous_ms)
{
    run = (struct run){ .running = true,
                        .plan = { ACT_HANDOVER, 1, { { .kind = STEP_AWAIT_REPLAY, .name = "b" } } },
                        .memory.replay_round = { VIEW_LSN, mono_add(view.now, -took_ms),
                                                 previous_ms } };
    await_replay_update_memory(&view, &run);
    return view.memory.replay_wait.stage;
}

START_TEST(short_rounds_that_no_longer_shrink_end_the_wait)
{
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    view.dcs.peers[0].member.replay_lsn = VIEW_LSN;
    ck_assert_int_eq(stage_after_round(1000, 900), REPLAY_WAIT_PASSED);
    ck_assert_int_eq(stage_after_round(2 * REPLAY_LONG_MS, 900), REPLAY_WAIT_PASSED);
}
END_TEST

START_TEST(a_successor_without_a_key_is_not_awaited)
{
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    view.dcs.peers[0].has_key = false;
    ck_assert_int_eq(stage_after_round(1, 900), REPLAY_WAIT_PASSED);
}
END_TEST

START_TEST(only_a_long_replay_of_a_live_member_refuses_the_same_switchover)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    text_copy(decision.peer, sizeof(decision.peer), "b");
    view.dcs.peers[0].member.replay_ms = REPLAY_LONG_MS + 1;
    view.memory.replay_wait = (struct replay_wait_memory){ REPLAY_WAIT_GIVEN_UP, view.now,
                                                           view.dcs.failover.mod_revision };
    ck_assert(await_replay_refuse(&view, &decision));
    view.dcs.failover.mod_revision++;
    ck_assert(!await_replay_refuse(&view, &decision));
    view.dcs.failover.mod_revision--;
    text_copy(view.pg.damage, sizeof(view.pg.damage), "a file is lost");
    ck_assert(!await_replay_refuse(&view, &decision));
    view.pg.damage[0] = '\0';
    view.dcs.peers[0].has_key = false;
    ck_assert(!await_replay_refuse(&view, &decision));
    view.dcs.n_peers = 0;
    ck_assert(!await_replay_refuse(&view, &decision));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/await_replay");
    TCase *tests = tcase_create("await_replay");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_switchover_waits_for_a_small_backlog_without_an_estimate);
    tcase_add_test(tests, a_burst_since_the_last_probe_is_awaited);
    tcase_add_loop_test(tests, a_warm_standby_holds_nothing_up, 0, 2);
    tcase_add_test(tests, rounds_repeat_while_they_shrink);
    tcase_add_loop_test(tests, a_round_ends_when_no_complete_record_is_left, 0, 2);
    tcase_add_loop_test(tests, a_long_replay_refuses_the_switchover, 0, 3);
    tcase_add_loop_test(tests, a_short_or_accepted_replay_is_not_refused, 0, 3);
    tcase_add_loop_test(tests, a_forced_or_scheduled_switchover_waits_less, 0, 2);
    tcase_add_loop_test(tests, a_stop_waits_for_a_sixth_of_its_grace_period, 0, 4);
    tcase_add_test(tests, neither_an_interruption_nor_a_stop_extends_the_wait);
    tcase_add_loop_test(tests, a_withdrawn_or_replaced_request_ends_the_plan, 0, 2);
    tcase_add_loop_test(tests, a_failover_a_damaged_primary_and_replay_that_is_held_up_do_not_wait,
                        0, 4);
    tcase_add_loop_test(tests, a_fault_during_the_wait_keeps_the_primary_running, 0, 3);
    tcase_add_loop_test(tests, a_fault_during_the_checkpoint_does_too, 0, 2);
    tcase_add_test(tests, the_synchronous_standby_with_less_replay_is_chosen);
    tcase_add_loop_test(
        tests, a_handover_that_cannot_be_refused_does_not_wait_for_a_growing_backlog, 0, 2);
    tcase_add_test(tests, a_stop_does_not_wait_for_a_silent_standby);
    tcase_add_test(tests, short_rounds_that_no_longer_shrink_end_the_wait);
    tcase_add_test(tests, a_successor_without_a_key_is_not_awaited);
    tcase_add_test(tests, only_a_long_replay_of_a_live_member_refuses_the_same_switchover);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
