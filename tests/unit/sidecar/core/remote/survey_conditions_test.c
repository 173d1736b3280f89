#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/remote/archive_survey.h"
#include "sidecar/core/remote/branches.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct archive_survey survey;
static struct timeline local, aim;
static struct survey_facts facts;
static const struct timeline second = { 2, 1, { { 1, VIEW_LSN + 100 } } };

static void begin(void)
{
    view_of_site_leader(&view);
    view.policy.remote_archive = true;
    view.pg.standby.streaming = false;
    archive_survey_reset(&survey);
    local = aim = view.pg.timeline;
    facts = (struct survey_facts){ .segment_size = 1 << 24, .local = &local, .aim = &aim };
}

static struct hidden_files update(void)
{
    return archive_survey_update(&survey, &facts, &view);
}

START_TEST(an_accepted_loss_hides_later_timelines_if_there_are_any)
{
    begin();
    view.requests.accept_loss = true;
    ck_assert_uint_eq(update().history, 0);
    archive_survey_note(&survey, &(struct fetch){ .history = second });
    ck_assert_uint_eq(update().history, 2);
}
END_TEST

START_TEST(the_lowest_timeline_that_is_dismissed_whole_is_hidden)
{
    begin();
    view.dcs.branches = (struct branch_marks){ 4,
                                               { { 2, VIEW_LSN, VIEW_LSN + 1, true },
                                                 { 4, VIEW_LSN, VIEW_LSN, true },
                                                 { 3, VIEW_LSN, VIEW_LSN, true },
                                                 { 5, VIEW_LSN, VIEW_LSN, true } } };
    ck_assert_uint_eq(update().history, 3);
}
END_TEST

START_TEST(a_leader_on_a_later_timeline_overrules_a_dismissal)
{
    begin();
    local = second;
    view.dcs.branches = (struct branch_marks){ 1, { { 2, VIEW_LSN + 100, VIEW_LSN + 100, true } } };
    text_copy(view.dcs.leader, sizeof(view.dcs.leader), "b");
    view.dcs.peers[0].member.role = MEMBER_ROLE_STANDBY_LEADER;
    (void)update();
    ck_assert(view.archive.misled);
    view.dcs.peers[0].member.timeline = 2;
    (void)update();
    ck_assert(!view.archive.misled);
}
END_TEST

START_TEST(a_history_without_entries_is_no_aim)
{
    begin();
    ck_assert_uint_eq(archive_survey_aim(&view, &second), 2);
    ck_assert_uint_eq(archive_survey_aim(&view, &(struct timeline){ .tli = 2 }), 0);
}
END_TEST

START_TEST(a_fork_segment_is_hidden_unless_the_branch_left_is_alive)
{
    begin();
    aim = second;
    view.dcs.branches =
        (struct branch_marks){ 1, { { 1, LSN_NONE, VIEW_LSN + 100, .dismissed = true } } };
    ck_assert_uint_eq(update().n_segments, 1);
    view.dcs.branches.marks[0].dismissed = false;
    ck_assert_uint_eq(update().n_segments, 0);
}
END_TEST

START_TEST(fork_segments_need_a_size_and_have_a_limit)
{
    begin();
    aim = (struct timeline){ .tli = 11, .n = 10 };
    for (uint32_t i = 0; i < aim.n; i++)
        aim.entries[i] = (struct timeline_entry){ i + 1, VIEW_LSN + 100 * (i + 1) };
    ck_assert_uint_eq(update().n_segments, SURVEY_SEGMENTS_MAX);
    facts.segment_size = 0;
    ck_assert_uint_eq(update().n_segments, 0);
}
END_TEST

START_TEST(growth_is_not_timed_on_a_dismissed_timeline_or_without_a_position)
{
    begin();
    archive_survey_note(&survey, &(struct fetch){ .history = { 2, 1, { { 1, VIEW_LSN - 100 } } } });
    (void)update();
    ck_assert_uint_eq(survey.fork.tli, 0);
    view.pg.standby.replayed = VIEW_LSN;
    view.dcs.branches = (struct branch_marks){ 1, { { 1, LSN_NONE, VIEW_LSN - 100, true } } };
    (void)update();
    ck_assert_uint_eq(survey.fork.tli, 0);
    view.dcs.branches.n = 0;
    (void)update();
    ck_assert_uint_eq(survey.fork.tli, 2);
}
END_TEST

START_TEST(no_round_begins_before_the_server_is_known)
{
    struct fetch_request request;
    begin();
    view.pg.timeline.tli = 0;
    (void)update();
    ck_assert(!archive_survey_next_file(&survey, &view, &request));
    begin();
    facts.segment_size = 0;
    (void)update();
    ck_assert(!archive_survey_next_file(&survey, &view, &request));
    archive_survey_handle_fetch(&survey, &(struct fetch){ .outcome = FETCH_BROKEN }, view.now);
    ck_assert(!survey.hung);
}
END_TEST

START_TEST(a_primary_surveys_nothing)
{
    begin();
    ck_assert(archive_survey_runs(&view));
    view.pg.in_recovery = false;
    ck_assert(!archive_survey_runs(&view));
}
END_TEST

START_TEST(a_promotion_time_counts_as_having_read_the_successor)
{
    struct side_branches *sides = &survey.branches;
    begin();
    branches_init(sides, &second, &view.dcs.branches, 1 << 24, (struct wall){ 0 });
    branches_begin_pass(sides, true, VIEW_LSN);
    branches_handle_fetch(sides, &(struct fetch){ .outcome = FETCH_NEW, .data_end = 200 },
                          view.now);
    branches_handle_fetch(sides, &(struct fetch){ .outcome = FETCH_SAME, .times.promoted_ms = 77 },
                          view.now);
    ck_assert(sides->all[0].successor_read);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/survey_conditions");
    TCase *tests = tcase_create("survey_conditions");
    tcase_add_test(tests, an_accepted_loss_hides_later_timelines_if_there_are_any);
    tcase_add_test(tests, the_lowest_timeline_that_is_dismissed_whole_is_hidden);
    tcase_add_test(tests, a_leader_on_a_later_timeline_overrules_a_dismissal);
    tcase_add_test(tests, a_history_without_entries_is_no_aim);
    tcase_add_test(tests, a_fork_segment_is_hidden_unless_the_branch_left_is_alive);
    tcase_add_test(tests, fork_segments_need_a_size_and_have_a_limit);
    tcase_add_test(tests, growth_is_not_timed_on_a_dismissed_timeline_or_without_a_position);
    tcase_add_test(tests, no_round_begins_before_the_server_is_known);
    tcase_add_test(tests, a_primary_surveys_nothing);
    tcase_add_test(tests, a_promotion_time_counts_as_having_read_the_successor);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
