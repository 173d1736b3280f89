/* What the controller manages beside labels: settings, roll and restarts. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/text.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct controller_world world;

static void setup(void)
{
    world_setup(&world);
}

static void teardown(void)
{
    world_teardown(&world);
}

static void objects(const char *revision)
{
    kube_api_put(world.api, "/apis/apps/v1/namespaces/x/statefulsets/db",
                 json_pack("{s:{s:s,s:i,s:{s:s}},s:{s:i},s:{s:i,s:s}}", "metadata", "uid", "u-set",
                           "generation", 1, "annotations", "pgvigil/revision", "r", "spec",
                           "replicas", 2, "status", "observedGeneration", 1, "updateRevision",
                           revision));
    kube_api_put(world.api, "/apis/apps/v1/namespaces/x/deployments/db-witness",
                 json_pack("{s:{s:i,s:{s:s}},s:{s:i},s:{s:i,s:i,s:i,s:i}}", "metadata",
                           "generation", 1, "annotations", "pgvigil/revision", "r", "spec",
                           "replicas", 1, "status", "observedGeneration", 1, "updatedReplicas", 1,
                           "replicas", 1, "availableReplicas", 1));
}

static void settings(const char *yaml)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:s}}", "data", "config.yml", yaml));
}

static bool config_is(void *arg)
{
    auto_json json_t *shown = json_deep_copy(kube_api_get(world.api, "/config"));
    json_object_del(shown, "metadata");
    auto_text struct text text = text_new(1000);
    json_write(&text, shown);
    return strcmp(text_str(&text), arg) == 0;
}

static void annotated_settings(const char *key, const char *value)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:{s:s}},s:{s:s}}", "metadata", "annotations", key, value, "data",
                           "config.yml", "ttl: 7\n"));
}

START_TEST(only_an_explicit_false_promotes)
{
    static char standby[] = "{\"ttl\":7,\"standby_cluster\":{\"host\":\"a\"}}";
    static char promoted[] = "{\"ttl\":7,\"standby_cluster\":{}}";
    setenv("PGVIGIL_MANAGE", "settings,events,roll", 1);
    objects("r");
    kube_api_put(world.api, "/config", json_loads(standby, 0, NULL));
    world_key(&world, "config", standby);
    world_key(&world, "pgvigil/values", "{\"standby_cluster\":{\"host\":\"a\"}}");
    settings("ttl: 7\n");
    (void)world_begin(&world, 0, "c-0");
    world_expect_event(&world, "PromotionNotRequested");
    world_expect_key(&world, "pgvigil/values", "ttl");
    ck_assert(config_is(standby));
    annotated_settings("pgvigil/promote", "true");
    ck_assert(until(world.loop, config_is, promoted, 10000));
}
END_TEST

START_TEST(a_promotion_by_hand_is_kept_and_reported)
{
    static char patched[] = "{\"ttl\":7,\"standby_cluster\":{\"host\":\"a\"}}";
    static char promoted[] = "{\"ttl\":7}";
    setenv("PGVIGIL_MANAGE", "settings,events,roll", 1);
    objects("r");
    kube_api_put(world.api, "/config", json_pack("{s:i}", "ttl", 5));
    settings("ttl: 7\nstandby_cluster: {host: a}\n");
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, config_is, patched, 10000));
    world_key(&world, "config", patched);
    world_expect_key(&world, "pgvigil/values", "standby_cluster");
    ck_assert_ptr_null(
        kube_api_find(world.api, "/api/v1/namespaces/x/events", "reason", "PromotedOutsideValues"));
    kube_api_put(world.api, "/config", json_loads(promoted, 0, NULL));
    world_key(&world, "config", promoted);
    world_expect_event(&world, "PromotedOutsideValues");
    ck_assert(config_is(promoted));
}
END_TEST

START_TEST(settings_are_merged)
{
    setenv("PGVIGIL_MANAGE", "settings,events,roll", 1);
    objects("r");
    kube_api_put(world.api, "/config", json_pack("{s:i,s:b}", "ttl", 5, "check_timeline", 1));
    settings("ttl: 7\npostgresql: {parameters: {work_mem: 8MB}}\n");
    (void)world_begin(&world, 0, "c-0");
    static const char merged[] = "{\"ttl\":7,\"check_timeline\":true,\"postgresql\":{"
                                 "\"parameters\":{\"work_mem\":\"8MB\"}}}";
    ck_assert(until(world.loop, config_is, (void *)(uintptr_t)merged, 10000));
    world_key(&world, "config", merged); /* what the leader would have written */
    world_expect_key(&world, "pgvigil/values", "work_mem");
    settings("ttl: 7\n");
    static const char dropped[] = "{\"ttl\":7,\"check_timeline\":true,\"postgresql\":{"
                                  "\"parameters\":{}}}";
    ck_assert(until(world.loop, config_is, (void *)(uintptr_t)dropped, 10000));
    world_key(&world, "config", dropped);
    world_expect_key(&world, "pgvigil/rollout", "revision"); /* it has seen the StatefulSet */
    kube_api_delete(world.api, "/config");                   /* the leader refuses */
    settings("ttl: 1\n");
    world_expect_event(&world, "SettingsRefused");
    const json_t *event =
        kube_api_find(world.api, "/api/v1/namespaces/x/events", "reason", "SettingsRefused");
    const json_t *about = json_object_get(event, "involvedObject");
    ck_assert_str_eq(json_string_value(json_object_get(about, "uid")), "u-set");
}
END_TEST

