/* Decisions about disk space, automatic reclones, and servers that are stuck. */
#include <string.h>

#include "sidecar/core/health/space.h"
#include "sidecar/core/plan/await.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

START_TEST(disk_space)
{
    const struct volume volume = { 1000, 110 };
    ck_assert(!space_is_low(volume, false) && space_is_low(volume, true));
    ck_assert_int_eq(space_slot_pressure(volume, 55, 16), SLOT_FINE);
    ck_assert_int_eq(space_slot_pressure(volume, 56, 16), SLOT_WARN);
    ck_assert_int_eq(space_slot_pressure(volume, 111, 16), SLOT_RELEASE);
    ck_assert_int_eq(space_slot_pressure(volume, 111, 128), SLOT_FINE);
    ck_assert_int_eq(space_slot_pressure((struct volume){ 0 }, 111, 16), SLOT_FINE);
    ck_assert_uint_eq(space_required(volume, 300), 400);
    ck_assert_uint_eq(space_required(volume, 10), 50);
}
END_TEST

START_TEST(failed_rewind_keeps_the_data)
{
    view_of_stopped(&view);
    view.pg.down.rewinding = view.policy.auto_reclone = true;
    PLANS(
        &view, ACT_RECLONE,
        "reach the leader:b, check free space:b, archive pending WAL:b, write data id, reach the leader:b, move data aside:b, base backup:b, start standby:b");
    view.pg.no_space = true;
    ck_assert(DECIDES(&view, "rewind-stopped", ACT_WAIT).needs_reinit);
    view.pg.no_space = false;
    view.memory.clone_unproven = true;
    ck_assert(DECIDES(&view, "rewind-stopped", ACT_WAIT).needs_reinit);
}
END_TEST

START_TEST(no_reinit_advice_while_the_data_changes)
{
    static const enum action running[] = { ACT_REWIND, ACT_CLONE, ACT_RECLONE, ACT_RELOAD };
    view_of_stopped(&view);
    view.pg.down.rewinding = true;
    struct decision decision = decide(&view);
    ck_assert(decision.needs_reinit);
    decision_defer(&decision, running[_i]);
    ck_assert_int_eq(decision.needs_reinit, running[_i] == ACT_RELOAD);
    ck_assert_int_eq(strstr(decision.reason, "reinit") != NULL, running[_i] == ACT_RELOAD);
}
END_TEST

START_TEST(missing_wal_keeps_the_data)
{
    view_of_standby(&view);
    view.pg.standby.streaming = false;
    view.pg.standby.wal_missing = view.policy.auto_reclone = true;
    DECIDES(&view, "idle", ACT_WAIT); /* S2: /sync still names it */
    view.policy.sync_strict = true;
    struct decision decision = DECIDES(&view, "rewind-running", ACT_RECLONE);
    struct plan plan = plan_for_decision(&view, &decision);
    ck_assert_int_eq(plan.steps[0].kind, STEP_REACH_LEADER);
    ck_assert(plan.steps[2].kind == STEP_AWAIT_SYNC_REMOVAL && !plan.steps[2].optional);
    view.dcs.sync.standbys.n = 0;
    ck_assert(DECIDES(&view, "rewind-running", ACT_RECLONE).keeps_data);
    view.policy.clone_on_rewind_failure = true;
    ck_assert(!DECIDES(&view, "rewind-running", ACT_RECLONE).keeps_data);
}
END_TEST

START_TEST(strict_mode_lets_its_last_standby_clone)
{
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.pg.n_walsenders = 0;
    view_add_peer(&view, "c")->member.role = MEMBER_ROLE_UNINITIALIZED;
    struct peer *standby = view_edit_peer(&view, "b");
    standby->walsender_gone = mono_add(view.now, -1000);
    standby->member.tags.nosync = true;
    DECIDES(&view, "idle", ACT_WAIT);
    standby->walsender_gone = mono_add(view.now, -2 * VIEW_TTL_MS);
    struct decision decision = DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    ck_assert_int_eq(plan_for_decision(&view, &decision).steps[1].sync_names,
                     SYNC_NAMES_PLACEHOLDER);
    standby->member.tags.nosync = false;
    DECIDES(&view, "idle", ACT_WAIT);
    standby->member.role = MEMBER_ROLE_UNINITIALIZED;
    DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE);
    standby->has_key = false;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(hung_restore_command)
{
    view_of_standby(&view);
    view.pg.standby.restore_stalled_ms = VIEW_TTL_MS / 2;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.standby.restore_stalled_ms = 2 * VIEW_TTL_MS;
    PLANS(&view, ACT_BYPASS_ARCHIVE, "disable restore_command, fast stop?, kill");
    view.policy.pause = true;
    DECIDES(&view, "idle", ACT_WAIT);
    view_of_leaderless(&view);
    view_acquire(&view);
    view.pg.standby.restore_stalled_ms = VIEW_TTL_MS / 2;
    DECIDES(&view, "restore-stalled", ACT_BYPASS_ARCHIVE);
    ck_assert_int_eq(
        step_check_condition(&view, &(struct step){ .kind = STEP_AWAIT_PRIMARY }, NULL),
        AWAIT_FAILED);
}
END_TEST

START_TEST(slow_crash_restart)
{
    view_of_leader(&view);
    view.pg.state = PG_STARTING;
    view.pg.no_session = NO_SESSION_RECOVERING;
    view.pg.state_since = mono_add(view.now, -2001);
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.crashed = true;
    DECIDES(&view, "starting", ACT_RELEASE);
    view.policy.pause = true;
    DECIDES(&view, "starting", ACT_WAIT);
    view.policy.pause = false;
    view.pg.state_since = mono_add(view.now, -1000);
    DECIDES(&view, "starting", ACT_WAIT);
    view.policy.primary_start_timeout_ms = 0;
    DECIDES(&view, "starting", ACT_RELEASE);
    view.policy.primary_start_timeout_ms = 300000;
    view.pg.state_since = mono_add(view.now, -5000);
    view.dcs.sync = (struct sync_state){ .exists = false }; /* a standby may lack commits */
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/self_healing");
    TCase *tests = tcase_create("self_healing");
    tcase_add_test(tests, disk_space);
    tcase_add_test(tests, failed_rewind_keeps_the_data);
    tcase_add_loop_test(tests, no_reinit_advice_while_the_data_changes, 0, 4);
    tcase_add_test(tests, missing_wal_keeps_the_data);
    tcase_add_test(tests, strict_mode_lets_its_last_standby_clone);
    tcase_add_test(tests, hung_restore_command);
    tcase_add_test(tests, slow_crash_restart);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
