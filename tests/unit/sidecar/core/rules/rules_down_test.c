/* Postgres is down and nothing of its tree is left (G1). */
#include <check.h>
#include <stdlib.h>

#include "sidecar/core/preempt.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void nobody_else(struct view *view)
{
    view_edit_peer(view, "b")->member.state = MEMBER_STOPPED;
}

/* Part 6: "postmaster of the primary dies, a sync standby is ready: key released at once", also
 * before our own directory was looked at. */
START_TEST(releases_at_once)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.pg.dir = DATA_DIR_UNKNOWN;
    struct decision decision = DECIDES(&view, "release-to-successor", ACT_RELEASE);
    SAYS(decision, "b is ready");
}
END_TEST

/* Patroni compatibility: without /sync the crashed primary alone has all that was acknowledged. */
START_TEST(asynchronous_restarts_first)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.dcs.sync = (struct sync_state){ 0 };
    view.policy.primary_start_timeout_ms = 300000;
    view.pg.state_since = view.now;
    struct decision decision = DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    SAYS(decision, "b may lack acknowledged commits");
    view.pg.start_failures = 1;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    view.pg.start_failures = 0;
    view.pg.state_since = mono_add(view.now, -10000);
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    view.pg.state_since = view.now;
    view.policy.primary_start_timeout_ms = 0;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
}
END_TEST

/* G1: never before the guard says that the whole tree is gone. */
START_TEST(never_releases_before_the_guard_says_gone)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.guard.tree_alive = true;
    view.pg.state = PG_STOPPING;
    ck_assert_int_ne(decide(&view).action, ACT_RELEASE);
}
END_TEST

/* The container ended as a whole: the guard cannot say it, and may be back much later. */
START_TEST(releases_without_a_guard)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.guard.connected = false;
    DECIDES(&view, "guard-away", ACT_WAIT);
    view.guard.gone = true;
    DECIDES(&view, "release-without-guard", ACT_RELEASE);
    view.dcs.reachable = false;
    DECIDES(&view, "guard-away", ACT_WAIT);
    view.dcs.reachable = true;
    view.dcs.loaded = false;
    DECIDES(&view, "guard-away", ACT_WAIT);
    view.dcs.loaded = true;
    view.no_time_jump = false;
    DECIDES(&view, "guard-away", ACT_WAIT);
    view.no_time_jump = true;
    nobody_else(&view);
    DECIDES(&view, "guard-away", ACT_WAIT);
}
END_TEST

/* Part 6: "nobody can take over: restart in place, keep the key". */
START_TEST(restarts_in_place)
{
    struct view view;
    view_of_lost_postmaster(&view);
    nobody_else(&view);
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    /* The key came before the promotion: it goes on as a standby, which rule_promote promotes. */
    view.pg.down.was_primary = false;
    DECIDES(&view, "restart-in-place", ACT_START_STANDBY);
    view.pg.dir = DATA_DIR_UNKNOWN;
    DECIDES(&view, "data-unknown", ACT_WAIT);
}
END_TEST

/* The former primary starts when its successor is primary and histories can be compared; for a while. */
START_TEST(waits_for_the_successor)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.lease.owns_key = false;
    view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
    view.pg.state_since = mono_add(view.now, -1999);
    struct decision decision = DECIDES(&view, "successor-comes", ACT_WAIT);
    SAYS(decision, "b is about to take over");
    view.pg.down.clean_stop = false;
    view.pg.state_since = mono_add(view.now, -2 * VIEW_TTL_MS);
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.memory.dcs_away_at = mono_add(view.now, -VIEW_TTL_MS);
    DECIDES(&view, "successor-comes", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -2000);
    view.dcs.leader_exists = true;
    view.dcs.leader_lease = VIEW_OTHER_LEASE;
    ck_assert(DECIDES(&view, "successor-comes", ACT_WAIT).poll_peers);
    view_edit_peer(&view, "b")->asked = true;
    DECIDES(&view, "successor-comes", ACT_WAIT);
    view.dcs.leader_exists = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view_edit_peer(&view, "b")->answered = true;
    view_edit_peer(&view, "b")->position = VIEW_LSN;
    DECIDES(&view, "successor-comes", ACT_WAIT);
    view.dcs.sync.quorum = 1;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    struct peer *voter = view_add_peer(&view, "c");
    view.dcs.sync.standbys = view_names("b", "c");
    DECIDES(&view, "successor-comes", ACT_WAIT);
    voter->asked = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    voter->has_key = false;
    view.pg.state_since = view.now;
    view.pg.down.was_primary = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.down.was_primary = true;
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

