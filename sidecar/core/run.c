#include "sidecar/core/run.h"

#include <assert.h>

#include "sidecar/core/plan/gate.h"
#include "sidecar/core/upgrade/upgrade.h"

const struct plan *run_current_plan(const struct run *run)
{
    return run->running ? &run->plan : NULL;
}

static void begin_step(struct run *run, const struct view *view, struct effects *effects)
{
    int64_t deadline_ms = run->plan.steps[run->at].deadline_ms;
    run->step_began = view->now;
    run->deadline = deadline_ms > 0 ? mono_add(view->now, deadline_ms) : MONO_NEVER;
    run->phase = RUN_OPERATING;
    run->gated = false;
    if (run->plan.steps[run->at].kind == STEP_PAUSE_POOLERS)
        run->memory.pause = view->now.ms;
    effects->start_step = true;
}

void run_begin(struct run *run, const struct view *view, struct effects *effects)
{
    assert(!run->running && run->plan.n > 0);
    run->running = true;
    run->at = 0;
    run->plan_began = view->now;
    run->memory = (struct plan_memory){ .config_mod_revision = view->dcs.config_mod_revision,
                                        .reinit = view->requests.reinit,
                                        .reinit_unsearched = view->requests.reinit_unsearched };
    effects->plan_began = true;
    begin_step(run, view, effects);
}

static void end_step(const struct run *run, const struct view *view, enum run_outcome outcome,
                     struct effects *effects)
{
    const struct step *step = &run->plan.steps[run->at];
    effects->ended = (struct ended){ .step = outcome,
                                     .action = run->plan.action,
                                     .kind = step->kind,
                                     .optional = step->optional,
                                     .step_ms = mono_diff(view->now, run->step_began),
                                     .plan_ms = mono_diff(view->now, run->plan_began) };
    if (outcome != OUTCOME_COMPLETED)
        effects->ended.failure = run->failure;
}

static void end_plan(struct run *run, enum run_outcome outcome, struct effects *effects)
{
    run->running = false;
    effects->ended.plan = outcome;
}

void run_interrupt(struct run *run, const struct view *view, struct effects *effects)
{
    err_set(&run->failure, ERR_CANCELLED, "a more urgent action is required");
    end_step(run, view, OUTCOME_INTERRUPTED, effects);
    end_plan(run, OUTCOME_INTERRUPTED, effects);
}

static enum run_outcome step_outcome(struct run *run, const struct view *view)
{
    const struct step *step = &run->plan.steps[run->at];
    if (run->phase == RUN_BROKEN)
        return OUTCOME_FAILED;
    enum await condition = step_check_condition(view, step, &run->memory);
    if (condition == AWAIT_FAILED) {
        if (step->kind == STEP_RESTORE || step->kind == STEP_PG_UPGRADE)
            upgrade_explain_abort(view, &run->failure);
        else
            err_set(&run->failure, ERR_REFUSED, "the awaited condition can no longer be met");
        return OUTCOME_FAILED;
    }
    if (condition == AWAIT_YES && run->phase == RUN_AWAITING)
        return OUTCOME_COMPLETED;
    if (mono_before(view->now, run->deadline))
        return OUTCOME_NONE;
    err_set(&run->failure, ERR_TIMEOUT, "timed out after %d ms", (int)step->deadline_ms);
    return OUTCOME_FAILED;
}

void run_advance(struct run *run, const struct view *view, struct effects *effects)
{
    assert(run->running);
    enum run_outcome outcome = step_outcome(run, view);
    if (outcome == OUTCOME_NONE)
        return;
    bool fails = outcome == OUTCOME_FAILED && !run->plan.steps[run->at].optional;
    struct gate gate = { GATE_OPEN, NULL };
    if (!fails && run->at + 1 < run->plan.n)
        gate = gate_for_step(view, &run->plan, run->at + 1, &run->memory);
    run->gated = gate.verdict == GATE_PENDING;
    if (run->gated)
        return;
    if (gate.verdict == GATE_CLOSED || gate.verdict == GATE_YIELDS) {
        err_set(&run->failure, gate.verdict == GATE_YIELDS ? ERR_CANCELLED : ERR_REFUSED, "%s",
                gate.why);
        run->plan.steps[run->at].optional = false;
        outcome = OUTCOME_FAILED;
        fails = true;
    }
    end_step(run, view, outcome, effects);
    if (fails) {
        end_plan(run, run->failure.code == ERR_CANCELLED ? OUTCOME_INTERRUPTED : OUTCOME_FAILED,
                 effects);
    } else if (run->at + 1 == run->plan.n) {
        end_plan(run, OUTCOME_COMPLETED, effects);
    } else {
        run->at++;
        begin_step(run, view, effects);
    }
}

void run_operation_ended(struct run *run, enum err_code code, const struct err *err,
                         struct effects *effects)
{
    effects->cycle_now = true;
    run->phase = code == ERR_OK ? RUN_AWAITING : RUN_BROKEN;
    if (code != ERR_OK)
        err_set(&run->failure, code, "%s", err != NULL ? err->text : err_code_name(code));
}

/* If the first step is only a condition, wait for the next regular cycle to avoid a busy loop. */
void run_step_has_no_operation(struct run *run, struct effects *effects)
{
    run->phase = RUN_AWAITING;
    effects->cycle_now = run->at > 0;
}
