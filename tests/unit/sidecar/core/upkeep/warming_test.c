#include "sidecar/core/upkeep/warming.h"

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { SIZE = 1 << 30 };

static struct view view;

static struct mono at(int64_t ms)
{
    return (struct mono){ VIEW_NOW_MS + ms };
}

START_TEST(the_setting_turns_both_roles_on)
{
    (_i == 0 ? view_of_leader : view_of_standby)(&view);
    ck_assert_int_eq(warming_task_role(&view, SIZE), _i == 0 ? TASK_ROLE_LEAD : TASK_ROLE_FOLLOW);
    ck_assert_int_eq(warming_task_role(&view, 0), TASK_ROLE_NONE);
    view.dcs.upgrade.phase = UPGRADE_PREPARING;
    ck_assert_int_eq(warming_task_role(&view, SIZE), TASK_ROLE_NONE);
    view.dcs.upgrade.phase = UPGRADE_DONE;
    view.policy.standby_cluster = true;
    ck_assert_int_eq(warming_task_role(&view, SIZE), TASK_ROLE_NONE);
}
END_TEST

START_TEST(a_standby_stops_when_it_is_needed_otherwise)
{
    view_of_standby(&view);
    bool *const conditions[] = { &view.pg.standby.streaming,
                                 &view.dcs.leader_exists,
                                 &view.guard.stop_requested,
                                 &view.policy.stopped,
                                 &view.tags.nofailover,
                                 &view_edit_peer(&view, "b")->has_key,
                                 &view_edit_peer(&view, "b")->member.stalled };
    *conditions[_i] = !*conditions[_i];
    ck_assert_int_eq(warming_task_role(&view, SIZE), TASK_ROLE_NONE);
}
END_TEST

START_TEST(a_switchover_ends_a_round)
{
    view_of_standby(&view);
    view_ask_failover(&view, "b", "a");
    ck_assert_int_eq(warming_task_role(&view, SIZE), TASK_ROLE_NONE);
}
END_TEST

static struct warming started(void)
{
    struct warming warming = { .began = at(0) };
    view_of_standby(&view);
    ck_assert(!warming_track(&warming, &view, TASK_ROLE_FOLLOW));
    return warming;
}

START_TEST(the_wait_is_bounded_across_interruptions)
{
    struct warming warming = started();
    view.now = at(60000);
    (void)warming_track(&warming, &view, TASK_ROLE_NONE);
    ck_assert(!warming_is_awaited(&warming, TASK_ROLE_NONE, view.now));
    (void)warming_track(&warming, &view, TASK_ROLE_FOLLOW);
    ck_assert(warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(WARMING_AWAITED_MS - 1)));
    ck_assert(!warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(WARMING_AWAITED_MS)));
}
END_TEST

START_TEST(only_the_first_round_after_a_start_is_awaited)
{
    struct warming warming = started();
    ck_assert_int_eq(warming_end_round(&warming, true, at(500)).ms,
                     at(500 + WARMING_INTERVAL_MS).ms);
    ck_assert(!warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(500)));
    view.pg.state = PG_STARTING; /* a slow probe */
    ck_assert(!warming_track(&warming, &view, TASK_ROLE_NONE));
    view.pg.state = PG_DOWN;
    ck_assert(warming_track(&warming, &view, TASK_ROLE_NONE));
    ck_assert(warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(2 * WARMING_AWAITED_MS)));
}
END_TEST

START_TEST(lasting_failures_end_the_wait_and_become_rare)
{
    struct warming warming = started();
    ck_assert_int_eq(warming_end_round(&warming, false, at(10)).ms, at(10 + WARMING_RETRY_MS).ms);
    ck_assert(!warming.failed && warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(10)));
    warming.began = at(4000);
    ck_assert_int_eq(warming_end_round(&warming, false, at(4000)).ms, at(8000).ms);
    ck_assert(warming.failed && !warming_is_awaited(&warming, TASK_ROLE_FOLLOW, at(4000)));
    ck_assert_int_eq(warming_end_round(&warming, false, at(900000)).ms,
                     at(900000 + WARMING_INTERVAL_MS).ms);
    (void)warming_end_round(&warming, true, at(901000));
    ck_assert(!warming.failed);
}
END_TEST

START_TEST(an_interrupted_list_is_repeated_later_than_interrupted_reads)
{
    struct warming warming = started();
    ck_assert_int_eq(warming_due_after_interruption(&warming, false, at(4000)).ms, at(6000).ms);
    ck_assert_int_eq(warming_due_after_interruption(&warming, true, at(4000)).ms, at(26000).ms);
}
END_TEST

