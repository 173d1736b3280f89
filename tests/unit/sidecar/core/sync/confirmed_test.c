/* S7: the published position is a record boundary that every synchronous standby has flushed. */
#include "sidecar/core/sync/confirmed.h"

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct wal_boundaries boundaries;
static struct view view;

static void setup(void)
{
    boundaries.n = 0;
    view_of_leader(&view);
    view.dcs.confirmed_exists = false;
}

/* What would be published once the standby has flushed this far; LSN_NONE: nothing. */
static lsn_t published(lsn_t flushed)
{
    view_edit_walsender(&view, "b")->flush = flushed;
    return confirmed_lsn_to_publish(&boundaries, &view);
}

START_TEST(a_position_inside_a_record_is_rounded_down)
{
    confirmed_add_record_boundary(&boundaries, 100);
    confirmed_add_record_boundary(&boundaries, LSN_NONE);
    confirmed_add_record_boundary(&boundaries, 200);
    ck_assert_uint_eq(published(99), LSN_NONE);
    ck_assert_uint_eq(published(199), 100);
    ck_assert_uint_eq(published(200), 200);
}
END_TEST

START_TEST(only_new_boundaries_displace_old_ones)
{
    confirmed_add_record_boundary(&boundaries, 100);
    for (int cycle = 0; cycle < 100; cycle++)
        confirmed_add_record_boundary(&boundaries, 200);
    ck_assert_uint_eq(published(150), 100);
    for (lsn_t lsn = 300; lsn <= 10000; lsn += 100)
        confirmed_add_record_boundary(&boundaries, lsn);
    ck_assert_uint_eq(published(150), LSN_NONE);
    ck_assert_uint_eq(published(9950), 9900);
}
END_TEST

START_TEST(boundaries_of_a_rewound_history_are_forgotten)
{
    confirmed_add_record_boundary(&boundaries, 100);
    confirmed_add_record_boundary(&boundaries, 300);
    confirmed_add_record_boundary(&boundaries, 200);
    ck_assert_uint_eq(published(150), LSN_NONE);
    ck_assert_uint_eq(published(350), 200);
}
END_TEST

START_TEST(the_position_only_advances_within_a_timeline)
{
    confirmed_add_record_boundary(&boundaries, 100);
    confirmed_add_record_boundary(&boundaries, 200);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.confirmed_lsn = 100;
    ck_assert_uint_eq(published(100), LSN_NONE);
    ck_assert_uint_eq(published(200), 200);
    view.dcs.confirmed.tli++;
    ck_assert_uint_eq(published(100), 100);
}
END_TEST

START_TEST(only_the_running_leader_publishes)
{
    confirmed_add_record_boundary(&boundaries, 100);
    view.pg.in_recovery = true;
    ck_assert_uint_eq(published(100), LSN_NONE);
    view.pg.in_recovery = false;
    view.pg.state = PG_STARTING;
    ck_assert_uint_eq(published(100), LSN_NONE);
    view.pg.state = PG_UP;
    ck_assert_uint_eq(published(100), 100);
    view.lease.owns_key = false;
    ck_assert_uint_eq(published(100), LSN_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/confirmed");
    TCase *tests = tcase_create("confirmed");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_set_timeout(tests, 30);
    tcase_add_test(tests, a_position_inside_a_record_is_rounded_down);
    tcase_add_test(tests, only_new_boundaries_displace_old_ones);
    tcase_add_test(tests, boundaries_of_a_rewound_history_are_forgotten);
    tcase_add_test(tests, the_position_only_advances_within_a_timeline);
    tcase_add_test(tests, only_the_running_leader_publishes);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
