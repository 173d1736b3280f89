/* Quorum commit on the primary: the voters, their number, and the order of a change (S8). */
#include "sidecar/core/sync/quorum.h"

#include <check.h>

#include "sidecar/core/plan/await.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

#define BARRIER "set synchronous names=nobody, verify commits wait, "

static struct view view;

/* One letter for each member. */
static struct names names_of(const char *letters)
{
    struct names names = { .n = 0 };
    for (; *letters != '\0'; letters++)
        names_add(&names, (const char[]){ *letters, '\0' });
    return names;
}

static void settled(const char *voters, int any)
{
    view.dcs.sync.standbys = view.pg.primary.sync_names_list = view.pg.sync_names_disk_list =
        names_of(voters);
    view.dcs.sync.quorum = (int)view.pg.primary.sync_names_list.n - any;
    view.pg.primary.sync_names_any = view.pg.sync_names_disk_any = any;
    view.pg.primary.sync_names = view.pg.sync_names_disk =
        any > 0 ? SYNC_NAMES_LIST : SYNC_NAMES_EMPTY;
}

/* a leads in quorum mode, and `standbys` stream from it. */
static void leads(const char *standbys, const char *voters, int any)
{
    const struct names names = names_of(standbys);
    view_of_leader(&view);
    view.dcs.n_peers = view.pg.n_walsenders = 0;
    view.policy.sync_quorum = true;
    view.policy.sync_count = any > 0 ? any : 1;
    for (size_t i = 0; i < names.n; i++) {
        view_add_peer(&view, names.name[i])->member.votes = true;
        view_add_walsender(&view, names.name[i]);
    }
    settled(voters, any);
}

static void expect(enum action action, const char *voters, int any)
{
    const struct names names = names_of(voters);
    const char *rule = action == ACT_SYNC_ADD ? "sync-grow" : "sync-shrink";
    struct decision decision = DECIDES(&view, rule, action);
    ck_assert(names_equal(&decision.names, &names));
    ck_assert_int_eq(decision.any, any);
}

static void expect_idle(void)
{
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    ck_assert_str_eq(decision.reason, "leading");
}

static void disconnect_last(void)
{
    const char *name = view.pg.walsenders[--view.pg.n_walsenders].name;
    view_edit_peer(&view, name)->walsender_gone = mono_add(view.now, -1000);
}

