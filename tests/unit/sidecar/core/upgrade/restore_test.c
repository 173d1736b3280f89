/* T1 to T3: the decisions of a restore in place. */
#include <string.h>

#include "base/clean.h"
#include "cluster/pooler_json.h"
#include "cluster/upgrade_json.h"
#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/plan/poolers.h"
#include "sidecar/core/upgrade/log_names.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/transactions.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"
#include "json/json.h"

enum { ID = 500, TIMELINE = 50, OTHER_SYSTEM = 4242 };

static struct view view;
static struct upgrade *const record = &view.dcs.upgrade;
static struct txn txn;

static struct member *other(void)
{
    return &view_edit_peer(&view, "b")->member;
}

static void restore(enum upgrade_phase phase, const char *member)
{
    uint64_t system = view.dcs.initialize;
    *record = (struct upgrade){ .phase = phase,
                                .requested_ms = ID,
                                .old_system_id = system,
                                .new_system_id = system,
                                .sync = view.dcs.sync,
                                .restore = { "latest", .system_id = system },
                                .mod_revision = 9000 };
    text_copy(record->leader, LIMIT_NAME, member);
    if (upgrade_is_committed(record))
        record->restored = (struct last_restore){ ID, system, TIMELINE };
    view.pg.repository = true;
    view.upgrade.finding = UPGRADE_FOUND_NOTHING;
    if (view.dcs.n_peers > 0)
        other()->upgrade.finding = UPGRADE_FOUND_NOTHING;
    upgrade_update_memory(&view, ACT_WAIT);
}

static struct decision decides(enum action action, const char *words)
{
    struct decision decision = DECIDES(&view, "upgrade", action);
    SAYS(decision, words);
    return decision;
}

static void fails(const char *words)
{
    (void)decides(ACT_RECORD_UPGRADE, words);
}

static enum err_code commit(void)
{
    txn_init(&txn, "a");
    return upgrade_build_txn(&view, STEP_COMMIT_UPGRADE, &txn, NULL);
}

static bool is_given_up(void)
{
    return step_check_condition(&view, &(struct step){ .kind = STEP_RESTORE },
                                &(struct plan_memory){ 0 }) == AWAIT_FAILED;
}

START_TEST(a_request_needs_its_consents_but_no_standby_or_sound_data)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    restore(UPGRADE_PREPARING, "a");
    view.upgrade.files.stage = STAGE_SPENT;
    DECIDES(&view, "upgrade-due", ACT_PREPARE_UPGRADE);
    view.memory.upgrade.prepared = true;
    DECIDES(&view, "upgrade-due", ACT_RESTORE);
    view.pg.n_walsenders = 0;
    view.pg.damage[0] = 'x';
    record->restore.system_id = OTHER_SYSTEM;
    fails("predecessor");
    record->restore.accepts_predecessor = true;
    view.upgrade.logical_slots = 1;
    fails("slots");
    view.upgrade.logical_slots = 0;
    view.upgrade.own_slots = true;
    (void)text_copy(view.upgrade.detail, UPGRADE_DETAIL_MAX, "barman");
    fails("On a: barman");
    record->accepts_slots = true;
    ck_assert_int_eq(upgrade_judge(&view, record, why), UPGRADE_POSSIBLE);
    record->phase = UPGRADE_DONE;
    ck_assert_int_eq(upgrade_judge(&view, record, why), UPGRADE_NOT_YET);
    record->phase = UPGRADE_PREPARING;
    view.dcs.same_cluster = false;
    fails("etcd");
    view.pg.repository = false;
    fails("built-in");
    view.policy.pause = true;
    fails("paused");
    view.policy.standby_cluster = true;
    fails("standby cluster");
}
END_TEST

START_TEST(an_unfinished_restore_refuses_an_upgrade)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    restore(UPGRADE_DONE, "a");
    ck_assert_int_eq(upgrade_judge(&view, &(struct upgrade){ .to = 18 }, why), UPGRADE_REFUSED);
    ck_assert_ptr_nonnull(strstr(why, "--finish"));
}
END_TEST

