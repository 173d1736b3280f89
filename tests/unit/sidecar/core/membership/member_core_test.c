/* The decision about the pod's etcd member (E1 to E3). */
#include "sidecar/core/membership/member_core.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/member_views.h"
#include "tests/unit/support/suite.h"

/* --- E1 --- */

/* E1: the founder, alone, after every configured member's sidecar has said that it has nothing. */
START_TEST(founder_founds)
{
    struct member_view view = empty_view(FOUNDER);
    expect(&view, "found", MEMBER_BOOTSTRAP);
}
END_TEST

/* Without a choice of TLS, only a new cluster is refused: any trace of one leaves the decision as it is. */
START_TEST(undecided_tls_forbids_only_founding)
{
    struct member_view view = empty_view(FOUNDER);
    view.tls.undecided = true;
    expect(&view, "found", MEMBER_WAIT);
    ck_assert(member_decide(&view).is_warning);
    for (unsigned bits = 1; bits < 1U << (3 * N); bits++) {
        view = empty_view(bits % N);
        for (size_t at = 0; at < N; at++) {
            view.peers[at].status.data = (bits >> (3 * at) & 1U) != 0;
            view.peers[at].status.pgdata = (bits >> (3 * at) & 2U) != 0;
            view.peers[at].status.marker = (bits >> (3 * at) & 4U) != 0;
        }
        const struct member_decision before = member_decide(&view);
        view.tls.undecided = true;
        expect(&view, before.rule, before.action);
    }
}
END_TEST

/* E1: any trace anywhere, or any silence, and nobody founds. All combinations of answered, data,
 * PGDATA and mark on the three. */
START_TEST(any_trace_forbids_founding)
{
    for (unsigned bits = 1; bits < 1U << (4 * N); bits++) {
        struct member_view view = empty_view(FOUNDER);
        bool own_silence = false;
        for (size_t at = 0; at < N; at++) {
            unsigned four = bits >> (4 * at) & 15U;
            view.peers[at].answered = at == FOUNDER || (four & 1) == 0;
            own_silence = own_silence || (at == FOUNDER && (four & 1) != 0);
            view.peers[at].status.data = (four & 2) != 0;
            view.peers[at].status.pgdata = (four & 4) != 0;
            view.peers[at].status.marker = (four & 8) != 0;
        }
        if (bits == 1 && own_silence)
            continue; /* we do not ask ourselves */
        ck_assert_int_ne(member_decide(&view).action, MEMBER_BOOTSTRAP);
    }
}
END_TEST

/* E1: a founder that was killed before it had a leader founds again, once all the others have said that they
 * have nothing; with any trace its data count. */
START_TEST(half_founded)
{
    struct member_view view = empty_view(FOUNDER);
    view.peers[FOUNDER].status.data = true;
    expect(&view, "half-founded", MEMBER_SET_ASIDE);
    view.peers[WITNESS].answered = false;
    expect(&view, "half-founded", MEMBER_WAIT);
    ck_assert_str_eq(member_decide(&view).reason, "waiting for w's sidecar at http://w:8008");
    for (unsigned trace = 0; trace < 5; trace++) {
        view = empty_view(FOUNDER);
        view.peers[FOUNDER].status.data = true;
        view.peers[FOUNDER].status.marker = trace == 0;
        view.peers[FOUNDER].status.pgdata = trace == 1;
        view.peers[STANDBY].status.marker = trace == 2;
        view.peers[STANDBY].status.pgdata = trace == 3;
        view.peers[STANDBY].status.data = trace == 4;
        expect(&view, "restart", MEMBER_START);
    }
}
END_TEST

/* E1: nobody but the first configured member ever founds. */
START_TEST(only_the_first_founds)
{
    struct member_view standby = empty_view(STANDBY);
    struct member_view witness = empty_view(WITNESS);
    expect(&standby, "ask", MEMBER_WAIT);
    expect(&witness, "ask", MEMBER_WAIT);
}
END_TEST

