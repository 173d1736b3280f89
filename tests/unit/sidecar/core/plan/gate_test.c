/* I2, H2, V3: the evidence that an irreversible step needs. */
#include "sidecar/core/plan/gate.h"

#include <check.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/run.h"
#include "tests/unit/support/suite.h"
#include "tests/unit/support/view_stub.h"

static struct view view;
static const struct plan_memory nothing;

static struct member *other(void)
{
    return &view_edit_peer(&view, "b")->member;
}

static void damage(void)
{
    text_copy(view.pg.damage, sizeof(view.pg.damage), "a file is missing");
}

static enum gate_verdict verdict(enum action action, enum step_kind kind)
{
    const struct plan plan = { action, 1, { { .kind = kind, .name = "b" } }, "b" };
    const struct plan_memory memory = { .config_mod_revision = view.dcs.config_mod_revision };
    return gate_for_step(&view, &plan, 0, &memory).verdict;
}

static bool alarm_has(const char *words)
{
    static struct alarms alarms;
    const struct decision decision = decide(&view);
    alarm_clear(&alarms, ALARM_DATA_DAMAGED);
    damage_raise_alarm(&alarms, &view, &decision);
    return strstr(alarms.message[ALARM_DATA_DAMAGED], words) != NULL;
}

START_TEST(a_promotion_ends_with_the_consent_that_it_needs)
{
    const bool outside_sync = _i == 0, lacks_confirmed = _i == 1, needs = _i != 2;
    const struct step wait = { .kind = STEP_READ_ARCHIVE };
    view_of_leaderless(&view);
    copy_member_name(view.dcs.sync.leader, "c");
    view.dcs.sync.standbys = view_names(outside_sync ? "b" : "a", NULL);
    view.dcs.confirmed_exists = true;
    view.dcs.confirmed = view.pg.timeline;
    view.dcs.confirmed_lsn = view.pg.position + lacks_confirmed;
    view_ask_failover(&view, "", "a");
    view_acquire(&view);
    ck_assert_int_eq(verdict(ACT_PROMOTE, STEP_WRITE_SYNC), GATE_OPEN);
    ck_assert_int_eq(step_check_condition(&view, &wait, &nothing), AWAIT_YES);
    view_ask_failover(&view, "", "b");
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_WRITE_SYNC), needs ? GATE_YIELDS : GATE_OPEN);
    ck_assert_int_eq(verdict(ACT_PROMOTE, STEP_WRITE_SYNC), needs ? GATE_YIELDS : GATE_OPEN);
    ck_assert_int_eq(step_check_condition(&view, &wait, &nothing),
                     needs ? AWAIT_FAILED : AWAIT_YES);
    DECIDES(&view, needs ? "not-fit-to-lead" : "promote", needs ? ACT_RELEASE : ACT_PROMOTE);
}
END_TEST

START_TEST(a_damaged_standby_leads_only_by_a_failover_after_the_loss)
{
    struct member member = { .damaged = false };
    view_of_leaderless(&view);
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.pg.checking = true;
    ck_assert(!DECIDES(&view, "race", ACT_WAIT).race_blocked);
    view.pg.followed = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    damage();
    ck_assert(DECIDES(&view, "race", ACT_WAIT).race_blocked && alarm_has("reinit a"));
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_WRITE_SYNC), GATE_CLOSED);
    gate_fill_member(&view, &member);
    ck_assert(member.damaged && member.tags.nofailover && !member.checking);
    view_ask_failover(&view, "b", "a");
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "c");
    DECIDES(&view, "race", ACT_WAIT);
    view_ask_failover(&view, "", "a");
    view.dcs.failover.after_leader_loss = false;
    DECIDES(&view, "race", ACT_WAIT);
    view.dcs.failover.after_leader_loss = true;
    DECIDES(&view, "race", ACT_ACQUIRE);
    view.dcs.failover.age_ms = VIEW_TTL_MS;
    DECIDES(&view, "race", ACT_WAIT);
}
END_TEST

