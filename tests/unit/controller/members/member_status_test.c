#include "controller/members/member_status.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/plan/plan.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

enum { POLL_MS = 3000, VALID_MS = 20000 };

static const char current[] =
    "{\"role\":\"replica\",\"details\":{\"archive_pending\":0,"
    "\"archive_lag_seconds\":0,\"volumes\":{\"data\":{\"size\":9,\"free\":4}}}}";

static struct kube_world world; /* its API stands in for the member's */
static struct rest *rest;
static struct member_status status;
static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;
static const char *body;

static bool serve_status(const char *head, int fd)
{
    if (!text_starts_with(head, "GET /patroni?details=1 "))
        return false;
    (void)dprintf(fd, "HTTP/1.1 200 OK\r\nContent-Length: %zu\r\n\r\n%s", strlen(body), body);
    return true;
}

/* Of the three pods, only db-1 is a data pod with a member key. */
static void setup(void)
{
    kube_world_setup(&world);
    kube_api_intercept(world.api, serve_status);
    body = current;
    rest = rest_new(world.http, "user");
    status = (struct member_status){ 0 };
    cluster = (struct cluster_view){ .n_members = 1, .members = { { .name = "db-1" } } };
    (void)snprintf(cluster.members[0].api_url, sizeof(cluster.members[0].api_url), "%s/patroni",
                   kube_api_url(world.api));
    pods = (struct pods){ .n = 3,
                          .pod = { { .name = "db-0", .uid = "a", .component = COMPONENT_DATA },
                                   { .name = "db-1", .uid = "b", .component = COMPONENT_DATA },
                                   { .name = "db-witness-1", .uid = "c" } } };
    view =
        (struct rollout_view){ .now = { 100000 }, .cluster = &cluster, .pods = &pods, .set = "db" };
}

static void teardown(void)
{
    member_status_forget_alarms(&status);
    rest_free(rest);
    kube_world_teardown(&world);
}

static void poll_after(int64_t ms)
{
    view.now = mono_add(view.now, ms);
    member_status_poll(&status, rest, &view);
    WAIT_UNTIL(world.loop, status.readings[1].call == NULL);
}

static bool is_reported(void)
{
    member_status_fill_view(&status, &view, &world.claims.view);
    const struct member_storage *member = &world.claims.view.members[1];
    bool reported = member->archive != ARCHIVE_UNKNOWN;
    ck_assert_int_eq(member->archive, reported ? ARCHIVE_COMPLETE : ARCHIVE_UNKNOWN);
    ck_assert_uint_eq(storage_used_bytes(member, CLAIM_DATA), reported ? 5 : 0);
    return reported;
}

START_TEST(each_member_is_asked_once_in_an_interval)
{
    ck_assert(!is_reported());
    poll_after(0);
    ck_assert(is_reported());
    poll_after(POLL_MS - 1);
    ck_assert_int_eq(kube_api_counts(world.api)->requests, 1);
    poll_after(1);
    ck_assert_int_eq(kube_api_counts(world.api)->requests, 2);
}
END_TEST

START_TEST(a_report_expires_when_the_member_stops_answering)
{
    poll_after(0);
    body = "unavailable";
    poll_after(VALID_MS - 1);
    ck_assert(is_reported());
    poll_after(1);
    ck_assert(!is_reported());
}
END_TEST

START_TEST(a_report_does_not_count_for_the_next_pod_of_that_name)
{
    poll_after(0);
    pods.pod[1].uid[0] = 'x';
    cluster.n_members = 0;
    poll_after(0);
    ck_assert(!is_reported());
}
END_TEST

START_TEST(a_member_without_details_reports_its_alarms)
{
    body = "{\"role\":\"replica\",\"pgvigil\":{\"alarms\":[{\"code\":\"start-failed\"}]}}";
    poll_after(0);
    ck_assert(!is_reported() && names_has(&view.failed, "db-1") && view.unchecked.n == 0);
}
END_TEST

START_TEST(an_action_outdates_only_the_alarms)
{
    poll_after(0);
    member_status_forget_alarms(&status);
    ck_assert(is_reported() && names_has(&view.unchecked, "db-1"));
}
END_TEST

START_TEST(only_a_standby_can_have_archived_everything)
{
    static const enum archive_state states[] = { ARCHIVE_CURRENT, ARCHIVE_COMPLETE, ARCHIVE_CURRENT,
                                                 ARCHIVE_BEHIND, ARCHIVE_BEHIND };
    auto_json json_t *json =
        json_pack("{s:s,s:{s:i,s:i}}", "role", _i % 2 ? "replica" : "primary", "details",
                  "archive_pending", _i / 2, "archive_lag_seconds", _i / 4 * 60);
    ck_assert_int_eq(member_report_from_json(json).archive, states[_i]);
}
END_TEST

START_TEST(usage_needs_the_size_and_the_free_space)
{
    auto_json json_t *json =
        json_pack("{s:{s:{s:{s:i}}}}", "details", "volumes", "data", "size", 7);
    ck_assert_uint_eq(member_report_from_json(json).usage[CLAIM_DATA].size, 0);
}
END_TEST

START_TEST(the_steps_of_a_rewind_are_recognized)
{
    static const enum step_kind steps[] = { STEP_REACH_LEADER, STEP_RECOVER, STEP_AWAIT_CHECKPOINT,
                                            STEP_REWIND };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        auto_json json_t *json = json_pack("{s:{s:s}}", "pgvigil", "step", step_name(steps[i]));
        ck_assert(member_report_from_json(json).rewinding == (i > 0));
    }
}
END_TEST

START_TEST(a_member_may_be_rewinding_until_it_has_been_asked)
{
    ck_assert(!is_reported() && names_has(&view.rewinding, "db-1"));
    body = "unavailable";
    poll_after(0);
    ck_assert(!is_reported() && view.rewinding.n == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("member_status");
    TCase *tcase = tcase_create("member_status");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, each_member_is_asked_once_in_an_interval);
    tcase_add_test(tcase, a_report_expires_when_the_member_stops_answering);
    tcase_add_test(tcase, a_report_does_not_count_for_the_next_pod_of_that_name);
    tcase_add_test(tcase, a_member_without_details_reports_its_alarms);
    tcase_add_test(tcase, an_action_outdates_only_the_alarms);
    tcase_add_loop_test(tcase, only_a_standby_can_have_archived_everything, 0, 5);
    tcase_add_test(tcase, usage_needs_the_size_and_the_free_space);
    tcase_add_test(tcase, the_steps_of_a_rewind_are_recognized);
    tcase_add_test(tcase, a_member_may_be_rewinding_until_it_has_been_asked);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
