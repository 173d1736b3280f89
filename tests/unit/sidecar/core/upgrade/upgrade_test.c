/* U1 to U6: the decisions of a major upgrade. */
#include "sidecar/core/upgrade/upgrade.h"

#include <string.h>

#include "base/clean.h"
#include "cluster/upgrade_json.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/transactions.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { NEW_ID = 4242 };

static struct view view;

static struct member *other(void)
{
    return &view_edit_peer(&view, "b")->member;
}

static void record(enum upgrade_phase phase, const char *leader)
{
    view.dcs.upgrade = (struct upgrade){ .phase = phase,
                                         .from = 17,
                                         .to = 18,
                                         .old_system_id = view.dcs.initialize,
                                         .new_system_id = NEW_ID,
                                         .sync = view.dcs.sync,
                                         .mod_revision = 9000 };
    text_copy(view.dcs.upgrade.leader, LIMIT_NAME, leader);
    view.upgrade.major = 17;
    view.upgrade.finding = other()->upgrade.finding = UPGRADE_FOUND_NOTHING;
    if (upgrade_is_committed(&view.dcs.upgrade))
        view.dcs.initialize = NEW_ID;
    upgrade_update_memory(&view, ACT_WAIT);
}

static void decides(const char *rule, enum action action, const char *words)
{
    struct decision decision = DECIDES(&view, rule, action);
    SAYS(decision, words);
}

static void fails(const char *words)
{
    decides("upgrade", ACT_RECORD_UPGRADE, words);
}

START_TEST(a_request_is_judged_until_the_stop)
{
    struct txn txn = { .n_writes = 0 };
    view_of_leader(&view);
    record(UPGRADE_PREPARING, "a");
    DECIDES(&view, "upgrade-due", ACT_PREPARE_UPGRADE);
    upgrade_note_plan_end(
        &view, &(struct ended){ .action = ACT_PREPARE_UPGRADE, .plan = OUTCOME_COMPLETED });
    PLANS(
        &view, ACT_UPGRADE,
        "checkpoint?, begin upgrade, fast stop {b}?, kill, pg_upgrade, commit upgrade, install upgraded data, guard deadline, start primary=empty, await primary, await statistics?");
    other()->upgrade.finding = UPGRADE_FOUND_NO_SPACE;
    fails("b has no room");
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_BEGIN_UPGRADE, &txn, NULL), ERR_REFUSED);
    view.dcs.upgrade.accepts_space = true;
    view.upgrade.logical_slots = 1;
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_BEGIN_UPGRADE, &txn, NULL), ERR_OK);
    view.dcs.survey_revision++;
    fails("a has not reported");
    text_copy(view.pg.walsenders[0].name, LIMIT_NAME, "pg_receivewal");
    fails("no standby");
    view_ask_failover(&view, "a", "b");
    fails("switchover");
    other()->upgrade.own_slots = true;
    fails("slots of its own");
    other()->upgrade.own_slots = false;
    view.upgrade.major = 16;
    fails("logical slots");
    view.upgrade.subscribes = true;
    fails("subscription");
    view.upgrade.major = 17;
    fails("switchover");
    view.upgrade.major = 18;
    fails("already");
    view.pg.damage[0] = 'x';
    fails("damaged");
    view.policy.sync_strict = true;
    fails("strict");
    view.policy.sync_on = false;
    fails("synchronous_standby_names");
    view.policy.pause = true;
    fails("paused");
    view.policy.standby_cluster = true;
    fails("standby cluster");
    view.memory.upgrade.since.ms = 0;
    fails("expired");
    view.dcs.leader_mod_revision = 9001;
    fails("interrupted");
}
END_TEST

START_TEST(etcd_decides_between_undo_and_install)
{
    view_of_lost_postmaster(&view);
    record(UPGRADE_RUNNING, "a");
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    view.upgrade.files = (struct upgrade_files){ STAGE_LINKING, NEW_ID };
    upgrade_note_plan_end(&view, &(struct ended){ .action = ACT_UPGRADE,
                                                  .plan = OUTCOME_FAILED,
                                                  .kind = STEP_PG_UPGRADE,
                                                  .failure.text = "no space" });
    fails("pg_upgrade: no space");
    record(UPGRADE_FAILED, "a");
    PLANS(&view, ACT_SETTLE_UPGRADE, "undo pg_upgrade");
    view.upgrade.files.stage = STAGE_NONE;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view.upgrade.files.stage = STAGE_LINKING;
    record(UPGRADE_COMMITTED, "a");
    PLANS(&view, ACT_SETTLE_UPGRADE, "install upgraded data");
    view.upgrade.files.system_id = 0;
    decides("upgrade", ACT_WAIT, "cannot be read");
}
END_TEST

