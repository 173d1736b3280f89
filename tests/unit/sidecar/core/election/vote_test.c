/* The leader race with a quorum above 0 (S9). */
#include "sidecar/core/election/vote.h"

#include <check.h>

#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/dcs_step.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { RACE = 120 };

static struct view view;

static void votes(const char *name, lsn_t position)
{
    struct peer *peer = view_edit_peer(&view, name);
    peer->asked = peer->answered = true;
    peer->position = position;
    peer->vote = (struct vote){ RACE, position };
}

/* b led with ANY 1 (a,c) and is gone. a has stopped streaming, and c has not answered. */
static void race(void)
{
    view_of_leaderless(&view);
    view.dcs.holder.mod_revision = RACE;
    view.dcs.sync.standbys = view_names("a", "c");
    view.dcs.sync.quorum = 1;
    view.pg.standby.upstream[0] = '\0';
    view.pg.standby.final_position = VIEW_LSN;
    view_edit_peer(&view, "b")->asked = true;
    view_add_peer(&view, "c")->asked = true;
}

START_TEST(needs_a_vote)
{
    race();
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "too few voters");
    ck_assert(decision.race_blocked && decision.poll_peers);
    votes("c", VIEW_LSN);
    ck_assert(!DECIDES(&view, "race", ACT_ACQUIRE).accepts_loss);
    view_edit_peer(&view, "c")->vote.revision = VOTE_OF_PATRONI;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(vote_that_does_not_count)
{
    race();
    votes("c", VIEW_LSN);
    struct peer *c = view_edit_peer(&view, "c");
    if (_i == 0) /* it still streams, or is of a release that does not vote */
        c->vote.position = LSN_NONE;
    if (_i == 1)
        c->vote.revision--;
    if (_i == 2)
        view.dcs.sync.mod_revision = RACE + 1;
    if (_i == 3) { /* it is no rival, but it has more */
        c->member.tags.nofailover = true;
        votes("c", VIEW_LSN + 1);
    }
    if (_i == 4) { /* a request for a switchover accepts no loss */
        c->vote.position++;
        view_ask_failover(&view, "b", "a");
    }
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    bool ahead = _i >= 3;
    SAYS(decision, ahead ? "failover --candidate c" : "waiting for other voters");
    ck_assert(decision.race_blocked == ahead && decision.poll_peers);
}
END_TEST

START_TEST(only_voters_count)
{
    race();
    view_add_peer(&view, "d");
    view_add_peer(&view, "e");
    votes("d", VIEW_LSN);
    ck_assert_int_eq(vote_count_missing(&view), 1);
    names_add(&view.dcs.sync.standbys, "d");
    ck_assert_int_eq(vote_count_missing(&view), 0);
    view.dcs.sync.quorum = 2;
    ck_assert_int_eq(vote_count_missing(&view), 1);
    ck_assert(vote_too_few_voters_respond(&view));
    view_edit_peer(&view, "c")->asked = false;
    ck_assert(!vote_too_few_voters_respond(&view));
}
END_TEST

START_TEST(last_leader_has_everything)
{
    race();
    names_add(&view.dcs.sync.standbys, "d");
    view.dcs.sync.quorum = 2;
    votes("b", VIEW_LSN + 1);
    DECIDES(&view, "race", ACT_WAIT);
    votes("b", VIEW_LSN);
    DECIDES(&view, "race", ACT_ACQUIRE);
    race();
    view.dcs.sync.leader[0] = 'a';
    view.dcs.sync.standbys = view_names("b", "c");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(manual_failover_accepts_the_loss)
{
    race();
    view_ask_failover(&view, "", "a");
    view.policy.ttl_ms = _i == 0 ? 3000 : VIEW_TTL_MS;
    view.dcs.failover.age_ms = _i == 0 ? 1499 : 1999;
    DECIDES(&view, "race", ACT_WAIT); /* the votes may still come */
    view.dcs.failover.age_ms++;
    view_add_peer(&view, "d");
    DECIDES(&view, "race", ACT_WAIT);
    votes("d", VIEW_LSN + 1); /* not a voter */
    ck_assert(DECIDES(&view, "race", ACT_ACQUIRE).accepts_loss);
    votes("c", VIEW_LSN + 1);
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "failover --candidate c");
    struct timeline own = view.pg.timeline;
    view.pg.timeline = view.dcs.confirmed = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 8 } } };
    view_edit_peer(&view, "c")->timeline = own;
    DECIDES(&view, "race", ACT_WAIT); /* its replay may only lag */
    struct member *voter = &view_edit_peer(&view, "c")->member;
    view.dcs.history_end = view.pg.timeline.entries[0];
    voter->unproven = true;
    voter->timeline = 1;
    voter->replay_lsn = _i == 0 ? LSN_NONE : VIEW_LSN - 16; /* it hangs before the fork */
    DECIDES(&view, "race", ACT_WAIT);
    voter->replay_lsn = VIEW_LSN;
    ck_assert(DECIDES(&view, "race", ACT_ACQUIRE).accepts_loss);
    view.pg.timeline = view.dcs.confirmed = own;
    view.dcs.history_end.tli = 0;
    votes("c", VIEW_LSN);
    ck_assert(!DECIDES(&view, "race", ACT_ACQUIRE).accepts_loss);
}
END_TEST

