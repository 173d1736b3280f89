#include "sidecar/core/machine.h"

#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/catch_up.h"
#include "sidecar/core/election/no_primary.h"
#include "sidecar/core/election/wal_end.h"
#include "sidecar/core/health/damage.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/operations/operations.h"
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/operations/restart.h"
#include "sidecar/core/operations/switchover.h"
#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/plan/await_replay.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/preempt.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/remote/remote.h"
#include "sidecar/core/rules/restart_causes.h"
#include "sidecar/core/sync/sync.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "sidecar/core/view/cluster_kind.h"

enum {
    RETRY_MS = 100, /* the first delay after a failed plan; doubles up to RETRY_MAX_MS */
    RETRY_MAX_MS = 5000,
    RACE_POLL_MS = 500,
    VOTE_POLL_MS = 50, /* shorter, because a peer's vote is ready only after it has reloaded */
    CLOCK_JUMP_MS = 1000,
};

void machine_forget(struct view *view, struct mono started_at)
{
    view->memory = (struct memory){ .started_at = started_at };
    view->requests = (struct admin_requests){ .restart = false };
    view->accept_restored = false;
}

void machine_init(struct machine *machine, struct view *view, struct mono now,
                  int64_t wall_offset_ms)
{
    memset(view, 0, sizeof(*view));
    memset(machine, 0, sizeof(*machine));
    machine_forget(view, now);
    machine->view = view;
    machine->journal.now = now;
    machine->decision = (struct decision){ .action = ACT_WAIT, .rule = "starting" };
    machine->guard.silent_since = MONO_NEVER;
    machine->wall_offset_ms = wall_offset_ms;
}

/* --- decide --- */

/* Detects a process stall (a long gap between cycles) or a jump of the wall clock relative to the
 * monotonic clock. */
static void detect_time_jump(struct machine *machine, int64_t wall_offset_ms,
                             struct effects *effects)
{
    struct view *view = machine->view;
    int64_t gap_ms = mono_diff(view->now, machine->observed_at);
    bool jumped = llabs(wall_offset_ms - machine->wall_offset_ms) > CLOCK_JUMP_MS;
    bool process_stalled = machine->observed_at.ms != 0 && gap_ms > 3 * CYCLE_IDLE_MS;
    machine->wall_offset_ms = wall_offset_ms;
    machine->observed_at = view->now;
    view->no_time_jump = !jumped && !process_stalled;
    if (process_stalled)
        effects->stalled_ms = gap_ms;
}

static void update_memory(struct machine *machine)
{
    struct view *view = machine->view;
    if (view->dcs.leader_create_revision != machine->leader_seen) {
        machine->leader_seen = view->dcs.leader_create_revision;
        memory_forget_leader(&view->memory);
        repair_forget_leader(&view->memory);
    }
    mono_track_since(&view->memory.disputes_since, machine->decision.disputes, view->now);
    replay_update_stall(view);
    repair_update_memory(view);
    cascade_update_memory(view);
    sync_note_failures(view);
    restart_cause_update_memory(view, run_current_action(&machine->run));
    unmanaged_update_memory(view);
    pause_update_memory(view);
    candidate_update_memory(view);
    basis_update_memory(view);
    no_primary_update_memory(view);
    rejoin_update_memory(view);
    admission_update_memory(view);
    catch_up_update_memory(view);
    stall_update_memory(view);
    gate_update_memory(view);
    await_replay_update_memory(view, &machine->run);
    upgrade_update_memory(view, run_current_action(&machine->run));
    if (view_is_halted(view))
        view->memory.halted_at = view->now;
    else if (!view_is_in_term(view))
        view->memory.halted_at = (struct mono){ 0 };
    if (view->guard.tree_alive) {
        view->memory.may_resume = FACT_UNKNOWN;
        view->memory.archive_asked = false;
    }
}

