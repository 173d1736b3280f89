/* Facts that several rules ask for. */
#include "sidecar/core/view/view.h"

#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "cluster/sync_state.h"
#include "sidecar/core/rejoin/repair.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* Every situation of the stub is one in which only what its name says is to be done: tests that
 * change one thing prove something. */
START_TEST(situations)
{
    struct view view;
    view_of_leader(&view);
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_standby(&view);
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_leaderless(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view_of_lost_postmaster(&view);
    DECIDES(&view, "release-to-successor", ACT_RELEASE);
    view_of_stopped(&view);
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view_of_nothing(&view);
    DECIDES(&view, "bootstrap", ACT_BOOTSTRAP);
}
END_TEST

/* L1: the lease holds until t + ttl, never longer. */
START_TEST(lease_holds_until)
{
    struct view view;
    view_of_leader(&view);
    view.lease.held_until = mono_add(view.now, 1);
    ck_assert(view_holds_lease(&view));
    view.lease.held_until = view.now;
    ck_assert(!view_holds_lease(&view));
}
END_TEST

/* I1: whatever runs and was not started as a standby may accept writes, also while it starts or
 * stops; only the guard's word that the tree is gone ends that (G1). */
START_TEST(who_is_primary)
{
    struct view view;
    view_of_leader(&view);
    ck_assert(view_is_primary(&view));
    view.pg.state = PG_STARTING;
    ck_assert(view_is_primary(&view));
    view.pg.state = PG_STOPPING;
    ck_assert(view_is_primary(&view));
    view.pg.in_recovery = true;
    ck_assert(!view_is_primary(&view));
    view.pg.in_recovery = false;
    view.pg.state = PG_DOWN;
    ck_assert(!view_is_primary(&view));
    view.pg.state = PG_UP;
    view.guard.tree_alive = false;
    ck_assert(!view_is_primary(&view));
}
END_TEST

/* L7: a name is not an identity; the key is ours by its create_revision. */
START_TEST(who_leads)
{
    struct view view;
    view_of_leader(&view);
    ck_assert(view_self_leads(&view));
    ck_assert(!view_other_leads(&view));
    view.dcs.leader_create_revision++;
    ck_assert(!view_self_leads(&view));
    ck_assert(!view_other_leads(&view)); /* the name is still ours */
    view.dcs.leader_create_revision--;
    view.dcs.leader_exists = false;
    ck_assert(!view_self_leads(&view));
    ck_assert(!view_other_leads(&view));
    view_of_standby(&view);
    ck_assert(!view_self_leads(&view));
    ck_assert(view_other_leads(&view));
}
END_TEST

START_TEST(finds_by_name)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    ck_assert_ptr_eq(view_peer(&view, "c"), &view.dcs.peers[1]);
    ck_assert_ptr_null(view_peer(&view, "d"));
    ck_assert_ptr_eq(view_walsender(&view, "c"), &view.pg.walsenders[1]);
    ck_assert_ptr_null(view_walsender(&view, "d"));
}
END_TEST

/* S7: a history contains what was confirmed when it passed there and has got that far. */
START_TEST(confirmed)
{
    struct view view;
    view_of_standby(&view);
    ck_assert(view_has_confirmed_wal(&view));
    view.dcs.confirmed_lsn = VIEW_LSN;
    ck_assert(view_has_confirmed_wal(&view));
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    ck_assert(!view_has_confirmed_wal(&view));
    view.dcs.confirmed_exists = false;
    ck_assert(view_has_confirmed_wal(&view));
}
END_TEST

/* S7 by content: a position further on, but on a history that left before the confirmed one. */
START_TEST(confirmed_on_another_way)
{
    struct view view;
    view_of_standby(&view);
    view.pg.timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 200 } } };
    view.pg.position = VIEW_LSN + 5000;
    ck_assert(!view_has_confirmed_wal(&view));
    view.pg.timeline.entries[0].switch_at = VIEW_LSN;
    ck_assert(view_has_confirmed_wal(&view));
}
END_TEST

