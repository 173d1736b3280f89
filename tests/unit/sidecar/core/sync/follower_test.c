/* What the primary judges each member by (S5). */
#include "sidecar/core/sync/follower.h"

#include <check.h>
#include <stdlib.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { FLUSHED = 0x3000000 };

static struct follower follower;
static struct pg_view primary;

static void setup(void)
{
    primary = (struct pg_view){ .position = FLUSHED, .primary.waiters = 1, .n_walsenders = 2 };
    text_copy(primary.walsenders[0].name, LIMIT_NAME, "other");
    text_copy(primary.walsenders[1].name, LIMIT_NAME, "Node-2");
    follower_init(&follower, "node-2", (struct mono){ 1000 });
}

static void see(lsn_t flush, int64_t at_ms)
{
    primary.walsenders[1].flush = flush;
    follower_update(&follower, &primary, (struct mono){ at_ms });
}

/* While commits wait: who lies behind has to move, whatever the others do. */
START_TEST(test_progress)
{
    see(FLUSHED - 100, 2000);
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    primary.walsenders[0].flush = FLUSHED;
    see(FLUSHED - 100, 3000);
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    see(FLUSHED - 99, 4000);
    ck_assert_int_eq(follower.progress_at.ms, 4000);
    primary.primary.waiters = 0;
    see(FLUSHED - 99, 5000);
    ck_assert_int_eq(follower.progress_at.ms, 5000);
}
END_TEST

/* Commits wait for another one, or (remote_apply) for its replay: it has flushed what there is. */
START_TEST(test_has_all)
{
    see(FLUSHED, 2000);
    see(FLUSHED, 3000);
    ck_assert_int_eq(follower.progress_at.ms, 3000);
}
END_TEST

/* A standby whose disk is full comes back again and again, and never gets any further. */
START_TEST(test_reconnects)
{
    see(FLUSHED - 100, 2000);
    primary.n_walsenders = 1;
    see(LSN_NONE, 3000);
    ck_assert_int_eq(follower.walsender_gone.ms, 3000);
    see(LSN_NONE, 3100);
    ck_assert_int_eq(follower.walsender_gone.ms, 3000);
    primary.n_walsenders = 2;
    see(LSN_NONE, 4000);
    ck_assert_int_eq(follower.walsender_gone.ms, MONO_NEVER.ms);
    see(FLUSHED - 200, 5000); /* what it has replayed */
    see(FLUSHED - 100, 5100); /* what it had already, sent again from the segment's beginning */
    ck_assert_int_eq(follower.progress_at.ms, 2000);
    see(FLUSHED - 99, 6000);
    ck_assert_int_eq(follower.progress_at.ms, 6000);
}
END_TEST

START_TEST(a_flushed_commit_that_waits_needs_replay)
{
    struct walsender *sender = &primary.walsenders[1];
    sender->sync = true;
    sender->replay = FLUSHED - 200;
    primary.primary.waiting_for = FLUSHED;
    see(FLUSHED - 100, 1500);
    ck_assert_uint_eq(follower.replay_goal, LSN_NONE);
    see(FLUSHED, 2000);
    ck_assert_int_eq(follower.progress_at.ms, 1500);
    ck_assert_uint_eq(follower.replay_goal, FLUSHED);
    sender->replay++;
    see(FLUSHED, 3000);
    ck_assert_int_eq(follower.progress_at.ms, 3000);
    sender->replay = FLUSHED;
    see(FLUSHED, 4000);
    see(FLUSHED, 5000);
    ck_assert_int_eq(follower.progress_at.ms, 5000);
}
END_TEST

START_TEST(time_without_an_answer_of_the_primary_does_not_count)
{
    static struct view view;
    struct follower followers[LIMIT_MEMBERS] = { 0 };
    view_of_leader(&view);
    view.pg.primary.waiters = 1;
    view.pg.n_walsenders = 0;
    struct mono first = view.now, second = mono_add(first, 300);
    followers_fill_view(followers, &view.pg, first, &view);
    followers_update(followers, &view.pg, second);
    view.now = mono_add(second, 5000);
    followers_fill_view(followers, &view.pg, second, &view);
    ck_assert_int_eq(mono_diff(view.now, view.dcs.peers[0].progress_at), 300);
    ck_assert_int_eq(mono_diff(view.now, view.dcs.peers[0].walsender_gone), 300);

    /* A server that was down or a standby in between starts again. */
    view.pg.state = PG_DOWN;
    followers_fill_view(followers, &view.pg, second, &view);
    view.pg.state = PG_UP;
    view.pg.in_recovery = true;
    followers_fill_view(followers, &view.pg, second, &view);
    view.pg.in_recovery = false;
    followers_fill_view(followers, &view.pg, view.now, &view);
    ck_assert_int_eq(view.dcs.peers[0].progress_at.ms, view.now.ms);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/follower");
    TCase *tests = tcase_create("follower");
    tcase_add_checked_fixture(tests, setup, NULL);
    tcase_add_test(tests, test_progress);
    tcase_add_test(tests, test_has_all);
    tcase_add_test(tests, test_reconnects);
    tcase_add_test(tests, a_flushed_commit_that_waits_needs_replay);
    tcase_add_test(tests, time_without_an_answer_of_the_primary_does_not_count);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