/* E1: formation waits for all three, and says so. */
START_TEST(formation_says_for_whom_it_waits)
{
    struct member_view view = empty_view(FOUNDER);
    view.peers[STANDBY].answered = false;
    struct member_decision decision = member_decide(&view);
    ck_assert_str_eq(decision.rule, "formation");
    ck_assert(decision.is_warning);
    ck_assert_str_eq(decision.reason, "waiting for n2's sidecar at http://n2:8008");
    view.peers[WITNESS].answered = false;
    decision = member_decide(&view);
    ck_assert_str_eq(decision.reason,
                     "waiting for n2's sidecar at http://n2:8008 and w's at http://w:8008");
}
END_TEST

/* E1: not before the own disk was looked at, nor before etcd was found. */
START_TEST(nothing_before_the_disk_is_known)
{
    struct member_view view = empty_view(FOUNDER);
    view.disk_known = false;
    expect(&view, "disk", MEMBER_WAIT);
    view.disk_known = true;
    view.guard.program_known = false;
    expect(&view, "program", MEMBER_WAIT);
    view.guard.connected = false;
    expect(&view, "guard-away", MEMBER_WAIT);
}
END_TEST

/* E1: everybody asks to join, the founder only where there is or was a cluster. */
START_TEST(who_asks_to_join)
{
    struct member_view founder = empty_view(FOUNDER);
    struct member_view standby = empty_view(STANDBY);
    ck_assert(!member_wants_to_join(&founder));
    ck_assert(member_wants_to_join(&standby));
    founder.peers[WITNESS].status.data = true;
    ck_assert(member_wants_to_join(&founder));
    founder.peers[WITNESS].status.data = false;
    founder.peers[FOUNDER].status.marker = true;
    ck_assert(member_wants_to_join(&founder));
    standby.peers[STANDBY].status.data = true;
    ck_assert(!member_wants_to_join(&standby));
}
END_TEST

/* E1: the founder lets the others in as learners, in their order, as many as etcd takes. */
START_TEST(founder_adds_learners)
{
    struct member_view view = empty_view(FOUNDER);
    list_member(&view, FOUNDER, true, false);
    runs(&view, FOUNDER, true);
    view.guard.alive = view.guard.running = view.markers_complete = true;
    view.me =
        (struct member_self){ .answers = true, .id = 0xa0, .cluster_id = CLUSTER, .leader = 0xa0 };
    expect(&view, "add", MEMBER_ADD);
    ck_assert_uint_eq(member_decide(&view).peer, STANDBY);
    list_member(&view, STANDBY, false, true);
    expect(&view, "calm", MEMBER_WAIT); /* one learner at a time */
    view.max_learners = 2;
    expect(&view, "add", MEMBER_ADD);
    ck_assert_uint_eq(member_decide(&view).peer, WITNESS);
}
END_TEST

/* E1: a learner starts once a quorum lists it as never started; its mark must not name a former
 * member then. */
START_TEST(learner_joins)
{
    struct member_view view = empty_view(STANDBY);
    runs(&view, FOUNDER, true);
    list_member(&view, FOUNDER, true, false);
    expect(&view, "ask", MEMBER_WAIT);
    list_member(&view, STANDBY, false, true);
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->marker = view.markers_complete = true;
    us->cluster_id = CLUSTER;
    expect(&view, "join", MEMBER_JOIN);
    us->member_id = 0x99;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    us->member_id = 0;
    view.peers[FOUNDER].status.generation = 1;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
}
END_TEST

/* E1: without a quorum's word nobody joins. */
START_TEST(stale_list_lets_nobody_in)
{
    struct member_view view = empty_view(STANDBY);
    runs(&view, FOUNDER, true);
    list_member(&view, FOUNDER, true, false);
    list_member(&view, STANDBY, false, true);
    view.list.current = false;
    expect(&view, "ask", MEMBER_WAIT);
}
END_TEST

