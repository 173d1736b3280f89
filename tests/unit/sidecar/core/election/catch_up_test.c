/* W5: when a successor streams from a standby that is ahead. */
#include "sidecar/core/election/catch_up.h"

#include <check.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static struct peer *third_is_ahead(void)
{
    view_of_leaderless(&view);
    struct peer *third = view_add_peer(&view, "c");
    third->asked = third->answered = third->in_recovery = true;
    third->timeline.tli = 1;
    third->position = VIEW_LSN + 100;
    return third;
}

START_TEST(tags_do_not_matter)
{
    struct peer *third = third_is_ahead();
    third->member.tags.nofailover = third->member.tags.nosync = true;
    const struct decision decision = DECIDES(&view, "race", ACT_ACQUIRE);
    const struct plan plan = plan_for_decision(&view, &decision);
    ck_assert(plan.steps[1].kind == STEP_CATCH_UP && plan.steps[1].optional);
    ck_assert(!catch_up_is_done(&view, "c", VIEW_LSN));
    view.pg.position = third->position;
    ck_assert(catch_up_is_done(&view, "c", plan.steps[1].lsn));
}
END_TEST

START_TEST(it_is_left_out)
{
    struct peer *third = third_is_ahead();
    third->member.damaged = _i == 0;
    third->member.unproven = _i == 1;
    third->timeline.tli += _i == 2;
    view.policy.pause = _i == 3;
    view.dcs.history_end.tli = _i == 4;
    if (_i == 5)
        view_ask_failover(&view, "", "a");
    if (_i == 6)
        copy_member_name(view.dcs.holder.name, "c");
    if (_i >= 7)
        third->position = _i == 7 ? VIEW_LSN : VIEW_LSN + (1 << 30);
    ck_assert_ptr_null(catch_up_source(&view));
}
END_TEST

START_TEST(a_silent_standby_is_awaited_only_briefly)
{
    struct peer *third = third_is_ahead();
    third->asked = third->answered = false;
    catch_up_update_memory(&view);
    ck_assert(DECIDES(&view, "race", ACT_WAIT).poll_peers);
    view.now = mono_add(view.now, CATCH_UP_ASK_MS);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_position_from_before_the_crash_is_asked_for_again)
{
    struct peer *third = third_is_ahead();
    third->streaming = _i == 0;
    third->timeline.tli -= _i == 1;
    catch_up_update_memory(&view);
    DECIDES(&view, "race", ACT_ACQUIRE); /* a stream can outlast a lost node */
    view.dcs.holder.crashed = true;
    DECIDES(&view, "race", _i == 2 ? ACT_ACQUIRE : ACT_WAIT);
    view.now = mono_add(view.now, CATCH_UP_ASK_MS);
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(positions_are_polled_while_the_lease_runs_out)
{
    view_of_standby(&view);
    view.dcs.renewed_ttl_ms = VIEW_TTL_MS;
    view.dcs.renewed_mod_revision = 5;
    ck_assert(!catch_up_polls_ahead(&view)); /* two data members */
    view_add_peer(&view, "c");
    catch_up_update_memory(&view);
    ck_assert(!catch_up_polls_ahead(&view));
    view.now = mono_add(view.now, VIEW_TTL_MS / 2);
    ck_assert(catch_up_polls_ahead(&view));
}
END_TEST

START_TEST(catching_up_ends_when_the_source_is_no_standby_any_more)
{
    view_of_leaderless(&view);
    view_add_peer(&view, "c");
    view.dcs.peers[1].position = VIEW_LSN + 100;
    ck_assert(catch_up_is_done(&view, "c", VIEW_LSN));
    ck_assert(catch_up_is_done(&view, "gone", VIEW_LSN));
    view.dcs.peers[1].answered = true;
    ck_assert(!catch_up_is_done(&view, "c", VIEW_LSN));
    view.dcs.peers[1].in_recovery = false;
    ck_assert(catch_up_is_done(&view, "c", VIEW_LSN));
}
END_TEST

START_TEST(a_standby_that_still_streams_after_a_crash_may_have_more)
{
    view_of_leaderless(&view);
    view_add_peer(&view, "c");
    view.dcs.peers[1].asked = view.dcs.peers[1].answered = view.dcs.peers[1].streaming = true;
    ck_assert_ptr_null(catch_up_source(&view));
    view.dcs.holder.crashed = true;
    ck_assert_str_eq(catch_up_source(&view)->member.name, "c");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("catch-up");
    TCase *tests = tcase_create("source");
    tcase_add_test(tests, tags_do_not_matter);
    tcase_add_loop_test(tests, it_is_left_out, 0, 9);
    tcase_add_test(tests, a_silent_standby_is_awaited_only_briefly);
    tcase_add_loop_test(tests, a_position_from_before_the_crash_is_asked_for_again, 0, 3);
    tcase_add_test(tests, positions_are_polled_while_the_lease_runs_out);
    tcase_add_test(tests, catching_up_ends_when_the_source_is_no_standby_any_more);
    tcase_add_test(tests, a_standby_that_still_streams_after_a_crash_may_have_more);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
