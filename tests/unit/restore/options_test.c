#include <check.h>

#include "restore/options.h"
#include "tests/unit/support/suite.h"

static enum err_code parse(const char *const more[2], struct options *options)
{
    const char *argv[] = { "restore", "--stanza=s", "--datadir=/d", more[0], more[1] };
    return options_parse(more[1] != NULL ? 5 : 4, argv, options, NULL);
}

static const char *const refused[][2] = {
    { "--timeline=1" }, /* no target */
    { "--latest=false" },
    { "--latest=yes" },
    { "--latest", "--name=x" },
    { "--time=" },
    { "--time=2026-01-31 14:30:00" },
    { "--time=2026-02-31 14:30:00Z" },
    { "--time=yesterday" },
    { "--lsn=16" },
    { "--name=0123456789012345678901234567890123456789012345678901234567890123" },
    { "--name=x", "--exclusive" },
    { "--latest", "--timeline=0" },
    { "--latest", "--timeline=latest" },
    { "--latest", "--waldir=wal" },
    { "--latest", "--repo=0" },
    { "--latest", "--scratch=/s" },
    { "--latest", "--tiem=x" },
};

START_TEST(refuses_what_could_mean_another_point)
{
    struct options options;
    ck_assert_int_eq(parse(refused[_i], &options), ERR_INVALID);
}
END_TEST

START_TEST(a_time_keeps_its_microseconds_and_zone)
{
    struct options options;
    const char *const more[] = { "--time=2026-01-31 14:30:00.000123+02", "--exclusive" };
    ck_assert_int_eq(parse(more, &options), ERR_OK);
    ck_assert_int_eq(options.target.kind, TARGET_TIME);
    ck_assert_str_eq(options.target.text, "2026-01-31T14:30:00.000123+02:00");
    ck_assert(options.target.exclusive);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("options");
    TCase *tc = tcase_create("options");
    tcase_add_loop_test(tc, refuses_what_could_mean_another_point, 0,
                        sizeof(refused) / sizeof(refused[0]));
    tcase_add_test(tc, a_time_keeps_its_microseconds_and_zone);
    suite_add_tcase(suite, tc);
    return suite_run(suite);
}