START_TEST(without_a_leader_no_primary_may_be_running)
{
    view_of_leaderless(&view);
    restore(UPGRADE_PREPARING, "a");
    record->restore.leaderless = view.memory.upgrade.prepared = true;
    fails("unarchived");
    record->restore.accepts_unarchived = view.dcs.holder.fencing_suspended = true;
    PLANS(
        &view, ACT_RESTORE,
        "begin upgrade, fast stop {b}?, kill, restore backup, commit upgrade, install upgraded data");
    ck_assert(!is_given_up());
    view.dcs.holder.released = false;
    fails("lease");
    view.dcs.holder.exists = false;
    fails("pause");
    view.dcs.holder.fencing_suspended = false;
    view.memory.failsafe_ack_until = MONO_NEVER;
    fails("failsafe");
    view.tags.nofailover = true;
    fails("nofailover");
    record->phase = UPGRADE_RUNNING;
    view.upgrade.files =
        (struct upgrade_files){ STAGE_LINKING, view.dcs.initialize, ID, TIMELINE, 1 };
    view.memory.failsafe_ack_until = view.now;
    ck_assert_int_eq(commit(), ERR_OK);
    view.lease.owns_key = true;
    ck_assert_int_eq(commit(), ERR_REFUSED);
    view.dcs.leader_exists = true;
    ck_assert(commit() == ERR_REFUSED && is_given_up());
}
END_TEST

START_TEST(an_empty_cluster_is_restored_instead_of_bootstrapped)
{
    view_of_nothing(&view);
    restore(UPGRADE_PREPARING, "b");
    record->restore.leaderless = true;
    (void)decides(ACT_WAIT, "b is restoring");
    record->leader[0] = 'a';
    (void)decides(ACT_PREPARE_UPGRADE, "restore");
    record->phase = UPGRADE_RUNNING;
    view.upgrade.files = (struct upgrade_files){ STAGE_LINKING, OTHER_SYSTEM, ID, TIMELINE, 1 };
    ck_assert(commit() == ERR_OK && txn.system_id == OTHER_SYSTEM &&
              txn.upgrade.restored.original == 0);
}
END_TEST

START_TEST(the_record_decides_between_the_directories)
{
    view_of_lost_postmaster(&view);
    restore(UPGRADE_RUNNING, "a");
    struct pooler_answer answer = { .report = poolers_build_report(&view, &(struct run){ 0 }) };
    auto_json json_t *json = pooler_answer_to_json(&answer);
    ck_assert_int_eq(json_int_at(json, "restore"), ID);
    view.upgrade.files =
        (struct upgrade_files){ STAGE_LINKING, view.dcs.initialize, -1, TIMELINE, 9 };
    (void)decides(ACT_WAIT, "cannot be read");
    ck_assert_int_eq(commit(), ERR_REFUSED);
    view.upgrade.files.restore = ID;
    fails("interrupted");
    view.dcs.reserved_timeline = TIMELINE;
    ck_assert_int_eq(commit(), ERR_REFUSED);
    view.dcs.reserved_timeline = 0;
    record->restored = (struct last_restore){ ID - 1, OTHER_SYSTEM, 8 };
    ck_assert(commit() == ERR_OK && txn.timeline == TIMELINE && txn.upgrade.restored.original == 9);
    record->restored.system_id = view.dcs.initialize;
    ck_assert(commit() == ERR_OK && txn.upgrade.restored.original == 9);
    record->restored.original = 7;
    record->restored.unarchived = 8;
    ck_assert(commit() == ERR_OK && txn.upgrade.restored.original == 7 &&
              txn.upgrade.restored.unarchived);
    record->phase = UPGRADE_FAILED;
    ck_assert(is_given_up());
    PLANS(&view, ACT_SETTLE_UPGRADE, "undo pg_upgrade");
    *record = txn.upgrade;
    PLANS(&view, ACT_SETTLE_UPGRADE, "install upgraded data");
    record->restored.kept = record->restored.id++; /* another member has restored since */
    PLANS(&view, ACT_SETTLE_UPGRADE, "install upgraded data");
    ck_assert_ptr_nonnull(upgrade_revert_objection(&view));
}
END_TEST

