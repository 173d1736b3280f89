/* The records of operations, through the machine. */
#include <check.h>
#include <string.h>

#include "cluster/operation_json.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/operations/reinit.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"
#include "json/json.h"

static struct view view;
static struct machine machine;
static struct server_report server;

#define SEND(...) machine_step(&machine, &(struct machine_event){ __VA_ARGS__ })
#define RECORD (machine.journal.entries[0].record)
#define IN_100_S "1970-01-01T00:18:20+00:00"

static enum operation_outcome after(int64_t ms)
{
    view.now.ms += ms;
    view.lease.held_until.ms += ms;
    machine.decision = decide(&view);
    SEND(MACHINE_REPORTED, .server = &server);
    return RECORD.outcome;
}

static void set_up(void)
{
    machine_init(&machine, &view, (struct mono){ VIEW_NOW_MS }, 0);
    view_of_standby(&view);
    server =
        (struct server_report){ MEMBER_RUNNING, MEMBER_ROLE_REPLICA, .postmaster_start_us = 7 };
}

static void restart_sidecar(void)
{
    const struct journal_entry saved = machine.journal.entries[0];
    set_up();
    SEND(MACHINE_JOURNAL_LOADED, .saved = &saved);
}

static void run_step(enum action action, enum step_kind kind, enum err_code code)
{
    machine.run.plan = (struct plan){ action, 1, { { .kind = kind } } };
    SEND(.kind = MACHINE_ACT);
    SEND(MACHINE_OPERATION_ENDED, .operation = { code });
    SEND(.kind = MACHINE_ACT);
    ck_assert(!machine.run.running);
}

START_TEST(a_reinit_succeeds_only_on_a_new_copy)
{
    SEND(.kind = MACHINE_REINIT);
    run_step(ACT_RECLONE, STEP_BASE_BACKUP, ERR_SYSTEM);
    ck_assert_int_eq(after(5000), OPERATION_PENDING);
    ck_assert_int_eq(RECORD.failures, 1);
    run_step(ACT_RECLONE, STEP_BASE_BACKUP, ERR_OK);
    view.pg.state = PG_STARTING;
    ck_assert_int_eq(after(2 * CONSENT_MS), OPERATION_PENDING);
    restart_sidecar();
    ck_assert_int_eq(after(1), OPERATION_SUCCEEDED);
}
END_TEST

START_TEST(a_copy_that_does_not_start_fails_the_reinit)
{
    SEND(.kind = MACHINE_REINIT);
    run_step(ACT_RECLONE, STEP_BASE_BACKUP, ERR_OK);
    view.pg.state = PG_STARTING;
    for (view.pg.start_failures = 1; view.pg.start_failures < 3; view.pg.start_failures++)
        ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_int_eq(after(1), OPERATION_FAILED);
}
END_TEST

START_TEST(a_new_sidecar_resumes_no_request)
{
    static const enum machine_event_kind kinds[] = { MACHINE_REINIT, MACHINE_ACCEPT_LOSS,
                                                     MACHINE_RESTART };
    SEND(.kind = kinds[_i]);
    restart_sidecar();
    after(1);
    ck_assert_int_eq(after(2000), OPERATION_LOST);
    ck_assert(!view.requests.reinit && !view.requests.accept_loss && !view.requests.restart);
}
END_TEST

START_TEST(an_expired_request_is_not_carried_out)
{
    static const enum machine_event_kind kinds[] = { MACHINE_REINIT, MACHINE_ACCEPT_LOSS,
                                                     MACHINE_RESTART };
    SEND(.kind = kinds[_i]);
    view.dcs.reachable = false;
    ck_assert_int_eq(after(1000), OPERATION_PENDING);
    view.dcs.reachable = kinds[_i] == MACHINE_REINIT;
    machine.wall_offset_ms = -CONSENT_MS;
    ck_assert_int_eq(after(CONSENT_MS), OPERATION_EXPIRED);
    ck_assert(!view.requests.reinit && !view.requests.accept_loss && !view.requests.restart);
    ck_assert_int_eq(machine.decision.action, ACT_WAIT);
}
END_TEST

START_TEST(a_reinit_that_has_deleted_the_data_does_not_expire)
{
    view_of_stopped(&view);
    SEND(.kind = MACHINE_REINIT);
    view.pg.dir = DATA_DIR_EMPTY;
    ck_assert_int_eq(after(2 * CONSENT_MS), OPERATION_PENDING);
    ck_assert(view.requests.reinit);
}
END_TEST

