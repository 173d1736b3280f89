#include "sidecar/core/machine.h"

#include <stdlib.h>
#include <string.h>

#include "sidecar/core/cascade.h"
#include "sidecar/core/give_way.h"
#include "sidecar/core/pause.h"
#include "sidecar/core/promotion.h"
#include "sidecar/core/remote.h"
#include "sidecar/core/replay_stall.h"
#include "sidecar/core/stall.h"
#include "sidecar/core/sync.h"

enum {
    RETRY_MS = 100, /* after a plan that failed; doubles up to … */
    RETRY_MAX_MS = 5000,
    RACE_ASK_MS = 500,
    VOTE_ASK_MS = 50, /* a vote is ready only after a reload */
    CLOCK_JUMP_MS = 1000,
};

void machine_init(struct machine *machine, struct view *view, struct mono now,
                  int64_t wall_offset_ms)
{
    memset(view, 0, sizeof(*view));
    memset(machine, 0, sizeof(*machine));
    view->memory.started_at = now;
    machine->view = view;
    machine->decision = (struct decision){ .action = ACT_WAIT, .rule = "starting" };
    machine->guard.silent_since = MONO_NEVER;
    machine->wall_offset_ms = wall_offset_ms;
}

/* --- decide --- */

/* A5: a gap between cycles, or a wall clock that jumped against the monotonic one. */
static void check_clocks(struct machine *machine, int64_t wall_offset_ms, struct effects *effects)
{
    struct view *view = machine->view;
    int64_t gap_ms = mono_diff(view->now, machine->observed_at);
    bool jumped = llabs(wall_offset_ms - machine->wall_offset_ms) > CLOCK_JUMP_MS;
    bool slept = machine->observed_at.ms != 0 && gap_ms > 3 * CYCLE_CALM_MS;
    machine->wall_offset_ms = wall_offset_ms;
    machine->observed_at = view->now;
    view->clear_head = !jumped && !slept;
    if (slept)
        effects->stalled_ms = gap_ms;
}

static void update_memory(struct machine *machine)
{
    struct view *view = machine->view;
    if (view->store.leader_create_revision != machine->leader_seen) {
        machine->leader_seen = view->store.leader_create_revision;
        memory_forget_leader(&view->memory);
    }
    if (view->pg.streaming)
        view->memory.clone_unproven = false;
    replay_observe(view);
    if (replay_streams(view) && !replay_is_broken(view))
        view->memory.rewinds = 0;
    cascade_observe(view);
    sync_note_failures(view);
    pause_observe(view);
    /* A standby cluster can diverge from its remote again under the same leader. */
    if (view->pg.streaming && view->policy.standby_cluster)
        view->memory.rewind_failed = view->memory.rewind_checked = false;
}

static void update_orders(struct view *view, struct effects *effects)
{
    struct orders *orders = &view->orders;
    /* Later, a standby again, it must not give up its data for a request from before it led. */
    if (orders->reinit && view->lease.owns_key && !view->policy.standby_cluster) {
        orders->reinit = false;
        effects->reinit_canceled = true;
    }
    if (view->store.initialize != 0)
        orders->claim = false;
    if (orders->start_timeout_ms != 0)
        view->policy.primary_start_timeout_ms = orders->start_timeout_ms;
    if (!orders->restart && view->pg.state == PG_UP) /* the next start is another one */
        orders->start_timeout_ms = 0;
}

static void observed(struct machine *machine, const struct machine_event *event,
                     struct effects *effects)
{
    struct view *view = machine->view;
    check_clocks(machine, event->observed.wall_offset_ms, effects);
    guard_watch_judge(&machine->guard, view, event->observed.guard, run_action(&machine->run),
                      effects);
    if (remote_founds_cluster(view) && machine->record.read && !machine->record.broken)
        view->accept_restored = true;
    effects->write_record = record_judge(&machine->record, view, event->observed.store);
    update_memory(machine);
    update_orders(view, effects);
    effects->cycle_now |= promotion_observe(view);
    machine->decision = decide(view);
    if (machine_defers_decision(machine))
        decision_defer(&machine->decision, machine->run.plan.action);
}

/* --- publish --- */

/* Who would refuse to lead (S6) is no successor: nobody hands the key over to it, or waits for it. A list
 * of members that could not be written is no reason. */