/* E1: a join that fails again and again is begun anew with another entry. */
START_TEST(failed_joins_are_added_anew)
{
    struct member_view view = empty_view(STANDBY);
    runs(&view, FOUNDER, true);
    list_member(&view, FOUNDER, true, false);
    list_member(&view, STANDBY, false, true);
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->marker = view.markers_complete = true;
    us->cluster_id = CLUSTER;
    us->tries = MEMBER_TRIES;
    view.tried_id = 0xa0 + STANDBY;
    expect(&view, "join", MEMBER_WAIT);
    view.tried_id = 0x77; /* it was another entry */
    expect(&view, "join", MEMBER_JOIN);

    struct member_view leader = formed_view(FOUNDER);
    leader.list.n = 1;
    list_member(&leader, STANDBY, false, true);
    lose(&leader, STANDBY);
    leader.peers[STANDBY].status.tries = MEMBER_TRIES - 1;
    expect(&leader, "calm", MEMBER_WAIT);
    leader.peers[STANDBY].status.tries = MEMBER_TRIES;
    expect(&leader, "again", MEMBER_REMOVE);
    ck_assert_uint_eq(member_decide(&leader).target, 0xa0 + STANDBY);
}
END_TEST

/* E1, E3: a started learner whose etcd runs is promoted by the sidecar beside the raft leader. */
START_TEST(learner_is_promoted)
{
    struct member_view view = formed_view(FOUNDER);
    view.list.members[WITNESS].learner = true;
    view.peers[WITNESS].status.voter = false;
    expect(&view, "promote", MEMBER_PROMOTE);
    ck_assert_uint_eq(member_decide(&view).target, 0xa0 + WITNESS);
    view.peers[WITNESS].status.running = false;
    expect(&view, "calm", MEMBER_WAIT);
    view.peers[WITNESS].status.running = true;
    view.me.leader = 0xa0 + STANDBY; /* not ours to do */
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

/* E1: the mark is written on every volume, and never over that of another cluster. */
START_TEST(mark_is_written)
{
    struct member_view view = formed_view(STANDBY);
    view.markers_complete = false;
    expect(&view, "remember", MEMBER_WRITE_MARKER);
    view.markers_complete = true;
    view.peers[STANDBY].status.member_id = 0;
    expect(&view, "remember", MEMBER_WRITE_MARKER);
    view.peers[STANDBY].status.cluster_id = 0xdead;
    expect(&view, "remember", MEMBER_WAIT);
    ck_assert(member_decide(&view).is_warning);
}
END_TEST

/* E1: an etcd that never had a leader has nothing to remember: what was founded half is founded again. */
START_TEST(no_mark_without_a_quorum)
{
    struct member_view view = formed_view(STANDBY);
    view.markers_complete = false;
    view.list.current = false;
    expect(&view, "calm", MEMBER_WAIT);
    view.list.current = true;
    view.me.leader = 0;
    expect(&view, "no-quorum", MEMBER_WAIT);
}
END_TEST

/* E4: members of one quorum have one generation, or they would wait for each other after a full restart;
 * that of a quorum beside ours is not taken over. */
START_TEST(one_generation)
{
    struct member_view view = formed_view(STANDBY);
    view.peers[WITNESS].status.generation = 1;
    view.peers[WITNESS].status.leader = 0xa0 + WITNESS;
    expect(&view, "beside", MEMBER_WAIT);
    ck_assert(member_decide(&view).is_warning);
    ck_assert_int_eq(member_generation(&view), 0);
    view.peers[WITNESS].status.leader = view.me.leader;
    expect(&view, "remember", MEMBER_WRITE_MARKER);
    ck_assert_int_eq(member_generation(&view), 1);
    view.peers[WITNESS].answered = false;
    expect(&view, "calm", MEMBER_WAIT);
    view.peers[STANDBY].status.generation =
        2; /* written before we were let in, of another quorum */
    view.peers[STANDBY].status.member_id = 0;
    ck_assert_int_eq(member_generation(&view), 0);
}
END_TEST

/* --- E2 --- */

/* E2: with its data a member starts, whoever answers. */
START_TEST(data_start)
{
    for (unsigned bits = 0; bits < 8; bits++) {
        struct member_view view = empty_view(STANDBY);
        view.peers[STANDBY].status.data = true;
        view.peers[FOUNDER].answered = (bits & 1) != 0;
        view.peers[WITNESS].answered = (bits & 2) != 0;
        view.peers[WITNESS].status.data = (bits & 4) != 0;
        expect(&view, "restart", MEMBER_START);
        view.awaits_peers = true; /* … or might still */
        expect(&view, "restart", MEMBER_WAIT);
    }
}
END_TEST

/* An etcd that ends again and again is started slower, and a person is told. */
START_TEST(pause_after_failures)
{
    struct member_view view = empty_view(STANDBY);
    view.peers[STANDBY].status.data = true;
    view.guard.failures = 1;
    view.guard.start_at = mono_add(view.now, 1);
    expect(&view, "pause", MEMBER_WAIT);
    ck_assert(!member_decide(&view).is_warning);
    view.guard.failures = 3;
    ck_assert(member_decide(&view).is_warning);
    view.now = view.guard.start_at;
    expect(&view, "restart", MEMBER_START);
}
END_TEST

/* E3: data of a member that a quorum has removed can never come back: set aside, not deleted. */
START_TEST(removed_data_are_set_aside)
{
    struct member_view view = empty_view(STANDBY);
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->data = us->marker = true;
    us->cluster_id = CLUSTER;
    us->member_id = 0x99;
    list_member(&view, FOUNDER, true, false);
    expect(&view, "removed", MEMBER_SET_ASIDE);
    view.list.current = false; /* no quorum has said so */
    expect(&view, "restart", MEMBER_START);
    view.list.current = true;
    view.list.cluster_id = 0xdead; /* another cluster's quorum: a person must say which counts */
    expect(&view, "other-cluster", MEMBER_WAIT);
    view.list.cluster_id = CLUSTER;
    us->member_id = 0; /* whose they are is not known */
    expect(&view, "restart", MEMBER_START);
    us->member_id = 0xa0;
    view.guard.clean_exits = 1;
    expect(&view, "restart", MEMBER_START);
    view.guard.clean_exits = 2; /* etcd itself exited with status 0 */
    expect(&view, "removed", MEMBER_SET_ASIDE);
}
END_TEST

/* --- E3 --- */

/* E3: data with which etcd ends again and again are given up only while all the others are well, and are of
 * the same cluster; every way to miss that is tried. */
START_TEST(spoilt_data_are_set_aside)
{
    struct member_view view = formed_view(STANDBY);
    view.guard.alive = view.guard.running = false;
    view.me = (struct member_self){ .answers = false };
    view.guard.failures = view.guard.data_failures = MEMBER_DATA_FAILURES_MAX;
    view.guard.start_at = mono_add(view.now, 1);
    expect(&view, "spoilt", MEMBER_SET_ASIDE);

    struct member_view changed = view;
    changed.guard.data_failures--;
    expect(&changed, "pause", MEMBER_WAIT);
    changed = view;
    changed.list.current = false;
    expect(&changed, "pause", MEMBER_WAIT);
    changed = view;
    changed.list.cluster_id = 0xdead;
    expect(&changed, "pause", MEMBER_WAIT);
    changed = view;
    changed.peers[WITNESS].answered = false;
    expect(&changed, "pause", MEMBER_WAIT);
    changed = view;
    changed.peers[FOUNDER].status.voter = false;
    expect(&changed, "pause", MEMBER_WAIT);
}
END_TEST

/* With one or two voters nobody else is known to have the data, however fresh the last list is. */
START_TEST(data_that_the_quorum_needs_are_kept)
{
    for (size_t n = 1; n <= 2; n++) {
        struct member_view view = formed_view(FOUNDER);
        view.n = view.list.n = n;
        view.guard.alive = view.guard.running = false;
        view.me = (struct member_self){ .answers = false };
        view.guard.failures = view.guard.data_failures = view.guard.clean_exits =
            MEMBER_DATA_FAILURES_MAX;
        view.guard.start_at = mono_add(view.now, 1);
        expect(&view, "pause", MEMBER_WAIT);
    }
}
END_TEST

/* E3: replaced only if nobody has heard the old one for 10 s and a quorum remains; every way to miss
 * that is tried. */
START_TEST(replacement)
{
    struct member_view view = formed_view(FOUNDER);
    lose(&view, WITNESS);
    expect(&view, "replace-waits", MEMBER_WAIT); /* nobody has said when */
    unheard(&view, FOUNDER, WITNESS, MEMBER_SILENCE_MS);
    expect(&view, "replace-waits", MEMBER_WAIT); /* the standby has not */
    unheard(&view, STANDBY, WITNESS, MEMBER_SILENCE_MS - 1);
    expect(&view, "replace-waits", MEMBER_WAIT); /* it did hear it */
    view.peers[STANDBY].status.contacts[0].ago_ms++;
    expect(&view, "replace", MEMBER_REMOVE);
    ck_assert_uint_eq(member_decide(&view).target, 0xa0 + WITNESS);

    struct member_view changed = view;
    changed.peers[STANDBY].answered = false;
    expect(&changed, "replace-waits", MEMBER_WAIT);
    changed = view;
    changed.peers[STANDBY].status.voter = false;
    expect(&changed, "replace-waits", MEMBER_WAIT);
    changed = view;
    changed.peers[FOUNDER].status.contacts[0].ago_ms = 0;
    expect(&changed, "replace-waits", MEMBER_WAIT);
    changed = view;
    changed.list.current = false;
    expect(&changed, "calm", MEMBER_WAIT);
    changed = view;
    changed.me.leader = 0xa0 + STANDBY;
    expect(&changed, "calm", MEMBER_WAIT);
    changed = view;
    changed.peers[WITNESS].answered = false;
    expect(&changed, "calm", MEMBER_WAIT);
}
END_TEST

/* E3: of two who lost their data none waits for the other's word. */
START_TEST(two_came_back_empty)
{
    struct member_view view = formed_view(FOUNDER);
    for (size_t at = STANDBY; at < N; at++) {
        view.list.members[at].learner = true;
        lose(&view, at);
        unheard(&view, FOUNDER, at, MEMBER_SILENCE_MS);
    }
    expect(&view, "replace", MEMBER_REMOVE);
    view.peers[WITNESS].answered = false; /* it may hear the old one */
    expect(&view, "replace-waits", MEMBER_WAIT);
}
END_TEST

/* E3: never on mere absence: who does not ask, or has data, is not replaced. */
START_TEST(absence_removes_nobody)
{
    struct member_view view = formed_view(FOUNDER);
    lose(&view, WITNESS);
    unheard(&view, FOUNDER, WITNESS, 1000000);
    unheard(&view, STANDBY, WITNESS, 1000000);
    expect(&view, "replace", MEMBER_REMOVE);
    view.peers[WITNESS].status.wants_to_join = false;
    expect(&view, "calm", MEMBER_WAIT);
    view.peers[WITNESS].status.wants_to_join = true;
    view.peers[WITNESS].status.data = true;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

/* E3: a volume of another cluster is not let in. */
START_TEST(foreign_volume_stays_out)
{
    struct member_view view = formed_view(FOUNDER);
    lose(&view, WITNESS);
    view.peers[WITNESS].status.cluster_id = 0xdead;
    unheard(&view, FOUNDER, WITNESS, 1000000);
    unheard(&view, STANDBY, WITNESS, 1000000);
    expect(&view, "calm", MEMBER_WAIT);
    view.list.n = 2;
    expect(&view, "calm", MEMBER_WAIT);

    struct member_view newcomer = empty_view(WITNESS);
    newcomer.peers[WITNESS].status.cluster_id = 0xdead;
    newcomer.peers[WITNESS].status.marker = true;
    list_member(&newcomer, FOUNDER, true, false);
    expect(&newcomer, "other-cluster", MEMBER_WAIT);
    ck_assert(member_decide(&newcomer).is_warning);
}
END_TEST

/* The configuration moved us: only a voter changes its URL (etcd 3.5 forgets that a learner is one). */
START_TEST(url_is_updated)
{
    struct member_view view = formed_view(STANDBY);
    set_url(view.list.members[STANDBY].peer_url, "elsewhere");
    expect(&view, "url", MEMBER_UPDATE);
    view.list.members[STANDBY].learner = true;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

/* The node stops: nothing is begun. */
START_TEST(stopping)
{
    struct member_view view = empty_view(FOUNDER);
    view.stopping = true;
    expect(&view, "stopping", MEMBER_WAIT);
    ck_assert(!member_wants_to_join(&view));
}
END_TEST

/* etcd runs but does not answer: a person is told after 10 s. */
START_TEST(silent)
{
    struct member_view view = formed_view(STANDBY);
    view.me.answers = false;
    view.me.silent_since = mono_add(view.now, -9999);
    ck_assert(!member_decide(&view).is_warning);
    view.me.silent_since = mono_add(view.now, -10000);
    ck_assert(member_decide(&view).is_warning);
}
END_TEST

START_TEST(an_earlier_series_is_blamed_only_if_it_keeps_exiting)
{
    char message[LIMIT_REASON];
    struct member_view view = empty_view(WITNESS);
    view.guard.series = member_series_parse("3.5.37");
    view.peers[FOUNDER].series = member_series_parse("3.6.4");
    view.guard.failures = 1;
    ck_assert(!member_series_explain(&view, message));
    view.guard.failures = 2;
    ck_assert(member_series_explain(&view, message));
    view.peers[FOUNDER].series = member_series_parse("3.5.40");
    ck_assert(!member_series_explain(&view, message));
    view.me.answers = view.peers[STANDBY].status.too_old = true;
    ck_assert(member_series_explain(&view, message));
    view.me.leader = 1;
    ck_assert(!member_series_explain(&view, message));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("member_core");
    TCase *tcase = tcase_create("rules");
    const TTest *const tests[] = { founder_founds,
                                   undecided_tls_forbids_only_founding,
                                   any_trace_forbids_founding,
                                   half_founded,
                                   only_the_first_founds,
                                   formation_says_for_whom_it_waits,
                                   nothing_before_the_disk_is_known,
                                   who_asks_to_join,
                                   founder_adds_learners,
                                   learner_joins,
                                   stale_list_lets_nobody_in,
                                   failed_joins_are_added_anew,
                                   learner_is_promoted,
                                   mark_is_written,
                                   no_mark_without_a_quorum,
                                   one_generation,
                                   data_start,
                                   pause_after_failures,
                                   removed_data_are_set_aside,
                                   spoilt_data_are_set_aside,
                                   replacement,
                                   two_came_back_empty,
                                   data_that_the_quorum_needs_are_kept,
                                   absence_removes_nobody,
                                   foreign_volume_stays_out,
                                   url_is_updated,
                                   stopping,
                                   silent };
    for (size_t at = 0; at < sizeof(tests) / sizeof(tests[0]); at++)
        tcase_add_test(tcase, tests[at]);
    tcase_add_test(tcase, an_earlier_series_is_blamed_only_if_it_keeps_exiting);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
