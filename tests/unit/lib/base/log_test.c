/* The fields of JSON log lines. */
#include "base/log.h"

#include <check.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

static const char *logged(bool json, struct log_fields fields, const char *message)
{
    static char line[LIMIT_LOG_LINE * 4];
    int ends[2];
    int saved = dup(STDERR_FILENO);
    ck_assert_int_ge(saved, 0);
    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_ge(dup2(ends[1], STDERR_FILENO), 0);
    log_open("n1", LOG_LEVEL_INFO, json);
    log_with(LOG_LEVEL_DEBUG, fields, "below the level");
    log_with(LOG_LEVEL_WARN, fields, "%s", message);
    ck_assert_int_ge(dup2(saved, STDERR_FILENO), 0);
    close(saved);
    close(ends[1]);
    ssize_t len = read(ends[0], line, sizeof(line) - 1);
    close(ends[0]);
    ck_assert_int_gt(len, 0);
    line[len] = '\0';
    return line;
}

START_TEST(json_has_the_given_fields_only)
{
    const struct log_fields fields = { .rule = "race", .step = "a \"step\"" };
    auto_json json_t *line = json_loads(logged(true, fields, "text"), 0, NULL);
    ck_assert_uint_eq(json_object_size(line), 6);
    ck_assert_pstr_eq(json_string_value(json_object_get(line, "message")), "text");
    ck_assert_pstr_eq(json_string_value(json_object_get(line, "rule")), fields.rule);
    ck_assert_pstr_eq(json_string_value(json_object_get(line, "step")), fields.step);
}
END_TEST

START_TEST(oversized_values_leave_valid_json)
{
    char big[LIMIT_LOG_LINE * 2] = "";
    memset(big, '"', sizeof(big) - 1);
    const struct log_fields fields = { big, big, big, big, big, big };
    auto_json json_t *line = json_loads(logged(true, fields, big), 0, NULL);
    ck_assert_uint_eq(json_object_size(line), 10);
}
END_TEST

START_TEST(text_shows_the_message_only)
{
    const char *line = logged(false, (struct log_fields){ .rule = "race" }, "text");
    ck_assert_pstr_eq(strchr(line, ' '), " WARN  n1 text\n");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("base/log");
    TCase *tests = tcase_create("log");
    tcase_add_test(tests, json_has_the_given_fields_only);
    tcase_add_test(tests, oversized_values_leave_valid_json);
    tcase_add_test(tests, text_shows_the_message_only);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
