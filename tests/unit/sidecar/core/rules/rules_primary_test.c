/* A running primary that holds the key. */
#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* None of these rules is for anybody but the leader: not up, a standby, another's key. */
START_TEST(only_for_the_leader)
{
    static rule_fn *const rules[] = { rule_finish_bootstrap, rule_failover_request_done,
                                      rule_switchover,       rule_sync_off,
                                      rule_sync_remove,      rule_sync_wake,
                                      rule_sync_add,         rule_post_promotion };
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    ck_assert(!rules[_i](&view, &decision));
    view.pg.state = PG_UP;
    view.pg.in_recovery = true;
    ck_assert(!rules[_i](&view, &decision));
    view.pg.in_recovery = false;
    view.dcs.leader_create_revision++;
    ck_assert(!rules[_i](&view, &decision));
}
END_TEST

/* Part 6: a bootstrap that was cut short after the first start is finished by whoever leads. */
START_TEST(finishes_bootstrap)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.config_mod_revision = 0;
    struct decision decision = DECIDES(&view, "finish-bootstrap", ACT_FINISH_BOOTSTRAP);
    SAYS(decision, "/config");
    view.dcs.config_mod_revision = 3;
    view.dcs.initialize = 0;
    decision = DECIDES(&view, "finish-bootstrap", ACT_FINISH_BOOTSTRAP);
    SAYS(decision, "/initialize");
}
END_TEST

/* A request that was served, or is not for us, is cleared: honoured once. */
START_TEST(clears_old_requests)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "b", "a");
    view.dcs.failover.mod_revision = VIEW_KEY_REVISION - 1;
    struct decision decision = DECIDES(&view, "failover-request-done", ACT_CLEAR_FAILOVER);
    SAYS(decision, "predates");
    view_ask_failover(&view, "a", "a");
    decision = DECIDES(&view, "failover-request-done", ACT_CLEAR_FAILOVER);
    SAYS(decision, "names the leader as candidate");
    view_ask_failover(&view, "c", "b");
    decision = DECIDES(&view, "failover-request-done", ACT_CLEAR_FAILOVER);
    SAYS(decision, "another leader");
}
END_TEST

/* Part 6: switchover to a named candidate, or to whoever is ready, once its time has come. */
START_TEST(switches_over)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    struct decision decision = DECIDES(&view, "switchover", ACT_HANDOVER);
    ck_assert_str_eq(decision.peer, "b");
    view_ask_failover(&view, "a", "");
    decision = DECIDES(&view, "switchover", ACT_HANDOVER);
    ck_assert_str_eq(decision.peer, "b");
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.dcs.failover.due = false;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(keeps_logical_slots)
{
    struct view view;
    view_of_leader(&view);
    text_copy(view_edit_peer(&view, "b")->member.lacks_slot, LIMIT_NAME, "cdc");
    view_ask_failover(&view, "a", _i == 0 ? "b" : "");
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.failover.age_ms = 8000;
    struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "b has no copy of slot cdc");
    text_copy(view.pg.damage, sizeof(view.pg.damage), "a file is missing");
    ck_assert(rule_switchover(&view, &decision) && decision.action == ACT_HANDOVER);
    view.pg.damage[0] = '\0';
    view.dcs.failover.accepts_slot_loss = true;
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view.dcs.failover.accepts_slot_loss = false;
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
}
END_TEST

START_TEST(prefers_a_successor_with_the_slots)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    view.dcs.sync.standbys = view_names("b", "c");
    text_copy(view_edit_peer(&view, _i == 0 ? "b" : "c")->member.lacks_slot, LIMIT_NAME, "cdc");
    view_ask_failover(&view, "a", "");
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(rule_switchover(&view, &decision) && decision.action == ACT_HANDOVER);
    ck_assert_str_eq(decision.peer, _i == 0 ? "c" : "b");
}
END_TEST

/* A switchover that cannot succeed is not begun: the request is cleared, with the reason. */
START_TEST(refuses_switchover)
{
    static const char *const reasons[] = { "b is not running", "b is not running",
                                           "b is tagged nofailover", "b is not a synchronous" };
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    struct peer *b = view_edit_peer(&view, "b");
    switch (_i) {
    case 0:
        b->has_key = false;
        break;
    case 1:
        b->member.state = MEMBER_STOPPING;
        break;
    case 2:
        b->member.tags.nofailover = true;
        break;
    case 3:
        view_add_peer(&view, "c");
        view_add_walsender(&view, "c");
        view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list =
            view_names("c", NULL);
        break;
    default:
        ck_abort();
    }
    struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, reasons[_i]);
}
END_TEST

START_TEST(refuses_switchover_to_nobody)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "x");
    struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "x is not a member");
    view_ask_failover(&view, "a", "");
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "no standby is ready");
}
END_TEST

