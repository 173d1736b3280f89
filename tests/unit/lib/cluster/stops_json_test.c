/* The list of members that must not stop yet. */
#include "cluster/stops_json.h"

#include <check.h>

#include "base/clean.h"
#include "tests/unit/support/suite.h"

START_TEST(round_trip)
{
    struct names names = { .n = 0 };
    names_add(&names, "a");
    names_add(&names, "b");
    auto_json json_t *json = stops_to_json(&names);
    const struct names read = stops_from_json(json);
    ck_assert(read.n == 2 && names_has(&read, "a") && names_has(&read, "b"));
}
END_TEST

START_TEST(only_strings_in_an_array_hold_a_member)
{
    auto_json json_t *object = json_pack("{s:s}", "a", "a");
    auto_json json_t *mixed = json_pack("[i,n,[s],s]", 1, "a", "b");
    ck_assert_uint_eq(stops_from_json(NULL).n, 0);
    ck_assert_uint_eq(stops_from_json(object).n, 0);
    const struct names read = stops_from_json(mixed);
    ck_assert(read.n == 1 && names_has(&read, "b"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stops_json");
    TCase *tcase = tcase_create("stops_json");
    tcase_add_test(tcase, round_trip);
    tcase_add_test(tcase, only_strings_in_an_array_hold_a_member);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