START_TEST(first_voters)
{
    leads("bc", "", 0);
    PLANS(&view, ACT_SYNC_ADD,
          "write /sync {}, verify commits do not wait, " BARRIER "read flush position, "
          "set synchronous names=names any 1 {b,c}, await sync any 1 {b,c}, "
          "wake waiters any 1 {b,c}?, write /sync any 1 {b,c}");
    settled("bc", 1);
    expect_idle();
    leads("", "", 0);
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(further_voter_enters_sync_first)
{
    leads("bc", "b", 1);
    PLANS(&view, ACT_SYNC_ADD,
          "write /sync any 1 {b,c}, " BARRIER "set synchronous names=names any 1 {b,c}, "
          "await synchronous names=names any 1 {b,c}, wake waiters any 1 {b,c}?");
}
END_TEST

START_TEST(voter_leaves_sync_last)
{
    leads("bc", "bc", 1);
    disconnect_last();
    PLANS(&view, ACT_SYNC_REMOVE,
          "write /sync any 1 {b,c}, " BARRIER "read flush position, "
          "set synchronous names=names any 1 {b}, await sync any 1 {b}, "
          "wake waiters any 1 {b}?, write /sync any 1 {b}");
}
END_TEST

START_TEST(node_count_changes)
{
    leads("bc", "bc", 1);
    view.policy.sync_count = 5;
    expect(ACT_SYNC_ADD, "bc", 2);
    view_edit_walsender(&view, "c")->flush = VIEW_LSN - SYNC_CATCH_UP_BYTES - 1;
    expect_idle(); /* commits would stall */
    settled("bc", 2);
    expect_idle();
    view.policy.sync_count = 1;
    expect(ACT_SYNC_REMOVE, "bc", 1);
}
END_TEST

START_TEST(failed_raise_is_undone_and_not_repeated)
{
    leads("bc", "bc", 1);
    view.policy.sync_count = view.pg.primary.sync_names_any = view.pg.sync_names_disk_any = 2;
    view_edit_walsender(&view, "c")->flush--;
    expect(ACT_SYNC_REMOVE, "bc", 1);
    const struct step step = { .kind = STEP_AWAIT_SYNC, .names = names_of("bc"), .any = 2 };
    sync_note_add_result(&view.memory, &view, &step, false);
    sync_note_add_result(&view.memory, &view, &step, false);
    settled("bc", 1);
    view.now = mono_add(view.now, SYNC_ADD_RETRY_MS);
    expect_idle();
    view_edit_walsender(&view, "c")->flush++;
    expect(ACT_SYNC_ADD, "bc", 2);
}
END_TEST

START_TEST(mode_changes)
{
    leads("bc", "bc", 1);
    view.policy.sync_quorum = false;
    PLANS(&view, ACT_SYNC_REMOVE,
          "write /sync any 1 {b,c}, " BARRIER "read flush position, "
          "set synchronous names=names {b}, await sync {b}, wake waiters {b}?, write /sync {b}");
    view.policy.sync_count = 2;
    view.pg.primary.sync_names_any = view.pg.sync_names_disk_any =
        0; /* it was interrupted before its last step */
    expect(ACT_SYNC_REMOVE, "bc", 0);
    settled("bc", 2);
    ck_assert(quorum_in_use(&view));
    view.pg.primary.sync_names_any = 0;
    ck_assert(quorum_in_use(&view));
    expect(ACT_SYNC_REMOVE, "bc", 0);
    view.pg.sync_names_disk_any = 0;
    expect_idle();
    view.policy.sync_quorum = true;
    expect(ACT_SYNC_REMOVE, "bc", 2);
}
END_TEST

START_TEST(weaker_parameter_empties_sync)
{
    leads("bc", "bc", 2);
    view.pg.primary.sync_names_any = 1;
    expect(ACT_SYNC_REMOVE, "", 0);
    settled("bc", 2);
    view.dcs.sync.quorum = 3; /* promises nothing */
    expect(ACT_SYNC_REMOVE, "", 0);
}
END_TEST

START_TEST(strict_mode_keeps_the_last_voters)
{
    leads("bc", "bc", 1);
    disconnect_last();
    disconnect_last();
    expect(ACT_SYNC_REMOVE, "", 0);
    view.policy.sync_strict = true;
    view.policy.sync_quorum = _i == 0;
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "no commit is acknowledged");
}
END_TEST

/* c could block a failover, so it is a voter only where commits wait for all. */
START_TEST(irregular_member)
{
    leads("bc", "bc", 1);
    struct peer *c = view_edit_peer(&view, "c");
    c->member.tags.nofailover = _i == 0;
    c->member.votes = _i != 1; /* an earlier release */
    c->has_key = _i != 2;
    expect(ACT_SYNC_REMOVE, "b", 1);
    settled("b", 1);
    expect_idle();
    c->has_key = true;
    c->member.votes = _i == 0;
    view.policy.sync_count = 2;
    expect(ACT_SYNC_ADD, "bc", 2);
}
END_TEST

START_TEST(choice_among_irregular_members)
{
    leads("bc", "", 0);
    struct peer *b = view_edit_peer(&view, "b"), *c = view_edit_peer(&view, "c");
    b->member.votes = c->member.votes = false;
    view_edit_walsender(&view, "b")->flush -= 200;
    expect(ACT_SYNC_ADD, "c", 1);
    settled("b", 1);
    expect_idle();
    b->member.tags.nofailover = true;
    PLANS(&view, ACT_SYNC_ADD,
          "write /sync any 1 {b,c}, " BARRIER "read flush position, "
          "set synchronous names=names any 1 {c}, await sync any 1 {c}, "
          "wake waiters any 1 {c}?, write /sync any 1 {c}");
    b->member.tags.nofailover = false;
    view.policy.max_lag_on_syncnode = 100;
    expect(ACT_SYNC_ADD, "c", 1);
    view.policy.max_lag_on_syncnode = 0;
    settled("bc", 1);
    view.pg.n_walsenders = 1; /* c may still return */
    view_edit_peer(&view, "c")->walsender_gone = view.now;
    expect(ACT_SYNC_REMOVE, "b", 1);
}
END_TEST

