/* The orders that protect data (S2, S4, L4, G1). */
#include "sidecar/core/plan/plan.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

#define STOP "fast stop?, kill"
#define PROMOTION                                                                                  \
    "guard deadline, end blocking sessions?, write /sync {}, pg_promote, await primary, write history?"

/* ---- each action in words ------------------------------------------------------------- */

START_TEST(nothing)
{
    struct view view;
    view_of_leader(&view);
    PLANS(&view, ACT_WAIT, "");
    for (int none = ACT_MAX; none <= ACT_MAX + 1; none++) {
        const struct decision decision = { .action = (enum action)none };
        ck_assert_uint_eq(plan_for_decision(&view, &decision).n, 0);
    }
}
END_TEST

/* L4: the guard's deadline before pg_promote; S4: "the last step before pg_promote is a transaction
 * that writes /sync = {leader: self, no standbys}". */
START_TEST(take)
{
    struct view view;
    view_of_leaderless(&view);
    PLANS(&view, ACT_ACQUIRE, "acquire key, " PROMOTION);
    /* In force is what /sync says, whatever `config` says. */
    view.policy.sync_on = false;
    PLANS(&view, ACT_ACQUIRE, "acquire key, " PROMOTION);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_edit_peer(&view, "b")->has_key = false;
    /* S7's key is not renewed then: it would bar everybody once its history is too old. */
    PLANS(
        &view, ACT_ACQUIRE,
        "acquire key, guard deadline, end blocking sessions?, drop confirmed, reserve timeline, pg_promote, "
        "await primary, write history?");
    view.dcs.confirmed_exists = false;
    PLANS(
        &view, ACT_ACQUIRE,
        "acquire key, guard deadline, end blocking sessions?, reserve timeline, pg_promote, await primary, write history?");
}
END_TEST

/* Part 4: an accepted loss: what is lost does not bar the next leader for ever (S7). */
START_TEST(take_with_loss)
{
    struct view view;
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "a");
    view.dcs.confirmed_lsn = VIEW_LSN + 1;
    PLANS(&view, ACT_ACQUIRE,
          "acquire key, guard deadline, end blocking sessions?, write /sync {}, "
          "pg_promote, await primary, write history?");
}
END_TEST

/* Strict mode: the first commits are not acknowledged by the new primary alone either. */
START_TEST(take_in_strict_mode)
{
    struct view view;
    view_of_leaderless(&view);
    view.policy.sync_strict = true;
    PLANS(
        &view, ACT_ACQUIRE,
        "acquire key, guard deadline, end blocking sessions?, set synchronous names=nobody, write /sync {}, "
        "pg_promote, await primary, write history?");
    view.policy.sync_on = false;
    PLANS(&view, ACT_ACQUIRE, "acquire key, " PROMOTION);
}
END_TEST

START_TEST(promotes)
{
    struct view view;
    view_of_leader(&view);
    view.pg.in_recovery = true;
    PLANS(&view, ACT_PROMOTE, PROMOTION);
}
END_TEST

START_TEST(fence_and_adopt_and_abandon)
{
    struct view view;
    view_of_leader(&view);
    view.lease.owns_key = false;
    PLANS(&view, ACT_ADOPT, "adopt key");
    view.guard.lease_id = 0;
    PLANS(&view, ACT_FENCE, "kill");
    view_of_lost_postmaster(&view);
    view.dcs.leader_exists = false;
    PLANS(&view, ACT_ABANDON, "kill, revoke lease");
}
END_TEST

/* L2: read-only before the lease ends: half of what is left before the margin goes to the fast stop,
 * the rest to the kill. */
START_TEST(demote)
{
    struct view view;
    view_of_leader(&view);
    view.lease.held_until = mono_add(view.now, 1249);
    PLANS(&view, ACT_DEMOTE, STOP);
    struct decision decision = decide(&view);
    ck_assert_int_eq(plan_for_decision(&view, &decision).steps[0].deadline_ms, 499);
    view.lease.held_until = mono_add(view.now, 450);
    ck_assert_int_eq(plan_for_decision(&view, &decision).steps[0].deadline_ms, 100);
    view.lease.fencing_suspended =
        true; /* L8: a backend that does not end must not keep the plan for ever */
    ck_assert_int_eq(plan_for_decision(&view, &decision).steps[0].deadline_ms, 20000);
}
END_TEST

/* Part 6: "initialize held under its lease while empty, replaced by the system id"; L4 and S4 hold
 * for the first primary, too. */
