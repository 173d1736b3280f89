/* I3: a standby whose replay cannot progress. */
#include "sidecar/core/health/replay_stall.h"

#include <check.h>
#include <string.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/remote/remote.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

/* An asynchronous standby that has replayed everything. */
static void setup(void)
{
    view_of_standby(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = false;
    view.dcs.optime = view.pg.standby.replayed = view.pg.position = VIEW_LSN;
    replay_update_stall(&view);
}

static void pass(int seconds, bool leader_renews)
{
    for (int i = 0; i < seconds; i++) {
        view.now = mono_add(view.now, 1000);
        view.dcs.renewed_mod_revision += leader_renews;
        replay_update_stall(&view);
    }
}

static void starve(void)
{
    view.pg.standby.streaming = false;
    view.pg.standby.starved = view.pg.standby.wal_exhausted = true;
    view.pg.standby.replay_wait = REPLAY_AWAITS_WAL;
}

static void cut_off(void)
{
    starve();
    view.pg.standby.upstream_check = UPSTREAM_REFUSES;
    text_copy(view.pg.standby.upstream_fault, LIMIT_REASON, "no response");
    pass(30, true);
}

static const char *alarm_text(void)
{
    static struct alarms alarms;
    const struct decision decision = { .reason = "the cluster is paused" };
    alarm_clear(&alarms, ALARM_REPLAY_STALLED);
    replay_raise_alarm(&alarms, &view, &decision);
    return alarms.message[ALARM_REPLAY_STALLED];
}
#define ALARM_SAYS(words) ck_assert_msg(strstr(alarm_text(), words) != NULL, "%s", alarm_text())

static struct member shown(void)
{
    struct member member = { .role = MEMBER_ROLE_REPLICA,
                             .xlog_location = view.pg.position,
                             .receive_lsn = view.pg.position,
                             .replay_lsn = view.pg.standby.replayed };
    replay_adjust_published_lsns(&view, &member);
    return member;
}

static bool fit(void)
{
    char why[LIMIT_REASON];
    return candidate_is_eligible(&view, why);
}

START_TEST(idle_delayed_and_partly_received_are_no_stall)
{
    pass(100, true);
    view.pg.position += 8192; /* perhaps the first part of a record */
    pass(100, true);
    view.pg.position += 40;
    view.pg.standby.streaming = false;
    view.pg.standby.replay_wait = REPLAY_DELAYED;
    pass(100, true);
    ck_assert_str_eq(alarm_text(), "");
    ck_assert(fit());
    ck_assert_uint_eq(shown().xlog_location, view.pg.position);
}
END_TEST

START_TEST(the_keys_of_a_lost_leader_stall_nobody)
{
    starve();
    view.dcs.optime += 1000;
    pass(100, false);
    ck_assert_str_eq(alarm_text(), "");
    ck_assert(fit());
}
END_TEST

START_TEST(a_stall_outlasts_the_leader_and_ends_with_progress)
{
    starve();
    view.dcs.optime += 1000;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    pass(12, true);
    ALARM_SAYS("missing, damaged or differs");
    ck_assert_ptr_null(strstr(alarm_text(), "restart"));
    ck_assert(!shown().streaming && replay_is_broken(&view));
    view.dcs.leader_exists = false;
    view.pg.standby.upstream_check = UPSTREAM_REFUSES;
    pass(100, false);
    ck_assert(!fit());
    view_ask_failover(&view, "", "a");
    view.dcs.failover.after_leader_loss = true;
    ck_assert(fit());
    view.dcs.failover.exists = false;
    view.pg.standby.replayed++;
    pass(1, false);
    ck_assert(fit());
}
END_TEST

START_TEST(a_full_volume_needs_space_and_no_clone)
{
    static struct alarms alarms;
    starve();
    view.dcs.optime += 1000;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    pass(100, true);
    ALARM_SAYS("reinit");
    alarm_raise(&alarms, ALARM_DISK_LOW, "0 MB are free");
    replay_raise_alarm(&alarms, &view, &(struct decision){ .action = ACT_WAIT });
    ck_assert_ptr_nonnull(strstr(alarms.message[ALARM_REPLAY_STALLED], "free space"));
    ck_assert_ptr_null(strstr(alarms.message[ALARM_REPLAY_STALLED], "reinit"));
}
END_TEST

START_TEST(a_member_of_sync_stays_a_candidate_without_wal)
{
    view_of_standby(&view);
    view.pg.standby.replayed = view.pg.position;
    view.dcs.optime = view.pg.position + 1000;
    starve();
    pass(20, true);
    ALARM_SAYS("streaming delivers no WAL");
    ck_assert(fit());
    view.pg.standby.replay_wait = REPLAY_RESTORING;
    ALARM_SAYS("restore_command delivers no WAL");
    ck_assert_ptr_null(strstr(alarm_text(), "reinit"));
    pass(41, true);
    ALARM_SAYS("If the WAL is lost, run \"pgvigilctl reinit");
}
END_TEST

START_TEST(other_wal_on_the_same_timeline_shows_no_lag_of_zero)
{
    starve();
    view.pg.standby.replayed = view.pg.position = VIEW_LSN + 120;
    view.pg.standby.upstream_check = _i == 0 ? UPSTREAM_BEHIND : UPSTREAM_SERVES;
    pass(20, true);
    ALARM_SAYS("pgvigilctl reinit a");
    ck_assert(!fit());
    ck_assert(shown().xlog_location == LSN_NONE && shown().receive_lsn == LSN_NONE);
}
END_TEST

START_TEST(a_member_ahead_of_its_standby_leader_shows_its_wal)
{
    starve();
    view.policy.standby_cluster = true;
    view.pg.standby.replayed = view.pg.position = VIEW_LSN + 120;
    view.pg.standby.upstream_check = UPSTREAM_BEHIND;
    pass(20, true);
    ck_assert(!replay_blocks_promotion(&view));
    ck_assert_uint_eq(shown().receive_lsn, VIEW_LSN + 120);
}
END_TEST

START_TEST(a_hung_startup_process_bars_promotion)
{
    view.dcs.optime = view.pg.position += 40;
    pass(14, false);
    ck_assert(fit());
    pass(3, false);
    ALARM_SAYS("startup process");
    ck_assert(!fit());
    ck_assert_uint_eq(shown().xlog_location, VIEW_LSN);
}
END_TEST

START_TEST(held_replay_is_reported_and_may_be_promoted)
{
    view.dcs.optime = view.pg.position += 40;
    view.pg.standby.replay_wait = _i == 0 ? REPLAY_PAUSED : REPLAY_BLOCKED;
    pass(65, true);
    ALARM_SAYS(_i == 0 ? "pg_wal_replay_resume" : "pg_terminate_backend");
    ck_assert(fit() && !replay_is_broken(&view));
    view.pg.standby.replay_wait = REPLAY_UNKNOWN;
    pass(1, true);
    ck_assert_str_eq(alarm_text(), "");
}
END_TEST

START_TEST(nostream_stalls_only_far_behind)
{
    starve();
    view.tags.nostream = true;
    pass(100, true);
    ck_assert_str_eq(alarm_text(), "");
    view.dcs.optime += 100 << 20;
    pass(1, true);
    ALARM_SAYS("restore_command");
}
END_TEST

START_TEST(divergence_is_remembered_without_a_leader)
{
    struct peer *leader = view_edit_peer(&view, "b");
    leader->member.timeline = 2;
    leader->timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } } };
    pass(1, true);
    ck_assert(!fit() && shown().xlog_location == LSN_NONE);
    ck_assert_str_eq(alarm_text(), "");
    view.dcs.leader_exists = false;
    pass(20, false);
    ck_assert(!fit());
    ALARM_SAYS("diverged");
    view.dcs.leader_exists = true;
    leader->timeline.entries[0].switch_at = VIEW_LSN;
    pass(1, true);
    ck_assert(fit());
}
END_TEST

