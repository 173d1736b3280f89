/* S13: a standby that may lack a commit which a restart has shown leaves /sync. */
#include "sidecar/core/sync/shown.h"

#include <check.h>
#include <string.h>

#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static const lsn_t SHOWN = VIEW_LSN - 0x100;
static struct view view;
static struct follower followers[LIMIT_MEMBERS];

/* A probe's result after that time. */
static void pass(int64_t ms)
{
    view.now = mono_add(view.now, ms);
    followers_update(followers, &view.pg, view.now);
    followers_fill_view(followers, &view.pg, view.now, &view);
    shown_fill_view(SHOWN, followers, view.now, &view);
}

static void restart_in_strict_mode(void)
{
    view_of_leader(&view);
    view.policy.sync_strict = true;
    view.dcs.confirmed_exists = false;
    view.pg.n_walsenders = 0;
    memset(followers, 0, sizeof(followers));
    pass(0);
}

static struct follower *follower_of(const char *name)
{
    return &followers[view_edit_peer(&view, name) - view.dcs.peers];
}

static void connect_with(lsn_t flush)
{
    view.pg.walsenders[0] = (struct walsender){ "b", .flush = flush };
    view.pg.n_walsenders = 1;
}

/* The standbys that /sync names after the next decision. */
static size_t left_in_sync(void)
{
    struct decision decision = decide(&view);
    return decision.action == ACT_SYNC_REMOVE ? decision.names.n : view.dcs.sync.standbys.n;
}

START_TEST(a_missing_standby_leaves_even_in_strict_mode)
{
    restart_in_strict_mode();
    pass(SYNC_RETURN_MS);
    ck_assert_uint_eq(left_in_sync(), 1);
    pass(1);
    ck_assert_uint_eq(left_in_sync(), 0);
}
END_TEST

START_TEST(a_standby_without_any_key_leaves)
{
    restart_in_strict_mode();
    view.dcs.n_peers = 0;
    ck_assert_uint_eq(left_in_sync(), 0);
    ck_assert_uint_lt(shown_search_start(followers, &view), SHOWN);
    shown_fill_view(LSN_NONE, followers, view.now, &view);
    ck_assert_uint_eq(left_in_sync(), 1);
}
END_TEST

START_TEST(a_standby_stays_while_it_advances)
{
    restart_in_strict_mode();
    connect_with(LSN_NONE);
    pass(400);
    for (lsn_t flush = SHOWN - 24; flush < SHOWN; flush += 8) {
        pass(400);
        ck_assert_uint_eq(left_in_sync(), 1);
        connect_with(flush);
        pass(0);
    }
    pass(SYNC_RETURN_MS + 1);
    ck_assert_uint_eq(left_in_sync(), 0);
}
END_TEST

enum { BY_SLOT, BY_ETCD, BY_ITS_REPLY, SOURCES };

START_TEST(a_standby_that_has_the_commit_may_stay_away)
{
    restart_in_strict_mode();
    if (_i == BY_SLOT)
        follower_of("b")->slot = SHOWN;
    view.dcs.confirmed_exists = _i == BY_ETCD;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.confirmed_lsn = SHOWN;
    if (_i == BY_ITS_REPLY)
        connect_with(SHOWN);
    pass(1);
    view.pg.n_walsenders = 0;
    pass(1);
    pass(3600000);
    ck_assert_uint_eq(left_in_sync(), 1);
    ck_assert_uint_eq(shown_search_start(followers, &view), SHOWN);
}
END_TEST

START_TEST(only_the_standby_that_lacks_it_leaves)
{
    bool quorum = _i == 1;
    restart_in_strict_mode();
    view_add_peer(&view, "z");
    names_add(&view.dcs.sync.standbys, "z");
    view.pg.primary.sync_names_list = view.pg.sync_names_disk_list = view.dcs.sync.standbys;
    view.policy.sync_quorum = quorum;
    view.policy.sync_count = quorum ? 1 : 2;
    view.dcs.sync.quorum = view.pg.primary.sync_names_any = view.pg.sync_names_disk_any = quorum;
    pass(0);
    follower_of("z")->slot = SHOWN;
    pass(SYNC_RETURN_MS + 1);
    /* With a quorum, a failover needs the vote of the one that has it. */
    ck_assert_uint_eq(left_in_sync(), quorum ? 2 : 1);
    ck_assert(quorum || strcmp(decide(&view).names.name[0], "z") == 0);
}
END_TEST

START_TEST(only_a_commit_before_a_start_is_shown)
{
    static const struct {
        struct wal_record record;
        lsn_t shown;
    } records[] = {
        { { WAL_ABORT, 100, .size = 40 }, LSN_NONE },
        { { WAL_CHECKPOINT, 200, .redo = 200 }, LSN_NONE },
        { { WAL_COMMIT, 300, .size = 40 }, LSN_NONE },
        { { WAL_CHECKPOINT, 400, .redo = 350 }, LSN_NONE },
        { { WAL_CHECKPOINT, 500, .redo = 500 }, 340 },
        { { WAL_PREPARE, 600, .size = 40 }, 340 },
        { { WAL_OTHER, 650, .size = 40 }, 340 },
        { { WAL_CHECKPOINT, 700, .redo = 700 }, 640 },
        { { WAL_COMMIT_PREPARED, 800, .size = 40 }, 640 },
    };
    struct shown_search search = { LSN_NONE };
    for (size_t i = 0; i < sizeof(records) / sizeof(records[0]); i++) {
        shown_search_add(&search, &records[i].record);
        ck_assert_uint_eq(search.shown, records[i].shown);
    }
}
END_TEST

START_TEST(a_confirmed_position_that_the_primary_lacks_does_not_shorten_the_search)
{
    static const struct follower none[LIMIT_MEMBERS];
    view_of_leader(&view);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.confirmed_lsn = VIEW_LSN;
    ck_assert_uint_eq(shown_search_start(none, &view), VIEW_LSN);
    view.dcs.confirmed_lsn++;
    ck_assert_uint_eq(shown_search_start(none, &view), LSN_NONE);
}
END_TEST

START_TEST(the_abort_of_a_prepared_transaction_counts_as_a_commit)
{
    struct shown_search found = { LSN_NONE };
    shown_search_add(&found,
                     &(struct wal_record){ .kind = WAL_ABORT_PREPARED, .lsn = 100, .size = 40 });
    ck_assert_uint_eq(found.last_commit, 140);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shown");
    TCase *tests = tcase_create("restarts");
    tcase_add_test(tests, a_missing_standby_leaves_even_in_strict_mode);
    tcase_add_test(tests, a_standby_without_any_key_leaves);
    tcase_add_test(tests, a_standby_stays_while_it_advances);
    tcase_add_loop_test(tests, a_standby_that_has_the_commit_may_stay_away, 0, SOURCES);
    tcase_add_loop_test(tests, only_the_standby_that_lacks_it_leaves, 0, 2);
    tcase_add_test(tests, only_a_commit_before_a_start_is_shown);
    tcase_add_test(tests, a_confirmed_position_that_the_primary_lacks_does_not_shorten_the_search);
    tcase_add_test(tests, the_abort_of_a_prepared_transaction_counts_as_a_commit);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
