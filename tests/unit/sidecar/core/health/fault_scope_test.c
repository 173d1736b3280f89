/* Whether a fault belongs to one file, one database, one member or the clients. */
#include <string.h>

#include "base/text.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/health/login_fault.h"
#include "sidecar/core/health/space.h"
#include "sidecar/core/health/stall.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;

static void stall_logins(void)
{
    view_of_leader(&view);
    view.policy.stall_timeout_ms = VIEW_TTL_MS;
    view.pg.stall.login_since = mono_add(view.now, -VIEW_TTL_MS);
    view.dcs.peers[0].member.verified = view.dcs.peers[0].answered = true;
}

static bool alarm_has(const char *words)
{
    static struct alarms alarms;
    memset(&alarms, 0, sizeof(alarms));
    stall_raise_alarm(&alarms, &view);
    return strstr(alarms.message[ALARM_POSTGRES_STALLED], words) != NULL;
}

START_TEST(only_errors_about_data_files_are_damage)
{
    ck_assert(login_fault_is_damage("XX001", "") && login_fault_is_damage("XX002", ""));
    ck_assert(!login_fault_is_damage("53100", "base/5/1259"));
    ck_assert(login_fault_is_damage("58P01", "base/5/1259"));
    ck_assert(login_fault_is_damage("58P01", "file \"global/pg_filenode.map\""));
    ck_assert(!login_fault_is_damage("58P01", "file \"/opt/database/17/x.so\""));
    ck_assert(!login_fault_is_damage("", "base/5") && !login_fault_is_damage("28000", "base/5"));
}
END_TEST

START_TEST(one_database_does_not_take_the_leader_out_of_service)
{
    view_of_leader(&view);
    uint32_t before = damage_occasions(&view);
    view.pg.stall.one_database = true;
    ck_assert(!stall_stops_clients(&view) && damage_occasions(&view) != before);
    stall_logins();
    ck_assert(stall_stops_clients(&view));
}
END_TEST

START_TEST(a_stalled_leader_is_replaced_only_if_that_can_help)
{
    stall_logins();
    view.memory.former_stall_at = view.now;
    ck_assert(stall_find_successor(&view) != NULL && alarm_has("is replaced"));
    view.memory.stalled_in_turn = true;
    ck_assert(alarm_has("follow the clients"));
    ck_assert_ptr_null(stall_find_successor(&view));
    view.memory.stalled_in_turn = false;
    view.dcs.peers[0].member.damaged = true;
    ck_assert(alarm_has("pgvigilctl restart"));
    ck_assert_ptr_null(stall_find_successor(&view));
}
END_TEST

START_TEST(a_standby_remembers_the_stall_until_the_leader_has_recovered)
{
    view_of_standby(&view);
    struct member *leader = &view.dcs.peers[0].member;
    text_copy(leader->stall, MEMBER_STALL_MAX, "killed");
    stall_update_memory(&view);
    ck_assert_int_eq(view.memory.former_stall_at.ms, 0);
    text_copy(leader->stall, MEMBER_STALL_MAX, "wal");
    view.memory.own_stall_at = view.now;
    stall_update_memory(&view);
    ck_assert(view.memory.stalled_in_turn);
    view.now.ms += 86400000;
    stall_update_memory(&view);
    ck_assert(!view.memory.stalled_in_turn && view.memory.former_stall_at.ms != 0);
    leader->stall[0] = '\0';
    view.now.ms += VIEW_TTL_MS;
    stall_update_memory(&view);
    ck_assert_int_eq(view.memory.former_stall_at.ms, 0);
}
END_TEST

START_TEST(a_damaged_standby_calls_for_a_search_and_a_lost_leader_does_not)
{
    view_of_leader(&view);
    uint32_t before = damage_occasions(&view);
    view.dcs.peers[0].member.damaged = true;
    ck_assert_uint_ne(damage_occasions(&view), before);
    view_of_leaderless(&view);
    ck_assert_uint_eq(damage_occasions(&view), before);
}
END_TEST

START_TEST(a_primary_announces_its_search_even_without_the_key)
{
    struct member member = { .checking = false };
    view_of_leader(&view);
    view.lease.owns_key = false;
    view.pg.checking = true;
    damage_fill_member(&view, &member);
    ck_assert(member.checking);
}
END_TEST

START_TEST(a_lack_of_inodes_ends_later_than_it_begins)
{
    struct volume volume = { .inodes = 100 };
    while (space_lacks_inodes(volume, false))
        volume.free_inodes++;
    ck_assert(space_lacks_inodes(volume, true));
}
END_TEST

START_TEST(only_a_low_volume_holds_back_a_rewind)
{
    const struct volume low = { .size = 1ULL << 40, .free = 1ULL << 33 };
    ck_assert(space_allows_rewind(low, 1000) && !space_allows_rewind(low, low.free));
    ck_assert(space_allows_rewind((struct volume){ .size = 1000, .free = 900 }, 5000));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fault_scope");
    TCase *tests = tcase_create("fault_scope");
    tcase_add_test(tests, only_errors_about_data_files_are_damage);
    tcase_add_test(tests, one_database_does_not_take_the_leader_out_of_service);
    tcase_add_test(tests, a_stalled_leader_is_replaced_only_if_that_can_help);
    tcase_add_test(tests, a_standby_remembers_the_stall_until_the_leader_has_recovered);
    tcase_add_test(tests, a_damaged_standby_calls_for_a_search_and_a_lost_leader_does_not);
    tcase_add_test(tests, a_primary_announces_its_search_even_without_the_key);
    tcase_add_test(tests, a_lack_of_inodes_ends_later_than_it_begins);
    tcase_add_test(tests, only_a_low_volume_holds_back_a_rewind);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
