/* H1: what counts as a stall, and what a stalled member does. */
#include "sidecar/core/health/stall.h"

#include <check.h>
#include <string.h>

#include "sidecar/core/health/stall_tracker.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/plan/plan.h"
#include "sidecar/core/preempt.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { TTL = VIEW_TTL_MS };

static struct view view;

static struct mono ago(int64_t ms)
{
    return mono_add(view.now, -ms);
}

static void verify(struct peer *peer)
{
    peer->member.verified = peer->asked = peer->answered = peer->in_recovery = true;
}

static void stalled_leader(int64_t for_ms)
{
    view_of_leader(&view);
    view.policy.stall_timeout_ms = 3 * TTL;
    view.pg.stall.wal_since = ago(for_ms);
    view.pg.stall.sampled_at = view.now;
    verify(view_edit_peer(&view, "b"));
}

static void asynchronous(void)
{
    view.policy.sync_on = false;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
}

static void stays(const char *why)
{
    static struct alarms alarms;
    alarm_clear(&alarms, ALARM_POSTGRES_STALLED);
    ck_assert_str_ne(decide(&view).rule, "stalled");
    stall_raise_alarm(&alarms, &view);
    ck_assert_ptr_nonnull(strstr(alarms.message[ALARM_POSTGRES_STALLED], why));
}

START_TEST(any_progress_restarts_the_clock)
{
    struct stall_tracker tracker = { .io_since = { 0 } };
    struct stall_facts facts = { .wal_since = { 0 } };
    struct stall_sample sample = { .position = 100, .wal_waits = true };
    for (int64_t at = 1000; at <= 3000; at += 1000)
        stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ at }, TTL);
    ck_assert_int_eq(facts.wal_since.ms, 2000);
    sample.position++;
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 4000 }, TTL);
    ck_assert_int_eq(facts.wal_since.ms, 0);
    sample.wal_waits = false; /* idle */
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 5000 }, TTL);
    ck_assert_int_eq(facts.wal_since.ms, 0);
    sample.wal_waits = true;
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 6000 }, TTL);
    ck_assert_int_eq(facts.wal_since.ms, 6000);
    stall_tracker_reset(&tracker, &facts);
    ck_assert_int_eq(facts.wal_since.ms, 0);
}
END_TEST

START_TEST(a_silent_sender_counts_once_it_has_outlived_its_timeout)
{
    struct stall_tracker tracker = { .io_since = { 0 } };
    struct stall_facts facts = { .wal_since = { 0 } };
    const struct stall_sample sample = { .stream = 7, .stream_timeout_ms = _i * TTL };
    const int64_t times[] = { 500, 1000, 1000 + TTL };
    for (size_t i = 0; i < 3; i++)
        stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ times[i] }, TTL);
    ck_assert_int_eq(facts.stream_since.ms, 0);
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 1000 + 2 * TTL }, TTL);
    ck_assert_int_eq(facts.stream_since.ms, _i == 0 ? 0 : 1000);
}
END_TEST

START_TEST(it_is_reported_first_and_replaced_in_time)
{
    struct member member = { .stalled = false };
    stalled_leader(TTL / 2);
    ck_assert_int_eq(stall_find(&view).cause, STALL_NONE);
    stalled_leader(TTL);
    stays("unless it recovers");
    stall_fill_member(&view, &member);
    ck_assert(member.stalled && !member.tags.nofailover);
    stalled_leader(2 * TTL); /* the lease of processes that cannot be killed needs the rest */
    ck_assert(DECIDES(&view, "stalled", ACT_RELEASE).preempts);
    PLANS(&view, ACT_RELEASE, "kill, release key");
    view.policy.stall_timeout_ms = 6 * TTL;
    stays("unless it recovers");
    view.policy.stall_timeout_ms = 0;
    stays("primary_stall_timeout");
}
END_TEST

START_TEST(the_wait_for_a_silent_probe_counts_toward_the_timeout)
{
    stalled_leader(2 * TTL - 3000);
    stays("unless it recovers");
    view.pg.stall.sampled_at = mono_add(view.pg.stall.wal_since, -STALL_SILENT_MS);
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.pg.stall.wal_since = ago(2 * TTL - 4000);
    stays("unless it recovers");
}
END_TEST

