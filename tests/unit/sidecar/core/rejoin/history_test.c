/* Our WAL against the leader's: by content, never by guess. */
#include "sidecar/core/rejoin/history.h"

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "sidecar/core/plan/await.h"

#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/repair.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

/* a is a running standby on timeline 1; b leads timeline 2, which left timeline 1 at VIEW_LSN. */
static void leader_on_two(struct view *view)
{
    view_of_standby(view);
    view->dcs.sync.standbys.n = 0;
    view_edit_peer(view, "b")->member.timeline = 2;
    view->dcs.confirmed = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN } } };
}

static void down(struct view *view, bool was_primary, bool clean)
{
    view->guard.tree_alive = false;
    view->pg.state = PG_DOWN;
    view->pg.down.was_primary = was_primary;
    view->pg.down.clean_stop = clean;
    view->pg.held = was_primary && !clean;
}

START_TEST(standby)
{
    struct view view;
    leader_on_two(&view);
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    view.pg.position = VIEW_LSN + 1;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);
    view.pg.timeline = view.dcs.confirmed;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    /* Two different timelines 2 (two crashed promotions). */
    view.pg.timeline.entries[0].switch_at--;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);
}
END_TEST

/* A stopped primary's last record begins at its position: it must lie before the fork. */
START_TEST(stopped_primary)
{
    struct view view;
    leader_on_two(&view);
    down(&view, true, true);
    view.pg.position = VIEW_LSN - 1;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    view.pg.position = VIEW_LSN;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);
    view.pg.down.was_primary = false; /* a standby's is the end of what it has */
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
}
END_TEST

/* After a crash the control file does not tell where the WAL ends; what it tells may do. */
START_TEST(crashed_primary)
{
    struct view view;
    leader_on_two(&view);
    down(&view, true, false);
    view.pg.position = VIEW_LSN - 1000;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    view.pg.position = VIEW_LSN + 1000;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);
    down(&view, false, false);
    view.pg.position = VIEW_LSN - 1000;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    view.memory.rewind_checked = true; /* a pg_rewind that changed nothing is no proof */
    down(&view, true, false);
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    view.pg.down.rewinding = true; /* a later pg_rewind was interrupted */
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);
}
END_TEST

/* Where the leader's history comes from: `confirmed` (S7), else what the peer's number stands for;
 * a number alone is no history. */
START_TEST(leader_history)
{
    struct view view;
    leader_on_two(&view);
    struct peer *b = view_edit_peer(&view, "b");
    b->timeline = (struct timeline){ .tli = 2 };
    view.dcs.confirmed.tli = 1; /* of the leader before */
    view.dcs.confirmed.n = 0;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    b->timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN } } };
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    view.dcs.confirmed_exists = false;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    b->timeline = (struct timeline){ .tli = 1 };
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    b->member.timeline = 1; /* timeline 1 has no history */
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    b->member.timeline = 0;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    view.dcs.n_peers = 0;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
}
END_TEST

START_TEST(own_history_unknown)
{
    struct view view;
    leader_on_two(&view);
    view.pg.timeline.tli = 0;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
    leader_on_two(&view);
    struct peer *b = view_edit_peer(&view, "b");
    view.dcs.confirmed_exists = false;
    b->timeline = (struct timeline){ .tli = 0 };
    b->member.timeline = 0;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
}
END_TEST

/* WAL past the fork that a standby has not replayed is searched for a record, at rest. */
START_TEST(surplus_wal)
{
    struct view view;
    leader_on_two(&view);
    view.pg.position = VIEW_LSN + 100;
    view.pg.standby.replayed = VIEW_LSN - 100;
    PLANS(&view, ACT_READ_WAL, "reach the leader:b, kill");
    view.pg.standby.control_lags = true;
    PLANS(&view, ACT_READ_WAL, "reach the leader:b, fast stop?, kill");
    view.pg.standby.control_lags = false;
    view.pg.standby.wal_exhausted = true; /* the first part of a record */
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    view.pg.standby.replayed = VIEW_LSN + 100;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_DIVERGED);

    down(&view, false, true);
    view.pg.position = VIEW_LSN - 100;
    PLANS(&view, ACT_READ_WAL, "find end of WAL:b");
    view.pg.down.fork_checked = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.down.continues_at = VIEW_LSN + 50; /* the fork of an earlier leader */
    PLANS(&view, ACT_READ_WAL, "find end of WAL:b");
    view.pg.down.continues_at = VIEW_LSN;
    PLANS(
        &view, ACT_REWIND,
        "reach the leader:b, archive pending WAL:b, write data id, crash recovery:b, await leader's checkpoint:b, pg_rewind:b, start standby:b");
    view.pg.in_backup = true; /* its files may be newer than the fork */
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    view.pg.in_backup = view.policy.use_rewind = false;
    ck_assert(DECIDES(&view, "rewind-stopped", ACT_WAIT).needs_reinit);
    view.policy.pause = true;
    ck_assert(DECIDES(&view, "pause", ACT_WAIT).needs_reinit);
    view.policy.use_rewind = true;
    ck_assert(!DECIDES(&view, "pause", ACT_WAIT).needs_reinit);
}
END_TEST

