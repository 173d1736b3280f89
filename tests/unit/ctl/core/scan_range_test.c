#include "ctl/core/scan_range.h"

#include <check.h>

#include "tests/unit/support/suite.h"

/* The pages from `first` to before `end` have costly rows, and the others free ones. */
static const struct {
    int64_t pages, rows_per_page, first, end, row_ms, page_bytes;
    int statements_max, cancels_max;
} tables[] = {
    { 10000, 100, 0, 0, 0, 8192, 20, 0 },
    { 8, 150, 0, 8, 20, 75000000, 200, 0 },
    { 10000, 150, 5000, 5008, 20, 8192, 400, 12 },
    { 100, 4, 0, 100, 100, 8192, 600, 4 },
    { 1, 3, 0, 1, 5000, 8192, 20, 5 },
};

START_TEST(each_row_is_read_once_in_few_short_statements)
{
    struct scan_range range = scan_range_begin(tables[_i].page_bytes);
    int64_t read = 0, end = tables[_i].pages * PAGE_SLOTS;
    int cancels = 0;
    for (int statements = 1; range.first < end; statements++) {
        int64_t rows = 0, took_ms = 0;
        ck_assert_int_le(statements, tables[_i].statements_max);
        ck_assert(range.count >= 1 && range.count <= RANGE_SLOTS_MAX);
        for (int64_t slot = range.first; slot < range.first + range.count && slot < end; slot++) {
            int64_t page = slot / PAGE_SLOTS, item = slot % PAGE_SLOTS;
            if (item == 0 || item > tables[_i].rows_per_page)
                continue;
            rows++;
            took_ms += page >= tables[_i].first && page < tables[_i].end ? tables[_i].row_ms : 0;
        }
        if (took_ms > RANGE_LIMIT_MS && scan_range_shrink(&range)) {
            cancels++;
            continue;
        }
        ck_assert(took_ms <= RANGE_LIMIT_MS || rows == 1);
        read += rows;
        scan_range_advance(&range, rows, took_ms);
    }
    ck_assert_int_eq(read, tables[_i].pages * tables[_i].rows_per_page);
    ck_assert_int_le(cancels, tables[_i].cancels_max);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/scan_range");
    TCase *tests = tcase_create("all");
    tcase_add_loop_test(tests, each_row_is_read_once_in_few_short_statements, 0,
                        sizeof(tables) / sizeof(tables[0]));
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
