/* Requests to host names, with a getaddrinfo that the test controls. */
#include <arpa/inet.h>
#include <check.h>
#include <netdb.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "http/http.h"
#include "tests/unit/support/etcd_server.h"
#include "tests/unit/support/loopback.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static atomic_int lookups, running, dns_error;
static atomic_bool hangs, wrong_address;

int getaddrinfo(const char *, const char *, const struct addrinfo *, struct addrinfo **ret_list)
{
    static thread_local struct sockaddr_in v4;
    static thread_local struct sockaddr_in6 v6;
    static thread_local struct addrinfo list[2];
    running++;
    lookups++;
    while (hangs)
        usleep(1000);
    v4 = (struct sockaddr_in){ .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    v6 = (struct sockaddr_in6){ .sin6_family = AF_INET6, .sin6_addr = in6addr_loopback };
    /* The server listens on IPv4 only. */
    list[0] = (struct addrinfo){ .ai_family = AF_INET6,
                                 .ai_addrlen = sizeof(v6),
                                 .ai_addr = (void *)&v6,
                                 .ai_next = wrong_address ? NULL : &list[1] };
    list[1] =
        (struct addrinfo){ .ai_family = AF_INET, .ai_addrlen = sizeof(v4), .ai_addr = (void *)&v4 };
    *ret_list = list;
    running--;
    return dns_error;
}

void freeaddrinfo(struct addrinfo *)
{
}

static struct loop *loop;
static struct http *http;
static struct rest_stub stub;
static int port, closed_port;
static enum err_code code;

static bool none_running(void *)
{
    return running == 0;
}

static bool looked_up(void *arg)
{
    return lookups >= *(int *)arg;
}

static void setup(void)
{
    lookups = dns_error = 0;
    wrong_address = false;
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop, "{}");
    port = (int)strtol(strrchr(stub.url, ':') + 1, NULL, 10);
    closed_port = loopback_free_port();
}

static void teardown(void)
{
    http_free(http); /* must not wait for a look-up */
    hangs = false;
    ck_assert(until(loop, none_running, NULL, 5000));
    rest_stub_stop(&stub);
    loop_free(loop);
}

static const char *url_of(const char *host, int to)
{
    static char url[100];
    (void)snprintf(url, sizeof(url), "http://%s:%d/", host, to);
    return url;
}

static void on_done(void *, const struct http_result *result)
{
    code = result->code;
    loop_stop(loop);
}

static struct http_call *start(const char *host, int to, int64_t timeout_ms)
{
    const struct http_request request = { .url = url_of(host, to),
                                          .timeout_ms = timeout_ms,
                                          .new_connection = true };
    return http_start(http, &request, on_done, NULL);
}

static enum err_code get(const char *host, int to, int64_t timeout_ms)
{
    struct http_call *call = start(host, to, timeout_ms);
    loop_run(loop);
    http_call_free(call);
    return code;
}

/* A refused connection shortens the life of the entry to 250 ms. */
static void resolve_and_expire(void)
{
    ck_assert_int_eq(get("a.test", closed_port, 3000), ERR_UNREACHABLE);
    run_for(loop, 300);
}

START_TEST(slow_lookup_outlives_its_requests)
{
    hangs = true;
    ck_assert_int_eq(get("a.test", port, 50), ERR_UNREACHABLE);
    http_call_free(start("a.test", port, 0));
    ck_assert_int_eq(get("127.0.0.1", port, 3000), ERR_OK);
    ck_assert_int_eq(get("localhost", port, 3000), ERR_OK);
    hangs = false;
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert_int_eq(lookups, 1);
}
END_TEST

START_TEST(last_address_is_kept)
{
    resolve_and_expire();
    hangs = _i == 0;
    dns_error = EAI_AGAIN;
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert(until(loop, looked_up, &(int){ 2 }, 5000));
    resolve_and_expire();
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
}
END_TEST

START_TEST(new_address_is_used)
{
    wrong_address = true;
    ck_assert_int_eq(get("a.test", port, 3000), ERR_UNREACHABLE);
    wrong_address = false;
    for (int i = 0; i < 20 && get("a.test", port, 3000) != ERR_OK; i++)
        run_for(loop, 100);
    ck_assert_int_eq(code, ERR_OK);
}
END_TEST

START_TEST(deleted_name_is_dropped_once_unreachable)
{
    resolve_and_expire();
    dns_error = EAI_NONAME;
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    for (int i = 0; i < 10 && get("a.test", port, 3000) == ERR_OK; i++)
        resolve_and_expire();
    ck_assert_int_eq(code, ERR_UNREACHABLE);
    dns_error = 0;
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
}
END_TEST

START_TEST(local_member_needs_no_dns)
{
    dns_error = EAI_AGAIN;
    http_set_loopback_host(http, url_of("a.test", port));
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert_ptr_nonnull(strstr(stub.request, "Host: a.test:"));
    ck_assert_int_eq(lookups, 0);
    ck_assert_int_eq(get("a.test", closed_port, 3000), ERR_UNREACHABLE);
    ck_assert_int_eq(lookups, 1);
}
END_TEST

static const char *hosts(void *, const char *host)
{
    if (strcmp(host, "a.test") == 0)
        return "127.0.0.1";
    return strcmp(host, "b.test") == 0 ? "" : NULL;
}

START_TEST(known_hosts_come_before_dns)
{
    http_set_hosts(http, hosts, NULL);
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert_int_eq(get("b.test", port, 3000), ERR_UNREACHABLE);
    ck_assert_int_eq(get("c.test", port, 3000), ERR_OK);
    ck_assert_int_eq(lookups, 1);
}
END_TEST

START_TEST(threads_and_names_are_bounded)
{
    hangs = true;
    for (int i = 0; i < 100; i++) {
        char host[32];
        (void)snprintf(host, sizeof(host), "h%d.test", i);
        http_resolve_ahead(http, url_of(host, port));
    }
    ck_assert(until(loop, looked_up, &(int){ 64 }, 5000));
    ck_assert_int_eq(get("a.test", port, 3000), ERR_UNREACHABLE);
    hangs = false;
    ck_assert_int_eq(get("h0.test", port, 3000), ERR_OK);
    ck_assert_int_eq(get("a.test", port, 3000), ERR_OK);
    ck_assert_int_eq(lookups, 65);
}
END_TEST

int main(void)
{
    http_setup();
    Suite *suite = suite_create("resolver");
    TCase *tcase = tcase_create("resolver");
    tcase_set_timeout(tcase, 20);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, slow_lookup_outlives_its_requests);
    tcase_add_loop_test(tcase, last_address_is_kept, 0, 2);
    tcase_add_test(tcase, new_address_is_used);
    tcase_add_test(tcase, deleted_name_is_dropped_once_unreachable);
    tcase_add_test(tcase, local_member_needs_no_dns);
    tcase_add_test(tcase, threads_and_names_are_bounded);
    tcase_add_test(tcase, known_hosts_come_before_dns);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