/* The rollback arrives before the upgrade is recorded in pgvigil/values. */
START_TEST(immediate_rollback_without_a_leader)
{
    static char upgraded[] = "{\"ttl\":5,\"check_timeline\":true}", original[] = "{\"ttl\":5}";
    setenv("PGVIGIL_MANAGE", "settings", 1);
    world_key(&world, "leader", NULL);
    kube_api_put(world.api, "/config", json_pack("{s:i}", "ttl", 5));
    settings("ttl: 5\ncheck_timeline: true\n");
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, config_is, upgraded, 10000));
    world_key(&world, "config", upgraded);
    settings("ttl: 5\n");
    ck_assert(until(world.loop, config_is, original, 10000));
}
END_TEST

START_TEST(alarm_event_without_a_leader)
{
    char at[CLOCK_ISO_MAX], message[800], entry[1000];
    setenv("PGVIGIL_MANAGE", "events", 1);
    world_key(&world, "leader", NULL);
    (void)snprintf(message, sizeof(message), "start-failed: %0760d", 1);
    (void)snprintf(entry, sizeof(entry),
                   "{\"at\":\"%s\",\"member\":\"db-0\",\"kind\":\"alarm\",\"text\":\"%s\"}",
                   clock_iso(clock_wall(), at), message);
    world_key(&world, "pgvigil/events/00", entry);
    (void)world_begin(&world, 0, "c-0");
    world_expect_event(&world, "StartFailed");
    const json_t *event =
        kube_api_find(world.api, "/api/v1/namespaces/x/events", "message", message);
    ck_assert_pstr_eq(json_string_value(json_object_get(event, "type")), "Warning");
}
END_TEST

static bool is_gone(void *arg)
{
    return kube_api_get(world.api, arg) == NULL;
}

