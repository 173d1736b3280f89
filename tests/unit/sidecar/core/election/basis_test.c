/* V5: the basis of a promotion, and its one order. */
#include "sidecar/core/election/basis.h"

#include <check.h>

#include "base/text.h"
#include "cluster/pooler_json.h"
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/machine.h"
#include "sidecar/core/plan/dcs_step.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/archive_use.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static const struct plan_memory nothing;

/* b was the primary and is lost. Every standby has a restore_command. */
static void races(bool synchronous)
{
    view_of_leaderless(&view);
    copy_member_name(view.dcs.holder.name, "b");
    view.dcs.own_status = FACT_FALSE;
    view.pg.standby.archive = view_edit_peer(&view, "b")->asked = true;
    view.memory.no_primary_since = mono_add(view.now, -VIEW_TTL_MS);
    view.policy.sync_on = synchronous;
    if (!synchronous)
        view.dcs.sync = (struct sync_state){ .exists = false };
}

/* a was the primary, and has since started as a standby. b has acquired the key once. */
static void returns(bool synchronous)
{
    races(synchronous);
    view.dcs.own_status = FACT_TRUE;
    view.dcs.holder.race.basis = synchronous ? BASIS_SYNC : BASIS_ARCHIVE;
    if (synchronous) {
        copy_member_name(view.dcs.sync.leader, "a");
        view.dcs.sync.standbys = view_names("b", NULL);
    }
}

/* Returns the step's place in the plan, or -1. */
static int place_of(const struct plan *plan, enum step_kind kind)
{
    for (size_t i = 0; i < plan->n; i++)
        if (plan->steps[i].kind == kind)
            return (int)i;
    return -1;
}

static struct plan planned(const char *rule, enum action action)
{
    const struct decision decision = DECIDES(&view, rule, action);
    return plan_for_decision(&view, &decision);
}

static enum gate_verdict verdict_at_s4(const struct plan *plan)
{
    int at = place_of(plan, view.policy.sync_on ? STEP_WRITE_SYNC : STEP_RESERVE_TIMELINE);
    return gate_for_step(&view, plan, (size_t)at, &nothing).verdict;
}

static struct txn built(struct step step)
{
    struct keeper keeper = { .lease = view.lease };
    struct dcs_step op;
    const struct dcs_step_input input = { .step = &step,
                                          .view = &view,
                                          .memory = &nothing,
                                          .self = "a",
                                          .now = view.now,
                                          .deadline = MONO_NEVER };
    ck_assert_int_eq(dcs_step_begin(&op, &keeper, &input, NULL), ERR_OK);
    return op.txn;
}

/* Returns the revision of /failover that the step compares, or -1. */
static int64_t compared_request(struct step step)
{
    const struct txn txn = built(step);
    for (size_t i = 0; i < txn.n_compares; i++)
        if (txn.compares[i].key == TXN_FAILOVER)
            return txn.compares[i].number;
    return -1;
}

static struct member published(void)
{
    const struct machine machine = { .view = &view };
    struct member member = { .pause = false };
    machine_fill_member(&machine, &member);
    return member;
}

/* --- the archive --- */

START_TEST(a_new_sidecar_does_not_promote_a_server_without_its_restore_command)
{
    struct archive_use use = archive_use_new();
    races(false);
    const struct plan plan = planned("race", ACT_ACQUIRE);
    view.pg.standby.archive = false;
    view.pg.pending_reload = true;
    (void)archive_use_update(&use, &(struct archive_facts){ .lacks_command = true }, &view);
    DECIDES(&view, "restore-stalled", ACT_RELOAD);
    view_acquire(&view);
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_YIELDS);
}
END_TEST

