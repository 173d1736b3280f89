#include "controller/kube/workloads.h"

#include <check.h>

#include "base/text.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define SET "/apis/apps/v1/namespaces/x/statefulsets/db"
#define WITNESS "/apis/apps/v1/namespaces/x/deployments/db-witness"

static struct kube_world world;
static struct workloads *workloads;
static struct rollout_view view;

static void on_changed(void *)
{
}

static const struct rollout_view *current(void)
{
    workloads_fill_view(workloads, &view);
    return &view;
}

static void await_set(void)
{
    static const char version[] = "metadata.resourceVersion";
    WAIT_UNTIL(world.loop, text_equal(json_text_at_path(workloads_set(workloads), version),
                                      kube_world_text(&world, SET, version)));
    (void)current();
}

/* As the chart does; `annotation` is its value of replicas. */
static void apply(int replicas, const char *annotation)
{
    kube_world_merge(&world, SET,
                     json_pack("{s:{s:{s:s}},s:{s:i},s:{s:s}}", "metadata", "annotations",
                               "pgvigil/replicas", annotation, "spec", "replicas", replicas,
                               "status", "updateRevision", "r"));
}

static void set_witness_pods(int pods, int updated)
{
    kube_world_merge(
        &world, WITNESS,
        json_pack("{s:{s:i,s:i}}", "status", "replicas", pods, "updatedReplicas", updated));
}

static void setup(void)
{
    kube_world_setup(&world);
    apply(2, "2");
    kube_world_merge(&world, WITNESS, json_pack("{s:{s:i}}", "spec", "replicas", 1));
    set_witness_pods(1, 1);
    workloads = workloads_new(&(struct workloads_spec){ .loop = world.loop,
                                                        .kube = world.kube,
                                                        .ns = "x",
                                                        .release = "db",
                                                        .changed = on_changed,
                                                        .patched = kube_world_on_response,
                                                        .arg = &world });
    ck_assert(!workloads_are_listed(workloads));
    WAIT_UNTIL(world.loop, current()->set_known && view.witness_known);
    ck_assert(workloads_are_listed(workloads));
}

static void teardown(void)
{
    workloads_free(workloads);
    kube_world_teardown(&world);
}

static void patch_set(struct http_call *call)
{
    ck_assert_int_eq(kube_world_await(&world, call), 200);
    await_set();
}

static bool is_marked(void)
{
    return kube_world_text(&world, SET, "metadata.annotations.pgvigil/scaled-to")[0] != '\0';
}

START_TEST(a_status_of_an_earlier_generation_is_not_trusted)
{
    kube_world_merge(&world, SET, json_pack("{s:{s:i}}", "metadata", "generation", 2));
    await_set();
    ck_assert(!view.set_known);
    kube_world_merge(&world, SET, json_pack("{s:{s:i}}", "status", "observedGeneration", 2));
    await_set();
    ck_assert(view.set_known);
}
END_TEST

START_TEST(pods_that_the_controller_keeps_are_not_wanted)
{
    patch_set(workloads_scale_data(workloads, 4));
    ck_assert(view.replicas == 2 && view.retained == 2);
    ck_assert_ptr_null(workloads_clean_up(workloads));
    patch_set(workloads_scale_data(workloads, 2));
    ck_assert(view.replicas == 2 && view.retained == 0 && !is_marked());
}
END_TEST

START_TEST(a_count_that_someone_else_sets_is_wanted)
{
    const int replicas = _i == 0 ? 3 : 4;
    patch_set(workloads_scale_data(workloads, 4));
    apply(replicas, _i == 0 ? "2" : "4"); /* kubectl scale, or a rollback */
    await_set();
    ck_assert(view.replicas == replicas && view.retained == 0);
    patch_set(workloads_clean_up(workloads));
    ck_assert(view.replicas == replicas && !is_marked());
}
END_TEST

START_TEST(an_invalid_count_of_the_chart_removes_no_member)
{
    static const char *const invalid[] = { "", "0", "-1", "2x", "4294967298" };
    patch_set(workloads_scale_data(workloads, 4));
    for (size_t i = 0; i < sizeof(invalid) / sizeof(invalid[0]); i++) {
        apply(4, invalid[i]);
        await_set();
        ck_assert_msg(view.replicas == 4 && view.retained == 0, "%s", invalid[i]);
    }
}
END_TEST

START_TEST(scaling_does_not_overwrite_a_change_that_was_not_seen)
{
    apply(5, "5");
    ck_assert_int_eq(kube_world_await(&world, workloads_scale_data(workloads, 3)), 409);
    await_set();
    ck_assert_int_eq(view.replicas, 5);
}
END_TEST

START_TEST(the_controller_gives_up_only_its_own_fields)
{
    kube_world_merge(&world, SET,
                     json_pack("{s:{s:[{s:s},{s:s}]}}", "metadata", "managedFields", "manager",
                               KUBE_FIELD_MANAGER, "manager", "helm"));
    await_set();
    patch_set(workloads_clean_up(workloads));
    const json_t *managers = json_at_path(workloads_set(workloads), "metadata.managedFields");
    ck_assert_uint_eq(json_array_size(managers), 1);
    ck_assert_pstr_eq(json_string_at(json_array_get(managers, 0), "manager"), "helm");
    ck_assert_ptr_null(workloads_clean_up(workloads));
}
END_TEST

START_TEST(the_deployment_records_each_stage_of_replacing_the_witness)
{
    ck_assert(view.witness_exists && !view.witness_outdated);
    set_witness_pods(2, 1);
    WAIT_UNTIL(world.loop, current()->witness_outdated);
    ck_assert_int_eq(kube_world_await(&world, workloads_scale_witness(workloads, 0)), 200);
    WAIT_UNTIL(world.loop, current()->witness_replacing);
    ck_assert(view.witness_scaling_down && !view.witness_outdated);
    set_witness_pods(0, 0);
    WAIT_UNTIL(world.loop, !current()->witness_scaling_down);
    ck_assert(view.witness_replacing);
    ck_assert_int_eq(kube_world_await(&world, workloads_scale_witness(workloads, 1)), 200);
    WAIT_UNTIL(world.loop, !current()->witness_replacing);
    ck_assert_int_eq(json_int_at_path(kube_api_get(world.api, WITNESS), "spec.replicas"), 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("workloads");
    TCase *tcase = tcase_create("workloads");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_status_of_an_earlier_generation_is_not_trusted);
    tcase_add_test(tcase, pods_that_the_controller_keeps_are_not_wanted);
    tcase_add_loop_test(tcase, a_count_that_someone_else_sets_is_wanted, 0, 2);
    tcase_add_test(tcase, an_invalid_count_of_the_chart_removes_no_member);
    tcase_add_test(tcase, scaling_does_not_overwrite_a_change_that_was_not_seen);
    tcase_add_test(tcase, the_controller_gives_up_only_its_own_fields);
    tcase_add_test(tcase, the_deployment_records_each_stage_of_replacing_the_witness);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