START_TEST(a_schedule_outlasts_the_sidecar)
{
    SEND(MACHINE_RESTART, .restart = { .schedule = IN_100_S, .postmaster_start_us = 7 });
    restart_sidecar();
    view.dcs.loaded = false;
    after(100000);
    after(1);
    ck_assert(!view.requests.restart);
    view.dcs.loaded = true;
    view.policy.pause = _i == 1;
    server.postmaster_start_us += _i == 2;
    after(_i == 3 ? 20000 : 1);
    static const enum operation_outcome outcomes[] = { OPERATION_PENDING, OPERATION_CANCELED,
                                                       OPERATION_CANCELED, OPERATION_EXPIRED };
    ck_assert_int_eq(after(1), outcomes[_i]);
    ck_assert_int_eq(view.requests.restart, _i == 0);
}
END_TEST

START_TEST(the_leader_records_why_it_refuses_a_switchover)
{
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.damaged = true;
    view_ask_failover(&view, "a", "b");
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(1), OPERATION_FAILED);
    ck_assert_ptr_nonnull(strstr(RECORD.reason, "b has damaged data"));

    const struct operation stored = RECORD;
    set_up();
    view_ask_failover(&view, "b", "a");
    after(1);
    view.dcs.failover.exists = false;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    SEND(MACHINE_OPERATION_STORED, .stored = &stored);
    ck_assert_int_eq(after(5000), OPERATION_FAILED);
    ck_assert_str_eq(RECORD.reason, stored.reason);
}
END_TEST

START_TEST(any_member_completes_a_stored_switchover)
{
    struct operation stored = { "switchover-9", OPERATION_SWITCHOVER, "b", .revision = 9,
                                .old_leader = "c" };
    stored.target[0] = _i == 0 ? 'b' : 'a';
    SEND(MACHINE_OPERATION_STORED, .stored = &stored);
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_PRIMARY;
    ck_assert_int_eq(after(1), _i == 0 ? OPERATION_SUCCEEDED : OPERATION_FAILED);
}
END_TEST

START_TEST(a_revision_of_a_new_etcd_gets_no_old_outcome)
{
    view_ask_failover(&view, "b", "a");
    after(1);
    view.dcs.failover.exists = false;
    after(1);
    ck_assert_int_eq(after(2000), OPERATION_FAILED);
    view.dcs.failover.mod_revision = 0;
    after(10000);
    view_ask_failover(&view, "b", "a");
    ck_assert_int_eq(after(1), OPERATION_PENDING);
}
END_TEST

START_TEST(a_release_of_the_key_is_no_request)
{
    view_of_leaderless(&view);
    view_ask_failover(&view, "b", "a");
    view.dcs.holder.mod_revision = view.dcs.failover.mod_revision;
    after(1);
    ck_assert_int_eq((int)machine.journal.n, 0);
}
END_TEST

START_TEST(a_promotion_ends_with_a_primary_or_a_demotion)
{
    view.policy.standby_cluster = view.policy.promoting = true;
    view.dcs.config_mod_revision = 12;
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_STANDBY_LEADER;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_str_eq(RECORD.id, "promote-cluster-12");
    if (_i == 0)
        view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_PRIMARY;
    else
        view.policy.promoting = false;
    ck_assert_int_eq(after(1), _i == 0 ? OPERATION_SUCCEEDED : OPERATION_CANCELED);
}
END_TEST

START_TEST(an_own_operation_that_only_etcd_knows_is_lost)
{
    SEND(MACHINE_OPERATION_STORED,
         .stored = &(struct operation){ "reinit-1", OPERATION_REINIT, "a" });
    ck_assert_int_eq(after(1), OPERATION_LOST);
    ck_assert(!view.requests.reinit);
}
END_TEST

START_TEST(a_full_journal_keeps_a_schedule)
{
    SEND(MACHINE_RESTART, .restart = { .schedule = IN_100_S });
    for (int i = 1; i < 3 * JOURNAL_MAX; i++)
        SEND(MACHINE_SWITCHOVER, .switchover = { &(struct failover_request){ .mod_revision = i } });
    ck_assert_ptr_nonnull(journal_pending(&machine.journal, OPERATION_RESTART, true));
}
END_TEST

START_TEST(a_full_journal_drops_a_finished_record_first)
{
    static struct journal journal;
    for (int i = 1; i <= JOURNAL_MAX; i++)
        (void)journal_begin(&journal, OPERATION_SWITCHOVER, "b", i);
    journal_end(&journal, &journal.entries[1], OPERATION_SUCCEEDED, "done");
    (void)journal_begin(&journal, OPERATION_SWITCHOVER, "b", JOURNAL_MAX + 1);
    ck_assert_ptr_nonnull(journal_find(&journal, "switchover-1"));
    ck_assert_ptr_null(journal_find(&journal, "switchover-2"));
}
END_TEST