START_TEST(the_roll_and_what_is_scaled_in)
{
    setenv("PGVIGIL_MANAGE", "roll,scale", 1);
    const char *port = strrchr(world.dcs.urls[0], ':');
    auto_text struct text voters = text_newf(
        LIMIT_PATH, "db-0.localhost%s,db-1.localhost%s,db-witness.localhost%s", port, port, port);
    setenv("PGVIGIL_ETCD3_HOSTS", text_str(&voters), 1);
    world_key(&world, "members/db-2", "{\"state\":\"stopped\",\"role\":\"replica\"}");
    kube_api_put(world.api, "/pgvigil/members/db-2", json_object());
    world_pod(&world, "db-3", "data", "n3"); /* never joined: the leader knows nothing of it */
    objects("new");
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, is_gone, (void *)(uintptr_t)"/pgvigil/members/db-2", 10000));
    kube_api_delete(world.api, WORLD_PODS "db-3");
    world_expect_key(&world, "pgvigil/rollout", "waiting until all pods have been ready for 10 s");
    ck_assert_ptr_nonnull(kube_api_get(world.api, WORLD_PODS "db-1"));
    ck_assert(until(world.loop, is_gone, (void *)(uintptr_t)WORLD_PODS "db-1", 20000));
    ck_assert_ptr_nonnull(kube_api_get(world.api, WORLD_PODS "db-0"));
    world_expect_key(&world, "pgvigil/rollout", "not every pod is ready");
}
END_TEST

START_TEST(a_pause_that_cannot_be_read_holds_the_roll)
{
    static const char *const configs[] = { "{\"pause\":\"maybe\"}", "{\"pause\":tr", "[]",
                                           "{\"pause\":\"on\"}" };
    setenv("PGVIGIL_MANAGE", "roll", 1);
    world_key(&world, "config", configs[_i]);
    objects("new");
    (void)world_begin(&world, 0, "c-0");
    world_expect_key(&world, "pgvigil/rollout", _i < 3 ? "cannot be read" : "is paused");
    world_key(&world, "config", "{\"pause\":\"off\"}");
    world_expect_key(&world, "pgvigil/rollout", "until all pods have been ready");
}
END_TEST

static void never_ready(const char *name)
{
    char path[200];
    (void)snprintf(path, sizeof(path), WORLD_PODS "%s", name);
    json_t *object = json_deep_copy(kube_api_get(world.api, path));
    json_object_set_new(json_object_get(object, "status"), "conditions", json_array());
    kube_api_put(world.api, path, object);
}

/* An image that does not exist, a node that nobody has: the pods do not run, and there is no etcd. */
START_TEST(a_mistake_in_the_first_installation)
{
    setenv("PGVIGIL_MANAGE", "roll", 1);
    never_ready("db-0");
    never_ready("db-1");
    objects("new");
    etcd_server_kill(&world.dcs, 0);
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, is_gone, (void *)(uintptr_t)WORLD_PODS "db-0", 50000));
    ck_assert_ptr_nonnull(kube_api_get(world.api, WORLD_PODS "db-1"));
}
END_TEST

static void pending(const char *name, const char *parameter)
{
    char more[200];
    (void)snprintf(more, sizeof(more),
                   ",\"pending_restart\":true,\"pending_restart_reason\":{\"%s\":{}}", parameter);
    world_member(&world, name, "replica", more);
}

static void label_revision(const char *name, const char *revision)
{
    char path[200];
    (void)snprintf(path, sizeof(path), WORLD_PODS "%s", name);
    json_t *object = json_deep_copy(kube_api_get(world.api, path));
    json_object_set_new(json_object_get(json_object_get(object, "metadata"), "labels"),
                        "controller-revision-hash", json_string(revision));
    kube_api_put(world.api, path, object);
}

static void restore_settings(const char *installation, const char *restore, const char *target)
{
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:s,s:{s:s,s:s}},s:{s:s}}", "metadata", "uid", installation,
                           "annotations", "pgvigil/restore", restore, "pgvigil/restore-target",
                           target, "data", "config.yml", "ttl: 7\n"));
}

