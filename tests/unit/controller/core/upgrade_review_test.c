/* What the controller may do before, during and after a major upgrade. */
#include <string.h>

#include "controller/core/changes.h"
#include "controller/core/major_upgrade.h"
#include "tests/unit/controller/core/claims_fixture.h"
#include "tests/unit/support/suite.h"

static void setup(void)
{
    install_on_claims();
    db[0].upgrade = db[1].upgrade = (struct pod_upgrade){ 17, 18, "old", "new" };
    view.upgrade.attempt = 2;
    view.leader_major = 17;
    cluster.upgrade = (struct upgrade){ .from = 17, .to = 18, .leader = "db-0" };
}

static enum rollout_action review(enum rollout_action wanted, const struct pod *pod)
{
    const struct rollout_decision step = { .action = wanted,
                                           .pod = pod,
                                           .replacement.action = REPLACEMENT_HOLD_POD };
    return major_upgrade_review(&view, step).action;
}

static bool allows(enum rollout_action wanted, const struct pod *pod)
{
    return review(wanted, pod) == wanted;
}

START_TEST(a_rollback_removes_no_pod_at_any_phase)
{
    static const enum upgrade_phase phases[] = { UPGRADE_PREPARING, UPGRADE_RUNNING,
                                                 UPGRADE_COMMITTED, UPGRADE_DONE };
    cluster.upgrade.phase = phases[_i];
    view.upgrade.attempt = 0;
    SET_TEXT(view.image, "old");
    for (int i = 0; i < 2; i++) {
        db[i].ready = false;
        ck_assert(!allows(ROLLOUT_DELETE, &db[i]) && !allows(ROLLOUT_REPLACE, &db[i]));
    }
    ck_assert(!allows(ROLLOUT_DONE, NULL));
    ck_assert_int_eq(allows(ROLLOUT_SWITCHOVER, db), phases[_i] == UPGRADE_DONE);
}
END_TEST

START_TEST(after_the_commit_only_a_broken_standby_is_replaced)
{
    cluster.upgrade.phase = UPGRADE_COMMITTED;
    view.leader_major = 18;
    ck_assert(!allows(ROLLOUT_DELETE, &db[1]) && !allows(ROLLOUT_RESTART, &db[1]));
    db[1].ready = false;
    ck_assert(allows(ROLLOUT_DELETE, &db[1]));
    cluster.members[1].state = MEMBER_CREATING_REPLICA;
    ck_assert(!allows(ROLLOUT_DELETE, &db[1]) && allows(ROLLOUT_REPLACE, &db[1]));
    db[1].refitting = true;
    ck_assert(allows(ROLLOUT_DELETE, &db[1]));
    db[1].refitting = false;
    db[1].replacing = true;
    ck_assert(allows(ROLLOUT_DELETE, &db[1]));
    db[1].replacing = false;
    cluster.n_members = 1;
    ck_assert(allows(ROLLOUT_DELETE, &db[1]));
    ck_assert(major_upgrade_review(&view, (struct rollout_decision){ .action = ROLLOUT_REPLACE })
                  .action == ROLLOUT_REPLACE);
}
END_TEST

START_TEST(the_only_copy_is_restarted_only_if_it_has_failed)
{
    cluster.upgrade.phase = UPGRADE_COMMITTED;
    ck_assert(!allows(ROLLOUT_DELETE, db));
    cluster.n_members = 0;
    ck_assert(!allows(ROLLOUT_DELETE, db));
    names_add(&view.failed, "db-0");
    ck_assert(allows(ROLLOUT_DELETE, db));
}
END_TEST

START_TEST(a_voting_witness_stays)
{
    cluster.upgrade.phase = UPGRADE_RUNNING;
    ck_assert(!allows(ROLLOUT_REMOVE_WITNESS, witness));
    view.voters.voting.n = 0;
    witness->ready = false;
    ck_assert(allows(ROLLOUT_REMOVE_WITNESS, witness));
    terminate(witness);
    ck_assert(allows(ROLLOUT_REMOVE_WITNESS, witness));
    remove_pod(witness);
    ck_assert(allows(ROLLOUT_REMOVE_WITNESS, NULL));
    set_roles(1, 0);
    ck_assert(!major_upgrade_is_running(&view));
}
END_TEST

