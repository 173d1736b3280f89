#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/instant.h"
#include "base/text.h"
#include "cluster/alarm.h"
#include "cluster/keys.h"
#include "sidecar/observe/cluster.h"
#include "sidecar/observe/primary_reach.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/loopback.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"
#include "json/json.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct primary_reach *reach;
static struct view view;

static void setup(void)
{
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    reach = primary_reach_new(loop, false);
}

static void teardown(void)
{
    primary_reach_free(reach);
    dcs_nodes_stop(&servers, &node, NULL);
}

/* Runs a cycle in which a test is due. True if the member's key then names b in this field. */
static bool publishes(const char *field)
{
    auto_json json_t *key = json_object();
    view.now = mono_add(view.now, 4000);
    primary_reach_update(reach, &view);
    primary_reach_add_finding(reach, key);
    return text_equal(json_string_at(key, field), "b");
}

static const char *alarm_after(const char *name, const char *value)
{
    static struct alarms alarms;
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", cluster_prefix(node.cluster), name);
    dcs_node_put(&node, text_str(&key), value);
    WAIT_UNTIL(loop, text_equal(cluster_value(node.cluster, name), value));
    alarm_clear(&alarms, ALARM_PRIMARY_UNREACHABLE);
    primary_reach_add_alarm(node.cluster, &view, &alarms);
    return alarms.message[ALARM_PRIMARY_UNREACHABLE];
}

START_TEST(the_finding_follows_the_primarys_port)
{
    int port, fd = loopback_listen(&port);
    view_of_stopped(&view);
    (void)snprintf(view.dcs.peers[0].member.conn_url, LIMIT_URL, "postgres://127.0.0.1:%d/postgres",
                   port);
    ck_assert(!publishes("pgvigil_reaches"));
    WAIT_UNTIL(loop, publishes("pgvigil_reaches"));
    close(fd);
    WAIT_UNTIL(loop, publishes("pgvigil_cannot_reach"));
}
END_TEST

START_TEST(a_primary_without_an_address_is_not_judged)
{
    view_of_stopped(&view);
    for (int cycle = 0; cycle < 4; cycle++)
        ck_assert(!publishes("pgvigil_cannot_reach"));
}
END_TEST

START_TEST(the_alarm_needs_a_standbys_failure_and_no_success)
{
    view_of_leader(&view);
    ck_assert_str_eq(alarm_after(KEY_MEMBERS "a", "{}"), "");
    ck_assert_str_eq(alarm_after(KEY_MEMBERS "b", "{\"pgvigil_cannot_reach\":\"c\"}"), "");
    ck_assert_ptr_nonnull(
        strstr(alarm_after(KEY_MEMBERS "b", "{\"pgvigil_cannot_reach\":\"a\"}"), "No witness"));
    ck_assert_ptr_nonnull(
        strstr(alarm_after(KEY_WITNESS "w", "{\"pgvigil_cannot_reach\":\"a\"}"), "the witness w"));
    ck_assert_str_eq(alarm_after(KEY_WITNESS "w", "{\"pgvigil_reaches\":\"a\"}"), "");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sidecar/observe/primary_reach");
    TCase *tests = suite_add_slow(suite, "primary_reach", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, the_finding_follows_the_primarys_port);
    tcase_add_test(tests, a_primary_without_an_address_is_not_judged);
    tcase_add_test(tests, the_alarm_needs_a_standbys_failure_and_no_success);
    return suite_run(suite);
}
