#include "sidecar/core/upkeep/upkeep.h"

#include <string.h>

#include "base/instant.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum holder { NOBODY, SELF, OTHER };

#define N TASK_ROLE_NONE
#define F TASK_ROLE_FOLLOW
#define L TASK_ROLE_LEAD

static const struct {
    const char *name;
    enum task_role archive, passwords, declared, pooler;
    enum pg_state state;
    enum holder leader;
    bool in_recovery, standby_cluster, no_config, uninitialized;
} members[] = {
    { "the primary", L, L, L, L, PG_UP, SELF },
    { "a primary that does not answer", N, L, N, N, PG_STARTING, SELF },
    { "a stopped leader", N, F, N, N, PG_DOWN, SELF },
    { "a primary without the leader key", N, F, N, N, PG_UP, NOBODY },
    { "a primary beside another leader", N, F, N, N, PG_UP, OTHER },
    { "a bootstrap without /config", L, F, L, N, PG_UP, SELF, .no_config = true },
    { "a bootstrap that is not final", L, F, L, L, PG_UP, SELF, .uninitialized = true },
    { "a standby", F, F, N, N, PG_UP, OTHER, .in_recovery = true },
    { "a standby without a leader", N, F, N, N, PG_UP, NOBODY, .in_recovery = true },
    { "a standby before its promotion", N, F, N, N, PG_UP, SELF, .in_recovery = true },
    { "a standby leader", F, F, N, N, PG_UP, SELF, .in_recovery = true, .standby_cluster = true },
};

START_TEST(test_roles)
{
    static struct view view = { .self = "n1" };
    view.pg.state = members[_i].state;
    view.pg.in_recovery = members[_i].in_recovery;
    view.guard.tree_alive = members[_i].state != PG_DOWN;
    view.policy.standby_cluster = members[_i].standby_cluster;
    view.lease.owns_key = members[_i].leader == SELF;
    view.dcs.leader_exists = members[_i].leader != NOBODY;
    memcpy(view.dcs.leader, members[_i].leader == OTHER ? "n2" : "n1", sizeof("n1"));
    view.dcs.config_mod_revision = !members[_i].no_config;
    view.dcs.initialize = members[_i].uninitialized ? 0 : 7;
    ck_assert_msg(archive_task_role(&view) == members[_i].archive, "%s", members[_i].name);
    ck_assert_msg(password_task_role(&view) == members[_i].passwords, "%s", members[_i].name);
    ck_assert_msg(declared_objects_task_role(&view) == members[_i].declared, "%s",
                  members[_i].name);
    ck_assert_msg(pooler_user_task_role(&view) == members[_i].pooler, "%s", members[_i].name);
}
END_TEST

static const struct {
    const char *name;
    enum archive_slot_action action;
    struct archive_slot_facts facts;
} slots[] = {
    { "nothing to retain", ARCHIVE_SLOT_KEEP, { .in_recovery = true } },
    { "a standby must retain WAL", ARCHIVE_SLOT_CREATE, { .needed = 20, .in_recovery = true } },
    { "a primary creates none", ARCHIVE_SLOT_KEEP, { .needed = 20 } },
    { "no longer needed", ARCHIVE_SLOT_DROP, { .exists = true, .restart_lsn = 10 } },
    { "invalidated", ARCHIVE_SLOT_DROP, { .needed = 20, .exists = true } },
    { "behind on a primary", ARCHIVE_SLOT_ADVANCE, { 20, true, .restart_lsn = 10 } },
    { "behind on a standby", ARCHIVE_SLOT_ADVANCE, { 20, true, 10, true, .replayed = 11 } },
    { "at the replay position", ARCHIVE_SLOT_KEEP, { 20, true, 10, true, .replayed = 10 } },
    { "at the needed WAL", ARCHIVE_SLOT_KEEP, { 20, true, .restart_lsn = 20 } },
};

START_TEST(test_archive_slot)
{
    ck_assert_msg(archive_slot_action(&slots[_i].facts) == slots[_i].action, "%s", slots[_i].name);
}
END_TEST

START_TEST(raft_leadership_stays_with_a_short_ttl)
{
    struct view leader;
    view_of_leader(&leader);
    leader.policy.ttl_ms = 5000;
    ck_assert(raft_transfer_is_allowed(&leader, LEASE_CONFIRMED, false));
    ck_assert(!raft_transfer_is_allowed(&leader, LEASE_CONFIRMED, true));
    ck_assert(!raft_transfer_is_allowed(&leader, LEASE_GONE, false));
    leader.policy.ttl_ms = 4000;
    ck_assert(!raft_transfer_is_allowed(&leader, LEASE_CONFIRMED, false));
}
END_TEST

START_TEST(raft_leadership_moves_only_beside_a_running_primary_with_time_to_spare)
{
    struct view view;
    view_of_leader(&view);
    ck_assert(raft_transfer_is_allowed(&view, LEASE_CONFIRMED, false));
    view.pg.state = PG_STARTING;
    ck_assert(!raft_transfer_is_allowed(&view, LEASE_CONFIRMED, false));
    view_of_leader(&view);
    view.policy.ttl_ms = 4999;
    ck_assert(!raft_transfer_is_allowed(&view, LEASE_CONFIRMED, false));
    view_of_site_leader(&view);
    ck_assert(!raft_transfer_is_allowed(&view, LEASE_CONFIRMED, false));
}
END_TEST

START_TEST(raft_leadership_stays_while_half_of_the_lease_is_gone)
{
    struct view view;
    view_of_leader(&view);
    view.lease.held_until = mono_add(view.now, VIEW_TTL_MS / 2);
    ck_assert(!raft_transfer_is_allowed(&view, LEASE_CONFIRMED, false));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("upkeep");
    TCase *tests = tcase_create("upkeep");
    tcase_add_loop_test(tests, test_roles, 0, sizeof(members) / sizeof(members[0]));
    tcase_add_loop_test(tests, test_archive_slot, 0, sizeof(slots) / sizeof(slots[0]));
    tcase_add_test(tests, raft_leadership_stays_with_a_short_ttl);
    tcase_add_test(tests, raft_leadership_moves_only_beside_a_running_primary_with_time_to_spare);
    tcase_add_test(tests, raft_leadership_stays_while_half_of_the_lease_is_gone);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