START_TEST(bootstrap)
{
    struct view view;
    view_of_nothing(&view);
    PLANS(&view, ACT_BOOTSTRAP,
          "create initialize, initdb, write initialize, move initdb into place, acquire key, guard "
          "deadline, write /sync {}, start primary=empty, await primary, create roles, "
          "post_bootstrap, write config");
    view.dcs.initialize_create_revision = 3;
    view.dcs.initialize = 42;
    view.pg.dir = DATA_DIR_STAGED;
    view.pg.system_id = 42;
    view.policy.sync_on = false;
    PLANS(
        &view, ACT_BOOTSTRAP,
        "move initdb into place, acquire key, guard deadline, start primary=empty, await primary, "
        "create roles, post_bootstrap, write config");
}
END_TEST

/* Patroni compatibility: existing data are the cluster's by their system id alone. */
START_TEST(claim)
{
    struct view view;
    view_of_nothing(&view);
    view.pg = (struct pg_view){ .dir = DATA_DIR_VALID, .system_id = 42, .down.was_primary = true };
    PLANS(&view, ACT_CLAIM, "claim the cluster");
}
END_TEST

START_TEST(finish_bootstrap)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.config_mod_revision = 0;
    PLANS(&view, ACT_FINISH_BOOTSTRAP, "create roles, post_bootstrap, write config");
    view.pg.subscriptions_held = true;
    PLANS(
        &view, ACT_FINISH_BOOTSTRAP,
        "create roles, fast stop?, kill, guard deadline, write /sync {b}, start primary=names {b}");
    view.pg.subscriptions_held = false;
    view.dcs.config_mod_revision = 3;
    view.dcs.initialize = 0;
    PLANS(&view, ACT_FINISH_BOOTSTRAP, "create roles, write initialize");
}
END_TEST

/* S2: "A restart in place as primary needs an SSN on disk that covers /sync"; a late write of a growth
 * is met by the write of /sync; L4 before both. */
START_TEST(start_primary)
{
    struct view view;
    view_of_lost_postmaster(&view);
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, write /sync {b}, start primary=names {b}");
    view.dcs.sync.standbys.n = 0;
    view.policy.sync_strict = true;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, write /sync {}, start primary=nobody");
    /* S4's transaction, where /sync names another leader. */
    view_of_lost_postmaster(&view);
    view.dcs.sync.leader[0] = 'b';
    view_edit_peer(&view, "b")->member.state = MEMBER_STOPPED;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, write /sync {}, start primary=empty");
    view.policy.sync_on = false;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, write /sync {}, start primary=empty");
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_edit_peer(&view, "b")->has_key = false;
    PLANS(&view, ACT_START_PRIMARY, "guard deadline, start primary=empty");
}
END_TEST

/* Part 6: "checkpoint; fast stop; standby has the shutdown record; release naming the candidate".
 * G1: the key goes only after KILL_TREE has seen the tree gone or inert. */
START_TEST(handover)
{
    struct view view;
    view_of_leader(&view);
    view.guard.stop_requested = true;
    PLANS(
        &view, ACT_HANDOVER,
        "read flush position?, await replay?, checkpoint?, fast stop {b}?, kill, await standby {b}?, release key, fast stop {b}?, kill");
    view_edit_peer(&view, "b")->has_key = false;
    PLANS(&view, ACT_HANDOVER, "checkpoint?, " STOP ", release key");
    view.pg.state = PG_STARTING;
    PLANS(&view, ACT_HANDOVER, STOP ", release key");
    view_of_leader(&view);
    view_ask_failover(&view, "a", "b");
    PLANS(
        &view, ACT_HANDOVER,
        "read flush position?, await replay:b?, checkpoint?, fast stop {b}?, kill, await standby:b {b}?, release key:b, fast stop {b}?, kill");
}
END_TEST

/* G1 also for what was asked of the guard before and not answered yet, a start included. */
START_TEST(release)
{
    struct view view;
    view_of_lost_postmaster(&view);
    PLANS(&view, ACT_RELEASE, "kill, release key");
    view.guard.gone = true;
    PLANS(&view, ACT_RELEASE, "release key");
    view_of_lost_postmaster(&view);
    view.guard.stop_requested = true;
    view.lease.owns_key = false;
    view.dcs.leader_exists = false;
    view.dcs.holder.released = true;
    PLANS(&view, ACT_STOPPED, "handed over");
}
END_TEST