START_TEST(an_attempt_is_made_once)
{
    SET_TEXT(cluster.upgrade.id, "chart-18-2");
    for (view.upgrade.attempt = 1; view.upgrade.attempt <= 2; view.upgrade.attempt++)
        ck_assert_str_eq(after(0).step.event, "UpgradeFailed");
    ck_assert_int_eq(action(), ROLLOUT_UPGRADE);
}
END_TEST

START_TEST(a_request_needs_known_versions_and_a_settled_primary)
{
    ck_assert_int_eq(review(ROLLOUT_DONE, NULL), ROLLOUT_UPGRADE);
    if (_i == 0)
        view.revision[0] = 'x';
    if (_i == 1)
        view.leader_major = 0;
    if (_i == 2)
        cluster.leader[0] = '\0';
    if (_i == 3)
        view.healthy_since = view.now;
    db[0].cordoned = _i == 4;
    ck_assert_int_eq(review(ROLLOUT_DONE, NULL), ROLLOUT_WAIT);
}
END_TEST

START_TEST(old_data_keeps_the_pods_that_can_read_it)
{
    view.upgrade.attempt = 0;
    ck_assert(allows(ROLLOUT_DELETE, db));
    SET_TEXT(view.image, "new");
    ck_assert(!allows(ROLLOUT_DELETE, db) && !allows(ROLLOUT_DONE, NULL) &&
              allows(ROLLOUT_RESTART, db));
    view.leader_major = 0;
    ck_assert(!allows(ROLLOUT_DELETE, db) && allows(ROLLOUT_RESTART, db));
    db[0].was_ready = false;
    ck_assert(allows(ROLLOUT_DELETE, db));
}
END_TEST

START_TEST(a_cordoned_primary_moves_unless_something_prevents_it)
{
    view.cordons_known = true;
    ck_assert_ptr_null(after(0).uncordoned);
    db[0].cordoned = true;
    view.cordon_switchover_at = view.now;
    ck_assert_ptr_null(after(0).uncordoned);
    ck_assert_ptr_eq(after(3600000).uncordoned, &db[1]);
    cluster.upgrade.phase = _i == 0 ? UPGRADE_COMMITTED : UPGRADE_NONE;
    cluster.paused = _i == 1;
    db[0].deleting = _i == 2;
    db[1].cordoned = _i == 3;
    if (_i == 4)
        cluster.leader[0] = '\0';
    if (_i == 5)
        members_note_step(&view,
                          &(struct rollout_decision){ .action = ROLLOUT_DELETE, .pod = &db[1] });
    ck_assert_ptr_null(after(0).uncordoned);
}
END_TEST

START_TEST(each_revert_is_a_warning_and_a_lost_record_is_none)
{
    struct changes changes = { .compared = true };
    const struct changes_view seen = { .cluster = &cluster, .pods = &pods };
    cluster.upgrade.phase = UPGRADE_REVERTED;
    for (; cluster.upgrade.requested_ms < 2; cluster.upgrade.requested_ms++)
        ck_assert(changes_detect(&changes, &seen).change[0].warning);
    cluster.upgrade.phase = UPGRADE_NONE;
    ck_assert_uint_eq(changes_detect(&changes, &seen).n, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("upgrade_review");
    TCase *tests = tcase_create("upgrade_review");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_loop_test(tests, a_rollback_removes_no_pod_at_any_phase, 0, 4);
    tcase_add_test(tests, after_the_commit_only_a_broken_standby_is_replaced);
    tcase_add_test(tests, the_only_copy_is_restarted_only_if_it_has_failed);
    tcase_add_test(tests, a_voting_witness_stays);
    tcase_add_test(tests, an_attempt_is_made_once);
    tcase_add_loop_test(tests, a_request_needs_known_versions_and_a_settled_primary, 0, 5);
    tcase_add_test(tests, old_data_keeps_the_pods_that_can_read_it);
    tcase_add_loop_test(tests, a_cordoned_primary_moves_unless_something_prevents_it, 0, 6);
    tcase_add_test(tests, each_revert_is_a_warning_and_a_lost_record_is_none);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
