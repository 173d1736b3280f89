#include "sidecar/core/remote/archive_survey.h"

#include <string.h>

#include "sidecar/core/plan/gate.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/conflict.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/restart_causes.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { SEGMENT = 1 << 24, PASSED = VIEW_LSN - 8, AHEAD = VIEW_LSN + 8, TIMELINES = 12 };

static struct view view;
static struct archive_survey survey;
static struct survey_facts facts;
static struct hidden_files hidden;
static struct timeline local, aim;
static struct archive {
    lsn_t forks[TIMELINES]; /* where each timeline leaves the first; LSN_NONE: it has no history */
    uint64_t end;           /* the first segment of timeline `grows` that is missing */
    uint32_t grows;
    bool down, hangs;
    unsigned fetches;
} archive;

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
    archive_survey_reset(&survey);
    archive = (struct archive){ .end = VIEW_LSN / SEGMENT, .grows = 1 };
    facts = (struct survey_facts){
        .segment_size = SEGMENT, .now = { VIEW_NOW_MS }, .local = &local, .aim = &aim
    };
    aim.n = local.tli = aim.tli = 0;
}

static struct fetch fetch(struct wal_file file)
{
    archive.fetches++;
    if (archive.hangs)
        return (struct fetch){ .outcome = FETCH_BROKEN };
    if (!archive.down && file.segment == WAL_HISTORY && archive.forks[file.tli] != LSN_NONE)
        return (struct fetch){ FETCH_NEW,
                               .history = { file.tli, 1, { { 1, archive.forks[file.tli] } } } };
    bool has = !archive.down && file.tli == archive.grows && file.segment < archive.end;
    return (struct fetch){ has ? FETCH_NEW : FETCH_NOTHING, .data_end = has };
}

static void run_for(int seconds)
{
    struct fetch_request request;
    for (int i = 0; i < seconds; i++) {
        view.now.ms += 1000;
        facts.now.ms += 1000;
        (void)archive_survey_update(&survey, &facts, &view);
        while (archive_survey_runs(&view) && archive_survey_next_file(&survey, &view, &request)) {
            const struct fetch result = fetch(request.file);
            archive_survey_handle_fetch(&survey, &result, view.now);
        }
        hidden = archive_survey_update(&survey, &facts, &view);
        view.archive.aim = archive_survey_aim(&view, &local);
    }
}

static void dismiss(uint32_t tli)
{
    branch_marks_put(&view.dcs.branches,
                     (struct branch_mark){ tli, archive.forks[tli], archive.forks[tli], true });
}

static void replay_segments(unsigned n)
{
    view.pg.position = view.pg.standby.replayed += (lsn_t)n * SEGMENT;
}

START_TEST(an_ordinary_archive_is_asked_for_few_files)
{
    run_for(60);
    ck_assert_uint_eq(archive.fetches, 10);
    ck_assert(view.archive.timeline.tli == 0 && view.archive.finding.tli == 0 &&
              hidden.history == 0);
    archive = (struct archive){ .hangs = true };
    view.pg.standby.streaming = true;
    run_for(300);
    ck_assert_uint_eq(archive.fetches, 1);
    view.pg.standby.streaming = false;
    run_for(1);
    ck_assert_uint_eq(archive.fetches, 2);
}
END_TEST

START_TEST(a_history_outlasts_the_archives_failure)
{
    archive.forks[2] = archive.forks[3] = PASSED;
    run_for(1);
    archive.down = true;
    run_for(60);
    ck_assert(view.archive.timeline.tli == 3 && view.archive.newest == 3);
    view.pg.timeline = view.archive.timeline;
    run_for(1);
    ck_assert(view.archive.timeline.tli == 0 && view.archive.newest == 0);
}
END_TEST

START_TEST(a_dismissed_history_is_hidden_until_a_later_one_needs_it)
{
    archive.forks[2] = PASSED;
    dismiss(2);
    ck_assert_uint_eq(archive_survey_update(&survey, &facts, &view).history, 2);
    run_for(1);
    ck_assert(view.archive.timeline.tli == 0 && hidden.history == 2);
    ck_assert_uint_eq(view.archive.newest, 2);
    archive.forks[3] = AHEAD;
    run_for(10);
    ck_assert(view.archive.timeline.tli == 3 && hidden.history == 0);
    archive.forks[4] = PASSED;
    dismiss(4);
    run_for(10);
    ck_assert(view.archive.timeline.tli == 3 && hidden.history == 4);
    view.remote.timeline.tli = 4;
    run_for(1);
    ck_assert_uint_eq(hidden.history, 0);
}
END_TEST