/* Who has no usable data does not keep the key from others. */
START_TEST(releases_without_data)
{
    static const enum data_dir useless[] = { DATA_DIR_EMPTY, DATA_DIR_STAGED, DATA_DIR_BROKEN };
    struct view view;
    view_of_lost_postmaster(&view);
    nobody_else(&view);
    view.pg.dir = useless[_i];
    struct decision decision = DECIDES(&view, "release-without-data", ACT_RELEASE);
    SAYS(decision, "no usable data");
}
END_TEST

START_TEST(releases_what_does_not_start)
{
    struct view view;
    view_of_lost_postmaster(&view);
    nobody_else(&view);
    view.pg.start_failures = 2;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view.pg.start_failures = 3;
    struct decision decision = DECIDES(&view, "release-without-data", ACT_RELEASE);
    SAYS(decision, "3 consecutive");
    view.pg.start_failures = 0;
    view.pg.down.rewinding = true;
    decision = DECIDES(&view, "release-without-data", ACT_RELEASE);
    SAYS(decision, "no usable data");
}
END_TEST

/* S7: "nobody restarts as primary, whose history does not contain it". */
START_TEST(never_restarts_without_what_was_confirmed)
{
    struct view view;
    view_of_lost_postmaster(&view);
    nobody_else(&view);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = (struct timeline){ .tli = 1 };
    view.dcs.confirmed_lsn = VIEW_LSN;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    /* The checkpoint lies before it: WAL is read, and then believed. */
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    view.pg.down.wal_read = true;
    struct decision decision = DECIDES(&view, "release-without-data", ACT_RELEASE);
    SAYS(decision, "lacks WAL");
    view.pg.down.wal_verified_to = VIEW_LSN + 1;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view.dcs.confirmed_lsn++; /* read up to another position */
    DECIDES(&view, "release-without-data", ACT_RELEASE);
}
END_TEST

/* Reading makes no history right, serves nobody else, and keeps nobody from taking over. */
START_TEST(reads_wal_only_for_itself)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = (struct timeline){ .tli = 1 };
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    ck_assert(action_interrupts(ACT_READ_WAL, ACT_RELEASE));
    nobody_else(&view);
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    view.pg.start_failures = 3;
    DECIDES(&view, "release-without-data", ACT_RELEASE);
    view.pg.start_failures = 0;
    view.pg.down.was_primary = false; /* what a standby has is in its control file */
    DECIDES(&view, "release-without-data", ACT_RELEASE);
    view.pg.down.was_primary = true;
    view.dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN } } };
    DECIDES(&view, "release-without-data", ACT_RELEASE);
    view.lease.owns_key = false;
    ck_assert_int_ne(decide(&view).action, ACT_READ_WAL);
}
END_TEST

/* Part 6: nothing is deleted that was not told to be deleted. */
START_TEST(broken_stays_out)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_BROKEN;
    struct decision decision = DECIDES(&view, "data-broken", ACT_WAIT);
    ck_assert(decision.needs_reinit);
    SAYS(decision, "pgvigilctl reinit a");
    view.pg.down.restored_by_hand = true;
    decision = DECIDES(&view, "data-broken", ACT_WAIT);
    SAYS(decision, "manual-restore");
    view.pg.down.wrong_version = true;
    ck_assert(!DECIDES(&view, "data-broken", ACT_WAIT).needs_reinit);
}
END_TEST