START_TEST(it_stays_without_a_proven_successor)
{
    stalled_leader(9 * TTL);
    view_edit_peer(&view, "b")->member.verified = false;
    stays("not shown");
    stalled_leader(9 * TTL);
    view_edit_peer(&view, "b")->answered = false;
    stays("not shown");
    stalled_leader(9 * TTL);
    view_edit_peer(&view, "b")->member.tags.nofailover = true;
    stays("not shown");
    stalled_leader(9 * TTL);
    view.dcs.sync.standbys.n = 0;
    stays("no synchronous standby");
    view.policy.stall_timeout_ms = 0;
    stays("no synchronous standby");
    stalled_leader(9 * TTL);
    view.pg.primary.sync_names = SYNC_NAMES_EMPTY;
    stays("may lack");
    stalled_leader(9 * TTL);
    asynchronous();
    stays("may lack");
    stalled_leader(9 * TTL);
    view.policy.pause = true;
    stays("paused");
    stalled_leader(9 * TTL);
    view.dcs.reachable = false;
    DECIDES(&view, "store-away", ACT_WAIT);
    stalled_leader(9 * TTL);
    view.no_time_jump = false;
    DECIDES(&view, "dizzy", ACT_WAIT);
}
END_TEST

START_TEST(enough_voters_must_work)
{
    stalled_leader(9 * TTL);
    view.policy.sync_quorum = true;
    view.dcs.sync.quorum = view.pg.primary.sync_names_any = 1;
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view_names("b", "c");
    struct peer *other = view_add_peer(&view, "c");
    stays("not shown");
    verify(other);
    DECIDES(&view, "stalled", ACT_RELEASE);
}
END_TEST

START_TEST(a_hung_disk_counts_once_clients_wait)
{
    stalled_leader(0);
    view.pg.stall.disk_since = ago(9 * TTL);
    stays("test write");
    ck_assert(!stall_find(&view).blocks);
    view.pg.stall.clients_since = ago(TTL);
    stays("unless it recovers");
    view.pg.stall.clients_since = ago(2 * TTL);
    DECIDES(&view, "stalled", ACT_RELEASE);

    stalled_leader(0);
    view.pg.stall.disk_since = ago(2 * TTL);
    view.pg.state = PG_STARTING;
    view.pg.timeline.tli = 0;
    DECIDES(&view, "stalled", ACT_RELEASE);
}
END_TEST

START_TEST(it_keeps_its_standby)
{
    view_of_leader(&view);
    view.pg.n_walsenders = 0;
    view_edit_peer(&view, "b")->walsender_gone = ago(600);
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    view.pg.stall.connect_since = ago(600);
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.primary.sync_names = SYNC_NAMES_EMPTY; /* S1 comes first */
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
}
END_TEST

START_TEST(requests_do_not_wait_for_a_checkpoint)
{
    stalled_leader(TTL);
    view.pg.state = _i == 0 ? PG_UP : _i == 1 ? PG_STARTING : PG_STOPPING;
    view_edit_peer(&view, "b")->member.verified = false;
    view.requests.restart = true;
    DECIDES(&view, "stalled", ACT_FENCE);
    view_ask_failover(&view, "a", "b");
    struct decision decision = DECIDES(&view, "stalled", ACT_RELEASE);
    ck_assert_str_eq(decision.peer, "b");
    ck_assert(decision_preempts(&decision, ACT_HANDOVER));
    ck_assert(!decision_preempts(&decision, ACT_RELEASE));
    ck_assert(!decision_preempts(&decision, ACT_DEMOTE));
    view.dcs.failover.exists = false;
    view.guard.stop_requested = true;
    DECIDES(&view, "stalled", ACT_RELEASE);
}
END_TEST

START_TEST(a_slow_disk_keeps_the_clean_handover)
{
    stalled_leader(0);
    view_ask_failover(&view, "a", "b");
    view.pg.stall.disk_since = ago(TTL);
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.pg.stall.checkpoint_ignored_since = ago(TTL);
    DECIDES(&view, "stalled", ACT_RELEASE);
}
END_TEST

START_TEST(only_a_failover_gives_up_asynchronous_commits)
{
    stalled_leader(TTL);
    asynchronous();
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "stalled", ACT_RELEASE);
    view_edit_walsender(&view, "b")->flush--;
    ck_assert(DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER).preempts);
    view_edit_walsender(&view, "b")->flush++;
    view.pg.stall = (struct stall_facts){ .connect_since = ago(TTL) }; /* commits go on */
    DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.dcs.failover.exists = false;
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-primary", ACT_HANDOVER);
}
END_TEST