START_TEST(a_crashed_primary_that_loses_the_race_is_compared)
{
    struct view view;
    view_of_leaderless(&view);
    down(&view, true, false);
    ck_assert_int_eq(admission_of(&view), ADMISSION_DEFERRED);
    leader_on_two(&view);
    view.pg.held = view.policy.pause = true;
    DECIDES(&view, "stop-uncompared", ACT_WAIT);
    view.policy.pause = false;
    PLANS(&view, ACT_READ_WAL, "fast stop?, kill");
    down(&view, false, true);
    view.pg.held = true;
    PLANS(&view, ACT_READ_WAL, "find end of WAL:b");
    view.pg.down.fork_checked = true;
    view.pg.down.ends_by = VIEW_LSN;
    const struct decision rewind = DECIDES(&view, "rewind-stopped", ACT_REWIND);
    const struct plan plan = plan_for_decision(&view, &rewind);
    ck_assert(plan.steps[3].kind == STEP_RECOVER && !plan.steps[3].optional);
    view.pg.down.files_match = true;
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    ck_assert_int_eq(admission_of(&view), ADMISSION_GRANTED);
    view.pg.position = history_fork_lsn(&view) + 1;
    ck_assert_int_eq(plan_for_decision(&view, &rewind).steps[3].kind, STEP_RECOVER);
}
END_TEST

START_TEST(a_held_member_does_not_lead_without_the_archives_later_timeline)
{
    struct view view;
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.n_peers = 0;
    view.pg.held = view.pg.standby.archive = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN };
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.pg.standby.archive = false;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.repository = true;
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_snapshot_of_the_leader_is_admitted_once_that_responds)
{
    struct view view;
    view_of_stopped(&view);
    down(&view, true, false);
    PLANS(&view, ACT_START_STANDBY, "reach the leader:b, start standby:b");
    ck_assert_int_eq(admission_of(&view), ADMISSION_GRANTED);
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_STANDBY_LEADER;
    ck_assert_int_eq(admission_of(&view), ADMISSION_DEFERRED);
}
END_TEST

/* A standby can be unable to become consistent because it has diverged. */
START_TEST(a_clone_that_begins_diverged_is_repeated_once)
{
    struct view view;
    leader_on_two(&view);
    view.pg.state = PG_STARTING;
    view.pg.position = VIEW_LSN + 1;
    view.memory.rewind_failed = view.policy.clone_on_rewind_failure = true;
    view.memory.clone_unproven = true;
    DECIDES(&view, "starting", ACT_RECLONE);
    view.memory.clones = 2;
    struct decision decision = DECIDES(&view, "starting", ACT_WAIT);
    SAYS(decision, "--from-leader");
}
END_TEST

START_TEST(diverged_while_starting)
{
    struct view view;
    leader_on_two(&view);
    view.pg.state = PG_STARTING;
    DECIDES(&view, "starting", ACT_WAIT);
    view.pg.position = VIEW_LSN + 1;
    struct decision decision = DECIDES(&view, "starting", ACT_REWIND);
    view.pg.in_backup = _i == 1;
    struct plan plan = plan_for_decision(&view, &decision);
    ck_assert_int_eq(plan.steps[plan.n - 4].kind == STEP_RECOVER, !view.pg.in_backup);
}
END_TEST

/* ---- what is done about it ------------------------------------------------------------- */

static struct decision repair(const struct view *view, enum history_verdict verdict)
{
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(repair_decide(view, &decision, verdict));
    ck_assert_str_eq(decision.peer, "b");
    return decision;
}

