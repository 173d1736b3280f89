#include "sidecar/observe/cluster.h"

#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "../../support/dcs_node.h"
#include "base/clock.h"
#include "base/mem.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct loop *loop;
static struct etcd_cluster servers;
/* Not on a stack: what a failed check leaves armed still points there. */
static struct dcs_node a;
static struct dcs_node b;

static void setup_servers(int n)
{
    loop = dcs_nodes_start(&servers, n, &a, NULL);
}

static void setup(void)
{
    setup_servers(1);
}

static void setup_three(void)
{
    setup_servers(3);
}

static void teardown(void)
{
    dcs_nodes_stop(&servers, &a, NULL);
}

static bool has_value(const char *name, const char *value)
{
    const char *is = cluster_value(a.cluster, name);
    return is == NULL || value == NULL ? is == value : strcmp(is, value) == 0;
}

/* NULL deletes the key. */
static void put_and_see(const char *name, const char *value)
{
    char key[LIMIT_PATH];
    (void)snprintf(key, sizeof(key), "/service/t/%s", name);
    dcs_node_put(&a, key, value);
    WAIT_UNTIL(loop, has_value(name, value));
}

static bool sees(struct dcs_node *node, const char *config)
{
    const char *value = cluster_value(node->cluster, "config");
    return value != NULL && strcmp(value, config) == 0;
}

static bool sees_one(struct dcs_node *node)
{
    return sees(node, "1");
}

static bool sees_two(struct dcs_node *node)
{
    return sees(node, "2");
}

static bool is_reachable(struct dcs_node *node)
{
    struct view *view = dcs_node_view(node);
    bool reachable = view->dcs.reachable;
    free(view);
    return reachable;
}

static bool is_unreachable(struct dcs_node *node)
{
    return !is_reachable(node);
}

/* A change by anybody is in the view within moments. */
START_TEST(the_watch_tells)
{
    int changes = a.changes;
    dcs_node_put(&a, "/service/t/config", "1");
    dcs_node_put(&a, "/service/t/config", "2");
    dcs_node_wait(&a, sees_two, 200);
    ck_assert_int_gt(a.changes, changes);
    struct cluster_key key;
    ck_assert(cluster_get(a.cluster, "config", &key));
    ck_assert_int_eq(key.mod_revision, key.create_revision + 1);
    put_and_see("config", NULL);
    ck_assert(!cluster_get(a.cluster, "config", &key));
    dcs_node_put(&a, "/service/other/config", "3"); /* not ours */
    run_for(loop, 100);
    ck_assert(!cluster_get(a.cluster, "config", &key));
}
END_TEST

/* What changed while etcd was away is seen after its restart, and the view says that it was away.
 * */
START_TEST(the_watch_survives_a_restart)
{
    dcs_node_put(&a, "/service/t/config", "1");
    dcs_node_wait(&a, sees_one, 2000);
    etcd_server_kill(&servers, 0);
    dcs_node_wait(&a, is_unreachable, DCS_NODES_TTL_MS);
    struct view *view = dcs_node_view(&a);
    ck_assert(view->dcs.loaded); /* the last that was seen, with its age */
    ck_assert_int_ge(view->dcs.age_ms, 1000);
    ck_assert(dcs_has_config(&view->dcs));
    free(view);
    etcd_server_start(&servers, 0);
    dcs_node_put(&a, "/service/t/config", "2");
    dcs_node_wait(&a, sees_two, 2000);
    dcs_node_wait(&a, is_reachable, 2000);
    dcs_node_put(&a, "/service/t/config", "1");
    dcs_node_put(&a, "/service/t/config", "2");
    dcs_node_wait(&a, sees_two, 500);
}
END_TEST

static bool sees_leader(struct dcs_node *node)
{
    return cluster_value(node->cluster, "leader") != NULL;
}

static bool sees_no_leader(struct dcs_node *node)
{
    return !sees_leader(node);
}

/* As a cycle would: again, until nothing is in its way. */
static bool takes_key(struct dcs_node *node)
{
    return dcs_node_step(node, STEP_ACQUIRE_KEY, "") == ERR_OK;
}