START_TEST(a_failover_takes_an_asynchronous_standby_that_cannot_stream)
{
    stalled_leader(TTL);
    asynchronous();
    view.pg.n_walsenders = 0;
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "stalled", ACT_RELEASE);
    view_ask_failover(&view, "a", "b");
    view.dcs.failover.age_ms = TTL;
    DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
}
END_TEST

START_TEST(an_asynchronous_release_is_a_switchover_only_on_request)
{
    for (int i = 0; i < 3; i++) {
        stalled_leader(TTL);
        if (i > 0)
            asynchronous();
        view_ask_failover(&view, i == 1 ? "a" : "", "b");
        struct decision decision = DECIDES(&view, "stalled", ACT_RELEASE);
        struct plan plan = plan_for_decision(&view, &decision);
        ck_assert_int_eq(plan.steps[plan.n - 1].kind, STEP_RELEASE_KEY);
        ck_assert_int_eq(plan.steps[plan.n - 1].as_failover, i == 2);
    }
}
END_TEST

START_TEST(a_standby_vouches_for_itself_only_after_a_fresh_test)
{
    view_of_standby(&view);
    view.policy.stall_timeout_ms = 3 * TTL;
    view.pg.stall.verified_at = ago(100);
    ck_assert(!stall_self_test_is_requested(&view) && !stall_standby_passed_self_test(&view));
    view_edit_peer(&view, "b")->member.stalled = true;
    ck_assert(stall_standby_passed_self_test(&view));
    view.pg.stall.stalled_at = ago(TTL); /* the leader may be about to recover too */
    ck_assert(!stall_standby_passed_self_test(&view));
    view.pg.stall.stalled_at = ago(2 * TTL);
    ck_assert(stall_standby_passed_self_test(&view));
    view.pg.stall.verified_at = ago(TTL);
    ck_assert(!stall_standby_passed_self_test(&view));
}
END_TEST

START_TEST(slow_reads_beside_a_slow_test_write_are_no_stall)
{
    stalled_leader(0);
    view.pg.stall =
        (struct stall_facts){ .fsync_since = ago(2 * TTL), .clients_since = ago(2 * TTL) };
    ck_assert(!stall_leader_is_stalled(&view));
    view.pg.stall.fsync_since = view.pg.stall.clients_since = ago(5 * TTL);
    ck_assert(stall_leader_is_stalled(&view));
}
END_TEST

START_TEST(an_asynchronous_switchover_needs_positions_from_during_the_stall)
{
    stalled_leader(TTL);
    asynchronous();
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.pg.stall.sampled_at = ago(TTL + 1500);
    DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
}
END_TEST

START_TEST(a_smart_shutdown_ends_in_a_restart_outside_a_pause)
{
    stalled_leader(0);
    view.pg.stall.shutdown_since = ago(TTL / 2);
    DECIDES(&view, "stalled", ACT_RESTART);
    view.policy.pause = true;
    stays("pg_ctl stop -m fast");
    view_of_standby(&view);
    view.pg.stall.shutdown_since = ago(TTL / 2);
    ck_assert_str_eq(DECIDES(&view, "stalled", ACT_RESTART).peer, "b");
}
END_TEST

START_TEST(a_stalled_standby_is_no_candidate)
{
    struct member member = { .stalled = false };
    view_of_leaderless(&view);
    view.policy.stall_timeout_ms = 3 * TTL;
    view.pg.stall.fsync_since = ago(TTL); /* slow */
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.stall.fsync_since = ago(2 * TTL);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    stall_fill_member(&view, &member);
    ck_assert(member.tags.nofailover && !member.stalled);
}
END_TEST

START_TEST(a_leader_in_recovery_is_replaced_until_sync_is_reset)
{
    stalled_leader(2 * TTL);
    view.pg.in_recovery = true;
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.dcs.sync.standbys.n = 0;
    DECIDES(&view, "promote", ACT_PROMOTE);

    asynchronous();
    view.policy.standby_cluster = true;
    view.guard.has_deadline = false;
    view_edit_peer(&view, "b")->member.receive_lsn = VIEW_LSN;
    PLANS(&view, ACT_RELEASE, "release key");
}
END_TEST

