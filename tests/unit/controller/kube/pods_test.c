#include "controller/kube/pods.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

static json_t *example(void)
{
    return json_pack("{s:{s:s,s:s,s:s,s:{s:s,s:s,s:s}},s:{s:s,s:[{s:s,s:{s:s}},{s:s,s:{}},"
                     "{s:s,s:{s:s}}]},s:{s:s,s:s,s:[{s:s},{s:s}]}}",
                     "metadata", "name", "db-0", "uid", "u", "resourceVersion", "7", "labels",
                     "role", "primary", "app.kubernetes.io/component", "data",
                     "controller-revision-hash", "h", "spec", "nodeName", "n0", "volumes", "name",
                     "data", "persistentVolumeClaim", "claimName", "data-db-0", "name", "tmp",
                     "emptyDir", "name", "etcd", "persistentVolumeClaim", "claimName", "etcd-db-0",
                     "status", "phase", "Running", "podIP", "10.0.0.1", "podIPs", "ip", "10.0.0.1",
                     "ip", "fd00::1");
}

START_TEST(the_images_of_an_upgrade_come_from_annotations)
{
    auto_json json_t *object = example();
    json_object_set_new(
        json_object_get(object, "metadata"), "annotations",
        json_pack("{s:s,s:s}", "pgvigil/upgrade-from", "old", "pgvigil/upgrade-to", "new"));
    struct pod pod;
    struct err err;
    ck_assert_int_eq(pod_from_json(object, "role", &pod, &err), ERR_OK);
    ck_assert_str_eq(pod.upgrade.old_image, "old");
    ck_assert_str_eq(pod.upgrade.new_image, "new");
}
END_TEST

START_TEST(a_pod)
{
    auto_json json_t *object = example();
    struct pod pod;
    struct err err;
    ck_assert_msg(pod_from_json(object, "role", &pod, &err) == ERR_OK, "%s", err.text);
    ck_assert_str_eq(pod.name, "db-0");
    ck_assert_int_eq(pod.version, 7);
    ck_assert_int_eq(pod.component, COMPONENT_DATA);
    ck_assert_str_eq(pod.label, "primary");
    ck_assert_str_eq(pod.revision, "h");
    ck_assert_str_eq(pod.node, "n0");
    ck_assert_str_eq(pod.claims, "data-db-0 etcd-db-0");
    ck_assert_str_eq(pod.address, "10.0.0.1");
    ck_assert_str_eq(pod.secondary_address, "fd00::1");
    ck_assert(!pod.ready && !pod.ended && !pod.deleting);
    json_object_del(json_object_get(object, "metadata"), "uid");
    ck_assert_int_eq(pod_from_json(object, "role", &pod, &err), ERR_PROTOCOL);
}
END_TEST

/* The Event NodeLost tells the administrator to delete these claims. */
START_TEST(shared_claims_are_not_its_own)
{
    static const char *const shared[][2] = { { "repository-backup", "db-backup" },
                                             { "repository-restore", "data-db-0" },
                                             { "exports", "exports" },
                                             { "wal", "wal-db-01" } };
    auto_json json_t *object = example();
    json_object_set_new(json_object_get(object, "metadata"), "namespace", json_string("shop"));
    json_t *volumes = json_object_get(json_object_get(object, "spec"), "volumes");
    for (size_t i = 0; i < sizeof(shared) / sizeof(shared[0]); i++)
        json_array_append_new(volumes,
                              json_pack("{s:s,s:{s:s}}", "name", shared[i][0],
                                        "persistentVolumeClaim", "claimName", shared[i][1]));
    struct pod pod;
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    ck_assert_str_eq(pod.claims, "data-db-0 etcd-db-0");
    ck_assert_str_eq(pod.namespace, "shop");
}
END_TEST

static struct pod with_readiness(const char *status, const char *changed)
{
    auto_json json_t *object = example();
    json_t *of = json_object_get(object, "status");
    struct pod pod;
    json_object_set_new(of, "startTime", json_string("2026-01-31T10:00:00Z"));
    json_object_set_new(of, "conditions",
                        json_pack("[{s:s,s:s,s:s}]", "type", "Ready", "status", status,
                                  "lastTransitionTime", changed));
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    return pod;
}