START_TEST(a_server_that_has_read_a_dismissed_history_is_restarted)
{
    archive.forks[2] = PASSED;
    local = (struct timeline){ 2, 1, { { 1, PASSED } } };
    run_for(1);
    DECIDES(&view, "standby-leader", ACT_WAIT);
    dismiss(2);
    run_for(1);
    DECIDES(&view, "restart", ACT_RESTART);
    view.policy.promoting = true;
    view.dcs.n_peers = 0;
    view.drain.archive = ARCHIVE_ENDS;
    ck_assert(!promotion_update_memory(&view));
    view.pg.held = true;
    run_for(1);
    ck_assert(!view.archive.misled);
    view.pg.held = false;
    view.remote.timeline = local;
    run_for(1);
    ck_assert(!view.archive.misled);
}
END_TEST

START_TEST(a_history_that_a_host_sends_again_causes_no_second_restart)
{
    archive.forks[2] = PASSED;
    local = (struct timeline){ 2, 1, { { 1, PASSED } } };
    run_for(1);
    dismiss(2);
    run_for(1);
    ck_assert(view.archive.misled);
    view.pg.state = PG_DOWN;
    run_for(1);
    view.pg.state = PG_UP;
    run_for(1);
    ck_assert(!view.archive.misled);
    view.dcs.branches.n = 0;
    run_for(1);
    dismiss(2);
    run_for(1);
    ck_assert(view.archive.misled);
}
END_TEST

START_TEST(the_source_can_use_a_dismissed_number_again)
{
    archive.forks[2] = archive.forks[3] = PASSED;
    dismiss(2);
    dismiss(3);
    run_for(1);
    archive = (struct archive){ .forks[2] = AHEAD };
    run_for(20);
    ck_assert(view.archive.timeline.tli == 2 && hidden.history == 3);
}
END_TEST

START_TEST(only_lasting_growth_with_a_new_commit_dismisses_a_timeline)
{
    archive.forks[2] = PASSED;
    run_for(30);
    replay_segments(20); /* the former primary's backlog, on a clock that is ahead */
    facts.last_commit.ms = facts.now.ms + 3600000;
    run_for(600);
    replay_segments(1);
    run_for(600);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
    facts.last_commit.ms = VIEW_NOW_MS; /* a slow archiver, or a delayed replay */
    replay_segments(5);
    run_for(600);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
    facts.last_commit = facts.now;
    run_for(1);
    ck_assert(view.archive.finding.tli == 2 && view.archive.finding.dismissed);
    dismiss(2);
    run_for(1);
    ck_assert(branch_marks_undo(&view.dcs.branches, 2));
    run_for(600);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
}
END_TEST

START_TEST(the_growth_of_what_may_be_a_copy_dismisses_nothing)
{
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, PASSED } } };
    branch_marks_put(&view.dcs.branches, branch_left_by(&view.pg.timeline, 1));
    archive.forks[3] = AHEAD;
    run_for(100);
    replay_segments(5);
    facts.last_commit = facts.now;
    run_for(1);
    ck_assert(view.archive.timeline.tli == 3 && view.archive.finding.tli == 0);
}
END_TEST

START_TEST(a_timeline_that_was_left_is_reported_if_it_goes_on)
{
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, PASSED } } };
    archive.end += 10000;
    archive.down = true;
    run_for(30);
    archive.down = false;
    run_for(600);
    ck_assert(view.archive.finding.tli == 0 && archive.fetches < 450);
    archive.end++;
    run_for(10);
    ck_assert(view.archive.finding.tli == 1 && view.archive.finding.from == PASSED);
    ck_assert(!view.archive.finding.dismissed);
    branch_marks_put(&view.dcs.branches, view.archive.finding);
    run_for(1);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
}
END_TEST

START_TEST(late_segments_of_a_former_primary_are_no_growth)
{
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, PASSED } } };
    run_for(60);
    archive.end += 3;
    run_for(10);
    archive.end += 3;
    run_for(600);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
}
END_TEST