static void expect(const struct view *view, enum action action, const char *words)
{
    struct decision decision = repair(view, HISTORY_DIVERGED);
    ck_assert_int_eq(decision.action, action);
    SAYS(decision, words);
}

/* "follow, or pg_rewind, or (if allowed) clone again; never guess". */
START_TEST(mends)
{
    struct view view;
    leader_on_two(&view);
    view.pg.standby.upstream[0] = '\0';
    expect(&view, ACT_REWIND, "has diverged from that of b");
    struct decision decision = repair(&view, HISTORY_UNKNOWN);
    SAYS(decision, "may have diverged");
    view.memory.rewind_failed = true;
    expect(&view, ACT_WAIT, "pg_rewind failed");
    view.policy.clone_on_divergence = true; /* says nothing about a failed rewind */
    expect(&view, ACT_WAIT, "pg_rewind failed");
    view.policy.clone_on_rewind_failure = true;
    expect(&view, ACT_RECLONE, "pg_rewind failed");
}
END_TEST

/* I2: no setting allows a clone for a suspicion. */
START_TEST(never_clones_for_an_unknown_history)
{
    struct view view;
    leader_on_two(&view);
    view.policy.clone_on_divergence = view.policy.clone_on_rewind_failure = true;
    view.policy.auto_reclone = view.memory.rewind_failed = true;
    view.policy.use_rewind = _i == 0;
    struct decision decision = repair(&view, HISTORY_UNKNOWN);
    ck_assert(decision.action == ACT_WAIT && decision.needs_reinit);
}
END_TEST

/* pg_rewind takes two timelines of one number for the same. */
START_TEST(rewinds_that_do_not_help_count_as_failed)
{
    struct view view;
    leader_on_two(&view);
    view.pg.timeline = (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } } };
    view.policy.auto_reclone = view.memory.rewind_checked = true;
    view.memory.rewinds = 1;
    DECIDES(&view, "rewind-running", ACT_REWIND);
    view.memory.rewinds = 2;
    ck_assert(DECIDES(&view, "rewind-running", ACT_RECLONE).keeps_data);
}
END_TEST

/* pg_rewind waits for the leader's first checkpoint within the plan, whatever version the key names. */
START_TEST(mends_after_the_checkpoint)
{
    struct view view;
    const struct step step = { .kind = STEP_AWAIT_CHECKPOINT, .name = "b" };
    leader_on_two(&view);
    view.pg.position = VIEW_LSN + 1;
    struct peer *b = view_edit_peer(&view, "b");
    b->member.checkpoint_pending = true;
    expect(&view, ACT_REWIND, "has diverged");
    ck_assert_int_eq(step_check_condition(&view, &step, NULL), AWAIT_NOT_YET);
    b->member.checkpoint_pending = false;
    ck_assert_int_eq(step_check_condition(&view, &step, NULL), AWAIT_YES);
    b->member.state = MEMBER_STOPPING;
    ck_assert_int_eq(step_check_condition(&view, &step, NULL), AWAIT_FAILED);
    view.dcs.leader_exists = false;
    ck_assert_int_eq(step_check_condition(&view, &step, NULL), AWAIT_FAILED);
}
END_TEST

START_TEST(a_search_without_a_result_is_repeated)
{
    struct view view;
    leader_on_two(&view);
    down(&view, true, false);
    view.pg.position = VIEW_LSN - 100;
    view.policy.use_rewind = false;
    view.pg.down.fork_checked = true;
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
    view.memory.wal_searched_at = mono_add(view.now, -29999);
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
    view.now.ms++;
    ck_assert(DECIDES(&view, "rewind-stopped", ACT_READ_WAL).needs_reinit);
    PLANS(&view, ACT_READ_WAL, "find end of WAL:b");
    view.pg.down.continues_at = VIEW_LSN;
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
    view.pg.down.continues_at = LSN_NONE;
    view_edit_peer(&view, "b")->member.timeline = 3; /* of unknown content */
    view.pg.state_since.ms = 0;
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
}
END_TEST

START_TEST(mends_without_rewind)
{
    struct view view;
    leader_on_two(&view);
    view.pg.standby.upstream[0] = '\0';
    view.policy.use_rewind = false;
    expect(&view, ACT_WAIT, "use_pg_rewind is off");
    view.policy.clone_on_rewind_failure = true; /* no rewind has failed */
    expect(&view, ACT_WAIT, "use_pg_rewind is off");
    view.policy.clone_on_divergence = true;
    expect(&view, ACT_RECLONE, "has diverged");
}
END_TEST

