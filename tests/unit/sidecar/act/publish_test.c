#include "sidecar/act/publish.h"

#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/dcs_node.h"
#include "base/clock.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node a;
static struct dcs_node b;

/* No test here is about the lease, so it outlasts the pauses of a busy machine. A test runs for a fixed time only
 * to see that something does not happen. */
enum { TTL_MS = 30000, WAIT_MS = 40000, TEST_S = 180 };

static const char RUNNING[] = "{\"state\":\"running\"}";
static const char NAMES_A[] = "{\"a\":\"http://a/\"}";

static void setup(void)
{
    json_setup();
    http_setup();
    loop = loop_new();
    etcd_cluster_start(&servers, loop, 1, NULL);
    dcs_node_start(&a, &servers, "a", TTL_MS);
    dcs_node_start(&b, &servers, "b", TTL_MS);
    dcs_node_wait(&a, dcs_node_ready, WAIT_MS);
    dcs_node_wait(&b, dcs_node_ready, WAIT_MS);
}

static void teardown(void)
{
    dcs_nodes_stop(&servers, &a, &b);
}

static struct cluster_key key_of(struct dcs_node *node, const char *name)
{
    struct cluster_key key = { .value = "(none)" };
    (void)cluster_get(node->cluster, name, &key);
    return key;
}

struct expected {
    const char *name;
    const char *value;
    void (*cycle)(struct publish *publish, const char *value); /* NULL: none runs */
};

static bool both_see(void *arg)
{
    const struct expected *expected = arg;
    if (expected->cycle != NULL)
        expected->cycle(a.publish, expected->value);
    return strcmp(key_of(&a, expected->name).value, expected->value) == 0 &&
           strcmp(key_of(&b, expected->name).value, expected->value) == 0;
}

static void wait_for_key(struct expected expected)
{
    ck_assert_msg(until(loop, both_see, &expected, WAIT_MS), "%s is %s, not %s", expected.name,
                  key_of(&b, expected.name).value, expected.value);
}

static bool member_key_has_own_lease(struct dcs_node *node)
{
    publish_member(node->publish, RUNNING);
    int64_t lease = lease_keeper_lease(node->keeper)->id;
    return lease != 0 && key_of(&b, "members/a").lease == lease;
}

/* Trap 10: the member key lies under the lease of the leader key; it is written only when content
 * or lease differs. */
START_TEST(the_member_key_follows_the_lease)
{
    publish_member(a.publish, RUNNING);
    wait_for_key((struct expected){ "members/a", RUNNING });
    struct cluster_key key = key_of(&a, "members/a");
    ck_assert_int_eq(key.lease, lease_keeper_lease(a.keeper)->id);
    for (int cycle = 0; cycle < 20; cycle++) {
        publish_member(a.publish, RUNNING);
        run_for(loop, 10);
    }
    ck_assert_int_eq(key_of(&a, "members/a").mod_revision, key.mod_revision);

    keeper_revoke_lease(lease_keeper_state(a.keeper), clock_mono());
    lease_keeper_run_effects(a.keeper);
    dcs_node_wait(&a, member_key_has_own_lease, WAIT_MS);
    ck_assert_int_ne(key_of(&b, "members/a").lease, key.lease);
}
END_TEST

static bool member_key_changed(void *revision)
{
    return key_of(&a, "members/a").mod_revision != *(int64_t *)revision;
}

/* Somebody else overwrites the key: it is put right in the next cycle. */
START_TEST(a_foreign_value_is_put_right)
{
    wait_for_key((struct expected){ "members/a", RUNNING, publish_member });
    int64_t revision = key_of(&a, "members/a").mod_revision;
    dcs_node_put(&b, "/service/t/members/a", "{}");
    ck_assert(until(loop, member_key_changed, &revision, WAIT_MS));
    wait_for_key((struct expected){ "members/a", RUNNING, publish_member });
}
END_TEST

/* Only who holds the key writes the leader's keys, and /status not more than once a second. */
START_TEST(status_is_the_leaders)
{
    publish_status(a.publish, 100, "", "");
    run_for(loop, 200);
    ck_assert_str_eq(key_of(&a, "status").value, "(none)");
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    struct mono began = clock_mono();
    publish_status(a.publish, 101, "", "");
    wait_for_key((struct expected){ "status", "{\"optime\":101}" });
    for (lsn_t lsn = 102; lsn <= 250; lsn++)
        publish_status(a.publish, lsn, "", "");
    wait_for_key((struct expected){ "status", "{\"optime\":250}" });
    ck_assert_int_ge(mono_diff(clock_mono(), began), 1000);
}
END_TEST

START_TEST(positions_rest_after_two_slow_writes)
{
    static const char second[] = "{\"xlog_location\":2}";
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    struct mono resumed = { 0 };
    for (int slow = 0; slow < 2; slow++) {
        run_for(loop, 1100); /* the least interval between two positions */
        etcd_server_signal(&servers, 0, SIGSTOP);
        publish_member_paced(a.publish,
                             slow == 0 ? "{\"xlog_location\":9}" : "{\"xlog_location\":1}");
        publish_status(a.publish, slow == 0 ? 9 : 1, "", "");
        run_for(loop, 400);
        etcd_server_signal(&servers, 0, SIGCONT);
        resumed = clock_mono();
        wait_for_key(
            (struct expected){ "status", slow == 0 ? "{\"optime\":9}" : "{\"optime\":1}" });
    }
    publish_status(a.publish, 2, "", "");
    if (_i == 0)
        wait_for_key((struct expected){ "status", "{\"optime\":2}" });
    else
        wait_for_key((struct expected){ "members/a", second, publish_member_paced });
    ck_assert_int_ge(mono_diff(clock_mono(), resumed), 3000);
}
END_TEST