static void update_requests(struct machine *machine, struct effects *effects)
{
    struct view *view = machine->view;
    struct admin_requests *requests = &view->requests;
    reinit_update(view, run_current_action(&machine->run), effects);
    /* O1: an empty member's consent must not outlast the member that has the data. */
    if (view->dcs.initialize != 0 ||
        (view->pg.dir == DATA_DIR_EMPTY && other_member_with_data(&view->dcs) != NULL))
        requests->claim = false;
    if (requests->start_timeout_ms != 0)
        view->policy.primary_start_timeout_ms = requests->start_timeout_ms;
    /* start_timeout_ms applies to one start only */
    if (!requests->restart && view->pg.state == PG_UP)
        requests->start_timeout_ms = 0;
}

static void observe_and_decide(struct machine *machine, const struct machine_event *event,
                               struct effects *effects)
{
    struct view *view = machine->view;
    detect_time_jump(machine, event->observed.wall_offset_ms, effects);
    guard_watch_update(&machine->guard, view, event->observed.guard,
                       run_current_action(&machine->run), effects);
    if (initializes_standby_cluster(view) && machine->record.read && !machine->record.broken)
        view->accept_restored = true;
    effects->write_record =
        state_record_check_etcd_identity(&machine->record, view, event->observed.dcs);
    update_memory(machine);
    update_requests(machine, effects);
    effects->cycle_now |= promotion_update_memory(view);
    effects->reload_dcs = short_grant_update_memory(view);
    gate_note_wait(view, &machine->run);
    machine->decision = decide(view);
    if (machine_defers_decision(machine))
        decision_defer(&machine->decision, machine->run.plan.action);
    gate_explain_wait(view, &machine->decision);
}

/* --- publish --- */

/* A member that would refuse to lead (S6) publishes nofailover, so that no other member hands the
 * key over to it or waits for it. A failure to save only the member list is no reason for that. */
void machine_fill_member(const struct machine *machine, struct member *member)
{
    const struct view *view = machine->view;
    memcpy(member->site, view->site, sizeof(member->site));
    member->tags = view->tags;
    if (view_distrusts_dcs(view) ||
        (view->dcs.recording && state_record_write_is_failing(&machine->record)))
        tags_forbid_failover(&member->tags);
    if (view_pre_promote_failed(view) || view->guard.watchdog_failed ||
        replay_blocks_promotion(view) || archive_need_blocks_promotion(view) ||
        history_has_diverged(view, HISTORY_OF_ETCD) || basis_yields_to(view) != NULL)
        tags_forbid_failover(&member->tags);
    if (repair_asks_to_leave_sync(view))
        tags_forbid_sync(&member->tags);
    wal_end_fill_member(view, member);
    stall_fill_member(view, member);
    gate_fill_member(view, member);
    replay_adjust_published_lsns(view, member);
    promotion_fill_member(view, member);
    upgrade_fill_member(view, run_current_action(&machine->run), member);
    /* In strict mode, the leader removes its last streaming standby from /sync only if the standby
     * publishes this state (sync_standby_needs_clone). */
    if (run_current_action(&machine->run) == ACT_RECLONE &&
        run_current_step(&machine->run)->kind == STEP_AWAIT_SYNC_REMOVAL)
        member->state = MEMBER_CREATING_REPLICA;
    member->unproven = view->pg.state == PG_UP ? view->pg.held || replay_blocks_promotion(view)
                                               : view->pg.in_backup;
    member->replay_waits =
        view->pg.state == PG_UP && view->pg.in_recovery && view_replay_is_held_up(view);
    member->replay_ms = view->pg.standby.replay_ms;
    member->resumes = machine->decision.resumes;
    member->complete = candidate_offers_all_commits(view);
    member->disputes = machine->decision.disputes && !history_of_leader_is_confirmed(view);
    member->pause = view->policy.pause;
    member->votes = view->policy.sync_quorum;
    /* A requested checkpoint completes the running one and adds another, which also removes WAL. A
     * member that rewinds must wait for both (STEP_AWAIT_CHECKPOINT). */
    bool checkpoint_running = run_current_action(&machine->run) == ACT_POST_PROMOTION &&
                              run_current_step(&machine->run)->kind == STEP_CHECKPOINT;
    member->checkpoint_pending =
        view_is_primary(view) && (!view->pg.primary.checkpointed || checkpoint_running);
}

