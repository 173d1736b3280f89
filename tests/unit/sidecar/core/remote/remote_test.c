/* Standby clusters. */
#include "sidecar/core/remote/remote.h"

#include <check.h>

#include "sidecar/core/lease/keeper.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/preempt.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/rules/rules.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

#define START_REMOTE "start standby:" REMOTE_NAME
#define RECLONE(how)                                                                               \
    "archive pending WAL:" REMOTE_NAME ", write data id, " how ", base backup:" REMOTE_NAME        \
    ", " START_REMOTE

static const struct timeline forked = { .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } } };

static void set_standby_cluster(struct view *view)
{
    view->policy.standby_cluster = view->policy.remote_streams = true;
}

static void forget_sync(struct view *view)
{
    view->dcs.sync = (struct sync_state){ .exists = false };
    view->dcs.confirmed_exists = false;
}

static void standby_leader(struct view *view)
{
    view_of_leader(view);
    set_standby_cluster(view);
    forget_sync(view);
    view->pg.in_recovery = view->pg.standby.streaming = true;
    view->guard.has_deadline = false;
    copy_member_name(view->pg.standby.upstream, REMOTE_NAME);
}

static void stuck(struct view *view)
{
    standby_leader(view);
    view->pg.standby.streaming = false;
    view->pg.standby.follow_stuck = true;
}

static void diverged(struct view *view)
{
    stuck(view);
    view->remote = (struct remote_view){ 42, forked };
}

static void leaderless(struct view *view)
{
    view_of_leaderless(view);
    set_standby_cluster(view);
    forget_sync(view);
    view_edit_peer(view, "b")->has_key = false;
}

static void stranded(struct view *view)
{
    leaderless(view);
    view->guard.tree_alive = false;
    view->pg.state = PG_DOWN;
}

static void waits(const struct view *view, const char *words, bool needs_reinit)
{
    struct decision decision = DECIDES(view, "standby-leader", ACT_WAIT);
    SAYS(decision, words);
    ck_assert(decision.needs_reinit == needs_reinit);
}

START_TEST(demotion_stops_cleanly_and_keeps_the_key)
{
    struct view view;
    view_of_leader(&view);
    set_standby_cluster(&view);
    PLANS(&view, ACT_DEMOTE_CLUSTER, "checkpoint?, fast stop?, kill");
    view.policy.pause = true;
    DECIDES(&view, "idle", ACT_WAIT);
    view.policy.pause = false;
    view.pg.state = PG_STOPPING;
    DECIDES(&view, "stopping", ACT_WAIT);
    view.pg.state_since = mono_add(view.now, -REMOTE_DEMOTION_MS - 1);
    DECIDES(&view, "stopping", ACT_FENCE);
    view.lease.owns_key = false;
    ck_assert(!cluster_demotion_in_progress(&view));
    ck_assert(action_interrupts(ACT_DEMOTE_CLUSTER, ACT_DEMOTE));
    ck_assert(!action_interrupts(ACT_DEMOTE_CLUSTER, ACT_RELEASE));
}
END_TEST

START_TEST(a_demoted_primary_starts_as_standby)
{
    struct view view;
    view_of_lost_postmaster(&view);
    set_standby_cluster(&view);
    view.pg.state_since = view.now;
    PLANS(&view, ACT_START_STANDBY, START_REMOTE);
    view.pg.down.clean_stop = true;
    PLANS(&view, ACT_START_STANDBY,
          "finish last WAL segment?, archive pending WAL:" REMOTE_NAME
          "?, delete /sync, " START_REMOTE);
    view.dcs.n_peers = 0;
    view.pg.down.was_primary = false;
    view.pg.in_recovery = true;
    PLANS(&view, ACT_START_STANDBY, START_REMOTE);
    /* The demotion is taken back after the last segment went to the archive. */
    view.policy.standby_cluster = false;
    view.pg.down.was_primary = true;
    PLANS(&view, ACT_START_STANDBY, "start standby");
}
END_TEST

START_TEST(the_winner_is_not_promoted)
{
    struct view view;
    view_of_leaderless(&view);
    set_standby_cluster(&view);
    PLANS(&view, ACT_ACQUIRE, "acquire key, drop confirmed, delete /sync");
    leaderless(&view);
    PLANS(&view, ACT_ACQUIRE, "acquire key");
    standby_leader(&view);
    copy_member_name(view.pg.standby.upstream, "b");
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:" REMOTE_NAME);
}
END_TEST

