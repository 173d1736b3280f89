/* I2: the evidence about the copy that remains. */
#include <string.h>

#include "sidecar/core/machine.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/sync/sync_wait.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct machine machine;

static enum gate_verdict verdict(enum action action, struct step step)
{
    const struct plan plan = { action, 1, { step }, .successor = "b" };
    return gate_for_step(&view, &plan, 0, &(struct plan_memory){ .flush = LSN_NONE }).verdict;
}

START_TEST(data_is_kept_if_its_source_has_changed)
{
    view_of_stopped(&view);
    ck_assert_int_eq(verdict(ACT_RECLONE, (struct step){ STEP_KEEP_OLD_DATA, .name = "c" }),
                     GATE_CLOSED);
    ck_assert_int_eq(verdict(ACT_SETTLE_UPGRADE, (struct step){ .kind = STEP_KEEP_OLD_DATA }),
                     GATE_OPEN);
    view.policy.standby_cluster = view.policy.remote_restores = true;
    ck_assert_int_eq(verdict(ACT_REWIND, (struct step){ STEP_RECOVER, .name = REMOTE_NAME }),
                     GATE_CLOSED);
}
END_TEST

START_TEST(a_primary_does_not_stop_for_a_damaged_successor)
{
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_leader(&view);
    view.dcs.peers[0].member.damaged = true;
    machine.decision = (struct decision){ .action = ACT_RELEASE, .peer = "b" };
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_PLAN });
    ck_assert_uint_eq(machine.run.plan.n, 0);
    view.pg.in_recovery = true;
    ck_assert_int_eq(verdict(ACT_HANDOVER, (struct step){ .kind = STEP_STOP_FAST }), GATE_OPEN);
}
END_TEST

START_TEST(canceling_no_schedule_leaves_the_last_request)
{
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_RESTART });
    machine_step(&machine, &(struct machine_event){ .kind = MACHINE_CANCEL_RESTART });
    ck_assert_int_eq(machine_last_request(&machine)->outcome, OPERATION_PENDING);
}
END_TEST

START_TEST(a_damaged_primary_yields_only_to_standbys_that_can_elect_one)
{
    view_of_lost_postmaster(&view);
    view.pg.damage[0] = 'x';
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_CLOSED);
    view.dcs.sync.quorum = 1;
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_OPEN);
}
END_TEST

START_TEST(a_damaged_standby_is_not_cloned)
{
    view_of_stopped(&view);
    struct member *other = &view_add_peer(&view, "c")->member;
    other->tags.clonefrom = other->streaming = true;
    ck_assert_str_eq(view_clone_source(&view), "c");
    other->damaged = true;
    ck_assert_str_eq(view_clone_source(&view), "b");
}
END_TEST

START_TEST(a_history_of_skipped_timelines_has_no_common_one)
{
    view_of_stopped(&view);
    view.dcs.peers[0].member.timeline = 9;
    view.dcs.confirmed = (struct timeline){ .tli = 9, .n = 1, .entries = { { 1, 100 } } };
    view.pg.timeline = (struct timeline){ .tli = 3, .n = 1, .entries = { { 2, 200 } } };
    ck_assert_uint_eq(history_last_common_timeline(&view), 0);
}
END_TEST

START_TEST(a_crashed_primary_waits_only_for_a_successor_that_can_lead)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_lost_postmaster(&view);
    view.lease.owns_key = false;
    view.pg.state_since = view.now;
    view.dcs.peers[0].asked = view.dcs.peers[0].answered = true;
    ck_assert(rule_wait_for_successor(&view, &decision));
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    ck_assert(!rule_wait_for_successor(&view, &decision));
    view.dcs.confirmed_lsn = VIEW_LSN;
    view.dcs.failsafe = view_names("a", NULL);
    ck_assert(!rule_wait_for_successor(&view, &decision));
}
END_TEST

START_TEST(an_asynchronous_standby_confirms_no_commit)
{
    view_of_leader(&view);
    struct sync_wait wait = { mono_add(view.now, -500), VIEW_LSN };
    view.pg.primary.waiters = 1;
    view.pg.walsenders[0].sync = false;
    ck_assert_int_eq(sync_wait_update(&wait, &view.pg, view.now), 500);
}
END_TEST

START_TEST(a_promotion_asks_only_this_cluster_s_archive)
{
    view_of_leaderless(&view);
    view.pg.has_archived = true;
    const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_PROMOTE });
    ck_assert_int_eq(plan.steps[0].kind, STEP_LIST_TIMELINES);
    view.memory.promotion.cleared_for = 1;
    ck_assert(!gate_asks_archive(&view));
}
END_TEST

START_TEST(a_crashed_primary_does_not_wait_for_a_silent_successor_or_too_few_voters)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_lost_postmaster(&view);
    view.lease.owns_key = false;
    view.pg.state_since = mono_add(view.now, -VIEW_TTL_MS);
    view_add_peer(&view, "c");
    ck_assert(rule_wait_for_successor(&view, &decision));
    view.dcs.sync.quorum = 1;
    ck_assert(!rule_wait_for_successor(&view, &decision));
    view.dcs.sync.quorum = 0;
    view.dcs.peers[0].asked = true;
    ck_assert(!rule_wait_for_successor(&view, &decision));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("surviving_copy");
    TCase *tests = tcase_create("surviving_copy");
    tcase_add_test(tests, data_is_kept_if_its_source_has_changed);
    tcase_add_test(tests, a_primary_does_not_stop_for_a_damaged_successor);
    tcase_add_test(tests, canceling_no_schedule_leaves_the_last_request);
    tcase_add_test(tests, a_damaged_primary_yields_only_to_standbys_that_can_elect_one);
    tcase_add_test(tests, a_damaged_standby_is_not_cloned);
    tcase_add_test(tests, a_history_of_skipped_timelines_has_no_common_one);
    tcase_add_test(tests, a_crashed_primary_waits_only_for_a_successor_that_can_lead);
    tcase_add_test(tests, an_asynchronous_standby_confirms_no_commit);
    tcase_add_test(tests, a_promotion_asks_only_this_cluster_s_archive);
    tcase_add_test(tests, a_crashed_primary_does_not_wait_for_a_silent_successor_or_too_few_voters);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