START_TEST(only_the_remote_proves_a_divergence_from_a_standby_leader)
{
    struct peer *leader = view_edit_peer(&view, "b");
    view.policy.standby_cluster = view.policy.remote_streams = true;
    leader->member.role = MEMBER_ROLE_STANDBY_LEADER;
    leader->member.timeline = 2;
    leader->timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } } };
    pass(2, true);
    ck_assert(view.memory.replay.disputed && replay_blocks_promotion(&view));
    view.remote.system_id = view.pg.system_id;
    view.remote.timeline = leader->timeline;
    pass(1, true);
    ck_assert(!view.memory.replay.disputed);
    view.remote.timeline.tli = 0; /* the remote is lost */
    pass(1, true);
    ck_assert(!view.memory.replay.disputed && replay_blocks_promotion(&view));
}
END_TEST

START_TEST(divergence_ends_for_a_standby_leader_that_streams)
{
    view_of_leader(&view);
    view.policy.standby_cluster = view.pg.in_recovery = view.pg.standby.streaming = true;
    view.pg.standby.replayed = view.pg.position;
    view.memory.replay.stall = REPLAY_STALL_DIVERGED;
    pass(1, true);
    ck_assert(!replay_is_broken(&view));
}
END_TEST

/* After a restart of the sidecar, /history is all that tells of the divergence. */
START_TEST(wal_past_the_fork_does_not_count_in_an_asynchronous_race)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = false;
    view.dcs.optime = view.pg.position;
    view.dcs.n_peers = 0;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN / 2 };
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
}
END_TEST

