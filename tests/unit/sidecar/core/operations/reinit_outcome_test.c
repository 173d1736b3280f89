#include <string.h>

#include "sidecar/core/operations/reinit.h"
#include "tests/unit/sidecar/core/operations/cycle_fixture.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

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

static bool is_canceled(void)
{
    struct effects effects = { .reinit_canceled = false };
    view.requests.reinit = true;
    reinit_update(&view, ACT_WAIT, &effects);
    return effects.reinit_canceled;
}

START_TEST(a_stopped_member_or_kept_data_is_not_reinitialized)
{
    view_of_stopped(&view);
    ck_assert(!is_canceled());
    view.policy.stopped = true;
    ck_assert_ptr_nonnull(reinit_objection(&view, false, false));
    ck_assert(is_canceled());
    view_of_stopped(&view);
    view.dcs.upgrade.restored.id = view.upgrade.files.abandoned_by = 5;
    ck_assert(is_canceled());
}
END_TEST

START_TEST(a_repeated_request_still_keeps_the_data)
{
    view_of_stopped(&view);
    view.requests.reinit = true;
    reinit_request(&view, false);
    ck_assert(!reinit_moves_data_aside(&view));
    view.requests.reinit_keeps_data = true;
    reinit_request(&view, false);
    ck_assert(reinit_moves_data_aside(&view));
    view.requests.reinit_emptied = true;
    ck_assert(!reinit_moves_data_aside(&view));
}
END_TEST

START_TEST(without_space_needed_data_goes_only_if_a_sound_member_has_it)
{
    view_of_site_leader(&view);
    view.requests.from_remote = view.requests.reinit_keeps_data = true;
    ck_assert(!is_canceled());
    view.pg.no_space = true;
    ck_assert(!is_canceled());
    const struct peer sound = view.dcs.peers[0];
    view.dcs.peers[0].has_key = false;
    ck_assert(is_canceled());
    view.dcs.peers[0] = sound;
    view.dcs.peers[0].member.streaming = false;
    ck_assert(is_canceled());
    view.dcs.peers[0] = sound;
    view.dcs.peers[0].member.damaged = true;
    ck_assert(is_canceled());
    view.dcs.peers[0] = sound;
    view.dcs.peers[0].member.timeline = 2;
    ck_assert(is_canceled());
    view.dcs.peers[0] = sound;
    view.pg.state = PG_STARTING;
    ck_assert(is_canceled());
}
END_TEST

START_TEST(a_completed_clone_into_an_empty_directory_is_the_copy)
{
    reset_cycle();
    reinit_request(&view, false);
    operations_consent(&journal, &view, OPERATION_REINIT);
    reinit_record_step(&journal, entry,
                       &(struct ended){ .action = ACT_CLONE, .plan = OUTCOME_COMPLETED });
    ck_assert_int_eq(entry->stage, ENTRY_COPIED);
}
END_TEST

START_TEST(a_reinit_shows_that_it_waits_for_the_leaders_search)
{
    reset_cycle();
    reinit_request(&view, false);
    operations_consent(&journal, &view, OPERATION_REINIT);
    runs(ACT_RECLONE, STEP_WRITE_DATA_ID);
    view.memory.awaits_search = true;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_str_eq(entry->record.phase, "waiting");
    view.memory.search_stuck = true;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert(reason_has("transfer-stalled"));
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_EXPIRED);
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
    tcase_add_test(tests, a_stopped_member_or_kept_data_is_not_reinitialized);
    tcase_add_test(tests, a_repeated_request_still_keeps_the_data);
    tcase_add_test(tests, without_space_needed_data_goes_only_if_a_sound_member_has_it);
    tcase_add_test(tests, a_completed_clone_into_an_empty_directory_is_the_copy);
    tcase_add_test(tests, a_reinit_shows_that_it_waits_for_the_leaders_search);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
