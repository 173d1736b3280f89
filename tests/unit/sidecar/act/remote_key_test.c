/* pgvigil/remote, the copy of standby_cluster, against a real etcd. */
#include "sidecar/act/remote_key.h"

#include <check.h>
#include <string.h>

#include "base/clean.h"
#include "cluster/keys.h"
#include "tests/unit/support/dcs_node.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "tests/unit/support/view_stub.h"
#include "json/json.h"

#define STANDBY_OF(host) "{\"standby_cluster\":{\"host\":\"" host "\"}}"

static struct loop *loop;
static struct etcd_cluster servers;
static struct dcs_node node;
static struct remote_key *remote;
static struct view view;

static void setup(void)
{
    loop = dcs_nodes_start(&servers, 1, &node, NULL);
    remote = remote_key_new(loop, node.etcd, node.cluster);
    view_of_leaderless(&view);
}

static void teardown(void)
{
    remote_key_free(remote);
    dcs_nodes_stop(&servers, &node, NULL);
}

static void put(const char *name, const char *value)
{
    auto_text struct text key = text_newf(LIMIT_PATH, "%s%s", cluster_prefix(node.cluster), name);
    dcs_node_put(&node, text_str(&key), value);
    WAIT_UNTIL(loop, text_equal(cluster_value(node.cluster, name), value));
}

/* Runs one cycle, and returns the stored copy or NULL. */
static const char *copy_after_cycle(void)
{
    view.now = clock_mono();
    remote_key_update(remote, &view);
    return cluster_value(node.cluster, KEY_REMOTE);
}

static bool is_restored(void)
{
    struct cluster_key config;
    ck_assert(cluster_get(node.cluster, KEY_CONFIG, &config));
    return remote_key_restore_standby_section(remote, &view, &config);
}

START_TEST(the_copy_follows_the_section)
{
    put(KEY_CONFIG, "{\"ttl\":7,\"standby_cluster\":{\"host\":\"x\"}}");
    WAIT_UNTIL(loop, text_equal(copy_after_cycle(), STANDBY_OF("x")));
    ck_assert(!is_restored());
    put(KEY_CONFIG, STANDBY_OF("y"));
    WAIT_UNTIL(loop, text_equal(copy_after_cycle(), STANDBY_OF("y")));
    put(KEY_REMOTE, "not JSON");
    WAIT_UNTIL(loop, text_equal(copy_after_cycle(), STANDBY_OF("y")));
}
END_TEST

START_TEST(a_removed_section_applies_without_delay_until_the_promotion)
{
    put(KEY_REMOTE, "{\"standby_cluster\":{\"host\":\"x\",\"recovery_min_apply_delay\":\"1h\"}}");
    put(KEY_CONFIG, "{\"ttl\":7}");
    struct cluster_key config;
    ck_assert(cluster_get(node.cluster, KEY_CONFIG, &config));
    ck_assert(!remote_key_restore_standby_section(NULL, &view, &config));
    ck_assert(remote_key_restore_standby_section(remote, &view, &config));
    auto_json json_t *merged = json_loadb(config.value, config.len, 0, NULL);
    auto_json json_t *expected = json_pack("{s:i,s:{s:s,s:s}}", "ttl", 7, "standby_cluster", "host",
                                           "x", "recovery_min_apply_delay", "0");
    ck_assert_msg(json_equal(merged, expected), "%s", config.value);
    ck_assert_int_gt(config.mod_revision, cluster_revision(node.cluster));

    (void)copy_after_cycle();
    put("other", "1"); /* a round trip to etcd, behind any deletion */
    ck_assert(is_restored());
    view.memory.promotion.cleared_for = VIEW_KEY_REVISION;
    ck_assert(!is_restored());

    view_of_standby(&view); /* the cluster has a primary */
    WAIT_UNTIL(loop, copy_after_cycle() == NULL);
    ck_assert(!is_restored());
}
END_TEST

START_TEST(only_a_valid_removal_starts_a_promotion)
{
    put(KEY_CONFIG, "{}");
    ck_assert(!is_restored()); /* this never was a standby cluster */
    put(KEY_REMOTE, STANDBY_OF("x"));
    ck_assert(is_restored());
    put(KEY_CONFIG, "{\"standby_cluster\":{\"hots\":\"x\"}}");
    ck_assert(!is_restored());
    put(KEY_CONFIG, "not JSON");
    ck_assert(!is_restored());
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("act/remote_key");
    TCase *tests = tcase_create("remote_key");
    tcase_set_timeout(tests, 60);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, the_copy_follows_the_section);
    tcase_add_test(tests, a_removed_section_applies_without_delay_until_the_promotion);
    tcase_add_test(tests, only_a_valid_removal_starts_a_promotion);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