START_TEST(abandoned_data_is_stopped_and_replaced)
{
    view_of_standby(&view);
    restore(UPGRADE_COMMITTED, "b");
    (void)decides(ACT_FENCE, "before a restore");
    view.memory.upgrade.running = true;
    (void)decides(ACT_WAIT, "before a restore");
    view_of_lost_postmaster(&view);
    restore(UPGRADE_DONE, "b");
    (void)decides(ACT_RELEASE, "before a restore");
    view_of_stopped(&view);
    restore(UPGRADE_DONE, "b");
    record->phase = UPGRADE_FAILED; /* a later attempt */
    ck_assert(upgrade_clones_from_leader(&view));
    ck_assert(decides(ACT_RECLONE, "").keeps_data && upgrade_keeps_data_until_cloned(&view));
    view.upgrade.files.stage = STAGE_KEPT;
    ck_assert(!decides(ACT_RECLONE, "").keeps_data);
    record->restored.unarchived = TIMELINE;
    ck_assert(decides(ACT_RECLONE, "").keeps_data && !upgrade_keeps_data_until_cloned(&view));
    view.pg.no_space = true;
    ck_assert(decides(ACT_WAIT, "does not fit").needs_reinit);
    record->accepts_space = true;
    ck_assert(decides(ACT_WAIT, "does not fit").needs_reinit);
    record->restored.unarchived = 0;
    ck_assert(!decides(ACT_RECLONE, "").keeps_data);
    view.policy.pause = true;
    (void)decides(ACT_WAIT, "paused");
    view.requests.reinit = true;
    (void)decides(ACT_RECLONE, "reinitialization");
    view.dcs.leader_exists = false;
    view_ask_failover(&view, "", "a");
    ck_assert(decides(ACT_WAIT, "--accept unarchived").race_blocked);
}
END_TEST

START_TEST(an_undo_runs_where_the_original_is_kept)
{
    char why[LIMIT_REASON];
    view_of_leader(&view);
    ck_assert(!restore_may_undo_here(&view, why));
    restore(UPGRADE_DONE, "a");
    record->restored.original = 1;
    ck_assert(restore_may_undo_here(&view, why)); /* a record of release 0.6.0 */
    record->restored.keeper[0] = 'b';
    ck_assert(!restore_may_undo_here(&view, why) && strstr(why, "--candidate b") != NULL);
    view.dcs.leader_exists = false;
    ck_assert(!restore_may_undo_here(&view, why) && strstr(why, "--member b") != NULL);
    view.upgrade.files.has_abandoned = true;
    ck_assert(!restore_may_undo_here(&view, why));
    record->restored.keeper[0] = 'z'; /* this member's former name */
    ck_assert(restore_may_undo_here(&view, why));
    record->restored.keeper[0] = 'a';
    ck_assert(restore_may_undo_here(&view, why));
    ck_assert_str_eq(action_name_in(&view, ACT_RECORD_UPGRADE), "record restore");
}
END_TEST

START_TEST(an_undo_reserves_its_timeline_against_every_member)
{
    view_of_leader(&view);
    restore(UPGRADE_PREPARING, "a");
    record->restore =
        (struct restore_request){ "undo", .source = ID - 1, .new_timeline = TIMELINE };
    view.memory.upgrade.prepared = true;
    txn_init(&txn, "a");
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_BEGIN_UPGRADE, &txn, NULL), ERR_OK);
    const struct upgrade begun = txn.upgrade;
    view.dcs.reserved_timeline = txn.timeline;
    text_copy(view.dcs.reserved_by, LIMIT_NAME, txn.self);
    ck_assert_uint_eq(gate_used_timeline(&view, &(struct plan_memory){ 0 }), TIMELINE);
    txn_init(&txn, "a");
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_BEGIN_UPGRADE, &txn, NULL), ERR_REFUSED);
    *record = begun;
    view.upgrade.files =
        (struct upgrade_files){ STAGE_LINKING, view.dcs.initialize, ID, TIMELINE, 2 };
    ck_assert(commit() == ERR_OK && txn.upgrade.restored.original == 0 &&
              restore_is_unfinished(&txn.upgrade));
    view.dcs.reserved_timeline++;
    ck_assert_int_eq(commit(), ERR_REFUSED);
    ck_assert_str_eq(step_name_in(&view, STEP_RESTORE), "recover original data");
}
END_TEST