/* Part 6: empty data dir, leader exists: clone, once it accepts connections. */
START_TEST(clones)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    struct decision decision = DECIDES(&view, "clone", ACT_CLONE);
    ck_assert_str_eq(decision.peer, "b");
    struct peer *b = view_edit_peer(&view, "b"), good = *b;
    b->member.state = MEMBER_STARTING;
    decision = DECIDES(&view, "empty-waits", ACT_WAIT);
    SAYS(decision, "waiting until b accepts");
    *b = good;
    b->member.role = MEMBER_ROLE_REPLICA;
    DECIDES(&view, "empty-waits", ACT_WAIT);
    *b = good;
    b->has_key = false;
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view.dcs.n_peers = 0;
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

/* The bootstrap writes `config` last: before that the roles that a clone logs in as may be missing. */
START_TEST(clones_after_the_bootstrap)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    view.dcs.config_mod_revision = 0;
    DECIDES(&view, "empty-waits", ACT_WAIT);
}
END_TEST

/* S2: "A member clones only while /sync does not name it". */
START_TEST(clones_only_outside_sync)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    view.dcs.sync.standbys = view_names("a", NULL);
    struct decision decision = DECIDES(&view, "clone", ACT_WAIT);
    SAYS(decision, "/sync still names this member");
}
END_TEST

START_TEST(empty_waits)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    view.dcs.leader_exists = false;
    struct decision decision = DECIDES(&view, "empty-waits", ACT_WAIT);
    SAYS(decision, "no leader");
    view.dcs.leader_exists = true;
    view.policy.pause = view.requests.restart = true;
    ck_assert(DECIDES(&view, "pause", ACT_WAIT).refuses_restart);
    view.dcs.leader_exists = false;
    ck_assert(DECIDES(&view, "pause", ACT_WAIT).refuses_restart);
}
END_TEST

/* A person's order; the leader is never cloned, nor anybody from a leader that is not there. */
START_TEST(reinit)
{
    struct view view;
    view_of_standby(&view);
    view.requests.reinit = true;
    struct decision decision = DECIDES(&view, "reinit", ACT_RECLONE);
    ck_assert_str_eq(decision.peer, "b");
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_leader(&view);
    view.requests.reinit = true;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

static void stopped_primary(struct view *view)
{
    view_of_stopped(view);
    view->pg.down.was_primary = true;
    view_edit_peer(view, "b")->member.timeline = 2;
    view->dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN } } };
}

/* Part 6: the old primary compares content, and waits for somebody to compare with. */
START_TEST(old_primary_compares)
{
    struct view view;
    stopped_primary(&view);
    struct decision decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    SAYS(decision, "has diverged");
    view.pg.position = VIEW_LSN - 200;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA;
    decision = DECIDES(&view, "rewind-stopped", ACT_WAIT);
    SAYS(decision, "waiting for b");
}
END_TEST

/* What was stopped in order can be compared, once the new leader has told its history: for a while. */
START_TEST(old_primary_waits_for_the_history)
{
    struct view view;
    stopped_primary(&view);
    view.dcs.confirmed_exists = false;
    view.pg.state_since = mono_add(view.now, -4999);
    struct decision decision = DECIDES(&view, "rewind-stopped", ACT_WAIT);
    SAYS(decision, "history of b");
    view.pg.state_since = mono_add(view.now, -5000);
    decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    SAYS(decision, "may have diverged");
    view.pg.state_since = view.now;
    view.pg.down.clean_stop = false;
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -5000);
    DECIDES(&view, "rewind-stopped", ACT_REWIND);
    /* A standby that was killed and fails to start does not wait for the history. */
    view.pg.state_since = view.now;
    view.pg.down.was_primary = false;
    view.pg.start_failures = 1;
    ck_assert_ptr_null(strstr(decide(&view).reason, "history of b"));
    /* It is told, but our own cannot be read: waiting would not change that. */
    stopped_primary(&view);
    view.pg.state_since = view.now;
    view.pg.timeline = (struct timeline){ .tli = 0 };
    decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    SAYS(decision, "may have diverged");
}
END_TEST