/* Failover time bounds: the etcd member that we watch vanishes without a word, and the leader with
 * it: its key's end is seen within ttl + 1 s, through another member. */
START_TEST(a_silent_endpoint_is_left)
{
    dcs_node_start(&b, &servers, "b", DCS_NODES_TTL_MS);
    for (int server = 0; server < 3; server++) {
        dcs_node_wait(&b, takes_key, 10000);
        dcs_node_wait(&b, dcs_node_holds, 2000);
        dcs_node_wait(&a, sees_leader, 5000);
        struct mono last = lease_keeper_lease(b.keeper)->held_until;
        etcd_server_signal(&servers, server, SIGSTOP);
        lease_keeper_suspend_renewal(b.keeper, true);
        dcs_node_wait(&a, sees_no_leader, DCS_NODES_TTL_MS + 4000);
        /* A raft leader that is lost in the same moment extends leases: ttl + 2 x election + ... */
        ck_assert_int_lt(mono_diff(clock_mono(), last), DCS_NODES_TTL_MS + 2000);
        /* Not thawed: etcd 3.5.16's former raft leader then revokes leases that live. */
        etcd_server_kill(&servers, server);
        etcd_server_start(&servers, server);
        lease_keeper_suspend_renewal(b.keeper, false);
        keeper_revoke_lease(lease_keeper_state(b.keeper), clock_mono());
        lease_keeper_run_effects(b.keeper);
        etcd_server_wait(&servers, b.etcd, server);
    }
    dcs_node_stop(&b);
}
END_TEST

/* At rest nobody asks what the watch tells: a leader's renewals leave traces, so that there are only the
 * renewals themselves, a keepalive and a read or transaction each: with the key every ttl/4, without
 * it every 2/5 of the ttl. Where no trace comes the watch is looked at again. */
START_TEST(at_rest_few_requests)
{
    dcs_node_start(&b, &servers, "b", DCS_NODES_TTL_MS);
    dcs_node_wait(&b, dcs_node_ready, 5000);
    ck_assert_msg(dcs_node_step(&b, STEP_ACQUIRE_KEY, "") == ERR_OK, "%s", b.error);
    dcs_node_wait(&b, dcs_node_holds, 2000);
    run_for(loop, DCS_NODES_TTL_MS / 2);
    uint64_t of_a = etcd_request_count(a.etcd);
    uint64_t of_b = etcd_request_count(b.etcd);
    for (int part = 0; part < 8; part++) {
        run_for(loop, DCS_NODES_TTL_MS / 4);
        ck_assert(is_reachable(&a));
        ck_assert(is_reachable(&b));
    }
    of_a = etcd_request_count(a.etcd) - of_a;
    of_b = etcd_request_count(b.etcd) - of_b;
    ck_assert_uint_ge(of_a, 8);
    ck_assert_uint_le(of_a, 12);
    ck_assert_uint_ge(of_b, 14);
    ck_assert_uint_le(of_b, 18);
    lease_keeper_suspend_renewal(b.keeper, true);
    run_for(loop, DCS_NODES_TTL_MS / 2);
    of_a = etcd_request_count(a.etcd);
    run_for(loop, DCS_NODES_TTL_MS);
    ck_assert_uint_ge(etcd_request_count(a.etcd) - of_a, 4 + 2);
    dcs_node_stop(&b);
}
END_TEST

/* S6: without /sync, the revision at which it was first missed stands in for its own. */
START_TEST(identity_without_sync)
{
    struct dcs_identity first = cluster_identity(a.cluster);
    ck_assert(first.cluster_id != 0 && first.sync_revision != 0);
    put_and_see("config", "1");
    ck_assert_int_eq(cluster_identity(a.cluster).sync_revision, first.sync_revision);
}
END_TEST

static bool is_another(struct dcs_node *node)
{
    struct view *view = dcs_node_view(node);
    bool loaded = view->dcs.loaded;
    free(view);
    return loaded && cluster_identity(node->cluster).sync_revision < 50;
}

/* S6: an etcd that was made anew behind our back: nothing of the former one is believed, and the
 * volume is asked about the new one. */
