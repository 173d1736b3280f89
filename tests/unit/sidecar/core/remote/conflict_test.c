#include "sidecar/core/remote/conflict.h"

#include <string.h>

#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const struct timeline forked = { 2, 1, { { 1, VIEW_LSN - 8 } } };
static struct view view;

static void setup(void)
{
    view_of_leader(&view);
    view.policy.standby_cluster = view.policy.remote_archive = view.policy.remote_restores = true;
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.confirmed_exists = view.guard.has_deadline = false;
    view.pg.in_recovery = true;
    view.pg.n_walsenders = 0;
    view.pg.standby.replayed = view.pg.position;
    copy_member_name(view.pg.standby.upstream, REMOTE_NAME);
    view_edit_peer(&view, "b")->member.streaming = true;
    view.archive = (struct archive_view){ forked, .newest = 2 };
}

static bool alarm_says(const char *words)
{
    struct alarms alarms = { 0 };
    conflict_raise_alarm(&alarms, &view);
    return strstr(alarms.message[ALARM_TIMELINE_CONFLICT], words) != NULL;
}

static void begin_promotion(void)
{
    view.policy.promoting = true;
    view.drain.archive = ARCHIVE_ENDS;
}

START_TEST(a_fork_that_was_passed_has_two_explanations)
{
    ck_assert(alarm_says("pgvigilctl reinit a") && alarm_says("pgvigilctl dismiss timeline 2"));
    ck_assert(!DECIDES(&view, "standby-leader", ACT_WAIT).needs_reinit);
    ck_assert(divergence_bars_own_restart(&view) && !divergence_holds_restart(&view));
    view.archive.restored = true;
    ck_assert(DECIDES(&view, "standby-leader", ACT_WAIT).needs_reinit);
    view.policy.remote_restores = false;
    ck_assert(alarm_says("no_leader"));
}
END_TEST

START_TEST(an_ordinary_failover_of_the_source_is_no_conflict)
{
    view.archive.timeline.entries[0].switch_at = VIEW_LSN;
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 2).tli, 0);
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 1).tli, 0);
    begin_promotion();
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(a_remote_primary_or_its_stream_overrules_the_archive)
{
    view.policy.remote_streams = view.pg.standby.streaming = true;
    ck_assert(!alarm_says("timeline"));
    view.pg.standby.streaming = false;
    view.pg.standby.follow_stuck = true;
    ck_assert(alarm_says("timeline"));
    view.remote = (struct remote_view){ view.pg.system_id, view.pg.timeline };
    ck_assert(!alarm_says("timeline"));
}
END_TEST

START_TEST(a_primary_on_a_lower_timeline_does_not_release_a_promotion)
{
    begin_promotion();
    view.policy.remote_streams = true;
    view.remote = (struct remote_view){ view.pg.system_id, view.pg.timeline };
    ck_assert(!promotion_update_memory(&view));
    ck_assert(!alarm_says("timeline"));
    view.drain.remote = REMOTE_UNREACHABLE;
    ck_assert(!promotion_update_memory(&view));
    ck_assert(alarm_says("timeline"));
    view.drain.remote = REMOTE_IS_PRIMARY;
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(the_promotion_waits_and_then_skips_the_number)
{
    struct alarms alarms = { 0 };
    begin_promotion();
    view.drain.stalled_ms = 60000;
    ck_assert(!promotion_update_memory(&view));
    promotion_raise_alarm(&alarms, &view);
    ck_assert(strstr(alarms.message[ALARM_PROMOTION_BLOCKED], "dismiss timeline 2"));
    view.archive.timeline = (struct timeline){ .tli = 0 };
    view.drain.archive = ARCHIVE_HAS_MORE;
    ck_assert(!promotion_update_memory(&view));
    view.drain.archive = ARCHIVE_ENDS;
    ck_assert(promotion_update_memory(&view));
    ck_assert_uint_eq(gate_used_timeline(&view, &(struct plan_memory){ .flush = LSN_NONE }), 2);
}
END_TEST

START_TEST(a_partial_record_past_the_fork_does_not_hide_the_successor)
{
    begin_promotion();
    view.pg.standby.replayed = forked.entries[0].switch_at;
    ck_assert(!promotion_update_memory(&view));
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 2).tli, 2);
}
END_TEST

START_TEST(the_repair_keeps_the_old_data_and_works_during_a_promotion)
{
    begin_promotion();
    view.policy.remote_streams = true; /* its host is lost */
    ck_assert_ptr_null(reinit_objection(&view, true, false));
    reinit_request(&view, false);
    PLANS(&view, ACT_RECLONE,
          "check free space:" REMOTE_NAME ", fast stop?, kill, archive pending WAL:" REMOTE_NAME
          ", write data id, move data aside:" REMOTE_NAME ", base backup:" REMOTE_NAME
          ", fetch timeline histories?, start standby:" REMOTE_NAME);
    view.archive.timeline = (struct timeline){ .tli = 0 };
    ck_assert_ptr_nonnull(reinit_objection(&view, true, false));
}
END_TEST

