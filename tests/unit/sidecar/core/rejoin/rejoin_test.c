/* When unsent WAL is offered (W1), and for how long recycling is suspended (W2). */
#include "sidecar/core/rejoin/rejoin.h"

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static void view_of_crash(struct view *view)
{
    view_of_lost_postmaster(view);
    view->pg.down.clean_stop = false;
    ck_assert(rejoin_follows_crash(view) && rejoin_offers_wal(view));
}

START_TEST(a_clean_shutdown_is_no_crash)
{
    static struct view view;
    view_of_crash(&view);
    view.pg.down.clean_stop = _i == 0;
    view.pg.primary.shutdown_at = _i == 1 ? VIEW_LSN : LSN_NONE;
    view.pg.in_recovery = _i == 2;
    view.pg.down.stopped_as_asked = _i == 3;
    view.pg.dir = _i == 3 ? DATA_DIR_UNKNOWN : DATA_DIR_VALID;
    ck_assert(!rejoin_follows_crash(&view) && !rejoin_offers_wal(&view));
}
END_TEST

START_TEST(wal_in_doubt_is_not_offered)
{
    static struct view view;
    view_of_crash(&view);
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert(rejoin_offers_wal(&view));
    view.pg.start_failures = _i == 0;
    view.pg.dir = _i == 1 ? DATA_DIR_BROKEN : DATA_DIR_VALID;
    view.policy.pause = _i == 2;
    view.pg.recovery_failed = _i == 3;
    ck_assert(rejoin_follows_crash(&view) && !rejoin_offers_wal(&view));
}
END_TEST

/* This member succeeds b, which is not back yet. */
static void succeed(struct view *view, bool released, bool crashed)
{
    view_of_leaderless(view);
    view->dcs.holder = (struct lease_holder){
        .exists = true, .name = "b", .released = released, .crashed = crashed
    };
    rejoin_update_memory(view);
    const struct memory memory = view->memory;
    view_of_leader(view);
    view->memory = memory;
    view->memory.promoted_at = view->now;
    view->policy.use_rewind = true;
    view->pg.timeline.tli++;
    view->pg.n_walsenders = 0;
    rejoin_update_memory(view);
}

START_TEST(recycling_is_suspended_after_a_crash_or_loss)
{
    static struct view view;
    succeed(&view, true, false);
    ck_assert(!rejoin_suspends_recycling(&view));
    succeed(&view, true, true);
    ck_assert(rejoin_suspends_recycling(&view));
    succeed(&view, false, false);
    ck_assert(rejoin_suspends_recycling(&view));
}
END_TEST

START_TEST(the_suspension_ends_with_the_rejoin_or_in_time)
{
    static struct view view;
    succeed(&view, false, false);
    if (_i == 0)
        view_add_walsender(&view, "b");
    else if (_i == 1)
        view_edit_peer(&view, "b")->member.timeline = view.pg.timeline.tli;
    else
        view.now = mono_add(view.now, (int64_t)30 * 60 * 1000);
    rejoin_update_memory(&view);
    ck_assert(!rejoin_suspends_recycling(&view));
}
END_TEST

START_TEST(the_suspension_needs_pg_rewind_and_a_promotion)
{
    static struct view view;
    succeed(&view, false, false);
    ck_assert(rejoin_suspends_recycling(&view));
    view.policy.use_rewind = _i != 0;
    view.pg.in_recovery = _i == 1;
    if (_i == 2)
        view.memory.promoted_at = (struct mono){ 0 };
    ck_assert(!rejoin_suspends_recycling(&view));
}
END_TEST

START_TEST(offered_wal_is_fetched_only_by_an_open_standby_outside_a_pause)
{
    static struct view view;
    view_of_leaderless(&view);
    view.dcs.holder =
        (struct lease_holder){ .exists = true, .released = true, .name = "b", .wal_token = "t" };
    ck_assert(rejoin_fetches_wal(&view));
    view.pg.state = _i == 0 ? PG_STARTING : PG_UP;
    view.pg.in_recovery = _i != 1;
    view.policy.pause = _i == 2;
    view.dcs.n_peers = _i == 3 ? 0 : 1;
    ck_assert(!rejoin_fetches_wal(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/rejoin");
    TCase *tests = tcase_create("rules");
    tcase_add_loop_test(tests, a_clean_shutdown_is_no_crash, 0, 4);
    tcase_add_loop_test(tests, wal_in_doubt_is_not_offered, 0, 4);
    tcase_add_test(tests, recycling_is_suspended_after_a_crash_or_loss);
    tcase_add_loop_test(tests, the_suspension_ends_with_the_rejoin_or_in_time, 0, 3);
    tcase_add_loop_test(tests, the_suspension_needs_pg_rewind_and_a_promotion, 0, 3);
    tcase_add_loop_test(tests, offered_wal_is_fetched_only_by_an_open_standby_outside_a_pause, 0,
                        4);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
