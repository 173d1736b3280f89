/* The tags replicatefrom and nostream. */
#include "sidecar/core/rejoin/cascade.h"

#include <check.h>

#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/sync/sync.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct member *add_relay(struct view *view, const char *name)
{
    struct member *relay = &view_add_peer(view, name)->member;
    relay->streaming = true;
    return relay;
}

/* b leads, and a streams from c, which is returned. */
static struct member *cascading(struct view *view)
{
    view_of_standby(view);
    view->dcs.sync.standbys = view_names("c", NULL);
    copy_member_name(view->tags.replicatefrom, "c");
    copy_member_name(view->pg.standby.upstream, "c");
    return add_relay(view, "c");
}

static void pass(struct view *view, int64_t ms)
{
    view->now = mono_add(view->now, ms);
    cascade_update_memory(view);
}

START_TEST(follows_its_tag)
{
    struct view view;
    cascading(&view);
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "streaming from c");
    ck_assert_str_eq(cascade_upstream(&view, "b"), "");
    ck_assert_str_eq(cascade_upstream(&view, "c"), "b");
    ck_assert_str_eq(cascade_upstream(&view, "absent"), "b");
    copy_member_name(view.pg.standby.upstream, "b");
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:c");
    view.pg.state = PG_STARTING;
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:c");
    view.dcs.leader_exists = false;
    ck_assert_str_eq(cascade_upstream(&view, "a"), "");
    cascade_update_memory(&view);
    ck_assert_str_eq(cascade_own_upstream(&view), "");
}
END_TEST

START_TEST(falls_back_at_once)
{
    struct view view;
    struct member *relay = cascading(&view);
    pass(&view, 0);
    switch (_i) {
    case 0:
        view_edit_peer(&view, "c")->has_key = false;
        break;
    case 1:
        relay->state = MEMBER_STOPPED;
        break;
    case 2:
        relay->role = MEMBER_ROLE_PRIMARY;
        break;
    case 3:
        copy_member_name(relay->tags.replicatefrom, "a");
        break;
    case 4:
        copy_member_name(view.tags.replicatefrom, "a");
        break;
    default: /* a leader that is not promoted yet */
        copy_member_name(view.tags.replicatefrom, "b");
        view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA;
    }
    pass(&view, 1);
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:b");
}
END_TEST

START_TEST(only_members_of_a_cycle_fall_back)
{
    struct view view;
    struct member *relay = cascading(&view);
    struct member *other = add_relay(&view, "d");
    copy_member_name(relay->tags.replicatefrom, "d");
    copy_member_name(other->tags.replicatefrom, "c");
    ck_assert_str_eq(cascade_upstream(&view, "a"), "c");
    ck_assert_str_eq(cascade_upstream(&view, "c"), "b");
    ck_assert_str_eq(cascade_upstream(&view, "d"), "b");
    /* The tags of the leader and of a nostream member close no cycle. */
    other->tags.nostream = true;
    ck_assert_str_eq(cascade_upstream(&view, "c"), "d");
    copy_member_name(relay->tags.replicatefrom, "b");
    copy_member_name(view_edit_peer(&view, "b")->member.tags.replicatefrom, "a");
    ck_assert_str_eq(cascade_upstream(&view, "a"), "c");
}
END_TEST

START_TEST(is_an_upstream_itself)
{
    struct view view;
    view_of_standby(&view);
    copy_member_name(add_relay(&view, "c")->tags.replicatefrom, "a");
    ck_assert_str_eq(cascade_upstream(&view, "c"), "a");
    view.pg.state = PG_STOPPING;
    ck_assert_str_eq(cascade_upstream(&view, "c"), "b");
}
END_TEST

START_TEST(gives_a_stale_upstream_time)
{
    struct view view;
    struct member *relay = cascading(&view);
    pass(&view, 0);
    if (_i == 0)
        relay->timeline = 2;
    else
        relay->streaming = false;
    pass(&view, 4999);
    DECIDES(&view, "idle", ACT_WAIT);
    pass(&view, 1);
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:b");
    view_edit_peer(&view, "b")->member.state = MEMBER_STARTING;
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

/* Neither a rewind nor a clone, although the configuration allows both. */
START_TEST(asks_the_leader_when_refused)
{
    struct view view;
    cascading(&view);
    view.policy.auto_reclone = true;
    view_edit_peer(&view, "b")->member.timeline = view_edit_peer(&view, "c")->member.timeline = 2;
    view.pg.standby.follow_stuck = true;
    view.pg.standby.wal_missing = _i == 1;
    pass(&view, 0);
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:b");
    copy_member_name(view.pg.standby.upstream, "b");
    view.pg.standby.wal_missing = false;
    pass(&view, 59999);
    view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    DECIDES(&view, "rewind-running", ACT_REWIND);
    view.pg.standby.follow_stuck = view.pg.standby.starved = false;
    DECIDES(&view, "idle", ACT_WAIT);
    pass(&view, 1);
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:c");
}
END_TEST

START_TEST(waits_for_an_archive_only_upstream)
{
    struct view view;
    struct member *relay = cascading(&view);
    relay->streaming = false;
    relay->tags.nostream = view.pg.standby.follow_stuck = true;
    pass(&view, 0);
    DECIDES(&view, "idle", ACT_WAIT);
}
END_TEST

START_TEST(nostream_follows_nobody)
{
    struct view view;
    view_of_standby(&view);
    view.tags.nostream = true;
    DECIDES(&view, "idle", ACT_WAIT); /* S5: /sync still names it */
    view.dcs.sync.standbys.n = 0;
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo");
    view.pg.standby.upstream[0] = '\0';
    struct decision decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "no restore_command");
    view.pg.standby.archive = true;
    view.pg.standby.restore_stalled_ms = 60000;
    decision = DECIDES(&view, "idle", ACT_WAIT);
    SAYS(decision, "from the archive");
    view_of_stopped(&view);
    view.tags.nostream = true;
    PLANS(&view, ACT_START_STANDBY, "start standby");
}
END_TEST

