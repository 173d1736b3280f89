/* Endpoints from SRV records, with a resolver that the test controls. */
#include <check.h>
#include <netdb.h>
#include <resolv.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "etcd/etcd.h"
#include "lib/etcd/srv_records.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define CLIENT_SSL "_etcd-client-ssl._tcp.example.test"
#define CLIENT "_etcd-client._tcp.example.test"
#define SERVER "_etcd-server._tcp.example.test"

/* `known` has one record, for 127.0.0.1 and `port`. DNS does not respond for `failing`. */
static const char *_Atomic known, *_Atomic failing;
static atomic_int port;

int res_nsearch(res_state resolver, const char *name, int, int, unsigned char *response, int)
{
    static const char header[] = "\0\1\x85\x80\0\0\0\1\0\0\0\0"
                                 "\0\0\x21\0\1\0\0\0\x3c\0\x11\0\0\0\0";
    static const char target[] = "\003127\0010\0010\0011";
    if (strcmp(name, known) != 0) {
        resolver->res_h_errno = strcmp(name, failing) == 0 ? TRY_AGAIN : HOST_NOT_FOUND;
        return -1;
    }
    size_t len = sizeof(header) - 1;
    memcpy(response, header, len);
    response[len++] = (unsigned char)(port >> 8);
    response[len++] = (unsigned char)port;
    memcpy(response + len, target, sizeof(target));
    return (int)(len + sizeof(target));
}

static struct loop *loop;
static struct http *http;
static struct etcd *etcd;

static void setup(void)
{
    known = failing = "";
    port = 2379;
    loop = loop_new();
    http = http_new(loop, 4000);
    etcd = NULL;
}

static void teardown(void)
{
    etcd_free(etcd);
    http_free(http);
    loop_free(loop);
}

static bool has_looked(void *)
{
    return !etcd_is_discovering(etcd);
}

static bool has_endpoint(const char *url)
{
    return etcd_endpoint_find(etcd, url) != ETCD_ANY;
}

static bool has_any_endpoint(void *)
{
    return etcd_endpoint_current(etcd) != ETCD_ANY;
}

static void discover(const char *suffix, bool https)
{
    static const char *const none[] = { NULL };
    const struct etcd_config config = {
        .endpoints = none, .srv = "example.test", .srv_suffix = suffix, .srv_https = https
    };
    etcd = etcd_new(loop, http, &config);
    ck_assert(etcd_is_discovering(etcd));
    ck_assert(until(loop, has_looked, NULL, 10000));
}

static const struct {
    const char *name, *suffix;
    bool https;
    const char *url;
} services[] = {
    { CLIENT, NULL, false, "http://127.0.0.1:2379" },
    { CLIENT, NULL, true, "https://127.0.0.1:2379" },
    { CLIENT_SSL, NULL, false, "https://127.0.0.1:2379" },
    { "_etcd-client-blue._tcp.example.test", "blue", false, "http://127.0.0.1:2379" },
};

START_TEST(client_records_become_endpoints)
{
    known = services[_i].name;
    discover(services[_i].suffix, services[_i].https);
    ck_assert(has_endpoint(services[_i].url));
}
END_TEST

START_TEST(records_that_appear_later_are_found)
{
    failing = CLIENT;
    discover(NULL, false);
    ck_assert_int_eq(etcd_endpoint_current(etcd), ETCD_ANY);
    known = CLIENT;
    ck_assert(until(loop, has_any_endpoint, NULL, 10000));
    ck_assert(has_endpoint("http://127.0.0.1:2379"));
}
END_TEST

START_TEST(a_dns_failure_does_not_downgrade_to_plaintext)
{
    struct srv_query query = { .domain = "example.test" };
    known = CLIENT_SSL;
    srv_records_resolve(&query);
    ck_assert_uint_eq(query.n, 1);
    known = CLIENT;
    failing = CLIENT_SSL;
    query.n = 0;
    srv_records_resolve(&query);
    ck_assert(query.failed);
    ck_assert_uint_eq(query.n, 0);
}
END_TEST

static const struct {
    int status;
    const char *members;
    const char *url; /* NULL: none is found */
} peers[] = {
    { 200,
      "[{\"id\":18446744073709551615,\"clientURLs\":[\"unix://a\",1,\"http://127.0.0.1:1\"]},"
      "{\"clientURLs\":[\"https://127.0.0.1:2\"]}]",
      "https://127.0.0.1:2" },
    { 200, "[{\"clientURLs\":[\"unix://a\"]}]", NULL },
    { 500, "[{\"clientURLs\":[\"http://127.0.0.1:1\"]}]", NULL },
};

START_TEST(server_records_lead_to_the_member_list)
{
    struct rest_stub peer;
    rest_stub_start(&peer, loop, peers[_i].members);
    peer.status = peers[_i].status;
    known = SERVER;
    port = (int)strtol(strrchr(peer.url, ':') + 1, NULL, 10);
    discover(NULL, false);
    ck_assert_ptr_nonnull(strstr(peer.request, "GET /members "));
    if (peers[_i].url != NULL)
        ck_assert(has_endpoint(peers[_i].url) && !has_endpoint("unix://a"));
    else
        ck_assert_int_eq(etcd_endpoint_current(etcd), ETCD_ANY);
    rest_stub_stop(&peer);
}
END_TEST

int main(void)
{
    http_setup();
    Suite *suite = suite_create("etcd/srv");
    TCase *tcase = tcase_create("discovery");
    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_loop_test(tcase, client_records_become_endpoints, 0,
                        (int)(sizeof(services) / sizeof(services[0])));
    tcase_add_test(tcase, records_that_appear_later_are_found);
    tcase_add_test(tcase, a_dns_failure_does_not_downgrade_to_plaintext);
    tcase_add_loop_test(tcase, server_records_lead_to_the_member_list, 0,
                        (int)(sizeof(peers) / sizeof(peers[0])));
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
