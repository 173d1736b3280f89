#include <string.h>

/* When alarms are raised and announced. */
#include "base/text.h"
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

START_TEST(a_halt_of_the_primary_is_shown_for_a_minute)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.memory.halted_at = mono_add(view.now, -59999);
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_POSTGRES_HALTED), "was briefly"));
    view.guard.halted = true;
    ck_assert_ptr_nonnull(strstr(view_alarm(&view, &decision, ALARM_POSTGRES_HALTED), "is halted"));
    view.pg.in_recovery = true;
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_POSTGRES_HALTED), "");
    view.pg.in_recovery = false;
    view.memory.halted_at = mono_add(view.now, -60000);
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_POSTGRES_HALTED), "");
}
END_TEST

START_TEST(commits_without_a_standby_name_the_setting_that_holds_them)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = SYNC_NAMES_PLACEHOLDER;
    view.pg.primary.waiters = 1;
    view.dcs.peers[0].progress_at = mono_add(view.now, -VIEW_TTL_MS);
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_SYNC_STALLED), "synchronous_mode_strict=false"));
    text_copy(view.site, sizeof(view.site), "east");
    text_copy(view.dcs.peers[0].member.site, sizeof(view.dcs.peers[0].member.site), "east");
    view.policy.cross_site = CROSS_SITE_LOCAL_ONLY;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_SYNC_STALLED), "=prefer_local"));
    view.policy.sync_strict = false;
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_SYNC_STALLED), "");
    view.policy.sync_strict = true;
    view.dcs.peers[0].progress_at = view.now;
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_SYNC_STALLED), "");
}
END_TEST

START_TEST(a_blocked_log_is_reported)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_LOG_BLOCKED), "");
    view.guard.log_blocked = true;
    view.guard.log_lines_dropped = 17;
    ck_assert_ptr_nonnull(strstr(view_alarm(&view, &decision, ALARM_LOG_BLOCKED), "17"));
}
END_TEST

START_TEST(a_standby_need_not_stream_during_an_upgrade)
{
    struct decision decision = { .action = ACT_WAIT };
    static struct alarms raised;
    view_of_standby(&view);
    text_copy(view.dcs.upgrade.leader, sizeof(view.dcs.upgrade.leader), "b");
    view.dcs.upgrade.phase = UPGRADE_RUNNING;
    alarm_raise(&raised, ALARM_OPERATION_FAILED, ALARM_NOT_STREAMING "b");
    alarms_from_view(&raised, &view, &decision);
    ck_assert(!alarm_active(&raised, ALARM_OPERATION_FAILED));
    view.dcs.upgrade = (struct upgrade){ .predecessor = view.pg.system_id };
    alarm_raise(&raised, ALARM_OPERATION_FAILED, ALARM_NOT_STREAMING "b");
    alarms_from_view(&raised, &view, &decision);
    ck_assert(!alarm_active(&raised, ALARM_OPERATION_FAILED));
    alarm_raise(&raised, ALARM_OPERATION_FAILED, "the clone failed");
    alarms_from_view(&raised, &view, &decision);
    ck_assert(alarm_active(&raised, ALARM_OPERATION_FAILED));
}
END_TEST

START_TEST(kept_data_that_was_moved_back_is_reported)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_stopped(&view);
    view.dcs.upgrade.restored.id = view.upgrade.files.abandoned_by = 5;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_OPERATION_FAILED), "restore --undo"));
}
END_TEST

START_TEST(a_silent_standby_in_the_required_site_names_that_setting)
{
    struct decision decision = { .action = ACT_WAIT };
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.pg.primary.waiters = 1;
    view.dcs.peers[0].progress_at = mono_add(view.now, -VIEW_TTL_MS);
    text_copy(view.site, sizeof(view.site), "east");
    text_copy(view.dcs.peers[0].member.site, sizeof(view.dcs.peers[0].member.site), "west");
    view.policy.cross_site = CROSS_SITE_REMOTE_ONLY;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_SYNC_STALLED), "=prefer_remote"));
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
    tcase_add_test(tests, a_halt_of_the_primary_is_shown_for_a_minute);
    tcase_add_test(tests, commits_without_a_standby_name_the_setting_that_holds_them);
    tcase_add_test(tests, a_blocked_log_is_reported);
    tcase_add_test(tests, a_standby_need_not_stream_during_an_upgrade);
    tcase_add_test(tests, kept_data_that_was_moved_back_is_reported);
    tcase_add_test(tests, a_silent_standby_in_the_required_site_names_that_setting);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
