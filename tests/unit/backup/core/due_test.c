#include "backup/core/due.h"

#include "tests/unit/support/suite.h"

enum { HOUR = 3600, DAY = 24 * HOUR, SUNDAY = 3 * DAY + 2 * HOUR }; /* 1970-01-04 02:00 */

/* The default schedule, an hour after its full backup began. */
static struct due_input usual(void)
{
    struct due_input input = { .now_s = SUNDAY + HOUR, .continuous = true };
    input.started_s[BACKUP_FULL] = SUNDAY;
    ck_assert(cron_parse("0 2 * * 0", &input.schedule[BACKUP_FULL]));
    ck_assert(cron_parse("0 2 * * *", &input.schedule[BACKUP_INCR]));
    return input;
}

static void expect(const struct due_input *input, enum backup_type type, int64_t at_s)
{
    struct due due = due_next_backup(input);
    ck_assert_int_eq(due.type, type);
    ck_assert_int_eq(due.at_s, at_s);
}

START_TEST(first_backup_needs_no_schedule)
{
    struct due_input input = { .now_s = SUNDAY, .continuous = true };
    expect(&input, BACKUP_FULL, SUNDAY);
    input.started_s[BACKUP_FULL] = SUNDAY;
    expect(&input, BACKUP_NONE, CRON_NEVER);
}
END_TEST

START_TEST(missed_times_lead_to_one_backup)
{
    struct due_input input = usual();
    expect(&input, BACKUP_INCR, SUNDAY + DAY);
    input.now_s += 3 * (int64_t)DAY;
    expect(&input, BACKUP_INCR, SUNDAY + DAY);
    input.started_s[BACKUP_INCR] = input.now_s;
    expect(&input, BACKUP_INCR, SUNDAY + 4 * DAY);
    input.now_s += 20 * (int64_t)DAY;
    expect(&input, BACKUP_FULL, SUNDAY + 7 * DAY);
    input.started_s[BACKUP_FULL] = input.now_s;
    expect(&input, BACKUP_INCR, SUNDAY + 24 * DAY);
}
END_TEST

START_TEST(the_larger_type_wins_a_tie)
{
    struct due_input input = usual();
    input.now_s = input.started_s[BACKUP_INCR] = SUNDAY + 6 * DAY;
    expect(&input, BACKUP_FULL, SUNDAY + 7 * DAY);
}
END_TEST

START_TEST(repeats_what_was_interrupted_or_cut_off)
{
    struct due_input input = usual();
    input.continuous = false;
    expect(&input, BACKUP_INCR, input.now_s);
    input.interrupted = BACKUP_DIFF;
    expect(&input, BACKUP_DIFF, input.now_s);
}
END_TEST

START_TEST(recognizes_unfinished_directories)
{
    const char *newest = "20300105-030000F_20300106-030000I";
    ck_assert_int_eq(unfinished_backup_type("20300106-030001F", newest), BACKUP_FULL);
    ck_assert_int_eq(unfinished_backup_type("20300105-030000F_20300107-030000D", newest),
                     BACKUP_DIFF);
    ck_assert_int_eq(unfinished_backup_type("20300105-030000F_20300107-030000I", newest),
                     BACKUP_INCR);
    ck_assert_int_eq(unfinished_backup_type("20300105-030000F", ""), BACKUP_FULL);
    const char *const others[] = { newest, "20300105-030000F", "latest", "backup.info.copy",
                                   "20300106-030001F.old" };
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        ck_assert_int_eq(unfinished_backup_type(others[i], newest), BACKUP_NONE);
}
END_TEST

START_TEST(retries_slow_down)
{
    ck_assert_int_eq(backup_retry_delay_s(1), 10);
    ck_assert_int_eq(backup_retry_delay_s(3), 40);
    ck_assert_int_eq(backup_retry_delay_s(INT64_MAX), 1800);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("backup/due");
    TCase *tests = tcase_create("due");
    tcase_add_test(tests, first_backup_needs_no_schedule);
    tcase_add_test(tests, missed_times_lead_to_one_backup);
    tcase_add_test(tests, the_larger_type_wins_a_tie);
    tcase_add_test(tests, repeats_what_was_interrupted_or_cut_off);
    tcase_add_test(tests, recognizes_unfinished_directories);
    tcase_add_test(tests, retries_slow_down);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
