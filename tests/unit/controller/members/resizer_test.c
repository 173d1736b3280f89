#include "controller/members/resizer.h"

#include <check.h>

#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define DATA_0 WORLD_CLAIMS "data-db-0"

enum { TEN_MINUTES_MS = 600000 };

static struct kube_world world;
static struct resizer *resizer;
static struct cluster_view cluster;
static struct rollout_view view;
static struct member_storage *const member = &world.claims.view.members[0];
static const struct claim *const claim = &world.claims.view.members[0].claims[CLAIM_DATA];

/* One member, with a claim of 10Gi, and no leader. */
static void setup(void)
{
    kube_world_setup(&world);
    kube_world_claim(&world, "data-db-0", "10Gi");
    cluster = (struct cluster_view){ 0 };
    view = (struct rollout_view){
        .now = clock_mono(), .cluster = &cluster, .set = "db", .replicas = 1
    };
    resizer = resizer_new(&world.claims, &world.warnings);
}

static void teardown(void)
{
    resizer_free(resizer);
    kube_world_teardown(&world);
}

static void want_20_gib(void)
{
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"20Gi\"}}");
}

static void want_growth_to_12_gib(void)
{
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"10Gi\",\"limit\":\"12Gi\","
                                    "\"thresholdPercent\":80,\"stepPercent\":50}}");
}

/* Takes a step that much later, and returns the number of claims that cannot grow. */
static int blocked_after(int64_t ms)
{
    view.now = mono_add(view.now, ms);
    resizer_step(resizer, &view);
    return resizer_blocked(resizer);
}

static void set_status(json_t *status)
{
    kube_world_merge(&world, DATA_0, json_pack("{s:o}", "status", status));
    kube_world_await_claim(&world, 0, CLAIM_DATA);
}

static void expect_request(uint64_t gib)
{
    resizer_step(resizer, &view);
    WAIT_UNTIL(world.loop, claim->request_bytes == gib << 30);
}

static bool step_and_find_event(const char *reason)
{
    resizer_step(resizer, &view);
    return kube_world_event(&world, reason) != NULL;
}

static void expect_event(const char *reason)
{
    WAIT_UNTIL(world.loop, step_and_find_event(reason));
}

START_TEST(a_claim_grows_to_the_size_in_the_values_without_a_primary)
{
    want_20_gib();
    expect_request(20);
    set_status(json_pack("{s:{s:s}}", "capacity", "storage", "20Gi"));
    expect_event("VolumeGrown");
    ck_assert_ptr_nonnull(kube_world_event(&world, "VolumeGrowing"));
    ck_assert_int_eq(kube_api_counts(world.api)->patches, 1);
    ck_assert_int_eq(blocked_after(TEN_MINUTES_MS), 0);
}
END_TEST

START_TEST(of_the_surplus_members_only_the_leader_grows)
{
    kube_world_claim(&world, "data-db-1", "10Gi");
    kube_world_claim(&world, "data-db-2", "10Gi");
    cluster = (struct cluster_view){ .leader = "db-2" };
    want_20_gib();
    expect_request(20);
    const struct member_storage *members = world.claims.view.members;
    WAIT_UNTIL(world.loop, members[2].claims[CLAIM_DATA].request_bytes == 20ULL << 30);
    ck_assert_int_eq(kube_api_counts(world.api)->patches, 2);
}
END_TEST

START_TEST(a_refused_expansion_is_reported_and_tried_again_later)
{
    want_20_gib();
    kube_api_fail(world.api, "PATCH", 403, 1);
    expect_event("VolumeCannotGrow");
    ck_assert_int_eq(blocked_after(0), 1);
    ck_assert_int_eq(kube_api_counts(world.api)->patches, 0);
    (void)blocked_after(TEN_MINUTES_MS);
    expect_request(20);
    ck_assert_int_eq(blocked_after(0), 0);
}
END_TEST

START_TEST(a_larger_request_that_was_just_made_is_not_overwritten)
{
    want_20_gib();
    kube_world_merge(
        &world, DATA_0,
        json_pack("{s:{s:{s:{s:s}}}}", "spec", "resources", "requests", "storage", "30Gi"));
    (void)blocked_after(0);
    WAIT_UNTIL(world.loop, kube_api_counts(world.api)->patches == 1);
    ck_assert_str_eq(kube_world_text(&world, DATA_0, "spec.resources.requests.storage"), "30Gi");
}
END_TEST

START_TEST(an_expansion_is_blocked_once_it_has_failed_or_taken_ten_minutes)
{
    want_20_gib();
    expect_request(20);
    ck_assert_int_eq(blocked_after(0), 0);
    ck_assert_int_eq(blocked_after(TEN_MINUTES_MS - 1), 0);
    if (_i == 0)
        set_status(json_pack("{s:[{s:s,s:s}]}", "conditions", "type", "NodeResizeError", "message",
                             "no space"));
    ck_assert_int_eq(blocked_after(_i), 1);
    set_status(json_pack("{s:{s:s}}", "capacity", "storage", "20Gi"));
    ck_assert_int_eq(blocked_after(0), 0);
}
END_TEST

START_TEST(automatic_growth_is_blocked_while_the_member_reports_no_usage)
{
    want_growth_to_12_gib();
    ck_assert_int_eq(blocked_after(0), 0);
    ck_assert_int_eq(blocked_after(TEN_MINUTES_MS), 1);
    member->usage[CLAIM_DATA] = (struct volume){ .size = 10ULL << 30, .free = 9ULL << 30 };
    ck_assert_int_eq(blocked_after(0), 0);
}
END_TEST

START_TEST(a_filling_volume_grows_to_its_limit_and_is_then_blocked)
{
    want_growth_to_12_gib();
    member->usage[CLAIM_DATA] = (struct volume){ .size = 10ULL << 30, .free = 1ULL << 30 };
    expect_request(12);
    set_status(json_pack("{s:{s:s}}", "capacity", "storage", "12Gi"));
    ck_assert_int_eq(blocked_after(0), 0);
    member->usage[CLAIM_DATA].size = 12ULL << 30;
    ck_assert_int_eq(blocked_after(0), 1);
}
END_TEST

START_TEST(a_smaller_size_is_reported_and_not_applied)
{
    kube_world_watch_claims(&world, "{\"data\":{\"size\":\"5Gi\"}}");
    expect_event("VolumeMismatch");
    ck_assert_int_eq(blocked_after(0), 0);
    ck_assert_int_eq(kube_api_counts(world.api)->patches, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("resizer");
    TCase *tcase = tcase_create("resizer");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_claim_grows_to_the_size_in_the_values_without_a_primary);
    tcase_add_test(tcase, of_the_surplus_members_only_the_leader_grows);
    tcase_add_test(tcase, a_refused_expansion_is_reported_and_tried_again_later);
    tcase_add_test(tcase, a_larger_request_that_was_just_made_is_not_overwritten);
    tcase_add_loop_test(tcase, an_expansion_is_blocked_once_it_has_failed_or_taken_ten_minutes, 0,
                        2);
    tcase_add_test(tcase, automatic_growth_is_blocked_while_the_member_reports_no_usage);
    tcase_add_test(tcase, a_filling_volume_grows_to_its_limit_and_is_then_blocked);
    tcase_add_test(tcase, a_smaller_size_is_reported_and_not_applied);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