START_TEST(a_restore_that_did_not_run_is_reported)
{
    setenv("PGVIGIL_MANAGE", "settings,events,roll", 1);
    objects("hash");
    label_revision("db-0", "hash");
    label_revision("db-1", "hash");
    world_key(&world, "config", "{\"ttl\":7}");
    restore_settings("u-1", "first", "noon");
    (void)world_begin(&world, 0, "c-0");
    world_expect_key(&world, "pgvigil/origin", "first");
    world_expect_key(&world, "pgvigil/rollout", "\"done\":true");
    ck_assert_ptr_null(
        kube_api_find(world.api, "/api/v1/namespaces/x/events", "reason", "RestoreIgnored"));
    restore_settings("u-2", "first", "noon");
    world_expect_key(&world, "pgvigil/origin", "u-2");
    world_expect_event(&world, "RestoreIgnored");
    restore_settings("u-2", "moved", "noon");
    world_expect_key(&world, "pgvigil/origin", "moved");
    world_expect_key(&world, "pgvigil/rollout", "\"done\":true");
    restore_settings("u-2", "later", "night");
    world_expect_key(&world, "pgvigil/rollout", "was not run");
    restore_settings("u-2", "moved", "noon");
    world_expect_key(&world, "pgvigil/rollout", "\"done\":true");
    restore_settings("u-3", "moved", "noon");
    world_expect_key(&world, "pgvigil/origin", "u-3");
    world_expect_key(&world, "pgvigil/rollout", "\"done\":true");
    restore_settings("u-4", "elsewhere", "noon");
    world_expect_key(&world, "pgvigil/rollout", "or on new volumes");
}
END_TEST

static bool was_restarted(void *)
{
    return kube_api_get(world.api, "/restart/?") != NULL;
}

/* What the values set is restarted for, what a person has set by edit-config is not; no pod goes. */
START_TEST(parameters_that_wait_for_a_restart)
{
    setenv("PGVIGIL_MANAGE", "settings,roll", 1);
    objects("hash");
    settings("postgresql: {parameters: {max_connections: 200}}\n");
    world_key(&world, "config",
              "{\"ttl\":5,\"postgresql\":{\"parameters\":{\"max_connections\":200}}}");
    label_revision("db-0", "hash");
    label_revision("db-1", "hash");
    pending("db-1", "wal_buffers");
    (void)world_begin(&world, 0, "c-0");
    world_expect_key(&world, "pgvigil/rollout", "the chart's settings have not been applied yet");
    world_expect_key(&world, "pgvigil/values", "max_connections");
    world_expect_key(&world, "pgvigil/rollout", "\"done\":true");
    ck_assert(!was_restarted(NULL));
    kube_api_put(world.api, "/patroni",
                 json_pack("{s:{s:[{s:s}]}}", "pgvigil", "alarms", "code", "config-rejected"));
    world_expect_key(&world, "pgvigil/rollout", "config-rejected");
    pending("db-1", "max_connections");
    ck_assert(!until(world.loop, was_restarted, NULL, 1500));
    kube_api_put(world.api, "/patroni", json_object());
    ck_assert(until(world.loop, was_restarted, NULL, 10000));
    const json_t *order = kube_api_get(world.api, "/restart/?");
    ck_assert(json_is_true(json_object_get(order, "restart_pending")));
    ck_assert_ptr_nonnull(kube_api_get(world.api, WORLD_PODS "db-1"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller_manage");
    TCase *tcase = tcase_create("controller_manage");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, only_an_explicit_false_promotes);
    tcase_add_test(tcase, a_promotion_by_hand_is_kept_and_reported);
    tcase_add_test(tcase, a_restore_that_did_not_run_is_reported);
    tcase_add_test(tcase, settings_are_merged);
    tcase_add_test(tcase, immediate_rollback_without_a_leader);
    tcase_add_test(tcase, alarm_event_without_a_leader);
    suite_add_tcase(suite, tcase);
    TCase *slow = suite_add_slow(suite, "slow", 60);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, a_mistake_in_the_first_installation);
    tcase_add_test(slow, the_roll_and_what_is_scaled_in);
    tcase_add_loop_test(slow, a_pause_that_cannot_be_read_holds_the_roll, 0, 4);
    tcase_add_test(slow, parameters_that_wait_for_a_restart);
    return suite_run(suite);
}