START_TEST(a_record_is_read_back_or_rejected)
{
    static const char *const keys[] = { "id", "kind", "outcome", "expires_at" };
    const struct operation written = {
        "x-1", OPERATION_UPGRADE, "18", "p", OPERATION_LOST, "cut \xc3", .expires_at = { 1234567 }
    };
    struct operation read;
    auto_json json_t *json = operation_to_json(&written);
    ck_assert_int_eq(operation_from_json(json, &read, NULL), ERR_OK);
    ck_assert(read.kind == written.kind && read.outcome == written.outcome);
    ck_assert_int_eq(read.expires_at.ms, 1234567);
    ck_assert_str_eq(read.reason, "cut ?");
    json_object_set_new(json, keys[_i], json_string("../new"));
    ck_assert_int_eq(operation_from_json(json, &read, NULL), ERR_PROTOCOL);
}
END_TEST

START_TEST(a_new_sidecar_does_not_promise_a_copy_of_the_leader)
{
    SEND(MACHINE_REINIT, .reinit = { .from_leader = _i == 1 });
    ck_assert(reinit_source_is_chosen(&view, ACT_RECLONE) == (_i == 0));
    restart_sidecar();
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    ck_assert_int_eq(after(1), _i == 1 ? OPERATION_LOST : OPERATION_PENDING);
}
END_TEST

START_TEST(a_copy_that_lacks_wal_fails_the_reinit)
{
    static struct alarms alarms;
    SEND(.kind = MACHINE_REINIT);
    run_step(ACT_RECLONE, STEP_BASE_BACKUP, ERR_OK);
    view.pg.state = PG_STARTING;
    alarm_raise(&alarms, ALARM_REINIT_REQUIRED, "WAL is missing");
    server.alarms = &alarms;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_int_eq(after(3 * VIEW_TTL_MS), OPERATION_FAILED);
}
END_TEST

START_TEST(an_interrupted_restart_ends_in_a_pause)
{
    SEND(.kind = MACHINE_RESTART);
    restart_sidecar();
    view_of_stopped(&view);
    view.policy.pause = _i == 1;
    after(1);
    ck_assert_int_eq(after(2000), _i == 1 ? OPERATION_LOST : OPERATION_PENDING);
}
END_TEST

/* The request stays (0), is deleted (1) or replaced (2), or the old leader names a successor (3). */
START_TEST(a_withdrawn_failover_ends_without_a_leader)
{
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "b");
    after(1);
    view.dcs.failover.exists = _i != 1;
    view.dcs.failover.mod_revision += _i >= 2;
    view.dcs.holder.mod_revision = _i == 3 ? view.dcs.failover.mod_revision : 0;
    ck_assert_int_eq(after(1), OPERATION_PENDING);
    ck_assert_int_eq(after(3 * VIEW_TTL_MS),
                     _i == 1 || _i == 2 ? OPERATION_CANCELED : OPERATION_PENDING);
}
END_TEST

START_TEST(the_last_possible_schedule_is_read_back)
{
    struct operation read;
    SEND(MACHINE_RESTART, .restart = { .schedule = "9999-12-31T23:59:59+00:00" });
    auto_json json_t *json = operation_to_json(&RECORD);
    ck_assert_int_eq(operation_from_json(json, &read, NULL), ERR_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/operations");
    TCase *tests = tcase_create("all");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, a_reinit_succeeds_only_on_a_new_copy);
    tcase_add_test(tests, a_copy_that_does_not_start_fails_the_reinit);
    tcase_add_loop_test(tests, a_new_sidecar_resumes_no_request, 0, 3);
    tcase_add_loop_test(tests, an_expired_request_is_not_carried_out, 0, 3);
    tcase_add_test(tests, a_reinit_that_has_deleted_the_data_does_not_expire);
    tcase_add_loop_test(tests, a_schedule_outlasts_the_sidecar, 0, 4);
    tcase_add_test(tests, the_leader_records_why_it_refuses_a_switchover);
    tcase_add_loop_test(tests, any_member_completes_a_stored_switchover, 0, 2);
    tcase_add_test(tests, a_revision_of_a_new_etcd_gets_no_old_outcome);
    tcase_add_test(tests, a_release_of_the_key_is_no_request);
    tcase_add_loop_test(tests, a_promotion_ends_with_a_primary_or_a_demotion, 0, 2);
    tcase_add_test(tests, an_own_operation_that_only_etcd_knows_is_lost);
    tcase_add_test(tests, a_full_journal_keeps_a_schedule);
    tcase_add_test(tests, a_full_journal_drops_a_finished_record_first);
    tcase_add_loop_test(tests, a_record_is_read_back_or_rejected, 0, 4);
    tcase_add_loop_test(tests, a_new_sidecar_does_not_promise_a_copy_of_the_leader, 0, 2);
    tcase_add_test(tests, a_copy_that_lacks_wal_fails_the_reinit);
    tcase_add_loop_test(tests, an_interrupted_restart_ends_in_a_pause, 0, 2);
    tcase_add_loop_test(tests, a_withdrawn_failover_ends_without_a_leader, 0, 4);
    tcase_add_test(tests, the_last_possible_schedule_is_read_back);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