/* In asynchronous (0) and synchronous (1) mode; then with a /status that names nobody. */
START_TEST(a_member_that_lacks_its_published_wal_reads_the_archive)
{
    returns(_i % 2 == 1);
    if (_i >= 2) {
        view.dcs.own_status = FACT_UNKNOWN;
        view.dcs.holder = (struct lease_holder){ .exists = true, .released = true, .name = "a" };
    }
    ck_assert(archive_need_exists(&view) == (_i == 2));
    view.dcs.optime++;
    const struct plan plan = planned("race", ACT_ACQUIRE);
    ck_assert_int_gt(place_of(&plan, STEP_READ_ARCHIVE), 0);
    view_acquire(&view);
    view.pg.position++; /* the archive can have more than was published */
    ck_assert(archive_need_exists(&view));
    view_reserve(&view);
    view.lease.owns_key = view.dcs.leader_exists = false;
    ck_assert(archive_need_exists(&view));
}
END_TEST

START_TEST(the_author_of_status_is_no_longer_intact_once_another_has_reserved_a_timeline)
{
    returns(false);
    view.dcs.reserved_timeline = 2;
    copy_member_name(view.dcs.reserved_by, "b");
    ck_assert(archive_need_exists(&view));
}
END_TEST

START_TEST(the_archive_is_read_before_s4_and_after_pre_promote)
{
    races(false);
    view.policy.pre_promote = true;
    view.policy.sync_on = _i;
    const struct plan plan = planned("race", ACT_ACQUIRE);
    int reads = place_of(&plan, STEP_READ_ARCHIVE);
    ck_assert_int_gt(reads, place_of(&plan, STEP_PRE_PROMOTE));
    ck_assert_int_lt(reads, place_of(&plan, _i ? STEP_WRITE_SYNC : STEP_RESERVE_TIMELINE));
}
END_TEST

START_TEST(a_cluster_without_an_archive_does_not_wait_for_one)
{
    races(false);
    view.pg.standby.archive = false;
    view.dcs.optime++;
    const struct plan plan = planned("race", ACT_ACQUIRE);
    ck_assert_int_eq(place_of(&plan, STEP_READ_ARCHIVE), -1);
    view_acquire(&view);
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_OPEN);
    view.pg.standby.archive = true;
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_YIELDS);
}
END_TEST

static void assert_needs_no_archive(void)
{
    struct archive_use use = archive_use_new(); /* each time, the sidecar is a new one */
    view.memory = (struct memory){ .rewinds = 0 };
    ck_assert(!archive_use_update(&use, &(struct archive_facts){ .has_repository = true }, &view)
                   .fetching);
    ck_assert(!archive_need_exists(&view));
}

/* /status names the lost primary (0), or nobody (1). */
START_TEST(a_synchronous_standby_needs_the_archive_at_no_point)
{
    races(true);
    view.dcs.own_status = _i ? FACT_UNKNOWN : FACT_FALSE;
    view.dcs.optime += 8;
    assert_needs_no_archive();
    const struct plan plan = planned("race", ACT_ACQUIRE);
    ck_assert_int_eq(place_of(&plan, STEP_READ_ARCHIVE), -1);
    view_acquire(&view);
    assert_needs_no_archive();
    view_reserve(&view);
    assert_needs_no_archive();
    view.pg.standby.restore_stalled_ms = VIEW_TTL_MS;
    ck_assert(archive_need_allows_bypass(&view));
    view.lease.owns_key = view.dcs.leader_exists = false;
    assert_needs_no_archive();
}
END_TEST

/* The record has none (0), or is from before this member's time as the leader (1). */
START_TEST(a_basis_that_is_missing_or_spent_permits_nothing)
{
    races(true);
    view_acquire(&view);
    if (_i == 0)
        view.dcs.holder.race.basis = BASIS_UNKNOWN;
    else
        view.dcs.status_revision = VIEW_RACE_REVISION + 1;
    ck_assert(archive_need_exists(&view));
    DECIDES(&view, "promote", ACT_PROMOTE);
}
END_TEST

