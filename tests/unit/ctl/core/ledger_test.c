#include "ctl/core/ledger.h"

#include <check.h>

#include "tests/unit/support/suite.h"

static struct ledger ledger;

/* One row every 100 ms: a is acknowledged, f failed, and u uncertain. */
static void record(const char *rows)
{
    ledger = (struct ledger){ .rows = 0 };
    for (int64_t i = 0; rows[i] != '\0'; i++)
        ledger_record(&ledger,
                      rows[i] == 'a'   ? COMMIT_ACKNOWLEDGED
                      : rows[i] == 'f' ? COMMIT_FAILED
                                       : COMMIT_UNCERTAIN,
                      (struct mono){ 100 * (i + 1) });
}

#define JUDGES(status, ...)                                                                        \
    ck_assert_int_eq(ledger_judge(&ledger, (struct drill_terms){ __VA_ARGS__ }), status)

START_TEST(an_uncertain_row_does_not_make_up_for_a_lost_one)
{
    int first, last = 0;
    record("aaauufa");
    ledger_mark_found(&ledger, -5, 1);
    ledger_mark_found(&ledger, 1, 1);
    ledger_mark_found(&ledger, 4, 5);
    ck_assert_int_eq(ledger_missing(&ledger), 3);
    ck_assert(ledger_next_missing(&ledger, &first, &last) && first == 2 && last == 3);
    ck_assert(ledger_next_missing(&ledger, &first, &last) && first == 7 && last == 7);
    ck_assert(!ledger_next_missing(&ledger, &first, &last));
    JUDGES(DRILL_FAILED, .checked = true);
}
END_TEST

START_TEST(success_needs_a_lookup_and_resumed_writes)
{
    record("aufa");
    ledger_mark_found(&ledger, 1, INT64_MAX);
    JUDGES(DRILL_PASSED, .checked = true, .max_gap_ms = 300);
    JUDGES(DRILL_FAILED, .checked = true, .max_gap_ms = 299);
    JUDGES(DRILL_FAILED, .checked = true, .switchover_failed = true);
    JUDGES(DRILL_UNCHECKED, .checked = false);
    record("aff");
    ledger_mark_found(&ledger, 1, 1);
    ck_assert_int_eq(ledger.longest_gap_ms, 200);
    JUDGES(DRILL_FAILED, .checked = true);
    record("");
    JUDGES(DRILL_FAILED, .checked = true);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ctl/ledger");
    TCase *tests = tcase_create("all");
    tcase_add_test(tests, an_uncertain_row_does_not_make_up_for_a_lost_one);
    tcase_add_test(tests, success_needs_a_lookup_and_resumed_writes);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
