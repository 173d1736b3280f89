#include "sidecar/observe/peers.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/etcd_server.h"
#include "../../support/rest_stub.h"
#include "base/clock.h"
#include "http/http.h"
#include "sidecar/observe/peer_answer.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct loop *loop;
static struct http *http;
static struct peers *peers;
static struct dcs_view view; /* too large for some stacks */
static struct rest_stub stubs[3];
static int changes;

static void on_changed(void *)
{
    changes++;
}

static void add_peer(const char *name, const char *url)
{
    struct peer *peer = &view.peers[view.n_peers++];
    text_copy(peer->member.name, sizeof(peer->member.name), name);
    text_copy(peer->member.api_url, sizeof(peer->member.api_url), url);
}

static void setup(void)
{
    json_setup();
    http_setup();
    loop = loop_new();
    http = http_new(loop, 2000);
    peers = peers_new(&(struct peers_spec){ .loop = loop, .http = http, .changed = on_changed });
    view = (struct dcs_view){ 0 };
    changes = 0;
    rest_stub_start(&stubs[0], loop,
                    "{\"role\":\"replica\",\"xlog\":{\"received_location\":500,"
                    "\"replayed_location\":400},\"timeline\":3}");
    rest_stub_start(&stubs[1], loop,
                    "{\"role\":\"primary\",\"xlog\":{\"location\":700},\"timeline\":4}");
    rest_stub_start(&stubs[2], loop, NULL);
}

static void teardown(void)
{
    peers_free(peers);
    http_free(http);
    for (size_t stub = 0; stub < 3; stub++)
        rest_stub_stop(&stubs[stub]);
    loop_free(loop);
}

static bool has_result(size_t peer)
{
    peers_fill_view(peers, clock_mono(), &view);
    return view.peers[peer].asked;
}

/* Part 4: all at once, bounded by 1 s; who does not answer does not block. */
START_TEST(all_are_asked_at_once)
{
    add_peer("b", stubs[0].url);
    add_peer("c", stubs[1].url);
    add_peer("silent", stubs[2].url);
    add_peer("nowhere", "");
    add_peer("dead", "http://127.0.0.1:1/patroni");
    struct mono began = clock_mono();
    peers_request_status(peers, &view, 500);
    WAIT_UNTIL(loop, has_result(0) && has_result(1) && has_result(4));
    ck_assert(view.peers[0].asked && view.peers[0].answered && view.peers[0].in_recovery);
    ck_assert_uint_eq(view.peers[0].position, 500);
    ck_assert_uint_eq(view.peers[0].timeline.tli, 3);
    ck_assert(view.peers[1].answered && !view.peers[1].in_recovery);
    ck_assert_uint_eq(view.peers[1].position, 700);
    ck_assert(!view.peers[2].asked && !view.peers[2].answered); /* still open */
    ck_assert(view.peers[3].asked && !view.peers[3].answered);
    ck_assert(view.peers[4].asked && !view.peers[4].answered);
    ck_assert(!peers_idle(peers));
    WAIT_UNTIL(loop, peers_idle(peers));
    ck_assert_int_le(mono_diff(clock_mono(), began), 1300);
    peers_fill_view(peers, clock_mono(), &view);
    ck_assert(view.peers[2].asked && !view.peers[2].answered);
    ck_assert_int_ge(changes, 2);
    ck_assert(strncmp(stubs[0].request, "GET /patroni ", 13) == 0);
    ck_assert_ptr_null(strstr(stubs[0].request, "Authorization"));
}
END_TEST

/* An answer counts for two seconds; a second question waits for fresh_ms. */
START_TEST(answers_grow_old)
{
    add_peer("b", stubs[0].url);
    peers_request_status(peers, &view, 500);
    WAIT_UNTIL(loop, peers_idle(peers));
    struct mono answered = clock_mono();
    peers_request_status(peers, &view, 60000);
    ck_assert(peers_idle(peers));
    ck_assert_int_eq(stubs[0].asked, 1);
    stubs[0].body = "{\"state\":\"stopped\"}"; /* its Postgres cannot be asked: no answer */
    run_for(loop, 600);
    peers_request_status(peers, &view, 500);
    WAIT_UNTIL(loop, peers_idle(peers));
    ck_assert_int_eq(stubs[0].asked, 2);
    struct mono failed = clock_mono();
    peers_fill_view(peers, mono_add(answered, 1000), &view);
    ck_assert(view.peers[0].answered); /* the former one */
    view.peers[0].answered = false;
    peers_fill_view(peers, mono_add(answered, 2100), &view);
    ck_assert(view.peers[0].asked && !view.peers[0].answered);
    peers_fill_view(peers, mono_add(failed, 2100), &view);
    ck_assert(!view.peers[0].asked);
}
END_TEST

/* A leader race would otherwise pass over a rival that is about to report more WAL. */
START_TEST(an_expired_answer_does_not_make_a_peer_unreachable)
{
    add_peer("b", stubs[0].url);
    peers_request_status(peers, &view, 0);
    WAIT_UNTIL(loop, peers_idle(peers));
    WAIT_UNTIL(loop, !has_result(0));
    peers_request_status(peers, &view, 0);
    ck_assert(!has_result(0));
    WAIT_UNTIL(loop, has_result(0));
    ck_assert(view.peers[0].answered);
}
END_TEST