/* S2: while /sync names this member its data is not touched; nor without a primary to take from. */
START_TEST(mends_later)
{
    struct view view;
    leader_on_two(&view);
    view.dcs.sync.standbys = view_names("a", NULL);
    view.pg.standby.upstream[0] = '\0'; /* it has disconnected */
    expect(&view, ACT_WAIT, "/sync still names this member");
    leader_on_two(&view);
    struct peer *b = view_edit_peer(&view, "b");
    b->member.role = MEMBER_ROLE_REPLICA;
    expect(&view, ACT_WAIT, "not ready yet");
    b->member.role = MEMBER_ROLE_PRIMARY;
    b->member.state = MEMBER_STARTING;
    expect(&view, ACT_WAIT, "not ready yet");
    view.dcs.n_peers = 0;
    expect(&view, ACT_WAIT, "not ready yet");
}
END_TEST

/* S6: keys of yesterday may name a leader that lacks what only we have. */
START_TEST(mends_only_in_the_known_dcs)
{
    struct view view;
    leader_on_two(&view);
    view.dcs.same_cluster = false;
    struct decision decision = { .action = ACT_REWIND };
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert_int_eq(decision.action, ACT_WAIT);
    SAYS(decision, "pgvigilctl accept");
    view.dcs.recording = true; /* no manual intervention is needed */
    ck_assert(repair_decide(&view, &decision, HISTORY_DIVERGED));
    ck_assert_int_eq(decision.action, ACT_WAIT);
    SAYS(decision, "saved to the state file");
    view.dcs.recording = false;
    view.accept_restored = true;
    expect(&view, ACT_REWIND, "has diverged");
}
END_TEST

/* Missing WAL costs the data only where the leader lacks it, too, and etcd can be believed. */
START_TEST(clones_for_missing_wal)
{
    struct view view;
    struct decision decision = { .action = ACT_WAIT };
    view_of_standby(&view);
    view.dcs.sync.standbys.n = 0;
    view.pg.standby.wal_missing = view.policy.clone_on_divergence = true;
    view.dcs.same_cluster = false;
    ck_assert(!repair_decide_wal_missing(&view, &decision));
    view.accept_restored = true; /* S6: a person has had a look */
    ck_assert(repair_decide_wal_missing(&view, &decision));
    ck_assert_int_eq(decision.action, ACT_RECLONE);
    view.pg.standby.upstream[0] = 'c'; /* led before: what it has removed b may still have */
    ck_assert(!repair_decide_wal_missing(&view, &decision));
}
END_TEST

START_TEST(a_fork_before_the_kept_entries_is_unknown)
{
    struct view view;
    leader_on_two(&view);
    struct timeline *leader = &view.dcs.confirmed;
    for (leader->n = 0; leader->n < LIMIT_TIMELINES; leader->n++)
        leader->entries[leader->n] = (struct timeline_entry){ 10 + (uint32_t)leader->n, VIEW_LSN };
    leader->tli = view_edit_peer(&view, "b")->member.timeline = 10 + LIMIT_TIMELINES;
    ck_assert_ptr_nonnull(history_of_leader(&view));
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_UNKNOWN);
}
END_TEST

static struct step start_step(const struct view *view)
{
    const struct decision decision = DECIDES(view, "start-standby", ACT_START_STANDBY);
    const struct plan plan = plan_for_decision(view, &decision);
    return plan.steps[plan.n - 1];
}

START_TEST(every_stopped_standby_is_searched)
{
    struct view view;
    leader_on_two(&view);
    down(&view, false, _i == 0);
    view.policy.use_rewind = false;
    view.pg.position = VIEW_LSN - 100;
    ck_assert(admission_needs_search(&view));
    view.pg.down.fork_checked = true; /* the search has failed */
    ck_assert(start_step(&view).defers_archive);
    view.pg.down.later_history = *history_of_leader(&view);
    ck_assert(start_step(&view).holds);
    view.pg.down.ends_by = VIEW_LSN;
    ck_assert(!start_step(&view).defers_archive && !start_step(&view).holds);
    view.pg.down.searched_for = 3;
    ck_assert(admission_needs_search(&view));
}
END_TEST

