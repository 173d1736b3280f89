/* The choice of the primary, and when transactions are held. */
#include "pooler/core/follow.h"

#include <check.h>

#include "base/text.h"
#include "tests/unit/support/suite.h"

enum { A, B, MEMBERS, HOLD_MS = 30000 };

static struct follow follow;
static struct member_report seen[MEMBERS];
static struct mono now;

static enum target_change pass(int64_t ms)
{
    now = mono_add(now, ms);
    return follow_apply_member_reports(&follow, seen, MEMBERS, now, HOLD_MS);
}

static enum target_change report(int member, enum pooler_server server, int64_t revision,
                                 int64_t pause)
{
    seen[member].at = now;
    seen[member].report = (struct pooler_report){ server, pause, revision };
    return pass(0);
}

static void set_up(void)
{
    now = (struct mono){ 1000 };
    seen[A] = (struct member_report){ .server = { "a", 0, "10.0.0.1", 5432, "postgres" } };
    seen[B] = (struct member_report){ .server = { "b", 0, "10.0.0.2", 5432, "postgres" } };
    follow = follow_initial_state(&(struct target){ .port = 0 }, now);
    ck_assert_int_eq(report(A, POOLER_SERVER_PRIMARY, 10, 0), TARGET_REPLACED);
    ck_assert_int_eq(report(B, POOLER_SERVER_UNAVAILABLE, 0, 0), TARGET_SAME);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
}

START_TEST(a_restore_disconnects_the_clients_once)
{
    seen[A].report.restore = 5;
    pass(0);
    pass(100);
    ck_assert_uint_eq(follow.restores, 1);
    follow = follow_initial_state(&follow.target, now);
    pass(100);
    ck_assert_uint_eq(follow.restores, 0);
}
END_TEST

START_TEST(switchover)
{
    report(A, POOLER_SERVER_PRIMARY, 10, 77);
    ck_assert_int_eq(follow_pause_to_acknowledge(&follow), 77);
    report(A, POOLER_SERVER_UNAVAILABLE, 10, 0);
    seen[A].at.ms = 0;
    pass(100);
    ck_assert_int_eq(follow.intent, INTENT_HOLD);
    ck_assert_int_eq(report(B, POOLER_SERVER_PRIMARY, 11, 0), TARGET_REPLACED);
    ck_assert_str_eq(follow.target.member, "b");
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
    ck_assert_int_eq(follow_pause_to_acknowledge(&follow), 0);
}
END_TEST

START_TEST(abandoned_handover)
{
    report(A, POOLER_SERVER_PRIMARY, 10, 77);
    ck_assert_int_eq(report(A, POOLER_SERVER_PRIMARY, 10, 0), TARGET_SAME);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
}
END_TEST

START_TEST(silence_holds_nothing)
{
    report(A, POOLER_SERVER_UNKNOWN, 0, 0);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
    report(A, POOLER_SERVER_UNKNOWN, 10, 0);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
    pass(2 * POOLER_VALID_MS);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
}
END_TEST

START_TEST(a_crash_or_another_leader_holds)
{
    report(_i == 0 ? A : B, POOLER_SERVER_UNAVAILABLE, _i == 0 ? 10 : 11, 0);
    ck_assert_int_eq(follow.intent, INTENT_HOLD);
    ck_assert_int_eq(follow_pause_to_acknowledge(&follow), 0);
}
END_TEST

START_TEST(a_stale_primary_cannot_win)
{
    report(B, POOLER_SERVER_PRIMARY, 11, 0);
    report(A, POOLER_SERVER_PRIMARY, 10, 77);
    seen[B].at.ms = 0;
    pass(POOLER_VALID_MS);
    ck_assert_str_eq(follow.target.member, "b");
    pass(1);
    ck_assert_str_eq(follow.target.member, "b");
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
}
END_TEST

