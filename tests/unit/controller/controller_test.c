#include "controller/controller.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/clock.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/rest_client.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

#define SLICE "/apis/discovery.k8s.io/v1/namespaces/x/endpointslices/db-primary-ipv4"
#define LEASE "/apis/coordination.k8s.io/v1/namespaces/x/leases/db-controller"

static struct controller_world world;

static void setup(void)
{
    world_setup(&world);
}

static void teardown(void)
{
    world_teardown(&world);
}

static const char *slice_pod(void)
{
    const json_t *endpoints = json_object_get(kube_api_get(world.api, SLICE), "endpoints");
    const json_t *target = json_object_get(json_array_get(endpoints, 0), "targetRef");
    const char *name = json_string_value(json_object_get(target, "name"));
    return name != NULL ? name : "";
}

static const char *holder(void)
{
    const json_t *spec = json_object_get(kube_api_get(world.api, LEASE), "spec");
    const char *name = json_string_value(json_object_get(spec, "holderIdentity"));
    return name != NULL ? name : "";
}

static bool is_held_by(void *arg)
{
    return strcmp(holder(), arg) == 0;
}

static void expect_holder(const char *name)
{
    ck_assert_msg(until(world.loop, is_held_by, (void *)(uintptr_t)name, 15000), "held by %s",
                  holder());
}

static bool leads_to(void *arg)
{
    return kube_api_get(world.api, SLICE) != NULL && strcmp(slice_pod(), arg) == 0;
}

/* ---- tests ------------------------------------------------------------------------------------ */

START_TEST(labels_follow_the_leader)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    ck_assert_str_eq(world_label(&world, "db-witness-1"), "");
    world_key(&world, "leader", NULL);
    world_expect_labels(&world, ",replica");
    world_key(&world, "leader", "db-1");
    world_expect_labels_stay(&world, ",replica", 300);
    world_member(&world, "db-1", "primary", "");
    world_member(&world, "db-0", "replica", "");
    world_expect_labels(&world, "replica,primary");
}
END_TEST

static bool has_label(const char *pod, const char *label)
{
    auto_text struct text path = text_newf(LIMIT_PATH, WORLD_PODS "%s", pod);
    const json_t *metadata = json_object_get(kube_api_get(world.api, text_str(&path)), "metadata");
    return json_object_get(json_object_get(metadata, "labels"), label) != NULL;
}

static bool serves_reads(void *pod)
{
    return has_label(pod, "pgvigil/reads");
}

START_TEST(reads_leave_a_standby_that_says_it_lags)
{
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, serves_reads, (char[]){ "db-1" }, 10000));
    world_member(&world, "db-1", "replica", ",\"pgvigil_lags\":true");
    ck_assert(until(world.loop, serves_reads, (char[]){ "db-0" }, 10000));
    world_expect_labels(&world, "primary,replica");
}
END_TEST

static int sweeps;
static struct mono swept_at;

static bool answer_sweep(const char *head, int fd)
{
    static const char reply[] = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
    if (!text_starts_with(head, "POST /pgvigil/end-sessions "))
        return false;
    sweeps++;
    swept_at = clock_mono();
    return write(fd, reply, strlen(reply)) > 0;
}

/* The controller that moves the label runs on (0), or is lost before it has asked (1). */
START_TEST(a_former_primary_is_asked_once_to_end_its_sessions)
{
    sweeps = 0;
    kube_api_intercept(world.api, answer_sweep);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    struct mono moved_at = clock_mono();
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    world_member(&world, "db-0", "replica", "");
    world_expect_labels(&world, "replica,primary");
    if (_i == 1) {
        world_end(&world, 0);
        (void)world_begin(&world, 0, "c-0");
    }
    ck_assert(until(world.loop, serves_reads, (char[]){ "db-0" }, 20000));
    ck_assert_int_eq(sweeps, 1);
    ck_assert_int_ge(mono_diff(swept_at, moved_at), 3000);
    ck_assert(!has_label("db-0", "pgvigil/demoted"));
}
END_TEST

