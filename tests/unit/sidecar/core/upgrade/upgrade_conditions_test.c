#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/plan/txn.h"
#include "sidecar/core/upgrade/log_names.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/transactions.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct upgrade *const record = &view.dcs.upgrade;
static char why[LIMIT_REASON];

/* Both members are ready for an upgrade to version 18, or for a restore of this kind. */
static void ready_for(const char *restore_kind)
{
    view_of_leader(&view);
    view.pg.repository = true;
    view.upgrade.major = 17;
    view.upgrade.finding = view.dcs.peers[0].member.upgrade.finding = UPGRADE_FOUND_NOTHING;
    *record = (struct upgrade){ .phase = UPGRADE_PREPARING, .to = 18, .leader = "a" };
    text_copy(record->restore.kind, sizeof(record->restore.kind), restore_kind);
}

static enum upgrade_verdict judge(void)
{
    return upgrade_judge(&view, record, why);
}

START_TEST(only_some_actions_have_a_name_of_their_own_in_a_restore)
{
    ready_for("latest");
    ck_assert_str_eq(action_name_in(&view, ACT_PREPARE_UPGRADE), "prepare restore");
    ck_assert_str_eq(action_name_in(&view, ACT_WAIT), "wait");
    ready_for("");
    ck_assert_str_eq(action_name_in(&view, ACT_PREPARE_UPGRADE), "prepare upgrade");
}
END_TEST

START_TEST(a_standbys_own_slots_need_consent)
{
    ready_for("");
    view.dcs.peers[0].member.upgrade.own_slots = true;
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    record->accepts_slots = true;
    ck_assert_int_eq(judge(), UPGRADE_POSSIBLE);
}
END_TEST

START_TEST(a_restore_lists_the_slots_that_it_would_lose)
{
    ready_for("latest");
    view.dcs.peers[0].member.upgrade.own_slots = true;
    text_copy(view.dcs.peers[0].member.upgrade.detail,
              sizeof(view.dcs.peers[0].member.upgrade.detail), "cdc");
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    ck_assert_ptr_nonnull(strstr(why, "On b: cdc"));
    record->accepts_space = true;
    view.dcs.peers[0].member.upgrade.finding = UPGRADE_FOUND_NO_SPACE;
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    ck_assert_ptr_nonnull(strstr(why, "On b: see pg_replication_slots"));
    ready_for("latest");
    view.upgrade.own_slots = view.dcs.peers[0].member.upgrade.own_slots = true;
    memset(view.upgrade.detail, 'x', UPGRADE_DETAIL_MAX - 1);
    memset(view.dcs.peers[0].member.upgrade.detail, 'x', UPGRADE_DETAIL_MAX - 1);
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    ck_assert_ptr_nonnull(strstr(why, "x..."));
}
END_TEST

START_TEST(a_stopped_member_or_moved_data_refuses_the_request)
{
    ready_for("");
    view.policy.any_stopped = true;
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    ready_for("latest");
    ck_assert_int_eq(judge(), UPGRADE_POSSIBLE);
    record->restored.id = view.upgrade.files.abandoned_by = 5;
    ck_assert_int_eq(judge(), UPGRADE_REFUSED);
    ready_for("");
    record->phase = UPGRADE_COMMITTED;
    view.policy.stopped = true;
    ck_assert_ptr_nonnull(strstr(upgrade_revert_objection(&view), "pgvigilctl start"));
}
END_TEST

START_TEST(a_keeper_counts_only_while_its_key_exists)
{
    ready_for("undo");
    record->restored = (struct last_restore){ .id = 5, .original = 1, .kept = 5, .keeper = "b" };
    view.upgrade.files.has_abandoned = view.dcs.peers[0].member.upgrade.moved_back = true;
    ck_assert(!restore_may_undo_here(&view, why));
    ck_assert_str_eq(restore_find_moved_back(&view), "b");
    view.dcs.peers[0].has_key = false;
    ck_assert(restore_may_undo_here(&view, why));
    ck_assert_ptr_null(restore_find_moved_back(&view));
    view.dcs.n_peers = 0;
    ck_assert(restore_may_undo_here(&view, why));
}
END_TEST

START_TEST(an_undo_without_a_leader_compares_the_holder_record)
{
    static struct txn txn;
    ready_for("undo");
    view.dcs.leader_exists = view.lease.owns_key = false;
    view.dcs.holder.released = view.memory.upgrade.prepared = true;
    record->restore.leaderless = record->restore.accepts_unarchived = true;
    record->restore.new_timeline = 3;
    txn_init(&txn, "a");
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_BEGIN_UPGRADE, &txn, NULL), ERR_OK);
    ck_assert_int_eq(txn.compares[txn.n_compares - 1].key, TXN_HOLDER);
}
END_TEST

START_TEST(an_undo_is_committed_only_on_its_own_timeline)
{
    static struct txn txn;
    ready_for("undo");
    record->phase = UPGRADE_RUNNING;
    record->restore.new_timeline = 3;
    view.upgrade.files = (struct upgrade_files){ STAGE_LINKING, 42, .timeline = 4 };
    txn_init(&txn, "a");
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_COMMIT_UPGRADE, &txn, NULL), ERR_REFUSED);
    view.upgrade.files.timeline = 3;
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_COMMIT_UPGRADE, &txn, NULL), ERR_OK);
}
END_TEST

START_TEST(the_final_record_has_the_warnings_and_the_stop_point)
{
    static struct upgrade next;
    ready_for("");
    record->phase = UPGRADE_COMMITTED;
    view.upgrade.analyzed = view.upgrade.has_warnings = true;
    ck_assert(upgrade_next_record(&view, &next));
    ck_assert_ptr_nonnull(strstr(next.reason, "warnings"));
    text_copy(record->restore.kind, sizeof(record->restore.kind), "undo");
    text_copy(record->restored.stop, sizeof(record->restored.stop), "at noon");
    ck_assert(upgrade_next_record(&view, &next));
    ck_assert_ptr_nonnull(strstr(next.reason, "original"));
    ck_assert_ptr_nonnull(strstr(next.reason, "; at noon"));
}
END_TEST

START_TEST(a_failed_undo_of_pg_upgrade_does_not_hold_back_the_successor)
{
    ready_for("");
    upgrade_note_plan_end(&view,
                          &(struct ended){ .kind = STEP_UNDO_UPGRADE, .plan = OUTCOME_FAILED });
    ck_assert_int_eq(view.memory.upgrade.restart_until.ms, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/upgrade_conditions");
    TCase *tests = tcase_create("upgrade_conditions");
    tcase_add_test(tests, only_some_actions_have_a_name_of_their_own_in_a_restore);
    tcase_add_test(tests, a_standbys_own_slots_need_consent);
    tcase_add_test(tests, a_restore_lists_the_slots_that_it_would_lose);
    tcase_add_test(tests, a_stopped_member_or_moved_data_refuses_the_request);
    tcase_add_test(tests, a_keeper_counts_only_while_its_key_exists);
    tcase_add_test(tests, an_undo_without_a_leader_compares_the_holder_record);
    tcase_add_test(tests, an_undo_is_committed_only_on_its_own_timeline);
    tcase_add_test(tests, the_final_record_has_the_warnings_and_the_stop_point);
    tcase_add_test(tests, a_failed_undo_of_pg_upgrade_does_not_hold_back_the_successor);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
