/* Reasons to do nothing, each in words that a person finds in REST and log. */
#include <check.h>
#include <stdlib.h>

#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* A5: act only with a clear head, whatever there would be to do. */
START_TEST(dizzy)
{
    struct view view;
    view_of_leaderless(&view);
    view.no_time_jump = false;
    DECIDES(&view, "dizzy", ACT_WAIT);
    view_of_lost_postmaster(&view);
    view.no_time_jump = false;
    DECIDES(&view, "dizzy", ACT_WAIT);
}
END_TEST

/* L4: without the guard nothing is started or promoted. */
START_TEST(guard_away)
{
    struct view view;
    view_of_leaderless(&view);
    view.guard.connected = false;
    DECIDES(&view, "guard-away", ACT_WAIT);
}
END_TEST

/* E4: no quorum: nothing is guessed. */
START_TEST(dcs_away)
{
    struct view view;
    view_of_leaderless(&view);
    view.dcs.reachable = false;
    struct decision decision = DECIDES(&view, "store-away", ACT_WAIT);
    SAYS(decision, "no quorum");
    view_of_leader(&view);
    view.dcs.reachable = false;
    decision = DECIDES(&view, "store-away", ACT_WAIT);
    SAYS(decision, "lease is valid (9500 ms");
    view.dcs.loaded = false;
    DECIDES(&view, "store-unread", ACT_WAIT);
}
END_TEST

/* L8: in pause nobody races and nothing is started, released or mended. */
START_TEST(pause)
{
    struct view view;
    view_of_leaderless(&view);
    view.policy.pause = true;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "no leader: the cluster is paused");
    view_of_lost_postmaster(&view);
    view.policy.pause = true;
    DECIDES(&view, "pause", ACT_SUSPEND_FENCING);
    view_of_stopped(&view);
    view.policy.pause = true;
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

/* What runs is looked after: S5 has no exception, and a standby follows who leads. */
START_TEST(pause_is_no_neglect)
{
    struct view view;
    view_of_leader(&view);
    view.policy.pause = true;
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    view_of_standby(&view);
    view.policy.pause = true;
    view.pg.standby.upstream[0] = 'x';
    DECIDES(&view, "follow", ACT_FOLLOW);
}
END_TEST

/* The former primary follows the new one, which is part of the switchover. */
START_TEST(switchover_ends_in_pause)
{
    struct view view;
    view_of_stopped(&view);
    view.policy.pause = view.pg.down.clean_stop = true;
    view.pg.down.was_primary = false;
    DECIDES(&view, "pause", ACT_WAIT);
    view.pg.down.was_primary = true;
    view.pg.timeline = (struct timeline){ .tli = 0 }; /* histories are not compared yet */
    DECIDES(&view, "pause", ACT_WAIT);
    view.memory.rewind_checked = true; /* they are, and agree */
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.down.rewinding = true; /* nothing is rewound or cloned for it */
    DECIDES(&view, "pause", ACT_WAIT);
    view.pg.down.rewinding = false;
    view.pg.down.clean_stop = false; /* an administrator may want to examine the crash */
    DECIDES(&view, "pause", ACT_WAIT);
}
END_TEST

/* L3 stays in force in pause. */
START_TEST(pause_is_not_safety)
{
    struct view view;
    view_of_leader(&view);
    view.policy.pause = true;
    view.lease.held_until = mono_add(view.now, 1000);
    DECIDES(&view, "demote-before-expiry", ACT_DEMOTE);
    view.lease.held_until = view.now;
    DECIDES(&view, "primary-without-key", ACT_FENCE);
}
END_TEST

/* What a person asks for goes through the pause. */
START_TEST(orders_go_through_pause)
{
    struct view view;
    view_of_leader(&view);
    view.policy.pause = true;
    view.requests.restart = true;
    DECIDES(&view, "restart", ACT_RESTART);
    view_of_standby(&view);
    view.policy.pause = true;
    view.requests.reinit = true;
    DECIDES(&view, "reinit", ACT_RECLONE);
    view_of_leader(&view);
    view.policy.pause = true;
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.dcs.failover.scheduled_at_ms = 1;
    DECIDES(&view, "idle", ACT_WAIT);
    /* A reinit waits for the leader, not for the end of the pause. */
    view_of_stopped(&view);
    view.policy.pause = view.requests.reinit = true;
    view.pg.dir = DATA_DIR_EMPTY;
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    struct decision decision = DECIDES(&view, "empty-waits", ACT_WAIT);
    SAYS(decision, "waiting until b accepts");
}
END_TEST

/* L8: only the last leader ends its lift: a mark that tells no lease is not that of a process which
 * has none. */