START_TEST(a_try_does_not_become_the_original_after_a_lost_undo)
{
    char why[LIMIT_REASON];
    auto_text struct text value = text_new(LIMIT_FILE);
    view_of_lost_postmaster(&view);
    restore(UPGRADE_RUNNING, "b");
    record->restore = (struct restore_request){ "undo", .new_timeline = TIMELINE };
    record->restored =
        (struct last_restore){ ID - 1, view.dcs.initialize, 2, 1, .kept = ID - 1, .keeper = "b" };
    view.upgrade.files =
        (struct upgrade_files){ STAGE_LINKING, view.dcs.initialize, ID, TIMELINE, 2 };
    ck_assert_int_eq(commit(), ERR_OK);
    upgrade_write(&value, &txn.upgrade);
    restore(UPGRADE_RUNNING, "a");
    record->restored = upgrade_from_json(text_str(&value), 1).restored;
    ck_assert(!restore_may_undo_here(&view, why) && strstr(why, "--timeline 1") != NULL);
    const struct last_restore *next = &txn.upgrade.restored;
    view.upgrade.files.timeline++;
    ck_assert(commit() == ERR_OK && next->original == 1 && next->kept == ID - 1 &&
              next->keeper[0] == 'b' && next->undone == 0);
    view.upgrade.files.left = TIMELINE; /* the archive has the undo's data */
    ck_assert(commit() == ERR_OK && next->original == TIMELINE && next->kept == ID);
    view.upgrade.files.left = 2;
    view.pg.timeline.tli = TIMELINE; /* this member has it */
    upgrade_update_memory(&view, ACT_RESTORE);
    view.pg.timeline.tli = 0; /* no scan reads the directory during the restore */
    upgrade_update_memory(&view, ACT_RESTORE);
    ck_assert(commit() == ERR_OK && next->kept == ID && next->keeper[0] == 'a');
    ck_assert_uint_eq(next->original, 1); /* not the try's */
    ck_assert(!restore_may_undo_here(&view, why) && strstr(why, "--timeline") == NULL);
}
END_TEST

START_TEST(only_the_keeper_avoids_a_clone_from_a_backup)
{
    view_of_nothing(&view);
    restore(UPGRADE_DONE, "a");
    record->restored =
        (struct last_restore){ ID, OTHER_SYSTEM, TIMELINE, 1, .kept = ID, .keeper = "b" };
    ck_assert(!upgrade_clones_from_leader(&view));
    record->restored.keeper[0] = 'a';
    ck_assert(upgrade_clones_from_leader(&view));
    record->restored.finished = ID;
    ck_assert(!upgrade_clones_from_leader(&view));
}
END_TEST

START_TEST(kept_data_that_was_moved_back_stays_until_the_finish)
{
    view_of_stopped(&view);
    restore(UPGRADE_DONE, "b");
    record->restored.original = view.pg.timeline.tli;
    (void)decides(ACT_RECLONE, "");
    view.upgrade.files.has_abandoned = true; /* release 0.6.0 left no mark */
    (void)decides(ACT_WAIT, "--undo");
    record->restored.kept = ID;
    view.upgrade.files.abandoned_by = record->restored.finished = ID - 1;
    (void)decides(ACT_RECLONE, "");
    view.upgrade.files.abandoned_by = ID;
    view.requests.reinit = true;
    (void)decides(ACT_WAIT, "--undo");
    ck_assert_ptr_nonnull(reinit_objection(&view, false, false));
    ck_assert_str_eq(restore_find_moved_back(&view), "a");
    struct member own = { .timeline = 0 };
    struct view cloned = view;
    cloned.dcs.upgrade.phase = UPGRADE_COMMITTED;
    upgrade_fill_member(&cloned, ACT_WAIT, &own);
    ck_assert(!own.upgrade.unfinished);
    upgrade_fill_member(&cloned, ACT_RECLONE, &own);
    ck_assert(own.upgrade.unfinished);
    upgrade_fill_member(&view, ACT_WAIT, &own);
    other()->upgrade = own.upgrade;
    ck_assert_str_eq(restore_find_moved_back(&view), "b");
    other()->upgrade.moved_back = false;
    record->restored.finished = ID;
    (void)decides(ACT_RECLONE, "");
    ck_assert_ptr_null(restore_find_moved_back(&view));
    view.requests.reinit = false;
    view.pg.timeline.tli = TIMELINE + 1; /* as after a failed undo */
    ck_assert(decides(ACT_RECLONE, "").keeps_data && !upgrade_keeps_data_until_cloned(&view));
}
END_TEST