static bool failsafe_is_committed(struct dcs_node *node)
{
    publish_failsafe(node->publish, NAMES_A); /* as each cycle does */
    return publish_failsafe_committed(node->publish);
}

static bool emptying_is_in_doubt(struct dcs_node *node)
{
    publish_failsafe(node->publish, "{}");
    return !publish_failsafe_committed(node->publish);
}

/* L6: a write that never arrived leaves no doubt behind, also where what it would have changed is wanted
 * again. */
START_TEST(a_doubt_about_failsafe_ends)
{
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    dcs_node_wait(&a, failsafe_is_committed, WAIT_MS);
    etcd_server_kill(&servers, 0);
    dcs_node_wait(&a, emptying_is_in_doubt, WAIT_MS);
    run_for(loop, 2500); /* all its tries */
    ck_assert(!publish_failsafe_committed(a.publish));
    etcd_server_start(&servers, 0);
    dcs_node_wait(&a, failsafe_is_committed, WAIT_MS);
}
END_TEST

/* L6: only who leads writes /failsafe; while nobody knows whether that happened it is not known to be
 * what was last committed. */
START_TEST(failsafe_is_committed_or_in_doubt)
{
    ck_assert(publish_failsafe_committed(a.publish));
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    publish_failsafe(a.publish, NAMES_A);
    ck_assert(!publish_failsafe_committed(a.publish)); /* under way */
    wait_for_key((struct expected){ "failsafe", NAMES_A, publish_failsafe });
    ck_assert(publish_failsafe_committed(a.publish));
    etcd_server_signal(&servers, 0, SIGSTOP);
    dcs_node_wait(&a, emptying_is_in_doubt, WAIT_MS);
    run_for(loop, 2500);
    ck_assert(!publish_failsafe_committed(a.publish));
    etcd_server_signal(&servers, 0, SIGCONT);
}
END_TEST

static void publish_and_change(struct publish *publish, const char *value)
{
    if (strcmp(key_of(&a, "failsafe").value, value) == 0)
        return;
    publish_failsafe(publish, value);
    publish_failsafe(publish, "{}"); /* the former one is under way */
}

/* L6: whom it may name is known in the cycle alone: what could not be written then is not written later. */
START_TEST(failsafe_waits_for_its_cycle)
{
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    wait_for_key((struct expected){ "failsafe", NAMES_A, publish_and_change });
    run_for(loop, 1000);
    ck_assert_str_eq(key_of(&b, "failsafe").value, NAMES_A);
    wait_for_key((struct expected){ "failsafe", "{}", publish_failsafe });
}
END_TEST

static int count_events(struct dcs_node *node)
{
    struct cluster_key key = { .name = "" };
    int n = 0;
    while (cluster_next(node->cluster, "pgvigil/events/", key.name, &key))
        n++;
    return n;
}

static bool ring_is_full(struct dcs_node *node)
{
    return count_events(node) >= LIMIT_EVENTS;
}

static bool sees_the_last_event(struct dcs_node *node)
{
    struct cluster_key key;
    return cluster_get(node->cluster, "pgvigil/events/16", &key) &&
           text_starts_with(key.value, "{\"n\":80,");
}

/* Events of all members share one ring, in the order of their numbers. */
START_TEST(events_make_one_ring)
{
    for (int event = 0; event < 40; event++) {
        char text[32];
        (void)snprintf(text, sizeof(text), "event \"%d\"", event);
        publish_event(a.publish, "test", text);
        publish_event(b.publish, "test", text);
    }
    dcs_node_wait(&a, sees_the_last_event, 3 * WAIT_MS);
    ck_assert_int_eq(count_events(&a), 64);
    struct cluster_key key = key_of(&a, "pgvigil/events/16");
    ck_assert_msg(text_starts_with(key.value, "{\"n\":80,\"at\":\"20"), "%s", key.value);
    key = key_of(&a, "pgvigil/events/17");
    ck_assert_msg(text_starts_with(key.value, "{\"n\":17,\"at\":\"20"), "%s", key.value);
    ck_assert_ptr_nonnull(strstr(key.value, "\"kind\":\"test\",\"text\":\"event \\\""));
}
END_TEST

/* What happens while the store is away is told when it is back. */
START_TEST(events_wait_for_the_dcs)
{
    etcd_server_signal(&servers, 0, SIGSTOP);
    for (int event = 0; event < LIMIT_EVENTS + 10; event++)
        publish_event(a.publish, "test", "while away");
    run_for(loop, 500);
    etcd_server_signal(&servers, 0, SIGCONT);
    dcs_node_wait(&a, ring_is_full, 3 * WAIT_MS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("publish");
    TCase *quick = tcase_create("two nodes");
    tcase_set_timeout(quick, TEST_S);
    tcase_add_checked_fixture(quick, setup, teardown);
    tcase_add_test(quick, the_member_key_follows_the_lease);
    tcase_add_test(quick, a_foreign_value_is_put_right);
    suite_add_tcase(suite, quick);
    TCase *slow = suite_add_slow(suite, "two nodes, what takes longer", TEST_S);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, status_is_the_leaders);
    tcase_add_loop_test(slow, positions_rest_after_two_slow_writes, 0, 2);
    tcase_add_test(slow, events_make_one_ring);
    tcase_add_test(slow, failsafe_is_committed_or_in_doubt);
    tcase_add_test(slow, a_doubt_about_failsafe_ends);
    tcase_add_test(slow, failsafe_waits_for_its_cycle);
    tcase_add_test(slow, events_wait_for_the_dcs);
    return suite_run(suite);
}