/* "Never guess": after a crash the control file does not tell where the WAL ends. */
START_TEST(crashed_primary_is_rewound)
{
    struct view view;
    stopped_primary(&view);
    view.pg.position = VIEW_LSN - 200;
    view.pg.down.clean_stop = false;
    view.pg.held = true;
    PLANS(&view, ACT_READ_WAL, "find end of WAL:b");
    view.pg.down.fork_checked = true;
    struct decision decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    SAYS(decision, "may have diverged");
    PLANS(&view, ACT_REWIND,
          "reach the leader:b, archive pending WAL:b, write data id, crash recovery:b, "
          "await leader's checkpoint:b, pg_rewind:b, start standby:b");
    view.pg.down.ends_by = VIEW_LSN + 1; /* sought for another leader, which forked later */
    DECIDES(&view, "rewind-stopped", ACT_READ_WAL);
    view.pg.down.ends_by = VIEW_LSN;
    DECIDES(&view, "rewind-stopped", ACT_REWIND);
    view.pg.down.files_match = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.down.ends_by = LSN_NONE;
    view.pg.down.continues_at = VIEW_LSN;
    decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    SAYS(decision, "has diverged");
    view.pg.down.continues_at = LSN_NONE;
    view.memory.rewind_checked =
        true; /* a rewind that changed the files would have ended the hold */
    DECIDES(&view, "rewind-stopped", ACT_REWIND);
}
END_TEST

/* A standby finds out by streaming. If it never starts, pg_rewind may compare, but never recover it. */
START_TEST(stopped_standby)
{
    struct view view;
    view_of_stopped(&view);
    view_edit_peer(&view, "b")->member.timeline = 3; /* of unknown content */
    struct decision decision = DECIDES(&view, "start-standby", ACT_START_STANDBY);
    ck_assert_str_eq(decision.peer, "b");
    view.pg.start_failures = 1;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.start_failures = 3;
    view.pg.state_since = mono_add(view.now, -VIEW_TTL_MS);
    decision = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    struct plan plan = plan_for_decision(&view, &decision);
    ck_assert(plan.steps[plan.n - 2].kind == STEP_REWIND &&
              plan.steps[plan.n - 4].kind != STEP_RECOVER);
    view.memory.rewind_failed = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.memory.rewind_failed = view.pg.down.clean_stop = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

/* Nobody leads: a standby is started all the same, the race needs its position. */
START_TEST(starts_without_leader)
{
    struct view view;
    view_of_stopped(&view);
    view.dcs.leader_exists = false;
    struct decision decision = DECIDES(&view, "start-standby", ACT_START_STANDBY);
    ck_assert_str_eq(decision.peer, "");
    view.pg.down.rewinding = true;
    DECIDES(&view, "start-standby", ACT_WAIT);
}
END_TEST

/* What an interrupted pg_rewind leaves is neither started nor rewound again: it is replaced, where the
 * configuration allows that. */
START_TEST(interrupted_rewind)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.down.rewinding = true;
    struct decision decision = DECIDES(&view, "rewind-stopped", ACT_WAIT);
    SAYS(decision, "pg_rewind was interrupted or rejected; run");
    view.policy.clone_on_divergence = true; /* says nothing about a failed rewind */
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
    view.policy.clone_on_rewind_failure = true;
    decision = DECIDES(&view, "rewind-stopped", ACT_RECLONE);
    SAYS(decision, "pg_rewind was interrupted");
}
END_TEST

/* A server that does not start is tried again every ttl, not in a tight loop. */
START_TEST(failing_starts_are_paced)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.start_failures = 3;
    view.pg.state_since = mono_add(view.now, -(VIEW_TTL_MS - 1));
    struct decision decision = DECIDES(&view, "start-standby", ACT_WAIT);
    SAYS(decision, "3 consecutive");
    view.pg.state_since = mono_add(view.now, -VIEW_TTL_MS);
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

/* The rules one by one: each asks all that it needs itself, whatever stands before it in the list. */
START_TEST(each_alone)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_lost_postmaster(&view);
    ck_assert(!rule_bootstrap(&view, &decision));
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert(!rule_release_without_data(&view, &decision));
    ck_assert(!rule_restart_in_place(&view, &decision));
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_BROKEN;
    ck_assert(!rule_rewind_stopped_server(&view, &decision));
    ck_assert(!rule_start_standby(&view, &decision));
    view_of_lost_postmaster(&view);
    view.lease.owns_key = view.dcs.leader_exists = false;
    view.pg.state_since = view.now;
    ck_assert(rule_wait_for_successor(&view, &decision));
    view.pg.dir = DATA_DIR_BROKEN;
    ck_assert(!rule_wait_for_successor(&view, &decision));
}
END_TEST