/* --- the end of a plan --- */

static bool is_retried_without_backoff(enum action action)
{
    return action == ACT_FENCE || action == ACT_DEMOTE || action == ACT_ACQUIRE ||
           action == ACT_PROMOTE || action == ACT_RELEASE || action == ACT_RELEASE_LOST;
}

static void schedule_plan_retry(struct retry *retry, enum action action, struct mono now)
{
    int64_t pause_ms = retry->action == action && !is_retried_without_backoff(action)
                           ? retry->pause_ms * 2
                           : RETRY_MS;
    if (pause_ms > RETRY_MAX_MS)
        pause_ms = RETRY_MAX_MS;
    *retry = (struct retry){ action, pause_ms, mono_add(now, pause_ms) };
}

static void record_plan_success(struct view *view, enum action action)
{
    pause_note_plan_success(view, action);
    if (action == ACT_RELOAD)
        view->requests.reload = false;
    if (action == ACT_CLONE || action == ACT_RECLONE) /* also one made during the final start */
        view->requests.reinit = false;
    if (action == ACT_CLONE || action == ACT_RECLONE || action == ACT_REWIND)
        view->memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
    if (action == ACT_ACQUIRE || action == ACT_PROMOTE)
        view->memory.promoted_at = view->now;
    if (action == ACT_STOPPED)
        view->memory.handed_over = true;
}

static void record_resumption_result(struct view *view, const struct ended *end)
{
    struct memory *memory = &view->memory;
    if (end->kind == STEP_CHECK_ARCHIVE && end->plan != OUTCOME_INTERRUPTED)
        memory->may_resume = fact_of(end->failure.code != ERR_CONFLICT);
    if (end->kind == STEP_START_PRIMARY && end->plan == OUTCOME_FAILED)
        memory->may_resume = FACT_FALSE;
}

static void handle_plan_end(struct machine *machine, struct effects *effects)
{
    struct view *view = machine->view;
    const struct ended *end = &effects->ended;
    if (end->plan == OUTCOME_COMPLETED) {
        machine->retry = (struct retry){ .action = ACT_WAIT };
        record_plan_success(view, end->action);
    }
    if (end->plan == OUTCOME_FAILED)
        schedule_plan_retry(&machine->retry, end->action, view->now);
    restart_cause_note_plan_end(view, end);
    repair_note_plan_end(view, end);
    record_resumption_result(view, end);
    upgrade_note_plan_end(view, end);
    if (end->action == ACT_READ_WAL)
        view->memory.wal_searched_at = view->now;
    /* ERR_REFUSED: the script was cut short because the promotion had become impossible. */
    if (end->plan == OUTCOME_FAILED && end->kind == STEP_PRE_PROMOTE &&
        end->failure.code != ERR_REFUSED)
        view->memory.pre_promote_failed_at = view->now;
    if (end->action == ACT_SYNC_ADD)
        sync_note_add_result(&view->memory, view, &machine->run.plan.steps[machine->run.at],
                             end->plan == OUTCOME_COMPLETED);
    effects->withdraw_nosync = !view->guard.stop_requested;
    effects->cycle_now = true;
}

/* --- plan and act --- */

bool machine_defers_decision(const struct machine *machine)
{
    const struct run *run = &machine->run;
    return run->running && !decision_preempts(&machine->decision, run->plan.action) &&
           !plan_is_preempted(run->plan.action, run_current_step(run)->kind,
                              machine->decision.action);
}