START_TEST(a_handover_counts_only_for_a_successor_that_has_the_wal)
{
    races(false);
    view_ask_failover(&view, "b", "a");
    view.dcs.holder.mod_revision = view.dcs.failover.mod_revision;
    ck_assert(!archive_need_exists(&view));
    view.dcs.optime++;
    ck_assert(archive_need_exists(&view));

    const struct step release = { STEP_RELEASE_KEY, .needs_clean_stop = true, .name = "b" };
    view_of_lost_postmaster(&view);
    view.pg.down.clean_stop = true;
    struct peer *b = view_edit_peer(&view, "b");
    b->answered = true;
    b->timeline = view.pg.timeline;
    b->position = view.pg.position;
    ck_assert_str_eq(built(release).candidate, "");
    b->position += 120;
    ck_assert_str_eq(built(release).candidate, "b");
}
END_TEST

/* --- V4 --- */

START_TEST(an_abandoned_acquisition_leaves_v4_in_force)
{
    returns(true);
    struct peer *b = view_edit_peer(&view, "b");
    b->answered = b->in_recovery = b->member.tags.nofailover = true;
    b->timeline = view.pg.timeline;
    b->position = b->replayed = view.pg.position;
    DECIDES(&view, "race", ACT_ACQUIRE);
    b->position = b->replayed = view.pg.position + 56;
    const struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "b has WAL that this member has lost");
}
END_TEST

/* --- a member with all commits returns --- */

START_TEST(a_candidate_yields_to_a_member_with_all_commits_until_s4)
{
    const struct step wait = { .kind = STEP_READ_ARCHIVE };
    races(false);
    const struct plan plan = planned("race", ACT_ACQUIRE);
    view_acquire(&view);
    struct member *b = &view_edit_peer(&view, "b")->member;
    b->receive_lsn = b->xlog_location = view.pg.position;
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_OPEN);
    b->complete = true;
    view_edit_peer(&view, "b")->asked = false;
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_YIELDS);
    ck_assert_int_eq(step_check_condition(&view, &wait, &nothing), AWAIT_FAILED);
    DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
    ck_assert(published().tags.nofailover);
    ck_assert_int_eq(built((struct step){ STEP_RELEASE_KEY }).holder.race.basis, BASIS_ARCHIVE);
    view.pg.position += 56; /* the other has lost WAL that it had not published */
    DECIDES(&view, "promote", ACT_PROMOTE);
    view.pg.position -= 56;
    view_reserve(&view);
    DECIDES(&view, "promote", ACT_PROMOTE);
}
END_TEST

START_TEST(a_candidate_with_all_commits_yields_to_nobody)
{
    races(true);
    view_acquire(&view);
    view_edit_peer(&view, "b")->member.complete = view_edit_peer(&view, "b")->answered = true;
    view_edit_peer(&view, "b")->member.receive_lsn = view.pg.position;
    view_ask_failover(&view, "", "b");
    view.dcs.failover.mod_revision = VIEW_RACE_REVISION + 1;
    DECIDES(&view, "promote", ACT_PROMOTE);
}
END_TEST

START_TEST(a_failover_to_another_member_ends_the_wait_for_the_archive)
{
    races(false);
    view_ask_failover(&view, "", "b");
    view_acquire(&view);
    DECIDES(&view, "promote", ACT_PROMOTE); /* the race has passed over that one */
    view.dcs.failover.mod_revision = VIEW_RACE_REVISION + 1;
    DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
}
END_TEST

static void other_waits_for_the_archive(void)
{
    returns(false);
    view.dcs.leader_exists = true;
    copy_member_name(view.dcs.leader, "b");
    view.dcs.holder.released = false;
    view.dcs.holder.mod_revision = view.dcs.leader_create_revision = VIEW_RACE_REVISION;
    view_edit_peer(&view, "b")->member.role = MEMBER_ROLE_REPLICA;
}