START_TEST(time_in_which_the_sidecar_did_not_run_is_no_stall)
{
    stalled_leader(3 * TTL);
    view.pg.stall.connect_since = ago(3 * TTL);
    stall_facts_restart_timing(&view.pg.stall, view.now);
    ck_assert_int_eq(stall_find(&view).cause, STALL_NONE);
    ck_assert(stall_is_suspected(&view));
    ck_assert_int_eq(view.pg.stall.disk_since.ms, 0);
    view.now = mono_add(view.now, TTL);
    ck_assert(stall_find(&view).blocks);
}
END_TEST

START_TEST(waits_are_timed_while_the_position_stays)
{
    struct stall_tracker tracker = { .last = { .position = 100 } };
    struct stall_facts facts = { .wal_since = { 0 } };
    struct stall_sample sample = { .position = 100, .clients_wait = _i == 0, .io_waits = _i == 1 };
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 1000 }, TTL);
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 2000 }, TTL);
    ck_assert_int_eq(facts.clients_since.ms, _i == 0 ? 1000 : 0);
    ck_assert_int_eq(tracker.io_since.ms, _i == 1 ? 1000 : 0);
    sample.position++;
    stall_tracker_add_sample(&tracker, &facts, &sample, (struct mono){ 3000 }, TTL);
    ck_assert(facts.clients_since.ms == 0 && tracker.io_since.ms == 0);
}
END_TEST

START_TEST(the_oldest_blocking_stall_is_reported)
{
    stalled_leader(TTL);
    view.pg.stall.disk_since = ago(9 * TTL); /* no client waits for it */
    ck_assert_int_eq(stall_find(&view).cause, STALL_WAL);
    view.pg.stall.connect_since = ago(2 * TTL);
    ck_assert_int_eq(stall_find(&view).cause, STALL_CONNECT);
}
END_TEST

START_TEST(a_hung_disk_blocks_a_standby_from_the_start)
{
    view_of_standby(&view);
    view.pg.stall = (struct stall_facts){ .disk_since = ago(2 * TTL), .clients_since = ago(TTL) };
    ck_assert(stall_find(&view).blocks);
    ck_assert_int_eq(stall_find(&view).since.ms, ago(2 * TTL).ms);
}
END_TEST

START_TEST(a_slow_test_write_is_suspect_only_while_clients_wait)
{
    view_of_standby(&view);
    view_edit_peer(&view, "b")->member.stalled = true;
    view.pg.stall =
        (struct stall_facts){ .verified_at = ago(100), .fsync_since = ago(STALL_SUSPECT_MS + 1) };
    ck_assert(!stall_is_suspected(&view) && stall_standby_passed_self_test(&view));
    view.pg.stall.clients_since = ago(100);
    ck_assert(stall_is_suspected(&view) && !stall_standby_passed_self_test(&view));
    view.pg.stall.fsync_since = ago(100);
    ck_assert(!stall_is_suspected(&view));
}
END_TEST

START_TEST(a_stalled_key_holder_leaves_the_promotion_only_to_a_successor)
{
    stalled_leader(TTL);
    view.pg.in_recovery = true;
    ck_assert(stall_blocks_promotion(&view));
    view.dcs.sync.standbys.n = 0;
    ck_assert(!stall_blocks_promotion(&view));
}
END_TEST

START_TEST(a_silent_leader_with_a_deadline_may_have_been_promoted)
{
    stalled_leader(TTL);
    asynchronous();
    view.pg.in_recovery = true;
    ck_assert(stall_standbys_have_all_commits(&view));
    view.pg.state = PG_STARTING;
    ck_assert(!stall_standbys_have_all_commits(&view));
    view.guard.has_deadline = false;
    ck_assert(stall_standbys_have_all_commits(&view));
}
END_TEST

START_TEST(processes_that_outlive_a_kill_point_to_the_node)
{
    stalled_leader(9 * TTL);
    view.pg.stall.killed_since = ago(TTL);
    stays("do not exit, so this member cannot serve. Check the node");
}
END_TEST

START_TEST(a_candidate_without_a_wal_sender_may_lack_commits)
{
    stalled_leader(TTL);
    asynchronous();
    view_edit_peer(&view, "b")->member.streaming = true;
    view_ask_failover(&view, "a", "");
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.pg.n_walsenders = 0;
    struct decision decision = DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
    SAYS(decision, "may lack acknowledged commits");
}
END_TEST