/* As Patroni does: what was scheduled and could not be done in its time is not kept for ever. */
START_TEST(clears_what_is_stale)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    view.dcs.failover.due = false;
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.failover.stale = true;
    struct decision decision = DECIDES(&view, "failover-request-done", ACT_CLEAR_FAILOVER);
    SAYS(decision, "has passed");
}
END_TEST

/* Without synchronous mode any running member may be the candidate that lacks little. */
START_TEST(switches_over_without_sync)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_on = false;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view_ask_failover(&view, "a", "b");
    struct walsender *sender = view_edit_walsender(&view, "b");
    sender->flush = VIEW_LSN - (lsn_t)view.policy.max_lag_on_failover;
    DECIDES(&view, "switchover", ACT_HANDOVER);
    sender->flush--;
    struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "b is not streaming or lags");
    /* One that is still connecting is waited for, briefly. */
    sender->flush = LSN_NONE;
    DECIDES(&view, "idle", ACT_WAIT);
    sender->streaming = false;
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.failover.age_ms = 8000;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    sender->streaming = true;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    view.pg.n_walsenders = 0;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    view.dcs.failover.age_ms = 0;
    view_edit_peer(&view, "b")->member.tags.nostream = true;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
}
END_TEST

/* Patroni compatibility: synchronous_mode off ends what is left of it. */
START_TEST(ends_sync)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_on = false;
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
    view.dcs.sync = (struct sync_state){ .exists = false };
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
    view.pg.primary.sync_names = SYNC_NAMES_EMPTY;
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
    view.pg.sync_names_disk = SYNC_NAMES_PLACEHOLDER;
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
    view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* A user's own synchronous_standby_names is left alone once the mode is off, never before. */
START_TEST(leaves_a_users_names)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_on = false;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_FOREIGN;
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
    view.dcs.sync = (struct sync_state){ .exists = false };
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.primary.sync_names = SYNC_NAMES_LIST;
    DECIDES(&view, "idle", ACT_WAIT);
    /* Written by ourselves, in place of ours: shown, and none of our names are on the disk. */
    view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.primary.sync_names = SYNC_NAMES_FOREIGN;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.primary.sync_names = SYNC_NAMES_PLACEHOLDER; /* ours: it would block for ever */
    DECIDES(&view, "sync-off", ACT_SYNC_OFF);
}
END_TEST

/* S4: a leader that /sync does not name (a failover with accepted loss, the first of a cluster)
 * writes itself, without standbys. */
START_TEST(sync_names_the_leader)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync.exists = false;
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
    view_of_leader(&view);
    view.dcs.sync.leader[0] = 'b';
    decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
}
END_TEST

/* Part 5: "the effective SSN is read each cycle, a foreign value shrinks /sync at once": whatever
 * does not make commits wait for every member of /sync (S1). */
START_TEST(foreign_names_shrink)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.sync_names = SYNC_NAMES_FOREIGN;
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
    view.pg.primary.sync_names = SYNC_NAMES_EMPTY;
    decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
    view.pg.primary.sync_names = SYNC_NAMES_LIST;
    view.pg.primary.sync_names_list = view_names("c", NULL);
    decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
    SAYS(decision, "does not include");
}
END_TEST

/* S2 after a growth that was cut short: the names are more than /sync, which is safe; they are made
 * to agree without touching S1. */
START_TEST(names_agree_again)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.sync_names_list = view_names("b", "c");
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert(names_equal(&decision.names, &view.dcs.sync.standbys));
    view.pg.primary.sync_names = SYNC_NAMES_PLACEHOLDER;
    decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert(names_equal(&decision.names, &view.dcs.sync.standbys));
    /* What is on disk would be in force at the next start (S2). */
    view_of_leader(&view);
    view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    view_of_leader(&view);
    view.pg.sync_names_disk_list = view_names("b", "c");
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
}
END_TEST

/* S5: who leaves is dropped; the reason says why. */
START_TEST(shrinks)
{
    struct view view;
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 0);
    SAYS(decision, "b is tagged nosync or asked to leave");
}
END_TEST

/* S5: "Strict mode blocks instead, on purpose." */
START_TEST(strict_blocks)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Unless somebody else can take its place: commits wait until that one is synchronous. */
START_TEST(strict_replaces)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    DECIDES(&view, "idle", ACT_WAIT);
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    PLANS(&view, ACT_SYNC_REMOVE,
          "write /sync {}, set synchronous names=nobody, await synchronous names=nobody");
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_PLACEHOLDER;
    struct decision decision = DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    ck_assert(names_has(&decision.names, "c"));
}
END_TEST