START_TEST(the_last_primary_starts_only_for_a_candidate_that_may_lack_commits)
{
    other_waits_for_the_archive();
    view.guard.tree_alive = view.pg.in_recovery = false;
    view.pg.state = PG_DOWN;
    view.pg.down.was_primary = true;
    view.pg.down.unmanaged = FACT_FALSE;
    view.memory.failed_to_lead_at = view.now; /* it makes no offer, but a failover can name it */
    DECIDES(&view, "start-standby", ACT_START_STANDBY);
    if (_i == 0)
        view.dcs.holder.race.basis = BASIS_SYNC;
    if (_i == 1)
        view.dcs.holder.race.basis = BASIS_UNKNOWN;
    if (_i == 2)
        view.pg.state_since = view.now;
    if (_i == 3) {
        view.dcs.reserved_timeline = 2;
        copy_member_name(view.dcs.reserved_by, "b");
    }
    DECIDES(&view, "rewind-stopped", ACT_WAIT);
}
END_TEST

START_TEST(only_a_member_that_would_lead_offers_its_commits)
{
    other_waits_for_the_archive();
    ck_assert(published().complete);
    view.dcs.optime += _i == 0;
    view.tags.nofailover = _i == 1;
    view.policy.pause = _i == 2;
    if (_i == 3)
        view.memory.pre_promote_failed_at = mono_add(view.now, -VIEW_TTL_MS);
    if (_i == 4)
        view.dcs.status_revision = VIEW_RACE_REVISION + 1;
    ck_assert(!published().complete);
}
END_TEST

/* --- requests --- */

/* The failover has passed over the lag (0), the votes (1) or /sync (2). */
START_TEST(a_promotion_that_rests_on_a_request_ends_with_it)
{
    races(_i != 0);
    view.dcs.optime += _i == 0 ? 2 << 20 : 0;
    view.dcs.sync.quorum = _i == 1;
    if (_i != 0)
        view.dcs.sync.standbys = view_names("c", _i == 1 ? "a" : NULL);
    view.pg.standby.upstream[0] = '\0';
    view_ask_failover(&view, "", "a");
    view.dcs.failover.age_ms = VIEW_TTL_MS / 2;
    const struct plan plan = planned("race", ACT_ACQUIRE);
    const struct step s4 = plan.steps[place_of(&plan, STEP_PROMOTE) - 1];
    const struct race race = built((struct step){ STEP_ACQUIRE_KEY }).holder.race;
    ck_assert(race.basis == BASIS_ARCHIVE && race.request == view.dcs.failover.mod_revision);
    view_acquire(&view);
    view.dcs.failover.age_ms = INT64_MAX; /* as a new sidecar sees it */
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_OPEN);
    ck_assert_int_eq(compared_request(s4), race.request);
    ck_assert_int_eq(built(s4).basis, BASIS_ARCHIVE);
    view.dcs.failover = (struct failover_request){ .exists = false };
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_YIELDS);
    DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
}
END_TEST

START_TEST(an_ordinary_promotion_compares_no_request)
{
    races(_i);
    view_acquire(&view);
    ck_assert_int_eq(compared_request((struct step){ STEP_RESERVE_TIMELINE }), -1);
}
END_TEST

START_TEST(an_adoption_keeps_the_basis)
{
    races(true);
    view_ask_failover(&view, "", "a");
    view_acquire(&view);
    view.lease.owns_key = false;
    view.guard.lease_id = VIEW_LEASE;
    view.guard.has_deadline = true;
    const struct race race = built((struct step){ STEP_ADOPT_KEY }).holder.race;
    ck_assert(race.basis == BASIS_SYNC && race.accepts_loss);
    ck_assert_int_eq(race.request, view.dcs.failover.mod_revision);
}
END_TEST

/* --- reloads --- */

START_TEST(only_a_race_that_lasts_makes_way_for_a_reload)
{
    races(false);
    view.pg.pending_reload = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.holder.released = false;
    DECIDES(&view, "race", ACT_WAIT);
    view.requests.reload = true;
    DECIDES(&view, "race", ACT_RELOAD);
    view.requests.reload = false;
    view.tags.nofailover = true;
    const struct decision decision = DECIDES(&view, "race", ACT_RELOAD);
    SAYS(decision, "nofailover");
}
END_TEST