START_TEST(a_standby_deletes_old_data_only_with_consent_or_a_stream)
{
    view_of_standby(&view);
    record(UPGRADE_COMMITTED, "b");
    ck_assert(DECIDES(&view, "upgrade", ACT_RECLONE).keeps_data);
    view.pg.no_space = true;
    ck_assert(DECIDES(&view, "upgrade", ACT_WAIT).needs_reinit);
    view.dcs.upgrade.accepts_space = true;
    ck_assert(!DECIDES(&view, "upgrade", ACT_RECLONE).keeps_data);
    view.policy.pause = true;
    decides("upgrade", ACT_WAIT, "paused");
    view.upgrade.files.stage = STAGE_KEPT;
    decides("upgrade", ACT_WAIT, "kept already");
    ck_assert(!upgrade_files_are_obsolete(&view));
    view.pg.system_id = NEW_ID;
    view.pg.standby.streaming = false;
    ck_assert(!upgrade_files_are_obsolete(&view) && upgrade_clones_from_leader(&view));
    view.dcs.upgrade.phase = UPGRADE_DONE;
    ck_assert(upgrade_files_are_obsolete(&view));
    view.pg.damage[0] = 'x';
    ck_assert(!upgrade_files_are_obsolete(&view));
}
END_TEST

START_TEST(only_a_recent_request_reverts)
{
    struct txn txn = { .n_writes = 0 };
    view_of_leaderless(&view);
    record(UPGRADE_COMMITTED, "b");
    other()->state = MEMBER_STOPPED;
    view_ask_failover(&view, "", "a");
    decides("upgrade", ACT_WAIT, "accept a --revert-upgrade --dead b");
    view.memory.upgrade.revert_until = mono_add(view.now, 1);
    DECIDES(&view, "upgrade", ACT_REVERT_UPGRADE);
    ck_assert_int_eq(upgrade_build_txn(&view, STEP_REVERT_UPGRADE, &txn, NULL), ERR_OK);
    ck_assert(txn.system_id == view.pg.system_id && names_has(&txn.standbys, "a"));
    view.pg.down.wrong_version = true;
    ck_assert(strstr(upgrade_revert_objection(&view), "programs"));
    view.pg.down.wrong_version = false;
    view.pg.system_id = 0;
    ck_assert(strstr(upgrade_revert_objection(&view), "no data"));
    view.pg.system_id = NEW_ID;
    ck_assert(strstr(upgrade_revert_objection(&view), "has a clone"));
    other()->state = MEMBER_RUNNING;
    ck_assert(strstr(upgrade_revert_objection(&view), "another member"));
    view.dcs.leader_exists = true;
    ck_assert(strstr(upgrade_revert_objection(&view), "has a leader"));
    view.policy.pause = true;
    ck_assert(strstr(upgrade_revert_objection(&view), "paused"));

    view.dcs.initialize = view.dcs.upgrade.old_system_id;
    view.dcs.upgrade.phase = UPGRADE_REVERTED;
    decides("upgrade", ACT_WAIT, "has the commits since");
    view.upgrade.files = (struct upgrade_files){ STAGE_KEPT, view.dcs.initialize };
    DECIDES(&view, "upgrade", ACT_FENCE);
    view.guard.tree_alive = false;
    PLANS(&view, ACT_SETTLE_UPGRADE, "return old data");
}
END_TEST

START_TEST(the_record_shows_what_remains)
{
    view_of_leader(&view);
    record(UPGRADE_COMMITTED, "a");
    view.pg.system_id = NEW_ID;
    view.upgrade.files.stage = STAGE_SPENT;
    other()->upgrade.unfinished = true;
    decides("upgrade-due", ACT_RECORD_UPGRADE, "cloning b");
    other()->upgrade.unfinished = other()->streaming = false;
    decides("upgrade-due", ACT_RECORD_UPGRADE, "waiting for a standby");
    other()->streaming = true;
    decides("upgrade-due", ACT_RECORD_UPGRADE, "statistics");
    view.upgrade.analyzed = view.upgrade.analyze_failed = true;
    decides("upgrade-due", ACT_RECORD_UPGRADE, "removing");
    view.upgrade.files.stage = STAGE_NONE;
    decides("upgrade-due", ACT_RECORD_UPGRADE,
            "done: the cluster runs PostgreSQL 18; ANALYZE failed");

    auto_text struct text value = text_new(LIMIT_FILE);
    view.dcs.upgrade.new_system_id = UINT64_MAX;
    text_copy(view.dcs.upgrade.reason, LIMIT_REASON, "caf\xe9");
    upgrade_write(&value, &view.dcs.upgrade);
    struct upgrade stored = upgrade_from_json(text_str(&value), 1);
    ck_assert(stored.new_system_id == UINT64_MAX && names_has(&stored.sync.standbys, "b"));
    ck_assert_str_eq(stored.reason, "caf?");
    ck_assert_int_eq(upgrade_as_operation(&stored).outcome, OPERATION_PENDING);
    ck_assert_int_eq(upgrade_from_json("[", 1).phase, UPGRADE_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/upgrade");
    TCase *tests = tcase_create("upgrade");
    tcase_add_test(tests, a_request_is_judged_until_the_stop);
    tcase_add_test(tests, etcd_decides_between_undo_and_install);
    tcase_add_test(tests, a_standby_deletes_old_data_only_with_consent_or_a_stream);
    tcase_add_test(tests, only_a_recent_request_reverts);
    tcase_add_test(tests, the_record_shows_what_remains);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
