#include "sidecar/core/rejoin/pin_tracker.h"

#include <string.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

enum { TTL_MS = 10000, CYCLES = 7 };

enum server { PRIMARY, STARTING_LEADER, UNOBSERVED, STOPPED, STANDBY, CUT_OFF_STANDBY };
enum successor { CURRENT, LAGGING, NOT_STREAMING, ABSENT };

/* A primary writes one byte in each millisecond, so its position is `at_ms`. */
struct cycle {
    int64_t at_ms; /* 0: the end of the history */
    enum pin_action expected;
    enum server server;
    enum successor successor;
    bool lease_low, needs_space, busy, no_rewind, no_etcd, new_leader, nostream, archive_site;
};

static const struct {
    const char *name;
    struct cycle cycles[CYCLES];
} histories[] = {
    { "a healthy primary removes old pins once",
      { { 1000, PIN_KEEP }, { 2000, PIN_REMOVE }, { 2100, PIN_KEEP }, { 3000, PIN_KEEP } } },
    { "a new sidecar keeps the pins for a successor that lags",
      { { 1000, PIN_KEEP, .successor = LAGGING },
        { 2000, PIN_CREATE, .successor = LAGGING },
        { 3000, PIN_REMOVE } } },
    { "a missed probe keeps the pins for a successor that lags",
      { { 1000, PIN_KEEP },
        { 2000, PIN_CREATE, .successor = LAGGING },
        { 2500, PIN_KEEP, STARTING_LEADER },
        { 3000, PIN_KEEP, .successor = LAGGING },
        { 4000, PIN_CREATE, .successor = LAGGING } } },
    { "a low lease pins once, until it is renewed",
      { { 1000, PIN_CREATE, .lease_low = true },
        { 2000, PIN_KEEP, .lease_low = true },
        { 2100, PIN_REMOVE } } },
    { "a successor without a WAL sender", { { 1000, PIN_CREATE, .successor = ABSENT } } },
    { "a successor that stops streaming is cut off until the next mark",
      { { 1000, PIN_KEEP },
        { 2000, PIN_REMOVE },
        { 2100, PIN_CREATE, .successor = NOT_STREAMING },
        { 2999, PIN_KEEP },
        { 3000, PIN_REMOVE } } },
    { "a successor has a second to reach the mark",
      { { 1000, PIN_KEEP, .successor = LAGGING },
        { 1999, PIN_KEEP, .successor = LAGGING },
        { 2000, PIN_CREATE, .successor = LAGGING } } },
    { "each rise of the risk pins the newer segments",
      { { 1000, PIN_CREATE, .successor = ABSENT },
        { 1100, PIN_CREATE, .lease_low = true },
        { 1200, PIN_KEEP },
        { 1300, PIN_CREATE, .lease_low = true } } },
    { "a full volume gives up the pins for a successor, but not for the lease",
      { { 1000, PIN_CREATE, .successor = ABSENT },
        { 1100, PIN_REMOVE, .successor = ABSENT, .needs_space = true },
        { 1200, PIN_CREATE, .needs_space = true, .lease_low = true } } },
    { "no pins without pg_rewind", { { 1000, PIN_KEEP, .lease_low = true, .no_rewind = true } } },
    { "an action waits for the last one",
      { { 1000, PIN_KEEP, .lease_low = true, .busy = true },
        { 1100, PIN_CREATE, .lease_low = true },
        { 2000, PIN_KEEP, .busy = true },
        { 2100, PIN_REMOVE } } },
    { "a server that does not answer counts as a primary only with the leader key",
      { { 1000, PIN_KEEP, UNOBSERVED, .lease_low = true },
        { 1100, PIN_KEEP, STARTING_LEADER },
        { 1200, PIN_CREATE, STARTING_LEADER, .lease_low = true } } },
    { "a demoted primary keeps its pins until it streams",
      { { 1000, PIN_CREATE, .lease_low = true },
        { 1100, PIN_KEEP, STOPPED, .lease_low = true },
        { 1200, PIN_KEEP, CUT_OFF_STANDBY, .lease_low = true },
        { 1300, PIN_REMOVE, STANDBY, .lease_low = true } } },
    { "a rewind may have left pins",
      { { 1000, PIN_REMOVE, STANDBY },
        { 1100, PIN_KEEP, STANDBY },
        { 1200, PIN_KEEP, STOPPED },
        { 1300, PIN_REMOVE, STANDBY } } },
    { "a standby that is cut off with its primary pins until it is on the new leader's timeline",
      { { 1000, PIN_REMOVE, STANDBY },
        { 2000, PIN_CREATE, STANDBY, .no_etcd = true },
        { 3000, PIN_CREATE, CUT_OFF_STANDBY, .no_etcd = true },
        { 4000, PIN_KEEP, STANDBY, .no_etcd = true },
        { 5000, PIN_KEEP, STANDBY, .new_leader = true },
        { 6000, PIN_REMOVE, STANDBY } } },
    { "a standby pins while the successor does not stream",
      { { 1000, PIN_CREATE, STANDBY, NOT_STREAMING }, { 2000, PIN_REMOVE, STANDBY } } },
    { "a full volume releases a standby's pins",
      { { 1000, PIN_REMOVE, STANDBY },
        { 2000, PIN_CREATE, CUT_OFF_STANDBY },
        { 3000, PIN_REMOVE, CUT_OFF_STANDBY, .needs_space = true },
        { 4000, PIN_KEEP, CUT_OFF_STANDBY, .needs_space = true } } },
    { "a member that is tagged nostream has none",
      { { 1000, PIN_KEEP, STANDBY, .nostream = true, .no_etcd = true },
        { 2000, PIN_REMOVE, CUT_OFF_STANDBY, .nostream = true } } },
    { "nor has the leader of a site that only reads an archive",
      { { 1000, PIN_REMOVE, STANDBY },
        { 2000, PIN_CREATE, CUT_OFF_STANDBY },
        { 3000, PIN_REMOVE, CUT_OFF_STANDBY, .archive_site = true },
        { 4000, PIN_KEEP, CUT_OFF_STANDBY, .archive_site = true, .no_etcd = true } } },
    { "a restart pins again",
      { { 1000, PIN_CREATE, .lease_low = true },
        { 1100, PIN_KEEP, STOPPED, .lease_low = true },
        { 1200, PIN_CREATE, .lease_low = true } } },
    { "a restart forgets the successors",
      { { 1000, PIN_CREATE, .successor = ABSENT },
        { 1100, PIN_KEEP, STOPPED },
        { 1200, PIN_KEEP },
        { 2000, PIN_KEEP, .successor = LAGGING },
        { 3000, PIN_REMOVE } } },
};