/* Its start failed (0), or it crashed before S4 (1), after its promotion (2) or between them (3).
 * A failure in an earlier outage (4) does not count, nor does the first crash of a primary (5). */
START_TEST(a_member_that_has_failed_to_lead_offers_nothing)
{
    view_of_lost_postmaster(&view);
    view.pg.start_failures = _i == 0 || _i == 4;
    view.pg.in_recovery = _i == 1;
    view.memory.promoted_at.ms = _i == 2 ? view.now.ms : 0;
    basis_update_memory(&view);
    const struct mono failed_at = view.memory.failed_to_lead_at;
    other_waits_for_the_archive();
    view.memory.failed_to_lead_at = failed_at;
    if (_i == 3) {
        view.dcs.reserved_timeline = 2;
        view.dcs.reserved_basis = BASIS_LAST_PRIMARY;
        copy_member_name(view.dcs.reserved_by, "a");
    }
    if (_i == 4)
        view.memory.no_primary_since = mono_add(failed_at, VIEW_TTL_MS);
    ck_assert(published().complete == (_i >= 4));
}
END_TEST

START_TEST(a_candidate_reads_the_repository_past_the_published_position)
{
    struct archive_use use = archive_use_new();
    const struct archive_facts facts = { .has_repository = true };
    races(false);
    view.pg.standby.archive = false;
    view.pg.repository = true;
    ck_assert(!archive_use_update(&use, &facts, &view).fetching);
    const struct plan plan = planned("race", ACT_ACQUIRE);
    ck_assert_int_gt(place_of(&plan, STEP_READ_ARCHIVE), 0);
    view_acquire(&view);
    use = archive_use_new(); /* a new sidecar */
    ck_assert(archive_use_update(&use, &facts, &view).fetching);
    ck_assert_int_eq(verdict_at_s4(&plan), GATE_YIELDS); /* until the reload */
}
END_TEST

START_TEST(the_offer_of_a_silent_member_is_ignored)
{
    races(false);
    view_acquire(&view);
    ck_assert(!basis_polls_offer(&view));
    struct peer *b = view_edit_peer(&view, "b");
    b->member.receive_lsn = b->member.xlog_location = view.pg.position;
    b->member.complete = true;
    ck_assert(basis_polls_offer(&view));
    DECIDES(&view, "promote", ACT_PROMOTE);
    b->answered = b->in_recovery = true;
    ck_assert_ptr_eq(basis_yields_to(&view), b);
}
END_TEST

/* The candidate has that position (0), a failover has given it up (1), or the archive has it (2). */
START_TEST(only_s4_deletes_the_confirmed_position)
{
    races(true);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.confirmed_lsn = view.pg.position + (lsn_t)_i;
    view_ask_failover(&view, "", "a");
    const struct plan plan = planned("race", ACT_ACQUIRE);
    ck_assert_int_eq(place_of(&plan, STEP_DROP_CONFIRMED), -1);
    view_acquire(&view);
    view.pg.position += _i == 2 ? 2 : 0;
    const struct txn txn = built(plan.steps[place_of(&plan, STEP_WRITE_SYNC)]);
    int deletions = 0;
    for (size_t i = 0; i < txn.n_writes; i++)
        deletions += txn.writes[i].key == TXN_CONFIRMED && txn.writes[i].deletes;
    ck_assert_int_eq(deletions, _i == 1);
}
END_TEST

START_TEST(a_candidate_whose_replay_hangs_stops_reading_the_archive)
{
    races(false);
    const struct plan plan = planned("race", ACT_ACQUIRE);
    view_acquire(&view);
    ck_assert_ptr_null(candidate_objection(&view));
    view.memory.replay.stall = REPLAY_STALL_HUNG;
    const struct step *read = &plan.steps[place_of(&plan, STEP_READ_ARCHIVE)];
    ck_assert_int_eq(step_check_condition(&view, read, &nothing), AWAIT_FAILED);
    DECIDES(&view, "not-fit-to-lead", ACT_RELEASE);
}
END_TEST

