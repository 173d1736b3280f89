#include "sidecar/postgres/steps/step_import.h"
#include "sidecar/postgres/steps/step_restore.h"
#include "tests/unit/support/suite.h"

START_TEST(only_a_long_attempt_is_affected_by_the_cap)
{
    ck_assert_int_eq(bootstrap_pause_ms(100, _i), 10000);
    ck_assert_int_eq(bootstrap_pause_ms(60000, _i), 240000);
    ck_assert_int_eq(bootstrap_pause_ms(3600000, _i), _i ? 900000 : 14400000);
}
END_TEST

START_TEST(two_long_imports_in_a_row_lift_the_cap)
{
    bool was_long = false;
    ck_assert(import_note_failure(&was_long, 3600000));
    ck_assert(!import_note_failure(&was_long, 3600000));
    ck_assert(import_note_failure(&was_long, 100));
    ck_assert(import_note_failure(&was_long, 3600000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bootstrap_pause");
    TCase *tcase = tcase_create("bootstrap_pause");
    tcase_add_loop_test(tcase, only_a_long_attempt_is_affected_by_the_cap, 0, 2);
    tcase_add_test(tcase, two_long_imports_in_a_row_lift_the_cap);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