START_TEST(a_start_that_cannot_stream_is_reported)
{
    view.pg.state = PG_STARTING;
    view.pg.state_since = view.now;
    view.pg.standby.upstream_check = UPSTREAM_REFUSES;
    pass(14, true);
    ck_assert_str_eq(alarm_text(), "");
    pass(1, true);
    ALARM_SAYS("cannot stream from b");
}
END_TEST

START_TEST(a_cut_off_standby_is_a_candidate_within_the_lag_limit)
{
    view.dcs.optime += 1000;
    cut_off();
    ALARM_SAYS("cannot stream from b: no response");
    ck_assert(!shown().streaming && replay_is_broken(&view) && replay_blocks_handover(&view));
    view.dcs.leader_exists = view.dcs.holder.exists = false;
    view.dcs.leader[0] = '\0';
    view.dcs.n_peers = 0;
    pass(5, false);
    ck_assert(!replay_blocks_handover(&view));
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.optime += (lsn_t)view.policy.max_lag_on_failover;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
}
END_TEST

START_TEST(a_cut_off_standby_shows_its_position_once_the_primary_is_down)
{
    cut_off();
    ck_assert(shown().receive_lsn == LSN_NONE);
    view_edit_peer(&view, "b")->member.state = MEMBER_START_FAILED;
    ck_assert_uint_eq(shown().receive_lsn, VIEW_LSN);
}
END_TEST

START_TEST(a_standby_gets_time_to_reconnect)
{
    cut_off();
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    pass(9, true);
    ck_assert(fit());
    ALARM_SAYS("streaming delivers no WAL");
    pass(4, true);
    ck_assert(!fit());
}
END_TEST

START_TEST(a_hung_restore_command_is_no_broken_replay)
{
    starve();
    view.dcs.optime += 1000;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    view.pg.standby.replay_wait = REPLAY_RESTORING;
    pass(30, true);
    ALARM_SAYS("restore_command delivers no WAL");
    ck_assert(fit());
}
END_TEST

START_TEST(a_cut_off_standby_that_rejects_its_own_wal_is_no_candidate)
{
    view.dcs.optime = view.pg.position += 40;
    cut_off();
    ck_assert(!fit());
}
END_TEST

