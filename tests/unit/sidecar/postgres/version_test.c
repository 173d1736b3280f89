#include "sidecar/postgres/version.h"

#include <check.h>
#include <string.h>

#include "tests/unit/support/suite.h"

#define FOUND(source, dir, version) source "\t" dir "\tpostgres (PostgreSQL) " version "\n"
#define DEBIAN                                                                                     \
    FOUND("other", "/16", "16.9") FOUND("other", "/18", "18.1") FOUND("other", "/17", "17.6")
#define IN_PATH FOUND("path", "/my bin", "17.5") FOUND("path", "/second", "18.0")

static const struct {
    const char *listing;
    int major;
    const char *bin_dir;
    int version;
} choices[] = {
    { DEBIAN, 0, "/18", 180001 },
    { DEBIAN, 16, "/16", 160009 },
    { DEBIAN, 15, "/18", 180001 },
    { IN_PATH DEBIAN, 0, "/my bin", 170005 },
    { IN_PATH DEBIAN, 16, "/16", 160009 },
    { IN_PATH DEBIAN, 17, "/my bin", 170005 },
    { IN_PATH DEBIAN, 18, "/second", 180000 },
    { "sh: warning\n" FOUND("path", ".", "18.1") "other\t/fork\tpostgres (Fork) 3", 0, "/fork", 0 },
    { "other\t/fork\tpostgres (Fork) 3\n" FOUND("other", "/16", "16.9"), 0, "/16", 160009 },
};

START_TEST(test_prefers_the_wanted_major_then_path_then_the_newest)
{
    struct installation found;
    ck_assert(version_choose(choices[_i].listing, choices[_i].major, &found));
    ck_assert_str_eq(found.bin_dir, choices[_i].bin_dir);
    ck_assert_int_eq(found.version, choices[_i].version);
}
END_TEST

START_TEST(test_only_checked_releases_may_skip_a_rewind)
{
    ck_assert(version_has_known_leftovers(150013) && version_has_known_leftovers(180001));
    ck_assert(!version_has_known_leftovers(170004) && !version_has_known_leftovers(140020));
    ck_assert(!version_has_known_leftovers(190000) && !version_has_known_leftovers(0));
}
END_TEST

START_TEST(test_malformed_lines_are_no_installation)
{
    struct installation found;
    char too_long[LIMIT_PATH + 16] = "path\t";
    memset(too_long + 5, '/', LIMIT_PATH);
    too_long[5 + LIMIT_PATH] = '\t';
    ck_assert(!version_choose(too_long, 0, &found));
    ck_assert(!version_choose("", 17, &found));
    ck_assert(!version_choose("\n\npath\t/bin\npath\t", 0, &found));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("version");
    TCase *tcase = tcase_create("choose");
    tcase_add_loop_test(tcase, test_prefers_the_wanted_major_then_path_then_the_newest, 0,
                        (int)(sizeof(choices) / sizeof(choices[0])));
    tcase_add_test(tcase, test_malformed_lines_are_no_installation);
    tcase_add_test(tcase, test_only_checked_releases_may_skip_a_rewind);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
