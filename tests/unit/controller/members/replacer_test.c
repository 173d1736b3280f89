#include "controller/members/replacer.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/text.h"
#include "controller/kube/pods.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define POD "/api/v1/namespaces/x/pods/db-1"
#define DATA_1 WORLD_CLAIMS "data-db-1"
#define REMOVED_FINALIZERS "metadata.$deleteFromPrimitiveList/finalizers"

static struct kube_world world;
static struct replacer replacer;
static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;
static json_t *set;
static const struct claim *const claim = &world.claims.view.members[1].claims[CLAIM_DATA];

static void annotate(const char *key, const char *value)
{
    kube_world_merge(&world, DATA_1,
                     json_pack("{s:{s:{s:s}}}", "metadata", "annotations", key, value));
}

/* db-0 leads on timeline 3, and db-1 is to move to the class "fast". */
static void setup(void)
{
    kube_world_setup(&world);
    kube_world_merge(&world, POD, json_pack("{s:{s:s}}", "metadata", "uid", "u-1"));
    kube_world_claim(&world, "data-db-1", "1Gi");
    kube_world_claim(&world, "etcd-db-1", "1Gi");
    annotate(CLAIM_REPLACE, "true");
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"2Gi\",\"storageClass\":\"fast\"},"
                                    "\"etcd\":{\"size\":\"1Gi\",\"storageClass\":\"fast\"}}");
    set = json_pack("{s:{s:{s:{s:s}},s:[{s:{s:s},s:{s:s,s:s}},{s:{s:s},s:{s:s}}]}}", "spec",
                    "selector", "matchLabels", "app", "db", "volumeClaimTemplates", "metadata",
                    "name", "data", "spec", "storageClassName", "standard", "volumeMode",
                    "Filesystem", "metadata", "name", "etcd", "spec", "volumeMode", "other");
    cluster = (struct cluster_view){ .known = true, .leader = "db-0", .n_members = 1 };
    cluster.members[0] = (struct member){
        .name = "db-0", .role = MEMBER_ROLE_PRIMARY, .state = MEMBER_RUNNING, .timeline = 3
    };
    pods =
        (struct pods){ .n = 2,
                       .pod = { { .name = "db-0", .uid = "u-0", .component = COMPONENT_DATA },
                                { .name = "db-1", .uid = "u-1", .component = COMPONENT_DATA } } };
    view = (struct rollout_view){ .wall = { 5000 },
                                  .cluster = &cluster,
                                  .pods = &pods,
                                  .storage = &world.claims.view,
                                  .set = "db" };
    replacer = (struct replacer){ .claims = &world.claims,
                                  .warnings = &world.warnings,
                                  .done = kube_world_on_response,
                                  .arg = &world };
}

static void teardown(void)
{
    json_decref(set);
    kube_world_teardown(&world);
}

/* Carries out a step for the data claim of db-1, and returns the HTTP status. */
static int run(enum replacement_action action)
{
    const struct rollout_decision decision = {
        .action = ROLLOUT_REPLACE,
        .pod = &pods.pod[1],
        .replacement = { .action = action, .ordinal = 1, .bytes = 3ULL << 30 },
        .reason = "an obstacle",
    };
    int status = kube_world_await(&world, replacer_start(&replacer, &view, &decision, set));
    kube_world_await_claim(&world, 1, CLAIM_DATA);
    return status;
}

static const char *first_in(const char *path, const char *field)
{
    return json_string_value(json_array_get(json_at_path(kube_api_get(world.api, path), field), 0));
}

static const char *refusal(void)
{
    return kube_world_text(&world, DATA_1, "metadata.annotations." CLAIM_REPLACE_REFUSED);
}

static void expect_event(const char *reason, const char *type)
{
    WAIT_UNTIL(world.loop, kube_world_event(&world, reason) != NULL);
    ck_assert_pstr_eq(json_string_at(kube_world_event(&world, reason), "type"), type);
}