START_TEST(the_leader_key_does_not_make_an_early_request_accept_damage)
{
    struct failover_request *request = &view.dcs.failover;
    view_of_leaderless(&view);
    view_ask_failover(&view, "", "a");
    request->after_leader_loss = _i == 1;
    view_acquire(&view);
    request->age_ms = VIEW_TTL_MS;
    damage();
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_WRITE_SYNC), _i == 1 ? GATE_OPEN : GATE_CLOSED);
    request->mod_revision += 2;
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_WRITE_SYNC), _i == 1 ? GATE_OPEN : GATE_CLOSED);
}
END_TEST

START_TEST(a_standby_leader_keeps_the_consent_only_for_a_pending_promotion)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.policy.standby_cluster = true;
    view.policy.promoting = _i >= 1;
    view_ask_failover(&view, "", "a");
    view_acquire(&view);
    view.dcs.status_revision = VIEW_RACE_REVISION + 1;
    view.dcs.failover.age_ms = _i == 2 ? CONSENT_MS : VIEW_TTL_MS;
    view.policy.promoting = true;
    struct decision decision = { .action = ACT_WAIT };
    ck_assert(rule_failover_request_done(&view, &decision) == (_i != 1));
    view.dcs.failover.exists = _i == 1;
    view.policy.standby_cluster = view.policy.promoting = false;
    view.memory.promotion.cleared_for = view.lease.create_revision;
    damage();
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_RESERVE_TIMELINE),
                     _i == 1 ? GATE_OPEN : GATE_CLOSED);
}
END_TEST

START_TEST(a_damaged_standby_waits_for_the_primary_in_every_mode)
{
    view_of_leaderless(&view);
    view.dcs.sync.quorum = 1;
    if (_i == 0)
        view.dcs.sync = (struct sync_state){ .exists = false };
    other()->state = MEMBER_STOPPED;
    view_edit_peer(&view, "b")->asked = true;
    view.pg.standby.upstream[0] = '\0';
    damage();
    struct decision decision = DECIDES(&view, "race", ACT_WAIT);
    SAYS(decision, "damaged");
    ck_assert_int_eq(verdict(ACT_ACQUIRE, STEP_RESERVE_TIMELINE), GATE_CLOSED);
}
END_TEST

START_TEST(a_damaged_last_primary_yields_only_to_a_complete_copy)
{
    struct member member = { .damaged = false };
    view_of_leader(&view);
    damage();
    gate_fill_member(&view, &member);
    ck_assert(alarm_has("switchover") && member.damaged && !member.tags.nofailover);
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_CLOSED);
    other()->tags.nofailover = true;
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_OPEN);
    view.dcs.sync = (struct sync_state){ .exists = false };
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_CLOSED);
    view.dcs.own_status = FACT_TRUE;
    ck_assert_int_eq(gate_for_leading(&view).verdict, GATE_OPEN);
}
END_TEST

START_TEST(data_is_given_up_only_for_a_sound_running_leader)
{
    static const enum step_kind kinds[] = { STEP_REMOVE_DATA, STEP_SET_ASIDE, STEP_REWIND,
                                            STEP_RECOVER };
    view_of_stopped(&view);
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_OPEN);
    other()->checking = true;
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_PENDING);
    other()->checking = false;
    other()->damaged = true;
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]),
                     kinds[_i] == STEP_SET_ASIDE ? GATE_OPEN : GATE_CLOSED);
    view_of_stopped(&view);
    other()->state = MEMBER_STOPPING;
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_CLOSED);
    view_of_stopped(&view);
    view.dcs.same_cluster = false;
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_CLOSED);
    reinit_request(&view, false);
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_OPEN);
    view.requests.reinit_trusted = true;
    ck_assert_int_eq(verdict(ACT_RECLONE, kinds[_i]), GATE_CLOSED);
}
END_TEST