/* Part 4: in synchronous mode only a member of /sync takes over. */
START_TEST(successor_in_sync_mode)
{
    struct view view;
    view_of_leader(&view);
    struct peer *c = view_add_peer(&view, "c");
    c->member.receive_lsn = VIEW_LSN + 100;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
    view.dcs.sync.standbys.n = 0;
    ck_assert_ptr_null(view_ready_successor(&view));
}
END_TEST

/* S6: while the newest /sync is being written nothing is wrong yet, before the store was read nothing known. */
START_TEST(distrusts_dcs)
{
    struct view view;
    view_of_standby(&view);
    ck_assert(!view_distrusts_dcs(&view));
    view.dcs.same_cluster = false;
    ck_assert(view_distrusts_dcs(&view));
    view.dcs.recording = true;
    ck_assert(!view_distrusts_dcs(&view));
    view.dcs.recording = false;
    view.accept_restored = true;
    ck_assert(!view_distrusts_dcs(&view));
    view.accept_restored = view.dcs.loaded = false;
    ck_assert(!view_distrusts_dcs(&view));
}
END_TEST

/* Who cannot take over at once is no successor: no key, not running, not a replica, nofailover,
 * paused (L8). */
START_TEST(no_successor)
{
    struct view view;
    view_of_leader(&view);
    struct peer *b = view_edit_peer(&view, "b"), good = *b;
    b->has_key = false;
    ck_assert_ptr_null(view_ready_successor(&view));
    *b = good;
    b->member.state = MEMBER_STARTING;
    ck_assert_ptr_null(view_ready_successor(&view));
    *b = good;
    b->member.role = MEMBER_ROLE_PRIMARY;
    ck_assert_ptr_null(view_ready_successor(&view));
    *b = good;
    b->member.tags.nofailover = true;
    ck_assert_ptr_null(view_ready_successor(&view));
    *b = good;
    b->member.pause = true;
    ck_assert_ptr_null(view_ready_successor(&view));
}
END_TEST

/* Without synchronous mode: the furthest of those within maximum_lag_on_failover. */
START_TEST(successor_without_sync)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    struct peer *b = view_edit_peer(&view, "b"), *c = view_add_peer(&view, "c");
    b->member.streaming = c->member.streaming = true;
    c->member.receive_lsn = VIEW_LSN + 100;
    ck_assert_ptr_eq(view_ready_successor(&view), c);
    c->member.receive_lsn = VIEW_LSN - 100;
    ck_assert_ptr_eq(view_ready_successor(&view), b);
    b->member.receive_lsn = c->member.receive_lsn = VIEW_LSN - (1 << 20) - 1;
    ck_assert_ptr_null(view_ready_successor(&view));
    view.dcs.optime = LSN_NONE;
    ck_assert_ptr_nonnull(view_ready_successor(&view));
}
END_TEST

/* A clone that one leader's WAL had left behind may be made again of the next one. */
START_TEST(forgets_a_former_leader)
{
    struct memory memory = { .rewind_failed = true,
                             .rewind_checked = true,
                             .clone_unproven = true,
                             .handed_over = true,
                             .n_backoffs = 1 };
    memory_forget_leader(&memory);
    repair_forget_leader(&memory);
    ck_assert(!memory.rewind_failed && !memory.rewind_checked && !memory.clone_unproven);
    ck_assert_uint_eq(memory.n_backoffs, 0);
    ck_assert(memory.handed_over);
}
END_TEST

/* Patroni compatibility: only what is scheduled waits for the end of a pause. */
START_TEST(failover_is_due)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    view.dcs.failover.scheduled_at_ms = 1;
    ck_assert(view_failover_due(&view));
    view.policy.pause = true;
    ck_assert(!view_failover_due(&view));
    view.dcs.failover.scheduled_at_ms = 0;
    ck_assert(view_failover_due(&view));
}
END_TEST

