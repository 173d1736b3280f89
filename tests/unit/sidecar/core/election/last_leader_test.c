/* V4: the last leader does not lead while another member has more of its WAL. */
#include "sidecar/core/election/last_leader.h"

#include <check.h>

#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/takeover.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { PAGE = 8192 };

static struct view view;

static struct peer *answers(lsn_t position)
{
    struct peer *peer = view_edit_peer(&view, "b");
    peer->has_key = peer->asked = peer->answered = peer->in_recovery = true;
    peer->position = peer->replayed = position;
    peer->timeline = (struct timeline){ .tli = view.pg.timeline.tli };
    return peer;
}

static void reclaims(void)
{
    view_of_leaderless(&view);
    view.policy.pause = view.memory.pause.reclaims = true;
    view.dcs.own_status = FACT_TRUE;
    copy_member_name(view.dcs.holder.name, "a");
    copy_member_name(view.dcs.sync.leader, "a");
    view.dcs.sync.standbys = view_names("b", NULL);
}

START_TEST(it_asks_and_yields_to_more_wal)
{
    reclaims();
    if (_i == 1) { /* b is no rival */
        view.policy.pause = view.memory.pause.reclaims = false;
        view.dcs.sync.standbys.n = 0;
    }
    answers(VIEW_LSN)->asked = false;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).poll_peers);
    answers(VIEW_LSN);
    DECIDES(&view, "race", ACT_ACQUIRE);
    answers(VIEW_LSN + 56);
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "failover --candidate b");
    ck_assert(decision.race_blocked);
    view.dcs.confirmed_exists = true; /* that refusal would advise a loss */
    view.dcs.confirmed_lsn = VIEW_LSN + 56;
    decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "failover --candidate b");
    view_ask_failover(&view, "", "a");
    view.dcs.failover.after_leader_loss = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(other_wal_holds_nothing_up)
{
    reclaims();
    view.pg.timeline = view.dcs.confirmed = (struct timeline){ 2, 1, { { 1, 64 } } };
    view.dcs.history_end = view.pg.timeline.entries[0];
    struct peer *peer = answers(VIEW_LSN + PAGE);
    DECIDES(&view, "race", ACT_WAIT);
    if (_i == 0)
        peer->answered = false;
    if (_i == 1)
        peer->replayed = VIEW_LSN; /* the rest is a part of a record */
    if (_i == 2)
        peer->member.upgrade.superseded = true;
    if (_i == 3) { /* it has diverged */
        peer->timeline.tli = 1;
        view.dcs.sync.standbys.n = 0;
    }
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

/* A standby reports the timeline that it replays, which need not be the one that it has received. */
START_TEST(wal_of_this_history_counts_on_any_timeline)
{
    reclaims();
    view.pg.timeline = view.dcs.confirmed = view.dcs.history =
        (struct timeline){ 2, 1, { { 1, 64 } } };
    view.dcs.history_end = view.pg.timeline.entries[0];
    struct peer *peer = answers(VIEW_LSN + 56);
    peer->timeline.tli = 1;
    peer->replayed = peer->member.replay_lsn = 32;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "failover --candidate b");
    peer->replayed = peer->member.replay_lsn = VIEW_LSN + 56; /* past the fork */
    ck_assert(!last_leader_decide_wait(&view, &decision));
    peer = answers(128);
    peer->timeline.tli = 3;
    ck_assert(!last_leader_decide_wait(&view, &decision));
    view.dcs.history_end = (struct timeline_entry){ 2, 128 };
    ck_assert(last_leader_decide_wait(&view, &decision));
}
END_TEST

START_TEST(the_advice_names_the_member_with_the_most_wal)
{
    reclaims();
    struct peer *other = view_add_peer(&view, "c");
    *other = *answers(VIEW_LSN + 56);
    copy_member_name(other->member.name, "c");
    other->position = VIEW_LSN + 112;
    other->member.tags.nofailover = true;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "remove its tag nofailover and run \"pgvigilctl failover --candidate c\"");
}
END_TEST

START_TEST(a_lost_response_hides_no_running_standby)
{
    reclaims();
    struct peer *peer = answers(LSN_NONE);
    peer->answered = false;
    peer->member.state = MEMBER_RUNNING;
    peer->member.timeline = view.pg.timeline.tli;
    peer->member.receive_lsn = VIEW_LSN + 56;
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "failover --candidate b");
    peer->member.receive_lsn = VIEW_LSN + PAGE; /* it may be a part of a record */
    DECIDES(&view, "race", ACT_ACQUIRE);
    peer->member.receive_lsn = VIEW_LSN + 56;
    peer->has_key = false;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_paused_leader_checks_the_position_that_it_has_published)
{
    view_of_lost_postmaster(&view);
    view.policy.pause = view.memory.pause.exposed = view.memory.pause.checked = true;
    view.requests.restart = true;
    answers(VIEW_LSN);
    view.dcs.optime = VIEW_LSN + 56;
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    ck_assert_uint_eq(last_leader_required_lsn(&view), VIEW_LSN + 56);
    view.pg.down.wal_read = true;
    DECIDES(&view, "read-wal", ACT_RELEASE);
    view.pg.down.just_promoted = true;
    ck_assert_uint_eq(last_leader_required_lsn(&view), view.dcs.confirmed_lsn);
    view.policy.pause = view.pg.down.just_promoted = false;
    ck_assert_uint_eq(last_leader_required_lsn(&view), view.dcs.confirmed_lsn);
}
END_TEST

