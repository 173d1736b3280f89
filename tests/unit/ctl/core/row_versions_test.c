#include "ctl/core/row_versions.h"

#include <check.h>

#include "tests/unit/support/suite.h"

#define OF(...)                                                                                    \
    ((struct row_versions){ (int64_t[]){ __VA_ARGS__ },                                            \
                            sizeof((int64_t[]){ __VA_ARGS__ }) / sizeof(int64_t) })

static const struct row_versions none;

START_TEST(a_lasting_version_must_be_on_the_other_member)
{
    ck_assert_uint_eq(row_versions_count_missing(OF(INT64_MIN, 0, 5), OF(0), OF(INT64_MIN, 0, 5)),
                      2);
    ck_assert_uint_eq(row_versions_count_missing(OF(1, 2, 4), none, OF(2, 3)), 1);
}
END_TEST

START_TEST(concurrent_changes_are_no_difference)
{
    ck_assert_uint_eq(row_versions_count_missing(OF(1, 2), OF(2, 3), OF(2, 4)), 0);
    ck_assert_uint_eq(row_versions_count_missing(OF(1), none, none), 0);
    ck_assert_uint_eq(row_versions_count_missing(none, none, OF(1)), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/row_versions");
    TCase *tests = tcase_create("all");
    tcase_add_test(tests, a_lasting_version_must_be_on_the_other_member);
    tcase_add_test(tests, concurrent_changes_are_no_difference);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