START_TEST(a_plan_waits_for_the_evidence_and_ends_without_it)
{
    static struct run run;
    struct effects effects = { .cycle_now = false };
    view_of_stopped(&view);
    run.plan = (struct plan){
        ACT_REWIND, 2, { { .kind = STEP_WRITE_DATA_ID }, { .kind = STEP_REWIND, .name = "b" } }
    };
    run_begin(&run, &view, &effects);
    run_operation_ended(&run, ERR_OK, NULL, &effects);
    other()->checking = true;
    run_advance(&run, &view, &effects);
    ck_assert(run.running && run.at == 0);
    other()->damaged = true;
    run_advance(&run, &view, &effects);
    ck_assert(effects.ended.plan == OUTCOME_FAILED && effects.ended.kind == STEP_WRITE_DATA_ID);
}
END_TEST

START_TEST(a_damaged_leader_replaces_no_data)
{
    view_of_stopped(&view);
    view.requests.reinit = other()->damaged = true;
    DECIDES(&view, "reinit", ACT_WAIT);
    ck_assert(alarm_has("failover --candidate a") && reinit_objection(&view, false, false) != NULL);
    view.pg.down.rewinding = true;
    ck_assert(!alarm_has("failover"));
    damage();
    ck_assert(!alarm_has("failover"));
    view.pg.dir = DATA_DIR_EMPTY;
    ck_assert(reinit_objection(&view, false, false) == NULL &&
              verdict(ACT_RECLONE, STEP_REMOVE_DATA) == GATE_OPEN);
    view.requests.reinit = false;
    DECIDES(&view, "clone", ACT_CLONE);
    ck_assert_int_eq(verdict(ACT_CLONE, STEP_BASE_BACKUP), GATE_OPEN);
}
END_TEST

START_TEST(a_handover_needs_its_successor_and_fencing_nothing)
{
    view_of_leader(&view);
    ck_assert_int_eq(verdict(ACT_HANDOVER, STEP_STOP_FAST), GATE_OPEN);
    other()->damaged = true;
    ck_assert_int_eq(verdict(ACT_HANDOVER, STEP_STOP_FAST), GATE_CLOSED);
    ck_assert_int_eq(verdict(ACT_RELEASE, STEP_KILL_TREE), GATE_CLOSED);
    ck_assert_int_eq(verdict(ACT_FENCE, STEP_KILL_TREE), GATE_OPEN);
    view_ask_failover(&view, "a", "b");
    struct decision refusal = DECIDES(&view, "switchover", ACT_CLEAR_FAILOVER);
    SAYS(refusal, "damaged");
    view.dcs.n_peers = 0;
    ck_assert_int_eq(verdict(ACT_HANDOVER, STEP_PAUSE_POOLERS), GATE_CLOSED);
    view.guard.stop_requested = true;
    ck_assert_int_eq(verdict(ACT_HANDOVER, STEP_STOP_FAST), GATE_OPEN);
}
END_TEST

START_TEST(damage_that_the_leader_has_too_holds_nothing)
{
    struct member member = { .damaged = false };
    char remembered[LIMIT_REASON] = "";
    view_of_stopped(&view);
    other()->damaged = text_copy(other()->lost, LIMIT_REASON, "(5/16384)(7/0)");
    ck_assert(damage_remember_leader(&view, remembered));
    text_copy(view.pg.lost, LIMIT_REASON, "(7/0)(5/1638)");
    ck_assert_int_eq(verdict(ACT_REWIND, STEP_REWIND), GATE_CLOSED);
    text_copy(view.pg.lost, LIMIT_REASON, "(7/0)(9/1)(5/16384)");
    ck_assert_int_eq(verdict(ACT_REWIND, STEP_REWIND), GATE_OPEN);
    view_of_leaderless(&view);
    ck_assert(!damage_remember_leader(&view, remembered));
    damage();
    view.pg.damage_shared = damage_is_within("(7/0)", remembered);
    DECIDES(&view, "race", ACT_ACQUIRE);
    gate_fill_member(&view, &member);
    ck_assert(!member.damaged && !member.tags.nofailover && alarm_has("same damage"));
    view_of_leader(&view);
    ck_assert(damage_remember_leader(&view, remembered) && remembered[0] == '\0');
}
END_TEST

