#include "backup/retention.h"

#include "base/clean.h"
#include "base/limits.h"
#include "tests/unit/support/suite.h"
#include "json/json.h"

#define UNSET "Text.\n\ndefault: count\n"
#define CURRENT(values) "Text.\n\ncurrent:" values "\ndefault: count\n"
#define FULL(value)                                                                                \
    "\n  --repo-retention-full  count\n      [current=" value "]\n  --repo-type  type\n"

static const struct {
    const char *backup, *expire, *arguments;
} rows[] = {
    { UNSET, UNSET, "" },
    { CURRENT(" 2"), CURRENT(" 2"), "" },
    { CURRENT(" 2"), UNSET, " --repo3-x=2" },
    { CURRENT(" 20"), CURRENT(" 2"), " --repo3-x=20" },
    { UNSET, CURRENT(" 1"), " --reset-repo3-x" },
    { CURRENT("\n  repo1: 1\n  repo12: time"), CURRENT("\n  repo1: 1\n  repo2: 1"),
      " --repo12-x=time --reset-repo2-x" },
};

START_TEST(expire_gets_the_backup_commands_values)
{
    auto_json json_t *arguments = json_array();
    auto_text struct text line = text_new(LIMIT_FILE);
    retention_add_arguments(arguments, "x", 3, rows[_i].backup, rows[_i].expire);
    for (size_t i = 0; i < json_array_size(arguments); i++)
        text_addf(&line, " %s", json_string_value(json_array_get(arguments, i)));
    ck_assert_str_eq(text_str(&line), rows[_i].arguments);
}
END_TEST

START_TEST(only_visible_values_are_the_same)
{
    ck_assert(retention_is_same(FULL("2"), FULL("2")));
    ck_assert(!retention_is_same(FULL("2"), FULL("1")));
    ck_assert(!retention_is_same(FULL("<multi>"), FULL("<multi>")));
    ck_assert(!retention_is_same("", ""));
}
END_TEST

START_TEST(expiry_can_be_turned_off)
{
    ck_assert(
        retention_is_automatic("\n  --expire-auto  run [default=y]\n  --force  [current=false]"));
    ck_assert(!retention_is_automatic("\n  --expire-auto  run [current=false,\n      default=y]"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/retention");
    TCase *tests = tcase_create("retention");
    tcase_add_loop_test(tests, expire_gets_the_backup_commands_values, 0,
                        sizeof(rows) / sizeof(rows[0]));
    tcase_add_test(tests, only_visible_values_are_the_same);
    tcase_add_test(tests, expiry_can_be_turned_off);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
