#include <string.h>

#include "base/instant.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/repair.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static void diverged(void)
{
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view_fork_leader(&view, VIEW_LSN - 100);
    view.pg.standby.replayed = VIEW_LSN;
}

static void in_standby_cluster(void)
{
    view.policy.standby_cluster = true;
    view.dcs.peers[0].member.role = MEMBER_ROLE_STANDBY_LEADER;
    view.dcs.peers[0].member.xlog_location = VIEW_LSN + 100;
}

START_TEST(a_restart_holds_a_standby_that_may_be_past_the_fork)
{
    diverged();
    ck_assert(divergence_holds_restart(&view));
    view.pg.standby.replayed = VIEW_LSN - 100;
    view.pg.standby.replay_wait = REPLAY_PAUSED;
    ck_assert(divergence_holds_restart(&view));
    view.pg.standby.replay_wait = REPLAY_UNKNOWN;
    ck_assert(!divergence_holds_restart(&view));
    diverged();
    view.pg.in_backup = true;
    ck_assert(!divergence_holds_restart(&view));
}
END_TEST

START_TEST(a_restart_holds_a_standby_leader_that_has_left_the_remote)
{
    view_of_site_leader(&view);
    view.pg.standby.follow_stuck = true;
    view.remote = (struct remote_view){ 42, { 2, 1, { { 1, VIEW_LSN - 100 } } } };
    ck_assert(divergence_holds_restart(&view));
}
END_TEST

START_TEST(the_remote_cannot_confirm_an_unknown_history)
{
    view_of_standby(&view);
    view.policy.remote_streams = true;
    view.remote = (struct remote_view){ 42, { .tli = 2 } };
    view.dcs.peers[0].member.timeline = 2;
    ck_assert(!history_of_leader_is_confirmed(&view));
}
END_TEST

START_TEST(a_slow_start_is_not_compared_with_a_reused_number)
{
    view_of_site_leader(&view);
    view.policy.remote_archive = true;
    view.pg.state = PG_STARTING;
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 200 } } };
    view.remote = (struct remote_view){ 42, { 2, 1, { { 1, VIEW_LSN - 100 } } } };
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_REMOTE), HISTORY_UNKNOWN);
}
END_TEST

START_TEST(a_record_found_before_the_start_counts_unless_replay_has_passed_it)
{
    view_of_standby(&view);
    view_fork_leader(&view, VIEW_LSN);
    view.pg.state = PG_STARTING;
    view.memory.record_at = VIEW_LSN;
    ck_assert(history_has_diverged(&view, HISTORY_OF_LEADER));
    view.memory.record_at = VIEW_LSN - 100;
    ck_assert(!history_has_diverged(&view, HISTORY_OF_LEADER));
}
END_TEST

START_TEST(only_a_whole_record_past_the_fork_in_etcd_is_a_divergence)
{
    view_of_leaderless(&view);
    view.dcs.confirmed_exists = false;
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN - 100 };
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_ETCD), HISTORY_SAME);
    view.pg.held = view.memory.record_past_fork = true;
    ck_assert(history_has_diverged(&view, HISTORY_OF_ETCD));
}
END_TEST

START_TEST(a_stalled_candidate_names_its_divergence_as_the_cause)
{
    view_of_leaderless(&view);
    view.dcs.confirmed_exists = false;
    view.dcs.sync.standbys.n = 0;
    view.memory.replay.left_behind = true;
    ck_assert_ptr_nonnull(strstr(candidate_objection(&view), "replay on this member is stalled"));
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN - 100 };
    view.pg.held = view.memory.record_past_fork = true;
    ck_assert_ptr_nonnull(strstr(candidate_objection(&view), "WAL that a failover has discarded"));
}
END_TEST

START_TEST(an_archive_that_is_not_read_lacks_nothing)
{
    view_of_site_leader(&view);
    view.archive.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
    ck_assert(!history_of_archive_lacks_bytes(&view));
    view.policy.remote_archive = true;
    ck_assert(history_of_archive_lacks_bytes(&view));
}
END_TEST

START_TEST(a_failed_search_is_repeated_only_for_a_later_related_timeline)
{
    struct decision decision = { .action = ACT_WAIT };
    diverged();
    view.policy.use_rewind = false;
    view.pg.down.fork_checked = true;
    view.memory.wal_searched_at = mono_add(view.now, -30000);
    ck_assert(repair_decide(&view, &decision, HISTORY_UNKNOWN));
    ck_assert_int_eq(decision.action, ACT_READ_WAL);
    view.dcs.peers[0].timeline = (struct timeline){ 9, 1, { { 8, VIEW_LSN } } };
    view.dcs.peers[0].member.timeline = 9;
    ck_assert(repair_decide(&view, &decision, HISTORY_UNKNOWN));
    ck_assert_int_eq(decision.action, ACT_WAIT);
    view.dcs.peers[0].member.timeline = 1;
    ck_assert(repair_decide(&view, &decision, HISTORY_UNKNOWN));
    ck_assert_int_eq(decision.action, ACT_WAIT);
}
END_TEST

