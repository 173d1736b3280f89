#include "sidecar/core/operations/stop_delay.h"

#include <check.h>

#include "tests/unit/support/suite.h"

START_TEST(an_unlisted_member_stops_at_once_and_for_good)
{
    struct stop_delay delay = { 0 };
    ck_assert(!stop_delay_update(&delay, false, 0, (struct mono){ 1 }));
    ck_assert(!stop_delay_update(&delay, true, 7, (struct mono){ 2 }));
}
END_TEST

START_TEST(a_key_without_a_controller_delays_briefly)
{
    struct stop_delay delay = { 0 };
    ck_assert(stop_delay_update(&delay, true, 7, (struct mono){ 1 }));
    ck_assert(stop_delay_update(&delay, true, 7, (struct mono){ STOP_DELAY_FIRST_MS }));
    ck_assert(!stop_delay_update(&delay, true, 7, (struct mono){ STOP_DELAY_FIRST_MS + 1 }));
}
END_TEST

START_TEST(each_rewrite_extends_the_delay)
{
    struct stop_delay delay = { 0 };
    for (int64_t second = 1; second <= 60; second++)
        ck_assert(stop_delay_update(&delay, true, second, (struct mono){ second * 1000 }));
    ck_assert(stop_delay_update(&delay, true, 60, (struct mono){ 59999 + STOP_DELAY_NEXT_MS }));
    ck_assert(!stop_delay_update(&delay, true, 60, (struct mono){ 60000 + STOP_DELAY_NEXT_MS }));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stop_delay");
    TCase *tcase = tcase_create("stop_delay");
    tcase_add_test(tcase, an_unlisted_member_stops_at_once_and_for_good);
    tcase_add_test(tcase, a_key_without_a_controller_delays_briefly);
    tcase_add_test(tcase, each_rewrite_extends_the_delay);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
