#include "sidecar/core/upkeep/archive_clock.h"

#include "tests/unit/support/suite.h"

static int64_t step(struct archive_clock *clock, int64_t time_s, uint64_t writing,
                    uint64_t unarchived)
{
    archive_clock_update(clock, (struct wal_moment){ writing, time_s }, unarchived);
    return clock->archived_until_s;
}

START_TEST(follows_the_content_and_not_the_archiver)
{
    struct archive_clock clock = { .archived_until_s = 0 };
    ck_assert_int_eq(step(&clock, 10, 5, 5), 0);
    ck_assert_int_eq(step(&clock, 20, 5, 5), 0);
    ck_assert_int_eq(step(&clock, 30, 6, 6), 20);
    ck_assert_int_eq(step(&clock, 40, 7, 6), 20); /* the archive is down */
    ck_assert_int_eq(step(&clock, 50, 8, 6), 20);
    ck_assert_int_eq(step(&clock, 60, 9, 6), 20);
    ck_assert_int_eq(step(&clock, 70, 9, 7), 30);
    ck_assert_int_eq(step(&clock, 80, 9, 9), 50);
    ck_assert_int_eq(step(&clock, 90, 9, 9), 50);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/archive_clock");
    TCase *tests = tcase_create("archive_clock");
    tcase_add_test(tests, follows_the_content_and_not_the_archiver);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
