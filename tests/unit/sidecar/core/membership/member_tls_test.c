/* E6: the scheme of etcd's peer URLs, and the turns in changing it. */
#include <check.h>

#include "tests/unit/support/member_views.h"
#include "tests/unit/support/suite.h"

static bool uses_tls(struct member_view view, size_t at)
{
    view.tls.negotiates = true;
    member_tls_set_schemes(&view);
    return member_url_is_secure(view.peers[at].peer_url);
}

START_TEST(a_new_cluster_uses_tls_only_if_configured)
{
    struct member_view view = empty_view(FOUNDER);
    ck_assert(uses_tls(view, FOUNDER));
    member_tls_set_schemes(&view);
    ck_assert_str_eq(view.peers[FOUNDER].peer_url, "http://n1:2380");
}
END_TEST

START_TEST(a_newcomer_follows_the_member_list)
{
    struct member_view view = empty_view(WITNESS);
    struct member_listed *first = list_member(&view, FOUNDER, true, false);
    list_member(&view, STANDBY, true, false);
    ck_assert(!uses_tls(view, WITNESS));
    member_url_set_scheme(first->peer_url, true);
    ck_assert(uses_tls(view, WITNESS) && uses_tls(view, FOUNDER) && !uses_tls(view, STANDBY));
    list_member(&view, WITNESS, false, true); /* added before the first member switched */
    ck_assert(!uses_tls(view, WITNESS));
}
END_TEST

START_TEST(without_a_quorum_the_data_decides)
{
    struct member_view view = formed_view(STANDBY);
    ck_assert(!uses_tls(view, STANDBY));
    view.list.current = false;
    ck_assert(uses_tls(view, STANDBY));
    view.tls.data_plain = true;
    ck_assert(!uses_tls(view, STANDBY));
    view.tls.established = view.list.current = true;
    ck_assert(uses_tls(view, STANDBY));
}
END_TEST

/* Per member: 0 plaintext, 1 peer URL changed, 2 restarted. */
static struct member_view switching_view(size_t self, const int progress[N])
{
    struct member_view view = formed_view(self);
    view.me.leader = 0xa0 + (self + 1) % N;
    view.tls = (struct member_tls){ .negotiates = true,
                                    .may_switch = true,
                                    .listens = progress[self] == 2 ? MEMBER_LISTENS_TLS
                                                                   : MEMBER_LISTENS_BOTH };
    for (size_t at = 0; at < N; at++) {
        member_url_set_scheme(view.list.members[at].peer_url, progress[at] > 0);
        view.peers[at].status.plaintext = progress[at] < 2;
    }
    member_tls_set_schemes(&view);
    ck_assert(member_tls_accepts_plaintext(&view) == (progress[self] < 2));
    return view;
}

/* Any state can follow a crash, or a replacement of members. */
START_TEST(from_every_state_exactly_one_member_moves)
{
    for (int code = 0; code < 27; code++) {
        const int progress[N] = { code % 3, code / 3 % 3, code / 9 };
        int moving = 0;
        for (size_t self = 0; self < N; self++) {
            struct member_view view = switching_view(self, progress);
            enum member_action action = member_decide(&view).action;
            ck_assert(member_tls_is_complete(&view) == (code == 26));
            if (action == MEMBER_WAIT)
                continue;
            moving++;
            ck_assert_int_eq(action, progress[self] == 0 ? MEMBER_SECURE : MEMBER_END);
            view.peers[(self + 1) % N].status.voter = false;
            ck_assert_int_eq(member_decide(&view).action, MEMBER_WAIT);
            view.peers[(self + 1) % N].status.voter = true;
            view.peers[(self + 2) % N].answered = false;
            ck_assert_int_eq(member_decide(&view).action, MEMBER_WAIT);
        }
        ck_assert_int_eq(moving, code != 26);
    }
}
END_TEST

START_TEST(the_raft_leader_hands_over_first_and_is_not_moved_back)
{
    for (int progress = 0; progress < 2; progress++) {
        struct member_view view = switching_view(WITNESS, (const int[N]){ 2, 2, progress });
        view.me.leader = view.me.id;
        ck_assert_int_eq(member_decide(&view).action, MEMBER_MOVE);
        ck_assert_uint_eq(member_decide(&view).target, view.list.members[STANDBY].id);

        view = switching_view(STANDBY, (const int[N]){ 2, 2, progress });
        view.me.leader = view.me.id;
        view.we_lead_postgres = true;
        expect(&view, "calm", MEMBER_WAIT);
        view.peers[WITNESS].status.plaintext = false;
        expect(&view, "move", MEMBER_MOVE);
    }
}
END_TEST

START_TEST(nothing_moves_unasked_or_unprepared)
{
    const struct member_view ready = switching_view(FOUNDER, (const int[N]){ 0 });
    struct member_view view = ready;
    expect(&view, "tls-url", MEMBER_SECURE);
    view.tls.may_switch = false;
    expect(&view, "calm", MEMBER_WAIT);
    view = ready;
    view.tls.listens = MEMBER_LISTENS_PLAIN;
    expect(&view, "calm", MEMBER_WAIT);
    view = ready;
    view.list.current = false;
    expect(&view, "calm", MEMBER_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("member_tls");
    TCase *tcase = tcase_create("member_tls");
    tcase_add_test(tcase, a_new_cluster_uses_tls_only_if_configured);
    tcase_add_test(tcase, a_newcomer_follows_the_member_list);
    tcase_add_test(tcase, without_a_quorum_the_data_decides);
    tcase_add_test(tcase, from_every_state_exactly_one_member_moves);
    tcase_add_test(tcase, nothing_moves_unasked_or_unprepared);
    tcase_add_test(tcase, the_raft_leader_hands_over_first_and_is_not_moved_back);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
