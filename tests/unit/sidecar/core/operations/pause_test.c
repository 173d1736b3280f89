/* Manual operations in pause. */
#include "sidecar/core/operations/pause.h"

#include <check.h>

#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void paused(struct view *view, void (*situation)(struct view *))
{
    situation(view);
    view->policy.pause = true;
    view_edit_peer(view, "b")->asked = true;
    view_update_pause(view);
}

/* The check for an unmanaged server comes first, and succeeds. */
static void pass_check(struct view *view)
{
    view_update_pause(view);
    PLANS(view, ACT_STOP_UNMANAGED, "stop unmanaged server");
    view->pg.down.unmanaged = FACT_FALSE;
    view->pg.down.unmanaged_primary = FACT_UNKNOWN;
    pause_note_plan_success(view, ACT_STOP_UNMANAGED);
    view_update_pause(view);
}

static void started_by_hand(struct view *view, bool primary)
{
    paused(view, primary ? view_of_lost_postmaster : view_of_stopped);
    view->pg.down.unmanaged = FACT_TRUE;
    view->pg.down.unmanaged_primary = fact_of(primary);
    view->dcs.holder.fencing_suspended = primary;
    copy_member_name(view->dcs.holder.name, primary ? "a" : "b");
    view_update_pause(view);
}

START_TEST(no_check_without_a_pause)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view_update_pause(&view);
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    paused(&view, view_of_leader);
    ck_assert(!view.memory.pause.exposed);
}
END_TEST

START_TEST(checks_if_the_guard_reports_the_stop_only_after_the_pause)
{
    struct view view;
    view_of_leader(&view);
    view.policy.pause = true;
    view.pg.state = PG_STOPPING;
    view_update_pause(&view);
    struct pause_memory memory = view.memory.pause;
    view_of_lost_postmaster(&view);
    view.memory.pause = memory;
    view_update_pause(&view);
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

/* I1: also if none was seen. */
START_TEST(checks_before_the_key_is_released)
{
    struct view view;
    paused(&view, view_of_lost_postmaster);
    PLANS(&view, ACT_SUSPEND_FENCING, "record fencing suspension");
    view.policy.pause = false;
    view.guard.connected = false;
    view.guard.gone = true;
    DECIDES(&view, "stop-unmanaged", ACT_WAIT);
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "release-without-guard", ACT_RELEASE);
    view.dcs.failover.exists = view.guard.gone = false;
    view.guard.connected = view.guard.tree_alive = true;
    view.pg.state = PG_STARTING;
    DECIDES(&view, "starting", ACT_WAIT);
    view.guard.tree_alive = false;
    view.pg.state = PG_DOWN;
    pass_check(&view);
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
}
END_TEST

START_TEST(unmanaged_primary_bars_the_race_and_stays_leader)
{
    struct view view;
    started_by_hand(&view, true);
    DECIDES(&view, "pause", ACT_WAIT);
    view.dcs.holder.fencing_suspended = false;
    PLANS(&view, ACT_SUSPEND_FENCING, "record fencing suspension");
    view.policy.pause = false;
    pass_check(&view);
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view.pg.start_failures = 1;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
}
END_TEST