START_TEST(a_request_does_not_kill_a_leader_that_no_quorum_could_replace)
{
    stalled_leader(TTL);
    view.policy.sync_quorum = true;
    view.dcs.sync.quorum = view.pg.primary.sync_names_any = 1;
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view_names("b", "c");
    view_ask_failover(&view, "a", "b");
    struct decision decision = DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
    SAYS(decision, "too few voters");
    view.guard.stop_requested = true;
    ck_assert_str_ne(decide(&view).rule, "stalled");
    view_add_peer(&view, "c");
    DECIDES(&view, "stalled", ACT_RELEASE);
}
END_TEST

START_TEST(an_asynchronous_leader_that_still_commits_is_not_killed)
{
    stalled_leader(0);
    asynchronous();
    view.pg.stall =
        (struct stall_facts){ .disk_since = ago(TTL), .checkpoint_ignored_since = ago(TTL) };
    view_edit_peer(&view, "b")->member.streaming = true;
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.dcs.failover.exists = false;
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-primary", ACT_HANDOVER);
}
END_TEST

START_TEST(a_primary_in_a_smart_shutdown_restarts_only_as_the_known_leader)
{
    struct decision decision = { .action = ACT_WAIT };
    stalled_leader(0);
    view.pg.stall.shutdown_since = ago(TTL / 2);
    view.dcs.reachable = false;
    ck_assert(!rule_stalled(&view, &decision));
    view_of_standby(&view);
    view.pg.in_recovery = false;
    view.pg.stall.shutdown_since = ago(TTL / 2);
    ck_assert(!rule_stalled(&view, &decision));
}
END_TEST

START_TEST(a_member_that_must_stop_is_not_restarted)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view.pg.stall.shutdown_since = ago(TTL / 2);
    view.requests.restart = view.guard.stop_requested = true;
    ck_assert(!rule_stalled(&view, &decision));
}
END_TEST

START_TEST(failing_logins_replace_a_leader_only_without_loss)
{
    stalled_leader(0);
    view.pg.stall = (struct stall_facts){ .login_since = ago(TTL / 4) };
    ck_assert(stall_is_suspected(&view) && !stall_leader_is_stalled(&view));
    view.pg.stall.login_since = ago(TTL);
    stays("is replaced unless");
    view.pg.stall.login_since = ago(4 * TTL);
    ck_assert(!stall_is_suspected(&view));
    DECIDES(&view, "stalled", ACT_RELEASE);
    asynchronous();
    stays("pgvigilctl restart a");
    view.pg.stall.restart_repairs = true;
    DECIDES(&view, "stalled", ACT_RESTART);
    view.pg.stall.restart_repairs = false;
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
}
END_TEST

START_TEST(a_standby_without_new_sessions_restarts_once_when_it_is_needed)
{
    view_of_standby(&view);
    view.pg.stall = (struct stall_facts){ .login_since = ago(TTL), .restart_repairs = true };
    view.policy.stall_timeout_ms = 3 * TTL;
    stays("pgvigilctl restart a");
    view.dcs.leader_exists = false;
    DECIDES(&view, "stalled", ACT_RESTART);
    view.policy.pause = true;
    stays("pgvigilctl restart a");
    view.policy.pause = view.pg.stall.restart_repairs = false;
    ck_assert(!stall_blocks_promotion(&view));
    stays("pgvigilctl restart a");
}
END_TEST

START_TEST(a_slow_self_test_counts_until_the_next_is_overdue)
{
    view_of_standby(&view);
    view_edit_peer(&view, "b")->member.stalled = true;
    view.pg.stall = (struct stall_facts){ .verified_at = ago(TTL + 1000),
                                          .fsync_since = ago(TTL + 500),
                                          .disk_since = ago(900),
                                          .self_test_ms = TTL };
    ck_assert(stall_standby_passed_self_test(&view) && !stall_blocks_promotion(&view));
    view.pg.stall.login_since = ago(1);
    ck_assert(!stall_standby_passed_self_test(&view));
    view.pg.stall.login_since = (struct mono){ 0 };
    view.pg.stall.verified_at = view.pg.stall.fsync_since = ago(3 * TTL);
    ck_assert(!stall_standby_passed_self_test(&view) && stall_blocks_promotion(&view));
}
END_TEST