START_TEST(a_reservation_below_the_own_timeline_is_spent)
{
    returns(false);
    view.pg.timeline.tli = 3;
    view.dcs.reserved_timeline = 2;
    copy_member_name(view.dcs.reserved_by, "b");
    ck_assert(basis_is_last_copy(&view));
    view.dcs.reserved_timeline = 3;
    ck_assert(!basis_is_last_copy(&view));
}
END_TEST

START_TEST(a_stopped_leader_vouches_only_for_a_successor_with_its_shutdown_record)
{
    view_of_lost_postmaster(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.pg.down.clean_stop = true;
    view_ask_failover(&view, "a", "b");
    struct peer *b = view_edit_peer(&view, "b");
    b->answered = true;
    b->timeline = view.pg.timeline;
    b->position = view.pg.position + (_i ? 120 : 0);
    const struct plan plan =
        plan_for_decision(&view, &(struct decision){ .action = ACT_RELEASE, .peer = "b" });
    ck_assert_str_eq(built(plan.steps[plan.n - 1]).candidate, _i ? "b" : "");
}
END_TEST

START_TEST(only_a_candidate_looks_for_a_later_timeline)
{
    view_of_standby(&view);
    view.dcs.optime = VIEW_LSN + 100;
    view.dcs.timeline = 2;
    view.dcs.sync = (struct sync_state){ .exists = false };
    ck_assert(!archive_need_has_later_timeline(&view));
    view.dcs.leader_exists = false;
    ck_assert(archive_need_has_later_timeline(&view));
}
END_TEST

START_TEST(a_primary_with_less_wal_than_it_published_is_not_intact)
{
    view_of_leader(&view);
    view.dcs.own_status = FACT_TRUE;
    ck_assert(basis_is_intact_primary(&view));
    view.dcs.optime++;
    ck_assert(!basis_is_intact_primary(&view));
}
END_TEST

START_TEST(a_reserved_handover_outlasts_its_request)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    ck_assert_int_eq(basis_of_promotion(&view), BASIS_ARCHIVE);
    text_copy(view.dcs.reserved_by, sizeof(view.dcs.reserved_by), "a");
    view.dcs.reserved_timeline = 2;
    view.dcs.reserved_basis = BASIS_HANDOVER;
    ck_assert_int_eq(basis_of_promotion(&view), BASIS_HANDOVER);
}
END_TEST

START_TEST(hung_replay_makes_a_synchronous_standby_depend_on_the_request)
{
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "a");
    view_acquire(&view);
    ck_assert(!basis_rests_on_request(&view));
    view.memory.replay.stall = REPLAY_STALL_HUNG;
    ck_assert(basis_rests_on_request(&view));
}
END_TEST

START_TEST(a_request_cannot_overrule_a_reserved_promotion)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view_acquire(&view);
    view_ask_failover(&view, "", "b");
    ck_assert(!basis_is_overruled(&view));
    view.dcs.failover.mod_revision = VIEW_RACE_REVISION + 1;
    ck_assert(basis_is_overruled(&view));
    view_reserve(&view);
    ck_assert(!basis_is_overruled(&view));
}
END_TEST

START_TEST(a_member_on_an_unrecorded_later_timeline_does_not_yield)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.peers[0].member.complete = true;
    ck_assert_ptr_nonnull(basis_yields_to(&view));
    view.pg.timeline.tli = 2;
    ck_assert_ptr_null(basis_yields_to(&view));
}
END_TEST

START_TEST(an_offer_needs_a_running_standby_and_etcd)
{
    view_of_leaderless(&view);
    text_copy(view.dcs.holder.name, sizeof(view.dcs.holder.name), "b");
    view.dcs.holder.race.basis = BASIS_ARCHIVE;
    view.memory.no_primary_since = view.now;
    ck_assert(candidate_offers_all_commits(&view));
    view.dcs.reachable = false;
    ck_assert(!candidate_offers_all_commits(&view));
    view.dcs.reachable = true;
    view.pg.state = PG_STOPPING;
    ck_assert(!candidate_offers_all_commits(&view));
}
END_TEST