START_TEST(unmanaged_primary_stops_before_the_key_goes)
{
    struct view view;
    started_by_hand(&view, true);
    if (_i == 0)
        view.guard.stop_requested = true;
    else if (_i == 1)
        view.dcs.leader_exists = false;
    else if (_i == 2)
        view.lease.held_until = view.now;
    else
        view_ask_failover(&view, "", "b");
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

/* The release may arrive although etcd seems unreachable. */
START_TEST(unmanaged_primary_stops_with_a_node_that_is_cut_off)
{
    struct view view;
    started_by_hand(&view, true);
    view.dcs.reachable = false;
    view.guard.stop_requested = true;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
    view.lease.owns_key = false; /* the mark stays */
    view.pg.state_since.ms = 0;
    DECIDES(&view, "stopped", ACT_STOPPED);
}
END_TEST

START_TEST(unmanaged_primary_outlives_etcd)
{
    struct view view;
    started_by_hand(&view, true);
    view.lease.held_until = view.now;
    view.dcs.reachable = false;
    DECIDES(&view, "store-away", ACT_WAIT);
    view.dcs.reachable = true;
    view.lease.owns_key = view.dcs.leader_exists = view.dcs.holder.exists = false;
    DECIDES(&view, "pause", ACT_WAIT);
    view.dcs.holder.exists = view.dcs.holder.released = true;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

START_TEST(unmanaged_standby)
{
    struct view view;
    started_by_hand(&view, false);
    struct decision decision = DECIDES(&view, "pause", ACT_WAIT);
    SAYS(decision, "started by hand");
    view.pg.down.unmanaged_primary = FACT_TRUE;
    view.memory.pause.checked = true; /* started again after a check */
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
    view.pg.down.unmanaged_primary = FACT_FALSE;
    view_ask_failover(&view, "b", "a");
    DECIDES(&view, "pause", ACT_WAIT);
    view.dcs.leader_exists = false;
    pass_check(&view);
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

START_TEST(a_failover_starts_only_its_own_members)
{
    struct view view;
    paused(&view, view_of_stopped);
    view_ask_failover(&view, "b", "c");
    DECIDES(&view, "pause", ACT_WAIT);
    view_ask_failover(&view, "a", "b");
    ck_assert(pause_start_is_requested(&view));
    pause_note_plan_success(&view, ACT_RELEASE);
    view_update_pause(&view);
    DECIDES(&view, "pause", ACT_WAIT);
    view.policy.pause = false;
    view_update_pause(&view);
    ck_assert(!view.memory.pause.stays_down);
}
END_TEST

static void stop_cleanly_beside(struct view *view, const char *standby)
{
    struct peer *peer = view_edit_peer(view, standby);
    view->pg.down.clean_stop = peer->asked = peer->answered = true;
    peer->timeline = view->pg.timeline;
    peer->position = view->pg.position + 1;
}

START_TEST(no_asynchronous_switchover_after_a_crash)
{
    struct view view;
    paused(&view, view_of_lost_postmaster);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_ask_failover(&view, "a", "b");
    pass_check(&view);
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(rule_release_to_successor(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_CLEAR_FAILOVER);
    SAYS(decision, "pgvigilctl failover");
    struct view unread = view;
    unread.pg.dir = DATA_DIR_UNKNOWN;
    unread.pg.down.was_primary = false;
    ck_assert(rule_release_to_successor(&unread, &decision) && decision.action == ACT_WAIT);
    unread.guard.connected = false;
    unread.guard.gone = true;
    DECIDES(&unread, "release-without-guard", ACT_CLEAR_FAILOVER);
    stop_cleanly_beside(&view, "b");
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_RELEASE);
    view.pg.down.clean_stop = false;
    view_ask_failover(&view, "", "b");
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_RELEASE);
}
END_TEST

START_TEST(failover_from_a_stopped_leader)
{
    struct view view;
    paused(&view, view_of_lost_postmaster);
    struct member *other = &view_add_peer(&view, "c")->member;
    view_ask_failover(&view, "", "b");
    pass_check(&view);
    PLANS(&view, ACT_RELEASE, "kill, release key:b");
    names_add(&view.dcs.sync.standbys, "lost");
    view.dcs.sync.quorum = 1;
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER); /* S9 */
    view.dcs.failover.mod_revision = VIEW_KEY_REVISION - 1;
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "c", "b");
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "a", "absent");
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "a", "c");
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER); /* S1 */
    view.dcs.sync = (struct sync_state){ .exists = false };
    stop_cleanly_beside(&view, "c");
    PLANS(&view, ACT_RELEASE, "kill, release key:c");
    view.pg.down.clean_stop = view_edit_peer(&view, "c")->answered = false;
    view_ask_failover(&view, "", "c");
    other->tags.nofailover = true;
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER);
    other->state = MEMBER_STOPPED;
    DECIDES(&view, "release-to-successor", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "", "a");
    view_edit_peer(&view, "c")->asked = true;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
}
END_TEST