START_TEST(a_restart_before_its_promotion_keeps_the_key)
{
    view_of_lost_postmaster(&view);
    view.policy.pause = view.memory.pause.exposed = view.memory.pause.checked = true;
    view.pg.in_recovery = view.memory.owes_start = true;
    view.dcs.own_status = FACT_TRUE;
    DECIDES(&view, "restart-in-place", ACT_START_STANDBY);
}
END_TEST

START_TEST(delayed_replay_hides_no_commit)
{
    reclaims();
    struct peer *peer = answers(VIEW_LSN + PAGE);
    peer->replayed = VIEW_LSN;
    peer->member.replay_waits = true;
    DECIDES(&view, "race", ACT_WAIT);
}
END_TEST

START_TEST(an_interrupted_promotion_goes_on)
{
    reclaims();
    view.policy.pause = view.memory.pause.reclaims = false;
    view.dcs.own_status = FACT_FALSE;
    view.dcs.sync.standbys.n = 0;
    answers(VIEW_LSN + 56);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_restart_in_place_reads_its_wal_after_a_pause)
{
    view_of_lost_postmaster(&view);
    view.policy.pause = view.memory.pause.exposed = view.memory.pause.checked = true;
    view.requests.restart = true;
    view.pg.down.unmanaged = FACT_FALSE;
    answers(VIEW_LSN)->asked = false;
    ck_assert(DECIDES(&view, "read-wal", ACT_WAIT).poll_peers);
    answers(VIEW_LSN + 56);
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    ck_assert_uint_eq(last_leader_required_lsn(&view), VIEW_LSN + 56);
    view.pg.down.wal_read = true;
    DECIDES(&view, "read-wal", ACT_RELEASE);
    view.pg.down.wal_verified_to = VIEW_LSN + 8;
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    view.pg.down.wal_verified_to = VIEW_LSN + 56;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
    view.pg.down.wal_read = false;
    view.pg.down.wal_verified_to = LSN_NONE;
    view.pg.down.clean_stop = true; /* b has only the shutdown record */
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
}
END_TEST

START_TEST(a_crash_outside_a_pause_delays_no_restart)
{
    view_of_lost_postmaster(&view);
    view.dcs.sync.standbys.n = 0;
    answers(VIEW_LSN + 56)->member.tags.nofailover = true;
    DECIDES(&view, "restart-in-place", ACT_START_PRIMARY);
}
END_TEST

START_TEST(data_of_a_standby_gives_up_the_key)
{
    view_of_lost_postmaster(&view);
    view.policy.pause = view.memory.pause.exposed = view.memory.pause.checked = true;
    view.requests.restart = view.pg.in_recovery = true;
    view.pg.down.unmanaged = FACT_FALSE;
    view.pg.down.was_primary = _i;
    view.dcs.own_status = FACT_FALSE;
    DECIDES(&view, "restart-in-place", ACT_START_STANDBY); /* its promotion was interrupted */
    view.dcs.own_status = FACT_TRUE;
    DECIDES(&view, "read-wal", ACT_RELEASE);
}
END_TEST

START_TEST(a_whole_record_counts_before_it_is_replayed)
{
    view_of_leaderless(&view);
    view.dcs.own_status = FACT_TRUE;
    view.dcs.peers[0].answered = true;
    view.dcs.peers[0].replayed = VIEW_LSN;
    view.dcs.peers[0].position = VIEW_LSN + 8192;
    ck_assert(!last_leader_is_passed(&view));
    view.dcs.peers[0].position += 40;
    ck_assert(last_leader_is_passed(&view));
}
END_TEST

START_TEST(a_demoted_clusters_leader_is_not_compared_with_its_standbys)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_lost_postmaster(&view);
    view.memory.pause.exposed = true;
    ck_assert(last_leader_decide_check(&view, &decision));
    view.policy.standby_cluster = true;
    ck_assert(!last_leader_decide_check(&view, &decision));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("last_leader");
    TCase *tests = tcase_create("lost WAL");
    tcase_add_loop_test(tests, it_asks_and_yields_to_more_wal, 0, 2);
    tcase_add_loop_test(tests, other_wal_holds_nothing_up, 0, 4);
    tcase_add_test(tests, wal_of_this_history_counts_on_any_timeline);
    tcase_add_test(tests, the_advice_names_the_member_with_the_most_wal);
    tcase_add_test(tests, a_lost_response_hides_no_running_standby);
    tcase_add_test(tests, a_paused_leader_checks_the_position_that_it_has_published);
    tcase_add_test(tests, a_restart_before_its_promotion_keeps_the_key);
    tcase_add_test(tests, delayed_replay_hides_no_commit);
    tcase_add_test(tests, an_interrupted_promotion_goes_on);
    tcase_add_test(tests, a_restart_in_place_reads_its_wal_after_a_pause);
    tcase_add_test(tests, a_crash_outside_a_pause_delays_no_restart);
    tcase_add_loop_test(tests, data_of_a_standby_gives_up_the_key, 0, 2);
    tcase_add_test(tests, a_whole_record_counts_before_it_is_replayed);
    tcase_add_test(tests, a_demoted_clusters_leader_is_not_compared_with_its_standbys);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