START_TEST(without_a_leader_the_newest_history_file_decides)
{
    struct view view;
    leader_on_two(&view);
    const struct timeline later = *history_of_leader(&view);
    view_of_leaderless(&view);
    down(&view, false, true);
    view.pg.position = VIEW_LSN - 100;
    ck_assert(start_step(&view).defers_archive);
    view.pg.down.later_history = later;
    view.dcs.history = (struct timeline){ 3, 1, { { 2, VIEW_LSN + 500 } } }; /* truncated */
    DECIDES(&view, "read-wal", ACT_READ_WAL);
    view.pg.down.fork_checked = true;
    view.pg.down.continues_at = VIEW_LSN;
    ck_assert(start_step(&view).holds);
}
END_TEST

START_TEST(a_delayed_standby_replays_up_to_the_fork_first)
{
    struct view view;
    leader_on_two(&view);
    down(&view, false, true);
    view.pg.position = VIEW_LSN - 100;
    view.pg.down.fork_checked = view.pg.down.delayed = true;
    view.pg.down.continues_at = VIEW_LSN;
    ck_assert(start_step(&view).holds);
    admission_update_memory(&view);
    const struct memory memory = view.memory;
    leader_on_two(&view);
    view.memory = memory;
    view.pg.held = true;
    view.pg.position = view.pg.standby.replayed = VIEW_LSN - 100;
    DECIDES(&view, "idle", ACT_WAIT);
    view.pg.position = view.pg.standby.replayed = VIEW_LSN;
    DECIDES(&view, "stop-uncompared", ACT_REWIND);
}
END_TEST

START_TEST(a_member_past_the_last_fork_does_not_lead)
{
    struct view view;
    view_of_leaderless(&view);
    view.dcs.confirmed_exists = false;
    view.dcs.history_end = (struct timeline_entry){ 1, VIEW_LSN };
    view.pg.position = view.pg.standby.replayed = VIEW_LSN;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.position = view.pg.standby.replayed = VIEW_LSN + 100;
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.dcs.history_end = (struct timeline_entry){ 2, VIEW_LSN + 500 };
    view.dcs.history = (struct timeline){ 3, 2, { { 1, VIEW_LSN }, view.dcs.history_end } };
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.dcs.confirmed_exists = true; /* so /history is not this cluster's */
    view.dcs.confirmed_lsn = VIEW_LSN + 100;
    DECIDES(&view, "race", ACT_ACQUIRE);
}
END_TEST

START_TEST(a_record_before_the_fork_proves_no_divergence)
{
    struct view view;
    leader_on_two(&view);
    down(&view, false, false);
    view.pg.position = VIEW_LSN - 100;
    view.pg.down.continues_at = VIEW_LSN - 1;
    ck_assert_int_eq(history_compare(&view, HISTORY_OF_LEADER), HISTORY_SAME);
    down(&view, true, false);
    view.pg.down.fork_checked = true;
    ck_assert_int_eq(admission_of(&view), ADMISSION_UNCHECKED);
}
END_TEST

/* a is stopped on a timeline 2 of its own, which began at a recovery target. */
static void recovered_to_a_target(struct view *view)
{
    leader_on_two(view);
    down(view, true, true);
    view->pg.timeline =
        (struct timeline){ .tli = 2, .n = 1, .entries = { { 1, VIEW_LSN - 8 } }, .targeted = true };
}

/* docs/backup/restore.md, "Restoring a member by hand". */
START_TEST(data_that_was_recovered_by_hand_is_kept)
{
    struct view view;
    recovered_to_a_target(&view);
    view.policy.clone_on_divergence = view.policy.auto_reclone = true;
    view.policy.use_rewind = _i == 0;
    expect(&view, ACT_WAIT, "recovered to a target by hand");
    ck_assert(repair(&view, HISTORY_DIVERGED).needs_reinit);
}
END_TEST

START_TEST(an_ancestors_number_can_be_reused_too)
{
    const struct timeline own = { 3, 2, { { 1, 0x100 }, { 2, 0x300 } } };
    struct timeline source = { 2, 1, { { 1, 0x200 } } };
    ck_assert(history_reuses_number(&source, &own));
    source.entries[0].switch_at = 0x100;
    ck_assert(!history_reuses_number(&source, &own));
    source = (struct timeline){ 4, 2, { { 1, 0x100 }, { 2, 0x200 } } };
    ck_assert(!history_reuses_number(&source, &own));
}
END_TEST

