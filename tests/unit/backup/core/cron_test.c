#include "backup/core/cron.h"

#include <time.h>

#include "tests/unit/support/suite.h"

static int64_t at(const char *text)
{
    struct tm parts = { 0 };
    ck_assert_ptr_nonnull(strptime(text, "%Y-%m-%d %H:%M:%S", &parts));
    return timegm(&parts);
}

/* 2030-01-05 is a Saturday. */
static const char *const times[][3] = {
    { "* * * * *", "2030-01-05 03:00:00", "2030-01-05 03:01:00" },
    { "0 2 * * 0", "2030-01-05 03:00:00", "2030-01-06 02:00:00" },
    { "0 2 * * 7", "2030-01-06 01:59:59", "2030-01-06 02:00:00" },
    { " 0\t2 * * Mon-Sat ", "2030-01-05 02:00:00", "2030-01-07 02:00:00" },
    { "*/20 8-17/4 * * *", "2030-01-05 08:40:00", "2030-01-05 12:00:00" },
    { "5/30,7 * * * *", "2030-01-05 08:07:00", "2030-01-05 08:35:00" },
    { "0 0 29 feb *", "2096-03-01 00:00:00", "2104-02-29 00:00:00" },
    { "0 0 13 * fri", "2030-01-05 00:00:00", "2030-01-11 00:00:00" },
    { "0 0 13 * fri", "2030-01-11 00:00:00", "2030-01-13 00:00:00" },
    { "0 0 */2 * fri", "2030-01-11 00:00:00", "2030-01-25 00:00:00" },
    { "@monthly", "2030-12-31 23:59:59", "2031-01-01 00:00:00" },
};

START_TEST(finds_the_next_time)
{
    struct cron cron;
    ck_assert(cron_parse(times[_i][0], &cron));
    ck_assert_int_eq(cron_next(&cron, at(times[_i][1])), at(times[_i][2]));
}
END_TEST

static const char *const invalid[] = {
    "0 2 * *",
    "0 0 2 * * *",
    "60 * * * *",
    "* * 0 * *",
    "5-1 * * * *",
    "1- * * * *",
    "*/0 * * * *",
    "1,,2 * * * *",
    "1x * * * *",
    "0 0 30 2 *",
    "@reboot",
    "-1 * * * *",
    "99999999999999999999 * * * *",
};

START_TEST(refuses_bad_syntax)
{
    struct cron cron;
    ck_assert(!cron_parse(invalid[_i], &cron));
}
END_TEST

START_TEST(empty_never_fires)
{
    struct cron cron;
    ck_assert(cron_parse("", &cron) && cron_next(&cron, 0) == CRON_NEVER);
    ck_assert(cron_parse(NULL, &cron) && cron_next(&cron, 0) == CRON_NEVER);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/cron");
    TCase *tests = tcase_create("cron");
    tcase_add_loop_test(tests, finds_the_next_time, 0, sizeof(times) / sizeof(times[0]));
    tcase_add_loop_test(tests, refuses_bad_syntax, 0, sizeof(invalid) / sizeof(invalid[0]));
    tcase_add_test(tests, empty_never_fires);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