START_TEST(a_stalled_leader_clears_an_obsolete_request)
{
    stalled_leader(TTL);
    view_ask_failover(&view, "c", "b");
    ck_assert(DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER).preempts);
}
END_TEST

START_TEST(an_asynchronous_shutdown_under_way_is_not_preempted)
{
    stalled_leader(TTL);
    asynchronous();
    view_ask_failover(&view, "a", "b");
    view_edit_walsender(&view, "b")->flush--;
    DECIDES(&view, "stalled", ACT_CLEAR_FAILOVER);
    view.pg.state = PG_STOPPING;
    view.pg.state_since = view.now;
    ck_assert(!DECIDES(&view, "stopping", ACT_WAIT).preempts);
}
END_TEST

static void leader_with_failing_logins(void)
{
    stalled_leader(0);
    view.pg.stall = (struct stall_facts){ .login_since = ago(4 * TTL) };
}

START_TEST(failing_logins_do_not_release_the_key_without_etcd)
{
    leader_with_failing_logins();
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.dcs.reachable = false;
    DECIDES(&view, "store-away", ACT_WAIT);
}
END_TEST

/* The usual handover needs a session. */
START_TEST(a_failover_kills_an_asynchronous_leader_that_gives_no_session)
{
    leader_with_failing_logins();
    asynchronous();
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_FAILING;
    DECIDES(&view, "starting", ACT_WAIT);
    view_ask_failover(&view, "", "b");
    ck_assert_str_eq(DECIDES(&view, "stalled", ACT_RELEASE).peer, "b");
}
END_TEST

START_TEST(without_a_stall_timeout_failing_logins_restart_only_on_request)
{
    leader_with_failing_logins();
    asynchronous();
    view.pg.stall.restart_repairs = true;
    DECIDES(&view, "stalled", ACT_RESTART);
    view.policy.stall_timeout_ms = 0;
    DECIDES(&view, "idle", ACT_WAIT);
    view.requests.restart = true;
    DECIDES(&view, "stalled", ACT_RESTART);
    view.pg.state = PG_STOPPING;
    view.pg.state_since = view.now;
    DECIDES(&view, "stopping", ACT_WAIT);
}
END_TEST

/* Without a leader, only a fault that a restart repairs is worth waiting for. */
START_TEST(a_standby_with_failing_logins_is_only_the_last_resort)
{
    view_of_standby(&view);
    view.pg.stall = (struct stall_facts){ .login_since = ago(TTL) };
    ck_assert(stall_blocks_promotion(&view));
    view.dcs.leader_exists = false;
    ck_assert(!stall_blocks_promotion(&view));
    view.pg.stall.restart_repairs = true;
    ck_assert(stall_blocks_promotion(&view));
}
END_TEST

START_TEST(a_self_test_counts_only_while_the_member_key_exists)
{
    view_of_leader(&view);
    view.policy.stall_timeout_ms = 60000;
    view.dcs.peers[0].member.verified = view.dcs.peers[0].answered = true;
    ck_assert_ptr_nonnull(stall_find_successor(&view));
    view.dcs.peers[0].has_key = false;
    ck_assert_ptr_null(stall_find_successor(&view));
}
END_TEST

START_TEST(a_requested_stop_kills_only_a_server_that_cannot_stop)
{
    view_of_standby(&view);
    view.policy.stopped = true;
    view.pg.stall.connect_since = mono_add(view.now, -60000);
    DECIDES(&view, "stalled", ACT_FENCE);
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-standby", ACT_LEAVE);
    view.guard.stop_requested = false;
    view.pg.stall = (struct stall_facts){ .shutdown_since = mono_add(view.now, -60000) };
    DECIDES(&view, "stop-member", ACT_LEAVE);
    view.pg.stall = (struct stall_facts){ .login_since = mono_add(view.now, -60000) };
    DECIDES(&view, "stop-member", ACT_LEAVE);
    view.pg.stall = (struct stall_facts){ .checkpoint_ignored_since = mono_add(view.now, -60000) };
    DECIDES(&view, "stop-member", ACT_LEAVE);
}
END_TEST

