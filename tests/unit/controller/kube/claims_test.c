#include "controller/kube/claims.h"

#include <check.h>

#include "base/clean.h"
#include "base/text.h"
#include "controller/kube/retention.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define DATA_1 WORLD_CLAIMS "data-db-1"

static struct kube_world world;
static const struct storage_view *const view = &world.claims.view;
static const struct claim *const claim = &world.claims.view.members[1].claims[CLAIM_DATA];

static void setup(void)
{
    kube_world_setup(&world);
    kube_world_claim(&world, "data-db-1", "1Gi");
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"2Gi\",\"storageClass\":\"fast\"}}");
}

static void teardown(void)
{
    kube_world_teardown(&world);
}

static void change(json_t *changes)
{
    kube_world_merge(&world, DATA_1, changes);
    kube_world_await_claim(&world, 1, CLAIM_DATA);
}

/* Takes the reference. */
static void request_replacement(json_t *value)
{
    change(json_pack("{s:{s:{s:o}}}", "metadata", "annotations", CLAIM_REPLACE, value));
}

START_TEST(a_claim_is_followed_until_it_is_gone)
{
    ck_assert_str_eq(claim->uid, "u-data-db-1");
    ck_assert_str_eq(claim->class, "standard");
    ck_assert(claim->protected && !claim->deleting && !claim->replace);
    change(json_pack("{s:{s:{s:{s:s}}},s:{s:[{s:s,s:s},{s:s,s:s}]}}", "spec", "resources",
                     "requests", "storage", "2Gi", "status", "conditions", "type",
                     "ControllerResizeError", "message", "no space", "type", "Resizing", "message",
                     "under way"));
    ck_assert_uint_eq(claim->request_bytes, 2ULL << 30);
    ck_assert_uint_eq(claim->capacity_bytes, 1ULL << 30);
    ck_assert_str_eq(claim->resize_error, "no space");
    change(json_pack("{s:{s:s,s:[s]}}", "metadata", "deletionTimestamp", "2026-01-01T00:00:00Z",
                     "finalizers", "example.com/backup"));
    ck_assert(claim->deleting && !claim->protected);
    kube_api_delete(world.api, DATA_1);
    kube_world_await_claim(&world, 1, CLAIM_DATA);
    ck_assert_str_eq(claim->name, "");
}
END_TEST

START_TEST(a_claim_with_a_similar_name_is_not_a_members)
{
    static const char *const others[] = { "data-db-01", "data-db-1-new", "data-db-2-1",
                                          "data-db2-1", "data-db-16",    "backup-db-1",
                                          "data-db--1" };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        kube_world_claim(&world, others[i], "1Gi");
    kube_world_claim(&world, "etcd-db-0", "1Gi");
    kube_world_await_claim(&world, 0, CLAIM_ETCD);
    int found = 0;
    for (int i = 0; i < LIMIT_MEMBERS; i++)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            found += view->members[i].claims[kind].name[0] != '\0';
    ck_assert_int_eq(found, 2);
    ck_assert_str_eq(claim->name, "data-db-1");
}
END_TEST

START_TEST(an_accepted_request_is_void_on_a_copy_of_the_claim)
{
    request_replacement(json_string("true"));
    ck_assert(claim->replace && claim->accepted.ms == 0);
    request_replacement(claims_accepted_request(claim, (struct wall){ 5000 }, 7));
    ck_assert(claim->replace && claim->accepted.ms == 5000 && claim->accepted_timeline == 7);
    change(json_pack("{s:{s:s}}", "metadata", "uid", "u-restored"));
    ck_assert(!claim->replace);
}
END_TEST

START_TEST(other_values_of_the_annotation_are_no_request)
{
    static const char *const values[] = { "false", "", "yes", "u-data-db-1", "u-data-db-1 x" };
    for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++) {
        request_replacement(json_string(values[i]));
        ck_assert_msg(!claim->replace, "%s", values[i]);
    }
}
END_TEST

START_TEST(a_claim_that_was_deleted_while_the_watch_was_down_is_forgotten)
{
    kube_api_hang_up(world.api);
    kube_api_delete(world.api, DATA_1);
    kube_api_compact(world.api);
    WAIT_UNTIL(world.loop, claim->name[0] == '\0');
    ck_assert_int_eq(kube_api_counts(world.api)->lists, 2);
}
END_TEST

START_TEST(nothing_is_wanted_or_known_without_the_statefulset)
{
    ck_assert_uint_eq(view->wanted[CLAIM_DATA].size_bytes, 2ULL << 30);
    ck_assert_str_eq(view->wanted[CLAIM_DATA].class, "fast");
    ck_assert_uint_eq(view->wanted[CLAIM_WAL].size_bytes, 0);
    claims_update(&world.claims, NULL);
    ck_assert(!view->known && world.claims.watch == NULL);
    ck_assert_uint_eq(view->wanted[CLAIM_DATA].size_bytes, 0);
}
END_TEST