/* Kubernetes gives no reason where it speaks for a kubelet that is silent, and leaves the rest as that said it last. */
START_TEST(a_pod_that_is_not_heard_of)
{
    auto_json json_t *object = example();
    json_t *status = json_object_get(object, "status");
    struct pod pod;
    json_object_set_new(status, "conditions",
                        json_pack("[{s:s,s:s},{s:s,s:s}]", "type", "Ready", "status", "False",
                                  "type", "ContainersReady", "status", "True"));
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    ck_assert(pod.node_unreachable);
    json_object_set_new(json_array_get(json_object_get(status, "conditions"), 0), "reason",
                        json_string("ReadinessGatesNotReady"));
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    ck_assert(!pod.node_unreachable);
}
END_TEST

/* What the scheduler says, and whether anything has begun. */
START_TEST(a_pod_without_a_node)
{
    auto_json json_t *object = example();
    json_t *status = json_object_get(object, "status");
    struct pod pod;
    json_object_set_new(status, "conditions",
                        json_pack("[{s:s,s:s,s:s}]", "type", "PodScheduled", "status", "False",
                                  "message", "0/4 nodes are available"));
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    ck_assert_str_eq(pod.pending, "0/4 nodes are available");
    ck_assert(!pod.has_running_container);
    json_object_set_new(
        status, "initContainerStatuses",
        json_pack("[{s:{s:{}}},{s:{s:{}}}]", "state", "terminated", "state", "running"));
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    ck_assert(pod.has_running_container);
}
END_TEST

START_TEST(whether_it_was_ever_ready)
{
    struct pod pod = with_readiness("True", "2026-01-31T10:00:07Z");
    ck_assert(pod.ready && pod.was_ready);
    pod = with_readiness("False", "2026-01-31T10:00:09Z");
    ck_assert(!pod.ready && pod.was_ready);
    pod = with_readiness("False", "2026-01-31T10:00:01Z"); /* the kubelet's first word */
    ck_assert(!pod.ready && !pod.was_ready);
}
END_TEST

/* After evictions: they are kept, and would fill the table. */
START_TEST(ended_pods_without_data_are_gone)
{
    static struct pod_table table;
    struct pod pod = { .component = COMPONENT_WITNESS, .uid = "u", .version = 1 };
    for (int i = 0; i < 2 * LIMIT_PODS; i++) {
        (void)snprintf(pod.name, sizeof(pod.name), "db-witness-%d", i);
        pod.ended = false;
        ck_assert(pod_table_put(&table, &pod));
        pod.ended = true;
        ck_assert(pod_table_put(&table, &pod));
        ck_assert(!pod_table_put(&table, &pod));
    }
    ck_assert_uint_eq(table.pods.n, 0);
    pod.component = COMPONENT_DATA; /* its member is still to be looked after */
    for (int i = 0; i < LIMIT_PODS; i++) {
        (void)snprintf(pod.name, sizeof(pod.name), "db-%d", i);
        ck_assert(pod_table_put(&table, &pod));
    }
    (void)snprintf(pod.name, sizeof(pod.name), "one-too-many");
    ck_assert(!pod_table_put(&table, &pod));
    ck_assert(table.full);
    ck_assert(pod_table_remove(&table, "db-0", "u"));
    ck_assert(pod_table_put(&table, &pod));
}
END_TEST

START_TEST(poolers_make_room_for_a_member)
{
    static struct pod_table table;
    struct pod pod = { .component = COMPONENT_OTHER, .uid = "u", .version = 1 };
    for (int i = 0; i < LIMIT_PODS; i++) {
        (void)snprintf(pod.name, sizeof(pod.name), "db-pooler-%d", i);
        ck_assert(pod_table_put(&table, &pod));
    }
    pod = (struct pod){ .component = COMPONENT_DATA, .name = "db-0", .uid = "u", .version = 1 };
    ck_assert(pod_table_put(&table, &pod));
    ck_assert_ptr_nonnull(pod_table_find(&table, "db-0", "u"));
}
END_TEST

