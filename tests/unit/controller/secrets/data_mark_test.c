#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

static struct controller_world world;

static void setup(void)
{
    world_setup(&world);
    setenv("PGVIGIL_MANAGE", "secrets", 1);
    setenv("PGVIGIL_ROLES", "true", 1);
}

static void teardown(void)
{
    world_teardown(&world);
}

static bool secret_has(const char *path)
{
    return json_at_path(kube_api_get(world.api, "/api/v1/namespaces/x/secrets/db-roles"), path) !=
           NULL;
}

START_TEST(data_is_marked_only_after_the_bootstrap)
{
    world_key(&world, "config", NULL);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-roles",
                 json_pack("{s:{s:s}}", "data", "roles.json", "{}"));
    WAIT_UNTIL(world.loop, secret_has("data"));
    ck_assert(!secret_has("data.had-data"));
    world_key(&world, "config", "{}");
    WAIT_UNTIL(world.loop, secret_has("data.had-data"));
}
END_TEST

START_TEST(only_a_cluster_that_began_without_a_source_removes_its_mark)
{
    static const char secret[] = "/api/v1/namespaces/x/secrets/db-source-named";
    setenv("PGVIGIL_MANAGE", "settings", 1);
    kube_api_put(world.api, secret, json_pack("{s:{s:s}}", "data", "source-named", "dHJ1ZQ=="));
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-settings",
                 json_pack("{s:{s:{s:s,s:s}},s:{s:s}}", "metadata", "annotations",
                           "pgvigil/restore", "none", "pgvigil/no-source", "true", "data",
                           "config.yml", "ttl: 7\n"));
    world_key(&world, "config", "{\"ttl\":7}");
    world_key(&world, "pgvigil/origin", "{\"restore\":\"none\"}");
    (void)world_begin(&world, 0, "c-0");
    world_expect_key(&world, "pgvigil/values", "ttl");
    ck_assert_ptr_nonnull(json_at_path(kube_api_get(world.api, secret), "data.source-named"));
    world_key(&world, "pgvigil/origin", NULL);
    WAIT_UNTIL(world.loop,
               json_at_path(kube_api_get(world.api, secret), "data.source-named") == NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("data_mark");
    TCase *tests = suite_add_slow(suite, "data_mark", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, data_is_marked_only_after_the_bootstrap);
    tcase_add_test(tests, only_a_cluster_that_began_without_a_source_removes_its_mark);
    return suite_run(suite);
}