/* Strict, and /sync names nobody: commits wait for the name that nobody has. */
START_TEST(strict_waits_for_nobody)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view.pg.n_walsenders = 0;
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_PLACEHOLDER;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Of two, the one that left is dropped also in strict mode: one is still waited for. */
START_TEST(strict_shrinks_to_one)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.policy.sync_count = 2;
    view_add_peer(&view, "c")->member.tags.nosync = true;
    view_add_walsender(&view, "c");
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list =
        view_names("b", "c");
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_uint_eq(decision.names.n, 1);
    ck_assert(names_has(&decision.names, "b"));
}
END_TEST

/* S5: only commits that have nothing to wait for; with remote_apply they wait for replay. */
START_TEST(wakes_what_was_overlooked)
{
    struct view view;
    view_of_leader(&view);
    struct walsender *b = view_edit_walsender(&view, "b");
    b->replay = view.pg.position;
    view.pg.primary.waiters = 2;
    view.pg.primary.stalled_ms = 79;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.primary.stalled_ms = 80;
    struct decision decision = DECIDES(&view, "sync-wake", ACT_SYNC_WAKE);
    SAYS(decision, "b already");
    PLANS(&view, ACT_SYNC_WAKE, "wake waiters {b}");
    b->replay--;
    ck_assert(!rule_sync_wake(&view, &decision));
    b->replay++;
    b->sync = false;
    ck_assert(!rule_sync_wake(&view, &decision));
    view.pg.n_walsenders = 0;
    ck_assert(!rule_sync_wake(&view, &decision));
    view.dcs.sync.standbys.n = 0; /* strict mode: they wait on purpose */
    ck_assert(!rule_sync_wake(&view, &decision));
}
END_TEST

START_TEST(wakes_without_etcd)
{
    struct view view;
    view_of_leader(&view);
    view_edit_walsender(&view, "b")->replay = view.pg.position;
    view.pg.primary.stalled_ms = 80;
    view.dcs.reachable = false;
    DECIDES(&view, "sync-wake", ACT_SYNC_WAKE);
    view.dcs.loaded = false;
    DECIDES(&view, "sync-wake", ACT_SYNC_WAKE);
}
END_TEST

/* A growth was cut short: no answer of b lets commits go that wait for c, too. */
START_TEST(no_wake_instead_of_a_shrink)
{
    struct view view;
    view_of_leader(&view);
    view_edit_walsender(&view, "b")->replay = view.pg.position;
    view.pg.primary.stalled_ms = 80;
    names_add(&view.pg.primary.sync_names_list, "c");
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
}
END_TEST

/* S2: whoever has caught up joins. */
START_TEST(grows)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    struct decision decision = DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    ck_assert_uint_eq(decision.names.n, 1);
    SAYS(decision, "b");
    view.memory.sync_add_failed_at = mono_add(view.now, -1999);
    DECIDES(&view, "idle", ACT_WAIT);
    view.memory.sync_add_failed_at = mono_add(view.now, -2000);
    DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    view.policy.sync_on = false;
    ck_assert(!rule_sync_add(&view, &decision));
}
END_TEST

/* What follows a promotion. */
START_TEST(settles)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    struct decision decision = DECIDES(&view, "settle", ACT_POST_PROMOTION);
    SAYS(decision, "no checkpoint");
    view.pg.primary.checkpointed = true;
    view.pg.slots_differ = true;
    decision = DECIDES(&view, "settle", ACT_POST_PROMOTION);
    SAYS(decision, "slots");
}
END_TEST

/* What is in no hurry lets the first commits after a promotion go before it; an order does not wait. */
START_TEST(a_fresh_primary_does_no_housekeeping)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    view.pg.slots_differ = true;
    view.pg.pending_reload = true;
    view.memory.promoted_at = mono_add(view.now, -499);
    DECIDES(&view, "idle", ACT_WAIT);
    view.requests.reload = true;
    struct decision decision = DECIDES(&view, "reload", ACT_RELOAD);
    SAYS(decision, "was requested");
    view.requests.reload = false;
    view.memory.promoted_at = mono_add(view.now, -500);
    decision = DECIDES(&view, "reload", ACT_RELOAD);
    SAYS(decision, "settings and role"); /* a promotion changes the files, too */
    view.pg.pending_reload = false;
    DECIDES(&view, "settle", ACT_POST_PROMOTION);
    view.memory.promoted_at = view.now;
    view.pg.primary.checkpointed = true; /* slots that differ later are made at once */
    DECIDES(&view, "settle", ACT_POST_PROMOTION);
}
END_TEST

START_TEST(strict_mode_lets_the_last_standby_go_for_a_reinit)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_strict = true;
    struct member *standby = &view_edit_peer(&view, "b")->member;
    standby->tags.nosync = true;
    ck_assert_int_eq(decide(&view).action, ACT_WAIT);
    standby->state = MEMBER_CREATING_REPLICA;
    ck_assert_uint_eq(DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE).names.n, 0);
}
END_TEST