START_TEST(revisions_start_again_in_a_new_etcd)
{
    pass(POOLER_VALID_MS + 1);
    ck_assert_int_eq(report(B, POOLER_SERVER_PRIMARY, 2, 0), TARGET_REPLACED);
}
END_TEST

START_TEST(only_a_new_leader_replaces_the_server)
{
    ck_assert_int_eq(report(A, POOLER_SERVER_PRIMARY, 12, 0), TARGET_SAME);
    seen[A].server.port = 5433;
    ck_assert_int_eq(pass(0), TARGET_READDRESSED);
    (void)text_copy(seen[A].server.database, LIMIT_NAME, "other");
    ck_assert_int_eq(pass(0), TARGET_READDRESSED);
    seen[A].server.port = 5434;
    ck_assert_int_eq(report(A, POOLER_SERVER_PRIMARY, 13, 0), TARGET_REPLACED);
}
END_TEST

START_TEST(verification_is_never_turned_off)
{
    seen[A].server.verified_tls = true;
    ck_assert_int_eq(pass(0), TARGET_READDRESSED);
    report(B, POOLER_SERVER_PRIMARY, 11, 0);
    ck_assert(follow.target.verified_tls);
}
END_TEST

START_TEST(a_change_of_require_client_tls_reloads)
{
    seen[A].server.require_client_tls = true;
    ck_assert_int_eq(pass(0), TARGET_READDRESSED);
    seen[A].server.require_client_tls = false;
    ck_assert_int_eq(pass(0), TARGET_READDRESSED);
}
END_TEST

/* P2 */
START_TEST(every_hold_ends)
{
    report(A, POOLER_SERVER_PRIMARY, 10, 77);
    pass(HOLD_MS - 1);
    report(A, POOLER_SERVER_PRIMARY, 10, 78);
    ck_assert_int_eq(follow.intent, INTENT_HOLD);
    pass(1);
    report(A, POOLER_SERVER_PRIMARY, 10, 78);
    ck_assert(follow.timed_out);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
    ck_assert_int_eq(follow_pause_to_acknowledge(&follow), 0);
    report(A, POOLER_SERVER_PRIMARY, 10, 79);
    ck_assert_int_eq(follow_pause_to_acknowledge(&follow), 79);
}
END_TEST

START_TEST(a_new_agent_waits_for_news_but_not_for_ever)
{
    follow = follow_initial_state(&follow.target, now);
    seen[A].at.ms = 0;
    pass(HOLD_MS - 1);
    ck_assert_int_eq(follow.intent, INTENT_UNDECIDED);
    pass(1);
    ck_assert_int_eq(follow.intent, INTENT_SERVE);
    ck_assert_int_eq(report(A, POOLER_SERVER_PRIMARY, 10, 0), TARGET_SAME);
}
END_TEST

START_TEST(the_share_outlasts_a_change_of_primary)
{
    seen[A].report.share = 38;
    pass(0);
    report(B, POOLER_SERVER_PRIMARY, 11, 0);
    ck_assert_int_eq(follow.share, 38);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pooler/follow");
    TCase *tests = tcase_create("follow");
    tcase_add_checked_fixture(tests, set_up, NULL);
    tcase_add_test(tests, switchover);
    tcase_add_test(tests, a_restore_disconnects_the_clients_once);
    tcase_add_test(tests, abandoned_handover);
    tcase_add_test(tests, silence_holds_nothing);
    tcase_add_loop_test(tests, a_crash_or_another_leader_holds, 0, 2);
    tcase_add_test(tests, a_stale_primary_cannot_win);
    tcase_add_test(tests, revisions_start_again_in_a_new_etcd);
    tcase_add_test(tests, only_a_new_leader_replaces_the_server);
    tcase_add_test(tests, verification_is_never_turned_off);
    tcase_add_test(tests, a_change_of_require_client_tls_reloads);
    tcase_add_test(tests, every_hold_ends);
    tcase_add_test(tests, a_new_agent_waits_for_news_but_not_for_ever);
    tcase_add_test(tests, the_share_outlasts_a_change_of_primary);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