START_TEST(a_stalled_leader_without_a_successor_is_not_killed_on_shutdown)
{
    view_of_leader(&view);
    view.guard.stop_requested = true;
    view.pg.stall.wal_since = mono_add(view.now, -60000);
    DECIDES(&view, "stalled", ACT_RELEASE);
    view.dcs.n_peers = 0;
    DECIDES(&view, "stop-primary", ACT_HANDOVER);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/stall");
    TCase *tests = tcase_create("stall");
    tcase_add_test(tests, any_progress_restarts_the_clock);
    tcase_add_loop_test(tests, a_silent_sender_counts_once_it_has_outlived_its_timeout, 0, 2);
    tcase_add_test(tests, it_is_reported_first_and_replaced_in_time);
    tcase_add_test(tests, the_wait_for_a_silent_probe_counts_toward_the_timeout);
    tcase_add_test(tests, it_stays_without_a_proven_successor);
    tcase_add_test(tests, enough_voters_must_work);
    tcase_add_test(tests, a_hung_disk_counts_once_clients_wait);
    tcase_add_test(tests, it_keeps_its_standby);
    tcase_add_loop_test(tests, requests_do_not_wait_for_a_checkpoint, 0, 3);
    tcase_add_test(tests, a_slow_disk_keeps_the_clean_handover);
    tcase_add_test(tests, only_a_failover_gives_up_asynchronous_commits);
    tcase_add_test(tests, a_failover_takes_an_asynchronous_standby_that_cannot_stream);
    tcase_add_test(tests, an_asynchronous_release_is_a_switchover_only_on_request);
    tcase_add_test(tests, a_standby_vouches_for_itself_only_after_a_fresh_test);
    tcase_add_test(tests, slow_reads_beside_a_slow_test_write_are_no_stall);
    tcase_add_test(tests, an_asynchronous_switchover_needs_positions_from_during_the_stall);
    tcase_add_test(tests, a_smart_shutdown_ends_in_a_restart_outside_a_pause);
    tcase_add_test(tests, a_stalled_standby_is_no_candidate);
    tcase_add_test(tests, a_leader_in_recovery_is_replaced_until_sync_is_reset);
    tcase_add_test(tests, time_in_which_the_sidecar_did_not_run_is_no_stall);
    tcase_add_loop_test(tests, waits_are_timed_while_the_position_stays, 0, 2);
    tcase_add_test(tests, the_oldest_blocking_stall_is_reported);
    tcase_add_test(tests, a_hung_disk_blocks_a_standby_from_the_start);
    tcase_add_test(tests, a_slow_test_write_is_suspect_only_while_clients_wait);
    tcase_add_test(tests, a_stalled_key_holder_leaves_the_promotion_only_to_a_successor);
    tcase_add_test(tests, a_silent_leader_with_a_deadline_may_have_been_promoted);
    tcase_add_test(tests, processes_that_outlive_a_kill_point_to_the_node);
    tcase_add_test(tests, a_candidate_without_a_wal_sender_may_lack_commits);
    tcase_add_test(tests, a_request_does_not_kill_a_leader_that_no_quorum_could_replace);
    tcase_add_test(tests, an_asynchronous_leader_that_still_commits_is_not_killed);
    tcase_add_test(tests, a_primary_in_a_smart_shutdown_restarts_only_as_the_known_leader);
    tcase_add_test(tests, a_member_that_must_stop_is_not_restarted);
    tcase_add_test(tests, failing_logins_replace_a_leader_only_without_loss);
    tcase_add_test(tests, a_standby_without_new_sessions_restarts_once_when_it_is_needed);
    tcase_add_test(tests, a_slow_self_test_counts_until_the_next_is_overdue);
    tcase_add_test(tests, a_stalled_leader_clears_an_obsolete_request);
    tcase_add_test(tests, an_asynchronous_shutdown_under_way_is_not_preempted);
    tcase_add_test(tests, failing_logins_do_not_release_the_key_without_etcd);
    tcase_add_test(tests, a_failover_kills_an_asynchronous_leader_that_gives_no_session);
    tcase_add_test(tests, without_a_stall_timeout_failing_logins_restart_only_on_request);
    tcase_add_test(tests, a_standby_with_failing_logins_is_only_the_last_resort);
    tcase_add_test(tests, a_self_test_counts_only_while_the_member_key_exists);
    tcase_add_test(tests, a_requested_stop_kills_only_a_server_that_cannot_stop);
    tcase_add_test(tests, a_stalled_leader_without_a_successor_is_not_killed_on_shutdown);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
