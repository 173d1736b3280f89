/* An upgrade's decisions when the cluster changes under it. */
#include <string.h>

#include "cluster/tested.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/transactions.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/postgres/slots/rules/slot_tracking.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct txn txn;

static void record(enum upgrade_phase phase)
{
    txn = (struct txn){ .n_writes = 0 };
    view.dcs.upgrade = (struct upgrade){ .phase = phase,
                                         .from = 17,
                                         .to = 18,
                                         .leader = "b",
                                         .old_system_id = 42,
                                         .new_system_id = 43 };
    view.upgrade.major = 17;
    view.upgrade.finding = view.dcs.peers[0].member.upgrade.finding = UPGRADE_FOUND_NOTHING;
    if (phase == UPGRADE_COMMITTED)
        view.dcs.initialize = 43;
}

static enum err_code build(enum step_kind kind)
{
    return upgrade_build_txn(&view, kind, &txn, NULL);
}

START_TEST(nothing_is_written_for_a_changed_request_or_unreadable_data)
{
    view_of_leader(&view);
    record(UPGRADE_FAILED);
    ck_assert_int_eq(build(STEP_BEGIN_UPGRADE), ERR_REFUSED);
    ck_assert_int_eq(build(STEP_COMMIT_UPGRADE), ERR_REFUSED);
    ck_assert_int_eq(build(STEP_RECORD_UPGRADE), ERR_OK);
    view.dcs.upgrade.phase = UPGRADE_PREPARING;
    ck_assert_int_eq(build(STEP_BEGIN_UPGRADE), ERR_REFUSED);
    view.dcs.upgrade.phase = UPGRADE_RUNNING;
    ck_assert_int_eq(build(STEP_COMMIT_UPGRADE), ERR_REFUSED);
    view.upgrade.files.stage = STAGE_LINKING;
    ck_assert_int_eq(build(STEP_COMMIT_UPGRADE), ERR_REFUSED);
    ck_assert_uint_eq(txn.n_writes, 0);
    view.upgrade.files.system_id = 43;
    ck_assert_int_eq(build(STEP_COMMIT_UPGRADE), ERR_OK);
}
END_TEST

START_TEST(only_the_leading_primary_judges_a_request)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    record(UPGRADE_PREPARING);
    view.upgrade.idle_slots = 1;
    view.dcs.upgrade.accepts_slots = true;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_POSSIBLE);
    view.lease.owns_key = false;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_NOT_YET);
    view.upgrade.files.stage = STAGE_LINKING;
    ck_assert(!upgrade_next_record(&view, &txn.upgrade));
    view.pg.in_recovery = true;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_NOT_YET);
}
END_TEST

START_TEST(an_attempt_is_undone_if_another_member_has_upgraded)
{
    view_of_stopped(&view);
    record(UPGRADE_COMMITTED);
    view.upgrade.files = (struct upgrade_files){ STAGE_LINKING, 44 };
    PLANS(&view, ACT_SETTLE_UPGRADE, "undo pg_upgrade");
}
END_TEST

START_TEST(superseded_data_does_not_lead)
{
    view_of_lost_postmaster(&view);
    record(UPGRADE_COMMITTED);
    DECIDES(&view, "upgrade", ACT_RELEASE);
}
END_TEST

START_TEST(half_rewound_data_is_no_way_back)
{
    char words[VIEW_PLAN_TEXT];
    view_of_stopped(&view);
    record(UPGRADE_COMMITTED);
    view.pg.down.rewinding = true;
    const struct decision decision = DECIDES(&view, "upgrade", ACT_RECLONE);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert(strstr(plan_words(&plan, words), step_name(STEP_SET_ASIDE)));
}
END_TEST

START_TEST(kept_data_stays_until_the_clone_is_checked)
{
    view_of_standby(&view);
    record(UPGRADE_DONE);
    view.upgrade.files.stage = STAGE_KEPT;
    ck_assert(upgrade_clones_from_leader(&view) && upgrade_files_are_obsolete(&view));
    view.pg.unsearched = true;
    ck_assert(!upgrade_files_are_obsolete(&view));
}
END_TEST

