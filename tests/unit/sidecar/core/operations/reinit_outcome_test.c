#include <string.h>

#include "sidecar/core/operations/reinit.h"
#include "tests/unit/sidecar/core/operations/cycle_fixture.h"
#include "tests/unit/support/suite.h"

static void setup(void)
{
    reset_cycle();
    operations_consent(&journal, &view, OPERATION_REINIT);
}

START_TEST(only_a_sound_and_trusted_source_is_copied)
{
    ck_assert_ptr_null(reinit_objection(&view, false, false));
    view.dcs.peers[0].member.damaged = true;
    ck_assert_ptr_nonnull(reinit_objection(&view, false, false));
    view.dcs.n_peers = 0;
    ck_assert_ptr_null(reinit_objection(&view, false, false));
    view_of_leader(&view);
    ck_assert_ptr_null(reinit_objection(&view, false, false));
    view.policy.remote_streams = true;
    ck_assert_ptr_null(reinit_objection(&view, true, true));
    view.dcs.same_cluster = false;
    ck_assert_ptr_nonnull(reinit_objection(&view, true, true));
}
END_TEST

START_TEST(a_request_is_canceled_when_etcd_is_replaced)
{
    struct effects effects = { .cycle_now = false };
    reinit_request(&view, false);
    view.dcs.same_cluster = false;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert_int_eq(after(0), OPERATION_CANCELED);
}
END_TEST

START_TEST(a_request_made_after_etcd_was_replaced_stands)
{
    struct effects effects = { .cycle_now = false };
    view.dcs.same_cluster = false;
    reinit_request(&view, false);
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(view.requests.reinit);
}
END_TEST

START_TEST(a_running_copy_has_a_source_and_shows_its_progress)
{
    ck_assert(!reinit_source_is_chosen(&view, ACT_WAIT));
    ck_assert(reinit_source_is_chosen(&view, ACT_BOOTSTRAP));
    runs(ACT_CLONE, STEP_BASE_BACKUP);
    server.progress = "40%";
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_PENDING);
    ck_assert_str_eq(entry->record.reason, "40%");
}
END_TEST

START_TEST(an_earlier_copy_does_not_fulfill_a_new_request)
{
    entry->stage = ENTRY_COPIED;
    reinit_request(&view, false);
    ck_assert_int_eq(after(0), OPERATION_PENDING);
}
END_TEST

START_TEST(a_copy_fails_only_when_nothing_else_explains_the_wait)
{
    view_of_stopped(&view);
    entry->stage = ENTRY_COPIED;
    view.guard.connected = false;
    view.pg.fallback_due = true;
    for (; view.pg.start_failures < 10; view.pg.start_failures++)
        ck_assert_int_eq(after(60000), OPERATION_PENDING);
    view.guard.connected = true;
    runs(ACT_START_STANDBY, STEP_KILL_TREE);
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    run.running = false;
    decision.action = ACT_START_STANDBY;
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    decision.action = ACT_WAIT;
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    view.pg.dir = DATA_DIR_VALID;
    view.dcs.reachable = false;
    ck_assert_int_eq(after(60000), OPERATION_PENDING);
    view.dcs.reachable = true;
    ck_assert_int_eq(after(60000), OPERATION_FAILED);
}
END_TEST

START_TEST(a_standby_without_sessions_counts_as_running)
{
    entry->stage = ENTRY_COPIED;
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_CLOSED;
    ck_assert_int_eq(after(0), OPERATION_SUCCEEDED);
}
END_TEST

START_TEST(a_new_sidecar_only_fills_an_empty_directory_outside_a_pause)
{
    view_of_stopped(&view);
    view.pg.dir = _i == 0 ? DATA_DIR_VALID : _i == 1 ? DATA_DIR_BROKEN : DATA_DIR_EMPTY;
    view.policy.pause = _i == 2;
    ck_assert_int_eq(after(0), _i == 3 ? OPERATION_PENDING : OPERATION_LOST);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("reinit_outcome");
    TCase *tests = tcase_create("reinit_outcome");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, only_a_sound_and_trusted_source_is_copied);
    tcase_add_test(tests, a_request_is_canceled_when_etcd_is_replaced);
    tcase_add_test(tests, a_request_made_after_etcd_was_replaced_stands);
    tcase_add_test(tests, a_running_copy_has_a_source_and_shows_its_progress);
    tcase_add_test(tests, an_earlier_copy_does_not_fulfill_a_new_request);
    tcase_add_test(tests, a_copy_fails_only_when_nothing_else_explains_the_wait);
    tcase_add_test(tests, a_standby_without_sessions_counts_as_running);
    tcase_add_loop_test(tests, a_new_sidecar_only_fills_an_empty_directory_outside_a_pause, 0, 4);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