START_TEST(without_space_the_old_data_must_survive_on_another_member)
{
    struct effects effects = { .cycle_now = false };
    reinit_request(&view, false);
    view.pg.no_space = true;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view_edit_peer(&view, "b")->member.receive_lsn--;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(effects.reinit_canceled && !view.requests.reinit);
}
END_TEST

START_TEST(either_side_of_a_growing_fork_can_be_dismissed)
{
    view.archive = (struct archive_view){ .newest = 0 };
    view.pg.timeline = (struct timeline){ 3, 2, { { 1, VIEW_LSN - 16 }, { 2, VIEW_LSN - 8 } } };
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
    branch_marks_put(&view.dcs.branches, branch_left_by(&view.pg.timeline, 1));
    ck_assert(alarm_says("dismiss timeline 1") && alarm_says("dismiss timeline 2"));
    view.dcs.branches.marks[0].commit_ms = 61000;
    ck_assert(alarm_says("time 61,") && alarm_says("no promotion") && alarm_says("old data"));
    view.dcs.branches.marks[0].promoted_ms = 60000;
    ck_assert(alarm_says("1 s earlier, at 60.") && alarm_says("dismiss timeline 1"));
    begin_promotion();
    ck_assert(!promotion_update_memory(&view));
    const struct branch_marks growing = view.dcs.branches;
    branch_marks_put(&view.dcs.branches, conflict_branch_to_dismiss(&view, 2));
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_ON_DISMISSED);
    ck_assert(alarm_says("pgvigilctl reinit a") && alarm_says("dismiss timeline 2 --undo"));
    view.dcs.branches = growing;
    branch_marks_put(&view.dcs.branches, conflict_branch_to_dismiss(&view, 1));
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
}
END_TEST

/* With too many subtransactions, it waits for WAL that a diverged member never gets. */
START_TEST(a_member_that_does_not_open_is_judged_by_the_search_before_its_start)
{
    view.dcs.leader_exists = view.lease.owns_key = false;
    view.lease.create_revision = view.guard.create_revision = view.guard.lease_id = 0;
    view.dcs.holder.released = true;
    view.pg.state = PG_STARTING;
    view.pg.state_since = mono_add(view.now, -6000);
    view.pg.position = forked.entries[0].switch_at - 8;
    ck_assert(!alarm_says("timeline"));
    view.memory.record_at = forked.entries[0].switch_at;
    ck_assert(alarm_says("pgvigilctl reinit a"));
    view.policy.remote_streams = true;
    view.remote = (struct remote_view){ view.pg.system_id, forked };
    DECIDES(&view, "follow-remote", ACT_REWIND);
    view.pg.in_backup = true;
    DECIDES(&view, "starting", ACT_WAIT);
}
END_TEST

START_TEST(a_held_leader_needs_a_new_copy_for_any_later_timeline)
{
    view.pg.held = true;
    view.archive.timeline.entries[0].switch_at = VIEW_LSN;
    ck_assert(DECIDES(&view, "standby-leader", ACT_WAIT).needs_reinit);
    view.archive.timeline = (struct timeline){ .tli = 0 };
    ck_assert(!DECIDES(&view, "standby-leader", ACT_WAIT).needs_reinit);
}
END_TEST

START_TEST(the_dismissal_of_a_copy_spares_the_timeline_that_it_descends_from)
{
    view.archive.timeline = (struct timeline){ 4, 2, { forked.entries[0], { 2, VIEW_LSN + 8 } } };
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 2).tli, 2);
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 3).tli, 0);
    branch_marks_put(&view.dcs.branches, conflict_branch_to_dismiss(&view, 4));
    ck_assert(view.dcs.branches.marks[0].tli == 4);
    ck_assert_ptr_null(branch_marks_dismissal(&view.dcs.branches, &forked, UINT64_MAX));
}
END_TEST

START_TEST(a_growing_timeline_that_was_passed_over_is_a_conflict)
{
    view.archive = (struct archive_view){ .newest = 0 };
    view.pg.timeline = (struct timeline){ 3, 1, { { 1, VIEW_LSN - 16 } } };
    branch_marks_put(&view.dcs.branches, branch_of_timeline(&forked, 2));
    ck_assert(alarm_says("dismiss timeline 2") && alarm_says("dismiss timeline 3"));
    branch_marks_put(&view.dcs.branches, conflict_branch_to_dismiss(&view, 2));
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
}
END_TEST

START_TEST(an_idle_stream_does_not_overrule_the_archive)
{
    view.policy.remote_streams = view.pg.standby.streaming = view.archive.stands_still = true;
    ck_assert(alarm_says("timeline 2"));
}
END_TEST