START_TEST(a_restart_that_would_only_wait_names_another_remedy)
{
    struct view view;
    paused(&view, view_of_stopped);
    view.requests.restart = true;
    pass_check(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_CRASHED;
    ck_assert(!DECIDES(&view, "start-standby", ACT_START_STANDBY).refuses_restart);
    view.pg.down.was_primary = true;
    struct decision decision = DECIDES(&view, "pause", ACT_WAIT);
    SAYS(decision, "\"pgvigilctl restart b\" first");
    ck_assert(decision.refuses_restart);
    view_edit_peer(&view, "b")->member.state = MEMBER_RUNNING;
    ck_assert(!decide(&view).refuses_restart);
    struct view leaderless = view;
    leaderless.pg.down.rewinding = true;
    leaderless.dcs.leader_exists = false;
    ck_assert(DECIDES(&leaderless, "pause", ACT_WAIT).refuses_restart);
    view.pg.dir = DATA_DIR_EMPTY;
    decision = DECIDES(&view, "pause", ACT_WAIT);
    SAYS(decision, "\"pgvigilctl reinit a\"");
    view.requests.reinit = true;
    DECIDES(&view, "reinit", ACT_RECLONE);
}
END_TEST

START_TEST(a_diverged_standby_names_its_remedy)
{
    struct view view;
    paused(&view, view_of_standby);
    view_edit_peer(&view, "b")->timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 64 } } };
    view_edit_peer(&view, "b")->member.timeline = 2;
    view.pg.standby.streaming = false;
    view.pg.standby.replayed = VIEW_LSN;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "\"pgvigilctl restart a\" twice");
}
END_TEST

START_TEST(only_the_last_leader_reclaims_the_key)
{
    struct view view;
    paused(&view, view_of_leaderless);
    view.requests.restart = true;
    view_update_pause(&view);
    view.pg.down.was_primary = true;
    copy_member_name(view.dcs.holder.name, "b");
    view_update_pause(&view);
    DECIDES(&view, "race", ACT_RESTART);
    ck_assert(!view.memory.pause.reclaims);
    copy_member_name(view.dcs.holder.name, "a");
    view_update_pause(&view);
    view.requests.restart = view.pg.down.was_primary = false;
    view_update_pause(&view);
    struct decision decision = DECIDES(&view, "race", ACT_ACQUIRE);
    ck_assert(!decision.accepts_loss);
    view.dcs.holder =
        (struct lease_holder){ .exists = true, .fencing_suspended = true, .lease_gone = true };
    DECIDES(&view, "race", ACT_WAIT);
    view.dcs.leader_exists = true;
    copy_member_name(view.dcs.leader, "a"); /* its earlier key */
    view_update_pause(&view);
    ck_assert(view.memory.pause.reclaims);
    copy_member_name(view.dcs.leader, "b");
    view_update_pause(&view);
    ck_assert(!view.memory.pause.reclaims);
}
END_TEST

START_TEST(promoted_by_hand)
{
    struct view view;
    paused(&view, view_of_standby);
    view.pg.in_recovery = false;
    struct decision decision = DECIDES(&view, "primary-without-key", ACT_FENCE);
    SAYS(decision, "pgvigilctl failover");
}
END_TEST

/* A new sidecar process of the last leader, whose key has expired. */
static void restarted_sidecar(struct view *view)
{
    view_of_stopped(view);
    view->dcs.leader_exists = view->pg.in_recovery = false;
    view->pg.down.was_primary = true;
    view->dcs.holder = (struct lease_holder){
        .exists = true, .lease_id = 555, .fencing_suspended = true, .name = "a"
    };
}

START_TEST(mark_stays_in_pause_whatever_the_check_says)
{
    struct view view;
    paused(&view, restarted_sidecar);
    view.pg.down.unmanaged = (enum fact)_i;
    DECIDES(&view, "pause", ACT_WAIT);
    view.requests.restart = true;
    pass_check(&view);
    DECIDES(&view, "lift-over", ACT_RESUME_FENCING);
}
END_TEST