START_TEST(promotion_needs_a_deadline)
{
    struct view view;
    standby_leader(&view);
    ck_assert(standby_cluster_needs_no_deadline(&view));
    view.guard.fencing_suspended = true;
    ck_assert(!standby_cluster_needs_no_deadline(&view));
    view.guard.fencing_suspended = view.guard.connected = false;
    ck_assert(!standby_leader_is_unfenced(&view));
    view.guard.connected = true;
    view.pg.in_recovery = false;
    ck_assert(!standby_cluster_needs_no_deadline(&view));
    standby_leader(&view);
    view.policy.standby_cluster = false;
    ck_assert(!standby_cluster_needs_no_deadline(&view));
    PLANS(&view, ACT_PROMOTE,
          "guard deadline, end blocking sessions?, write /sync {}, pg_promote, await primary, "
          "write history?");
}
END_TEST

START_TEST(the_guard_gets_no_deadline_until_then)
{
    struct view view;
    struct keeper keeper;
    standby_leader(&view);
    keeper_init(&keeper, &(struct keeper_policy){ .ttl_ms = VIEW_TTL_MS }, view.now);
    keeper.lease = view.lease;
    keeper_set_standby_leader(&keeper, true);
    keeper_resend_deadline(&keeper, view.now);
    ck_assert(!keeper_take_effects(&keeper).send_deadline);
    keeper_set_standby_leader(&keeper, false);
    keeper_resend_deadline(&keeper, view.now);
    ck_assert(keeper_take_effects(&keeper).send_deadline);
}
END_TEST

START_TEST(gives_up_the_key_without_a_stop)
{
    struct view view;
    standby_leader(&view);
    view_ask_failover(&view, "a", "b");
    PLANS(&view, ACT_HANDOVER, "release key:b");
    view.guard.has_deadline = true;
    PLANS(&view, ACT_HANDOVER, "fast stop?, kill, release key:b");
    view.dcs.failover.mod_revision = 1;
    PLANS(&view, ACT_CLEAR_FAILOVER, "clear failover");
    standby_leader(&view);
    view.lease.held_until = view.now;
    PLANS(&view, ACT_RELEASE, "release key");
    view.dcs.leader_exists = false;
    PLANS(&view, ACT_ABANDON, "revoke lease");
    view.pg.state = PG_STARTING;
    PLANS(&view, ACT_ABANDON, "kill, revoke lease");
    view_of_leader(&view); /* a primary that is stopped before its demotion */
    set_standby_cluster(&view);
    view.dcs.n_peers = 0;
    view.guard.stop_requested = true;
    PLANS(&view, ACT_HANDOVER, "checkpoint?, fast stop?, kill, release key");
    view.guard.stop_requested = false;
    view.pg.slots_differ = true;
    struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_POST_PROMOTION });
    ck_assert_uint_eq(plan.n, 1);
}
END_TEST

START_TEST(upkeep)
{
    struct view view;
    standby_leader(&view);
    view.tags.nofailover = true;
    waits(&view, "streaming from the remote", false);
    view.dcs.sync.exists = true;
    DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
    view.tags.nofailover = false;
    PLANS(&view, ACT_POST_PROMOTION, "delete /sync");
    standby_leader(&view);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    PLANS(&view, ACT_POST_PROMOTION, "drop confirmed");
    standby_leader(&view);
    view.dcs.config_mod_revision = 0;
    PLANS(&view, ACT_POST_PROMOTION, "write config");
    standby_leader(&view);
    view.pg.slots_differ = true;
    PLANS(&view, ACT_POST_PROMOTION, "member slots");
    standby_leader(&view);
    view.pg.timeline = forked;
    PLANS(&view, ACT_POST_PROMOTION, "write history");
    view.dcs.history_end.tli = 1;
    PLANS(&view, ACT_POST_PROMOTION, "write history");
    view.dcs.history_end = forked.entries[0];
    waits(&view, "streaming from the remote", false);
    view.pg.timeline = (struct timeline){ .tli = 1 };
    PLANS(&view, ACT_POST_PROMOTION, "write history");
    view.requests.restart = true;
    PLANS(&view, ACT_RESTART, "fast stop?, kill, " START_REMOTE);
}
END_TEST