static void plan_next_action(struct machine *machine, struct effects *effects)
{
    struct run *run = &machine->run;
    enum action action = machine->decision.action;
    if (machine_defers_decision(machine))
        return;
    if (run->running) {
        run_interrupt(run, machine->view, effects);
        handle_plan_end(machine, effects);
    }
    bool backing_off =
        machine->retry.action == action && mono_before(machine->view->now, machine->retry.at);
    if (action == ACT_WAIT || backing_off)
        run->plan.n = 0;
    else
        run->plan = plan_for_decision(machine->view, &machine->decision);
    const struct plan_memory nothing = { .flush = LSN_NONE };
    if (run->plan.n > 0 &&
        gate_for_step(machine->view, &run->plan, 0, &nothing).verdict != GATE_OPEN)
        run->plan.n = 0;
}

/* Is the plan waiting for the successor to receive the last WAL, or about to? */
static bool is_handing_over(const struct run *run)
{
    if (run_current_action(run) != ACT_HANDOVER)
        return false;
    enum step_kind kind = run_current_step(run)->kind;
    return kind == STEP_STOP_FAST || kind == STEP_KILL_TREE || kind == STEP_AWAIT_RECEIVED;
}

static bool has_yet_to_catch_up(const struct run *run)
{
    for (size_t i = run->at; run->running && i < run->plan.n; i++)
        if (run->plan.steps[i].kind == STEP_CATCH_UP)
            return true;
    return false;
}

static bool awaits_replay(const struct run *run)
{
    return run->running && run_current_step(run)->kind == STEP_AWAIT_REPLAY;
}

/* The first moments of a round show whether it is a short one. */
static bool is_in_short_round(const struct machine *machine)
{
    struct mono began = machine->run.memory.replay_round.began;
    return awaits_replay(&machine->run) &&
           !mono_true_for(began, machine->view->now, REPLAY_SHORT_MS);
}

static bool awaits_position(const struct machine *machine)
{
    return is_in_short_round(machine) || is_handing_over(&machine->run) ||
           has_yet_to_catch_up(&machine->run) ||
           (machine->decision.poll_peers && catch_up_awaited_peer(machine->view) != NULL);
}

static void advance_plan(struct machine *machine, struct effects *effects)
{
    struct run *run = &machine->run;
    if (run->running)
        run_advance(run, machine->view, effects);
    else if (run->plan.n > 0)
        run_begin(run, machine->view, effects);
    if (effects->plan_began)
        restart_cause_note_plan_begin(machine->view, run->plan.action);
    bool has_all_wal =
        effects->ended.kind == STEP_FETCH_WAL && effects->ended.step == OUTCOME_COMPLETED;
    if (has_all_wal)
        machine->view->memory.rewinder[0] = '\0';
    if (effects->ended.kind == STEP_FETCH_HISTORIES)
        machine->view->memory.archive_asked = true;
    const struct step *step = &run->plan.steps[run->at];
    if (effects->start_step && step->kind == STEP_CATCH_UP)
        run->memory.catching_up =
            !has_all_wal && !catch_up_is_done(machine->view, step->name, step->lsn);
    if (effects->ended.step != OUTCOME_NONE) {
        reinit_note_step(machine->view, step, effects);
        operations_note_step(&machine->journal, &effects->ended);
    }
    if (effects->ended.plan != OUTCOME_NONE)
        handle_plan_end(machine, effects);
    if (awaits_position(machine))
        effects->poll_peers_ms = CYCLE_HANDOVER_MS;
    else if (machine->decision.poll_peers || awaits_replay(run) ||
             basis_polls_offer(machine->view) || stall_leader_is_stalled(machine->view) ||
             catch_up_polls_ahead(machine->view))
        effects->poll_peers_ms = machine->view->dcs.sync.quorum > 0 ? VOTE_POLL_MS : RACE_POLL_MS;
}

/* --- the next cycle --- */