START_TEST(lagging_voter_leaves_and_does_not_flap)
{
    leads("bc", "bc", 1);
    view.policy.max_lag_on_syncnode = 100;
    view_edit_walsender(&view, "c")->flush -= 101;
    sync_note_failures(&view);
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    SAYS(decision, "c lags");
    settled("b", 1);
    view_edit_walsender(&view, "c")->flush = VIEW_LSN;
    expect_idle();
    view.policy.sync_count = 2; /* unless it is needed */
    expect(ACT_SYNC_ADD, "bc", 2);
    view.policy.sync_count = 1;
    view.now = mono_add(view.now, SYNC_ADD_RETRY_MS);
    expect(ACT_SYNC_ADD, "bc", 1);
    view.pg.primary.waiters = 1;
    view_edit_peer(&view, "c")->progress_at = mono_add(view.now, -(VIEW_TTL_MS + 1));
    expect_idle(); /* it would be removed at once */
}
END_TEST

START_TEST(enough_voters_have_flushed)
{
    const struct step step = {
        .kind = STEP_AWAIT_SYNC, .sync_names = SYNC_NAMES_LIST, .names = names_of("bcd"), .any = 2
    };
    const struct plan_memory memory = { .flush = VIEW_LSN };
    leads("bcd", "bcd", 2);
    view_edit_walsender(&view, "b")->flush--;
    ck_assert_int_eq(step_check_condition(&view, &step, &memory), AWAIT_YES);
    struct walsender *c = view_edit_walsender(&view, "c");
    c->streaming = _i != 0;
    c->holds_slot = _i != 1;
    c->sync = _i != 2;
    c->only_one = _i != 3;
    view.pg.primary.sync_names_any = _i == 4 ? 1 : 2;
    ck_assert_int_eq(step_check_condition(&view, &step, &memory), AWAIT_NOT_YET);
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    disconnect_last();
    ck_assert_int_eq(step_check_condition(&view, &step, &memory), AWAIT_FAILED);
}
END_TEST

START_TEST(confirmed_position)
{
    leads("bcd", "bcd", 2);
    view_edit_walsender(&view, "b")->flush -= 20;
    view_edit_walsender(&view, "c")->flush -= 10;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), VIEW_LSN - 10);
    view.pg.primary.sync_names_any = 3; /* /sync is about to promise more */
    ck_assert_uint_eq(sync_confirmed_lsn(&view), VIEW_LSN - 20);
    view.pg.primary.sync_names_any = 2;
    view_edit_walsender(&view, "d")->sync = false; /* it is about to leave */
    ck_assert_uint_eq(sync_confirmed_lsn(&view), VIEW_LSN - 20);
    view.pg.n_walsenders = 1;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), LSN_NONE);
}
END_TEST

START_TEST(the_stuck_voter_is_named)
{
    leads("bc", "bc", 2);
    view.pg.primary.waiters = 1;
    view_edit_peer(&view, "c")->progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert_str_eq(sync_find_stalled_standby(&view)->member.name, "c");
}
END_TEST

START_TEST(one_stuck_voter_holds_up_nothing)
{
    leads("bc", "bc", 1);
    view.pg.primary.waiters = 1;
    view_edit_peer(&view, "c")->progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert_ptr_null(sync_find_stalled_standby(&view));
    view_edit_peer(&view, "b")->progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert_ptr_nonnull(sync_find_stalled_standby(&view));
    view_edit_walsender(&view, "b")->replay = VIEW_LSN;
    view.pg.primary.stalled_ms = SYNC_WAKEUP_MS;
    PLANS(&view, ACT_SYNC_WAKE, "wake waiters any 1 {b,c}");
    view.pg.primary.sync_names_any = 2;
    expect(ACT_SYNC_REMOVE, "bc", 1);
}
END_TEST

START_TEST(switchover_narrows_sync)
{
    leads("bc", "bc", 1);
    view_ask_failover(&view, "a", "c");
    PLANS(
        &view, ACT_HANDOVER,
        "read flush position?, await replay:c?, checkpoint?, fast stop {c}?, kill, await standby:c {b,c}?, narrow /sync?, "
        "release key:c, fast stop {c}?, kill");
    view_edit_walsender(&view, "c")->flush = VIEW_LSN - (2 << 20);
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
}
END_TEST

START_TEST(successor_is_not_a_lagging_voter)
{
    leads("bc", "bc", 1);
    struct peer *c = view_edit_peer(&view, "c");
    c->member.streaming = true;
    c->member.tags.failover_priority = 9;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "c");
    view_edit_walsender(&view, "c")->flush = VIEW_LSN - (2 << 20);
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
    disconnect_last();
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
}
END_TEST

