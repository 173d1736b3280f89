/* GET /pgvigil/pooler through the real server. */
#include "sidecar/api/pooler_polls.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/pooler_json.h"
#include "http/http.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

struct poll {
    struct http_call *call;
    int status; /* 0: still open */
    struct pooler_answer answer;
};

static struct loop *loop;
static struct http *http;
static struct api_stub stub;
static struct api_control control;
static struct api_server *server;
static struct machine machine;
static char scope[] = "demo", database[] = "postgres", secret[] = "secret";
static struct config config = { .scope = scope, .postgresql.database = database };
static struct config *const current = &config;
static struct pooler_polls *polls;
static struct poll first, second;
static int wakeups;

static const struct api_state *state(void *)
{
    return &stub.state;
}

static void describe(void *, struct member *ret_self, int64_t *ret_connections,
                     struct pooler_answer *answer)
{
    answer->track_parameters = false;
    *ret_self = (struct member){ .name = "a", .api_url = "http://a:8008/patroni" };
    *ret_connections = 100;
}

static void changed(void *)
{
    wakeups++;
}

static void setup(void)
{
    loop = loop_new();
    http = http_new(loop, 4000);
    api_stub_leader(&stub);
    stub.view.lease = stub.lease;
    machine.run = (struct run){ .running = false };
    config.pooler_password = secret;
    wakeups = 0;
    const struct pooler_polls_spec spec = { .loop = loop,
                                            .machine = &machine,
                                            .config = &current,
                                            .state = state,
                                            .describe = describe,
                                            .changed = changed };
    polls = pooler_polls_new(&spec, &control);
    const struct api_server_spec serving = {
        .loop = loop, .settings.host = "127.0.0.1", .state = state, .control = &control
    };
    ck_assert_int_eq(api_server_new(&serving, &server, NULL), ERR_OK);
}

static void teardown(void)
{
    first.call = http_call_free(first.call);
    second.call = http_call_free(second.call);
    pooler_polls_free(polls);
    api_server_free(server);
    http_free(http);
    loop_free(loop);
}

static void on_response(void *arg, const struct http_result *result)
{
    struct poll *poll = arg;
    auto_json json_t *json = json_loads(result->body, 0, NULL);
    poll->status = result->status;
    poll->answer = (struct pooler_answer){ .n_members = 0 };
    (void)pooler_answer_from_json(json, &poll->answer, NULL);
}

static void start(struct poll *poll, const char *password, const char *query, const char *more)
{
    char url[512], token[POOLER_AUTHORIZATION_MAX], header[128];
    (void)snprintf(url, sizeof(url), "http://127.0.0.1:%d/pgvigil/pooler?%s%s",
                   api_server_port(server), query, more);
    pooler_authorization_header(password != NULL ? password : "", token);
    (void)snprintf(header, sizeof(header), "Authorization: %s", token);
    const char *const headers[] = { password != NULL ? header : NULL, NULL };
    const struct http_request request = { .url = url, .headers = headers, .timeout_ms = 20000 };
    http_call_free(poll->call);
    poll->status = 0;
    poll->call = http_start(http, &request, on_response, poll);
}

static bool is_answered(void *poll)
{
    return ((struct poll *)poll)->status != 0;
}

static int ask(const char *password, const char *query)
{
    start(&first, password, query, "");
    ck_assert(until(loop, is_answered, &first, 10000));
    return first.status;
}

static struct poolers_view observed(void)
{
    return pooler_polls_observe(polls, loop_now(loop));
}

static bool has_two_poolers(void *)
{
    return observed().registered == 2;
}

START_TEST(only_the_password_registers_a_pooler)
{
    ck_assert_int_eq(ask(NULL, ""), 200);
    ck_assert_int_eq(ask(NULL, "name=p1"), 401);
    ck_assert_int_eq(ask("wrong", "name=p1"), 401);
    ck_assert_int_eq(first.answer.report.server, POOLER_SERVER_PRIMARY);
    ck_assert_int_eq(ask("secret", "name=a%20b"), 400);
    ck_assert_uint_eq(observed().registered, 0);
    ck_assert_int_eq(ask("secret", "name=p1"), 200);
    ck_assert_int_eq(ask("secret", "name=p1"), 200);
    ck_assert_uint_eq(observed().registered, 1);
    ck_assert_int_eq(ask("secret", "name=p1&leaving=1"), 200);
    ck_assert_uint_eq(observed().registered, 0);
    config.pooler_password = NULL;
    ck_assert_int_eq(ask("", "name=p1"), 401);
}
END_TEST

