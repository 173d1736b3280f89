#include "base/list.h"

#include <check.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

struct item {
    char name[LIMIT_NAME];
    int number;
};

START_TEST(named_items_are_sorted_and_unique)
{
    auto_free struct item *items = NULL;
    size_t n = 0, room = 0;
    char name[LIMIT_NAME];
    ck_assert_ptr_null(named_find(items, n, "s0"));
    for (int i = 0; i < 2000; i++) {
        snprintf(name, sizeof(name), "s%d", i * 7 % 1000);
        named_add(items, n, room, name)->number++;
    }
    ck_assert_uint_eq(n, 1000);
    for (size_t i = 0; i < n; i++) {
        ck_assert(i == 0 || strcmp(items[i - 1].name, items[i].name) < 0);
        ck_assert_ptr_eq(named_find(items, n, items[i].name), &items[i]);
        ck_assert_int_eq(items[i].number, 2);
    }
    ck_assert_ptr_null(named_find(items, n, "a"));
    ck_assert_ptr_null(named_find(items, n, "s10x"));
    ck_assert_ptr_null(named_find(items, n, "z"));
}
END_TEST

START_TEST(appended_items_are_found_after_sorting)
{
    auto_free struct item *items = NULL;
    size_t n = 0, room = 0;
    *list_append(items, n, room) = (struct item){ "c", 1 };
    *list_append(items, n, room) = (struct item){ "b", 2 };
    *list_append(items, n, room) = (struct item){ "a", 3 };
    named_sort(items, n, sizeof(*items));
    ck_assert_int_eq(named_find(items, n, "c")->number, 1);
    ck_assert_int_eq(named_find(items, n, "a")->number, 3);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("list");
    TCase *tcase = tcase_create("list");
    tcase_add_test(tcase, named_items_are_sorted_and_unique);
    tcase_add_test(tcase, appended_items_are_found_after_sorting);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