START_TEST(the_size_limits_the_chunks)
{
    ck_assert_uint_eq(warming_chunk_limit(SIZE), 1024);
    ck_assert_uint_eq(warming_chunk_limit(INT64_MAX), WARMING_CHUNKS_MAX);
}
END_TEST

static const struct {
    const char *line, *path;
} lines[] = {
    { "5|16384|0|0|7", "base/5/16384" },
    { "5|16384|1|0|7", "base/5/16384_fsm" },
    { "4294967295|4294967295|2|4294967295|7", "base/4294967295/4294967295_vm.4294967295" },
    { "5|16384|3|0|7" },
    { "5|4294967296|0|0|7" },
    { "5|99999999999999999999999|0|0|7" },
    { "5|-1|0|0|7" },
    { "5|../x|0|0|7" },
    { "5|16384|0|0|" },
    { "5|16384|0|0|7|8" },
    { "5|16384" },
    { "DO" },
    { "" },
};

START_TEST(paths_consist_of_numbers)
{
    struct warming_chunk chunk;
    char path[WARMING_PATH_MAX];
    ck_assert_int_eq(warming_parse_chunk(lines[_i].line, &chunk), lines[_i].path != NULL);
    if (lines[_i].path == NULL)
        return;
    warming_chunk_path(&chunk, path);
    ck_assert_str_eq(path, lines[_i].path);
    ck_assert_uint_eq(chunk.megabyte, 7);
}
END_TEST

START_TEST(warming_rests_while_a_server_is_down_stalled_or_just_promoted)
{
    view_of_standby(&view);
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_FOLLOW);
    view.dcs.peers[0].member.stalled = true;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
    view_of_stopped(&view);
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    view.memory.promoted_at = view.now;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
}
END_TEST

START_TEST(completed_warming_is_never_overdue)
{
    ck_assert(!warming_is_overdue(&(struct warming){ .since = { 1 }, .completed = true },
                                  (struct mono){ 2 * WARMING_AWAITED_MS }));
}
END_TEST

START_TEST(a_chunk_needs_all_five_numbers)
{
    struct warming_chunk parsed;
    ck_assert(!warming_parse_chunk("1|2|x|0|0", &parsed));
    ck_assert(!warming_parse_chunk("1|2|0|x|0", &parsed));
    ck_assert(!warming_parse_chunk("1|x|0|0|0", &parsed));
}
END_TEST

START_TEST(a_standby_warms_only_from_a_running_leader)
{
    view_of_standby(&view);
    view.dcs.peers[0].member.state = MEMBER_STOPPED;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
}
END_TEST

START_TEST(a_standby_warms_only_while_it_streams)
{
    view_of_standby(&view);
    view.pg.standby.streaming = false;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
}
END_TEST

START_TEST(a_standby_that_will_not_lead_or_is_about_to_does_not_warm)
{
    view_of_standby(&view);
    view.tags.nofailover = true;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
    view_of_standby(&view);
    view_ask_failover(&view, "b", "a");
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
    view_of_leader(&view);
    view.dcs.leader_exists = false;
    ck_assert_int_eq(warming_task_role(&view, 1), TASK_ROLE_NONE);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("warming");
    TCase *tests = tcase_create("warming");
    tcase_add_loop_test(tests, the_setting_turns_both_roles_on, 0, 2);
    tcase_add_loop_test(tests, a_standby_stops_when_it_is_needed_otherwise, 0, 7);
    tcase_add_test(tests, a_switchover_ends_a_round);
    tcase_add_test(tests, the_wait_is_bounded_across_interruptions);
    tcase_add_test(tests, only_the_first_round_after_a_start_is_awaited);
    tcase_add_test(tests, lasting_failures_end_the_wait_and_become_rare);
    tcase_add_test(tests, an_interrupted_list_is_repeated_later_than_interrupted_reads);
    tcase_add_test(tests, the_size_limits_the_chunks);
    tcase_add_loop_test(tests, paths_consist_of_numbers, 0, sizeof(lines) / sizeof(lines[0]));
    tcase_add_test(tests, warming_rests_while_a_server_is_down_stalled_or_just_promoted);
    tcase_add_test(tests, completed_warming_is_never_overdue);
    tcase_add_test(tests, a_chunk_needs_all_five_numbers);
    tcase_add_test(tests, a_standby_warms_only_from_a_running_leader);
    tcase_add_test(tests, a_standby_warms_only_while_it_streams);
    tcase_add_test(tests, a_standby_that_will_not_lead_or_is_about_to_does_not_warm);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