START_TEST(a_lift_of_nobody_stands)
{
    struct view view;
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    view.dcs.holder =
        (struct lease_holder){ .exists = true, .fencing_suspended = true, .name = "b" };
    view.lease.id = 0;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

/* Part 6: a wrong system identifier keeps out, says why, deletes nothing. */
START_TEST(foreign_system)
{
    struct view view;
    view_of_leaderless(&view);
    view.pg.system_id = 43;
    struct decision decision = DECIDES(&view, "foreign-system", ACT_WAIT);
    ck_assert(decision.needs_reinit);
    SAYS(decision, "identifier 43, expected 42");
    view_of_stopped(&view);
    view.pg.system_id = 43;
    DECIDES(&view, "foreign-system", ACT_WAIT);
    view.requests.reinit = true; /* the way out */
    DECIDES(&view, "reinit", ACT_RECLONE);
}
END_TEST

/* Not foreign: an initdb of ours that lost the race, and what is not known yet. */
START_TEST(not_foreign)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_STAGED;
    view.pg.system_id = 43;
    DECIDES(&view, "clone", ACT_CLONE);
    view_of_stopped(&view);
    view.pg.system_id = 0;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.system_id = 43;
    view.dcs.initialize = 0;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

/* G1: a tree on its way out is waited for, though not for ever. */
START_TEST(stopping)
{
    struct view view;
    view_of_leader(&view);
    view.pg.state = PG_STOPPING;
    view.pg.state_since = mono_add(view.now, -30000);
    DECIDES(&view, "stopping", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -30001);
    DECIDES(&view, "stopping", ACT_FENCE);
    view.guard.tree_alive = false; /* an old look at what the guard reports gone */
    ck_assert_str_ne(decide(&view).rule, "stopping");
}
END_TEST

/* A start takes as long as crash recovery takes. */
START_TEST(starting)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view.pg.state_since = mono_add(view.now, -3600000);
    DECIDES(&view, "starting", ACT_WAIT);
    view.guard.tree_alive = false;
    ck_assert_str_ne(decide(&view).rule, "starting");
}
END_TEST

START_TEST(fallback_in_pause)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.policy.pause = true;
    view.pg.start_failures = 1;
    DECIDES(&view, "pause", ACT_SUSPEND_FENCING);
    view.pg.fallback_due = true;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
}
END_TEST

START_TEST(reload_without_session)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view.pg.pending_reload = true;
    DECIDES(&view, "starting", ACT_RELOAD);
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    view.pg.state_since = view.now;
    view.pg.pending_reload = true;
    DECIDES(&view, "starting", ACT_RELOAD);
    view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    DECIDES(&view, "starting", ACT_WAIT);
    view.dcs.sync.standbys.n = 0;
    DECIDES(&view, "starting", ACT_RELOAD);
}
END_TEST

/* A start may need WAL that only the new leader has: it is told of it, once its key says where. */
START_TEST(starting_behind_another)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view.pg.standby.upstream[0] = 'c';
    view.pg.state_since = mono_add(view.now, -1000);
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -1001);
    struct decision decision = DECIDES(&view, "starting", ACT_FOLLOW);
    ck_assert_str_eq(decision.peer, "b");
    view.dcs.n_peers = 0;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

/* A standby that waits for WAL that nobody has would be starting for ever: as in rules_standby_test.c. */
START_TEST(starting_in_vain)
{
    struct view view;
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.state = PG_STARTING;
    view.pg.standby.wal_missing = true;
    struct decision decision = DECIDES(&view, "starting", ACT_WAIT);
    SAYS(decision, "b no longer has the WAL");
    SAYS(decision, "pgvigilctl reinit");
    view.policy.clone_on_rewind_failure = true;
    decision = DECIDES(&view, "starting", ACT_RECLONE);
    ck_assert_str_eq(decision.peer, "b");
    view.memory.clone_unproven = true; /* not again and again */
    decision = DECIDES(&view, "starting", ACT_WAIT);
    SAYS(decision, "new clone needs");
    view.memory.clone_unproven = false;
    view.policy.pause = true;
    DECIDES(&view, "starting", ACT_WAIT);
    view.policy.pause = false;
    view.dcs.leader_exists = false;
    decision = DECIDES(&view, "starting", ACT_WAIT);
    SAYS(decision, "PostgreSQL is starting");
    view.pg.standby.backup_end_lost = true;
    decision = DECIDES(&view, "starting", ACT_WAIT);
    SAYS(decision, "--from-leader\", and take a new backup");
    ck_assert(decision.needs_reinit);
}
END_TEST

/* A person's order does not wait for the end of a start that may have none. */
START_TEST(reinit_while_starting)
{
    struct view view;
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    view.requests.reinit = true;
    DECIDES(&view, "reinit", ACT_RECLONE);
    view.pg.state = PG_STOPPING;
    view.pg.state_since = view.now;
    DECIDES(&view, "stopping", ACT_WAIT);
}
END_TEST

/* Only where another node could lead at once is a primary's start cut short; the key goes with it, or the start
 * would begin anew. */
