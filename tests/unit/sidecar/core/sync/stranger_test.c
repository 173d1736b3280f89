/* S11: a client with a member's name confirms no commit in its place. */
#include "sidecar/core/sync/stranger.h"

#include <check.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/sync/follower.h"
#include "sidecar/core/sync/senders.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static struct stranger_watch watch;

static void begin(void)
{
    view_of_leader(&view);
    watch = (struct stranger_watch){ .denied_pid = 0 };
}

static void add_client(lsn_t flush, bool active)
{
    senders_add(&view.pg, (struct walsender){ .name = "B", .address = "10.0.0.9", .flush = flush },
                active);
}

static const char *alarm_after(int64_t ms)
{
    static struct alarms alarms;
    memset(&alarms, 0, sizeof(alarms));
    stranger_fill_view(&watch, &view, view_edit_peer(&view, "b"));
    view.now = mono_add(view.now, ms);
    stranger_fill_view(&watch, &view, view_edit_peer(&view, "b"));
    stranger_raise_alarm(&alarms, &view);
    return alarms.message[ALARM_STANDBY_NAME_TAKEN];
}

START_TEST(the_member_leaves_in_every_mode)
{
    begin();
    view.policy.sync_strict = _i == 1;
    view.policy.sync_quorum = _i == 2;
    add_client(VIEW_LSN, true);
    ck_assert_uint_eq(DECIDES(&view, "sync-shrink", ACT_SYNC_REMOVE).names.n, 0);
    ck_assert(!sync_may_join(&view, view_peer(&view, "b")));
    ck_assert_str_eq(alarm_after(0), "");
    ck_assert_ptr_nonnull(strstr(alarm_after(3000), "10.0.0.9"));
}
END_TEST

START_TEST(the_order_of_the_rows_does_not_matter)
{
    begin();
    const struct walsender own = *view_walsender(&view, "b");
    view.pg.n_walsenders = 0;
    for (int row = 0; row < 3; row++)
        if (row == _i)
            senders_add(&view.pg, own, true);
        else
            add_client(row == (_i + 1) % 3 ? VIEW_LSN : LSN_NONE, true);
    ck_assert_uint_eq(view.pg.n_walsenders, 1);
    ck_assert(view_walsender(&view, "b")->holds_slot && stranger_is_synchronous(&view));
}
END_TEST

/* The member's new connection is refused its slot while the former one lasts. */
START_TEST(a_client_that_cannot_confirm_removes_nobody)
{
    begin();
    add_client(_i == 0 ? LSN_NONE : VIEW_LSN, _i == 0);
    DECIDES(&view, "idle", ACT_WAIT);
    ck_assert_str_eq(alarm_after(3000), "");
    view.dcs.sync.standbys.n = 0;
    ck_assert_int_eq(alarm_after(3000)[0] != '\0', _i == 0); /* it keeps the member from joining */
}
END_TEST

START_TEST(names_do_not_matter_without_synchronous_mode)
{
    begin();
    view.policy.sync_on = false;
    add_client(VIEW_LSN, true);
    ck_assert_str_eq(alarm_after(3000), "");
}
END_TEST

enum holder { A_COPY, STREAMING, SILENT, PUBLISHES_POSITION, WITHOUT_KEY, ONLY_STORES, HOLDERS };

START_TEST(the_members_report_exposes_the_holder_of_its_slot)
{
    begin();
    struct peer *peer = view_edit_peer(&view, "b");
    struct walsender *sender = view_edit_walsender(&view, "b");
    *sender = (struct walsender){ "b",
                                  .holds_slot = true,
                                  .pid = 7,
                                  .address = "10.0.0.9",
                                  .flush = VIEW_LSN,
                                  .replay = _i == ONLY_STORES ? LSN_NONE : VIEW_LSN };
    peer->member.streaming = _i == STREAMING;
    peer->member.xlog_location = VIEW_LSN - 8;
    peer->has_key = _i < WITHOUT_KEY;
    for (int second = 0; second <= 2 * VIEW_TTL_MS / 1000; second++) {
        ck_assert(second > VIEW_TTL_MS / 1000 || _i == ONLY_STORES ||
                  !stranger_is_synchronous(&view));
        if (_i == PUBLISHES_POSITION)
            peer->member.xlog_location = sender->flush;
        sender->flush += _i == SILENT ? 0 : 8;
        (void)alarm_after(1000);
    }
    bool exposed = _i == A_COPY || _i == ONLY_STORES;
    ck_assert_int_eq(stranger_is_synchronous(&view), exposed);

    peer->has_key = true; /* the client reconnects, and then the member does */
    peer->member.streaming = false;
    for (int pid = 8; pid <= 9; pid++) {
        *sender = (struct walsender){ "b", .holds_slot = true, .pid = pid, .flush = VIEW_LSN };
        text_copy(sender->address, sizeof(sender->address), pid == 8 ? "10.0.0.9" : "10.0.0.2");
        (void)alarm_after(0);
        ck_assert_int_eq(stranger_is_synchronous(&view), exposed && pid == 8);
    }
}
END_TEST