START_TEST(a_running_primary_does_not_hand_over_to_a_cut_off_standby)
{
    view_of_leader(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.policy.sync_on = false;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view_edit_peer(&view, "b")->member.streaming = true;
    ck_assert_ptr_nonnull(view_ready_successor(&view));
    view_edit_peer(&view, "b")->member.streaming = false;
    ck_assert_ptr_null(view_ready_successor(&view));
    view_ask_failover(&view, "a", "");
    ck_assert_int_ne(decide(&view).action, ACT_CLEAR_FAILOVER);
    view.dcs.failover.age_ms = 8000;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    view.pg.state = PG_DOWN;
    ck_assert_ptr_nonnull(view_ready_successor(&view));
}
END_TEST

START_TEST(a_primary_that_starts_for_too_long_gives_way_to_a_standby_that_cannot_stream)
{
    view_of_leader(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = view.policy.sync_on = false;
    view.policy.primary_start_timeout_ms = 300000;
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_RECOVERING;
    view.pg.state_since = mono_add(view.now, -301000);
    view_edit_peer(&view, "b")->member.streaming = false;
    DECIDES(&view, "starting", ACT_RELEASE);
    view.pg.unobserved = true; /* only the probe fails: it may be committing without the standby */
    DECIDES(&view, "starting", ACT_WAIT);
    view_edit_peer(&view, "b")->member.streaming = true;
    DECIDES(&view, "starting", ACT_RELEASE);
}
END_TEST

START_TEST(a_standby_of_a_stalled_leader_may_be_asked_to_take_over)
{
    cut_off();
    ck_assert(replay_blocks_handover(&view));
    view_edit_peer(&view, "b")->member.stalled = true;
    ck_assert(!replay_blocks_handover(&view));
}
END_TEST

START_TEST(a_receiver_between_two_refusals_does_not_count_as_streaming)
{
    ck_assert(standby_streams_steadily(&view));
    starve();
    view.pg.standby.streaming = true;
    pass(20, true);
    ALARM_SAYS("streaming delivers no WAL");
}
END_TEST

START_TEST(new_wal_shows_that_the_leader_is_alive)
{
    starve();
    pass(20, false);
    ck_assert_str_eq(alarm_text(), "");
    view.dcs.optime += 1000;
    pass(1, false);
    ALARM_SAYS("streaming delivers no WAL");
}
END_TEST

static void become_starved_standby_leader(void)
{
    view_of_leader(&view);
    view.policy.standby_cluster = view.policy.remote_streams = view.pg.in_recovery = true;
    view.pg.standby.replayed = view.pg.position;
    text_copy(view.pg.standby.upstream, LIMIT_NAME, REMOTE_NAME);
    starve();
    replay_update_stall(&view);
}

START_TEST(a_standby_leader_reports_a_remote_primary_that_sends_no_wal)
{
    become_starved_standby_leader();
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    pass(14, true);
    ck_assert_str_eq(alarm_text(), "");
    pass(1, true);
    ALARM_SAYS("streaming delivers no WAL");
    ck_assert_ptr_null(strstr(alarm_text(), "reinit"));
    pass(45, true);
    ALARM_SAYS("although the remote primary accepts this standby");
    ck_assert(!view.memory.replay.left_behind); /* no other member has more WAL */
    struct alarms alarms = { 0 };
    replay_raise_alarm(&alarms, &view, &(struct decision){ .action = ACT_REWIND });
    ck_assert_ptr_nonnull(strstr(alarms.message[ALARM_REPLAY_STALLED], "has not been rewound"));
}
END_TEST

START_TEST(divergence_ends_for_a_standby_leader_only_with_progress)
{
    become_starved_standby_leader();
    view.memory.replay.stall = REPLAY_STALL_DIVERGED;
    view.memory.replay.stalled_at = view.pg.standby.replayed;
    pass(20, true);
    ALARM_SAYS("diverged");
    view.pg.standby.starved = false;
    view.pg.standby.streaming = true;
    pass(1, true);
    ck_assert(!replay_is_broken(&view));
}
END_TEST

START_TEST(a_member_that_is_not_ahead_of_its_standby_leader_can_stall)
{
    starve();
    view.policy.standby_cluster = true;
    pass(20, true);
    ALARM_SAYS("streaming delivers no WAL");
}
END_TEST

START_TEST(the_archive_gets_a_minute_to_deliver)
{
    starve();
    view.tags.nostream = true;
    view.dcs.optime += 100 << 20;
    pass(59, true);
    ck_assert_str_eq(alarm_text(), "");
    pass(1, true);
    ALARM_SAYS("restore_command");
}
END_TEST

START_TEST(a_pause_for_too_low_parameters_is_no_stall)
{
    view.pg.standby.replay_wait = REPLAY_PAUSED;
    view.pg.standby.needs_higher_limits = true;
    pass(100, true);
    ck_assert_str_eq(alarm_text(), "");
    view.pg.standby.needs_higher_limits = false;
    pass(100, true);
    ALARM_SAYS("pg_wal_replay_resume");
    view.pg.standby.needs_higher_limits = true; /* that advice would now shut the server down */
    pass(1, true);
    ck_assert_str_eq(alarm_text(), "");
}
END_TEST

START_TEST(a_startup_process_that_waits_for_restore_command_does_not_hang)
{
    view.dcs.optime = view.pg.position += 40;
    view.pg.standby.replay_wait = REPLAY_RESTORING;
    pass(100, true);
    ck_assert_str_eq(alarm_text(), "");
    ck_assert(fit());
}
END_TEST

START_TEST(a_member_of_sync_may_take_over_unless_its_replay_hangs)
{
    view_of_standby(&view);
    view.pg.standby.replayed = view.pg.position;
    cut_off();
    ck_assert(replay_is_broken(&view) && !replay_blocks_handover(&view));
    view_of_standby(&view);
    view.pg.standby.replayed = view.pg.position;
    view.pg.position += 40;
    pass(20, true);
    ck_assert(replay_blocks_handover(&view));
}
END_TEST

START_TEST(only_a_start_that_a_running_primary_refuses_is_reported)
{
    view.pg.state = _i == 0 ? PG_STOPPING : PG_STARTING;
    view.pg.standby.upstream_check = _i == 1 ? UPSTREAM_SERVES : UPSTREAM_REFUSES;
    view_edit_peer(&view, "b")->member.state = _i == 2 ? MEMBER_STOPPED : MEMBER_RUNNING;
    pass(20, true);
    ck_assert_str_eq(alarm_text(), "");
}
END_TEST

START_TEST(io_of_the_startup_process_is_progress)
{
    view.pg.position = VIEW_LSN + 40;
    for (int i = 0; i < 10; i++) {
        view.pg.stall.startup_active_at = view.now;
        pass(10, true);
        ck_assert(!replay_is_broken(&view));
    }
    pass(10, true);
    ck_assert(replay_blocks_promotion(&view));
    view.pg.stall.startup_active_at = view.now;
    pass(1, true);
    ck_assert(!replay_is_broken(&view));
}
END_TEST

/* S1: no other member may have every acknowledged commit. */
START_TEST(a_member_of_sync_stays_eligible_unless_its_replay_hangs)
{
    view.memory.replay.stall = _i == 0 ? REPLAY_STALL_DIVERGED : REPLAY_STALL_NO_WAL;
    view.memory.replay.left_behind = _i == 1;
    ck_assert(replay_blocks_promotion(&view));
    view.dcs.sync =
        (struct sync_state){ .exists = true, .leader = "b", .standbys = view_names("a", NULL) };
    ck_assert(!replay_blocks_promotion(&view));
    view.memory.replay.stall = REPLAY_STALL_HUNG;
    ck_assert(replay_blocks_promotion(&view));
}
END_TEST

START_TEST(a_promotion_ends_a_standby_leaders_divergence)
{
    view_of_site_leader(&view);
    view.pg.standby.streaming = false;
    view.pg.standby.replayed = VIEW_LSN;
    view.memory.replay =
        (struct replay_memory){ .stall = REPLAY_STALL_DIVERGED, .stalled_at = VIEW_LSN };
    replay_update_stall(&view);
    ck_assert_int_eq(view.memory.replay.stall, REPLAY_STALL_DIVERGED);
    view.policy.promoting = true;
    replay_update_stall(&view);
    ck_assert_int_eq(view.memory.replay.stall, REPLAY_STALL_NONE);
}
END_TEST

START_TEST(wal_that_a_standby_has_sent_is_fetched_again_first)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    view.memory.replay =
        (struct replay_memory){ .stall = REPLAY_STALL_NO_WAL, .left_behind = true };
    ck_assert_ptr_null(strstr(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "restart a"));
    view.policy.standby_cluster = true;
    ck_assert_ptr_nonnull(strstr(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "restart a"));
    view.policy.standby_cluster = false;
    text_copy(view.pg.standby.upstream, sizeof(view.pg.standby.upstream), "c");
    ck_assert_ptr_nonnull(strstr(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "restart a"));
}
END_TEST

START_TEST(a_held_standby_in_a_pause_is_advised_no_clone)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view.policy.pause = true;
    view.memory.replay.stall = REPLAY_STALL_NO_WAL;
    text_copy(decision.reason, sizeof(decision.reason), "the rule's reason");
    ck_assert_ptr_nonnull(strstr(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "reinit a"));
    view.pg.held = true;
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "the rule's reason");
}
END_TEST