void machine_show(const struct machine *machine, struct member *member)
{
    const struct view *view = machine->view;
    member->tags = view->tags;
    if (view_distrusts_store(view) ||
        (view->store.recording && record_is_failing(&machine->record)))
        tags_forbid_failover(&member->tags);
    if (view_pre_promote_failed(view) || view->guard.watchdog_failed || replay_bars_promotion(view))
        tags_forbid_failover(&member->tags);
    stall_show(view, member);
    replay_show(view, member);
    /* In strict mode, only this gets the last standby out of /sync while it streams (sync_awaits_clone). */
    if (run_action(&machine->run) == ACT_RECLONE && run_step(&machine->run)->kind == STEP_AWAIT_OUT)
        member->state = MEMBER_CREATING_REPLICA;
    member->pause = view->policy.pause;
    member->votes = view->policy.sync_quorum;
    /* A request ends a running checkpoint and adds another, which removes WAL too (STEP_AWAIT_CHECKPOINT). */
    bool settles =
        run_action(&machine->run) == ACT_SETTLE && run_step(&machine->run)->kind == STEP_CHECKPOINT;
    member->checkpoint_pending = view_is_primary(view) && (!view->pg.checkpointed || settles);
}

/* --- the end of a plan --- */

static bool presses(enum action action)
{
    return action == ACT_FENCE || action == ACT_DEMOTE || action == ACT_TAKE ||
           action == ACT_PROMOTE || action == ACT_RELEASE;
}

static void back_off(struct retry *retry, enum action action, struct mono now)
{
    int64_t pause_ms = retry->action == action && !presses(action) ? retry->pause_ms * 2 : RETRY_MS;
    if (pause_ms > RETRY_MAX_MS)
        pause_ms = RETRY_MAX_MS;
    *retry = (struct retry){ action, pause_ms, mono_add(now, pause_ms) };
}

/* A server that is down is restarted by its start. */
static bool restarts(enum action action)
{
    return action == ACT_RESTART || action == ACT_START_PRIMARY || action == ACT_START_STANDBY;
}

static void learn_from_success(struct view *view, enum action action)
{
    pause_learn(view, action);
    if (action == ACT_RELOAD)
        view->orders.reload = false;
    if (action == ACT_RECLONE)
        view->orders.reinit = false;
    if (action == ACT_CLONE || action == ACT_RECLONE)
        view->memory.clone_unproven = true;
    if (action == ACT_CLONE || action == ACT_RECLONE || action == ACT_REWIND) {
        view->memory.replay = (struct replay_memory){ .stall = REPLAY_STALL_NONE };
        view->memory.rewinds = action == ACT_REWIND ? view->memory.rewinds + 1 : 0;
    }
    if (action == ACT_TAKE || action == ACT_PROMOTE)
        view->memory.promoted_at = view->now;
    if (action == ACT_STOPPED)
        view->memory.handed_over = true;
}

/* A leader that went away says nothing of our data: again, after a pause. (Where pg_rewind had begun to
 * change them, their mark says so: pg.rewinding.) */
static void learn_from_rewind(struct memory *memory, const struct ended *end)
{
    memory->rewind_checked = end->plan == OUTCOME_COMPLETED;
    memory->rewind_failed = end->plan == OUTCOME_FAILED && end->kind == STEP_REWIND &&
                            end->failure.code != ERR_UNREACHABLE;
}

static void plan_ended(struct machine *machine, struct effects *effects)
{
    struct view *view = machine->view;
    const struct ended *end = &effects->ended;
    if (end->plan == OUTCOME_COMPLETED) {
        machine->retry = (struct retry){ .action = ACT_WAIT };
        learn_from_success(view, end->action);
    }
    if (end->plan == OUTCOME_FAILED)
        back_off(&machine->retry, end->action, view->now);
    if (end->plan != OUTCOME_INTERRUPTED && restarts(end->action))
        view->orders.restart = false;
    if (end->plan != OUTCOME_INTERRUPTED && end->action == ACT_REWIND)
        learn_from_rewind(&view->memory, end);
    if (end->action == ACT_READ_WAL)
        view->memory.wal_searched_at = view->now;
    /* ERR_REFUSED: the script was cut short because the promotion had become impossible. */
    if (end->plan == OUTCOME_FAILED && end->kind == STEP_PRE_PROMOTE &&
        end->failure.code != ERR_REFUSED)
        view->memory.pre_promote_failed_at = view->now;
    if (end->action == ACT_SYNC_GROW)
        sync_note_growth(&view->memory, view, &machine->run.plan.steps[machine->run.at],
                         end->plan == OUTCOME_COMPLETED);
    effects->withdraw_nosync = !view->guard.stop_requested;
    effects->cycle_now = true;
}

/* --- plan and act --- */

bool machine_defers_decision(const struct machine *machine)
{
    const struct run *run = &machine->run;
    return run->running && !decision_preempts(&machine->decision, run->plan.action) &&
           !plan_gives_way(run->plan.action, run_step(run)->kind, machine->decision.action);
}

static void plan(struct machine *machine, struct effects *effects)
{
    struct run *run = &machine->run;
    enum action action = machine->decision.action;
    if (machine_defers_decision(machine))
        return;
    if (run->running) {
        run_interrupt(run, machine->view, effects);
        plan_ended(machine, effects);
    }
    bool pauses =
        machine->retry.action == action && mono_before(machine->view->now, machine->retry.at);
    if (action == ACT_WAIT || pauses)
        run->plan.n = 0;
    else
        run->plan = plan_make(machine->view, &machine->decision);
}

