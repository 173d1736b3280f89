/* The server runs on the test's loop, and each status request takes longer than a turn allows. */
#include <check.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/rest.h"
#include "sidecar/api/server.h"
#include "tests/unit/support/api_stub.h"
#include "tests/unit/support/loopback.h"
#include "tests/unit/support/suite.h"

static const char scrape[] = "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n";
static const char grant[] =
    "POST " REST_SHORT_LEASE " HTTP/1.1\r\nHost: a\r\nContent-Length: 7\r\n\r\n{\"a\":1}";

static struct api_stub stub;
static struct api_control control;
static struct loop *loop;
static struct api_server *server;
static int scrapes, grants, scrapes_before_grant;

static const struct api_state *slow_state(void *)
{
    scrapes++;
    (void)poll(NULL, 0, 3);
    return &stub.state;
}

static const struct api_state *cached_state(void *)
{
    return &stub.state;
}

static void answer_grant(void *, const struct api_control_request *, struct api_pending *pending)
{
    grants++;
    scrapes_before_grant = scrapes;
    api_pending_reply(pending, 200, "{}");
}

static void start(void)
{
    struct err err;
    scrapes = grants = scrapes_before_grant = 0;
    api_stub_standby(&stub);
    control.ops[API_SHORT_LEASE].run = answer_grant;
    loop = loop_new();
    const struct api_server_spec spec = { .loop = loop,
                                          .settings = { .host = "127.0.0.1" },
                                          .state = slow_state,
                                          .cached_state = cached_state,
                                          .control = &control };
    ck_assert_int_eq(api_server_new(&spec, &server, &err), ERR_OK);
}

static void stop(void)
{
    api_server_free(server);
    loop_free(loop);
}

static void run_turn(void)
{
    loop_run_for(loop, 0);
}

static void say(int fd, const char *words)
{
    ck_assert_int_eq(send(fd, words, strlen(words), MSG_NOSIGNAL), (ssize_t)strlen(words));
}

static int dial(const char *request)
{
    int fd = loopback_dial(api_server_port(server));
    ck_assert_int_ge(fd, 0);
    if (request != NULL)
        say(fd, request);
    return fd;
}

/* Check's limit is the deadline. */
static void await_success(int fd)
{
    char answer[256] = "";
    while (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, 0) == 0)
        run_turn();
    ck_assert_int_gt(recv(fd, answer, sizeof(answer) - 1, 0), 0);
    ck_assert_msg(strstr(answer, "HTTP/1.1 200 ") == answer, "%s", answer);
}

START_TEST(a_grant_goes_first_and_a_turn_is_bounded)
{
    enum { SCRAPERS = 40 };
    int fds[SCRAPERS];
    for (int i = 0; i < SCRAPERS; i++)
        fds[i] = dial(NULL);
    int leader = dial(grant);
    await_success(leader);
    for (int i = 0; i < SCRAPERS; i++)
        say(fds[i], scrape);
    say(leader, grant);
    await_success(leader);
    ck_assert_int_eq(grants, 2);
    ck_assert_int_eq(scrapes_before_grant, 0);
    while (scrapes < SCRAPERS) {
        int before = scrapes;
        run_turn();
        ck_assert_int_le(scrapes, before + 1);
    }
    for (int i = 0; i < SCRAPERS; i++)
        await_success(fds[i]);
}
END_TEST

START_TEST(beyond_the_limit_all_are_answered_and_the_leader_stays_connected)
{
    enum { SCRAPERS = LIMIT_API_CONNECTIONS + 60 };
    int fds[SCRAPERS], leader = dial(grant);
    await_success(leader);
    for (int i = 0; i < SCRAPERS; i++)
        fds[i] = dial(scrape);
    for (int i = 0; i < SCRAPERS; i++)
        await_success(fds[i]);
    say(leader, grant);
    await_success(leader);
    ck_assert_int_eq(grants, 2);
}
END_TEST

START_TEST(the_server_is_freed_while_requests_wait)
{
    for (int i = 0; i < 10; i++)
        (void)dial(scrape);
    while (scrapes == 0)
        run_turn();
    server = api_server_free(server);
    ck_assert_int_eq(scrapes, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("api/server_turns");
    TCase *tests = tcase_create("turns");
    tcase_set_timeout(tests, 30);
    tcase_add_checked_fixture(tests, start, stop);
    tcase_add_test(tests, a_grant_goes_first_and_a_turn_is_bounded);
    tcase_add_test(tests, beyond_the_limit_all_are_answered_and_the_leader_stays_connected);
    tcase_add_test(tests, the_server_is_freed_while_requests_wait);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