static bool promotion_reads_archive(void)
{
    const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_ACQUIRE });
    for (size_t i = 0; i < plan.n; i++)
        if (plan.steps[i].kind == STEP_READ_ARCHIVE) {
            ck_assert(plan.steps[i - 2].kind == STEP_FOLLOW && plan.steps[i - 2].name[0] == '\0');
            ck_assert_int_eq(plan.steps[i - 1].kind, STEP_END_REPLAY_BLOCKERS);
            ck_assert_int_eq(plan.steps[i + 1].kind, STEP_GUARD_DEADLINE);
            return true;
        }
    return false;
}

START_TEST(only_a_member_that_may_lack_a_timeline_waits_for_the_archive)
{
    view_of_leaderless(&view);
    view.dcs.sync = (struct sync_state){ .exists = false };
    view.dcs.optime = view.pg.position + 2;
    ck_assert(!promotion_reads_archive());
    view.dcs.history_end = (struct timeline_entry){ view.pg.timeline.tli, view.pg.position + 1 };
    ck_assert(promotion_reads_archive());
    if (_i == 0)
        view.dcs.sync =
            (struct sync_state){ .exists = true, .leader = "b", .standbys = view_names("a", NULL) };
    if (_i == 1)
        view.dcs.history_end = (struct timeline_entry){ 0 };
    view.pg.held = _i == 2;
    view.requests.accept_loss = _i == 3;
    if (_i == 4)
        view.dcs.optime = view.pg.position;
    ck_assert(!promotion_reads_archive());
}
END_TEST

START_TEST(only_a_cold_start_asks_the_archive_for_timelines)
{
    view_of_standby(&view);
    view.pg.repository = true;
    view.dcs.renewed_mod_revision = 1000;
    gate_update_memory(&view);
    gate_update_memory(&view);
    uint32_t own = view.pg.timeline.tli;
    view.pg.has_archived = true;
    ck_assert_uint_eq(gate_used_timeline(&view, &nothing), own);
    ck_assert_uint_eq(gate_used_timeline(&view, &(struct plan_memory){ .archived_timeline = 9 }),
                      9);
    const struct plan plan = plan_for_decision(&view, &(struct decision){ .action = ACT_PROMOTE });
    ck_assert(plan.steps[0].kind == STEP_LIST_TIMELINES && plan.steps[0].optional);
    view.pg.repository = false;
    ck_assert(gate_asks_archive(&view));
    view.dcs.renewed_mod_revision++;
    gate_update_memory(&view);
    ck_assert(!gate_asks_archive(&view) && gate_used_timeline(&view, &nothing) == own);
}
END_TEST

START_TEST(a_stall_that_follows_the_clients_is_not_handed_back)
{
    struct member stalled = { .stalled = false };
    view_of_leader(&view);
    view.policy.stall_timeout_ms = 3 * VIEW_TTL_MS;
    view.pg.stall.login_since = mono_add(view.now, -3 * VIEW_TTL_MS);
    other()->verified = view_edit_peer(&view, "b")->answered = true;
    stall_fill_member(&view, &stalled);
    static struct view standby;
    view_of_standby(&standby);
    memcpy(view_edit_peer(&standby, "b")->member.stall, stalled.stall, MEMBER_STALL_MAX);
    stall_update_memory(&standby);
    ck_assert(stall_find_successor(&view) != NULL && stall_stops_clients(&view));
    view.memory = standby.memory;
    ck_assert_ptr_null(stall_find_successor(&view));
    view.memory.former_stall_at = mono_add(view.now, -700000);
    ck_assert_ptr_nonnull(stall_find_successor(&view));
    view.memory = standby.memory;
    damage();
    ck_assert_ptr_nonnull(stall_find_successor(&view));
}
END_TEST