/* Does the plan wait for what a standby has received, or will it in a moment? */
static bool hands_over(const struct run *run)
{
    if (run_action(run) != ACT_HANDOVER)
        return false;
    enum step_kind kind = run_step(run)->kind;
    return kind == STEP_STOP_FAST || kind == STEP_KILL_TREE || kind == STEP_AWAIT_RECEIVED;
}

static void act(struct machine *machine, struct effects *effects)
{
    struct run *run = &machine->run;
    if (run->running)
        run_advance(run, machine->view, effects);
    else if (run->plan.n > 0)
        run_begin(run, machine->view, effects);
    if (effects->ended.plan != OUTCOME_NONE)
        plan_ended(machine, effects);
    if (hands_over(run))
        effects->ask_peers_ms = CYCLE_HANDOVER_MS;
    else if (machine->decision.ask_peers || stall_of_leader(machine->view))
        effects->ask_peers_ms = machine->view->store.sync.quorum > 0 ? VOTE_ASK_MS : RACE_ASK_MS;
}

/* --- the next cycle --- */

static bool is_busy(const struct machine *machine)
{
    const struct view *view = machine->view;
    return machine->run.running || view->pg.waiters > 0 || !view->store.leader_exists ||
           view->guard.stop_requested || machine->retry.action != ACT_WAIT ||
           view->pg.state == PG_STARTING || view->pg.state == PG_STOPPING ||
           guard_watch_is_waiting(&machine->guard) || sync_expects_joiner(view);
}

static void be_in_time(struct pace *pace, int64_t due_in_ms)
{
    if (due_in_ms > pace->in_ms + pace->slack_ms)
        return;
    pace->in_ms = due_in_ms;
    pace->slack_ms = 0;
}

/* Soon while something is going on, and in time for the step's deadline and for L2. */
struct pace machine_pace(const struct machine *machine)
{
    const struct view *view = machine->view;
    const struct run *run = &machine->run;
    struct pace pace = { false, CYCLE_CALM_MS, CYCLE_SLACK_MS };
    if (is_busy(machine))
        pace = (struct pace){ true, hands_over(run) ? CYCLE_HANDOVER_MS : CYCLE_BUSY_MS, 0 };
    if (run->running && run->deadline.ms != MONO_NEVER.ms)
        be_in_time(&pace, mono_diff(run->deadline, view->now));
    if (view_fresh_primary(view)) /* the former primary needs its slot */
        be_in_time(&pace, view_fresh_for_ms(view));
    int64_t spare_ms = lease_left_ms(&view->lease, view->now) -
                       lease_demote_ms(&view->lease, view->policy.cpu_limited);
    if (view_is_primary(view) && spare_ms >= 0)
        be_in_time(&pace, spare_ms + 1);
    return pace;
}

/* --- events --- */

struct effects machine_step(struct machine *machine, const struct machine_event *event)
{
    struct view *view = machine->view;
    struct effects effects = { .cycle_now = false };
    switch (event->kind) { /* coverage: there is no other kind */
    case MACHINE_OBSERVED:
        observed(machine, event, &effects);
        break;
    case MACHINE_PLAN:
        plan(machine, &effects);
        break;
    case MACHINE_ACT:
        act(machine, &effects);
        break;
    case MACHINE_WITNESSED:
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
        run_no_operation(&machine->run, &effects);
        break;
    case MACHINE_RESTART:
        view->orders.restart = effects.cycle_now = true;
        view->orders.start_timeout_ms = event->restart.timeout_ms;
        break;
    case MACHINE_RELOAD:
        view->orders.reload = effects.cycle_now = true;
        break;
    case MACHINE_REINIT:
        view->orders.reinit = effects.cycle_now = true;
        view->orders.from_leader = event->reinit.from_leader;
        break;
    case MACHINE_ACCEPT_LOSS:
        view->orders.accept_loss = effects.cycle_now = true;
        break;
    case MACHINE_ACCEPT: /* an etcd that knows no cluster is to become this member's */
        view->accept_restored = effects.cycle_now = true;
        view->orders.claim = view->store.initialize == 0;
        break;
    case MACHINE_PROMISED:
        failsafe_promise(&view->memory, event->promised.at, event->promised.ask,
                         view->policy.ttl_ms);
        break;
    case MACHINE_RECORD_LOADED:
        record_loaded(&machine->record, event->loaded.file);
        effects.cycle_now = true;
        break;
    case MACHINE_RECORDED:
        record_written(&machine->record, event->recorded.at, event->recorded.succeeded);
        effects.cycle_now = event->recorded.succeeded;
        break;
    }
    return effects;
}
