/* From the ConfigMap of declared roles and the Secrets that it names to the members' Secret. */
#include "controller/secrets/roles.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "base/base64.h"
#include "base/clean.h"
#include "base/mem.h"
#include "tests/unit/support/controller_world.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/until.h"
#include "json/json.h"

#define MAP "/api/v1/namespaces/x/configmaps/db-roles"
#define SECRETS "/api/v1/namespaces/x/secrets/"
#define DECLARED(reference)                                                                                \
    "{\"roles\":[{\"name\":\"shop\",\"password_secret\":{\"name\":\"mine\",\"key\":\"password\"" reference \
    "}}]}"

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

static void declare(const char *file)
{
    kube_api_put(world.api, MAP, json_pack("{s:{s:s}}", "data", "roles.json", file));
}

static void read_secret(const char *path, const char *key, struct text *to)
{
    const json_t *data = json_object_get(kube_api_get(world.api, path), "data");
    const char *encoded = json_string_value(json_object_get(data, key));
    if (encoded == NULL)
        return;
    auto_free char *decoded = mem_new(strlen(encoded) + 1);
    size_t len;
    ck_assert_int_eq(base64_decode(encoded, strlen(encoded), decoded, &len, NULL), ERR_OK);
    text_add_bytes(to, decoded, len);
}

static bool file_has(const char *part)
{
    auto_text struct text file = text_new(10000);
    read_secret(SECRETS "db-roles", "roles.json", &file);
    return strstr(text_str(&file), part) != NULL;
}

static bool is_in_file(void *part)
{
    return file_has(*(const char **)part);
}

static bool file_gets(const char *part, int64_t within_ms)
{
    return until(world.loop, is_in_file, (void *)&part, within_ms);
}

START_TEST(a_referenced_password_reaches_the_members)
{
    kube_api_put(world.api, SECRETS "mine", json_pack("{s:{s:s}}", "data", "password", "d29yZA=="));
    declare(DECLARED(""));
    (void)world_begin(&world, 0, "c-0");
    ck_assert(file_gets("\"password\":\"word\"", 10000));
    ck_assert(!file_has("password_secret"));

    declare("{");
    kube_api_delete(world.api, MAP);
    declare("{\"roles\":[{\"name\":\"reports\"}]}");
    ck_assert(file_gets("reports", 10000));
    ck_assert(!file_has("\"word\""));
}
END_TEST

START_TEST(a_password_is_generated_on_request)
{
    auto_text struct text password = text_new(1000);
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    declare(DECLARED(",\"generate\":true,\"dbname\":\"shop\""));
    ck_assert(file_gets("\"password\":", 10000));
    read_secret(SECRETS "mine", "password", &password);
    ck_assert_uint_ge(password.len, 16);
    ck_assert(file_has(password.data));
}
END_TEST

START_TEST(a_missing_secret_is_reported_to_the_members)
{
    declare(DECLARED(""));
    (void)world_begin(&world, 0, "c-0");
    ck_assert(file_gets("does not exist; create it", 20000));
    ck_assert_ptr_null(kube_api_get(world.api, SECRETS "mine"));
}
END_TEST

START_TEST(a_refused_write_is_retried)
{
    (void)world_begin(&world, 0, "c-0");
    world_expect_labels(&world, "primary,replica");
    kube_api_fail(world.api, "POST", 500, -1);
    declare("{\"roles\":[{\"name\":\"reports\"}]}");
    ck_assert(!file_gets("reports", 1500));
    kube_api_fail(world.api, "POST", 500, 0);
    ck_assert(file_gets("reports", 20000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("controller/roles");
    TCase *tcase = tcase_create("roles");
    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_referenced_password_reaches_the_members);
    tcase_add_test(tcase, a_password_is_generated_on_request);
    suite_add_tcase(suite, tcase);
    TCase *slow = suite_add_slow(suite, "slow", 60);
    tcase_add_checked_fixture(slow, setup, teardown);
    tcase_add_test(slow, a_missing_secret_is_reported_to_the_members);
    tcase_add_test(slow, a_refused_write_is_retried);
    return suite_run(suite);
}