/* S5: "A sync standby that stops in order first asks to leave /sync and stops when the primary has
 * shrunk, or after 2 s". */
START_TEST(leave)
{
    struct view view;
    view_of_standby(&view);
    view.guard.stop_requested = true;
    PLANS(&view, ACT_LEAVE, "ask to leave /sync?, await leaving /sync?, " STOP);
    struct decision decision = decide(&view);
    ck_assert_int_eq(plan_for_decision(&view, &decision).steps[1].deadline_ms, 2000);
    view.dcs.sync.standbys.n = 0;
    PLANS(&view, ACT_LEAVE, STOP);
}
END_TEST

/* S2: "A member clones only while /sync does not name it, and writes a new data id first". */
START_TEST(clone)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
}
END_TEST

static void may_serve(struct peer *peer, lsn_t received)
{
    peer->member.tags.clonefrom = peer->member.streaming = true;
    peer->member.receive_lsn = received;
}

/* Patroni compatibility: from a member with `clonefrom` that streams; the upstream is the leader
 * all the same. */
START_TEST(clone_from_a_tagged_member)
{
    struct view view;
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_EMPTY;
    may_serve(view_add_peer(&view, "c"), VIEW_LSN);
    may_serve(view_add_peer(&view, "d"), VIEW_LSN + 8);
    PLANS(&view, ACT_CLONE, "write data id, base backup:d, start standby:b");
    struct peer *d = view_edit_peer(&view, "d"), *c = view_edit_peer(&view, "c");
    d->member.streaming = false;
    PLANS(&view, ACT_CLONE, "write data id, base backup:c, start standby:b");
    c->member.timeline = 7;
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
    d->member.streaming = true;
    d->has_key = false;
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
    d->has_key = true;
    d->member.state = MEMBER_STARTING;
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
    d->member.state = MEMBER_RUNNING;
    d->member.tags.clonefrom = false;
    PLANS(&view, ACT_CLONE, "write data id, base backup:b, start standby:b");
}
END_TEST

/* The same for data that is there: out of /sync (which must succeed), the leader answers, down, a new id,
 * and only then is anything removed. */
START_TEST(reclone)
{
    struct view view;
    view_of_standby(&view);
    view.requests.reinit = true;
    PLANS(&view, ACT_RECLONE,
          "ask to leave /sync, await leaving /sync, reach the leader:b, " STOP
          ", archive pending WAL:b, write data id, "
          "reach the leader:b, remove data:b, base backup:b, start standby:b");
    view.policy.sync_strict = true;
    PLANS(
        &view, ACT_RECLONE,
        "reach the leader:b, ask to leave /sync, await leaving /sync, reach the leader:b, " STOP
        ", archive pending WAL:b, write data id, reach the leader:b, remove data:b, base backup:b, start standby:b");
    view_of_stopped(&view);
    view.requests.reinit = true;
    PLANS(
        &view, ACT_RECLONE,
        "reach the leader:b, archive pending WAL:b, write data id, reach the leader:b, remove data:b, base backup:b, start standby:b");
}
END_TEST

START_TEST(rewind_and_follow)
{
    struct view view;
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.standby.starved = true;
    view.pg.standby.upstream_check = UPSTREAM_SERVES;
    view_edit_peer(&view, "b")->member.timeline = 2;
    PLANS(
        &view, ACT_REWIND,
        "reach the leader:b, " STOP
        ", archive pending WAL:b, write data id, await leader's checkpoint:b, pg_rewind:b, start standby:b");
    view_of_standby(&view);
    view.pg.standby.upstream[0] = 'c';
    PLANS(&view, ACT_FOLLOW, "set primary_conninfo:b");
    view_of_stopped(&view);
    PLANS(&view, ACT_START_STANDBY, "start standby:b");
}
END_TEST

/* A restart of the primary is one in place (S2, L4); one of a sync standby leaves /sync first. */
START_TEST(restart)
{
    struct view view;
    view_of_leader(&view);
    view.requests.restart = true;
    PLANS(&view, ACT_RESTART,
          "checkpoint?, " STOP ", guard deadline, write /sync {b}, start primary=names {b}");
    view_of_standby(&view);
    view.requests.restart = true;
    PLANS(&view, ACT_RESTART,
          "ask to leave /sync?, await leaving /sync?, " STOP ", start standby:b");
}
END_TEST

