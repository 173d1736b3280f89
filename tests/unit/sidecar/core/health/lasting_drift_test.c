/* When a difference between the members' files becomes an alarm. */
#include "sidecar/core/health/lasting_drift.h"

#include <check.h>
#include <string.h>

#include "cluster/drift.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct lasting_drift drift;
static struct alarms alarms;

static void reset(void)
{
    drift = (struct lasting_drift){ 0 };
}

/* n1 has the backups; `n2` is "y", "n", or "" if it publishes nothing. Returns the alarm. */
static const char *observe(int minute, const char *n2)
{
    const struct mono now = { 1000 + (int64_t)minute * 60000 };
    struct drift_sides sides[DRIFT_KINDS] = { 0 };
    drift_add(&sides[DRIFT_BACKUP], "n1", true);
    if (n2[0] != '\0')
        drift_add(&sides[DRIFT_BACKUP], "n2", n2[0] == 'y');
    lasting_drift_note(&drift, sides, now);
    alarm_clear(&alarms, ALARM_MEMBERS_DIFFER);
    lasting_drift_raise_alarm(&drift, now, &alarms);
    return alarms.message[ALARM_MEMBERS_DIFFER];
}

START_TEST(the_alarm_names_both_sides_after_an_hour)
{
    ck_assert_str_eq(observe(0, "n"), "");
    ck_assert_str_eq(observe(59, "n"), "");
    ck_assert_ptr_nonnull(strstr(observe(60, "n"), "on n1 but not on n2"));
    ck_assert_str_eq(observe(61, "y"), "");
}
END_TEST

START_TEST(rolling_changes_raise_none)
{
    for (int minute = 0; minute < 200; minute++)
        ck_assert_str_eq(observe(minute, minute % 50 == 49 ? "y" : "n"), "");
}
END_TEST

START_TEST(a_member_that_publishes_nothing_does_not_count)
{
    ck_assert_str_eq(observe(0, ""), "");
    ck_assert_str_eq(observe(120, ""), "");
}
END_TEST

START_TEST(a_member_that_never_leads_publishes_nothing)
{
    static struct view view;
    view.tags.nofailover = false;
    ck_assert(drift_publishes_sections(&view));
    view.tags.nofailover = true;
    ck_assert(!drift_publishes_sections(&view));
}
END_TEST

START_TEST(a_nofailover_member_is_compared_only_while_it_leads)
{
    struct view view;
    view_of_standby(&view);
    view.tags.nofailover = true;
    ck_assert(!drift_publishes_sections(&view));
    view_of_leader(&view);
    view.tags.nofailover = true;
    ck_assert(drift_publishes_sections(&view));
}
END_TEST

START_TEST(two_differences_share_one_alarm)
{
    const struct drift_sides split = { view_names("a", NULL), view_names("b", NULL) };
    const struct drift_sides both[DRIFT_KINDS] = { [DRIFT_BACKUP] = split, [DRIFT_POOLER] = split };
    lasting_drift_note(&drift, both, (struct mono){ 1 });
    lasting_drift_raise_alarm(&drift, (struct mono){ 1 + DRIFT_ALARM_MS }, &alarms);
    ck_assert_ptr_nonnull(
        strstr(alarms.message[ALARM_MEMBERS_DIFFER], drift_section_name(DRIFT_BACKUP)));
    ck_assert_ptr_nonnull(
        strstr(alarms.message[ALARM_MEMBERS_DIFFER], drift_section_name(DRIFT_POOLER)));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lasting_drift");
    TCase *tcase = tcase_create("alarm");
    tcase_add_checked_fixture(tcase, reset, NULL);
    tcase_add_test(tcase, the_alarm_names_both_sides_after_an_hour);
    tcase_add_test(tcase, rolling_changes_raise_none);
    tcase_add_test(tcase, a_member_that_publishes_nothing_does_not_count);
    tcase_add_test(tcase, a_member_that_never_leads_publishes_nothing);
    tcase_add_test(tcase, a_nofailover_member_is_compared_only_while_it_leads);
    tcase_add_test(tcase, two_differences_share_one_alarm);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