/* The process has never seen the pause. */
START_TEST(mark_is_cleared_only_after_a_check)
{
    struct view view;
    restarted_sidecar(&view);
    view.pg.down.unmanaged = (enum fact)_i;
    pass_check(&view);
    DECIDES(&view, "lift-over", ACT_RESUME_FENCING);
    view.pg.down.unmanaged = FACT_UNKNOWN;
    ck_assert(!unmanaged_may_clear_suspension(&view));
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

START_TEST(last_leader_marks_without_the_key)
{
    struct view view;
    paused(&view, restarted_sidecar);
    view.dcs.holder.released = true;
    PLANS(&view, ACT_SUSPEND_FENCING, "record fencing suspension");
    copy_member_name(view.dcs.holder.name, "b");
    DECIDES(&view, "pause", ACT_WAIT);
    view.pg.down.unmanaged = view.pg.down.unmanaged_primary = FACT_TRUE;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED); /* a standby that was promoted by hand */
    copy_member_name(view.dcs.sync.leader, "a");
    DECIDES(&view, "pause", ACT_SUSPEND_FENCING);
    view.dcs.reachable = false;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

START_TEST(outside_a_pause_only_a_server_that_answers_is_stopped)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.down.unmanaged = FACT_TRUE;
    view_update_pause(&view);
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.down.unmanaged_primary = FACT_TRUE;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

START_TEST(no_race_while_the_last_leader_streams_without_its_sidecar)
{
    struct view view;
    view_of_leaderless(&view);
    copy_member_name(view.dcs.holder.name, "b");
    copy_member_name(view.pg.standby.upstream, "b");
    view.pg.standby.streaming = true;
    view_edit_peer(&view, "b")->has_key = false;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.pg.standby.streaming = false;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

static void streams_from_a_leader_without_sidecar(struct view *view)
{
    view_of_leaderless(view);
    copy_member_name(view->dcs.holder.name, "b");
    view->pg.standby.streaming = true;
    view_edit_peer(view, "b")->has_key = false;
    ck_assert(unmanaged_last_leader_runs(view));
}

START_TEST(a_requested_candidate_races_although_the_last_leader_streams)
{
    struct view view;
    streams_from_a_leader_without_sidecar(&view);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(only_a_named_primary_counts_as_an_unmanaged_last_leader)
{
    struct view view;
    streams_from_a_leader_without_sidecar(&view);
    view.policy.standby_cluster = true;
    ck_assert(!unmanaged_last_leader_runs(&view));
    streams_from_a_leader_without_sidecar(&view);
    view.dcs.holder.name[0] = view.pg.standby.upstream[0] = '\0';
    ck_assert(!unmanaged_last_leader_runs(&view));
}
END_TEST

/* The commits of a last leader that still runs would stall (L8). */
START_TEST(a_voter_stays_connected_while_fencing_is_suspended)
{
    struct view view;
    view_of_leaderless(&view);
    view_add_peer(&view, "c");
    view.dcs.sync.standbys = view_names("a", "c");
    view.dcs.sync.quorum = 1;
    DECIDES(&view, "race", ACT_FOLLOW);
    view.dcs.holder.released = false;
    view.dcs.holder.fencing_suspended = view.dcs.holder.lease_gone = true;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "has not seen the pause end");
}
END_TEST

/* A standby was promoted by hand after the last leader had released the key. */
START_TEST(without_sync_any_unmanaged_primary_suspends_fencing)
{
    struct view view;
    paused(&view, view_of_stopped);
    view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
    copy_member_name(view.dcs.holder.name, "b");
    view.dcs.sync = (struct sync_state){ .exists = false };
    DECIDES(&view, "pause", ACT_WAIT);
    view.pg.down.unmanaged = view.pg.down.unmanaged_primary = FACT_TRUE;
    DECIDES(&view, "pause", ACT_SUSPEND_FENCING);
}
END_TEST

/* I1: a request stands in for the check, but not for stopping a server that was seen. */
START_TEST(no_failover_past_an_unmanaged_primary_without_the_guard)
{
    struct view view;
    started_by_hand(&view, true);
    view.guard.connected = false;
    view.guard.gone = true;
    view_ask_failover(&view, "", "b");
    struct decision decision = DECIDES(&view, "stop-unmanaged", ACT_WAIT);
    SAYS(decision, "start the guard");
}
END_TEST

START_TEST(only_a_primary_must_shut_down_cleanly_before_a_switchover)
{
    struct view view;
    struct decision decision = { .action = ACT_RELEASE };
    paused(&view, view_of_lost_postmaster);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_ask_failover(&view, "a", "b");
    view.guard.tree_alive = view.guard.exiting = true;
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_WAIT);
    SAYS(decision, "checking for a clean shutdown");
    view.guard.tree_alive = false;
    view.policy.standby_cluster = true;
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_RELEASE);
}
END_TEST

