#include <string.h>

#include "etcd/etcd.h"
#include "sidecar/observe/etcd_health.h"
#include "tests/unit/support/rest_stub.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define STATUS(rest)                                                                                      \
    "{\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"revision\":\"3\",\"raft_term\":\"1\"}," rest \
    "}"

static struct loop *loop;
static struct http *http;
static struct etcd *etcd;
static struct etcd_health *health;
static struct rest_stub stub;
static int changes;

static void on_change(void *)
{
    changes++;
}

static void setup(void)
{
    const char *const endpoints[] = { stub.url, NULL };
    loop = loop_new();
    http = http_new(loop, 4000);
    rest_stub_start(&stub, loop,
                    STATUS("\"dbSizeInUse\":\"2000000000\",\"errors\":[\"alarm:NOSPACE\"]"));
    *strrchr(stub.url, '/') = '\0';
    etcd = etcd_new(loop, http, &(struct etcd_config){ .endpoints = endpoints });
    health = etcd_health_new(&(struct etcd_health_spec){ loop, etcd, .changed = on_change });
}

static void teardown(void)
{
    etcd_health_free(health);
    etcd_free(etcd);
    http_free(http);
    rest_stub_stop(&stub);
    loop_free(loop);
}

static bool is_low(const struct etcd_health *of)
{
    static struct alarms alarms;
    memset(&alarms, 0, sizeof(alarms));
    etcd_health_add_alarm(of, &alarms);
    return alarm_active(&alarms, ALARM_ETCD_SPACE_LOW);
}

START_TEST(both_alarms_end_with_a_compaction)
{
    ck_assert(!is_low(NULL) && !is_low(health));
    WAIT_UNTIL(loop, is_low(health));
    int asked = stub.asked;
    WAIT_UNTIL(loop, stub.asked >= asked + 2); /* the status and the quota again */
    ck_assert(changes == 1 && is_low(health));
    stub.body = STATUS("\"dbSizeInUse\":\"1000\"");
    WAIT_UNTIL(loop, changes == 2);
    ck_assert(!is_low(health) && etcd_health_warning(health) == NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("etcd_space");
    TCase *tests = suite_add_slow(suite, "etcd_space", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, both_alarms_end_with_a_compaction);
    return suite_run(suite);
}