START_TEST(a_reinit_ends_when_its_data_or_source_changes)
{
    struct effects effects = { .cycle_now = false };
    view_of_standby(&view);
    view.policy.pause = true;
    reinit_request(&view, false);
    view.guard.tree_alive = false;
    view.pg.dir = _i < 2 ? DATA_DIR_EMPTY : DATA_DIR_VALID;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(view.requests.reinit);
    view.pg.dir = _i == 0 ? DATA_DIR_BROKEN : DATA_DIR_VALID;
    view.dcs.same_cluster = _i != 2;
    other()->damaged = _i == 3;
    reinit_update(&view, ACT_WAIT, &effects);
    ck_assert(!view.requests.reinit && effects.reinit_canceled);
}
END_TEST

START_TEST(a_rewind_waits_until_the_leader_has_seen_its_data_id)
{
    const struct plan plan = { ACT_REWIND, 1, { { .kind = STEP_REWIND, .name = "b" } } };
    view_of_stopped(&view);
    struct plan_memory memory = { .data_id_revision = 50, .data_id_at = view.now };
    memory.config_mod_revision = view.dcs.config_mod_revision;
    ck_assert_int_eq(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_OPEN);
    other()->checked = 51;
    ck_assert_int_eq(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_OPEN);
    other()->checked = 41;
    ck_assert_int_eq(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_PENDING);
    view.now.ms += 3600000;
    ck_assert_int_eq(gate_for_step(&view, &plan, 0, &memory).verdict, GATE_PENDING);
}
END_TEST

static struct run waiting;

static void wait_for_search(enum action action, enum step_kind kind)
{
    struct effects effects = { .cycle_now = false };
    waiting = (struct run){
        .plan = { action, 2, { { .kind = STEP_WRITE_DATA_ID }, { .kind = kind, .name = "b" } } }
    };
    other()->checking = true;
    run_begin(&waiting, &view, &effects);
    run_operation_ended(&waiting, ERR_OK, NULL, &effects);
    run_advance(&waiting, &view, &effects);
    gate_note_wait(&view, &waiting);
}

static enum gate_verdict next_verdict(void)
{
    return gate_for_step(&view, &waiting.plan, 1, &waiting.memory).verdict;
}

static bool reports_stuck_search(void)
{
    static struct alarms alarms;
    alarm_clear(&alarms, ALARM_TRANSFER_STALLED);
    damage_raise_alarm(&alarms, &view, &(struct decision){ .action = ACT_WAIT });
    return strstr(alarms.message[ALARM_TRANSFER_STALLED], "pgvigilctl reinit a --force") != NULL;
}

START_TEST(a_stuck_search_keeps_the_data_until_a_reinit_that_knows_of_it)
{
    view_of_stopped(&view);
    view.dcs.leader_create_revision = 7;
    wait_for_search(ACT_RECLONE, STEP_REMOVE_DATA);
    ck_assert(view.memory.awaits_search && !reports_stuck_search());
    reinit_request(&view, false);
    text_copy(other()->unsearched, sizeof(other()->unsearched), "its databases");
    wait_for_search(ACT_RECLONE, STEP_REMOVE_DATA);
    ck_assert(waiting.at == 0 && reports_stuck_search());
    reinit_request(&view, false);
    ck_assert_int_eq(next_verdict(), GATE_YIELDS);
    wait_for_search(ACT_RECLONE, STEP_REMOVE_DATA);
    ck_assert(waiting.at == 1);
    view.dcs.leader_create_revision++;
    wait_for_search(ACT_RECLONE, STEP_REMOVE_DATA);
    ck_assert_int_eq(next_verdict(), GATE_PENDING);
    view.requests.reinit = false; /* it has expired */
    ck_assert_int_eq(next_verdict(), GATE_YIELDS);
}
END_TEST

START_TEST(a_waiting_rewind_yields_to_new_settings_and_to_a_reinit)
{
    view_of_stopped(&view);
    wait_for_search(ACT_REWIND, STEP_REWIND);
    ck_assert_int_eq(next_verdict(), GATE_PENDING);
    if (_i == 0)
        view.dcs.config_mod_revision++;
    else
        reinit_request(&view, false);
    ck_assert_int_eq(next_verdict(), GATE_YIELDS);
}
END_TEST

