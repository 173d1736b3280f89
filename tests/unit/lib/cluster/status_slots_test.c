#include <check.h>

#include "cluster/status.h"
#include "tests/unit/support/suite.h"

START_TEST(positions_are_known_and_bounded)
{
    struct status status = { .n_slots = 0 };
    status_add_slot(&status, "unreserved", LSN_NONE);
    ck_assert_uint_eq(status.n_slots, 0);
    for (size_t i = 1; i < LIMIT_SLOTS; i++)
        status_add_slot(&status, "other", 1);
    status_add_slot(&status, "last", 2);
    status_add_slot(&status, "too_many", 3);
    ck_assert_uint_eq(status_slot_position(&status, "last"), 2);
    ck_assert_uint_eq(status_slot_position(&status, "too_many"), LSN_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("status slots");
    TCase *tcase = tcase_create("positions");
    tcase_add_test(tcase, positions_are_known_and_bounded);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