/* The leader adds this standby to /sync only once its key says that it streams (S11). */
static bool is_about_to_stream(const struct view *view)
{
    const struct pg_standby_view *standby = &view->pg.standby;
    return view->policy.sync_on && view->pg.state == PG_UP && view_other_leads(view) &&
           !standby->streaming && !standby->follow_stuck &&
           text_equal(standby->upstream, view->dcs.leader);
}

static bool needs_frequent_cycles(const struct machine *machine)
{
    const struct view *view = machine->view;
    return machine->run.running || view->pg.primary.waiters > 0 || !view->dcs.leader_exists ||
           view->guard.stop_requested || machine->retry.action != ACT_WAIT ||
           view->pg.state == PG_STARTING || view->pg.state == PG_STOPPING ||
           guard_watch_report_is_pending(&machine->guard) || sync_expects_standby_soon(view) ||
           is_about_to_stream(view) || short_grant_probe_is_due(view);
}

static void schedule_no_later_than(struct cycle_timing *timing, int64_t due_in_ms)
{
    if (due_in_ms > timing->in_ms + timing->slack_ms)
        return;
    timing->in_ms = due_in_ms;
    timing->slack_ms = 0;
}

/* The next cycle comes sooner while the member is busy, and in time for the step's deadline and for
 * the demotion of L2. */
struct cycle_timing machine_next_cycle_timing(const struct machine *machine)
{
    const struct view *view = machine->view;
    const struct run *run = &machine->run;
    struct cycle_timing timing = { false, CYCLE_IDLE_MS, CYCLE_SLACK_MS };
    if (needs_frequent_cycles(machine))
        timing = (struct cycle_timing){
            true, awaits_position(machine) ? CYCLE_HANDOVER_MS : CYCLE_BUSY_MS, 0
        };
    if (run->running && !run->gated && !mono_is_never(run->deadline))
        schedule_no_later_than(&timing, mono_diff(run->deadline, view->now));
    if (view_just_promoted(view)) /* wake up in time to create the former primary's slot */
        schedule_no_later_than(&timing, view_just_promoted_left_ms(view));
    int64_t spare_ms = lease_left_ms(&view->lease, view->now) -
                       lease_demote_threshold_ms(&view->lease, view->policy.cpu_limited);
    if (view_is_primary(view) && spare_ms >= 0)
        schedule_no_later_than(&timing, spare_ms + 1);
    if (!mono_is_never(short_grant_next_due(view)))
        schedule_no_later_than(&timing, mono_diff(short_grant_next_due(view), view->now));
    schedule_no_later_than(&timing, operations_due_in_ms(&machine->journal));
    return timing;
}

/* --- operations --- */

static void set_journal_time(struct machine *machine, struct mono at)
{
    struct journal *journal = &machine->journal;
    journal->now = mono_max(journal->now, mono_max(machine->view->now, at));
    journal->wall.ms = journal->now.ms + machine->wall_offset_ms;
}

static void accept_request(struct machine *machine, const struct machine_event *event)
{
    struct journal *journal = &machine->journal;
    struct view *view = machine->view;
    const struct journal_entry *entry;
    if (event->kind == MACHINE_RESTART) {
        entry = restart_request(journal, view, &event->restart);
    } else if (event->kind == MACHINE_CANCEL_RESTART) {
        entry = restart_cancel_schedule(journal);
    } else if (event->kind == MACHINE_SWITCHOVER) {
        entry =
            switchover_request(journal, view, event->switchover.request, event->switchover.refusal);
    } else if (event->kind == MACHINE_REINIT) {
        reinit_request(view, event->reinit.from_leader);
        entry = operations_consent(journal, view, OPERATION_REINIT);
        journal_edit(journal, entry)->from_leader = event->reinit.from_leader;
    } else {
        view->requests.accept_loss = true;
        entry = operations_consent(journal, view, OPERATION_ACCEPT_LOSS);
    }
    if (entry != NULL)
        journal->requested = (size_t)(entry - journal->entries);
}