START_TEST(starting_too_long)
{
    struct view view;
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_RECOVERING;
    view.pg.state_since = mono_add(view.now, -300000);
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -300001);
    struct decision decision = DECIDES(&view, "starting", ACT_RELEASE);
    SAYS(decision, "b is ready");
    view.pg.in_recovery = true;
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.in_recovery = false;
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

START_TEST(data_unknown)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_UNKNOWN;
    DECIDES(&view, "data-unknown", ACT_WAIT);
}
END_TEST

/* The last rule always applies and says how things are. */
START_TEST(idle)
{
    struct view view;
    view_of_leader(&view);
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    ck_assert_str_eq(decision.reason, "leading");
    view_of_standby(&view);
    decision = DECIDES(&view, "idle", ACT_WAIT);
    ck_assert_str_eq(decision.reason, "streaming from b");
    view.pg.standby.streaming = false;
    decision = DECIDES(&view, "idle", ACT_WAIT);
    ck_assert_str_eq(decision.reason, "not streaming from b");
    /* The key of a former process of ours: it must run out first. */
    view.dcs.leader[0] = 'a';
    decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "earlier leader key");
}
END_TEST

/* S5: "Acknowledging with one copy" is visible at once. */
START_TEST(idle_with_one_copy)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view.pg.n_walsenders = 0;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "no synchronous standby");
    view_add_walsender(&view, "b");
    view_edit_walsender(&view, "b")->flush--;
    view.memory.backoffs[view.memory.n_backoffs++] =
        (struct sync_backoff){ "b", 3, VIEW_LSN, mono_add(view.now, 1) };
    decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "b is streaming but did not confirm WAL in time (3 in a row)");
}
END_TEST

/* S5: "strict mode blocks and says so". */
START_TEST(idle_in_strict_mode)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    view.pg.n_walsenders = 0;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "no commit is acknowledged (synchronous_mode_strict): b has stopped");
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_PLACEHOLDER;
    decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "no commit is acknowledged until a standby is synchronous");
}
END_TEST

/* Each rule asks all that it needs itself, whatever stands before it in the list: the deadline is
 * lifted from a primary that answers and whose lease holds, from no other (L8). */
START_TEST(each_alone)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.policy.pause = view.dcs.self_paused = true;
    view_edit_peer(&view, "b")->member.pause = true;
    ck_assert(rule_suspend_fencing(&view, &decision));
    view.pg.state = PG_STARTING;
    ck_assert(!rule_suspend_fencing(&view, &decision));
    view.pg.state = PG_UP;
    view.lease.held_until = view.now;
    ck_assert(!rule_suspend_fencing(&view, &decision));
}
END_TEST

/* L8: the name alone does not prove that the primary which ran without a deadline is down. */
START_TEST(only_valid_data_end_a_lift)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    view.dcs.holder =
        (struct lease_holder){ .exists = true, .fencing_suspended = true, .name = "a" };
    view.pg.down.was_primary = true;
    ck_assert(rule_resume_fencing(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_RESUME_FENCING);
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert(!rule_resume_fencing(&view, &decision));
}
END_TEST

START_TEST(only_a_starting_standby_is_rewound)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view_edit_peer(&view, "b")->member.timeline = 2;
    view.dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } } };
    view.dcs.sync.standbys.n = 0;
    view.pg.state = PG_STARTING;
    DECIDES(&view, "starting", ACT_REWIND);
    view.pg.in_recovery = false;
    ck_assert(rule_starting(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rules_wait");
    TCase *tests = tcase_create("wait");
    tcase_add_test(tests, dizzy);
    tcase_add_test(tests, guard_away);
    tcase_add_test(tests, dcs_away);
    tcase_add_test(tests, pause);
    tcase_add_test(tests, pause_is_no_neglect);
    tcase_add_test(tests, switchover_ends_in_pause);
    tcase_add_test(tests, pause_is_not_safety);
    tcase_add_test(tests, orders_go_through_pause);
    tcase_add_test(tests, a_lift_of_nobody_stands);
    tcase_add_test(tests, foreign_system);
    tcase_add_test(tests, not_foreign);
    tcase_add_test(tests, stopping);
    tcase_add_test(tests, starting);
    tcase_add_test(tests, fallback_in_pause);
    tcase_add_test(tests, reload_without_session);
    tcase_add_test(tests, starting_too_long);
    tcase_add_test(tests, starting_behind_another);
    tcase_add_test(tests, starting_in_vain);
    tcase_add_test(tests, reinit_while_starting);
    tcase_add_test(tests, data_unknown);
    tcase_add_test(tests, idle);
    tcase_add_test(tests, idle_with_one_copy);
    tcase_add_test(tests, idle_in_strict_mode);
    tcase_add_test(tests, each_alone);
    tcase_add_test(tests, only_valid_data_end_a_lift);
    tcase_add_test(tests, only_a_starting_standby_is_rewound);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
