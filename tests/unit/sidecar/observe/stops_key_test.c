/* When pgvigil/stops holds back a member that was told to stop. etcd is silent, and the key is put
 * into the cache. */
#include "sidecar/observe/stops_key.h"

#include <string.h>

#include "cluster/keys.h"
#include "etcd/etcd.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static struct loop *loop;
static struct http *http;
static struct etcd *etcd;
static struct cluster *cluster;
static struct rest_stub stub;
static struct stop_delay delay;

static void on_change(void *)
{
}

static void setup(void)
{
    const char *const endpoints[] = { stub.url, NULL };
    json_setup();
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop, NULL);
    *strrchr(stub.url, '/') = '\0';
    etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = endpoints });
    cluster = cluster_new(&(struct cluster_spec){ .loop = loop,
                                                  .etcd = etcd,
                                                  .prefix = "/service/t/",
                                                  .self = "a",
                                                  .ttl_ms = 10000,
                                                  .changed = on_change });
    delay = (struct stop_delay){ .started = false };
}

static void teardown(void)
{
    cluster_free(cluster);
    etcd_free(etcd);
    http_free(http);
    rest_stub_stop(&stub);
    loop_free(loop);
}

static void put(const char *value)
{
    static int64_t revision = 100;
    cluster_cache_write(cluster, KEY_STOPS, value, ++revision, 0);
}

static bool is_held_at(int64_t ms)
{
    return stops_key_delays_stop(cluster, &delay, true, (struct mono){ 1000 + ms });
}

START_TEST(a_member_runs_until_it_is_taken_off_the_list)
{
    put("[\"a\",\"b\"]");
    ck_assert(is_held_at(0));
    put("[\"a\",\"b\"]");
    ck_assert(is_held_at(STOP_DELAY_FIRST_MS));
    put("[\"b\"]");
    ck_assert(!is_held_at(STOP_DELAY_FIRST_MS + 1));
    put("[\"a\"]"); /* the stop has begun */
    ck_assert(!is_held_at(STOP_DELAY_FIRST_MS + 2));
}
END_TEST

START_TEST(a_silent_controller_does_not_hold_a_member)
{
    put("[\"a\"]");
    ck_assert(is_held_at(0));
    ck_assert(is_held_at(STOP_DELAY_FIRST_MS - 1));
    ck_assert(!is_held_at(STOP_DELAY_FIRST_MS));
}
END_TEST

START_TEST(a_missing_or_unreadable_key_holds_no_member)
{
    if (_i == 1)
        put("[\"a\"");
    ck_assert(!is_held_at(0));
}
END_TEST

START_TEST(a_member_that_serves_nothing_stops_at_once)
{
    put("[\"a\"]");
    ck_assert(!stops_key_delays_stop(cluster, &delay, false, (struct mono){ 1000 }));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("observe/stops_key");
    TCase *tests = tcase_create("stops_key");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, a_member_runs_until_it_is_taken_off_the_list);
    tcase_add_test(tests, a_silent_controller_does_not_hold_a_member);
    tcase_add_loop_test(tests, a_missing_or_unreadable_key_holds_no_member, 0, 2);
    tcase_add_test(tests, a_member_that_serves_nothing_stops_at_once);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