START_TEST(a_dcs_made_anew_is_noticed)
{
    for (int write = 0; write < 50; write++)
        dcs_node_put(&a, "/service/t/config", "1");
    put_and_see("sync", "{\"leader\":\"b\",\"quorum\":0}");
    struct view *view = dcs_node_view(&a);
    ck_assert(view->dcs.sync.exists && dcs_has_config(&view->dcs));
    ck_assert_int_eq(cluster_identity(a.cluster).sync_revision, view->dcs.sync.mod_revision);
    ck_assert_int_gt(cluster_identity(a.cluster).sync_revision, 50);
    free(view);
    etcd_server_kill(&servers, 0);
    char command[200];
    (void)snprintf(command, sizeof(command), "%s/m0", servers.dir);
    const char *argv[] = { "rm", "-rf", command, NULL };
    run_wait(&servers, argv);
    etcd_server_start(&servers, 0);
    dcs_node_wait(&a, is_another, 10000);
    view = dcs_node_view(&a);
    ck_assert(!view->dcs.sync.exists && !dcs_has_config(&view->dcs));
    free(view);
}
END_TEST

/* Part 4: a wish counts as made after the loss only if it was written after the key had vanished.
 * */
START_TEST(a_wish_is_dated)
{
    ck_assert_int_eq(dcs_node_step(&a, STEP_ACQUIRE_KEY, ""), ERR_OK);
    dcs_node_put(&a, "/service/t/failover", "{\"member\":\"b\"}");
    dcs_node_put(&a, "/service/t/leader", NULL);
    dcs_node_wait(&a, sees_no_leader, 500);
    run_for(loop, 200);
    struct view *view = dcs_node_view(&a);
    ck_assert(view->dcs.failover.exists && view->dcs.failover.due);
    ck_assert(!view->dcs.failover.after_leader_loss);
    ck_assert_int_ge(view->dcs.failover.age_ms, 100);
    free(view);
    put_and_see("failover", "{\"member\":\"b\",\"x\":1}");
    view = dcs_node_view(&a);
    ck_assert(view->dcs.failover.after_leader_loss);
    ck_assert_int_lt(view->dcs.failover.age_ms, 200);
    free(view);
}
END_TEST

/* A scheduled wish is due from its time on, and not for ever. */
START_TEST(a_scheduled_wish_waits)
{
    static const struct {
        int64_t from_now_ms;
        bool due, stale;
    } cases[] = { { 60000, false, false }, { -1000, true, false }, { -600000, false, true } };
    for (size_t at = 0; at < sizeof(cases) / sizeof(cases[0]); at++) {
        char iso[CLOCK_ISO_MAX];
        char value[200];
        struct wall when = { clock_wall().ms + cases[at].from_now_ms };
        (void)snprintf(value, sizeof(value),
                       "{\"leader\":\"a\",\"member\":\"b\",\"scheduled_at\":\"%s\"}",
                       clock_iso(when, iso));
        put_and_see("failover", value);
        struct view *view = dcs_node_view(&a);
        ck_assert(view->dcs.failover.exists);
        ck_assert_msg(view->dcs.failover.due == cases[at].due, "%s", value);
        ck_assert_msg(view->dcs.failover.stale == cases[at].stale, "%s", value);
        free(view);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster");
    TCase *quick = tcase_create("one etcd");
    tcase_set_timeout(quick, 60);
    tcase_add_checked_fixture(quick, setup, teardown);
    tcase_add_test(quick, the_watch_tells);
    tcase_add_test(quick, a_wish_is_dated);
    tcase_add_test(quick, a_scheduled_wish_waits);
    suite_add_tcase(suite, quick);
    TCase *slow = suite_add_slow(suite, "one etcd, what takes longer", 60);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, identity_without_sync);
    tcase_add_test(slow, at_rest_few_requests);
    tcase_add_test(slow, the_watch_survives_a_restart);
    tcase_add_test(slow, a_dcs_made_anew_is_noticed);
    TCase *three = suite_add_slow(suite, "three etcds", 90);
    tcase_add_checked_fixture(three, setup_three, teardown);
    tcase_add_test(three, a_silent_endpoint_is_left);
    return suite_run(suite);
}