/* The furthest replica with `clonefrom`, in whatever order they stand: least is left to stream. */
START_TEST(clone_source)
{
    struct view view;
    view_of_stopped(&view);
    struct peer *c = view_add_peer(&view, "c"), *d = view_add_peer(&view, "d");
    c->member.tags.clonefrom = c->member.streaming = true;
    d->member.tags.clonefrom = d->member.streaming = true;
    d->member.receive_lsn = VIEW_LSN - 8;
    ck_assert_str_eq(view_clone_source(&view), "c");
    c->member.role = MEMBER_ROLE_PRIMARY; /* it has better things to do */
    ck_assert_str_eq(view_clone_source(&view), "d");
    view.requests.reinit = true;
    ck_assert_str_eq(view_clone_source(&view), "d");
    view.requests.from_leader = true;
    ck_assert_str_eq(view_clone_source(&view), view.dcs.leader);
}
END_TEST

/* Only a server that answers has first commits that housekeeping would hold up. */
START_TEST(fresh_primary)
{
    struct view view;
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    view.memory.promoted_at = view.now;
    ck_assert(view_just_promoted(&view));
    view.pg.state = PG_STOPPING;
    ck_assert(!view_just_promoted(&view));
}
END_TEST

START_TEST(a_confirmed_position_older_than_the_kept_history)
{
    struct view view;
    view_of_standby(&view);
    view.pg.timeline = (struct timeline){ .tli = 300, .n = LIMIT_TIMELINES };
    for (uint32_t i = 0; i < LIMIT_TIMELINES; i++)
        view.pg.timeline.entries[i] =
            (struct timeline_entry){ 300 - LIMIT_TIMELINES + i, 5000 + i };
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, 1000 } } };
    view.dcs.confirmed_lsn = 2000;
    ck_assert(!view_has_confirmed_wal(&view)); /* nothing shows that the cluster took this way */
    view.dcs.history_end = view.pg.timeline.entries[LIMIT_TIMELINES - 1];
    ck_assert(view_has_confirmed_wal(&view));
    view.dcs.confirmed_lsn = 5001;
    ck_assert(!view_has_confirmed_wal(&view));
    view.dcs.confirmed_lsn = 2000;
    view.dcs.confirmed.tli = 299;
    ck_assert(!view_has_confirmed_wal(&view));
    view.dcs.confirmed.tli = 0; /* unknown */
    ck_assert(!view_has_confirmed_wal(&view));
    view.dcs.confirmed.tli = 2;
    view.dcs.history_end.switch_at++; /* another fork from the same timeline */
    ck_assert(!view_has_confirmed_wal(&view));
}
END_TEST

START_TEST(a_released_key_is_not_reacquired)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.leader_exists = false;
    view.lease.failsafe_until = mono_add(view.now, 1000);
    ck_assert(view_may_reacquire_key(&view));
    view.dcs.holder.released = true;
    ck_assert(!view_may_reacquire_key(&view));
}
END_TEST

START_TEST(a_successor_with_all_slots_and_a_working_log_is_preferred)
{
    struct view view;
    view_of_leader(&view);
    view_add_peer(&view, "c");
    names_add(&view.dcs.sync.standbys, "c");
    view.dcs.peers[0].member.log_blocked = true;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "c");
    text_copy(view.dcs.peers[1].member.lacks_slot, sizeof(view.dcs.peers[1].member.lacks_slot),
              "cdc");
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
    view.pg.state = PG_STOPPING;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "c");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/view");
    TCase *tests = tcase_create("view");
    tcase_add_test(tests, situations);
    tcase_add_test(tests, lease_holds_until);
    tcase_add_test(tests, distrusts_dcs);
    tcase_add_test(tests, who_is_primary);
    tcase_add_test(tests, who_leads);
    tcase_add_test(tests, finds_by_name);
    tcase_add_test(tests, confirmed);
    tcase_add_test(tests, confirmed_on_another_way);
    tcase_add_test(tests, forgets_a_former_leader);
    tcase_add_test(tests, successor_in_sync_mode);
    tcase_add_test(tests, no_successor);
    tcase_add_test(tests, successor_without_sync);
    tcase_add_test(tests, failover_is_due);
    tcase_add_test(tests, clone_source);
    tcase_add_test(tests, fresh_primary);
    tcase_add_test(tests, a_confirmed_position_older_than_the_kept_history);
    tcase_add_test(tests, a_released_key_is_not_reacquired);
    tcase_add_test(tests, a_successor_with_all_slots_and_a_working_log_is_preferred);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