START_TEST(a_switchover_waits_only_for_a_standby_that_could_become_ready)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_on = false;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view_ask_failover(&view, "a", "");
    ck_assert_int_ne(decide(&view).action, ACT_CLEAR_FAILOVER);
    struct member *standby = &view_edit_peer(&view, "b")->member;
    standby->state = _i == 0 ? MEMBER_STOPPED : MEMBER_RUNNING;
    standby->streaming = standby->pause = _i == 1;
    standby->tags.nostream = _i == 2;
    standby->tags.nofailover = _i == 3;
    struct decision decision = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(decision, "no standby is ready");
}
END_TEST

static TCase *requests(void)
{
    TCase *tests = tcase_create("requests");
    tcase_add_loop_test(tests, only_for_the_leader, 0, 8);
    tcase_add_test(tests, finishes_bootstrap);
    tcase_add_test(tests, clears_old_requests);
    tcase_add_loop_test(tests, keeps_logical_slots, 0, 2);
    tcase_add_loop_test(tests, prefers_a_successor_with_the_slots, 0, 2);
    tcase_add_test(tests, switches_over);
    tcase_add_loop_test(tests, refuses_switchover, 0, 4);
    tcase_add_test(tests, refuses_switchover_to_nobody);
    tcase_add_test(tests, clears_what_is_stale);
    tcase_add_test(tests, switches_over_without_sync);
    tcase_add_test(tests, settles);
    tcase_add_test(tests, a_fresh_primary_does_no_housekeeping);
    tcase_add_loop_test(tests, a_switchover_waits_only_for_a_standby_that_could_become_ready, 0, 4);
    return tests;
}

START_TEST(a_requested_restart_precedes_the_end_of_a_bootstrap)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.config_mod_revision = 0;
    view.requests.restart = true;
    DECIDES(&view, "finish-bootstrap", ACT_RESTART);
}
END_TEST

START_TEST(a_refused_switchover_names_a_standby_that_has_the_slot)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    view.dcs.failover.age_ms = 8000;
    text_copy(view.dcs.peers[0].member.lacks_slot, sizeof(view.dcs.peers[0].member.lacks_slot),
              "cdc");
    view_add_peer(&view, "c");
    ck_assert(rule_switchover(&view, &decision));
    ck_assert_ptr_null(strstr(decision.reason, "--candidate c"));
    names_add(&view.dcs.sync.standbys, "c");
    ck_assert(rule_switchover(&view, &decision));
    SAYS(decision, "--candidate c");
}
END_TEST

START_TEST(a_blocked_log_refuses_a_switchover_but_no_failover)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.peers[0].member.log_blocked = true;
    view_ask_failover(&view, "a", "b");
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    view_ask_failover(&view, "", "b");
    DECIDES(&view, "switchover", ACT_HANDOVER);
}
END_TEST

START_TEST(a_suspected_stall_does_not_keep_a_stranger_synchronous)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.pg.stall.wal_since = mono_add(view.now, -2000);
    view.dcs.peers[0].member.tags.nosync = true;
    ck_assert(!rule_sync_remove(&view, &decision));
    view.pg.walsenders[0].stranger_confirms = true;
    ck_assert(rule_sync_remove(&view, &decision));
    ck_assert_uint_eq(decision.names.n, 0);
}
END_TEST

static TCase *sync_set(void)
{
    TCase *tests = tcase_create("sync");
    tcase_add_test(tests, wakes_what_was_overlooked);
    tcase_add_test(tests, wakes_without_etcd);
    tcase_add_test(tests, no_wake_instead_of_a_shrink);
    tcase_add_test(tests, ends_sync);
    tcase_add_test(tests, leaves_a_users_names);
    tcase_add_test(tests, sync_names_the_leader);
    tcase_add_test(tests, foreign_names_shrink);
    tcase_add_test(tests, names_agree_again);
    tcase_add_test(tests, shrinks);
    tcase_add_test(tests, strict_blocks);
    tcase_add_test(tests, strict_replaces);
    tcase_add_test(tests, strict_waits_for_nobody);
    tcase_add_test(tests, strict_shrinks_to_one);
    tcase_add_test(tests, grows);
    tcase_add_test(tests, strict_mode_lets_the_last_standby_go_for_a_reinit);
    tcase_add_test(tests, a_requested_restart_precedes_the_end_of_a_bootstrap);
    tcase_add_test(tests, a_refused_switchover_names_a_standby_that_has_the_slot);
    tcase_add_test(tests, a_blocked_log_refuses_a_switchover_but_no_failover);
    tcase_add_test(tests, a_suspected_stall_does_not_keep_a_stranger_synchronous);
    return tests;
}

int main(void)
{
    Suite *suite = suite_create("core/rules_primary");
    suite_add_tcase(suite, requests());
    suite_add_tcase(suite, sync_set());
    return suite_run(suite);
}