/* Repeats the step, as the controller does, until the request is accepted or refused. */
static bool is_accepted(void)
{
    for (int i = 0; claim->replace && claim->accepted.ms == 0; i++) {
        ck_assert_int_le(i, CLAIM_KINDS);
        (void)run(REPLACEMENT_ACCEPT);
    }
    return claim->replace;
}

START_TEST(a_request_is_accepted_after_a_dry_run_of_each_new_claim)
{
    ck_assert(is_accepted());
    ck_assert(claim->accepted.ms == 5000 && claim->accepted_timeline == 3);
    ck_assert_int_eq(kube_api_counts(world.api)->posts, 2);
    ck_assert_ptr_null(kube_api_get(world.api, DATA_1 "-new"));
}
END_TEST

START_TEST(a_request_that_is_accepted_without_a_leader_has_no_timeline)
{
    cluster.leader[0] = '\0';
    ck_assert(is_accepted());
    ck_assert_uint_eq(claim->accepted_timeline, 0);
}
END_TEST

START_TEST(a_refused_dry_run_refuses_only_that_request)
{
    kube_api_fail(world.api, "POST", _i == 0 ? 403 : 409, 1);
    ck_assert(!is_accepted());
    ck_assert_str_ne(refusal(), "");
    annotate(CLAIM_REPLACE, "true");
    kube_world_await_claim(&world, 1, CLAIM_DATA);
    ck_assert(is_accepted());
    ck_assert_str_eq(refusal(), "");
}
END_TEST

START_TEST(a_dry_run_is_repeated_after_an_outage)
{
    kube_api_fail(world.api, "POST", 503, 1);
    ck_assert_int_eq(run(REPLACEMENT_ACCEPT), 503);
    ck_assert(is_accepted());
    ck_assert_int_eq(kube_api_counts(world.api)->posts, 2);
}
END_TEST

static const char *default_class;
static bool tight_quota; /* it refuses the first dry run */

static bool admit_with_default_class(const char *head, int fd)
{
    if (!text_starts_with(head, "POST ") || strstr(head, "?dryRun=All ") == NULL)
        return false;
    auto_text struct text body =
        text_newf(LIMIT_PATH, "{\"spec\":{\"storageClassName\":\"%s\"}}", default_class);
    const char *reply =
        tight_quota
            ? "{\"message\":\"exceeded quota: q, used: requests.storage=2Gi, limited: requests.storage=3Gi\"}"
            : text_str(&body);
    (void)dprintf(fd, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s", tight_quota ? 403 : 201,
                  strlen(reply), reply);
    tight_quota = false;
    return true;
}

START_TEST(a_member_does_not_move_to_another_default_class_unasked)
{
    tight_quota = _i >= 2;
    default_class = _i % 2 == 0 ? "standard" : "other";
    kube_api_intercept(world.api, admit_with_default_class);
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"2Gi\"}}");
    ck_assert_int_eq(is_accepted(), _i % 2 == 0);
}
END_TEST

/* The fake stores the directive of a strategic merge patch instead of following it. */
START_TEST(a_replacement_holds_the_pod_and_swaps_the_claim)
{
    ck_assert_int_eq(run(REPLACEMENT_HOLD_POD), 200);
    ck_assert_pstr_eq(first_in(POD, "metadata.finalizers"), POD_REPLACING_FINALIZER);
    ck_assert_str_eq(kube_world_text(&world, POD, "metadata.annotations." POD_SOURCE_ANNOTATION),
                     "u-0");
    ck_assert_int_eq(run(REPLACEMENT_UNPROTECT_CLAIM), 200);
    ck_assert_pstr_eq(first_in(DATA_1, REMOVED_FINALIZERS), CLAIM_PROTECTION);
    ck_assert_int_eq(run(REPLACEMENT_DELETE_CLAIM), 200);
    ck_assert_ptr_null(kube_api_get(world.api, DATA_1));
    ck_assert_int_eq(run(REPLACEMENT_CREATE_CLAIM), 201);
    ck_assert_str_eq(claim->replaced_pod, "u-1");
    ck_assert_int_eq(run(REPLACEMENT_RELEASE_POD), 200);
    ck_assert_pstr_eq(first_in(POD, REMOVED_FINALIZERS), POD_REPLACING_FINALIZER);
    ck_assert_int_eq(run(REPLACEMENT_COMPLETE), 200);
    ck_assert(claim->replaced_pod[0] == '\0' && !claim->replace);
    expect_event("MemberReplacing", "Normal");
    expect_event("MemberReplaced", "Normal");
}
END_TEST

