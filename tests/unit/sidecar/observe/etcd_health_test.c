#include "sidecar/observe/etcd_health.h"

#include <string.h>

#include "etcd/etcd.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static const char full[] =
    "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"revision\":\"3\",\"raft_term\":\"1\"},"
    "\"version\":\"3.5.16\",\"errors\":[\"memberID:2 alarm:NOSPACE \"]}";
static struct loop *loop;
static struct http *http;
static struct etcd *etcd;
static struct etcd_health *health;
static struct rest_stub stub;
static int changes;

static void on_change(void *)
{
    ck_assert_ptr_nonnull(strstr(stub.request, "/v3/maintenance/status"));
    changes++;
}

static bool has_changed(void *)
{
    return changes > 0;
}

static void setup(void)
{
    const char *const endpoints[] = { stub.url, NULL };
    changes = 0;
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop, full);
    *strrchr(stub.url, '/') = '\0';
    etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = endpoints });
    health = etcd_health_new(
        &(struct etcd_health_spec){ .loop = loop, .etcd = etcd, .changed = on_change });
}

static void teardown(void)
{
    etcd_health_free(health);
    etcd_free(etcd);
    http_free(http);
    rest_stub_stop(&stub);
    loop_free(loop);
}

START_TEST(nospace_in_the_status_is_reported)
{
    ck_assert_ptr_null(etcd_health_warning(health));
    etcd_notify_health_listeners(etcd);
    ck_assert(until(loop, has_changed, NULL, 20000));
    ck_assert_ptr_nonnull(etcd_health_warning(health));
    health = etcd_health_free(health);
    ck_assert_ptr_null(etcd_health_warning(health));
}
END_TEST

START_TEST(corruption_is_reported_for_managed_etcd_too)
{
    stub.body = "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"revision\":\"3\","
                "\"raft_term\":\"1\"},\"errors\":[\"memberID:2 alarm:CORRUPT \"]}";
    etcd_health_free(health);
    health = etcd_health_new(&(struct etcd_health_spec){
        .loop = loop, .etcd = etcd, .managed = true, .changed = on_change });
    ck_assert(until(loop, has_changed, NULL, 20000));
    ck_assert_ptr_nonnull(strstr(etcd_health_warning(health), "CORRUPT"));
}
END_TEST

START_TEST(a_failed_request_does_not_clear_the_alarm)
{
    etcd_notify_health_listeners(etcd);
    ck_assert(until(loop, has_changed, NULL, 20000));
    stub.status = 403;
    stub.body = "{\"code\":7,\"message\":\"etcdserver: permission denied\"}";
    const int asked = stub.asked;
    WAIT_UNTIL(loop, stub.asked > asked + 2);
    ck_assert_ptr_nonnull(etcd_health_warning(health));
    ck_assert_int_eq(changes, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("observe/etcd_health");
    TCase *tests = tcase_create("etcd_health");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_set_timeout(tests, 30);
    tcase_add_test(tests, nospace_in_the_status_is_reported);
    tcase_add_test(tests, corruption_is_reported_for_managed_etcd_too);
    suite_add_tcase(suite, tests);
    TCase *slow = suite_add_slow(suite, "slow", 60);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, a_failed_request_does_not_clear_the_alarm);
    return suite_run(suite);
}
