#include <string.h>

#include "base/instant.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static void stopped_site_leader(void)
{
    view_of_site_leader(&view);
    view.guard.tree_alive = view.pg.standby.streaming = false;
    view.pg.state = PG_DOWN;
    view.dcs.n_peers = 0;
    view.pg.down.clean_stop = true;
}

START_TEST(the_end_of_own_wal_is_known_for_a_running_standby_and_a_former_primary)
{
    view_of_standby(&view);
    view.pg.standby.replayed = VIEW_LSN - 8;
    ck_assert_uint_eq(remote_own_end(&view), VIEW_LSN - 8);
    view_of_leader(&view);
    ck_assert_uint_eq(remote_own_end(&view), LSN_NONE);
    view_of_stopped(&view);
    ck_assert_uint_eq(remote_own_end(&view), LSN_NONE);
    view_of_lost_postmaster(&view);
    ck_assert_uint_eq(remote_own_end(&view), VIEW_LSN);
}
END_TEST

START_TEST(the_remote_is_awaited_for_a_second_after_a_clean_demotion)
{
    stopped_site_leader();
    view.pg.state_since = mono_add(view.now, -999);
    ck_assert(!remote_is_awaited_after_demotion(&view));
    view.pg.down.was_primary = true;
    ck_assert(remote_is_awaited_after_demotion(&view));
    view.pg.state_since = mono_add(view.now, -1000);
    ck_assert(!remote_is_awaited_after_demotion(&view));
    view.pg.state_since = view.now;
    view.pg.held = true;
    ck_assert(!remote_is_awaited_after_demotion(&view));
    view.pg.held = view.pg.down.clean_stop = false;
    ck_assert(!remote_is_awaited_after_demotion(&view));
    view_of_site_leader(&view);
    ck_assert(!remote_is_awaited_after_demotion(&view));
    stopped_site_leader();
    view.remote.awaited = true;
    DECIDES(&view, "follow-remote", ACT_WAIT);
}
END_TEST

START_TEST(a_held_server_starts_without_the_remotes_answer)
{
    stopped_site_leader();
    view.pg.held = true;
    ck_assert(!cannot_follow_remote(&view));
    view.remote.system_id = 42;
    ck_assert(cannot_follow_remote(&view));
}
END_TEST

START_TEST(a_foreign_remote_is_not_followed_although_it_streams)
{
    view_of_site_leader(&view);
    view.remote = (struct remote_view){ 42, { .tli = 1 }, .foreign = true };
    ck_assert(cannot_follow_remote(&view));
    ck_assert(DECIDES(&view, "standby-leader", ACT_WAIT).needs_reinit);
    view.pg.in_recovery = false;
    ck_assert(!cannot_follow_remote(&view));
    ck_assert(!remote_start_is_slow(&view));
    view.pg.state = PG_STARTING;
    ck_assert(!cannot_follow_remote(&view));
    ck_assert(!remote_start_is_slow(&view));
    ck_assert(remote_history_is_needed(&view));
}
END_TEST

START_TEST(the_remote_is_asked_about_a_disputed_leader)
{
    view_of_standby(&view);
    view.policy.remote_streams = true;
    ck_assert(!remote_must_confirm_leader(&view));
    view.memory.disputes_since = view.now;
    ck_assert(remote_must_confirm_leader(&view));
}
END_TEST

START_TEST(a_reinit_waits_until_the_directory_is_inspected)
{
    stopped_site_leader();
    view.requests.reinit = view.requests.from_remote = true;
    DECIDES(&view, "follow-remote", ACT_RECLONE);
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert_int_eq(decide(&view).action, ACT_WAIT);
}
END_TEST

START_TEST(in_a_pause_wal_is_searched_only_for_a_start)
{
    struct decision decision = { .action = ACT_WAIT };
    stopped_site_leader();
    view.remote = (struct remote_view){ 42, { 2, 1, { { 1, VIEW_LSN + 100 } } } };
    view.pg.held = view.policy.pause = true;
    ck_assert(!rule_follow_remote(&view, &decision));
    view.memory.owes_start = true;
    DECIDES(&view, "follow-remote", ACT_READ_WAL);
    view.memory.owes_start = false;
    view.requests.restart = true;
    DECIDES(&view, "follow-remote", ACT_READ_WAL);
}
END_TEST

START_TEST(without_a_host_no_base_backup_is_advised)
{
    view_of_site_leader(&view);
    view.pg.standby.streaming = false;
    view.pg.standby.wal_missing = true;
    view.memory.clones = 2;
    ck_assert_ptr_nonnull(strstr(decide(&view).reason, "--from-leader"));
    view.policy.remote_streams = false;
    ck_assert(decide(&view).needs_reinit);
    ck_assert_ptr_null(strstr(decide(&view).reason, "--from-leader"));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/remote_conditions");
    TCase *tests = tcase_create("remote_conditions");
    tcase_add_test(tests, the_end_of_own_wal_is_known_for_a_running_standby_and_a_former_primary);
    tcase_add_test(tests, the_remote_is_awaited_for_a_second_after_a_clean_demotion);
    tcase_add_test(tests, a_held_server_starts_without_the_remotes_answer);
    tcase_add_test(tests, a_foreign_remote_is_not_followed_although_it_streams);
    tcase_add_test(tests, the_remote_is_asked_about_a_disputed_leader);
    tcase_add_test(tests, a_reinit_waits_until_the_directory_is_inspected);
    tcase_add_test(tests, in_a_pause_wal_is_searched_only_for_a_start);
    tcase_add_test(tests, without_a_host_no_base_backup_is_advised);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
