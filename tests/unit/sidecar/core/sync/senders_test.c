/* S10: only a standby that receives the leader's own timeline confirms commits. */
#include "sidecar/core/sync/senders.h"

#include <check.h>

#include "sidecar/core/sync/follower.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { FORK = VIEW_LSN - 1000 };

static struct view view;

static bool may_join(lsn_t sent, lsn_t flush, lsn_t replay, uint32_t published)
{
    view_of_leader(&view);
    view.pg.timeline = (struct timeline){ 2, 1, { { 1, FORK } } };
    struct walsender *sender = view_edit_walsender(&view, "b");
    sender->sent = sent;
    sender->flush = flush;
    sender->replay = replay;
    view_edit_peer(&view, "b")->member.timeline = published;
    senders_apply_timeline(&view.pg);
    return sync_may_join(&view, view_peer(&view, "b"));
}

START_TEST(a_standby_on_this_timeline_joins)
{
    ck_assert(may_join(VIEW_LSN, VIEW_LSN, VIEW_LSN, 1)); /* its key is out of date */
}
END_TEST

static bool may_join_after_probe(struct follower *followers)
{
    followers_update(followers, &view.pg, view.now);
    followers_fill_view(followers, &view.pg, view.now, &view);
    return sync_may_join(&view, view_peer(&view, "b"));
}

START_TEST(a_busy_standby_joins_once_its_replay_advances)
{
    struct follower followers[LIMIT_MEMBERS] = { 0 };
    ck_assert(!may_join(VIEW_LSN, VIEW_LSN - 8, FORK + 56, 2));
    struct walsender *sender = view_edit_walsender(&view, "b");
    ck_assert(!may_join_after_probe(followers));
    sender->flush += 8;
    ck_assert(!may_join_after_probe(followers));
    sender->replay += 8;
    ck_assert(may_join_after_probe(followers));
    sender->streaming = false;
    ck_assert(!may_join_after_probe(followers));
    sender->streaming = true;
    ck_assert(!may_join_after_probe(followers));
}
END_TEST

START_TEST(a_delayed_standby_joins_if_it_waits_on_this_timeline)
{
    ck_assert(!may_join(VIEW_LSN, VIEW_LSN, FORK + 56, (uint32_t)_i));
    view_edit_peer(&view, "b")->member.replay_waits = true;
    ck_assert(sync_may_join(&view, view_peer(&view, "b")) == (_i == 2));
}
END_TEST

START_TEST(no_other_standby_joins)
{
    ck_assert(!may_join(FORK, FORK, FORK, 2));
    ck_assert(!may_join(FORK, FORK + 100, FORK + 100, 2));
    ck_assert(!may_join(FORK + 100, FORK + 100, FORK, 2)); /* a part of a record */
    ck_assert(!may_join(FORK + 100, FORK + 200, FORK + 200, 2));
    ck_assert(!may_join(VIEW_LSN, VIEW_LSN, FORK + 100, 1)); /* it cannot replay what it gets */
}
END_TEST

START_TEST(a_diverged_standby_leaves_sync_even_in_strict_mode)
{
    ck_assert(!may_join(FORK, VIEW_LSN + 100, VIEW_LSN + 100, 1));
    view.policy.sync_strict = true;
    ck_assert_uint_eq(sync_confirmed_lsn(&view), LSN_NONE);
    ck_assert_uint_eq(DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE).names.n, 0);
}
END_TEST

START_TEST(an_unfinished_backup_is_no_last_resort)
{
    ck_assert(may_join(VIEW_LSN, VIEW_LSN, VIEW_LSN, 0));
    struct peer *peer = view_edit_peer(&view, "b");
    view.policy.sync_strict = true;
    peer->member.state = MEMBER_STARTING;
    ck_assert(sync_may_join(&view, peer));
    peer->member.unproven = true;
    ck_assert(!sync_may_join(&view, peer));
}
END_TEST

START_TEST(the_first_stranger_that_confirms_is_named)
{
    view_of_leader(&view);
    senders_add(&view.pg, (struct walsender){ .name = "b", .address = "first", .flush = VIEW_LSN },
                true);
    senders_add(&view.pg, (struct walsender){ .name = "b", .address = "second", .flush = VIEW_LSN },
                true);
    ck_assert_str_eq(view.pg.walsenders[0].stranger, "first");
}
END_TEST

START_TEST(a_standby_has_diverged_only_if_it_streams_and_has_replayed_past_the_fork)
{
    for (int streams = 0; streams < 2; streams++)
        for (lsn_t past = 0; past < 2; past++) {
            view_of_leader(&view);
            view.pg.timeline = (struct timeline){ 2, 1, { { 1, VIEW_LSN - 100 } } };
            view.pg.walsenders[0].streaming = streams;
            view.pg.walsenders[0].replay = VIEW_LSN - 100 + past;
            senders_apply_timeline(&view.pg);
            ck_assert_int_eq(view.pg.walsenders[0].diverged, streams && past);
        }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("senders");
    TCase *tests = tcase_create("timeline");
    tcase_add_test(tests, a_standby_on_this_timeline_joins);
    tcase_add_test(tests, a_busy_standby_joins_once_its_replay_advances);
    tcase_add_loop_test(tests, a_delayed_standby_joins_if_it_waits_on_this_timeline, 1, 3);
    tcase_add_test(tests, no_other_standby_joins);
    tcase_add_test(tests, a_diverged_standby_leaves_sync_even_in_strict_mode);
    tcase_add_test(tests, an_unfinished_backup_is_no_last_resort);
    tcase_add_test(tests, the_first_stranger_that_confirms_is_named);
    tcase_add_test(tests, a_standby_has_diverged_only_if_it_streams_and_has_replayed_past_the_fork);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