static bool is_done(void)
{
    struct upgrade next;
    return upgrade_next_record(&view, &next) && next.phase == UPGRADE_DONE;
}

START_TEST(it_ends_when_the_working_members_are_cloned)
{
    view_of_leader(&view);
    restore(UPGRADE_COMMITTED, "a");
    view.upgrade.analyzed = true;
    other()->timeline = TIMELINE - 1;
    ck_assert(!is_done());
    other()->timeline = 0;
    other()->state = MEMBER_CREATING_REPLICA;
    ck_assert(!is_done());
    other()->state = MEMBER_STARTING;
    ck_assert(!is_done());
    other()->state = MEMBER_START_FAILED;
    ck_assert(is_done());
    other()->role = MEMBER_ROLE_UNINITIALIZED;
    ck_assert(!is_done());
    other()->timeline = TIMELINE;
    other()->streaming = other()->upgrade.unfinished = other()->tags.nostream = true;
    view.dcs.sync.standbys.n = 0;
    ck_assert(!is_done());
    other()->tags.nosync = true;
    ck_assert(is_done());
    view.upgrade.analyzed = false;
    ck_assert(!is_done());
}
END_TEST

START_TEST(a_new_record_inherits_the_last_restore_and_upgrade)
{
    const struct upgrade failed = { UPGRADE_FAILED, .id = "helm-18-1",
                                    .restored = { ID, UINT64_MAX, TIMELINE } };
    struct upgrade first = { UPGRADE_RUNNING, .restore = { "name", "it's" } },
                   upgrade = { UPGRADE_PREPARING };
    struct upgrade second = { UPGRADE_FAILED, .restore = { "latest", .canceled = true } };
    auto_text struct text value = text_new(LIMIT_FILE);
    upgrade_inherit(&first, &failed);
    upgrade_write(&value, &first);
    first = upgrade_from_json(text_str(&value), 1);
    upgrade_inherit(&second, &first);
    upgrade_inherit(&upgrade, &second);
    ck_assert_str_eq(upgrade_last_id(&second), "helm-18-1");
    ck_assert(first.requested_ms > ID && restore_is_unfinished(&upgrade));
    ck_assert_uint_eq(restore_first_timeline(&upgrade, UINT64_MAX), TIMELINE);
    const struct operation running = upgrade_as_operation(&first);
    ck_assert(text_equal(running.target, "it's") && text_equal(running.phase, "restoring"));
    ck_assert_int_eq(upgrade_as_operation(&second).outcome, OPERATION_CANCELED);
    struct upgrade last = { UPGRADE_DONE, .old_system_id = 7, .new_system_id = 8 };
    upgrade_inherit(&second, &last);
    text_clear(&value);
    upgrade_write(&value, &second);
    first = upgrade_from_json(text_str(&value), 1);
    ck_assert_uint_eq(upgrade_predecessor(&first), 7);
    last.phase = UPGRADE_REVERTED;
    upgrade_inherit(&second, &last);
    ck_assert_uint_eq(upgrade_predecessor(&second), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/restore");
    TCase *tests = tcase_create("restore");
    tcase_add_test(tests, a_request_needs_its_consents_but_no_standby_or_sound_data);
    tcase_add_test(tests, without_a_leader_no_primary_may_be_running);
    tcase_add_test(tests, an_empty_cluster_is_restored_instead_of_bootstrapped);
    tcase_add_test(tests, the_record_decides_between_the_directories);
    tcase_add_test(tests, an_unfinished_restore_refuses_an_upgrade);
    tcase_add_test(tests, abandoned_data_is_stopped_and_replaced);
    tcase_add_test(tests, it_ends_when_the_working_members_are_cloned);
    tcase_add_test(tests, a_new_record_inherits_the_last_restore_and_upgrade);
    tcase_add_test(tests, an_undo_runs_where_the_original_is_kept);
    tcase_add_test(tests, an_undo_reserves_its_timeline_against_every_member);
    tcase_add_test(tests, a_try_does_not_become_the_original_after_a_lost_undo);
    tcase_add_test(tests, only_the_keeper_avoids_a_clone_from_a_backup);
    tcase_add_test(tests, kept_data_that_was_moved_back_stays_until_the_finish);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
