#include "controller/kube/detach.h"

#include <check.h>

#include "base/clean.h"
#include "controller/kube/pods.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"

#define POD "/api/v1/namespaces/x/pods/db-2"
#define BUDGET "/apis/policy/v1/namespaces/x/poddisruptionbudgets/db-2-detached"

static struct kube_world world;
static struct detach detach;
static const struct pod pod = { .name = "db-2", .namespace = "x", .uid = "u-2" };

static void setup(void)
{
    kube_world_setup(&world);
    kube_world_merge(&world, POD,
                     json_pack("{s:{s:s,s:[{s:s}]}}", "metadata", "uid", pod.uid, "ownerReferences",
                               "kind", "StatefulSet"));
    detach = (struct detach){
        .kube = world.kube, .call = &world.call, .done = kube_world_on_response, .arg = &world
    };
}

static void teardown(void)
{
    detach_done(&detach);
    kube_world_teardown(&world);
}

static int take_out(void)
{
    auto_json json_t *owner = json_pack("{s:s}", "kind", "ConfigMap");
    detach_pod(&detach, &pod, owner);
    return kube_world_await(&world, world.call);
}

static const char *owner_kind(void)
{
    const json_t *owners = json_at_path(kube_api_get(world.api, POD), "metadata.ownerReferences");
    return json_string_at(json_array_get(owners, 0), "kind");
}

static const char *label(void)
{
    return kube_world_text(&world, POD, "metadata.labels." POD_DETACHED_LABEL);
}

START_TEST(a_pod_has_its_own_budget_while_it_is_detached)
{
    ck_assert_int_eq(take_out(), 200);
    ck_assert_pstr_eq(owner_kind(), "ConfigMap");
    ck_assert_str_eq(label(), pod.uid);
    ck_assert_str_eq(
        kube_world_text(&world, BUDGET, "spec.selector.matchLabels." POD_DETACHED_LABEL), pod.uid);
    ck_assert_int_eq(json_int_at_path(kube_api_get(world.api, BUDGET), "spec.minAvailable"), 1);
    detach_undo(&detach, &pod);
    ck_assert_int_eq(kube_world_await(&world, world.call), 200);
    ck_assert_ptr_null(owner_kind());
    ck_assert_str_eq(label(), "");
    ck_assert_ptr_null(kube_api_get(world.api, BUDGET));
}
END_TEST

/* An error, and a lost reply. */
START_TEST(a_pod_is_not_detached_until_its_budget_is_known_to_exist)
{
    const int status = _i == 0 ? 503 : 0;
    kube_api_fail(world.api, "POST", status, -1);
    ck_assert_int_eq(take_out(), status);
    ck_assert_pstr_eq(owner_kind(), "StatefulSet");
    kube_api_fail(world.api, "", 0, 0);
    ck_assert_int_eq(take_out(), 200);
    ck_assert_pstr_eq(owner_kind(), "ConfigMap");
}
END_TEST

START_TEST(a_release_that_may_not_write_budgets_still_detaches)
{
    kube_api_fail(world.api, "POST", 403, 1);
    ck_assert_int_eq(take_out(), 200);
    ck_assert_pstr_eq(owner_kind(), "ConfigMap");
}
END_TEST

START_TEST(a_new_pod_with_the_same_name_is_not_detached)
{
    kube_world_merge(&world, POD, json_pack("{s:{s:s}}", "metadata", "uid", "u-new"));
    ck_assert_int_eq(take_out(), 422);
    ck_assert_pstr_eq(owner_kind(), "StatefulSet");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("detach");
    TCase *tcase = tcase_create("detach");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_pod_has_its_own_budget_while_it_is_detached);
    tcase_add_loop_test(tcase, a_pod_is_not_detached_until_its_budget_is_known_to_exist, 0, 2);
    tcase_add_test(tcase, a_release_that_may_not_write_budgets_still_detaches);
    tcase_add_test(tcase, a_new_pod_with_the_same_name_is_not_detached);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
