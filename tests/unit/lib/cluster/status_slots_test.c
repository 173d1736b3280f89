#include <check.h>
#include <stdio.h>

#include "cluster/status.h"
#include "tests/unit/support/suite.h"

START_TEST(every_known_position_is_kept)
{
    auto_status struct status status = { .n_slots = 0 }, copy = { .n_slots = 0 };
    char name[LIMIT_NAME];
    status_add_slot(&status, "unreserved", LSN_NONE);
    ck_assert_uint_eq(status.n_slots, 0);
    for (lsn_t lsn = 5000; lsn > 0; lsn--) {
        snprintf(name, sizeof(name), "s%d", (int)lsn);
        status_add_slot(&status, name, lsn);
    }
    status_add_retained(&status, "n1");
    status_copy(&copy, &status);
    status_done(&status);
    ck_assert(copy.n_slots == 5000 && copy.n_retain == 1);
    ck_assert_uint_eq(status_slot_position(&copy, "s1"), 1);
    ck_assert_uint_eq(status_slot_position(&copy, "s4999"), 4999);
    ck_assert_uint_eq(status_slot_position(&copy, "absent"), LSN_NONE);
}
END_TEST

START_TEST(only_the_named_slot_is_removed)
{
    auto_status struct status some = { 0 };
    status_add_slot(&some, "a", 10);
    status_add_slot(&some, "b", 20);
    status_remove_slot(&some, "c");
    ck_assert_uint_eq(some.n_slots, 2);
    status_remove_slot(&some, "a");
    ck_assert_uint_eq(some.n_slots, 1);
    ck_assert_uint_eq(status_slot_position(&some, "b"), 20);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("status slots");
    TCase *tcase = tcase_create("positions");
    tcase_add_test(tcase, every_known_position_is_kept);
    tcase_add_test(tcase, only_the_named_slot_is_removed);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
