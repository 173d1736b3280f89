#include "controller/members/disk_usage.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

enum { POLL_MS = 5000, VALID_MS = 20000 };

static const char metrics[] = "#\npatroni_primary{} 0\npatroni_replica{} 1\n"
                              "pgvigil_archive_pending_files{} 0\npgvigil_archive_lag_seconds{} 0\n"
                              "pgvigil_disk_size_bytes{volume=\"data\"} 9\n"
                              "pgvigil_disk_free_bytes{volume=\"data\"} 4\n";

static struct kube_world world; /* its API stands in for the member's */
static struct rest *rest;
static struct disk_usage disks;
static struct cluster_view cluster;
static struct pods pods;
static struct rollout_view view;
static int status;

static bool serve_metrics(const char *head, int fd)
{
    if (!text_starts_with(head, "GET /metrics "))
        return false;
    (void)dprintf(fd, "HTTP/1.1 %d X\r\nContent-Length: %zu\r\n\r\n%s", status, sizeof(metrics) - 1,
                  metrics);
    return true;
}

/* Of the three pods, only db-1 is a data pod with a member key. */
static void setup(void)
{
    kube_world_setup(&world);
    kube_api_intercept(world.api, serve_metrics);
    status = 200;
    rest = rest_new(world.http, "user");
    disks = (struct disk_usage){ 0 };
    cluster = (struct cluster_view){ .n_members = 1, .members = { { .name = "db-1" } } };
    (void)snprintf(cluster.members[0].api_url, sizeof(cluster.members[0].api_url), "%s/patroni",
                   kube_api_url(world.api));
    pods = (struct pods){ .n = 3,
                          .pod = { { .name = "db-0", .uid = "a" },
                                   { .name = "db-1", .uid = "b" },
                                   { .name = "db-witness-1", .uid = "c" } } };
    view =
        (struct rollout_view){ .now = { 100000 }, .cluster = &cluster, .pods = &pods, .set = "db" };
}

static void teardown(void)
{
    disk_usage_done(&disks);
    rest_free(rest);
    kube_world_teardown(&world);
}

static void poll_after(int64_t ms)
{
    view.now = mono_add(view.now, ms);
    disk_usage_poll(&disks, rest, &view);
    WAIT_UNTIL(world.loop, disks.readings[1].call == NULL);
}

static bool is_reported(void)
{
    disk_usage_fill_view(&disks, view.now, &world.claims.view);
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
    status = 503;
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

START_TEST(incomplete_metrics_say_nothing_of_the_archive)
{
    char part[sizeof(metrics)];
    const int complete = (int)(strstr(metrics, "pgvigil_disk") - metrics);
    for (int length = 0; length <= complete; length++) {
        (void)snprintf(part, sizeof(part), "%.*s", length, metrics);
        ck_assert_int_eq(disk_usage_parse_archive(part),
                         length == complete ? ARCHIVE_COMPLETE : ARCHIVE_UNKNOWN);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("disk_usage");
    TCase *tcase = tcase_create("disk_usage");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, each_member_is_asked_once_in_an_interval);
    tcase_add_test(tcase, a_report_expires_when_the_member_stops_answering);
    tcase_add_test(tcase, a_report_does_not_count_for_the_next_pod_of_that_name);
    tcase_add_test(tcase, incomplete_metrics_say_nothing_of_the_archive);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