START_TEST(only_the_password_raises_the_alarm)
{
    static struct alarms alarms;
    machine.view = &stub.view;
    stub.view.now = loop_now(loop);
    stub.view.guard.tree_alive = true;
    ck_assert(view_is_primary(&stub.view));
    ck_assert_int_eq(ask(NULL, "name=p1&failure=x"), 401);
    pooler_polls_add_alarm(polls, &alarms);
    ck_assert(!alarm_active(&alarms, ALARM_POOLER_FAILING));
    ck_assert_int_eq(ask("secret", "name=p1&failure=x"), 200);
    pooler_polls_add_alarm(polls, &alarms);
    ck_assert(alarm_active(&alarms, ALARM_POOLER_FAILING));
}
END_TEST

START_TEST(the_number_of_poolers_is_bounded)
{
    char query[32];
    for (int i = 0; i <= LIMIT_POOLERS; i++) {
        (void)snprintf(query, sizeof(query), "name=p%d", i);
        ck_assert_int_eq(ask("secret", query), i < LIMIT_POOLERS ? 200 : 503);
    }
}
END_TEST

START_TEST(the_report_lists_registered_members)
{
    stub.view.dcs.n_peers = 2;
    stub.view.dcs.peers[0] = (struct peer){ .has_key = true, .member.name = "b" };
    stub.view.dcs.peers[1] = (struct peer){ .has_key = false, .member.name = "c" };
    stub.view.pg.n_walsenders = 1;
    stub.view.pg.walsenders[0] = (struct walsender){ .name = "b", .only_one = true };
    text_copy(stub.walsenders[0].application_name, LIMIT_NAME, "b");
    text_copy(stub.walsenders[0].client_addr, LIMIT_NAME, "10.0.0.2");
    ask(NULL, "");
    ck_assert_uint_eq(first.answer.n_members, 1);
    ck_assert_str_eq(first.answer.members[0].address, "10.0.0.2");
    text_copy(stub.walsenders[0].application_name, LIMIT_NAME, "c");
    ask(NULL, "");
    ck_assert_str_eq(first.answer.members[0].address, "");
    stub.state.view = NULL;
    ask(NULL, "");
    ck_assert_int_eq(first.answer.report.server, POOLER_SERVER_UNKNOWN);
}
END_TEST

START_TEST(a_pause_ends_open_polls_and_is_acknowledged)
{
    pooler_polls_update(polls);
    ask("secret", "name=p1");
    ask("secret", "name=p2");
    ck_assert_int_eq(first.answer.report.share, 40);
    start(&second, "secret", "name=p2&tag=", first.answer.tag);
    start(&first, "secret", "name=p1&tag=", first.answer.tag);
    ck_assert(until(loop, has_two_poolers, NULL, 10000));
    ck_assert(!until(loop, is_answered, &second, 100));
    pooler_polls_update(polls);
    ck_assert(!until(loop, is_answered, &first, 100));

    machine.run = (struct run){ .running = true, .memory.pause = 7 };
    machine.run.plan = (struct plan){ .n = 1, .steps = { { .kind = STEP_PAUSE_POOLERS } } };
    pooler_polls_update(polls);
    ck_assert(until(loop, is_answered, &first, 10000) && until(loop, is_answered, &second, 10000));
    ck_assert_int_eq(first.answer.report.pause, 7);
    ck_assert_int_eq(second.answer.report.pause, 7);
    wakeups = 0;
    ask("secret", "name=p1&paused=7");
    ck_assert_int_eq(observed().paused, 0);
    ask("secret", "name=p2&paused=7");
    ck_assert_int_eq(observed().paused, 7);
    ck_assert_int_eq(wakeups, 2);
}
END_TEST

START_TEST(a_poll_without_news_ends_by_itself)
{
    ask(NULL, "");
    start(&second, "secret", "name=p1&tag=", first.answer.tag);
    ck_assert(until(loop, is_answered, &second, 10000));
    ck_assert_int_eq(second.status, 200);
    ck_assert_str_eq(second.answer.tag, first.answer.tag);
}
END_TEST

int main(void)
{
    json_setup();
    http_setup();
    Suite *suite = suite_create("api/pooler_polls");
    TCase *tcase = tcase_create("polls");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, only_the_password_registers_a_pooler);
    tcase_add_test(tcase, only_the_password_raises_the_alarm);
    tcase_add_test(tcase, the_number_of_poolers_is_bounded);
    tcase_add_test(tcase, the_report_lists_registered_members);
    tcase_add_test(tcase, a_pause_ends_open_polls_and_is_acknowledged);
    suite_add_tcase(suite, tcase);
    TCase *slow = suite_add_slow(suite, "slow", 30);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, a_poll_without_news_ends_by_itself);
    return suite_run(suite);
}