START_TEST(a_member_whose_key_does_not_stream_cannot_join)
{
    begin();
    view_edit_walsender(&view, "b")->replay = VIEW_LSN;
    ck_assert(sync_may_join(&view, view_peer(&view, "b")));
    view_edit_peer(&view, "b")->member.streaming = false;
    ck_assert(!sync_may_join(&view, view_peer(&view, "b")));
}
END_TEST

START_TEST(the_watch_outlasts_a_shift_in_the_list_of_peers)
{
    struct follower followers[LIMIT_MEMBERS] = { 0 };
    begin();
    add_client(VIEW_LSN, true);
    followers_fill_view(followers, &view.pg, view.now, &view);
    const struct mono since = view.now;
    struct peer *added = view_add_peer(&view, "c");
    const struct peer c = *added;
    *added = view.dcs.peers[0];
    view.dcs.peers[0] = c;
    view.now = mono_add(view.now, 1000);
    followers_fill_view(followers, &view.pg, view.now, &view);
    ck_assert_int_eq(view_peer(&view, "b")->stranger_since.ms, since.ms);
}
END_TEST

START_TEST(a_stream_in_the_name_of_a_crashed_member_is_watched)
{
    struct stranger_watch fresh = { 0 };
    view_of_leader(&view);
    view.pg.walsenders[0].pid = 7;
    view.dcs.peers[0].member.streaming = false;
    view.dcs.peers[0].member.state = MEMBER_CRASHED;
    stranger_fill_view(&fresh, &view, &view.dcs.peers[0]);
    ck_assert_int_eq(fresh.denied_pid, 7);
    view.dcs.peers[0].member.state = MEMBER_STARTING;
    stranger_fill_view(&fresh, &view, &view.dcs.peers[0]);
    ck_assert_int_eq(fresh.denied_pid, 0);
}
END_TEST

START_TEST(a_replica_method_may_use_the_members_name)
{
    struct stranger_watch fresh = { 0 };
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    text_copy(view.pg.walsenders[0].stranger, sizeof(view.pg.walsenders[0].stranger), "10.0.0.9");
    stranger_fill_view(&fresh, &view, &view.dcs.peers[0]);
    ck_assert_int_eq(view.dcs.peers[0].stranger_since.ms, VIEW_NOW_MS);
    view.dcs.peers[0].member.state = MEMBER_CREATING_REPLICA;
    stranger_fill_view(&fresh, &view, &view.dcs.peers[0]);
    ck_assert_int_eq(view.dcs.peers[0].stranger_since.ms, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("stranger");
    TCase *tests = tcase_create("names");
    tcase_add_loop_test(tests, the_member_leaves_in_every_mode, 0, 3);
    tcase_add_loop_test(tests, the_order_of_the_rows_does_not_matter, 0, 3);
    tcase_add_loop_test(tests, a_client_that_cannot_confirm_removes_nobody, 0, 2);
    tcase_add_test(tests, a_member_whose_key_does_not_stream_cannot_join);
    tcase_add_test(tests, the_watch_outlasts_a_shift_in_the_list_of_peers);
    tcase_add_test(tests, names_do_not_matter_without_synchronous_mode);
    tcase_add_loop_test(tests, the_members_report_exposes_the_holder_of_its_slot, 0, HOLDERS);
    tcase_add_test(tests, a_stream_in_the_name_of_a_crashed_member_is_watched);
    tcase_add_test(tests, a_replica_method_may_use_the_members_name);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