START_TEST(a_recovery_target_that_is_not_this_members_own_protects_nothing)
{
    struct view view;
    recovered_to_a_target(&view);
    view.policy.standby_cluster = true; /* the remote began the timeline */
    view.pg.timeline.tli = 3;
    expect(&view, ACT_REWIND, "has diverged");

    recovered_to_a_target(&view); /* the whole cluster was on it */
    view.dcs.confirmed =
        (struct timeline){ .tli = 3, .n = 2, .entries = { { 1, VIEW_LSN - 8 }, { 2, VIEW_LSN } } };
    view_edit_peer(&view, "b")->member.timeline = 3;
    expect(&view, ACT_REWIND, "has diverged");

    recovered_to_a_target(&view); /* timeline 1 begins at no target, and has no entry to read */
    view.pg.timeline = (struct timeline){ .tli = 1, .targeted = true };
    expect(&view, ACT_REWIND, "has diverged");
}
END_TEST

START_TEST(data_that_was_recovered_by_hand_is_kept_for_an_unknown_history)
{
    struct view view;
    recovered_to_a_target(&view);
    view_edit_peer(&view, "b")->member.timeline = 3; /* of unknown content */
    view.pg.down.fork_checked = true;
    view.policy.clone_on_divergence = view.policy.auto_reclone = true;
    view.policy.use_rewind = _i == 0;
    ck_assert(DECIDES(&view, "rewind-stopped", ACT_WAIT).needs_reinit);
}
END_TEST

/* Two interrupted promotions can choose the same number. */
START_TEST(the_latest_timeline_is_recognized_by_its_fork)
{
    struct view view;
    leader_on_two(&view);
    view.dcs.history_end = view.dcs.confirmed.entries[0];
    ck_assert(!history_is_latest(&view));
    view.pg.timeline = view.dcs.confirmed;
    ck_assert(history_is_latest(&view));
    view.pg.timeline.entries[0].switch_at--;
    ck_assert(!history_is_latest(&view));
    view.pg.timeline.tli++; /* promoted, and /history is not written yet */
    ck_assert(history_is_latest(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/history");
    TCase *tests = tcase_create("history");
    tcase_add_test(tests, standby);
    tcase_add_test(tests, stopped_primary);
    tcase_add_test(tests, crashed_primary);
    tcase_add_test(tests, leader_history);
    tcase_add_test(tests, own_history_unknown);
    tcase_add_test(tests, surplus_wal);
    tcase_add_test(tests, a_held_member_does_not_lead_without_the_archives_later_timeline);
    tcase_add_test(tests, a_snapshot_of_the_leader_is_admitted_once_that_responds);
    tcase_add_test(tests, a_crashed_primary_that_loses_the_race_is_compared);
    tcase_add_test(tests, a_clone_that_begins_diverged_is_repeated_once);
    tcase_add_loop_test(tests, diverged_while_starting, 0, 2);
    tcase_add_test(tests, mends);
    tcase_add_loop_test(tests, never_clones_for_an_unknown_history, 0, 2);
    tcase_add_test(tests, rewinds_that_do_not_help_count_as_failed);
    tcase_add_test(tests, mends_after_the_checkpoint);
    tcase_add_test(tests, a_search_without_a_result_is_repeated);
    tcase_add_test(tests, mends_without_rewind);
    tcase_add_test(tests, mends_later);
    tcase_add_test(tests, mends_only_in_the_known_dcs);
    tcase_add_test(tests, clones_for_missing_wal);
    tcase_add_test(tests, a_fork_before_the_kept_entries_is_unknown);
    tcase_add_loop_test(tests, every_stopped_standby_is_searched, 0, 2);
    tcase_add_test(tests, without_a_leader_the_newest_history_file_decides);
    tcase_add_test(tests, a_delayed_standby_replays_up_to_the_fork_first);
    tcase_add_test(tests, a_member_past_the_last_fork_does_not_lead);
    tcase_add_test(tests, a_record_before_the_fork_proves_no_divergence);
    tcase_add_loop_test(tests, data_that_was_recovered_by_hand_is_kept, 0, 2);
    tcase_add_test(tests, a_recovery_target_that_is_not_this_members_own_protects_nothing);
    tcase_add_test(tests, an_ancestors_number_can_be_reused_too);
    tcase_add_loop_test(tests, data_that_was_recovered_by_hand_is_kept_for_an_unknown_history, 0,
                        2);
    tcase_add_test(tests, the_latest_timeline_is_recognized_by_its_fork);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