START_TEST(a_new_claim_is_its_template_with_the_wanted_size_and_class)
{
    if (_i == 1)
        kube_world_watch_claims(&world, "{\"data\":{\"size\":\"2Gi\"}}");
    kube_api_delete(world.api, DATA_1);
    ck_assert_int_eq(run(REPLACEMENT_CREATE_CLAIM), 201);
    ck_assert_uint_eq(claim->request_bytes, 3ULL << 30);
    ck_assert_str_eq(claim->class, _i == 0 ? "fast" : "");
    ck_assert_str_eq(kube_world_text(&world, DATA_1, "spec.volumeMode"), "Filesystem");
    ck_assert_str_eq(kube_world_text(&world, DATA_1, "metadata.labels.app"), "db");
}
END_TEST

START_TEST(a_request_that_was_just_withdrawn_stays_withdrawn)
{
    if (_i == 1) /* the dry runs */
        ck_assert(run(REPLACEMENT_ACCEPT) == 201 && run(REPLACEMENT_ACCEPT) == 201);
    annotate(CLAIM_REPLACE, "false");
    ck_assert_int_eq(run(_i == 0 ? REPLACEMENT_DELETE_CLAIM : REPLACEMENT_ACCEPT), 409);
    ck_assert_str_eq(claim->uid, "u-data-db-1");
    ck_assert(!claim->replace);
}
END_TEST

START_TEST(a_new_claim_with_the_same_name_keeps_its_protection)
{
    kube_world_merge(&world, DATA_1, json_pack("{s:{s:s}}", "metadata", "uid", "u-new"));
    ck_assert_int_eq(run(REPLACEMENT_UNPROTECT_CLAIM), 422);
    ck_assert_ptr_null(first_in(DATA_1, REMOVED_FINALIZERS));
}
END_TEST

START_TEST(refusals_by_kubernetes_and_by_the_controller_are_reported)
{
    kube_api_fail(world.api, "PATCH", 403, 1);
    ck_assert_int_eq(run(REPLACEMENT_HOLD_POD), 403);
    ck_assert(claim->replace);
    ck_assert_int_eq(run(REPLACEMENT_REFUSE), 200);
    ck_assert(!claim->replace);
    ck_assert_str_eq(refusal(), "an obstacle");
    expect_event("ReplacementDelayed", "Warning");
    expect_event("ReplacementRefused", "Warning");
    ck_assert_ptr_null(kube_world_event(&world, "MemberReplacing"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replacer");
    TCase *tcase = tcase_create("replacer");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_request_is_accepted_after_a_dry_run_of_each_new_claim);
    tcase_add_test(tcase, a_request_that_is_accepted_without_a_leader_has_no_timeline);
    tcase_add_loop_test(tcase, a_refused_dry_run_refuses_only_that_request, 0, 2);
    tcase_add_test(tcase, a_dry_run_is_repeated_after_an_outage);
    tcase_add_loop_test(tcase, a_member_does_not_move_to_another_default_class_unasked, 0, 4);
    tcase_add_test(tcase, a_replacement_holds_the_pod_and_swaps_the_claim);
    tcase_add_loop_test(tcase, a_new_claim_is_its_template_with_the_wanted_size_and_class, 0, 2);
    tcase_add_loop_test(tcase, a_request_that_was_just_withdrawn_stays_withdrawn, 0, 2);
    tcase_add_test(tcase, a_new_claim_with_the_same_name_keeps_its_protection);
    tcase_add_test(tcase, refusals_by_kubernetes_and_by_the_controller_are_reported);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