START_TEST(a_new_pod_of_the_same_name)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_delete(world.api, WORLD_PODS "db-1");
    world_pod(&world, "db-1", "data", "n2");
    ck_assert_str_eq(world_label(&world, "db-1"), "");
    world_expect_labels(&world, "primary,replica");
}
END_TEST

/* The label goes on while the watch has not told yet that the pod is another one: 422, then the new
 * one is labelled. */
START_TEST(failures_of_the_api)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_fail(world.api, "PATCH", 500, 2);
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    world_member(&world, "db-0", "replica", "");
    world_expect_labels(&world, "replica,primary");
    kube_api_fail(world.api, "PATCH", 0, 3); /* done, the answer is lost */
    world_key(&world, "leader", "db-0");
    world_member(&world, "db-0", "primary", "");
    world_member(&world, "db-1", "replica", "");
    world_expect_labels(&world, "primary,replica");
}
END_TEST

/* Without etcd labels stay; without the API they follow when it is back. */
START_TEST(without_etcd_and_without_the_api)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    etcd_server_kill(&world.dcs, 0);
    world_expect_labels_stay(&world, "primary,replica", 2500);
    etcd_server_start(&world.dcs, 0);
    kube_api_fail(world.api, "", 503, -1);
    kube_api_hang_up(world.api);
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    world_member(&world, "db-0", "replica", "");
    world_expect_labels_stay(&world, "primary,replica", 4000);
    kube_api_fail(world.api, "", 0, 0);
    world_expect_labels(&world, "replica,primary");
}
END_TEST

/* The first one writes; the second has been there for `ms`. */
static void begin_both(int ms)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    (void)world_begin(&world, 1, "c-1");
    run_for(world.loop, ms);
}

START_TEST(one_of_two_writes)
{
    begin_both(2500);
    ck_assert_str_eq(holder(), "c-0");
    world_end(&world, 0); /* as if it were killed */
    world_key(&world, "leader", NULL);
    expect_holder("c-1");
    world_expect_labels(&world, ",replica");
}
END_TEST

/* The active one hands over when it finds itself on the primary's node. */
START_TEST(not_on_the_primarys_node)
{
    world_pod(&world, "c-0", "controller", "n0");
    world_pod(&world, "c-1", "controller", "n2");
    (void)world_begin(&world, 0, "c-0");
    (void)world_begin(&world, 1, "c-1");
    world_expect_labels(&world, "primary,replica");
    expect_holder("c-1");
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    world_member(&world, "db-0", "replica", "");
    world_expect_labels(&world, "replica,primary");
    ck_assert_str_eq(holder(), "c-1");
}
END_TEST

/* A node was lost with the active one, whose pod seems ready for a while yet. */
START_TEST(who_was_lost_gets_nothing_back)
{
    world_pod(&world, "c-0", "controller", "n2");
    world_pod(&world, "c-1", "controller", "n0");
    begin_both(1000);
    world_end(&world, 0);
    expect_holder("c-1");
    run_for(world.loop, 2500);
    ck_assert_str_eq(holder(), "c-1");
}
END_TEST

START_TEST(an_orderly_end_hands_the_lease_back)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    struct mono begun = clock_mono();
    controller_stop(world.controllers[0]);
    loop_run(world.loop);
    ck_assert_int_lt(mono_diff(clock_mono(), begun), 900);
    ck_assert_str_eq(holder(), "");
}
END_TEST

/* The API server has applied a renewal whose response the controller has not read. */
START_TEST(the_lease_is_released_after_a_conflict)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_put(world.api, LEASE, json_deep_copy(kube_api_get(world.api, LEASE)));
    controller_stop(world.controllers[0]);
    loop_run(world.loop);
    ck_assert_str_eq(holder(), "");
}
END_TEST

static bool is_asked_often(void *arg)
{
    const int *before = arg;
    return kube_api_counts(world.api)->requests >= *before + 12;
}

