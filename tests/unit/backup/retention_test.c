#include "backup/retention.h"

#include "tests/unit/support/suite.h"

#define UNSET "Text.\n\ndefault: count\n"
#define CURRENT(values) "Text.\n\ncurrent:" values "\ndefault: count\n"
#define FULL(value)                                                                                \
    "\n  --repo-retention-full  count\n      [current=" value "]\n  --repo-type  type\n"

static const struct {
    const char *backup, *expire, *argument;
} rows[] = {
    { UNSET, UNSET, NULL },
    { CURRENT(" 2"), CURRENT(" 2"), NULL },
    { CURRENT(" 2"), UNSET, "--repo3-x=2" },
    { CURRENT(" 20"), CURRENT(" 2"), "--repo3-x=20" },
    { UNSET, CURRENT(" 1"), "--reset-repo3-x" },
    { CURRENT(" 4"), CURRENT("\n  repo1: 2\n  repo3: 4"), NULL },
    { CURRENT("\n  repo1: count\n  repo3: time"), UNSET, "--repo3-x=time" },
    { CURRENT("\n  repo31: 1"), CURRENT(" 1"), "--reset-repo3-x" },
    { "Text.\n\ncurrent:\n  repo1: 1\ndefault:\n  repo3: 1\n", UNSET, NULL },
};

START_TEST(expire_gets_the_backup_commands_values)
{
    auto_command struct command_line expire = { .n = 0 };
    retention_add_argument(&expire, "x", 3, rows[_i].backup, rows[_i].expire);
    ck_assert_pstr_eq(expire.args[0], rows[_i].argument);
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
