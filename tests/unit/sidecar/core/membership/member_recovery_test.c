/* The decision about the pod's etcd member where no quorum is left (E4). */
#include "sidecar/core/membership/member_core.h"

#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "tests/unit/support/member_views.h"
#include "tests/unit/support/suite.h"

/* E4: no quorum: nothing is done, whatever else is the case; a person is told after a while. */
START_TEST(no_quorum_does_nothing)
{
    for (unsigned bits = 0; bits < 16; bits++) {
        struct member_view view = formed_view(FOUNDER);
        view.me.leader = 0;
        view.me.leaderless_since = mono_add(view.now, (bits & 1) != 0 ? -MEMBER_LOST_MS : -1);
        view.list.current = (bits & 2) != 0;
        view.me.no_space = (bits & 4) != 0;
        if ((bits & 8) != 0)
            lose(&view, WITNESS);
        expect(&view, "no-quorum", MEMBER_WAIT);
        ck_assert_int_eq(member_decide(&view).is_warning, (bits & 1) != 0);
    }
}
END_TEST

/* E4: PGDATA, or the mark of a cluster, without etcd data anywhere: nothing is guessed. */
START_TEST(pgdata_without_etcd)
{
    for (size_t at = 0; at < N; at++)
        for (size_t self = 0; self < N; self++) {
            struct member_view view = empty_view(self);
            view.peers[at].status.pgdata = true;
            expect(&view, "nothing-left", MEMBER_WAIT);
            view.peers[at].status.pgdata = false;
            view.peers[at].status.marker = true;
            expect(&view, "nothing-left", MEMBER_WAIT);
            ck_assert(member_decide(&view).is_warning);
        }
}
END_TEST

/* E4: the person's order: end, then start as the only member, and the mark counts it. */
START_TEST(recovery_with_data)
{
    struct member_view view = formed_view(STANDBY);
    view.me.leader = 0;
    view.list.current = false;
    view.request = MEMBER_REQUEST_REBUILD;
    view.just_started = true; /* a living quorum may not have been heard yet */
    expect(&view, "recover", MEMBER_WAIT);
    view.just_started = false;
    expect(&view, "recover", MEMBER_END);
    view.guard.alive = view.guard.running = false;
    view.new_generation = 7;
    expect(&view, "recover", MEMBER_RECORD_REQUEST); /* before anything can come of it */
    view.peers[STANDBY].status.requested = 7;
    expect(&view, "recover", MEMBER_FORCE);
    view.awaits_peers = true; /* others may have the same order */
    expect(&view, "recover", MEMBER_WAIT);
    view = formed_view(STANDBY);
    view.peers[STANDBY].status.requested = 7;
    expect(&view, "remember", MEMBER_WRITE_MARKER);
    ck_assert_int_eq(member_marker(&view, MEMBER_WRITE_MARKER).generation,
                     0); /* etcd began as before */
    view.list.n = 0;
    list_member(&view, STANDBY, true, false);
    view.me.leader = view.me.id;
    ck_assert_int_eq(member_marker(&view, MEMBER_WRITE_MARKER).generation, 7);
}
END_TEST

/* E4: without data anywhere the order founds anew; the marks name the former cluster no more. */
START_TEST(recovery_without_data)
{
    struct member_view view = empty_view(STANDBY);
    view.request = MEMBER_REQUEST_REBUILD;
    view.markers_complete = view.peers[STANDBY].status.marker = true;
    view.peers[STANDBY].status.cluster_id = CLUSTER;
    expect(&view, "recover", MEMBER_RECORD_REQUEST);
    view.peers[STANDBY].status.cluster_id = 0;
    expect(&view, "recover", MEMBER_BOOTSTRAP);
}
END_TEST

/* E4: a node that was made a quorum of its own comes back while the others vote in the former one, which may have
 * removed it: started, it would end theirs. From then on only a person starts it. */
START_TEST(disputed_data_are_not_started)
{
    struct member_view view = formed_view(STANDBY);
    view.guard.alive = view.guard.running = false;
    view.me = (struct member_self){ .answers = false };
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->generation = 7;
    us->member_id = 0x99;
    expect(&view, "disputed", MEMBER_RECORD_REQUEST);
    struct member_marker mark = member_marker(&view, MEMBER_RECORD_REQUEST);
    ck_assert_int_eq(mark.generation, 0); /* the others must not take theirs for older */
    ck_assert_int_eq(mark.requested, 7);
    ck_assert_uint_eq(mark.member_id, 0x99);
    us->generation = mark.generation;
    us->requested = mark.requested;
    expect(&view, "disputed", MEMBER_WAIT);
    ck_assert(member_decide(&view).is_warning);
    view.peers[FOUNDER].status.voter = view.peers[WITNESS].status.voter = view.list.current = false;
    expect(&view, "disputed", MEMBER_WAIT);
    ck_assert(member_decide(&view).is_warning);
    view.peers[WITNESS].status.voter = true; /* of one that was made since */
    view.peers[WITNESS].status.generation = 8;
    expect(&view, "superseded", MEMBER_SET_ASIDE);
}
END_TEST

/* E4: … nor before the network had the time to come up and the others to say so. An ordinary member waits for
 * nobody. */
START_TEST(a_late_network_is_waited_for)
{
    struct member_view view = empty_view(STANDBY);
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->data = us->marker = view.just_started = true;
    view.peers[FOUNDER].answered = view.peers[WITNESS].answered = false;
    expect(&view, "restart", MEMBER_START);
    us->generation = 7;
    expect(&view, "restart", MEMBER_WAIT);
    view.just_started = false;
    expect(&view, "restart", MEMBER_START);
    view.just_started = view.peers[WITNESS].answered = true;
    expect(&view, "restart", MEMBER_START);
}
END_TEST

