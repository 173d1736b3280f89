/* The archive ledger and its wire forms. */
#include "base/clean.h"
#include "cluster/archive_json.h"
#include "tests/unit/support/suite.h"

#include <string.h>

enum { SIZE = 16 << 20 };
#define FILE_AT(tli, segment) ((struct wal_file){ (tli), (segment) })
#define RANGE(tli, from, to) ((struct wal_range){ (tli), (from), (to) })

/* Timeline 1 ends in segment 9, timeline 2 in segment 12. */
static const struct timeline third = { 3, 2, { { 1, 9 * SIZE + 100 }, { 2, 12 * SIZE + 100 } } };

static void pending_is(const struct archive_ledger *ledger, const char *expected)
{
    auto_text struct text json = text_new(4096), again = text_new(4096);
    ledger_write(&json, ledger);
    struct archive_ledger read = ledger_from_json(text_str(&json));
    ledger_write(&again, &read);
    ck_assert_str_eq(text_str(&json), text_str(&again));
    ck_assert_str_eq(strchr(text_str(&json), '['), expected);
}

START_TEST(file_names)
{
    char name[WAL_NAME_MAX];
    struct wal_file file;
    ck_assert_str_eq(wal_file_name(FILE_AT(10, 257), SIZE, name), "0000000A0000000100000001");
    ck_assert(wal_file_parse(name, 4 * SIZE, &file) && file.tli == 10 && file.segment == 65);
    ck_assert_str_eq(wal_file_name(FILE_AT(2, WAL_HISTORY), SIZE, name), "00000002.history");
    ck_assert(wal_file_parse(name, SIZE, &file) && file.tli == 2 && file.segment == WAL_HISTORY);
    ck_assert(!wal_file_parse("0000000A0000000100000001.partial", SIZE, &file));
    ck_assert(!wal_file_parse("00000002.old", SIZE, &file));
}
END_TEST

START_TEST(promotion_inherits_the_backlog)
{
    struct archive_ledger ledger = { .tli = 1, .next = 5 };
    ledger_advance_timeline(&ledger, &third, SIZE);
    pending_is(&ledger, "[[1,5,9],[2,0,1],[2,9,12]]}");
    ck_assert_uint_eq(ledger_count_pending(&ledger), 8);
    ck_assert_uint_eq(ledger_oldest_needed(&ledger), 5);
    ledger = (struct archive_ledger){ .tli = 2, .next = 11, .history_pending = true };
    ledger_advance_timeline(&ledger, &third, SIZE);
    pending_is(&ledger, "[[2,0,1],[2,11,12]]}");
    ledger = (struct archive_ledger){ .tli = 2, .next = 14 }; /* archived beyond the fork */
    ledger_advance_timeline(&ledger, &third, SIZE);
    pending_is(&ledger, "[]}");
    ck_assert_uint_eq(ledger.next, 12);
}
END_TEST

START_TEST(files_take_turns_and_leave_in_any_order)
{
    struct archive_ledger ledger =
        ledger_from_json("{\"timeline\":3,\"pending\":[[1,5,9],[2,9,12]]}");
    ledger_remove(&ledger, RANGE(1, 6, 7));
    pending_is(&ledger, "[[1,5,6],[1,7,9],[2,9,12]]}");
    static const uint64_t order[] = { 5, 7, 8, 9, 10, 11, 5 };
    struct wal_file file = { 0 };
    for (size_t i = 0; i < sizeof(order) / sizeof(order[0]); i++) {
        file = ledger_next_pending(&ledger, file);
        ck_assert_uint_eq(file.segment, order[i]);
    }
    ledger_remove(&ledger, RANGE(1, 8, 9));
    ledger_remove(&ledger, RANGE(1, 0, 6));
    pending_is(&ledger, "[[1,7,8],[2,9,12]]}");
}
END_TEST

START_TEST(ranges_are_bounded)
{
    struct archive_ledger ledger = { .tli = 2, .n = 1, .pending = { { 1, 1, 201 } } };
    for (uint64_t i = 2; i < 200; i += 2)
        ledger_remove(&ledger, RANGE(1, i, i + 1));
    ck_assert_uint_eq(ledger.n, ARCHIVE_RANGES_MAX / 2);
    ck_assert_uint_eq(ledger_count_pending(&ledger), 200 - (ledger.n - 1));
    ledger.n = ARCHIVE_RANGES_MAX;
    ledger_advance_timeline(&ledger, &third, SIZE);
    ck_assert_uint_eq(ledger.n, ARCHIVE_RANGES_MAX);
}
END_TEST

START_TEST(files_that_found_no_room_are_not_covered)
{
    struct archive_ledger ledger = { .tli = 1, .since = 1, .next = 3, .n = ARCHIVE_RANGES_MAX };
    auto_text struct text json = text_new(4096);
    ledger_advance_timeline(&ledger, &third, SIZE);
    ledger.n = 0;
    ledger_write(&json, &ledger);
    ledger = ledger_from_json(text_str(&json));
    ck_assert_uint_eq(ledger.untracked, 2);
    ck_assert(!ledger_is_archived(&ledger, &third, SIZE, FILE_AT(1, 4)));
    ledger.untracked = 0;
    ck_assert(ledger_is_archived(&ledger, &third, SIZE, FILE_AT(1, 4)));
}
END_TEST

START_TEST(only_tracked_files_of_this_history_are_covered)
{
    struct archive_ledger ledger = {
        .tli = 3, .since = 3, .next = 20, .n = 1, .pending = { { 1, 5, 7 } }
    };
    for (uint64_t i = 1; i < 22; i++)
        ck_assert_int_eq(ledger_is_archived(&ledger, &third, SIZE, FILE_AT(1, i)),
                         i == 3 || i == 4 || i == 7 || i == 8);
    ck_assert(ledger_is_archived(&ledger, &third, SIZE, FILE_AT(2, WAL_HISTORY)));
    ck_assert(!ledger_is_archived(&ledger, &third, SIZE, FILE_AT(4, 13)));
    ledger.tli = 2;
    ck_assert(!ledger_is_archived(&ledger, &third, SIZE, FILE_AT(1, 3)));
}
END_TEST

START_TEST(reports_and_malformed_values)
{
    auto_text struct text json = text_new(256);
    archive_report_write(&json, &(struct archive_report){ 2, 7, _i == 1 });
    struct archive_report report = archive_report_from_json(text_str(&json));
    ck_assert(report.tli == 2 && report.next == 7 && report.busy == (_i == 1));
    ck_assert_uint_eq(ledger_from_json(NULL).tli, 0);
    ck_assert_uint_eq(ledger_from_json("{\"pending\":[[1,9,5],7]}").n, 0);
    ck_assert_uint_eq(archive_report_from_json("[").tli, 0);
}
END_TEST

START_TEST(a_foreign_timeline_is_stored)
{
    pending_is(&(struct archive_ledger){ .tli = 2, .foreign = 5 }, "[],\"foreign\":5}");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cluster/archive");
    TCase *tests = tcase_create("archive");
    tcase_add_test(tests, file_names);
    tcase_add_test(tests, promotion_inherits_the_backlog);
    tcase_add_test(tests, files_take_turns_and_leave_in_any_order);
    tcase_add_test(tests, ranges_are_bounded);
    tcase_add_test(tests, files_that_found_no_room_are_not_covered);
    tcase_add_test(tests, only_tracked_files_of_this_history_are_covered);
    tcase_add_loop_test(tests, reports_and_malformed_values, 0, 2);
    tcase_add_test(tests, a_foreign_timeline_is_stored);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