/* S2: "shrink /sync first, then SSN"; "SSN is emptied only after a /sync write of this very shrink". */
START_TEST(sync_shrink)
{
    struct view view;
    view_of_leader(&view);
    view_edit_peer(&view, "b")->member.tags.nosync = true;
    PLANS(&view, ACT_SYNC_REMOVE,
          "write /sync {}, set synchronous names=empty, await synchronous names=empty");
    view_of_leader(&view);
    view.pg.primary.sync_names_list = view_names("b", "c");
    PLANS(
        &view, ACT_SYNC_REMOVE,
        "write /sync {b}, set synchronous names=names {b}, await synchronous names=names {b}, wake "
        "waiters {b}?");
    view.policy.sync_strict = true;
    view.dcs.sync.standbys.n = 0;
    PLANS(&view, ACT_SYNC_REMOVE,
          "write /sync {}, set synchronous names=nobody, await synchronous names=nobody");

    char words[VIEW_PLAN_TEXT];
    struct decision two_stay = { .action = ACT_SYNC_REMOVE, .names = view_names("b", "c") };
    struct plan plan = plan_for_decision(&view, &two_stay);
    ck_assert_str_eq(plan_words(&plan, words),
                     "write /sync {b,c}, set synchronous names=nobody, verify commits wait, "
                     "set synchronous names=names {b,c}, await synchronous names=names {b,c}, "
                     "wake waiters {b,c}?");
}
END_TEST

/* S2: "Every growth goes by way of the name that nobody has"; from empty a commit must be seen not
 * to wait first; /sync comes last. */
START_TEST(sync_grow)
{
    struct view view;
    view_of_leader(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.primary.sync_names = view.pg.sync_names_disk = SYNC_NAMES_EMPTY;
    PLANS(
        &view, ACT_SYNC_ADD,
        "verify commits do not wait, set synchronous names=nobody, verify commits wait, read flush "
        "position, set synchronous names=names {b}, await sync {b}, wake waiters {b}?, write "
        "/sync {b}");
    view_of_leader(&view);
    view.policy.sync_count = 2;
    view_add_peer(&view, "c");
    view_add_walsender(&view, "c");
    PLANS(&view, ACT_SYNC_ADD,
          "set synchronous names=nobody, verify commits wait, read flush position, set synchronous "
          "names=names {b,c}, await sync {b,c}, wake waiters {b,c}?, write /sync {b,c}");
}
END_TEST

/* Patroni compatibility: /sync is deleted first, then the names are emptied. */
START_TEST(sync_off)
{
    struct view view;
    view_of_leader(&view);
    view.policy.sync_on = false;
    PLANS(&view, ACT_SYNC_OFF, "delete /sync, set synchronous names=empty");
    view.dcs.sync = (struct sync_state){ .exists = false };
    PLANS(&view, ACT_SYNC_OFF, "set synchronous names=empty");
}
END_TEST

START_TEST(small_ones)
{
    struct view view;
    view_of_leader(&view);
    view_ask_failover(&view, "a", "a");
    PLANS(&view, ACT_CLEAR_FAILOVER, "clear failover");
    view_of_leader(&view);
    view.pg.pending_reload = true;
    PLANS(&view, ACT_RELOAD, "write configuration, reload");
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    PLANS(&view, ACT_POST_PROMOTION, "write history?, checkpoint");
    view.pg.slots_differ = true;
    PLANS(&view, ACT_POST_PROMOTION, "member slots, write history?, checkpoint");
    view.pg.primary.checkpointed = true;
    PLANS(&view, ACT_POST_PROMOTION, "member slots");
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN }; /* not of timeline 1 */
    PLANS(&view, ACT_POST_PROMOTION, "member slots, write history?");
}
END_TEST

/* The checkpoint waits for the first synchronous standby, so no other step depends on this one. */
START_TEST(history_is_not_optional_as_the_only_step)
{
    char text[VIEW_PLAN_TEXT];
    struct view view;
    view_of_leader(&view);
    view.pg.primary.checkpointed = false;
    view.dcs.sync.standbys.n = 0;
    view.memory.promoted_at = view.now;
    struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_POST_PROMOTION });
    ck_assert_str_eq(plan_words(&plan, text), "write history");
}
END_TEST

static size_t count_steps(const struct view *of, enum action action, enum step_kind kind)
{
    const struct plan planned =
        plan_for_decision(of, &(struct decision){ .action = action, .peer = "b" });
    size_t n = 0;
    for (size_t i = 0; i < planned.n; i++)
        n += planned.steps[i].kind == kind;
    return n;
}

