#include "controller/secrets/roles_file.h"

#include <check.h>
#include <string.h>

#include "settings/yaml.h"
#include "tests/unit/support/suite.h"

#define APPLICATION                                                                                \
    "application: {secret: {name: db-app, key: password}, keep_existing: true,"                    \
    " source: {name: mine, key: app-password}}"
#define APP_SECRET "db-app: {user: app, password: p}"

static json_t *parse(const char *yaml)
{
    json_t *tree = NULL;
    ck_assert_int_eq(yaml_parse(yaml, strlen(yaml), "test", &tree, NULL), ERR_OK);
    return tree;
}

static json_t *make(const char *declared, const char *secrets, const char *previous)
{
    auto_json json_t *a = parse(declared);
    auto_json json_t *b = parse(secrets);
    auto_json json_t *c = parse(previous);
    return roles_file_make(a, b, c);
}

static const json_t *role_key(const json_t *file, size_t at, const char *key)
{
    return json_object_get(json_array_get(json_object_get(file, "roles"), at), key);
}

START_TEST(each_reference_becomes_a_password_or_an_error)
{
    auto_json json_t *file = make("roles: [{name: a, password_secret: {name: s, key: k}},"
                                  " {name: b, password_secret: {name: s, key: other}},"
                                  " {name: c, password_secret: {name: gone, key: k}}, {name: d}]",
                                  "{s: {k: word}, gone: does not exist}", "");
    ck_assert_pstr_eq(json_string_value(role_key(file, 0, "password")), "word");
    for (size_t i = 0; i < 4; i++) {
        ck_assert_ptr_null(role_key(file, i, "password_secret"));
        ck_assert_int_eq(role_key(file, i, "password") != NULL, i == 0);
        ck_assert_int_eq(role_key(file, i, "password_error") != NULL, i == 1 || i == 2);
    }
}
END_TEST

START_TEST(a_declared_application_role_gets_the_password)
{
    auto_json json_t *file =
        make("{roles: [{name: app, createdb: true}], " APPLICATION "}", APP_SECRET, "");
    auto_json json_t *expected = parse("roles: [{name: app, createdb: true, password: p,"
                                       " password_policy: on-change, keep_existing: true}]");
    ck_assert(json_equal(file, expected));
}
END_TEST

static const struct {
    const char *secrets, *previous;
    bool keeps;
} adoptions[] = {
    { APP_SECRET, "", true },
    { APP_SECRET, "roles: [{name: app, password: p, keep_existing: true}]", true },
    { APP_SECRET, "roles: [{name: app, password: old, keep_existing: true}]", false },
    { APP_SECRET, "roles: [{name: app, password: p, keep_existing: false}]", false },
    { "{mine: {superuser-password: x}, " APP_SECRET "}", "", true },
    { "{mine: {app-password: p}, " APP_SECRET "}", "", false },
};

START_TEST(the_application_role_keeps_its_password_until_one_is_chosen)
{
    auto_json json_t *file =
        make("{roles: [], " APPLICATION "}", adoptions[_i].secrets, adoptions[_i].previous);
    ck_assert(json_is_true(role_key(file, 0, "password_only")));
    ck_assert_int_eq(json_is_true(role_key(file, 0, "keep_existing")), adoptions[_i].keeps);
}
END_TEST

START_TEST(a_rollout_waits_for_the_primary_only_if_something_is_declared)
{
    auto_json json_t *none = parse("{revision: r, roles: [], databases: []}");
    auto_json json_t *some = parse("{revision: r, databases: [{name: d}]}");
    auto_json json_t *old = parse("pgvigil_roles: {revision: q, error: ''}");
    auto_json json_t *failed = parse("pgvigil_roles: {revision: r, error: cause}");
    auto_json json_t *applied = parse("pgvigil_roles: {revision: r, error: ''}");
    ck_assert_ptr_null(roles_file_wait_reason(none, "r", NULL));
    ck_assert_ptr_nonnull(roles_file_wait_reason(none, "s", NULL));
    ck_assert_ptr_nonnull(roles_file_wait_reason(some, "r", NULL));
    ck_assert_ptr_nonnull(roles_file_wait_reason(some, "r", old));
    ck_assert_pstr_eq(roles_file_wait_reason(some, "r", failed), "cause");
    ck_assert_ptr_null(roles_file_wait_reason(some, "r", applied));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("roles_file");
    TCase *tcase = tcase_create("roles_file");
    tcase_add_test(tcase, each_reference_becomes_a_password_or_an_error);
    tcase_add_test(tcase, a_declared_application_role_gets_the_password);
    tcase_add_loop_test(tcase, the_application_role_keeps_its_password_until_one_is_chosen, 0,
                        sizeof(adoptions) / sizeof(adoptions[0]));
    tcase_add_test(tcase, a_rollout_waits_for_the_primary_only_if_something_is_declared);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
