#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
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

START_TEST(an_import_is_marked_only_after_the_bootstrap)
{
    world_key(&world, "config", NULL);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-roles",
                 json_pack("{s:{s:s,s:s}}", "data", "roles.json", "{}", "import", "true"));
    WAIT_UNTIL(world.loop, secret_has("data"));
    ck_assert(!secret_has("data.imported"));
    world_key(&world, "config", "{}");
    WAIT_UNTIL(world.loop, secret_has("data.imported"));
}
END_TEST

static const char *encoded(const char *key)
{
    const json_t *secret = kube_api_get(world.api, "/api/v1/namespaces/x/secrets/db-roles");
    return json_string_or_empty(json_object_get(secret, "data"), key);
}

/* Waits until the Secret has the new revision. */
static void apply_values(const char *revision, const char *source)
{
    auto_free char *before = mem_strdup(encoded("roles.json"));
    json_t *data =
        json_pack("{s:o}", "roles.json", json_sprintf("{\"revision\":\"%s\"}", revision));
    if (source != NULL)
        json_object_set_new(data, source, json_string("true"));
    kube_api_put(world.api, "/api/v1/namespaces/x/configmaps/db-roles",
                 json_pack("{s:o}", "data", data));
    WAIT_UNTIL(world.loop, strcmp(encoded("roles.json"), before) != 0);
}

START_TEST(a_removed_source_stays_required_until_there_is_data)
{
    static const char required[] = "cmVxdWlyZWQ=", none[] = "bm9uZQ==";
    world_key(&world, "config", NULL);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    apply_values("1", NULL);
    ck_assert(!secret_has("data.bootstrap-source"));
    apply_values("2", _i == 0 ? "import" : "restore");
    apply_values("3", NULL);
    ck_assert_str_eq(encoded("bootstrap-source"), required);
    world_key(&world, "config", "{}");
    WAIT_UNTIL(world.loop, strcmp(encoded("bootstrap-source"), none) == 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("import_mark");
    TCase *tests = suite_add_slow(suite, "import_mark", 90);
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_add_test(tests, an_import_is_marked_only_after_the_bootstrap);
    tcase_add_loop_test(tests, a_removed_source_stays_required_until_there_is_data, 0, 2);
    return suite_run(suite);
}
