#include "controller/core/major_upgrade.h"

#include "controller/core/changes.h"
#include "tests/unit/controller/core/members_fixture.h"
#include "tests/unit/support/suite.h"

static void setup(void)
{
    install(2);
    db[0].upgrade = db[1].upgrade = (struct pod_upgrade){ 17, 18, "old", "new" };
    view.upgrade = (struct upgrade_request){ .attempt = 2, .obstacle = "strict mode" };
    view.leader_major = 17;
}

static void enter(enum upgrade_phase phase)
{
    cluster.upgrade = (struct upgrade){
        .phase = phase, .id = "chart-18-2", .from = 17, .to = 18, .leader = "db-0", .reason = "why"
    };
}

START_TEST(the_value_is_harmless_on_new_data_without_a_record)
{
    view.leader_major = 18;
    ck_assert_int_eq(action(), ROLLOUT_DONE);
    view.revision[0] = 'x';
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
}
END_TEST

START_TEST(a_refusal_is_shown_until_the_next_request)
{
    view.upgrade.retry_at = mono_add(view.now, 1000);
    ck_assert_str_eq(after(999).step.reason, "strict mode");
    ck_assert_int_eq(after(1).step.action, ROLLOUT_UPGRADE);
}
END_TEST

START_TEST(a_rollback_proceeds_only_if_the_upgrade_was_undone)
{
    view.revision[0] = 'x';
    (void)text_copy(view.image, sizeof(view.image), "docker.io/library/old");
    enter(UPGRADE_FAILED);
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    enter(UPGRADE_PREPARING);
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    enter(UPGRADE_COMMITTED);
    ck_assert_str_eq(after(0).step.event, "UpgradeIrreversible");
    enter(UPGRADE_DONE);
    ck_assert_str_eq(after(0).step.event, "UpgradeIrreversible");
    ck_assert_str_eq(major_upgrade_superseded_image(&view), "old");
    enter(UPGRADE_REVERTED);
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    ck_assert_str_eq(major_upgrade_superseded_image(&view), "");
}
END_TEST

START_TEST(the_old_programs_stay_until_the_data_is_known_to_be_new)
{
    view.revision[0] = 'x';
    view.upgrade.attempt = 0;
    (void)text_copy(view.image, sizeof(view.image), "new");
    ck_assert_str_eq(after(0).step.event, "UpgradeIncomplete");
    view.leader_major = 0;
    ck_assert_int_eq(action(), ROLLOUT_WAIT);
    ck_assert_ptr_null(after(0).step.event);
    db[1].upgrade = (struct pod_upgrade){ 0 };
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    db[1].upgrade = db[0].upgrade;
    view.leader_major = 18;
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
    view.leader_major = 0;
    enter(UPGRADE_DONE);
    ck_assert_int_eq(action(), ROLLOUT_DELETE);
}
END_TEST

START_TEST(a_terminating_member_waits_for_the_commit)
{
    enter(UPGRADE_RUNNING);
    terminate(&db[1]);
    ck_assert_ptr_eq(after(30000).stops.held, &db[1]);
    enter(UPGRADE_COMMITTED);
    ck_assert_ptr_null(after(0).stops.held);
}
END_TEST

START_TEST(each_phase_is_reported_once)
{
    struct changes changes = { 0 };
    const struct changes_view seen = { .cluster = &cluster, .pods = &pods };
    enter(UPGRADE_DONE);
    ck_assert_uint_eq(changes_detect(&changes, &seen).n, 0);
    enter(UPGRADE_FAILED);
    const struct change_list list = changes_detect(&changes, &seen);
    ck_assert(list.n == 1 && list.change[0].warning);
    ck_assert_str_eq(list.change[0].text, "PostgreSQL 17 to 18: why");
    ck_assert_uint_eq(changes_detect(&changes, &seen).n, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("major_upgrade");
    TCase *tcase = tcase_create("major_upgrade");
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, the_value_is_harmless_on_new_data_without_a_record);
    tcase_add_test(tcase, a_refusal_is_shown_until_the_next_request);
    tcase_add_test(tcase, a_rollback_proceeds_only_if_the_upgrade_was_undone);
    tcase_add_test(tcase, the_old_programs_stay_until_the_data_is_known_to_be_new);
    tcase_add_test(tcase, a_terminating_member_waits_for_the_commit);
    tcase_add_test(tcase, each_phase_is_reported_once);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
