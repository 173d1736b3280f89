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

int main(void)
{
    Suite *suite = suite_create("data_mark");
    TCase *tests = suite_add_slow(suite, "data_mark", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, data_is_marked_only_after_the_bootstrap);
    return suite_run(suite);
}