/* Labels wait for nobody's next look where the active one is told to end. */
START_TEST(the_end_of_the_active_one_is_looked_for)
{
    world_pod(&world, "c-0", "controller", "n2");
    world_pod(&world, "c-1", "controller", "n2");
    begin_both(1200);
    json_t *pod = json_deep_copy(kube_api_get(world.api, WORLD_PODS "c-0"));
    json_object_set_new(json_object_get(pod, "metadata"), "deletionTimestamp",
                        json_string("2099-01-01T00:00:00Z"));
    int before = kube_api_counts(world.api)->requests;
    kube_api_put(world.api, WORLD_PODS "c-0", pod);
    ck_assert(until(world.loop, is_asked_often, &before, 1500));
    ck_assert_str_eq(holder(), "c-0");
    world_end(&world, 0);
}
END_TEST

/* One request in a takeover: it is not emptied in between. */
START_TEST(the_slice_leads_to_the_primary)
{
    setenv("PGVIGIL_ROUTING", "slice", 1);
    (void)world_begin(&world, 0, "c-0");
    ck_assert_msg(until(world.loop, leads_to, (void *)(uintptr_t)"db-0", 10000), "%s", slice_pod());
    world_key(&world, "leader", NULL);
    world_expect_labels(&world, ",replica");
    ck_assert(!until(world.loop, leads_to, (void *)(uintptr_t)"", 1500));
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    ck_assert_msg(until(world.loop, leads_to, (void *)(uintptr_t)"db-1", 10000), "%s", slice_pod());
    const json_t *labels =
        json_object_get(json_object_get(kube_api_get(world.api, SLICE), "metadata"), "labels");
    ck_assert_str_eq(json_string_value(json_object_get(labels, "kubernetes.io/service-name")),
                     "db-primary");
    ck_assert_str_eq(
        json_string_value(json_object_get(labels, "endpointslice.kubernetes.io/managed-by")),
        "pgvigil-controller");
    world_expect_labels(&world, ",primary");
    world_key(&world, "leader", NULL);
    ck_assert_msg(until(world.loop, leads_to, (void *)(uintptr_t)"", 10000), "%s", slice_pod());
}
END_TEST

static bool has_no_slice(void *)
{
    return kube_api_get(world.api, SLICE) == NULL;
}

/* The Service selects by label again: a slice beside Kubernetes' own would lead to a former primary. */
START_TEST(no_slice_stays_with_labels)
{
    setenv("PGVIGIL_ROUTING", "slice", 1);
    (void)world_begin(&world, 0, "c-0");
    ck_assert_msg(until(world.loop, leads_to, (void *)(uintptr_t)"db-0", 10000), "%s", slice_pod());
    world_end(&world, 0);
    setenv("PGVIGIL_ROUTING", "label", 1);
    kube_api_fail(world.api, "DELETE", 500, 2); /* one for each address family */
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, has_no_slice, NULL, 15000));
    world_expect_labels(&world, "primary,replica");
}
END_TEST

/* The Lease is held for 3 s at most: what is sent then does not arrive after it. */
START_TEST(no_patch_outlasts_the_lease)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    ck_assert_int_gt(kube_api_counts(world.api)->patience_ms, 0);
    ck_assert_int_le(kube_api_counts(world.api)->patience_ms, 3000);
}
END_TEST

START_TEST(what_it_tells_of_itself)
{
    kube_api_fail(world.api, "", 500, -1);
    (void)world_begin(&world, 0, "c-0");
    struct rest_client client = { .loop = world.loop,
                                  .http = world.http,
                                  .port = controller_port(world.controllers[0]) };
    rest_expect(&client, "GET /healthz", NULL, 200, "ok\n");
    rest_expect(&client, "GET /readyz", NULL, 503, NULL);
    kube_api_fail(world.api, "", 0, 0);
    world_expect_labels(&world, "primary,replica");
    rest_expect(&client, "GET /readyz", NULL, 200, "pods are watched, active\n");
    rest_expect(&client, "GET /metrics", NULL, 200, NULL);
    ck_assert_msg(strstr(client.body, "\npgvigil_controller_primaries 1\n") != NULL, "%s",
                  client.body);
}
END_TEST

