/* When alarms are raised and announced. */
#include "sidecar/core/health/alarms.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

START_TEST(messages_are_one_line_of_utf8)
{
    struct alarms alarms = { 0 };
    ck_assert_ptr_null(alarm_most_urgent_message(&alarms));
    alarm_raise(&alarms, ALARM_DISK_LOW, "later");
    alarm_raise(&alarms, ALARM_START_FAILED,
                "a\nb \xC3\xA4 \xE4 \xED\xA0\x80 \xF0\x9F\x98\x80 \xE2\x82");
    ck_assert_str_eq(alarm_most_urgent_message(&alarms), "a b \xC3\xA4 ? ??? \xF0\x9F\x98\x80 ??");
}
END_TEST

START_TEST(only_changes_are_announced)
{
    static const struct {
        enum alarm_code code;
        const char *message;
        int64_t at_ms;
        enum alarm_change news;
    } steps[] = {
        { ALARM_DISK_LOW, "9 MB free", 0, ALARM_CHANGE_RAISED },
        { ALARM_DISK_LOW, "10 MB free", 1000, ALARM_CHANGE_NONE },
        { ALARM_DISK_LOW, "", 2000, ALARM_CHANGE_NONE },
        { ALARM_DISK_LOW, "8 MB free", 3000, ALARM_CHANGE_NONE },
        { ALARM_DISK_LOW, "", 4000, ALARM_CHANGE_NONE },
        { ALARM_DISK_LOW, "", 7000, ALARM_CHANGE_CLEARED },
        { ALARM_OPERATION_FAILED, "failed", 8000, ALARM_CHANGE_NONE },
        { ALARM_OPERATION_FAILED, "failed", 11000, ALARM_CHANGE_RAISED },
    };
    struct alarms alarms = { 0 };
    struct alarm_history history = { 0 };
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        alarm_raise(&alarms, steps[i].code, "%s", steps[i].message);
        ck_assert_int_eq(
            alarm_change(&history, &alarms, steps[i].code, (struct mono){ steps[i].at_ms }),
            steps[i].news);
    }
}
END_TEST

static bool raised(enum alarm_code code)
{
    struct alarms alarms = { 0 };
    struct decision decision = decide(&view);
    alarms_from_view(&alarms, &view, &decision);
    return alarm_active(&alarms, code);
}

START_TEST(stalled_standby)
{
    view_of_leader(&view);
    struct peer *standby = view_edit_peer(&view, "b");
    ck_assert(!raised(ALARM_SYNC_STALLED));
    view.pg.primary.waiters = 1;
    standby->progress_at = view.now;
    ck_assert(!raised(ALARM_SYNC_STALLED));
    standby->progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert(raised(ALARM_SYNC_STALLED));
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    ck_assert(!raised(ALARM_SYNC_STALLED));
    DECIDES(&view, "sync-grow", ACT_SYNC_ADD);
    standby->replay_owed = true;
    view_edit_walsender(&view, "b")->sync = true; /* it is being added */
    ck_assert(!raised(ALARM_SYNC_STALLED));
    view_edit_walsender(&view, "b")->sync = false;
    ck_assert(raised(ALARM_SYNC_STALLED));
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.n_walsenders = 0;
    ck_assert(raised(ALARM_SYNC_STALLED));
}
END_TEST

START_TEST(member_that_cannot_rejoin)
{
    view_of_stopped(&view);
    ck_assert(!raised(ALARM_REINIT_REQUIRED));
    view.pg.down.rewinding = true;
    ck_assert(raised(ALARM_REINIT_REQUIRED));
}
END_TEST

START_TEST(a_specific_cause_supersedes_general_advice)
{
    static const enum alarm_code causes[] = { ALARM_REPLAY_STALLED, ALARM_REINIT_REQUIRED };
    struct alarms active = { 0 };
    alarm_raise(&active, ALARM_OPERATION_FAILED, ALARM_NOT_STREAMING "b");
    ck_assert(!alarm_is_superseded(&active, ALARM_OPERATION_FAILED));
    alarm_raise(&active, causes[_i], "diverged");
    ck_assert(alarm_is_superseded(&active, ALARM_OPERATION_FAILED));
    ck_assert(!alarm_is_superseded(&active, causes[_i]));
    alarm_raise(&active, ALARM_OPERATION_FAILED, "pg_rewind failed");
    ck_assert(!alarm_is_superseded(&active, ALARM_OPERATION_FAILED));
    alarm_raise(&active, ALARM_MANUAL_RESTORE, "restored");
    ck_assert(alarm_is_superseded(&active, ALARM_OPERATION_FAILED));
    ck_assert(alarm_is_superseded(&active, ALARM_REINIT_REQUIRED));
    ck_assert(!alarm_is_superseded(&active, ALARM_MANUAL_RESTORE));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/alarm");
    TCase *tests = tcase_create("alarm");
    tcase_add_test(tests, messages_are_one_line_of_utf8);
    tcase_add_test(tests, only_changes_are_announced);
    tcase_add_test(tests, stalled_standby);
    tcase_add_test(tests, member_that_cannot_rejoin);
    tcase_add_loop_test(tests, a_specific_cause_supersedes_general_advice, 0, 2);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