static void add_members(const struct cycle *cycle, struct view *view)
{
    struct dcs_view *dcs = &view->dcs;
    view->tags.nostream = cycle->nostream;
    view->policy.standby_cluster = cycle->archive_site;
    dcs->reachable = !cycle->no_etcd;
    dcs->leader_exists = true;
    copy_member_name(view->self, "n3");
    copy_member_name(dcs->leader, cycle->archive_site ? "n3" : "n1");
    view->lease.owns_key &= !view->pg.in_recovery || cycle->archive_site;
    dcs->n_peers = 2;
    dcs->peers[0] = (struct peer){ .has_key = true,
                                   .member = { .name = "n1",
                                               .state = MEMBER_RUNNING,
                                               .role = MEMBER_ROLE_PRIMARY,
                                               .timeline = cycle->new_leader } };
    dcs->peers[1].member =
        (struct member){ .name = "n2", .streaming = cycle->successor == CURRENT };
}

static void make_view(const struct cycle *cycle, struct view *view)
{
    bool starting = cycle->server == STARTING_LEADER || cycle->server == UNOBSERVED;
    memset(view, 0, sizeof(*view));
    view->now = (struct mono){ cycle->at_ms };
    view->policy.ttl_ms = TTL_MS;
    view->policy.use_rewind = !cycle->no_rewind;
    view->lease =
        (struct lease){ .id = 1,
                        .ttl_ms = TTL_MS,
                        .owns_key = cycle->server != UNOBSERVED,
                        .held_once = true,
                        .held_until = mono_add(view->now, TTL_MS / 2 + !cycle->lease_low) };
    view->guard.tree_alive = cycle->server != STOPPED;
    view->pg.state = cycle->server == STOPPED ? PG_DOWN : starting ? PG_STARTING : PG_UP;
    view->pg.in_recovery = cycle->server == STANDBY || cycle->server == CUT_OFF_STANDBY;
    view->pg.standby.streaming = cycle->server == STANDBY;
    view->pg.position = (lsn_t)cycle->at_ms;
    names_add(&view->dcs.sync.standbys, "n2");
    view->pg.n_walsenders = cycle->successor != ABSENT;
    view->pg.walsenders[0] =
        (struct walsender){ .name = "n2",
                            .streaming = cycle->successor != NOT_STREAMING,
                            .flush = cycle->successor == LAGGING ? 1 : view->pg.position };
    add_members(cycle, view);
}

