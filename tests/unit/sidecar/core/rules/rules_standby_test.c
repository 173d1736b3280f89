/* A running standby. */
#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* The key is ours, Postgres is a standby: a promotion was cut short (S4). */
static void half_promoted(struct view *view)
{
    view_of_leader(view);
    view->pg.in_recovery = true;
    view->pg.n_walsenders = 0;
}

/* S4: "after it, only this node may lead": the promotion is gone on with. */
START_TEST(goes_on_promoting)
{
    struct view view;
    half_promoted(&view);
    DECIDES(&view, "promote", ACT_PROMOTE);
    view.pg.standby.needs_higher_limits = true;
    struct decision decision = DECIDES(&view, "promote", ACT_RESTART);
    ck_assert_str_eq(decision.peer, "");
    view.pg.standby.needs_higher_limits = false;
    view.pg.state = PG_STARTING;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

/* S1, S7: whoever lacks what was acknowledged gives the key back. */
START_TEST(not_fit_to_lead)
{
    struct view view;
    half_promoted(&view);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = (struct timeline){ .tli = 1 };
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    struct decision decision = DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
    SAYS(decision, "lacks WAL that the cluster has confirmed");
    half_promoted(&view);
    view.dcs.sync.leader[0] = 'b';
    view.dcs.sync.standbys = view_names("c", NULL);
    decision = DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
    SAYS(decision, "/sync does not name this member");
}
END_TEST

/* A key that is ours by name only is not ours (L7): nothing is promoted, nothing raced for. */
START_TEST(key_of_a_former_process)
{
    struct view view;
    view_of_standby(&view);
    view.dcs.leader[0] = 'a';
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* The race begins only when nobody leads. */
START_TEST(races)
{
    struct view view;
    view_of_leaderless(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view_of_standby(&view);
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

static void diverged(struct view *view)
{
    view_of_standby(view);
    view_edit_peer(view, "b")->member.timeline = 2;
    view->dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 1 } } };
    view->dcs.sync.standbys.n = 0;
}

/* Part 6: by content of the histories. */
START_TEST(rewinds_what_diverged)
{
    struct view view;
    diverged(&view);
    struct decision decision = DECIDES(&view, "rewind-running", ACT_REWIND);
    ck_assert_str_eq(decision.peer, "b");
    view.dcs.confirmed.entries[0].switch_at = VIEW_LSN;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Without pg_rewind: the WAL receiver would be refused five times a second, and Postgres logs it. */
START_TEST(stays_out_and_asks_nobody)
{
    struct view view;
    diverged(&view);
    view.policy.use_rewind = false;
    struct decision decision = DECIDES(&view, "rewind-running", ACT_FOLLOW);
    ck_assert_str_eq(decision.peer, "");
    SAYS(decision, "pgvigilctl reinit");
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo");
    view.pg.standby.upstream[0] = '\0';
    decision = DECIDES(&view, "rewind-running", ACT_WAIT);
    SAYS(decision, "pgvigilctl reinit");
    view.dcs.confirmed.entries[0].switch_at = VIEW_LSN; /* another leader, whose way it is on */
    decision = DECIDES(&view, "follow", ACT_FOLLOW);
    ck_assert_str_eq(decision.peer, "b");
    /* Where nobody knows, asking may yet succeed. */
    diverged(&view);
    view.policy.use_rewind = false;
    view.dcs.confirmed_exists = false;
    view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    DECIDES(&view, "rewind-running", ACT_WAIT);
}
END_TEST

START_TEST(a_guessed_timeline_replaces_no_data)
{
    struct view view;
    diverged(&view);
    view.policy.use_rewind = _i == 0;
    view.policy.clone_on_divergence = _i == 1;
    view.pg.standby.control_lags = true;
    DECIDES(&view, "rewind-running", _i == 2 ? ACT_FOLLOW : ACT_READ_WAL);
}
END_TEST

START_TEST(a_diverged_member_of_sync_disconnects_and_asks_to_leave)
{
    struct view view;
    view_of_standby(&view);
    ck_assert(!repair_asks_to_leave_sync(&view));
    diverged(&view);
    names_add(&view.dcs.sync.standbys, "a");
    struct decision decision = DECIDES(&view, "rewind-running", ACT_FOLLOW);
    ck_assert_str_eq(decision.peer, "");
    ck_assert(repair_asks_to_leave_sync(&view));
    view.pg.standby.upstream[0] = '\0';
    DECIDES(&view, "rewind-running", ACT_WAIT);
}
END_TEST

START_TEST(a_restart_does_not_skip_the_search)
{
    struct view view;
    view_of_standby(&view);
    view.requests.restart = true;
    const struct decision decision = DECIDES(&view, "restart", ACT_RESTART);
    const struct plan plan = plan_for_decision(&view, &decision);
    const struct plan_memory memory = { .flush = LSN_NONE };
    if (_i == 1) {
        diverged(&view);
        view.pg.position = VIEW_LSN - 100;
    }
    view.guard.tree_alive = false;
    view.pg.state = PG_DOWN;
    ck_assert(gate_for_step(&view, &plan, plan.n - 1, &memory).verdict ==
              (_i == 1 ? GATE_YIELDS : GATE_OPEN));
}
END_TEST

/* A history of unknown content: first streaming is tried, then it is looked at. */
START_TEST(looks_when_streaming_is_refused)
{
    struct view view;
    diverged(&view);
    view.dcs.confirmed_exists = false;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.standby.follow_stuck = view.pg.standby.starved = true;
    view.pg.standby.upstream_check =
        UPSTREAM_REFUSES; /* a wrong password says nothing about timelines */
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    struct decision decision = DECIDES(&view, "rewind-running", ACT_REWIND);
    SAYS(decision, "may have diverged");
    view.memory.rewind_checked = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Part 6: "new leader appears: change primary_conninfo by reload, no restart". */
START_TEST(follows)
{
    struct view view;
    view_of_standby(&view);
    view.pg.standby.upstream[0] = 'c';
    struct decision decision = DECIDES(&view, "follow", ACT_FOLLOW);
    ck_assert_str_eq(decision.peer, "b");
    view.dcs.n_peers = 0;
    decision = DECIDES(&view, "follow", ACT_WAIT);
    SAYS(decision, "member key does not exist");
}
END_TEST

START_TEST(restarts)
{
    struct view view;
    view_of_standby(&view);
    view.requests.restart = true;
    struct decision decision = DECIDES(&view, "restart", ACT_RESTART);
    ck_assert_str_eq(decision.peer, "b");
    view_of_leader(&view);
    view.requests.restart = true;
    decision = DECIDES(&view, "restart", ACT_RESTART);
    ck_assert_str_eq(decision.peer, "");
    view_of_standby(&view);
    view.pg.standby.needs_higher_limits = true;
    decision = DECIDES(&view, "restart", ACT_RESTART);
    ck_assert_str_eq(decision.peer, "b");
    SAYS(decision, "lower than on the primary");
    view.policy.pause = true; /* L8: nothing is stopped but for a person */
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_standby(&view);
    view.pg.standby.slot_files_due = true;
    decision = DECIDES(&view, "restart", ACT_RESTART);
    SAYS(decision, "copied replication slots");
    view.policy.pause = true;
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_leaderless(&view); /* a takeover comes first */
    view.pg.standby.slot_files_due = true;
    ck_assert(!rule_restart(&view, &decision));
    view_of_leaderless(&view); /* it could not promote as it is */
    view.pg.standby.needs_higher_limits = true;
    DECIDES(&view, "restart", ACT_RESTART);
    view.policy.pause = true;
    decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "pgvigilctl failover");
    view.dcs.failover.exists = view.dcs.failover.due = true;
    copy_member_name(view.dcs.failover.candidate, view.self);
    DECIDES(&view, "restart", ACT_RESTART);
    view.dcs.holder.fencing_suspended = true; /* L8: the last leader's commits may wait for it */
    view.dcs.holder.released = false;
    DECIDES(&view, "race", ACT_WAIT);
    view_of_stopped(&view);
    view.requests.restart = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_VALID;
    view.guard.tree_alive = true; /* the probe has not seen it yet */
    view.requests.restart = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(reloads)
{
    struct view view;
    view_of_standby(&view);
    view.pg.pending_reload = true;
    struct decision decision = DECIDES(&view, "reload", ACT_RELOAD);
    SAYS(decision, "files do not match");
    view.requests.reload = true;
    decision = DECIDES(&view, "reload", ACT_RELOAD);
    SAYS(decision, "was requested");
}
END_TEST

/* _i: etcd is away; otherwise the last leader's lease may still hold. */
START_TEST(reloads_for_a_moved_upstream)
{
    struct view view;
    const char *rule = _i ? "store-away" : "race";
    view_of_leaderless(&view);
    view.pg.standby.upstream[0] = 'b';
    view.pg.pending_reload = view.pg.standby.follow_stuck = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.reachable = !_i;
    view.dcs.holder.released = false;
    struct decision decision = DECIDES(&view, rule, ACT_RELOAD);
    SAYS(decision, "not streaming from b");
    view.pg.standby.upstream[0] = '\0';
    DECIDES(&view, rule, ACT_WAIT);
    view.pg.standby.upstream[0] = 'b';
    view.pg.pending_reload = false;
    DECIDES(&view, rule, ACT_WAIT);
    view.pg.pending_reload = true;
    view.pg.standby.follow_stuck = false;
    DECIDES(&view, rule, ACT_WAIT);
}
END_TEST

/* Each rule asks all that it needs itself, whatever stands before it in the list. */
START_TEST(each_alone)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    half_promoted(&view);
    ck_assert(!rule_release_if_not_eligible(&view, &decision));
    view.dcs.leader_exists = false; /* rule_leader_key_vanished has seen to it */
    ck_assert(!rule_leader_race(&view, &decision));
    ck_assert(!rule_promote(&view, &decision));
}
END_TEST

/* Nothing has diverged, but nobody can send what comes next: cloned again where the configuration allows
 * that for a member that cannot follow, and only while /sync does not name it (S2); else it says so. */
START_TEST(wal_is_missing)
{
    struct view view;
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.standby.streaming = false;
    view.pg.standby.follow_stuck = view.pg.standby.wal_missing = true;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "b no longer has the WAL");
    SAYS(decision, "pgvigilctl reinit");
    view.requests.reload = true; /* the administrator may be adding an archive */
    DECIDES(&view, "reload", ACT_RELOAD);
    view.requests.reload = false;
    view.policy.clone_on_divergence = true;
    decision = DECIDES(&view, "rewind-running", ACT_RECLONE);
    ck_assert_str_eq(decision.peer, "b");
    view.policy.clone_on_divergence = false;
    view.policy.clone_on_rewind_failure = true;
    DECIDES(&view, "rewind-running", ACT_RECLONE);
    view.pg.standby.archive = true;
    decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "nor does the archive");
    view.pg.standby.archive = false;
    view.dcs.same_cluster = false; /* S6 */
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.same_cluster = true;
    view.dcs.sync.standbys = view_names("a", NULL);
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.sync.standbys.n = 0;
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* A refusal by another standby says nothing about the leader's history. */
START_TEST(does_not_rewind_when_a_cascading_upstream_refuses)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    diverged(&view);
    view.dcs.confirmed_exists = false;
    view.pg.standby.follow_stuck = view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    view_add_peer(&view, "c");
    copy_member_name(view.tags.replicatefrom, "c");
    copy_member_name(view.pg.standby.upstream, "c");
    ck_assert(!rule_rewind_running_standby(&view, &decision));
    copy_member_name(view.pg.standby.upstream, "b");
    DECIDES(&view, "rewind-running", ACT_REWIND);
}
END_TEST