/* As a member's sidecar writes it. */
static void tell(const char *slot, const char *kind, const char *words)
{
    char at[CLOCK_ISO_MAX], value[300];
    (void)snprintf(value, sizeof(value),
                   "{\"n\":1,\"at\":\"%s\",\"member\":\"db-1\",\"kind\":\"%s\",\"text\":\"%s\"}",
                   clock_iso(clock_wall(), at), kind, words);
    world_key(&world, slot, value);
}

static const char *told(const char *reason, const char *field)
{
    const json_t *event = kube_api_find(world.api, "/api/v1/namespaces/x/events", "reason", reason);
    return json_string_value(json_object_get(event, field));
}

START_TEST(events_of_what_changes)
{
    setenv("PGVIGIL_MANAGE", "events", 1);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_delete(world.api, WORLD_PODS "db-witness-1");
    world_pod(&world, "db-witness-2", "witness", "n3");
    world_expect_event(&world, "WitnessReplaced");
    world_key(&world, "leader", "db-1");
    world_member(&world, "db-1", "primary", "");
    world_key(&world, "members/db-0", "{\"state\":\"stopped\",\"role\":\"replica\"}");
    world_expect_event(&world, "StandbyLost");
    world_key(&world, "leader", "db-0");
    world_member(&world, "db-0", "primary", "");
    world_expect_event(&world, "StandbyBack");
}
END_TEST

START_TEST(events_of_the_members)
{
    setenv("PGVIGIL_MANAGE", "events", 1);
    tell("pgvigil/events/01", "failover", "db-1 is the primary now; before it was db-0");
    (void)world_begin(&world, 0, "c-0");
    world_expect_event(&world, "Failover"); /* from before it came */
    ck_assert_str_eq(told("Failover", "message"), "db-1 is the primary now; before it was db-0");
    ck_assert_str_eq(told("Failover", "type"), "Warning");
    tell("pgvigil/events/02", "one-copy", "commits are acknowledged with one copy");
    world_expect_event(&world, "OneCopy");
    tell("pgvigil/events/03", "switchover", "db-0 is the primary now; before it was db-1");
    world_expect_event(&world, "Switchover");
    ck_assert_str_eq(told("Switchover", "type"), "Normal");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller");
    TCase *tcase = tcase_create("controller");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, labels_follow_the_leader);
    tcase_add_test(tcase, a_new_pod_of_the_same_name);
    tcase_add_test(tcase, failures_of_the_api);
    tcase_add_test(tcase, not_on_the_primarys_node);
    tcase_add_test(tcase, an_orderly_end_hands_the_lease_back);
    tcase_add_test(tcase, the_lease_is_released_after_a_conflict);
    tcase_add_test(tcase, no_slice_stays_with_labels);
    tcase_add_test(tcase, no_patch_outlasts_the_lease);
    tcase_add_test(tcase, what_it_tells_of_itself);
    suite_add_tcase(suite, tcase);
    TCase *slow = suite_add_slow(suite, "slow", 60);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, without_etcd_and_without_the_api);
    tcase_add_test(slow, reads_leave_a_standby_that_says_it_lags);
    tcase_add_loop_test(slow, a_former_primary_is_asked_once_to_end_its_sessions, 0, 2);
    tcase_add_test(slow, one_of_two_writes);
    tcase_add_test(slow, who_was_lost_gets_nothing_back);
    tcase_add_test(slow, the_end_of_the_active_one_is_looked_for);
    tcase_add_test(slow, the_slice_leads_to_the_primary);
    tcase_add_test(slow, events_of_what_changes);
    tcase_add_test(slow, events_of_the_members);
    return suite_run(suite);
}