START_TEST(stops_streaming_to_vote)
{
    race();
    ck_assert_int_eq(vote_own_final_position(&view).revision, RACE);
    ck_assert_uint_eq(vote_own_final_position(&view).position, VIEW_LSN);
    view.pg.standby.upstream[0] = 'b';
    ck_assert_uint_eq(vote_own_final_position(&view).position, LSN_NONE);
    view.tags.nofailover = true;
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo");
    view.policy.pause = true;
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "b", "c");
    DECIDES(&view, "race", ACT_FOLLOW);
}
END_TEST

START_TEST(keeps_streaming_while_the_leader_may_serve)
{
    race();
    view.pg.standby.upstream[0] = 'b';
    view.dcs.holder.released = false;
    view.dcs.holder.lease_gone = view.dcs.holder.fencing_suspended = _i == 1;
    DECIDES(&view, "race", ACT_WAIT);
}
END_TEST

START_TEST(has_no_vote)
{
    race();
    view.dcs.leader_exists = _i == 0;
    view.pg.state = _i == 1 ? PG_STOPPING : PG_UP;
    view.dcs.sync.quorum = _i != 2;
    if (_i == 3)
        names_remove(&view.dcs.sync.standbys, "a");
    ck_assert_uint_eq(vote_own_final_position(&view).position, LSN_NONE);
}
END_TEST

static struct txn narrowed(void)
{
    const struct step step = { .kind = STEP_NARROW_SYNC };
    const struct plan_memory memory = { .flush = LSN_NONE };
    const struct dcs_step_input input = {
        .step = &step, .view = &view, .memory = &memory, .self = "a", .deadline = MONO_NEVER
    };
    struct keeper keeper = { .lease = view.lease };
    struct dcs_step op;
    ck_assert_int_eq(dcs_step_begin(&op, &keeper, &input, NULL), ERR_OK);
    return op.txn;
}

START_TEST(handover_names_who_has_the_shutdown_record)
{
    view_of_lost_postmaster(&view);
    view_add_peer(&view, "c");
    view.dcs.sync.standbys = view_names("b", "c");
    view.dcs.sync.quorum = 1;
    votes("b", VIEW_LSN + 1);
    votes("c", VIEW_LSN);
    ck_assert_uint_eq(narrowed().n_writes, 0); /* after a crash there is no such record */
    view.pg.down.clean_stop = true;
    struct txn txn = narrowed();
    ck_assert(txn.standbys.n == 1 && names_has(&txn.standbys, "b") && txn.quorum == 0);
    ck_assert_uint_eq(txn.n_compares, 3);
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert_uint_eq(narrowed().n_writes, 0);
    view.guard.tree_alive = true;
    ck_assert_uint_eq(narrowed().n_writes, 0);
    view.pg.primary.shutdown_at = VIEW_LSN;
    ck_assert_uint_eq(narrowed().n_writes, 1);
    view.policy.pause = true;
    view_ask_failover(&view, "a", "c");
    ck_assert_uint_eq(narrowed().n_writes, 0);
    view_ask_failover(&view, "a", "b");
    ck_assert_uint_eq(narrowed().n_writes, 1);
    view_edit_peer(&view, "b")->timeline.tli++;
    ck_assert_uint_eq(narrowed().n_writes, 0);
}
END_TEST

START_TEST(only_the_latest_history_can_discard_a_voters_wal)
{
    view_of_leaderless(&view);
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN - 100 };
    view.pg.timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { view.dcs.history_end } };
    view.dcs.peers[0].member.replay_lsn = VIEW_LSN;
    ck_assert(vote_has_discarded_wal(&view, &view.dcs.peers[0]));
    view.dcs.timeline = 3;
    ck_assert(!vote_has_discarded_wal(&view, &view.dcs.peers[0]));
    view.dcs.timeline = view.dcs.peers[0].timeline.tli = 0;
    ck_assert(!vote_has_discarded_wal(&view, &view.dcs.peers[0]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/vote");
    TCase *tests = tcase_create("vote");
    tcase_add_test(tests, needs_a_vote);
    tcase_add_loop_test(tests, vote_that_does_not_count, 0, 5);
    tcase_add_test(tests, only_voters_count);
    tcase_add_test(tests, last_leader_has_everything);
    tcase_add_loop_test(tests, manual_failover_accepts_the_loss, 0, 2);
    tcase_add_test(tests, stops_streaming_to_vote);
    tcase_add_loop_test(tests, keeps_streaming_while_the_leader_may_serve, 0, 2);
    tcase_add_loop_test(tests, has_no_vote, 0, 4);
    tcase_add_test(tests, handover_names_who_has_the_shutdown_record);
    tcase_add_test(tests, only_the_latest_history_can_discard_a_voters_wal);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
