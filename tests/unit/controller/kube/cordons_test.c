#include "controller/kube/cordons.h"

#include <check.h>

#include "tests/unit/support/kube_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"

static struct kube_world world;
static struct pods pods;
static struct cordons *cordons;

static void cordon(const char *path, bool cordoned)
{
    kube_world_merge(&world, path, json_pack("{s:{s:b}}", "spec", "unschedulable", cordoned));
}

static void setup(void)
{
    kube_world_setup(&world);
    pods = (struct pods){ .n = 4,
                          .pod = { { .component = COMPONENT_DATA, .node = "n0" },
                                   { .component = COMPONENT_DATA, .node = "n1" },
                                   { .component = COMPONENT_DATA },
                                   { .component = COMPONENT_WITNESS, .node = "n2" } } };
    cordon("/api/v1/nodes/n0", true);
    cordon("/api/v1/nodes/n1", false);
    cordons = cordons_new(world.kube, &pods, "");
}

static void teardown(void)
{
    cordons_free(cordons);
    kube_world_teardown(&world);
}

static void poll_a_minute_later(void)
{
    const struct mono later = mono_add(clock_mono(), 60000);
    cordons_poll(cordons, later);
    cordons_poll(cordons, later); /* starts no second round */
    ck_assert(!cordons_are_complete(cordons));
    WAIT_UNTIL(world.loop, cordons_are_complete(cordons));
}

START_TEST(each_round_reads_the_nodes_of_the_data_pods_once)
{
    poll_a_minute_later();
    ck_assert(pods.pod[0].cordoned && !pods.pod[1].cordoned);
    ck_assert_int_eq(kube_api_counts(world.api)->requests, 2);
    cordon("/api/v1/nodes/n0", false);
    cordon("/api/v1/nodes/n1", true);
    poll_a_minute_later();
    ck_assert(!pods.pod[0].cordoned && pods.pod[1].cordoned);
}
END_TEST

START_TEST(the_next_round_does_not_start_at_once)
{
    const struct mono before = clock_mono();
    poll_a_minute_later();
    cordons_poll(cordons, before);
    ck_assert(cordons_are_complete(cordons));
}
END_TEST

START_TEST(a_node_that_cannot_be_read_keeps_its_state_and_hides_no_other)
{
    poll_a_minute_later();
    cordon("/api/v1/nodes/n1", true);
    kube_api_fail(world.api, "GET", 500, 1);
    poll_a_minute_later();
    ck_assert(pods.pod[0].cordoned && pods.pod[1].cordoned);
}
END_TEST

START_TEST(an_autoscalers_taint_counts_as_a_cordon)
{
    kube_world_merge(&world, "/api/v1/nodes/n1",
                     json_pack("{s:{s:[{s:s}]}}", "spec", "taints", "key",
                               _i == 0 ? "karpenter.sh/disrupted" : "dedicated"));
    poll_a_minute_later();
    ck_assert_int_eq(pods.pod[1].cordoned, _i == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cordons");
    TCase *tcase = tcase_create("cordons");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, each_round_reads_the_nodes_of_the_data_pods_once);
    tcase_add_test(tcase, the_next_round_does_not_start_at_once);
    tcase_add_test(tcase, a_node_that_cannot_be_read_keeps_its_state_and_hides_no_other);
    tcase_add_loop_test(tcase, an_autoscalers_taint_counts_as_a_cordon, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