START_TEST(a_clone_that_does_not_start_allows_a_revert)
{
    view_of_leaderless(&view);
    record(UPGRADE_COMMITTED);
    view.pg.system_id = 43;
    view.pg.state = PG_DOWN;
    view.upgrade.files = (struct upgrade_files){ STAGE_KEPT, 42 };
    ck_assert_ptr_null(upgrade_revert_objection(&view));
}
END_TEST

START_TEST(kept_data_returns_neither_over_current_data_nor_without_a_revert)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leaderless(&view);
    record(UPGRADE_REVERTED);
    view.upgrade.files = (struct upgrade_files){ STAGE_KEPT, 42 };
    ck_assert(!rule_upgrade(&view, &decision));
    record(UPGRADE_NONE);
    view.pg.dir = DATA_DIR_EMPTY;
    ck_assert(!rule_upgrade(&view, &decision));
}
END_TEST

START_TEST(a_member_that_never_streams_does_not_delay_the_end)
{
    view_of_leader(&view);
    record(UPGRADE_COMMITTED);
    view.dcs.peers[0].member.streaming = view.upgrade.analyzed = true;
    struct member *late = &view_add_peer(&view, "c")->member;
    late->upgrade.unfinished = late->tags.nostream = true;
    ck_assert(upgrade_next_record(&view, &txn.upgrade));
    ck_assert_int_eq(txn.upgrade.phase, UPGRADE_DONE);
}
END_TEST

START_TEST(slots_from_before_the_upgrade_are_forgotten)
{
    struct status seen = { .n_slots = 1 }, announced = seen;
    view_of_lost_postmaster(&view);
    view.upgrade.files.stage = _i ? STAGE_LINKING : STAGE_PREPARED;
    slot_tracking_update(&(struct slot_records){ .seen = &seen, .announced = &announced },
                         &(struct slot_input){ .view = &view });
    ck_assert(seen.n_slots == !_i && announced.n_slots == !_i);
}
END_TEST

START_TEST(superseded_data_does_not_keep_fencing_suspended)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_lost_postmaster(&view);
    record(UPGRADE_COMMITTED);
    view.lease.owns_key = view.dcs.leader_exists = false;
    view.dcs.holder.fencing_suspended = true;
    ck_assert(rule_upgrade(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_RESUME_FENCING);
}
END_TEST

START_TEST(every_member_must_support_the_version)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    record(UPGRADE_PREPARING);
    struct upgrade_report *peer = &view.dcs.peers[0].member.upgrade;
    view.dcs.upgrade.to = peer->newest_major = POSTGRES_NEWEST_TESTED - 1;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_POSSIBLE);
    view.dcs.upgrade.to = POSTGRES_NEWEST_TESTED;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_REFUSED);
    peer->survey--;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_UNANSWERED);
    peer->survey++;
    peer->newest_major = POSTGRES_NEWEST_TESTED;
    peer->finding = UPGRADE_FOUND_OLD_PGBACKREST;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_REFUSED);
    peer->finding = UPGRADE_FOUND_NOTHING;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_POSSIBLE);
    peer->newest_major++;
    view.dcs.upgrade.to++;
    ck_assert_int_eq(upgrade_judge(&view, &view.dcs.upgrade, why), UPGRADE_REFUSED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("upgrade_refusals");
    TCase *tests = tcase_create("upgrade_refusals");
    tcase_add_test(tests, nothing_is_written_for_a_changed_request_or_unreadable_data);
    tcase_add_test(tests, only_the_leading_primary_judges_a_request);
    tcase_add_test(tests, an_attempt_is_undone_if_another_member_has_upgraded);
    tcase_add_test(tests, superseded_data_does_not_lead);
    tcase_add_test(tests, half_rewound_data_is_no_way_back);
    tcase_add_test(tests, kept_data_stays_until_the_clone_is_checked);
    tcase_add_test(tests, a_clone_that_does_not_start_allows_a_revert);
    tcase_add_test(tests, kept_data_returns_neither_over_current_data_nor_without_a_revert);
    tcase_add_test(tests, a_member_that_never_streams_does_not_delay_the_end);
    tcase_add_loop_test(tests, slots_from_before_the_upgrade_are_forgotten, 0, 2);
    tcase_add_test(tests, superseded_data_does_not_keep_fencing_suspended);
    tcase_add_test(tests, every_member_must_support_the_version);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