/* The answer to a patch may overtake the watch; a list is right even where etcd was set back. */
START_TEST(versions)
{
    static struct pod_table table;
    struct pod pod = { .component = COMPONENT_DATA, .name = "db-0", .uid = "u", .version = 9 };
    ck_assert(pod_table_put(&table, &pod));
    pod.version = 7;
    pod.ready = true;
    ck_assert(!pod_table_put(&table, &pod));
    pod_table_begin_relist(&table);
    ck_assert(pod_table_put(&table, &pod));
    ck_assert(!pod_table_end_relist(&table));
    ck_assert(table.pods.pod[0].ready);
}
END_TEST

static struct pod with_changes(json_t *changes)
{
    auto_json json_t *object = example();
    struct pod pod;
    ck_assert_int_eq(json_object_update_recursive(object, changes), 0);
    json_decref(changes);
    ck_assert_int_eq(pod_from_json(object, "role", &pod, NULL), ERR_OK);
    return pod;
}

START_TEST(only_the_controllers_own_gate_and_finalizer_count)
{
    const bool own = _i == 0;
    const struct pod pod = with_changes(
        json_pack("{s:{s:[s,s*],s:{s:s}},s:{s:[{s:s},{s:s}]}}", "metadata", "finalizers",
                  "example.com/a", own ? POD_REPLACING_FINALIZER : NULL, "annotations",
                  POD_SOURCE_ANNOTATION, "u-0", "spec", "schedulingGates", "name", "example.com/a",
                  "name", own ? POD_SCHEDULING_GATE : "example.com/b"));
    ck_assert(pod.replacing == own && pod.gated == own);
    ck_assert_str_eq(pod.source_uid, "u-0");
}
END_TEST

START_TEST(a_pod_has_ended_only_in_a_final_phase)
{
    static const char *const phases[] = { "Succeeded", "Failed", "Unknown", "Pending" };
    const struct pod pod = with_changes(json_pack("{s:{s:s}}", "status", "phase", phases[_i]));
    ck_assert_int_eq(pod.ended, _i < 2);
}
END_TEST

START_TEST(a_late_update_of_a_replaced_pod_is_ignored)
{
    static struct pod_table table;
    const struct pod old = { .name = "db-0", .uid = "old", .version = 1, .maybe_primary = true };
    const struct pod new = { .name = "db-0", .uid = "new", .version = 2 };
    ck_assert(pod_table_put(&table, &old) && pod_table_put(&table, &new));
    ck_assert(!pod_table_put(&table, &old) && !pod_table_remove(&table, old.name, old.uid));
    ck_assert_uint_eq(table.pods.n, 1);
    ck_assert_str_eq(table.pods.pod[0].uid, "new");
    ck_assert(!table.pods.pod[0].maybe_primary);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pods");
    TCase *tcase = tcase_create("pods");
    tcase_add_test(tcase, the_images_of_an_upgrade_come_from_annotations);
    tcase_add_test(tcase, a_pod);
    tcase_add_test(tcase, shared_claims_are_not_its_own);
    tcase_add_test(tcase, a_pod_that_is_not_heard_of);
    tcase_add_test(tcase, a_pod_without_a_node);
    tcase_add_test(tcase, whether_it_was_ever_ready);
    tcase_add_test(tcase, ended_pods_without_data_are_gone);
    tcase_add_test(tcase, versions);
    tcase_add_test(tcase, poolers_make_room_for_a_member);
    tcase_add_loop_test(tcase, only_the_controllers_own_gate_and_finalizer_count, 0, 2);
    tcase_add_loop_test(tcase, a_pod_has_ended_only_in_a_final_phase, 0, 4);
    tcase_add_test(tcase, a_late_update_of_a_replaced_pod_is_ignored);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