START_TEST(a_diverged_delayed_standby_is_reported)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view_fork_leader(&view, VIEW_LSN + 100);
    view.pg.held = true;
    view.memory.admission = ADMISSION_DELAYED;
    view.memory.admission_fork = VIEW_LSN + 100;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_REPLAY_STALLED), "recovery_min_apply_delay"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/replay_stall");
    TCase *tests = tcase_create("replay_stall");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, idle_delayed_and_partly_received_are_no_stall);
    tcase_add_test(tests, the_keys_of_a_lost_leader_stall_nobody);
    tcase_add_test(tests, a_stall_outlasts_the_leader_and_ends_with_progress);
    tcase_add_test(tests, a_full_volume_needs_space_and_no_clone);
    tcase_add_test(tests, a_member_of_sync_stays_a_candidate_without_wal);
    tcase_add_loop_test(tests, other_wal_on_the_same_timeline_shows_no_lag_of_zero, 0, 2);
    tcase_add_test(tests, a_member_ahead_of_its_standby_leader_shows_its_wal);
    tcase_add_test(tests, a_hung_startup_process_bars_promotion);
    tcase_add_loop_test(tests, held_replay_is_reported_and_may_be_promoted, 0, 2);
    tcase_add_test(tests, nostream_stalls_only_far_behind);
    tcase_add_test(tests, divergence_is_remembered_without_a_leader);
    tcase_add_test(tests, divergence_ends_for_a_standby_leader_that_streams);
    tcase_add_test(tests, wal_past_the_fork_does_not_count_in_an_asynchronous_race);
    tcase_add_test(tests, a_start_that_cannot_stream_is_reported);
    tcase_add_test(tests, a_cut_off_standby_is_a_candidate_within_the_lag_limit);
    tcase_add_test(tests, a_cut_off_standby_shows_its_position_once_the_primary_is_down);
    tcase_add_test(tests, a_standby_gets_time_to_reconnect);
    tcase_add_test(tests, a_hung_restore_command_is_no_broken_replay);
    tcase_add_test(tests, a_cut_off_standby_that_rejects_its_own_wal_is_no_candidate);
    tcase_add_test(tests, a_running_primary_does_not_hand_over_to_a_cut_off_standby);
    tcase_add_test(tests,
                   a_primary_that_starts_for_too_long_gives_way_to_a_standby_that_cannot_stream);
    tcase_add_test(tests, a_standby_of_a_stalled_leader_may_be_asked_to_take_over);
    tcase_add_test(tests, a_receiver_between_two_refusals_does_not_count_as_streaming);
    tcase_add_test(tests, new_wal_shows_that_the_leader_is_alive);
    tcase_add_test(tests, a_standby_leader_reports_a_remote_primary_that_sends_no_wal);
    tcase_add_test(tests, divergence_ends_for_a_standby_leader_only_with_progress);
    tcase_add_test(tests, a_member_that_is_not_ahead_of_its_standby_leader_can_stall);
    tcase_add_test(tests, the_archive_gets_a_minute_to_deliver);
    tcase_add_test(tests, a_pause_for_too_low_parameters_is_no_stall);
    tcase_add_test(tests, a_startup_process_that_waits_for_restore_command_does_not_hang);
    tcase_add_test(tests, a_member_of_sync_may_take_over_unless_its_replay_hangs);
    tcase_add_loop_test(tests, only_a_start_that_a_running_primary_refuses_is_reported, 0, 3);
    tcase_add_test(tests, io_of_the_startup_process_is_progress);
    tcase_add_loop_test(tests, a_member_of_sync_stays_eligible_unless_its_replay_hangs, 0, 2);
    tcase_add_test(tests, a_promotion_ends_a_standby_leaders_divergence);
    tcase_add_test(tests, wal_that_a_standby_has_sent_is_fetched_again_first);
    tcase_add_test(tests, a_held_standby_in_a_pause_is_advised_no_clone);
    tcase_add_test(tests, a_diverged_delayed_standby_is_reported);
    tcase_add_test(tests, only_the_remote_proves_a_divergence_from_a_standby_leader);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