const struct operation *machine_last_request(const struct machine *machine)
{
    return &machine->journal.entries[machine->journal.requested].record;
}

static void advance_operations(struct machine *machine, const struct server_report *server,
                               struct effects *effects)
{
    struct view *view = machine->view;
    const struct admin_requests before = view->requests, *after = &view->requests;
    operations_advance(&(struct operation_cycle){ &machine->journal, view, &machine->decision,
                                                  &machine->run, server, effects });
    /* This cycle's decision may rest on a request that has just expired. */
    if (before.reinit > after->reinit || before.restart > after->restart ||
        before.accept_loss > after->accept_loss) {
        machine->decision = decide(view);
        effects->cycle_now = true;
    }
}

/* --- events --- */

struct effects machine_step(struct machine *machine, const struct machine_event *event)
{
    struct view *view = machine->view;
    struct effects effects = { .cycle_now = false };
    set_journal_time(machine, event->at);
    switch (event->kind) { /* coverage: there is no other kind */
    case MACHINE_OBSERVED:
        observe_and_decide(machine, event, &effects);
        break;
    case MACHINE_REPORTED:
        advance_operations(machine, event->server, &effects);
        break;
    case MACHINE_PLAN:
        plan_next_action(machine, &effects);
        break;
    case MACHINE_ACT:
        advance_plan(machine, &effects);
        break;
    case MACHINE_WITNESS_CYCLE:
        machine->wall_offset_ms = event->observed.wall_offset_ms;
        machine->decision = (struct decision){
            .action = ACT_WAIT,
            .rule = "witness",
            .reason = "witness: votes in etcd and does not run PostgreSQL",
        };
        break;
    case MACHINE_OPERATION_ENDED:
        run_operation_ended(&machine->run, event->operation.code, event->operation.err, &effects);
        break;
    case MACHINE_NO_OPERATION:
        run_step_has_no_operation(&machine->run, &effects);
        break;
    case MACHINE_RESTART:
    case MACHINE_CANCEL_RESTART:
    case MACHINE_SWITCHOVER:
    case MACHINE_REINIT:
    case MACHINE_ACCEPT_LOSS:
        accept_request(machine, event);
        effects.cycle_now = true;
        break;
    case MACHINE_JOURNAL_LOADED:
        operations_inherit(&machine->journal, event->saved);
        break;
    case MACHINE_OPERATION_STORED:
        operations_merge(&machine->journal, view, event->stored);
        break;
    case MACHINE_RELOAD:
        view->requests.reload = effects.cycle_now = true;
        break;
    case MACHINE_ACCEPT: /* if etcd has no cluster, this member initializes it from its data */
        view->accept_restored = effects.cycle_now = true;
        view->requests.claim =
            view->dcs.initialize == 0 &&
            (view->pg.dir != DATA_DIR_EMPTY || other_member_with_data(&view->dcs) == NULL);
        break;
    case MACHINE_REVERT_UPGRADE:
        view->memory.upgrade.revert_until = mono_add(view->now, UPGRADE_REVERT_MS);
        effects.cycle_now = true;
        break;
    case MACHINE_FAILSAFE_ACKED:
        failsafe_record_ack(&view->memory, event->failsafe_acked.at, event->failsafe_acked.request,
                            view->policy.ttl_ms);
        break;
    case MACHINE_SHORT_GRANTED:
        short_grant_record(&view->memory.grant, event->short_granted.request,
                           event->short_granted.at, event->short_granted.address);
        break;
    case MACHINE_RECORD_LOADED:
        state_record_loaded(&machine->record, event->loaded.file);
        state_record_recall_refusals(&machine->record, machine->view);
        effects.cycle_now = true;
        break;
    case MACHINE_RECORDED:
        state_record_write_ended(&machine->record, event->recorded.at, event->recorded.succeeded);
        effects.cycle_now = event->recorded.succeeded;
        break;
    }
    return effects;
}