START_TEST(automatic_growth_needs_valid_percentages)
{
    static const struct {
        int threshold, step;
        uint64_t limit;
    } rows[] = { { 80, 50, 9000 }, { 99, 100, 9000 }, { 0, 50, 0 },
                 { 100, 50, 0 },   { 80, 0, 0 },      { 80, 101, 0 } };
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        auto_text struct text storage = text_newf(
            LIMIT_PATH,
            "{\"data\":{\"size\":\"1k\",\"limit\":\"9k\",\"thresholdPercent\":%d,\"stepPercent\":%d}}",
            rows[i].threshold, rows[i].step);
        kube_world_watch_claims(&world, text_str(&storage));
        ck_assert_msg(view->wanted[CLAIM_DATA].limit_bytes == rows[i].limit, "%s",
                      text_str(&storage));
    }
}
END_TEST

static const struct {
    const char *phase, *key, *value;
    enum claim_binding binding;
} bindings[] = {
    { "Pending", "volumeName", "", BINDING_NONE },
    { "Bound", "volumeName", "pvc-u-data-db-1", BINDING_OWN },
    { "Bound", "volumeName", "pvc-older", BINDING_FOREIGN },
    { "Pending", "volumeName", "pvc-older", BINDING_FOREIGN },
    { "Lost", "volumeName", "", BINDING_FOREIGN },
    { "Pending", "dataSource", "a snapshot", BINDING_FOREIGN },
    { "Pending", "dataSourceRef", "a snapshot", BINDING_FOREIGN },
    { "Pending", "selector", "labels", BINDING_FOREIGN },
};

START_TEST(a_claim_that_may_lead_to_older_data_is_foreign)
{
    change(json_pack("{s:{s:s},s:{s:s},s:{s:s}}", "metadata", "creationTimestamp",
                     "2026-01-01T00:00:00Z", "status", "phase", bindings[_i].phase, "spec",
                     bindings[_i].key, bindings[_i].value));
    ck_assert_int_eq(claim->binding, bindings[_i].binding);
}
END_TEST

START_TEST(a_claim_that_velero_restores_is_foreign)
{
    change(json_pack("{s:{s:s},s:{s:s}}", "metadata", "creationTimestamp", "2026-01-01T00:00:00Z",
                     "status", "phase", "Pending"));
    ck_assert_int_eq(claim->binding, BINDING_NONE);
    change(json_pack("{s:{s:{s:s}}}", "metadata", "labels", "velero.io/restore-name", "r"));
    ck_assert_int_eq(claim->binding, BINDING_FOREIGN);
}
END_TEST

START_TEST(a_labelled_claim_is_protected_from_pruning)
{
    struct retention retention = { .claims = &world.claims };
    retention_step(&retention);
    ck_assert_ptr_null(retention.call);
    change(json_pack("{s:{s:{s:s,s:s}}}", "metadata", "labels", "app.kubernetes.io/instance", "db",
                     "app.kubernetes.io/component", "data"));
    ck_assert(claim->prunable);
    retention_step(&retention);
    WAIT_UNTIL(world.loop, !claim->prunable && retention.call == NULL);
}
END_TEST

START_TEST(the_deletion_of_a_claim_in_the_pod_template_is_seen)
{
    kube_world_merge(&world, WORLD_CLAIMS "db-backup",
                     json_pack("{s:{s:s}}", "metadata", "deletionTimestamp", "now"));
    change(json_object());
    claims_update(&world.claims, world.set);
    ck_assert_str_eq(view->shared_deleting, "");
    json_object_set_new(world.set, "spec",
                        json_pack("{s:{s:{s:[{s:{s:s}}]}}}", "template", "spec", "volumes",
                                  "persistentVolumeClaim", "claimName", "db-backup"));
    claims_update(&world.claims, world.set);
    ck_assert_str_eq(view->shared_deleting, "db-backup");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("claims");
    TCase *tcase = tcase_create("claims");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_claim_is_followed_until_it_is_gone);
    tcase_add_test(tcase, a_claim_with_a_similar_name_is_not_a_members);
    tcase_add_test(tcase, an_accepted_request_is_void_on_a_copy_of_the_claim);
    tcase_add_test(tcase, other_values_of_the_annotation_are_no_request);
    tcase_add_test(tcase, a_claim_that_was_deleted_while_the_watch_was_down_is_forgotten);
    tcase_add_test(tcase, nothing_is_wanted_or_known_without_the_statefulset);
    tcase_add_test(tcase, automatic_growth_needs_valid_percentages);
    tcase_add_loop_test(tcase, a_claim_that_may_lead_to_older_data_is_foreign, 0,
                        sizeof(bindings) / sizeof(bindings[0]));
    tcase_add_test(tcase, a_claim_that_velero_restores_is_foreign);
    tcase_add_test(tcase, a_labelled_claim_is_protected_from_pruning);
    tcase_add_test(tcase, the_deletion_of_a_claim_in_the_pod_template_is_seen);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