START_TEST(a_bootstrap_by_command_starts_the_server_twice)
{
    struct view view;
    view_of_nothing(&view);
    view.policy.bootstrap_by_command = true;
    ck_assert_uint_eq(count_steps(&view, ACT_BOOTSTRAP, STEP_START_PRIMARY), 2);
}
END_TEST

START_TEST(an_unfinished_bootstrap_reloads_first)
{
    struct view view;
    view_of_leader(&view);
    ck_assert_uint_eq(count_steps(&view, ACT_FINISH_BOOTSTRAP, STEP_RELOAD), 0);
    view.requests.reload = true;
    ck_assert_uint_eq(count_steps(&view, ACT_FINISH_BOOTSTRAP, STEP_RELOAD), 1);
    view_of_leader(&view);
    view.pg.pending_reload = true;
    ck_assert_uint_eq(count_steps(&view, ACT_FINISH_BOOTSTRAP, STEP_RELOAD), 1);
}
END_TEST

START_TEST(only_a_connected_guard_is_asked_to_stop_an_unmanaged_server)
{
    struct view view;
    view_of_leader(&view);
    view.memory.pause.exposed = true;
    ck_assert_uint_eq(count_steps(&view, ACT_RELEASE, STEP_STOP_UNMANAGED), 1);
    view.guard.connected = false;
    ck_assert_uint_eq(count_steps(&view, ACT_RELEASE, STEP_STOP_UNMANAGED), 0);
}
END_TEST

START_TEST(a_conflict_is_repaired_from_a_backup_without_reaching_the_remote)
{
    struct view view;
    view_of_site_leader(&view);
    view.requests.reinit = view.requests.reinit_keeps_data = true;
    ck_assert_uint_eq(count_steps(&view, ACT_RECLONE, STEP_REACH_LEADER), 2);
    view.policy.remote_restores = true;
    ck_assert_uint_eq(count_steps(&view, ACT_RECLONE, STEP_REACH_LEADER), 0);
    view.requests.from_leader = true;
    ck_assert_uint_eq(count_steps(&view, ACT_RECLONE, STEP_REACH_LEADER), 2);
}
END_TEST

START_TEST(only_a_crashed_primary_is_recovered_before_its_rewind)
{
    struct view view;
    view_of_stopped(&view);
    view_fork_leader(&view, VIEW_LSN - 100);
    view.pg.down.was_primary = true;
    ck_assert_uint_eq(count_steps(&view, ACT_REWIND, STEP_RECOVER), 0);
    view.pg.down.clean_stop = false;
    ck_assert_uint_eq(count_steps(&view, ACT_REWIND, STEP_RECOVER), 1);
}
END_TEST

static TCase *words(void)
{
    TCase *tests = tcase_create("words");
    tcase_add_test(tests, nothing);
    tcase_add_test(tests, take);
    tcase_add_test(tests, take_with_loss);
    tcase_add_test(tests, take_in_strict_mode);
    tcase_add_test(tests, promotes);
    tcase_add_test(tests, fence_and_adopt_and_abandon);
    tcase_add_test(tests, demote);
    tcase_add_test(tests, bootstrap);
    tcase_add_test(tests, claim);
    tcase_add_test(tests, finish_bootstrap);
    tcase_add_test(tests, start_primary);
    tcase_add_test(tests, handover);
    tcase_add_test(tests, release);
    tcase_add_test(tests, leave);
    tcase_add_test(tests, clone);
    tcase_add_test(tests, clone_from_a_tagged_member);
    tcase_add_test(tests, reclone);
    tcase_add_test(tests, rewind_and_follow);
    tcase_add_test(tests, restart);
    tcase_add_test(tests, sync_shrink);
    tcase_add_test(tests, sync_grow);
    tcase_add_test(tests, sync_off);
    tcase_add_test(tests, history_is_not_optional_as_the_only_step);
    tcase_add_test(tests, small_ones);
    tcase_add_test(tests, a_bootstrap_by_command_starts_the_server_twice);
    tcase_add_test(tests, an_unfinished_bootstrap_reloads_first);
    tcase_add_test(tests, only_a_connected_guard_is_asked_to_stop_an_unmanaged_server);
    tcase_add_test(tests, a_conflict_is_repaired_from_a_backup_without_reaching_the_remote);
    tcase_add_test(tests, only_a_crashed_primary_is_recovered_before_its_rewind);
    return tests;
}

int main(void)
{
    Suite *suite = suite_create("core/plan");
    suite_add_tcase(suite, words());
    return suite_run(suite);
}