static void start_aiming_at(lsn_t fork)
{
    view.pg.state = PG_DOWN;
    aim = (struct timeline){ 3, 2, { { 1, fork }, { 2, fork + SEGMENT } } };
    run_for(1);
    view.pg.state = PG_UP;
    run_for(60);
    ck_assert(hidden.n_segments == 2 && hidden.segments[1].tli == 1);
    ck_assert_uint_eq(hidden.segments[1].segment, fork / SEGMENT);
}

START_TEST(the_old_timelines_segment_is_hidden_until_the_fork_is_passed)
{
    start_aiming_at(AHEAD);
    archive_survey_reset(&survey); /* as by a restart of the sidecar */
    ck_assert_uint_eq(archive_survey_update(&survey, &facts, &view).n_segments, 2);
    view.pg.timeline = aim;
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
}
END_TEST

START_TEST(a_promotion_or_the_old_timelines_growth_ends_the_wait_for_the_new_segment)
{
    start_aiming_at(AHEAD);
    view.policy.promoting = true;
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
    view.policy.promoting = false;
    start_aiming_at(AHEAD);
    for (int i = 0; i < 4; i++, archive.end++)
        run_for(10);
    branch_marks_put(&view.dcs.branches, view.archive.finding);
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
}
END_TEST

START_TEST(a_backup_gets_the_segment_that_it_needs_to_become_consistent)
{
    start_aiming_at(AHEAD);
    view.pg.state = PG_STARTING;
    view.pg.state_since = view.now;
    view.pg.in_backup = _i == 1;
    run_for(3600);
    ck_assert_uint_eq(hidden.n_segments, 2);
    facts.asks_for_hidden = true;
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, view.pg.in_backup ? 1 : 2);
    ck_assert_uint_eq(hidden.segments[0].tli, 2);
}
END_TEST

START_TEST(a_number_below_a_dismissed_timeline_is_found_later)
{
    archive.forks[3] = PASSED;
    run_for(60);
    dismiss(3);
    run_for(60);
    ck_assert_uint_eq(hidden.history, 2);
    archive.forks[2] = AHEAD;
    run_for(60);
    ck_assert(view.archive.timeline.tli == 2 && hidden.history == 3);
}
END_TEST

START_TEST(missing_numbers_below_do_not_shorten_the_search_above)
{
    archive.forks[4] = PASSED;
    run_for(60);
    archive.forks[6] = AHEAD;
    run_for(60);
    ck_assert_uint_eq(view.archive.newest, 6);
}
END_TEST

START_TEST(only_the_newest_histories_are_kept)
{
    for (uint32_t tli = 2 * SURVEY_HISTORIES_MAX; tli > 1; tli--)
        archive_survey_note(&survey,
                            &(struct fetch){ FETCH_NEW, .history = { tli, 1, { { 1, PASSED } } } });
    archive_survey_note(&survey, &(struct fetch){ FETCH_SKIPPED, .history = { 1000 } });
    (void)archive_survey_update(&survey, &facts, &view);
    ck_assert(view.archive.timeline.tli == 2 * SURVEY_HISTORIES_MAX && view.archive.newest == 1000);
    ck_assert_uint_eq(survey.n, SURVEY_HISTORIES_MAX);
}
END_TEST

START_TEST(a_timeline_that_was_passed_over_is_watched_too)
{
    archive.forks[2] = VIEW_LSN;
    archive.grows = 2;
    view.pg.timeline = (struct timeline){ 3, 1, { { 1, PASSED } } };
    run_for(60);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
    for (int i = 0; i < 4; i++, archive.end++)
        run_for(10);
    ck_assert(view.archive.finding.tli == 2 && view.archive.finding.from == VIEW_LSN);
}
END_TEST

START_TEST(a_missing_history_does_not_hide_a_later_one)
{
    archive.forks[4] = PASSED;
    run_for(30);
    ck_assert_uint_eq(view.archive.timeline.tli, 4);
}
END_TEST

START_TEST(a_backup_does_not_see_a_history_that_lacks_it)
{
    archive.forks[2] = PASSED;
    run_for(1);
    view.pg.state = PG_DOWN;
    view.pg.in_backup = true;
    run_for(1);
    ck_assert_uint_eq(hidden.history, 2);
}
END_TEST

enum ending { LOSS_ACCEPTED, ARCHIVE_ENDED, HOST_LOST };