START_TEST(clones_from_a_tagged_upstream)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    copy_member_name(view.tags.replicatefrom, "d");
    struct member *ahead = add_relay(&view, "c"), *relay = add_relay(&view, "d");
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:d");
    ahead->receive_lsn++;
    ahead->tags.clonefrom = relay->tags.clonefrom = true;
    PLANS(&view, ACT_CLONE, "write data id, base backup:d, start standby:d");
}
END_TEST

START_TEST(is_never_synchronous)
{
    struct view view;
    char why[LIMIT_REASON];
    view_of_leader(&view);
    struct member *relay = add_relay(&view, "c");
    struct tags *tags = &view_edit_peer(&view, "b")->member.tags;
    if (_i == 0)
        tags->nostream = true;
    else
        copy_member_name(tags->replicatefrom, "c");
    ck_assert_uint_eq(sync_standbys_to_keep(&view, why).n, 0);
    view.dcs.sync.standbys.n = 0;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, 0);
    relay->state = MEMBER_STOPPED;
    ck_assert_uint_eq(sync_set_with_new_standbys(&view).n, _i == 0 ? 0 : 1);
}
END_TEST

static void asynchronous_leader(struct view *view)
{
    view_of_leader(view);
    view->policy.sync_on = false;
    view->dcs.sync = (struct sync_state){ .exists = false };
    view->pg.primary.sync_names = view->pg.sync_names_disk = SYNC_NAMES_EMPTY;
    view_edit_peer(view, "b")->member.streaming = true;
    copy_member_name(add_relay(view, "c")->tags.replicatefrom, "b");
}

START_TEST(switchover_waits_for_a_direct_connection)
{
    struct view view;
    asynchronous_leader(&view);
    view_ask_failover(&view, "a", "b");
    ck_assert(!cascade_streams_from_leader(&view, "c"));
    view_ask_failover(&view, "a", "c");
    ck_assert(cascade_streams_from_leader(&view, "c"));
    DECIDES(&view, "idle", ACT_WAIT);
    view.dcs.failover.age_ms = 8000;
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    view_add_walsender(&view, "c");
    DECIDES(&view, "switchover", ACT_HANDOVER);
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.streaming = true;
    copy_member_name(add_relay(&view, "c")->tags.replicatefrom, "b");
    view_ask_failover(&view, "a", "c");
    ck_assert(!cascade_streams_from_leader(&view, "c"));
    DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
}
END_TEST

START_TEST(direct_standbys_succeed_first)
{
    struct view view;
    asynchronous_leader(&view);
    view_edit_peer(&view, "c")->member.receive_lsn++;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "b");
    view_edit_peer(&view, "b")->member.tags.nostream = true;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "c");
    add_relay(&view, "d");
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "d");
    struct member *preferred = add_relay(&view, "e");
    preferred->receive_lsn--;
    preferred->tags.failover_priority = 2;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "e");
    preferred->streaming = false;
    ck_assert_str_eq(view_ready_successor(&view)->member.name, "d");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/cascade");
    TCase *tests = tcase_create("cascade");
    tcase_add_test(tests, follows_its_tag);
    tcase_add_loop_test(tests, falls_back_at_once, 0, 6);
    tcase_add_test(tests, only_members_of_a_cycle_fall_back);
    tcase_add_test(tests, is_an_upstream_itself);
    tcase_add_loop_test(tests, gives_a_stale_upstream_time, 0, 2);
    tcase_add_loop_test(tests, asks_the_leader_when_refused, 0, 2);
    tcase_add_test(tests, waits_for_an_archive_only_upstream);
    tcase_add_test(tests, nostream_follows_nobody);
    tcase_add_test(tests, clones_from_a_tagged_upstream);
    tcase_add_loop_test(tests, is_never_synchronous, 0, 2);
    tcase_add_test(tests, switchover_waits_for_a_direct_connection);
    tcase_add_test(tests, direct_standbys_succeed_first);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
