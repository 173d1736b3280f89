/* Which parameters are reverted after a failed start. */
#include "sidecar/postgres/conf/conf_revert.h"

#include "base/clean.h"
#include "base/limits.h"
#include "base/text.h"
#include "tests/unit/support/suite.h"

static struct revert_input input;

static json_t *parameters(const char *value)
{
    return json_pack("{ss,ss,ss,ss,ss,ss,ss}", "shared_buffers", value, "ssl_cert_file", value,
                     "auto_explain.log_format", value, "work_mem", value, "synchronous_commit",
                     value, "port", value, "unix_socket_directories", value);
}

static void setup(void)
{
    input = (struct revert_input){ .wanted = parameters("new"),
                                   .good = parameters("old"),
                                   .started = true,
                                   .keep_socket = true,
                                   .reason = "" };
}

static void teardown(void)
{
    json_decref(input.wanted);
    json_decref(input.good);
}

/* The names whose wanted value the scope replaces, each followed by a space. */
static void rejects(enum revert_scope scope, const char *expected)
{
    auto_json json_t *rejected = revert_rejected(&input, scope);
    auto_text struct text names = text_new(LIMIT_FILE);
    const char *name;
    json_t *value;
    json_object_foreach (rejected, name, value) {
        text_addf(&names, "%s ", name);
    }
    ck_assert_str_eq(text_str(&names), expected);
}

START_TEST(each_scope_reverts_more_but_never_replication_or_the_address)
{
    auto_json json_t *used = revert_apply(&input, REVERT_RESTART);
    ck_assert_pstr_eq(json_string_value(json_object_get(used, "shared_buffers")), "old");
    rejects(REVERT_NONE, "");
    rejects(REVERT_RESTART, "shared_buffers ");
    rejects(REVERT_STARTUP, "shared_buffers ssl_cert_file auto_explain.log_format ");
    rejects(REVERT_ALL, "shared_buffers ssl_cert_file auto_explain.log_format work_mem ");
    input.keep_socket = false;
    rejects(REVERT_RESTART, "shared_buffers unix_socket_directories ");
}
END_TEST

START_TEST(scopes_that_change_nothing_are_skipped)
{
    ck_assert_int_eq(revert_next(&input, REVERT_NONE), REVERT_RESTART);
    ck_assert_int_eq(revert_next(&input, REVERT_STARTUP), REVERT_ALL);
    ck_assert_int_eq(revert_next(&input, REVERT_ALL), REVERT_NONE);
    json_object_set_new(input.good, "shared_buffers", json_string("new"));
    ck_assert_int_eq(revert_next(&input, REVERT_NONE), REVERT_STARTUP);
    input.started = false;
    ck_assert_int_eq(revert_next(&input, REVERT_STARTUP), REVERT_NONE);
}
END_TEST

START_TEST(a_removed_parameter_is_rejected_as_null)
{
    json_object_del(input.wanted, "shared_buffers");
    auto_json json_t *rejected = revert_rejected(&input, REVERT_RESTART);
    ck_assert(json_is_null(json_object_get(rejected, "shared_buffers")));
}
END_TEST

START_TEST(without_good_values_only_what_the_error_names_is_omitted)
{
    json_decref(input.good);
    input.good = NULL;
    input.started = false;
    json_object_set_new(input.wanted, "shared_preload_libraries", json_string("a, \"ab\",abc"));
    ck_assert_int_eq(revert_next(&input, REVERT_NONE), REVERT_NONE);
    input.reason = "FATAL:  could not map anonymous shared memory: Cannot allocate memory";
    rejects(REVERT_BLAMED, "shared_buffers ");
    input.reason = "FATAL:  could not access file \"ab\": No such file or directory";
    ck_assert_int_eq(revert_next(&input, REVERT_NONE), REVERT_BLAMED);
    auto_json json_t *used = revert_apply(&input, REVERT_BLAMED);
    ck_assert_pstr_eq(json_string_value(json_object_get(used, "shared_preload_libraries")),
                      "a,abc");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("postgres/conf_revert");
    TCase *tests = tcase_create("conf_revert");
    tcase_add_checked_fixture(tests, setup, teardown);
    tcase_set_timeout(tests, 30);
    tcase_add_test(tests, each_scope_reverts_more_but_never_replication_or_the_address);
    tcase_add_test(tests, scopes_that_change_nothing_are_skipped);
    tcase_add_test(tests, a_removed_parameter_is_rejected_as_null);
    tcase_add_test(tests, without_good_values_only_what_the_error_names_is_omitted);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