/* It has read the history of timeline 2, and the leader's 3 descends from 1. */
START_TEST(restarts_once_if_the_leader_has_skipped_its_aim)
{
    struct view view;
    view_of_standby(&view);
    view_edit_peer(&view, "b")->member.timeline = 3;
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = (struct timeline){ 3, 2, { { 1, VIEW_LSN }, { 2, VIEW_LSN } } };
    view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    rejoin_update_memory(&view);
    view.dcs.confirmed = (struct timeline){ 3, 1, { { 1, VIEW_LSN } } };
    view.pg.standby.upstream_check = UPSTREAM_REFUSES;
    rejoin_update_memory(&view);
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    view.policy.pause = true;
    rejoin_update_memory(&view);
    ck_assert(!view.requests.restart);
    view.policy.pause = false;
    rejoin_update_memory(&view);
    struct decision decision = DECIDES(&view, "restart", ACT_RESTART);
    SAYS(decision, "skipped");
    view.requests.restart = false;
    rejoin_update_memory(&view);
    ck_assert(!view.requests.restart);
}
END_TEST

START_TEST(a_restart_is_refused_while_the_last_leader_starts)
{
    struct view view;
    view_of_leaderless(&view);
    view.policy.pause = view.requests.restart = true;
    text_copy(view.dcs.holder.name, sizeof(view.dcs.holder.name), "b");
    ck_assert(!decide(&view).refuses_restart);
    view.dcs.peers[0].member.state = MEMBER_STARTING;
    ck_assert(decide(&view).refuses_restart);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rules_standby");
    TCase *tests = tcase_create("standby");
    tcase_add_test(tests, goes_on_promoting);
    tcase_add_test(tests, not_fit_to_lead);
    tcase_add_test(tests, key_of_a_former_process);
    tcase_add_test(tests, races);
    tcase_add_test(tests, rewinds_what_diverged);
    tcase_add_test(tests, looks_when_streaming_is_refused);
    tcase_add_test(tests, stays_out_and_asks_nobody);
    tcase_add_loop_test(tests, a_guessed_timeline_replaces_no_data, 0, 3);
    tcase_add_test(tests, a_diverged_member_of_sync_disconnects_and_asks_to_leave);
    tcase_add_loop_test(tests, a_restart_does_not_skip_the_search, 0, 2);
    tcase_add_test(tests, follows);
    tcase_add_test(tests, restarts);
    tcase_add_test(tests, restarts_once_if_the_leader_has_skipped_its_aim);
    tcase_add_test(tests, reloads);
    tcase_add_loop_test(tests, reloads_for_a_moved_upstream, 0, 2);
    tcase_add_test(tests, each_alone);
    tcase_add_test(tests, wal_is_missing);
    tcase_add_test(tests, does_not_rewind_when_a_cascading_upstream_refuses);
    tcase_add_test(tests, a_restart_is_refused_while_the_last_leader_starts);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