/* E4: the order to join never founds nor forces, whatever is seen of the others at each step. */
START_TEST(recovery_into_the_others)
{
    for (unsigned bits = 0; bits < 4; bits++) {
        struct member_view view = formed_view(STANDBY);
        view.me.leader = 0;
        view.list.current = (bits & 1) != 0;
        view.peers[FOUNDER].answered = view.peers[WITNESS].answered = (bits & 2) != 0;
        view.request = MEMBER_REQUEST_JOIN;
        expect(&view, "recover", MEMBER_END);
        view.guard.running = false;
        expect(&view, "recover", MEMBER_WAIT);
        view.guard.alive = false;
        expect(&view, "recover", MEMBER_SET_ASIDE);
        view.peers[STANDBY].status.data = false;
        expect(&view, "recover", MEMBER_REMOVE_MARKER);
        view.peers[STANDBY].status = (struct member_peer_status){ .wants_to_join = true };
        ck_assert_int_eq(member_decide(&view).action, MEMBER_WAIT);
        ck_assert_str_ne(member_decide(&view).rule, "recover");
    }
}
END_TEST

/* E4: what is of before a quorum was made anew is never started beside it. */
START_TEST(superseded_data_are_set_aside)
{
    struct member_view view = empty_view(WITNESS);
    view.peers[WITNESS].status.data = true;
    view.peers[STANDBY].status.generation = 1;
    view.peers[STANDBY].status.data = true;
    expect(&view, "superseded", MEMBER_WAIT);
    view.peers[STANDBY].status.voter = true;
    expect(&view, "superseded", MEMBER_SET_ASIDE);
    view.peers[STANDBY].answered = false;
    expect(&view, "restart", MEMBER_START);
    view.peers[STANDBY].answered = true;
    view.peers[WITNESS].status.generation = 1;
    expect(&view, "restart", MEMBER_START);
}
END_TEST

/* E4: … but a mark whose etcd data are lost is no newer quorum: what is of before is all that there is. Who
 * has it is let in, and takes over the generation of those who let it in. */
START_TEST(a_mark_alone_is_no_quorum)
{
    struct member_view view = formed_view(WITNESS);
    view.guard.alive = view.guard.running = view.list.current = false;
    view.me = (struct member_self){ .answers = false };
    lose(&view, STANDBY);
    view.peers[STANDBY].status.marker = true;
    view.peers[STANDBY].status.generation = 7;
    view.peers[FOUNDER].status.running = view.peers[FOUNDER].status.voter = false;
    expect(&view, "restart", MEMBER_START);
    view.peers[STANDBY].status.data = true;
    expect(&view, "superseded", MEMBER_WAIT);

    view = empty_view(STANDBY);
    runs(&view, FOUNDER, true);
    runs(&view, WITNESS, true);
    list_member(&view, FOUNDER, true, false);
    list_member(&view, WITNESS, true, false);
    list_member(&view, STANDBY, false, true);
    struct member_peer_status *us = &view.peers[STANDBY].status;
    us->marker = view.markers_complete = true;
    us->cluster_id = CLUSTER;
    us->generation = 7;
    expect(&view, "join", MEMBER_WRITE_JOIN_MARKER);
    us->generation = member_marker(&view, MEMBER_WRITE_JOIN_MARKER).generation;
    ck_assert_int_eq(us->generation, 0);
    expect(&view, "join", MEMBER_JOIN);
}
END_TEST

/* E4: … and not left running either, where it began before the others answered: without a quorum of its
 * own, whether it answers or not. */
START_TEST(outlived_etcd_is_ended)
{
    struct member_view view = formed_view(WITNESS);
    view.list.current = false;
    view.me.leader = 0;
    view.me.leaderless_since = view.me.silent_since = mono_add(view.now, -MEMBER_LOST_MS);
    expect(&view, "no-quorum", MEMBER_WAIT);
    view.peers[STANDBY].status.generation = 1;
    expect(&view, "outlived", MEMBER_END);
    view.me.answers = false;
    expect(&view, "outlived", MEMBER_END);
    view.me.silent_since.ms++;
    expect(&view, "silent", MEMBER_WAIT);
    view.me.answers = true;
    view.peers[STANDBY].status.voter = false;
    expect(&view, "no-quorum", MEMBER_WAIT);
    view.peers[STANDBY].status.voter = true;
    view.me.leader = 0xa0 + FOUNDER;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

/* E4: a quorum that was founded with nothing in it is another cluster: the mark of the former one goes, too. */
START_TEST(superseded_cluster_is_forgotten)
{
    struct member_view view = empty_view(WITNESS);
    runs(&view, STANDBY, true);
    view.peers[STANDBY].status.generation = 1;
    view.peers[WITNESS].status.marker = view.markers_complete = true;
    view.peers[WITNESS].status.cluster_id = 0xdead;
    list_member(&view, STANDBY, true, false);
    expect(&view, "superseded", MEMBER_REMOVE_MARKER);
    view.peers[WITNESS].status.cluster_id = CLUSTER;
    expect(&view, "ask", MEMBER_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("member_recovery");
    TCase *tcase = tcase_create("rules");
    const TTest *const tests[] = { no_quorum_does_nothing,
                                   pgdata_without_etcd,
                                   recovery_with_data,
                                   recovery_without_data,
                                   disputed_data_are_not_started,
                                   a_late_network_is_waited_for,
                                   recovery_into_the_others,
                                   superseded_data_are_set_aside,
                                   a_mark_alone_is_no_quorum,
                                   outlived_etcd_is_ended,
                                   superseded_cluster_is_forgotten };
    for (size_t at = 0; at < sizeof(tests) / sizeof(tests[0]); at++)
        tcase_add_test(tcase, tests[at]);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