static void end_promotions_wait(enum ending ending)
{
    local = (struct timeline){ 3, 1, { { 1, AHEAD } } };
    view.dcs.n_peers = 0;
    view.policy.promoting = true;
    view.requests.accept_loss = ending == LOSS_ACCEPTED;
    view.policy.remote_streams = ending == HOST_LOST;
    view.policy.remote_archive = ending != HOST_LOST;
    view.drain = (struct drain_view){ REMOTE_UNREACHABLE, .archive = ARCHIVE_ENDS };
    run_for(1);
}

START_TEST(a_promotion_restarts_a_server_that_aims_later_once)
{
    end_promotions_wait((enum ending)_i);
    ck_assert(!promotion_update_memory(&view) && !promotion_update_memory(&view));
    run_for(1);
    ck_assert(hidden.history == 2 && archive_start_applies(&view));
    DECIDES(&view, "restart", ACT_RESTART);
    restart_cause_note_plan_begin(&view, ACT_RESTART);
    ck_assert(!promotion_update_memory(&view));
    restart_cause_note_plan_end(
        &view, &(struct ended){ .action = ACT_RESTART, .plan = OUTCOME_COMPLETED });
    run_for(1); /* a host can send the history again */
    ck_assert(promotion_update_memory(&view));
    ck_assert_uint_eq(gate_used_timeline(&view, &(struct plan_memory){ .flush = LSN_NONE }), 3);
}
END_TEST

START_TEST(a_timeline_that_returns_is_not_given_up)
{
    end_promotions_wait(ARCHIVE_ENDED);
    ck_assert(!promotion_update_memory(&view));
    view.drain.archive = ARCHIVE_HAS_MORE;
    ck_assert(!promotion_update_memory(&view));
    run_for(1);
    ck_assert_uint_eq(hidden.history, 0);
}
END_TEST

START_TEST(a_timeline_that_begins_at_the_position_needs_no_restart)
{
    end_promotions_wait(ARCHIVE_ENDED);
    local.entries[0].switch_at = VIEW_LSN;
    run_for(1);
    ck_assert(promotion_update_memory(&view));
}
END_TEST

START_TEST(an_accepted_loss_needs_no_restart_otherwise)
{
    view.policy.promoting = view.requests.accept_loss = true;
    run_for(1);
    ck_assert(promotion_update_memory(&view) && !view.requests.restart);
    ck_assert(hidden.history == 0 && view.archive.newest == 0);
}
END_TEST

static bool alarm_says(const char *words)
{
    struct alarms alarms = { 0 };
    conflict_raise_alarm(&alarms, &view);
    return strstr(alarms.message[ALARM_TIMELINE_CONFLICT], words) != NULL;
}

START_TEST(a_missing_history_is_reported_once_replay_stands_still)
{
    archive.forks[3] = AHEAD;
    run_for(30);
    ck_assert(view.archive.gap == 2 && !alarm_says("timeline"));
    run_for(20);
    ck_assert(alarm_says("00000002.history") && alarm_says("# Reserved"));
    ck_assert_uint_eq(conflict_branch_to_dismiss(&view, 3).tli, 3);
    local = view.archive.timeline;
    run_for(1);
    ck_assert(!alarm_says("timeline"));
    local.tli = 0;
    archive.forks[2] = AHEAD;
    run_for(30);
    ck_assert(!alarm_says("timeline"));
}
END_TEST

START_TEST(the_finding_of_a_promotion_is_recorded_once)
{
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, PASSED } } };
    view.policy.promoting = true;
    run_for(1);
    archive_survey_note_branch(&survey, branch_left_by(&view.pg.timeline, 1));
    run_for(1);
    branch_marks_put(&view.dcs.branches, view.archive.finding);
    run_for(1);
    ck_assert(view.archive.finding.tli == 0 && alarm_says("dismiss timeline 1"));
}
END_TEST

START_TEST(only_the_forks_ahead_are_hidden)
{
    start_aiming_at(AHEAD);
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, AHEAD } } };
    view.pg.state = PG_DOWN;
    run_for(1);
    ck_assert(hidden.n_segments == 1 && hidden.segments[0].tli == 2);
    view.pg.timeline = aim;
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
    view.pg.in_backup = true; /* rewound */
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 2);
}
END_TEST