START_TEST(a_switchover_from_a_stopped_primary_needs_the_shutdown_record_on_its_candidate)
{
    struct view view;
    paused(&view, view_of_lost_postmaster);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.down.clean_stop = true;
    view_ask_failover(&view, "a", "b");
    struct peer *b = view_edit_peer(&view, "b");
    b->asked = b->answered = false;
    struct decision decision = { .action = ACT_RELEASE };
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_WAIT);
    ck_assert(decision.poll_peers);
    b->asked = b->answered = true;
    b->timeline = view.pg.timeline;
    b->position = view.pg.position;
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_CLEAR_FAILOVER);
    SAYS(decision, "pgvigilctl restart a");
    b->position++;
    ck_assert(rule_release_to_successor(&view, &decision) && decision.action == ACT_RELEASE);
}
END_TEST

START_TEST(a_release_after_a_pause_looks_for_an_unmanaged_server)
{
    struct view view;
    view_of_leader(&view);
    view.memory.pause.exposed = _i == 1;
    const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_RELEASE });
    ck_assert_int_eq(plan.steps[plan.n - 2].kind, _i == 1 ? STEP_STOP_UNMANAGED : STEP_KILL_TREE);
}
END_TEST

START_TEST(a_voter_stays_connected_to_an_unmanaged_last_leader)
{
    struct view view;
    streams_from_a_leader_without_sidecar(&view);
    view_add_peer(&view, "c");
    view.dcs.sync.standbys = view_names("a", "c");
    view.dcs.sync.quorum = 1;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "running without its sidecar");
}
END_TEST

/* The flag would keep the requested candidate from being promoted. */
START_TEST(last_leader_does_not_mark_during_a_failover)
{
    struct view view;
    paused(&view, restarted_sidecar);
    view.dcs.holder.released = true;
    DECIDES(&view, "pause", ACT_SUSPEND_FENCING);
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "pause", ACT_WAIT);
    view.pg.down.unmanaged = view.pg.down.unmanaged_primary = FACT_TRUE;
    DECIDES(&view, "stop-unmanaged", ACT_STOP_UNMANAGED);
}
END_TEST

/* It has acknowledged no commit that the candidate could lack. */
START_TEST(a_crashed_standby_leader_may_switch_over)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    paused(&view, view_of_lost_postmaster);
    view.policy.standby_cluster = view.pg.in_recovery = true;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_ask_failover(&view, "a", "b");
    ck_assert(rule_release_to_successor(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_RELEASE);
    ck_assert_str_eq(decision.peer, "b");
}
END_TEST

/* S1: the candidate has every acknowledged commit. */
START_TEST(a_synchronous_switchover_needs_no_clean_shutdown)
{
    struct view view;
    paused(&view, view_of_lost_postmaster);
    view_ask_failover(&view, "a", "b");
    pass_check(&view);
    ck_assert_str_eq(DECIDES(&view, "release-to-successor", ACT_RELEASE).peer, "b");
}
END_TEST

