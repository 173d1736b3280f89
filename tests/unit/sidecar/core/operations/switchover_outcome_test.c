#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/operations/switchover.h"
#include "tests/unit/sidecar/core/operations/cycle_fixture.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void request_switchover(void)
{
    reset_cycle();
    view_ask_failover(&view, "b", "a");
    switchover_request(&journal, &view, &view.dcs.failover, NULL);
}

START_TEST(a_request_that_the_new_leader_clears_is_not_refused)
{
    request_switchover();
    view_acquire(&view);
    decision.action = ACT_CLEAR_FAILOVER;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_str_eq(entry->record.phase, "promoting");
    entry->stage = ENTRY_REFUSED;
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
}
END_TEST

START_TEST(a_deleted_request_is_canceled_only_while_etcd_responds)
{
    request_switchover();
    view.dcs.leader_exists = view.dcs.failover.exists = view.dcs.reachable = false;
    ck_assert_int_eq(after(2 * VIEW_TTL_MS), OPERATION_PENDING);
    view.dcs.reachable = true;
    ck_assert_int_eq(after(2 * VIEW_TTL_MS), OPERATION_CANCELED);
}
END_TEST

START_TEST(the_leader_key_of_a_restored_etcd_is_no_outcome)
{
    request_switchover();
    view_add_peer(&view, "c")->member.role = MEMBER_ROLE_PRIMARY;
    text_copy(view.dcs.leader, sizeof(view.dcs.leader), "c");
    view.dcs.same_cluster = false;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    view.dcs.leader_create_revision = VIEW_RACE_REVISION;
    ck_assert_int_eq(after(1), OPERATION_FAILED);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/switchover_outcome");
    TCase *tests = tcase_create("switchover_outcome");
    tcase_add_test(tests, a_request_that_the_new_leader_clears_is_not_refused);
    tcase_add_test(tests, a_deleted_request_is_canceled_only_while_etcd_responds);
    tcase_add_test(tests, the_leader_key_of_a_restored_etcd_is_no_outcome);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