START_TEST(test_actions)
{
    static struct view view;
    struct pin_tracker tracker = { .pinned_for = WAL_RISK_NONE };
    for (const struct cycle *cycle = histories[_i].cycles; cycle->at_ms != 0; cycle++) {
        make_view(cycle, &view);
        enum pin_action action =
            pin_tracker_update(&tracker, &view, view.now, cycle->needs_space, cycle->busy);
        ck_assert_msg(action == cycle->expected, "%s: action %d at %d ms", histories[_i].name,
                      (int)action, (int)cycle->at_ms);
    }
}
END_TEST

static enum pin_action first_action(const struct view *of, bool needs_space)
{
    struct pin_tracker fresh = { .streamed = false };
    return pin_tracker_update(&fresh, of, of->now, needs_space, false);
}

START_TEST(a_pin_goes_when_the_member_follows_its_source)
{
    struct view view;
    view_of_site_leader(&view);
    ck_assert_int_eq(first_action(&view, false), PIN_REMOVE);
    view.pg.standby.streaming = false;
    ck_assert_int_eq(first_action(&view, false), PIN_KEEP);
    view_of_standby(&view);
    view.pg.standby.streaming = false;
    ck_assert_int_eq(first_action(&view, false), PIN_KEEP);
    view.tags.nostream = true;
    ck_assert_int_eq(first_action(&view, false), PIN_REMOVE);
}
END_TEST

START_TEST(a_held_server_keeps_its_pin_on_a_full_disk)
{
    struct view view;
    view_of_standby(&view);
    view.pg.standby.streaming = false;
    ck_assert_int_eq(first_action(&view, true), PIN_REMOVE);
    view.pg.held = true;
    ck_assert_int_eq(first_action(&view, true), PIN_KEEP);
}
END_TEST

START_TEST(a_pin_stays_without_a_running_leader_or_server)
{
    struct view view;
    view_of_standby(&view);
    view.dcs.peers[0].member.state = MEMBER_STOPPED;
    ck_assert_int_eq(first_action(&view, false), PIN_KEEP);
    view_of_standby(&view);
    view.pg.state = PG_STARTING;
    ck_assert_int_eq(first_action(&view, false), PIN_KEEP);
    view_of_leader(&view);
    view.guard.exiting = true;
    ck_assert_int_eq(first_action(&view, false), PIN_KEEP);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pin_tracker");
    TCase *tests = tcase_create("pin_tracker");
    tcase_add_loop_test(tests, test_actions, 0, sizeof(histories) / sizeof(histories[0]));
    tcase_add_test(tests, a_pin_goes_when_the_member_follows_its_source);
    tcase_add_test(tests, a_held_server_keeps_its_pin_on_a_full_disk);
    tcase_add_test(tests, a_pin_stays_without_a_running_leader_or_server);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