START_TEST(only_a_live_leaders_report_shows_that_it_stays_down)
{
    struct view view;
    view_of_stopped(&view);
    view.policy.pause = true;
    ck_assert(!pause_keeps_leader_down(&view));
    view.dcs.peers[0].member.state = MEMBER_START_FAILED;
    ck_assert(pause_keeps_leader_down(&view));
    view.dcs.peers[0].has_key = false;
    ck_assert(!pause_keeps_leader_down(&view));
    view.dcs.n_peers = 0;
    ck_assert(!pause_keeps_leader_down(&view));
}
END_TEST

START_TEST(a_standby_cluster_needs_no_leader_after_an_interrupted_rewind)
{
    struct view view;
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    view.policy.pause = view.pg.down.rewinding = true;
    ck_assert(decide(&view).refuses_restart);
    view.policy.standby_cluster = true;
    ck_assert(!decide(&view).refuses_restart);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/pause");
    TCase *tests = tcase_create("pause");
    tcase_add_test(tests, no_check_without_a_pause);
    tcase_add_test(tests, checks_if_the_guard_reports_the_stop_only_after_the_pause);
    tcase_add_test(tests, checks_before_the_key_is_released);
    tcase_add_test(tests, unmanaged_primary_bars_the_race_and_stays_leader);
    tcase_add_loop_test(tests, unmanaged_primary_stops_before_the_key_goes, 0, 4);
    tcase_add_test(tests, unmanaged_primary_stops_with_a_node_that_is_cut_off);
    tcase_add_test(tests, unmanaged_primary_outlives_etcd);
    tcase_add_test(tests, unmanaged_standby);
    tcase_add_test(tests, a_failover_starts_only_its_own_members);
    tcase_add_test(tests, failover_from_a_stopped_leader);
    tcase_add_test(tests, no_asynchronous_switchover_after_a_crash);
    tcase_add_test(tests, a_restart_that_would_only_wait_names_another_remedy);
    tcase_add_test(tests, a_diverged_standby_names_its_remedy);
    tcase_add_test(tests, only_the_last_leader_reclaims_the_key);
    tcase_add_test(tests, promoted_by_hand);
    tcase_add_loop_test(tests, mark_stays_in_pause_whatever_the_check_says, 0, 3);
    tcase_add_loop_test(tests, mark_is_cleared_only_after_a_check, 0, 3);
    tcase_add_test(tests, last_leader_marks_without_the_key);
    tcase_add_test(tests, outside_a_pause_only_a_server_that_answers_is_stopped);
    tcase_add_test(tests, no_race_while_the_last_leader_streams_without_its_sidecar);
    tcase_add_test(tests, a_requested_candidate_races_although_the_last_leader_streams);
    tcase_add_test(tests, only_a_named_primary_counts_as_an_unmanaged_last_leader);
    tcase_add_test(tests, a_voter_stays_connected_while_fencing_is_suspended);
    tcase_add_test(tests, without_sync_any_unmanaged_primary_suspends_fencing);
    tcase_add_test(tests, no_failover_past_an_unmanaged_primary_without_the_guard);
    tcase_add_test(tests, only_a_primary_must_shut_down_cleanly_before_a_switchover);
    tcase_add_loop_test(tests, a_release_after_a_pause_looks_for_an_unmanaged_server, 0, 2);
    tcase_add_test(tests,
                   a_switchover_from_a_stopped_primary_needs_the_shutdown_record_on_its_candidate);
    tcase_add_test(tests, a_voter_stays_connected_to_an_unmanaged_last_leader);
    tcase_add_test(tests, last_leader_does_not_mark_during_a_failover);
    tcase_add_test(tests, a_crashed_standby_leader_may_switch_over);
    tcase_add_test(tests, a_synchronous_switchover_needs_no_clean_shutdown);
    tcase_add_test(tests, only_a_live_leaders_report_shows_that_it_stays_down);
    tcase_add_test(tests, a_standby_cluster_needs_no_leader_after_an_interrupted_rewind);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