START_TEST(a_rewind_does_not_wait_for_the_search_of_a_later_data_id)
{
    view_of_stopped(&view);
    wait_for_search(ACT_REWIND, STEP_REWIND);
    waiting.memory.data_id_revision = 50;
    other()->checked = 61;
    other()->searched = 49;
    ck_assert_int_eq(next_verdict(), GATE_PENDING);
    other()->searched = 50;
    ck_assert_int_eq(next_verdict(), GATE_OPEN);
}
END_TEST

START_TEST(a_stuck_search_holds_no_step_that_destroys_nothing)
{
    view_of_stopped(&view);
    text_copy(other()->unsearched, sizeof(other()->unsearched), "its databases");
    if (_i == 1)
        view.pg.dir = DATA_DIR_EMPTY;
    wait_for_search(ACT_RECLONE, _i == 0 ? STEP_SET_ASIDE : STEP_REMOVE_DATA);
    ck_assert(waiting.at == 1 && !reports_stuck_search());
}
END_TEST

START_TEST(a_wait_for_the_search_is_noted_and_explained)
{
    struct decision decision = { .action = ACT_WAIT };
    waiting = (struct run){ .running = true,
                            .gated = true,
                            .plan = { ACT_RECLONE,
                                      2,
                                      { { .kind = STEP_WRITE_DATA_ID },
                                        { .kind = STEP_REMOVE_DATA, .name = "b" } } } };
    view_of_stopped(&view);
    waiting.memory.config_mod_revision = view.dcs.config_mod_revision;
    gate_note_wait(&view, &waiting);
    ck_assert(!view.memory.awaits_search);
    view.dcs.peers[0].member.checking = true;
    gate_note_wait(&view, &waiting);
    ck_assert(view.memory.awaits_search && !view.memory.search_stuck);
    gate_explain_wait(&view, &decision);
    SAYS(decision, "leader b");
    text_copy(view.dcs.peers[0].member.unsearched, sizeof(view.dcs.peers[0].member.unsearched),
              "database shop");
    gate_note_wait(&view, &waiting);
    ck_assert(view.memory.search_stuck);
}
END_TEST

START_TEST(a_restart_yields_to_an_unread_directory_or_a_dismissed_timeline)
{
    const struct plan restart = { ACT_RESTART, 1, { { .kind = STEP_START_STANDBY } } };
    view_of_stopped(&view);
    view.pg.dir = DATA_DIR_UNKNOWN;
    ck_assert_int_eq(gate_for_step(&view, &restart, 0, &nothing).verdict, GATE_YIELDS);
    view_of_stopped(&view);
    view.policy.remote_archive = true;
    ck_assert_int_eq(gate_for_step(&view, &restart, 0, &nothing).verdict, GATE_OPEN);
    view.pg.down.later_history = (struct timeline){ 2, 1, { { 1, VIEW_LSN } } };
    view.dcs.branches =
        (struct branch_marks){ 1, { { 2, VIEW_LSN, VIEW_LSN, .dismissed = true } } };
    ck_assert_int_eq(gate_for_step(&view, &restart, 0, &nothing).verdict, GATE_YIELDS);
}
END_TEST

START_TEST(a_stopped_member_starts_no_server)
{
    const struct plan start = { ACT_START_PRIMARY,
                                3,
                                { { .kind = STEP_GUARD_DEADLINE },
                                  { .kind = STEP_START_PRIMARY },
                                  { .kind = STEP_START_STANDBY } } };
    view_of_lost_postmaster(&view);
    view.policy.stopped = true;
    ck_assert_int_eq(gate_for_step(&view, &start, 0, &nothing).verdict, GATE_OPEN);
    ck_assert_int_eq(gate_for_step(&view, &start, 1, &nothing).verdict, GATE_YIELDS);
    ck_assert_int_eq(gate_for_step(&view, &start, 2, &nothing).verdict, GATE_YIELDS);
}
END_TEST