START_TEST(after_futile_clones_the_leader_is_advised_as_the_source)
{
    struct decision decision = { .action = ACT_WAIT };
    diverged();
    view.policy.use_rewind = false;
    view.memory.clones = 2;
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    SAYS(decision, "--from-leader");
}
END_TEST

START_TEST(a_stream_without_progress_proves_no_repair)
{
    diverged();
    view.memory.clone_unproven = view.pg.standby.starved = true;
    view.memory.rewinds = 1;
    repair_update_memory(&view);
    ck_assert(view.memory.clone_unproven);
    ck_assert_uint_eq(view.memory.rewinds, 1);
}
END_TEST

START_TEST(an_interrupted_rewind_is_a_failure_only_against_the_remote)
{
    view_of_stopped(&view);
    view.pg.down.rewinding = view.policy.clone_on_divergence = true;
    view.policy.use_rewind = false;
    ck_assert_int_eq(repair_choose(&view, REPAIR_FOR_DIVERGENCE), REPAIR_DELETE);
    view.policy.standby_cluster = view.policy.remote_streams = true;
    view.dcs.leader_exists = false;
    ck_assert_int_eq(repair_choose(&view, REPAIR_FOR_DIVERGENCE), REPAIR_NONE);
}
END_TEST

START_TEST(missing_wal_is_cloned_only_from_a_standby_leader_that_has_ours)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    in_standby_cluster();
    view.dcs.sync.standbys.n = 0;
    view.pg.standby.wal_missing = view.policy.auto_reclone = true;
    ck_assert(repair_decide_wal_missing(&view, &decision));
    view_fork_leader(&view, VIEW_LSN - 100);
    ck_assert(!repair_decide_wal_missing(&view, &decision));
    view.pg.timeline.tli = 3;
    ck_assert(!repair_decide_wal_missing(&view, &decision));
}
END_TEST

START_TEST(no_dispute_without_known_wal_past_the_fork)
{
    struct decision decision = { .action = ACT_WAIT };
    diverged();
    in_standby_cluster();
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert(decision.disputes);
    ck_assert(repair_decide(&view, &decision, HISTORY_NEEDS_SEARCH));
    ck_assert(!decision.disputes);
    view.pg.down.rewinding = true;
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert(!decision.disputes);
}
END_TEST

START_TEST(a_rewind_that_is_off_cannot_have_failed)
{
    struct decision decision = { .action = ACT_WAIT };
    diverged();
    view.policy.use_rewind = false;
    view.policy.clone_on_divergence = view.pg.down.rewinding = true;
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert_int_eq(decision.action, ACT_RECLONE);
    SAYS(decision, "has diverged from");
}
END_TEST

START_TEST(a_held_server_is_not_searched_twice)
{
    struct decision decision = { .action = ACT_WAIT };
    diverged();
    view.pg.standby.control_lags = true;
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert_int_eq(decision.action, ACT_READ_WAL);
    view.pg.held = true;
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert_int_eq(decision.action, ACT_REWIND);
}
END_TEST

START_TEST(a_new_copy_that_pg_rewind_has_refused_is_not_started_for_ever)
{
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.state = PG_STARTING;
    view.pg.in_backup = true;
    ck_assert(!decide(&view).needs_reinit);
    view.memory.clone_unproven = true;
    ck_assert(!decide(&view).needs_reinit);
    view.memory.rewind_failed = true;
    ck_assert(decide(&view).needs_reinit);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/divergence");
    TCase *tests = tcase_create("divergence");
    tcase_add_test(tests, a_restart_holds_a_standby_that_may_be_past_the_fork);
    tcase_add_test(tests, a_restart_holds_a_standby_leader_that_has_left_the_remote);
    tcase_add_test(tests, the_remote_cannot_confirm_an_unknown_history);
    tcase_add_test(tests, a_slow_start_is_not_compared_with_a_reused_number);
    tcase_add_test(tests, a_record_found_before_the_start_counts_unless_replay_has_passed_it);
    tcase_add_test(tests, only_a_whole_record_past_the_fork_in_etcd_is_a_divergence);
    tcase_add_test(tests, a_stalled_candidate_names_its_divergence_as_the_cause);
    tcase_add_test(tests, an_archive_that_is_not_read_lacks_nothing);
    tcase_add_test(tests, a_failed_search_is_repeated_only_for_a_later_related_timeline);
    tcase_add_test(tests, after_futile_clones_the_leader_is_advised_as_the_source);
    tcase_add_test(tests, a_stream_without_progress_proves_no_repair);
    tcase_add_test(tests, an_interrupted_rewind_is_a_failure_only_against_the_remote);
    tcase_add_test(tests, missing_wal_is_cloned_only_from_a_standby_leader_that_has_ours);
    tcase_add_test(tests, no_dispute_without_known_wal_past_the_fork);
    tcase_add_test(tests, a_rewind_that_is_off_cannot_have_failed);
    tcase_add_test(tests, a_held_server_is_not_searched_twice);
    tcase_add_test(tests, a_new_copy_that_pg_rewind_has_refused_is_not_started_for_ever);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