START_TEST(a_standby_that_fails_to_start_is_rewound_only_with_use_pg_rewind)
{
    struct view view;
    view_of_stopped(&view);
    view_edit_peer(&view, "b")->member.timeline = 2;
    view.dcs.confirmed_exists = false;
    view.pg.start_failures = 10;
    DECIDES(&view, "rewind-stopped", ACT_REWIND);
    view.policy.use_rewind = false;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
}
END_TEST

static TCase *with_the_key(void)
{
    TCase *tests = tcase_create("with the key");
    tcase_add_test(tests, releases_at_once);
    tcase_add_test(tests, asynchronous_restarts_first);
    tcase_add_test(tests, never_releases_before_the_guard_says_gone);
    tcase_add_test(tests, releases_without_a_guard);
    tcase_add_test(tests, restarts_in_place);
    tcase_add_test(tests, waits_for_the_successor);
    tcase_add_loop_test(tests, releases_without_data, 0, 3);
    tcase_add_test(tests, releases_what_does_not_start);
    tcase_add_test(tests, never_restarts_without_what_was_confirmed);
    tcase_add_test(tests, reads_wal_only_for_itself);
    return tests;
}

static TCase *without_data(void)
{
    TCase *tests = tcase_create("without data");
    tcase_add_test(tests, broken_stays_out);
    tcase_add_test(tests, clones);
    tcase_add_test(tests, clones_after_the_bootstrap);
    tcase_add_test(tests, clones_only_outside_sync);
    tcase_add_test(tests, empty_waits);
    tcase_add_test(tests, reinit);
    return tests;
}

START_TEST(a_leader_whose_wal_was_reset_gives_way)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view.dcs.peers[0].member.state = MEMBER_STOPPED;
    view.pg.down.wal_reset = true;
    DECIDES(&view, "release-without-data", ACT_RELEASE);
    ck_assert_ptr_nonnull(strstr(decide(&view).reason, "pg_resetwal"));
}
END_TEST

START_TEST(a_lost_cluster_with_a_repository_is_advised_a_restore)
{
    struct view view;
    view_of_nothing(&view);
    view.origin = ORIGIN_HAD_DATA;
    ck_assert_ptr_null(strstr(decide(&view).reason, "restore --latest"));
    view.pg.repository = true;
    ck_assert_ptr_nonnull(strstr(decide(&view).reason, "restore --latest"));
}
END_TEST

START_TEST(nothing_is_cloned_in_a_pause)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    view.policy.clone_without_leader = true;
    ck_assert(rule_clone(&view, &decision));
    view.policy.pause = true;
    ck_assert(!rule_clone(&view, &decision));
    view.dcs.leader_exists = false;
    ck_assert(!rule_clone(&view, &decision));
}
END_TEST

static TCase *with_data(void)
{
    TCase *tests = tcase_create("with data");
    tcase_add_test(tests, old_primary_compares);
    tcase_add_test(tests, old_primary_waits_for_the_history);
    tcase_add_test(tests, crashed_primary_is_rewound);
    tcase_add_test(tests, stopped_standby);
    tcase_add_test(tests, starts_without_leader);
    tcase_add_test(tests, interrupted_rewind);
    tcase_add_test(tests, failing_starts_are_paced);
    tcase_add_test(tests, each_alone);
    tcase_add_test(tests, a_standby_that_fails_to_start_is_rewound_only_with_use_pg_rewind);
    tcase_add_test(tests, a_leader_whose_wal_was_reset_gives_way);
    tcase_add_test(tests, a_lost_cluster_with_a_repository_is_advised_a_restore);
    tcase_add_test(tests, nothing_is_cloned_in_a_pause);
    return tests;
}

int main(void)
{
    Suite *suite = suite_create("core/rules_down");
    suite_add_tcase(suite, with_the_key());
    suite_add_tcase(suite, without_data());
    suite_add_tcase(suite, with_data());
    return suite_run(suite);
}