START_TEST(a_member_that_is_to_stop_makes_no_offer)
{
    view_of_leaderless(&view);
    text_copy(view.dcs.holder.name, sizeof(view.dcs.holder.name), "b");
    view.dcs.holder.race.basis = BASIS_ARCHIVE;
    view.memory.no_primary_since = view.now;
    view.policy.stopped = true;
    ck_assert(!candidate_offers_all_commits(&view));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/basis");
    TCase *tests = tcase_create("promotion");
    tcase_add_test(tests, a_new_sidecar_does_not_promote_a_server_without_its_restore_command);
    tcase_add_loop_test(tests, a_member_that_lacks_its_published_wal_reads_the_archive, 0, 4);
    tcase_add_test(tests,
                   the_author_of_status_is_no_longer_intact_once_another_has_reserved_a_timeline);
    tcase_add_loop_test(tests, the_archive_is_read_before_s4_and_after_pre_promote, 0, 2);
    tcase_add_test(tests, a_cluster_without_an_archive_does_not_wait_for_one);
    tcase_add_loop_test(tests, a_synchronous_standby_needs_the_archive_at_no_point, 0, 2);
    tcase_add_loop_test(tests, a_basis_that_is_missing_or_spent_permits_nothing, 0, 2);
    tcase_add_test(tests, an_abandoned_acquisition_leaves_v4_in_force);
    tcase_add_test(tests, a_candidate_yields_to_a_member_with_all_commits_until_s4);
    tcase_add_test(tests, a_candidate_with_all_commits_yields_to_nobody);
    tcase_add_test(tests, a_failover_to_another_member_ends_the_wait_for_the_archive);
    tcase_add_loop_test(tests, the_last_primary_starts_only_for_a_candidate_that_may_lack_commits,
                        0, 4);
    tcase_add_loop_test(tests, only_a_member_that_would_lead_offers_its_commits, 0, 5);
    tcase_add_loop_test(tests, a_promotion_that_rests_on_a_request_ends_with_it, 0, 3);
    tcase_add_loop_test(tests, an_ordinary_promotion_compares_no_request, 0, 2);
    tcase_add_test(tests, an_adoption_keeps_the_basis);
    tcase_add_test(tests, only_a_race_that_lasts_makes_way_for_a_reload);
    tcase_add_test(tests, a_handover_counts_only_for_a_successor_that_has_the_wal);
    tcase_add_loop_test(tests, a_member_that_has_failed_to_lead_offers_nothing, 0, 6);
    tcase_add_test(tests, a_candidate_reads_the_repository_past_the_published_position);
    tcase_add_test(tests, the_offer_of_a_silent_member_is_ignored);
    tcase_add_loop_test(tests, only_s4_deletes_the_confirmed_position, 0, 3);
    tcase_add_test(tests, a_candidate_whose_replay_hangs_stops_reading_the_archive);
    tcase_add_test(tests, a_reservation_below_the_own_timeline_is_spent);
    tcase_add_loop_test(
        tests, a_stopped_leader_vouches_only_for_a_successor_with_its_shutdown_record, 0, 2);
    tcase_add_test(tests, only_a_candidate_looks_for_a_later_timeline);
    tcase_add_test(tests, a_primary_with_less_wal_than_it_published_is_not_intact);
    tcase_add_test(tests, a_reserved_handover_outlasts_its_request);
    tcase_add_test(tests, hung_replay_makes_a_synchronous_standby_depend_on_the_request);
    tcase_add_test(tests, a_request_cannot_overrule_a_reserved_promotion);
    tcase_add_test(tests, a_member_on_an_unrecorded_later_timeline_does_not_yield);
    tcase_add_test(tests, an_offer_needs_a_running_standby_and_etcd);
    tcase_add_test(tests, a_member_that_is_to_stop_makes_no_offer);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