START_TEST(a_member_without_a_key_is_no_survivor)
{
    view_of_leader(&view);
    view.dcs.peers[0].has_key = false;
    ck_assert_int_eq(gate_for_survivor(&view, "b").verdict, GATE_CLOSED);
}
END_TEST

START_TEST(a_search_that_the_leader_does_not_announce_is_stuck_after_a_while)
{
    waiting = (struct run){ .running = true,
                            .gated = true,
                            .plan = { ACT_RECLONE,
                                      2,
                                      { { .kind = STEP_WRITE_DATA_ID },
                                        { .kind = STEP_REMOVE_DATA, .name = "b" } } } };
    view_of_stopped(&view);
    view.dcs.peers[0].member.checked = 5;
    waiting.memory = (struct plan_memory){ .config_mod_revision = view.dcs.config_mod_revision,
                                           .data_id_revision = 5,
                                           .data_id_at = view.now };
    gate_note_wait(&view, &waiting);
    ck_assert(view.memory.awaits_search && !view.memory.search_stuck);
    view.now = mono_add(view.now, 60000);
    gate_note_wait(&view, &waiting);
    ck_assert(view.memory.search_stuck);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("core/gate");
    TCase *tests = tcase_create("rules");
    tcase_add_loop_test(tests, a_promotion_ends_with_the_consent_that_it_needs, 0, 3);
    tcase_add_test(tests, a_damaged_standby_leads_only_by_a_failover_after_the_loss);
    tcase_add_loop_test(tests, the_leader_key_does_not_make_an_early_request_accept_damage, 0, 2);
    tcase_add_loop_test(tests, a_standby_leader_keeps_the_consent_only_for_a_pending_promotion, 0,
                        3);
    tcase_add_loop_test(tests, a_damaged_standby_waits_for_the_primary_in_every_mode, 0, 2);
    tcase_add_test(tests, a_damaged_last_primary_yields_only_to_a_complete_copy);
    tcase_add_loop_test(tests, data_is_given_up_only_for_a_sound_running_leader, 0, 4);
    tcase_add_test(tests, a_plan_waits_for_the_evidence_and_ends_without_it);
    tcase_add_test(tests, a_damaged_leader_replaces_no_data);
    tcase_add_test(tests, a_handover_needs_its_successor_and_fencing_nothing);
    tcase_add_test(tests, damage_that_the_leader_has_too_holds_nothing);
    tcase_add_loop_test(tests, only_a_member_that_may_lack_a_timeline_waits_for_the_archive, 0, 5);
    tcase_add_test(tests, only_a_cold_start_asks_the_archive_for_timelines);
    tcase_add_test(tests, a_stall_that_follows_the_clients_is_not_handed_back);
    tcase_add_loop_test(tests, a_reinit_ends_when_its_data_or_source_changes, 0, 4);
    tcase_add_test(tests, a_rewind_waits_until_the_leader_has_seen_its_data_id);
    tcase_add_test(tests, a_stuck_search_keeps_the_data_until_a_reinit_that_knows_of_it);
    tcase_add_loop_test(tests, a_stuck_search_holds_no_step_that_destroys_nothing, 0, 2);
    tcase_add_loop_test(tests, a_waiting_rewind_yields_to_new_settings_and_to_a_reinit, 0, 2);
    tcase_add_test(tests, a_rewind_does_not_wait_for_the_search_of_a_later_data_id);
    tcase_add_test(tests, a_wait_for_the_search_is_noted_and_explained);
    tcase_add_test(tests, a_restart_yields_to_an_unread_directory_or_a_dismissed_timeline);
    tcase_add_test(tests, a_stopped_member_starts_no_server);
    tcase_add_test(tests, a_member_without_a_key_is_no_survivor);
    tcase_add_test(tests, a_search_that_the_leader_does_not_announce_is_stuck_after_a_while);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