START_TEST(crash_with_too_few_voters_restarts_in_place)
{
    view_of_lost_postmaster(&view);
    view_add_peer(&view, "c");
    settled("bc", 1);
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    view_edit_peer(&view, "c")->has_key = _i == 0;
    view_edit_peer(&view, "c")->member.state = _i == 0 ? MEMBER_STOPPED : MEMBER_RUNNING;
    PLANS(&view, ACT_START_PRIMARY,
          "guard deadline, write /sync any 1 {b,c}, start primary=names any 1 {b,c}");
    view.dcs.sync.quorum = 2;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, write /sync {}, start primary=empty");
    view.guard.tree_alive = true; /* nor is a slow recovery given up */
    view.guard.has_deadline = view.pg.crashed = true;
    view.guard.deadline = mono_add(view.now, VIEW_TTL_MS - 750);
    view.guard.lease_id = VIEW_LEASE;
    view.guard.create_revision = VIEW_KEY_REVISION;
    view.pg.state = PG_STARTING;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

START_TEST(unopened_standby_votes_only_if_needed)
{
    leads("bc", "b", 1);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "c")->member.state = MEMBER_STARTING;
    expect_idle();
    view.policy.sync_count = 2;
    expect(ACT_SYNC_ADD, "bc", 2);
    view.policy.sync_count = 1;
    settled("c", 1);
    expect(ACT_SYNC_ADD, "b", 1);
    settled("b", 1);
    expect_idle();
}
END_TEST

START_TEST(unopened_voter_stays_until_another_has_its_wal)
{
    leads("bc", "bc", 1);
    view.policy.sync_strict = true;
    view_edit_peer(&view, "c")->member.state = MEMBER_STARTING;
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    expect_idle();
    view_edit_walsender(&view, "b")->flush = LSN_NONE;
    expect_idle();
    view_edit_walsender(&view, "b")->flush = VIEW_LSN;
    expect(ACT_SYNC_REMOVE, "b", 1);
    view_edit_walsender(&view, "b")->flush = VIEW_LSN - 1;
    settled("c", 1);
    expect(ACT_SYNC_ADD, "bc", 1);
    view.memory.failed[0] = (struct sync_backoff){ .name = "b", .retry_at = mono_add(view.now, 1) };
    view.memory.n_failed = 1;
    expect_idle(); /* b is on probation */
    view.memory.n_failed = 0;
    /* A failover could need the vote of either, or find the last commit only on c. */
    view_edit_peer(&view, "b")->member.votes = false;
    expect(ACT_SYNC_ADD, "b", 1);
    view_edit_peer(&view, "b")->member.votes = true;
    view_edit_peer(&view, "c")->member.tags.nofailover = true;
    expect(ACT_SYNC_ADD, "b", 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/quorum");
    TCase *tests = tcase_create("quorum");
    tcase_add_test(tests, first_voters);
    tcase_add_test(tests, further_voter_enters_sync_first);
    tcase_add_test(tests, voter_leaves_sync_last);
    tcase_add_test(tests, node_count_changes);
    tcase_add_test(tests, failed_raise_is_undone_and_not_repeated);
    tcase_add_test(tests, mode_changes);
    tcase_add_test(tests, weaker_parameter_empties_sync);
    tcase_add_loop_test(tests, strict_mode_keeps_the_last_voters, 0, 2);
    tcase_add_loop_test(tests, irregular_member, 0, 3);
    tcase_add_test(tests, unopened_standby_votes_only_if_needed);
    tcase_add_test(tests, unopened_voter_stays_until_another_has_its_wal);
    tcase_add_test(tests, choice_among_irregular_members);
    tcase_add_test(tests, lagging_voter_leaves_and_does_not_flap);
    tcase_add_loop_test(tests, enough_voters_have_flushed, 0, 5);
    tcase_add_test(tests, confirmed_position);
    tcase_add_test(tests, the_stuck_voter_is_named);
    tcase_add_test(tests, one_stuck_voter_holds_up_nothing);
    tcase_add_test(tests, switchover_narrows_sync);
    tcase_add_test(tests, successor_is_not_a_lagging_voter);
    tcase_add_loop_test(tests, crash_with_too_few_voters_restarts_in_place, 0, 2);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
