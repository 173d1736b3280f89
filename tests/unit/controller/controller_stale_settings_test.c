/* The chart's settings change again before etcd's watch has delivered the controller's last write. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "tests/unit/support/rest_client.h"
#include "tests/unit/support/settings_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static bool config_has(void *key)
{
    return json_at_path(kube_api_get(world.api, "/config"), key) != NULL;
}

static bool config_lacks(void *key)
{
    return !config_has(key);
}

/* The values were rolled back to before the demotion, and the cluster was promoted by hand. */
START_TEST(a_true_after_an_omission_demotes)
{
    static char key[] = "standby_cluster.host";
    world_key(&world, "pgvigil/values", "{\"standby_cluster\":{\"host\":\"a\"}}");
    put_settings("ttl: 5\n");
    (void)world_begin(&world, 0, "c-0");
    world_expect_key(&world, "pgvigil/values", "ttl");
    run_for(world.loop, REPLY_MS);
    put_settings("ttl: 5\nstandby_cluster: {host: a}\n");
    ck_assert(until(world.loop, config_has, key, 20000));
}
END_TEST

/* Like a member, writes to etcd before the reply. */
static void answer_first_patch(const char *config)
{
    run_until(world.loop, &held_patch.arrived, 20000);
    world_key(&world, "config", config);
    kube_api_put(world.api, "/config", json_loads(config, 0, NULL));
    ck_assert_int_gt(dprintf(held_patch.fd, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"), 0);
    run_for(world.loop, REPLY_MS);
}

START_TEST(a_rollback_removes_the_new_setting)
{
    static char key[] = "check_timeline";
    world_key(&world, "pgvigil/values", "{\"ttl\":30}");
    world_key(&world, "config", "{\"ttl\":30}"); /* the Lease outlasts a stall of this process */
    kube_api_intercept(world.api, hold_first_patch);
    put_settings("ttl: 30\ncheck_timeline: true\n");
    (void)world_begin(&world, 0, "c-0");
    answer_first_patch("{\"ttl\":30,\"check_timeline\":true}");
    put_settings("ttl: 30\n");
    ck_assert(until(world.loop, config_lacks, key, 20000));
}
END_TEST

static void promote_through_the_values(void)
{
    static const char standby[] = "{\"ttl\":5,\"standby_cluster\":{\"host\":\"a\"}}";
    world_key(&world, "pgvigil/values", standby);
    world_key(&world, "config", standby);
    kube_api_intercept(world.api, hold_first_patch);
    put_promoted_settings("ttl: 5\n");
    (void)world_begin(&world, 0, "c-0");
    answer_first_patch("{\"ttl\":5,\"standby_cluster\":{}}");
}

START_TEST(a_rollback_of_a_promotion_demotes)
{
    static char key[] = "standby_cluster.host";
    promote_through_the_values();
    put_settings("ttl: 5\nstandby_cluster: {host: a}\n");
    ck_assert(until(world.loop, config_has, key, 20000));
}
END_TEST

START_TEST(a_rollback_of_a_promotion_demotes_after_a_restart)
{
    static char key[] = "standby_cluster.host";
    promote_through_the_values();
    world_end(&world, 0);
    put_settings("ttl: 5\nstandby_cluster: {host: a}\n");
    (void)world_begin(&world, 0, "c-0");
    ck_assert(until(world.loop, config_has, key, 20000));
}
END_TEST

static void give_lease_to(const char *holder)
{
    kube_api_put(
        world.api, "/apis/coordination.k8s.io/v1/namespaces/x/leases/db-controller",
        json_pack("{s:{s:s,s:i}}", "spec", "holderIdentity", holder, "leaseDurationSeconds", 3600));
}

static bool stands_by(void)
{
    struct rest_client client = { .loop = world.loop,
                                  .http = world.http,
                                  .port = controller_port(world.controllers[0]) };
    rest_expect(&client, "GET /readyz", NULL, 200, NULL);
    return strstr(client.body, "standing by") != NULL;
}

/* Another controller has recorded the promotion, and the cluster was then demoted by hand. As in a
 * real election, that controller acts only after this one has stopped. */
START_TEST(a_former_holder_of_the_lease_does_not_promote_again)
{
    static const char demoted[] = "{\"ttl\":5,\"standby_cluster\":{\"host\":\"b\"}}";
    static char key[] = "check_timeline";
    promote_through_the_values();
    give_lease_to("c-1");
    WAIT_UNTIL(world.loop, stands_by());
    world_key(&world, "pgvigil/values", "{\"ttl\":5}");
    world_key(&world, "config", demoted);
    kube_api_put(world.api, "/config", json_loads(demoted, 0, NULL));
    put_promoted_settings("ttl: 5\ncheck_timeline: true\n");
    give_lease_to("");
    ck_assert(until(world.loop, config_has, key, 20000));
    ck_assert_ptr_nonnull(json_at_path(kube_api_get(world.api, "/config"), "standby_cluster.host"));
}
END_TEST

/* A mark that stayed would make the controller undo a later promotion by hand. */
START_TEST(the_mark_of_a_promotion_is_removed)
{
    promote_through_the_values();
    world_expect_key(&world, "pgvigil/values", "{\"ttl\":5}");
}
END_TEST

static bool refuse_patches(const char *head, int fd)
{
    if (!text_starts_with(head, "PATCH /config"))
        return false;
    ck_assert_int_gt(dprintf(fd, "HTTP/1.1 400 Bad Request\r\nContent-Length: 2\r\n\r\nno"), 0);
    held_patch.arrived = true;
    return true;
}

static void ask_in_vain_for_a_promotion(const char *config)
{
    world_key(&world, "pgvigil/values", "{\"standby_cluster\":{\"host\":\"a\"}}");
    world_key(&world, "config", config);
    kube_api_intercept(world.api, refuse_patches);
    put_settings("ttl: 1\nstandby_cluster: null\n");
    (void)world_begin(&world, 0, "c-0");
    run_until(world.loop, &held_patch.arrived, 20000);
    run_for(world.loop, REPLY_MS);
    world_expect_key(&world, "pgvigil/values", "pgvigil_promoting");
}

START_TEST(the_mark_ends_with_a_refused_request)
{
    ask_in_vain_for_a_promotion("{\"ttl\":5,\"standby_cluster\":{\"host\":\"a\"}}");
    put_settings("ttl: 1\nstandby_cluster: {host: a}\n");
    world_expect_key(&world, "pgvigil/values", "{\"standby_cluster\":{\"host\":\"a\"}}");
}
END_TEST

/* The cluster was promoted by hand, and another setting was refused while the values said false. */
START_TEST(a_true_after_a_refused_false_demotes)
{
    static char key[] = "standby_cluster.host";
    ask_in_vain_for_a_promotion("{\"ttl\":5}");
    kube_api_intercept(world.api, NULL);
    put_settings("ttl: 5\nstandby_cluster: {host: a}\n");
    ck_assert(until(world.loop, config_has, key, 20000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller_stale_settings");
    TCase *tcase = tcase_create("controller_stale_settings");
    tcase_add_checked_fixture(tcase, settings_world_setup, settings_world_teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_true_after_an_omission_demotes);
    tcase_add_test(tcase, a_rollback_removes_the_new_setting);
    tcase_add_test(tcase, a_rollback_of_a_promotion_demotes);
    tcase_add_test(tcase, a_rollback_of_a_promotion_demotes_after_a_restart);
    tcase_add_test(tcase, a_former_holder_of_the_lease_does_not_promote_again);
    tcase_add_test(tcase, the_mark_of_a_promotion_is_removed);
    tcase_add_test(tcase, the_mark_ends_with_a_refused_request);
    tcase_add_test(tcase, a_true_after_a_refused_false_demotes);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
