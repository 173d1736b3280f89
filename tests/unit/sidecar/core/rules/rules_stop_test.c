/* A stop that the guard reported (G2). */
#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* Part 6: the stop of the primary's container is a switchover, to whom it may concern. */
START_TEST(primary_hands_over)
{
    struct view view;
    view_of_leader(&view);
    view.guard.stop_requested = true;
    struct decision decision = DECIDES(&view, "stop-primary", ACT_HANDOVER);
    SAYS(decision, "ready to take over: b");
    ck_assert_str_eq(decision.peer, "");
    view_edit_peer(&view, "b")->has_key = false;
    decision = DECIDES(&view, "stop-primary", ACT_HANDOVER);
    SAYS(decision, "no standby is ready");
}
END_TEST

/* Nothing but safety is more urgent than the stop: the store may be away, the head dizzy, the
 * cluster paused. */
START_TEST(stop_comes_before_waiting)
{
    struct view view;
    view_of_leader(&view);
    view.guard.stop_requested = true;
    view.no_time_jump = false;
    view.policy.pause = true;
    view.dcs.reachable = false;
    DECIDES(&view, "stop-primary", ACT_HANDOVER);
    view.lease.held_until = view.now;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

START_TEST(a_stopped_member_hands_over_and_stays_down)
{
    struct view view;
    view_of_leader(&view);
    view.policy.stopped = true;
    view.policy.pause = _i == 1;
    DECIDES(&view, "stop-member", ACT_HANDOVER);
    view.guard.tree_alive = false;
    view.pg.state = PG_DOWN;
    DECIDES(&view, "stop-member", ACT_RELEASE);
    view_of_standby(&view);
    view.policy.stopped = true;
    DECIDES(&view, "stop-member", ACT_LEAVE);
    view.guard.tree_alive = false;
    view.pg.state = PG_DOWN;
    view.requests.restart = true;
    struct decision decision = DECIDES(&view, "stop-member", ACT_WAIT);
    SAYS(decision, "pgvigilctl start");
}
END_TEST

START_TEST(a_stopped_member_keeps_its_data)
{
    static const enum step_kind kinds[] = { STEP_REWIND, STEP_REMOVE_DATA, STEP_START_STANDBY };
    struct view view;
    struct plan plan = { .action = ACT_REWIND, .steps = { { .kind = kinds[_i], .name = "a" } } };
    const struct plan_memory memory = { 0 };
    view_of_standby(&view);
    ck_assert_int_ne(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_YIELDS);
    view.policy.stopped = true;
    ck_assert_int_eq(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_YIELDS);
}
END_TEST

/* L7: what is not held is not handed over. */
START_TEST(no_handover_without_the_lease)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.guard.stop_requested = true;
    view.lease.held_until = view.now;
    ck_assert(!rule_stop_primary(&view, &decision));
}
END_TEST

/* S5: a standby that stops in order leaves. */
START_TEST(standby_leaves)
{
    struct view view;
    view_of_standby(&view);
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-standby", ACT_LEAVE);
    /* Also one that holds the key already: it is down before the key goes (G1). */
    view_of_leader(&view);
    view.guard.stop_requested = true;
    view.pg.in_recovery = true;
    DECIDES(&view, "stop-standby", ACT_LEAVE);
}
END_TEST

/* G1: down, then the key, then the word to the guard, once. */
START_TEST(order_of_the_end)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-release", ACT_RELEASE);
    view.lease.owns_key = false;
    view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
    DECIDES(&view, "stopped", ACT_STOPPED);
    view.memory.handed_over = true;
    DECIDES(&view, "stopped", ACT_WAIT);
}
END_TEST

/* Clients are led here for up to a second more, and the successor needs our etcd; without one nobody gains. */
START_TEST(former_primary_stays_for_its_successor)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_DOWN;
    view.pg.down.was_primary = true;
    view.guard.tree_alive = false;
    view.guard.stop_requested = true;
    view.pg.state_since = mono_add(view.now, -1999);
    DECIDES(&view, "stopped", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -2000);
    DECIDES(&view, "stopped", ACT_STOPPED);
    view.pg.state_since = mono_add(view.now, -1999);
    view.pg.down.was_primary = false; /* a standby has no successor */
    DECIDES(&view, "stopped", ACT_STOPPED);
    view.pg.down.was_primary = true;
    view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
    view.dcs.n_peers = 0;
    DECIDES(&view, "stopped", ACT_STOPPED);
}
END_TEST

START_TEST(a_stopped_leader_releases_the_key_once_it_cannot_commit)
{
    struct view view;
    view_of_leader(&view);
    view.policy.stopped = view.guard.exiting = true;
    DECIDES(&view, "stop-member", ACT_RELEASE);
    view.dcs.reachable = false;
    DECIDES(&view, "stop-member", ACT_WAIT);
    view_of_stopped(&view);
    view.policy.stopped = true;
    view.dcs.reachable = false;
    DECIDES(&view, "stop-member", ACT_WAIT);
    view_of_standby(&view);
    view.policy.stopped = true;
    view.pg.stall.killed_since = view.now;
    DECIDES(&view, "stop-member", ACT_WAIT);
}
END_TEST

START_TEST(a_member_that_stays_down_clears_its_suspension_of_fencing)
{
    struct view view;
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    text_copy(view.dcs.holder.name, sizeof(view.dcs.holder.name), "a");
    view.dcs.holder.fencing_suspended = view.pg.down.was_primary = view.memory.pause.checked =
        view.policy.stopped = true;
    DECIDES(&view, "stop-member", ACT_RESUME_FENCING);
    view.policy.stopped = false;
    view.dcs.upgrade.restored = (struct last_restore){ .id = 5, .system_id = 42, .timeline = 2 };
    DECIDES(&view, "upgrade", ACT_RESUME_FENCING);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rules_stop");
    TCase *tests = tcase_create("stop");
    tcase_add_test(tests, primary_hands_over);
    tcase_add_test(tests, stop_comes_before_waiting);
    tcase_add_test(tests, no_handover_without_the_lease);
    tcase_add_test(tests, standby_leaves);
    tcase_add_loop_test(tests, a_stopped_member_keeps_its_data, 0, 3);
    tcase_add_loop_test(tests, a_stopped_member_hands_over_and_stays_down, 0, 2);
    tcase_add_test(tests, order_of_the_end);
    tcase_add_test(tests, former_primary_stays_for_its_successor);
    tcase_add_test(tests, a_stopped_leader_releases_the_key_once_it_cannot_commit);
    tcase_add_test(tests, a_member_that_stays_down_clears_its_suspension_of_fencing);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