START_TEST(says_why_it_does_not_stream)
{
    struct view view;
    stuck(&view);
    waits(&view, "not streaming", false);
    view.pg.standby.restore_stalled_ms = VIEW_TTL_MS / 2; /* too long only for a promotion */
    view.remote = (struct remote_view){ 42, view.pg.timeline };
    waits(&view, "not streaming", false);
    view.remote = (struct remote_view){ 43, forked };
    waits(&view, "another cluster", false);
    diverged(&view);
    view.pg.timeline.tli = 0;
    waits(&view, "not streaming", false);
    diverged(&view);
    copy_member_name(view.pg.standby.upstream, "b");
    view.pg.standby.wal_missing = true;
    DECIDES(&view, "follow-remote", ACT_FOLLOW);
    stuck(&view);
    view.policy.remote_streams = false;
    waits(&view, "recovering from the archive", false);
}
END_TEST

START_TEST(rewinds_against_the_remote)
{
    struct view view;
    diverged(&view);
    PLANS(&view, ACT_REWIND,
          "reach the leader:" REMOTE_NAME ", kill, archive pending WAL:" REMOTE_NAME
          ", write data id, crash recovery:" REMOTE_NAME ", pg_rewind:" REMOTE_NAME
          ", " START_REMOTE);
    view.policy.pause = true;
    waits(&view, "diverged", true);
    view.policy.pause = view.policy.use_rewind = false;
    waits(&view, "diverged", true);
    view.policy.clone_on_divergence = true;
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.memory.clones = 2;
    waits(&view, "reinit a --from-leader", true);
    diverged(&view);
    view.memory.rewind_failed = true;
    waits(&view, "reinit a", true);
    view.policy.auto_reclone = true;
    ck_assert(DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.policy.clone_on_rewind_failure = true;
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.dcs.same_cluster = false; /* S6 */
    waits(&view, "diverged", true);
    diverged(&view);
    view.dcs.sync.exists = true;
    copy_member_name(view.dcs.sync.leader, "a");
    PLANS(&view, ACT_POST_PROMOTION, "delete /sync");

    struct step reach = { .kind = STEP_REACH_LEADER, .name = REMOTE_NAME };
    ck_assert_int_eq(step_check_condition(&view, &reach, &(struct plan_memory){ 0 }), AWAIT_YES);
    copy_member_name(view.dcs.leader, "b");
    ck_assert_int_eq(step_check_condition(&view, &reach, &(struct plan_memory){ 0 }), AWAIT_FAILED);
    ck_assert(!remote_history_is_needed(&view));
}
END_TEST

START_TEST(clones_when_wal_is_gone_or_on_request)
{
    struct view view;
    stuck(&view);
    view.pg.standby.replay_wait = REPLAY_DELAYED;
    waits(&view, "recovery_min_apply_delay", false);
    stuck(&view);
    view.pg.standby.wal_missing = true;
    waits(&view, "no longer has the WAL", true);
    view.policy.clone_on_rewind_failure = true;
    PLANS(&view, ACT_RECLONE,
          "reach the leader:" REMOTE_NAME ", fast stop?, kill, " RECLONE(
              "reach the leader:" REMOTE_NAME ", remove data:" REMOTE_NAME));
    view.policy.clone_on_divergence = view.policy.auto_reclone = view.pg.standby.archive = true;
    ck_assert(DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.pg.standby.archive = false;
    view.memory.clone_unproven = true;
    waits(&view, "no longer has the WAL", true);
    view.requests.reinit = view.requests.from_remote = true;
    view.policy.remote_streams = false;
    waits(&view, "no longer has the WAL", true);
    view.policy.remote_restores = view.pg.no_space = true;
    PLANS(&view, ACT_RECLONE, "fast stop?, kill, " RECLONE("remove data:" REMOTE_NAME));
}
END_TEST

START_TEST(without_a_leader)
{
    struct view view;
    leaderless(&view);
    view.dcs.optime = VIEW_LSN + (2 << 20);
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:" REMOTE_NAME);
    view.pg.state = PG_STARTING;
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:" REMOTE_NAME);
    view.pg.state_since = view.now;
    DECIDES(&view, "starting", ACT_WAIT);
    stranded(&view);
    PLANS(&view, ACT_START_STANDBY, START_REMOTE);
    view.pg.start_failures = 1;
    view.remote = (struct remote_view){ 42, forked };
    view.pg.position = forked.entries[0].switch_at;
    PLANS(&view, ACT_READ_WAL, "find end of WAL:" REMOTE_NAME);
    view.pg.down.fork_checked = true;
    PLANS(&view, ACT_START_STANDBY, START_REMOTE);
    view.pg.down.was_primary = true; /* its last record lies past the fork */
    DECIDES(&view, "follow-remote", ACT_REWIND);
    stranded(&view);
    view.pg.down.rewinding = view.policy.auto_reclone = true;
    ck_assert(DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
}
END_TEST

START_TEST(the_last_copy_is_replaced_from_the_remote)
{
    struct view view;
    stranded(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    PLANS(&view, ACT_CLONE, "write data id, base backup:" REMOTE_NAME ", " START_REMOTE);
    struct peer *peer = view_edit_peer(&view, "b");
    peer->has_key = true;
    DECIDES(&view, "empty-waits", ACT_WAIT);
    peer->member.role = MEMBER_ROLE_UNINITIALIZED;
    DECIDES(&view, "follow-remote", ACT_CLONE);
    view.policy.pause = true;
    DECIDES(&view, "pause", ACT_WAIT);
    view.policy.pause = false;
    view.dcs.sync = (struct sync_state){ .exists = true, .leader = "b" };
    DECIDES(&view, "empty-waits", ACT_WAIT);
    view_of_lost_postmaster(&view);
    set_standby_cluster(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    struct decision decision = decide(&view);
    ck_assert_int_eq(decision.action, ACT_RELEASE);
    ck_assert(!rule_follow_remote(&view, &decision)); /* no clone while the key exists */
}
END_TEST

START_TEST(bootstrap_writes_config_before_anybody_can_race)
{
    struct view view;
    view_of_nothing(&view);
    set_standby_cluster(&view);
    ck_assert(!initializes_standby_cluster(&view));
    PLANS(&view, ACT_BOOTSTRAP, "create initialize, base backup:" REMOTE_NAME);
    view.dcs.config_mod_revision = 3;
    PLANS(&view, ACT_BOOTSTRAP, "create initialize, base backup:" REMOTE_NAME);
    view.pg.dir = DATA_DIR_VALID;
    view.pg.system_id = 42;
    ck_assert(!initializes_standby_cluster(&view));
    PLANS(&view, ACT_CLAIM, "write config, write initialize");
    view.pg.down.was_primary = true;
    PLANS(&view, ACT_CLAIM, "write config, claim the cluster");
    view.dcs.config_mod_revision = 0;
    ck_assert(initializes_standby_cluster(&view));
    view.pg.state = PG_UP;
    ck_assert(!initializes_standby_cluster(&view));
    view.dcs.reachable = false;
    ck_assert(!initializes_standby_cluster(&view));
    view.dcs.initialize = 42; /* an interrupted initdb is finished as it was begun */
    struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_BOOTSTRAP });
    ck_assert_int_eq(plan.steps[0].kind, STEP_INSTALL_NEW_CLUSTER);
}
END_TEST

START_TEST(members_follow_the_standby_leader)
{
    struct view view;
    view_of_standby(&view);
    set_standby_cluster(&view);
    forget_sync(&view);
    struct member *leader = &view_edit_peer(&view, "b")->member;
    leader->role = MEMBER_ROLE_STANDBY_LEADER;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.timeline = forked;
    leader->xlog_location = forked.entries[0].switch_at;
    DECIDES(&view, "idle", ACT_WAIT);
    leader->xlog_location++;
    DECIDES(&view, "rewind-running", ACT_FOLLOW); /* the leader may be the diverged one */
    view.pg.standby.upstream[0] = '\0';
    leader->streaming = true;
    ck_assert(DECIDES(&view, "rewind-running", ACT_WAIT).disputes);
    view.remote = (struct remote_view){ 42, forked };
    DECIDES(&view, "rewind-running", ACT_WAIT);
    view.remote = (struct remote_view){ 43, { .tli = 1 } };
    DECIDES(&view, "rewind-running", ACT_WAIT);
    view.remote.system_id = 42;
    ck_assert_str_eq(DECIDES(&view, "rewind-running", ACT_REWIND).peer, "b");
    view.guard.tree_alive = false;
    view.pg = (struct pg_view){ .dir = DATA_DIR_EMPTY };
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
}
END_TEST

START_TEST(wal_that_the_control_file_has_not_reached_is_kept_too)
{
    struct view view;
    view_of_standby(&view);
    set_standby_cluster(&view);
    forget_sync(&view);
    struct member *leader = &view_edit_peer(&view, "b")->member;
    leader->role = MEMBER_ROLE_STANDBY_LEADER;
    leader->timeline = view.pg.timeline.tli + 1;
    view.pg.later_wal = leader->timeline + (uint32_t)_i;
    view.pg.down.ends_by = VIEW_LSN;
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(repair_decide(&view, &decision, HISTORY_UNKNOWN));
    ck_assert_int_eq(decision.action, _i == 0 ? ACT_REWIND : ACT_WAIT);
}
END_TEST

START_TEST(a_standby_leaders_later_timeline_needs_the_remote_too)
{
    struct view view;
    view_of_standby(&view);
    set_standby_cluster(&view);
    forget_sync(&view);
    struct peer *leader = view_edit_peer(&view, "b");
    leader->member.role = MEMBER_ROLE_STANDBY_LEADER;
    leader->member.timeline = forked.tli;
    leader->timeline = forked;
    view.pg.standby.upstream[0] = '\0';
    ck_assert(!DECIDES(&view, "rewind-running", ACT_WAIT).needs_reinit);
    view.memory.disputes_since = mono_add(view.now, -view.policy.ttl_ms);
    ck_assert(DECIDES(&view, "rewind-running", ACT_WAIT).needs_reinit);
    ck_assert(remote_must_confirm_leader(&view));
    view.remote = (struct remote_view){ 42, forked };
    view.remote.timeline.entries[0].switch_at = VIEW_LSN;
    DECIDES(&view, "rewind-running", ACT_WAIT);
    view.remote.timeline = forked;
    DECIDES(&view, "rewind-running", ACT_REWIND);
    view.policy.remote_streams = false;
    DECIDES(&view, "rewind-running", ACT_WAIT);
}
END_TEST

static struct effects observe(struct machine *machine)
{
    const struct machine_event event = { MACHINE_OBSERVED, .observed.dcs.cluster_id = 1 };
    return machine_step(machine, &event);
}

START_TEST(the_machine_keeps_orders_and_forgets_rewinds)
{
    static struct machine machine;
    struct view view;
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    standby_leader(&view);
    observe(&machine);
    (void)machine_step(&machine, &(struct machine_event){ .kind = MACHINE_REINIT });
    view.memory.rewind_failed = true;
    observe(&machine);
    ck_assert(view.requests.reinit && !view.memory.rewind_failed);
}
END_TEST

/* I2: the member may have the last copy. */
START_TEST(a_reinit_under_a_leader_does_not_copy_the_remote)
{
    static struct machine machine;
    struct view view;
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    view_of_standby(&view);
    set_standby_cluster(&view);
    (void)machine_step(&machine, &(struct machine_event){ .kind = MACHINE_REINIT });
    const struct admin_requests requests = view.requests;
    stranded(&view);
    view.requests = requests;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    standby_leader(&view);
    view.requests = requests;
    observe(&machine);
    ck_assert(!view.requests.reinit);
}
END_TEST

START_TEST(a_reinit_from_the_remote_ends_with_its_source)
{
    struct view view;
    standby_leader(&view);
    view.requests.reinit = view.requests.from_remote = true;
    ck_assert(remote_reinit_is_due(&view));
    view.policy.promoting = _i == 0;
    view.policy.standby_cluster = _i != 1;
    view.policy.remote_streams = _i < 2;
    view.policy.remote_restores = view.requests.from_leader = _i == 3;
    ck_assert(!remote_reinit_is_due(&view));
}
END_TEST

static void begin_reinit(struct machine *machine, struct view *view, enum step_kind kind)
{
    machine_init(machine, view, (struct mono){ 1 }, 0);
    standby_leader(view);
    (void)machine_step(machine, &(struct machine_event){ .kind = MACHINE_REINIT });
    machine->run.plan = (struct plan){ ACT_RECLONE, 1, { { .kind = kind, .name = REMOTE_NAME } } };
    (void)machine_step(machine, &(struct machine_event){ .kind = MACHINE_ACT });
}

static struct effects end_operation(struct machine *machine, enum err_code code)
{
    (void)machine_step(machine,
                       &(struct machine_event){ MACHINE_OPERATION_ENDED, .operation = { code } });
    return machine_step(machine, &(struct machine_event){ .kind = MACHINE_ACT });
}

START_TEST(a_reinit_does_not_wait_for_the_remote)
{
    static struct machine machine;
    struct view view;
    begin_reinit(&machine, &view, STEP_REACH_LEADER);
    ck_assert(end_operation(&machine, ERR_UNREACHABLE).reinit_canceled);
    ck_assert(!view.requests.reinit);
    ck_assert_ptr_nonnull(strstr(view.requests.reinit_canceled, "remote primary failed"));
    (void)machine_step(&machine, &(struct machine_event){ .kind = MACHINE_REINIT });
    ck_assert_str_eq(view.requests.reinit_canceled, "");

    begin_reinit(&machine, &view, STEP_BASE_BACKUP);
    ck_assert(!end_operation(&machine, ERR_UNREACHABLE).reinit_canceled);

    for (int i = 0; i < 3; i++) {
        begin_reinit(&machine, &view, STEP_REACH_LEADER);
        if (i == 0)
            copy_member_name(machine.run.plan.steps[0].name, "b");
        else
            view.pg.dir = i == 1 ? DATA_DIR_EMPTY : DATA_DIR_UNKNOWN;
        ck_assert(end_operation(&machine, ERR_UNREACHABLE).reinit_canceled == (i > 0));
    }

    begin_reinit(&machine, &view, STEP_REACH_LEADER);
    view.policy.promoting = true;
    (void)end_operation(&machine, ERR_UNREACHABLE);
    observe(&machine);
    ck_assert_str_eq(view.requests.reinit_canceled,
                     "standby_cluster no longer has a source to copy");

    /* Another member has become the leader, and is copied instead. */
    begin_reinit(&machine, &view, STEP_REACH_LEADER);
    view.lease.owns_key = false;
    copy_member_name(view.dcs.leader, "b");
    ck_assert(!end_operation(&machine, ERR_UNREACHABLE).reinit_canceled);
    view.policy.promoting = true;
    observe(&machine);
    ck_assert(view.requests.reinit);
}
END_TEST

/* I2: a promotion needs the data, and without a source nothing could replace it. */
START_TEST(data_is_not_given_up_for_a_former_source)
{
    enum { UNCHANGED, PROMOTING, PROMOTED, NO_HOST, METHOD_ONLY, FROM_LEADER, UNKNOWN_METHOD };
    static const enum step_kind kinds[] = { STEP_REMOVE_DATA, STEP_SET_ASIDE, STEP_REWIND,
                                            STEP_ARCHIVE_WAL };
    static struct machine machine;
    struct view view;
    enum step_kind next = kinds[_i % 4];
    int change = _i / 4;
    begin_reinit(&machine, &view, STEP_RECOVER);
    machine.run.plan.steps[0].optional = true;
    machine.run.plan.steps[machine.run.plan.n++] =
        (struct step){ .kind = next, .name = REMOTE_NAME };
    view.policy.promoting = change == PROMOTING;
    view.policy.standby_cluster = change != PROMOTED;
    view.policy.remote_streams = change < NO_HOST || change == UNKNOWN_METHOD;
    view.policy.remote_restores = change == METHOD_ONLY || change == FROM_LEADER;
    view.policy.remote_methods_unknown = change == UNKNOWN_METHOD;
    view.requests.reinit = next != STEP_SET_ASIDE || change == FROM_LEADER;
    view.requests.from_leader = change == FROM_LEADER;
    ck_assert(!observe(&machine).reinit_canceled);
    bool goes_on = change == UNCHANGED || next == STEP_ARCHIVE_WAL ||
                   change == (next == STEP_REWIND ? UNKNOWN_METHOD : METHOD_ONLY);
    struct effects effects = end_operation(&machine, ERR_OK);
    ck_assert_int_eq(effects.start_step, goes_on);
    ck_assert_int_eq(effects.ended.plan, goes_on ? OUTCOME_NONE : OUTCOME_FAILED);
}
END_TEST

START_TEST(no_data_is_removed_for_an_unknown_method)
{
    struct view view;
    standby_leader(&view);
    stuck(&view);
    view.pg.standby.wal_missing = view.policy.clone_on_rewind_failure = true;
    DECIDES(&view, "follow-remote", ACT_RECLONE);
    view.policy.remote_methods_unknown = true;
    waits(&view, "no longer has the WAL", true);
    view.pg.down.rewinding = true;
    waits(&view, "no longer has the WAL", true);
    view.requests.reinit = view.requests.from_remote = true;
    ck_assert(!remote_reinit_is_due(&view));
    view.requests.from_leader = true;
    ck_assert(remote_reinit_is_due(&view));
    stranded(&view);
    view.pg.down.rewinding = view.policy.clone_on_rewind_failure =
        view.policy.remote_methods_unknown = true;
    ck_assert_ptr_nonnull(
        strstr(DECIDES(&view, "start-standby", ACT_WAIT).reason, "pgvigilctl reinit"));
}
END_TEST

START_TEST(data_of_another_scope_may_found_a_standby_cluster)
{
    static struct machine machine;
    static const struct dcs_memory old = { .exists = true,
                                           .etcd_cluster_id = 1,
                                           .sync_revision = 9 };
    struct view view;
    machine_init(&machine, &view, (struct mono){ 1 }, 0);
    view_of_nothing(&view);
    set_standby_cluster(&view);
    view.pg.dir = DATA_DIR_VALID;
    observe(&machine);
    ck_assert(!view.accept_restored);
    state_record_loaded(&machine.record, _i == 0 ? &old : NULL);
    observe(&machine);
    ck_assert(view.accept_restored == (_i == 0));
}
END_TEST

START_TEST(histories_that_do_not_overlap_prove_no_divergence)
{
    struct view view;
    diverged(&view);
    ck_assert(history_has_diverged(&view, history_followed(&view)));
    view.remote.timeline = (struct timeline){ .tli = 300, .n = LIMIT_TIMELINES };
    for (uint32_t i = 0; i < LIMIT_TIMELINES; i++)
        view.remote.timeline.entries[i] =
            (struct timeline_entry){ 300 - LIMIT_TIMELINES + i, 5000 + i };
    ck_assert(!history_has_diverged(&view, history_followed(&view)));
}
END_TEST

static const struct timeline other_two = { .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 16 } } };
static const struct timeline other_three = {
    .tli = 3, .n = 2, .entries = { { 1, VIEW_LSN - 16 }, { 2, VIEW_LSN + 8 } }
};

static void both_sites_promoted(struct view *view)
{
    stuck(view);
    view->pg.timeline = forked;
    view->dcs.history_end = forked.entries[0];
    view->remote = (struct remote_view){ 42, other_two };
}

START_TEST(a_reused_number_needs_another_fork_and_wal)
{
    ck_assert(history_reuses_number(&other_two, &forked));
    ck_assert(history_reuses_number(&other_three, &forked));
    ck_assert(!history_reuses_number(&forked, &forked));
    ck_assert(!history_reuses_number(&other_three, &other_two));
    ck_assert(history_reuses_number(&forked, &other_three)); /* its ancestor has the number */
    ck_assert(!history_reuses_number(&other_three, &(struct timeline){ .tli = 1 }));
    ck_assert(!history_reuses_number(&forked, &(struct timeline){ .tli = 2 }));
    struct timeline restored = other_three;
    restored.entries[1].switch_at = restored.entries[0].switch_at;
    ck_assert(!history_reuses_number(&restored, &forked));
}
END_TEST

START_TEST(a_reused_number_counts_as_a_failed_rewind)
{
    struct view view;
    both_sites_promoted(&view);
    waits(&view, "same number", true);
    view.policy.auto_reclone = true;
    ck_assert(DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.policy.clone_on_rewind_failure = true;
    ck_assert(!DECIDES(&view, "follow-remote", ACT_RECLONE).keeps_data);
    view.policy.use_rewind = false;
    waits(&view, "reinit a", true);
    view.remote.system_id++;
    waits(&view, "another cluster", false);
}
END_TEST

START_TEST(a_slow_start_reports_a_reused_number_and_repairs_nothing)
{
    struct view view;
    both_sites_promoted(&view);
    view.policy.auto_reclone = true;
    view.pg.standby.follow_stuck = false;
    view.pg.state = PG_STARTING;
    view.pg.state_since = view.now;
    ck_assert(!remote_history_is_needed(&view));
    view.pg.state_since = mono_add(view.now, -6000);
    ck_assert(DECIDES(&view, "starting", ACT_WAIT).needs_reinit);
    view.policy.promoting = true;
    ck_assert(!remote_history_is_needed(&view));
    view.policy.promoting = false;
    view.requests.reinit = view.requests.from_remote = true;
    DECIDES(&view, "follow-remote", ACT_RECLONE);
    view.requests.reinit = false;
    view.pg.timeline = (struct timeline){ .tli = 1 };
    ck_assert(!DECIDES(&view, "starting", ACT_WAIT).needs_reinit);
}
END_TEST

START_TEST(a_member_is_not_rewound_against_a_leader_that_reuses_its_number)
{
    struct view view;
    view_of_standby(&view);
    set_standby_cluster(&view);
    forget_sync(&view);
    view.pg.timeline = forked;
    struct peer *leader = view_edit_peer(&view, view.dcs.leader);
    leader->member.role = MEMBER_ROLE_STANDBY_LEADER;
    leader->member.timeline = 2;
    leader->timeline = other_two;
    view.policy.use_rewind = _i;
    ck_assert_str_eq(DECIDES(&view, "rewind-running", ACT_FOLLOW).peer, "");
    view.remote = (struct remote_view){ 42, other_two };
    struct decision decision = DECIDES(&view, "rewind-running", ACT_FOLLOW);
    SAYS(decision, "same number");
    ck_assert(decision.needs_reinit && decision.peer[0] == '\0');
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/remote");
    TCase *tcase = tcase_create("remote");
    tcase_add_test(tcase, demotion_stops_cleanly_and_keeps_the_key);
    tcase_add_test(tcase, a_demoted_primary_starts_as_standby);
    tcase_add_test(tcase, the_winner_is_not_promoted);
    tcase_add_test(tcase, promotion_needs_a_deadline);
    tcase_add_test(tcase, the_guard_gets_no_deadline_until_then);
    tcase_add_test(tcase, gives_up_the_key_without_a_stop);
    tcase_add_test(tcase, upkeep);
    tcase_add_test(tcase, says_why_it_does_not_stream);
    tcase_add_test(tcase, rewinds_against_the_remote);
    tcase_add_test(tcase, clones_when_wal_is_gone_or_on_request);
    tcase_add_test(tcase, without_a_leader);
    tcase_add_test(tcase, the_last_copy_is_replaced_from_the_remote);
    tcase_add_test(tcase, bootstrap_writes_config_before_anybody_can_race);
    tcase_add_test(tcase, members_follow_the_standby_leader);
    tcase_add_test(tcase, a_standby_leaders_later_timeline_needs_the_remote_too);
    tcase_add_loop_test(tcase, wal_that_the_control_file_has_not_reached_is_kept_too, 0, 2);
    tcase_add_test(tcase, the_machine_keeps_orders_and_forgets_rewinds);
    tcase_add_test(tcase, a_reinit_under_a_leader_does_not_copy_the_remote);
    tcase_add_loop_test(tcase, a_reinit_from_the_remote_ends_with_its_source, 0, 4);
    tcase_add_test(tcase, a_reinit_does_not_wait_for_the_remote);
    tcase_add_loop_test(tcase, data_is_not_given_up_for_a_former_source, 0, 7 * 4);
    tcase_add_test(tcase, no_data_is_removed_for_an_unknown_method);
    tcase_add_loop_test(tcase, data_of_another_scope_may_found_a_standby_cluster, 0, 2);
    tcase_add_test(tcase, histories_that_do_not_overlap_prove_no_divergence);
    tcase_add_test(tcase, a_reused_number_needs_another_fork_and_wal);
    tcase_add_test(tcase, a_reused_number_counts_as_a_failed_rewind);
    tcase_add_test(tcase, a_slow_start_reports_a_reused_number_and_repairs_nothing);
    tcase_add_loop_test(tcase, a_member_is_not_rewound_against_a_leader_that_reuses_its_number, 0,
                        2);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