START_TEST(answers_are_parsed)
{
    static const struct {
        const char *text;
        enum err_code code;
        lsn_t position;
        bool in_recovery;
    } cases[] = {
        { "{\"xlog\":{\"location\":1}}", ERR_OK, 1, false },
        { "{\"xlog\":{\"received_location\":null,\"replayed_location\":9}}", ERR_OK, 9, true },
        { "{\"xlog\":{\"received_location\":8,\"replayed_location\":9}}", ERR_OK, 9, true },
        { "{\"xlog\":{}}", ERR_OK, 0, true },
        { "{\"xlog\":null}", ERR_PROTOCOL, 0, false },
        { "{\"xlog\":{\"location\":\"0/1\"}}", ERR_PROTOCOL, 0, false },
        { "{\"xlog\":{\"received_location\":\"0/1\"}}", ERR_PROTOCOL, 0, false },
        { "{}", ERR_PROTOCOL, 0, false },
        { "[", ERR_PROTOCOL, 0, false },
        { "", ERR_PROTOCOL, 0, false },
    };
    for (size_t at = 0; at < sizeof(cases) / sizeof(cases[0]); at++) {
        struct peer_answer answer = { 0 };
        struct err err;
        const char *text = cases[at].text;
        ck_assert_msg(peer_answer_parse(text, strlen(text), &answer, &err) == cases[at].code, "%s",
                      text);
        ck_assert_uint_eq(answer.position, cases[at].position);
        ck_assert(answer.in_recovery == cases[at].in_recovery);
    }
}
END_TEST

#define STANDBY_B "{\"xlog\":{\"received_location\":9},\"patroni\":{\"name\":\"b\"}"

START_TEST(votes_are_parsed)
{
    static const struct {
        const char *text;
        struct vote vote;
    } cases[] = {
        { STANDBY_B ",\"pgvigil\":{\"vote\":{\"revision\":7,\"location\":10}}}", { 7, 10 } },
        { STANDBY_B ",\"pgvigil\":{\"vote\":{\"revision\":-1,\"location\":10}}}", { 0, 0 } },
        { STANDBY_B ",\"pgvigil\":{\"vote\":{\"revision\":7,\"location\":-1}}}", { 0, 0 } },
        { STANDBY_B ",\"pgvigil\":{\"vote\":true}}", { 0, 0 } },
        { STANDBY_B ",\"pgvigil\":{}}", { 0, 0 } },
        { STANDBY_B "}", { VOTE_OF_PATRONI, 9 } },
        { STANDBY_B ",\"replication_state\":\"streaming\"}", { 0, 0 } },
        { "{\"xlog\":{\"location\":9},\"patroni\":{\"name\":\"b\"}}", { 0, 0 } },
        { "{\"xlog\":{\"received_location\":9}}", { 0, 0 } },
    };
    for (size_t at = 0; at < sizeof(cases) / sizeof(cases[0]); at++) {
        struct peer_answer answer;
        const char *text = cases[at].text;
        ck_assert_int_eq(peer_answer_parse(text, strlen(text), &answer, NULL), ERR_OK);
        ck_assert_int_eq(answer.vote.revision, cases[at].vote.revision);
        ck_assert_uint_eq(answer.vote.position, cases[at].vote.position);
    }
}
END_TEST

static void ask_and_fill(void)
{
    peers_request_status(peers, &view, 0);
    WAIT_UNTIL(loop, peers_idle(peers));
    peers_fill_view(peers, clock_mono(), &view);
}

/* S9: a pod's address may have passed to another member. */
START_TEST(an_answer_counts_only_for_the_member_that_gave_it)
{
    stubs[0].body = stubs[1].body =
        STANDBY_B ",\"pgvigil\":{\"vote\":{\"revision\":7,\"location\":10}}}";
    add_peer("b", stubs[0].url);
    add_peer("c", stubs[1].url);
    ask_and_fill();
    ck_assert(view.peers[0].answered);
    ck_assert_uint_eq(view.peers[0].vote.position, 10);
    ck_assert(view.peers[1].asked && !view.peers[1].answered);
    ck_assert_uint_eq(view.peers[1].position, LSN_NONE);
    ck_assert_uint_eq(view.peers[1].vote.position, LSN_NONE);
}
END_TEST

/* It dates from before the promotion. */
START_TEST(the_answer_of_the_new_leader_is_ignored)
{
    add_peer("b", stubs[0].url);
    add_peer("c", stubs[1].url);
    view.leader_exists = true;
    text_copy(view.leader, sizeof(view.leader), "b");
    view.peers[0].timeline.tli = 4;
    ask_and_fill();
    ck_assert(!view.peers[0].answered && view.peers[1].answered);
    ck_assert_uint_eq(view.peers[0].timeline.tli, 4);
}
END_TEST

START_TEST(new_members_are_asked_however_many_have_left)
{
    for (int member = 0; member <= LIMIT_MEMBERS; member++) {
        char name[LIMIT_NAME];
        (void)snprintf(name, sizeof(name), "m%d", member);
        view.n_peers = 0;
        view.peers[0].answered = false;
        add_peer(name, stubs[0].url);
        ask_and_fill();
        ck_assert_msg(view.peers[0].answered, "%s", name);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("peers");
    TCase *tcase = tcase_create("peers");
    tcase_set_timeout(tcase, 20);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, all_are_asked_at_once);
    tcase_add_test(tcase, answers_grow_old);
    tcase_add_test(tcase, an_expired_answer_does_not_make_a_peer_unreachable);
    tcase_add_test(tcase, answers_are_parsed);
    tcase_add_test(tcase, votes_are_parsed);
    tcase_add_test(tcase, an_answer_counts_only_for_the_member_that_gave_it);
    tcase_add_test(tcase, the_answer_of_the_new_leader_is_ignored);
    tcase_add_test(tcase, new_members_are_asked_however_many_have_left);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