START_TEST(a_copy_without_a_host_keeps_the_last_data_even_if_no_conflict_is_known)
{
    view.archive = (struct archive_view){ .newest = 0 };
    reinit_request(&view, false);
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.dcs.n_peers = 0;
    ck_assert(DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.pg.dir = DATA_DIR_BROKEN;
    ck_assert(reinit_moves_data_aside(&view));
    view.pg.dir = DATA_DIR_VALID;
    struct effects effects = { .cycle_now = false };
    view.pg.no_space = true;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(!view.requests.reinit && strstr(view.requests.reinit_canceled, "empty data_dir"));
    view.policy.remote_streams = true; /* the plan reaches the host before it deletes anything */
    reinit_request(&view, false);
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
}
END_TEST

START_TEST(a_missing_ancestors_history_must_come_from_the_source)
{
    view.archive.timeline = (struct timeline){ 3, 2, { { 1, VIEW_LSN }, { 2, VIEW_LSN + 8 } } };
    view.archive.gap = 2;
    ck_assert(!alarm_says("timeline"));
    begin_promotion();
    ck_assert(alarm_says("source's pg_wal") && !promotion_update_memory(&view));
}
END_TEST

START_TEST(a_full_volume_does_not_keep_data_that_is_useless_or_on_another_member)
{
    struct effects effects = { .cycle_now = false };
    view.archive = (struct archive_view){ .newest = 0 };
    view.pg.no_space = true;
    reinit_request(&view, false);
    reinit_update(&view, ACT_WAIT, &effects);
    view.dcs.n_peers = 0;
    view.pg.down.rewinding = true;
    reinit_update(&view, ACT_WAIT, &effects);
    view.pg.dir = DATA_DIR_EMPTY;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(view.requests.reinit && !effects.reinit_canceled);
}
END_TEST

static void has_passed_the_fork(void)
{
    view_of_site_leader(&view);
    view.policy.remote_archive = true;
    view.pg.standby.streaming = false;
    view.archive.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
}

START_TEST(a_remote_of_another_cluster_settles_no_conflict)
{
    has_passed_the_fork();
    view.remote.system_id = 42;
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
    view.remote.system_id = 43;
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_FORKED);
}
END_TEST

START_TEST(a_slow_start_shows_a_fork_but_no_gap)
{
    struct decision decision = { .action = ACT_WAIT };
    has_passed_the_fork();
    ck_assert_str_eq(view_alarm(&view, &decision, ALARM_TIMELINE_CONFLICT), "");
    view.pg.state = PG_STARTING;
    ck_assert_ptr_nonnull(
        strstr(view_alarm(&view, &decision, ALARM_TIMELINE_CONFLICT), "timeline 2"));
    view.archive.timeline = (struct timeline){ 3, 1, { { 1, VIEW_LSN + 100 } } };
    view.archive.gap = 2;
    ck_assert_int_eq(conflict_of(&view).kind, CONFLICT_NONE);
}
END_TEST

START_TEST(a_gap_needs_no_reinit)
{
    struct decision decision = { .action = ACT_WAIT };
    has_passed_the_fork();
    view.archive = (struct archive_view){ .timeline = { 3, 1, { { 1, VIEW_LSN + 100 } } },
                                          .restored = true,
                                          .gap = 2,
                                          .stands_still = true };
    ck_assert(conflict_decide_wait(&view, &decision));
    ck_assert(!decision.needs_reinit);
}
END_TEST

START_TEST(only_a_disputed_or_the_followed_timeline_can_be_dismissed)
{
    has_passed_the_fork();
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 1).tli, 0);
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 3).tli, 0);
    view_of_site_leader(&view);
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 2).tli, 2);
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 1).tli, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("conflict");
    TCase *tests = tcase_create("conflict");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, a_fork_that_was_passed_has_two_explanations);
    tcase_add_test(tests, an_ordinary_failover_of_the_source_is_no_conflict);
    tcase_add_test(tests, a_remote_primary_or_its_stream_overrules_the_archive);
    tcase_add_test(tests, a_primary_on_a_lower_timeline_does_not_release_a_promotion);
    tcase_add_test(tests, the_promotion_waits_and_then_skips_the_number);
    tcase_add_test(tests, a_partial_record_past_the_fork_does_not_hide_the_successor);
    tcase_add_test(tests, the_repair_keeps_the_old_data_and_works_during_a_promotion);
    tcase_add_test(tests, without_space_the_old_data_must_survive_on_another_member);
    tcase_add_test(tests, either_side_of_a_growing_fork_can_be_dismissed);
    tcase_add_test(tests, a_held_leader_needs_a_new_copy_for_any_later_timeline);
    tcase_add_test(tests, a_member_that_does_not_open_is_judged_by_the_search_before_its_start);
    tcase_add_test(tests, the_dismissal_of_a_copy_spares_the_timeline_that_it_descends_from);
    tcase_add_test(tests, a_growing_timeline_that_was_passed_over_is_a_conflict);
    tcase_add_test(tests, an_idle_stream_does_not_overrule_the_archive);
    tcase_add_test(tests, a_copy_without_a_host_keeps_the_last_data_even_if_no_conflict_is_known);
    tcase_add_test(tests, a_missing_ancestors_history_must_come_from_the_source);
    tcase_add_test(tests, a_full_volume_does_not_keep_data_that_is_useless_or_on_another_member);
    tcase_add_test(tests, a_remote_of_another_cluster_settles_no_conflict);
    tcase_add_test(tests, a_slow_start_shows_a_fork_but_no_gap);
    tcase_add_test(tests, a_gap_needs_no_reinit);
    tcase_add_test(tests, only_a_disputed_or_the_followed_timeline_can_be_dismissed);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