START_TEST(nothing_is_hidden_from_a_server_that_cannot_follow_the_aim)
{
    start_aiming_at(AHEAD);
    view.pg.held = true;
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
    view.pg.held = false;
    replay_segments(1);
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
    view.pg.position = VIEW_LSN;
    archive.forks[2] = AHEAD;
    dismiss(2);
    run_for(1);
    ck_assert_uint_eq(hidden.n_segments, 0);
}
END_TEST

START_TEST(an_accepted_loss_restarts_no_held_server)
{
    local = (struct timeline){ 2, 1, { { 1, AHEAD } } };
    view.policy.promoting = view.requests.accept_loss = view.pg.held = true;
    run_for(1);
    ck_assert(promotion_update_memory(&view) && !view.requests.restart);
}
END_TEST

START_TEST(only_a_member_that_follows_the_remote_asks)
{
    view.policy.promoting = true;
    run_for(30);
    view.policy.promoting = false;
    copy_member_name(view.dcs.leader, "b");
    view.lease.owns_key = false;
    run_for(30);
    ck_assert_uint_eq(archive.fetches, 0);
}
END_TEST

START_TEST(a_stream_makes_the_timelines_that_were_left_irrelevant)
{
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, PASSED } } };
    view.pg.standby.streaming = true;
    for (int i = 0; i < 10; i++, archive.end++)
        run_for(60);
    ck_assert_uint_eq(view.archive.finding.tli, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("archive_survey");
    TCase *tests = tcase_create("archive_survey");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, an_ordinary_archive_is_asked_for_few_files);
    tcase_add_test(tests, a_history_outlasts_the_archives_failure);
    tcase_add_test(tests, a_dismissed_history_is_hidden_until_a_later_one_needs_it);
    tcase_add_test(tests, a_history_that_a_host_sends_again_causes_no_second_restart);
    tcase_add_test(tests, the_source_can_use_a_dismissed_number_again);
    tcase_add_test(tests, only_lasting_growth_with_a_new_commit_dismisses_a_timeline);
    tcase_add_test(tests, a_timeline_that_was_left_is_reported_if_it_goes_on);
    tcase_add_test(tests, late_segments_of_a_former_primary_are_no_growth);
    tcase_add_test(tests, only_the_newest_histories_are_kept);
    tcase_add_test(tests, missing_numbers_below_do_not_shorten_the_search_above);
    tcase_add_loop_test(tests, a_backup_gets_the_segment_that_it_needs_to_become_consistent, 0, 2);
    tcase_add_test(tests, a_number_below_a_dismissed_timeline_is_found_later);
    tcase_add_test(tests, a_server_that_has_read_a_dismissed_history_is_restarted);
    tcase_add_test(tests, the_growth_of_what_may_be_a_copy_dismisses_nothing);
    tcase_add_test(tests, the_old_timelines_segment_is_hidden_until_the_fork_is_passed);
    tcase_add_test(tests,
                   a_promotion_or_the_old_timelines_growth_ends_the_wait_for_the_new_segment);
    tcase_add_test(tests, a_timeline_that_was_passed_over_is_watched_too);
    tcase_add_test(tests, a_missing_history_does_not_hide_a_later_one);
    tcase_add_test(tests, a_backup_does_not_see_a_history_that_lacks_it);
    tcase_add_loop_test(tests, a_promotion_restarts_a_server_that_aims_later_once, LOSS_ACCEPTED,
                        HOST_LOST + 1);
    tcase_add_test(tests, a_timeline_that_returns_is_not_given_up);
    tcase_add_test(tests, a_timeline_that_begins_at_the_position_needs_no_restart);
    tcase_add_test(tests, an_accepted_loss_needs_no_restart_otherwise);
    tcase_add_test(tests, a_missing_history_is_reported_once_replay_stands_still);
    tcase_add_test(tests, the_finding_of_a_promotion_is_recorded_once);
    tcase_add_test(tests, only_the_forks_ahead_are_hidden);
    tcase_add_test(tests, nothing_is_hidden_from_a_server_that_cannot_follow_the_aim);
    tcase_add_test(tests, an_accepted_loss_restarts_no_held_server);
    tcase_add_test(tests, only_a_member_that_follows_the_remote_asks);
    tcase_add_test(tests, a_stream_makes_the_timelines_that_were_left_irrelevant);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
