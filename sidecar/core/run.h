#pragma once
/*
 * Runs one plan at a time, step by step: the operation, then the condition on the newest view. A
 * step that fails or whose deadline passes ends the plan, unless it is optional. Part of
 * core/machine.h, which alone calls the functions that change a run.
 */
#include <stddef.h>

#include "base/err.h"
#include "sidecar/core/effects.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/plan.h"

enum run_phase {
    RUN_OPERATING, /* the step's operation is in progress */
    RUN_AWAITING,  /* the operation succeeded; the condition does not hold yet */
    RUN_BROKEN,    /* the operation failed */
};

struct run {
    bool running;
    struct plan plan;
    size_t at;
    enum run_phase phase;
    bool gated; /* the step is complete, and the gate holds the next */
    struct mono plan_began, step_began;
    struct mono deadline;      /* of the step; MONO_NEVER: none */
    struct plan_memory memory; /* the operations leave their results here */
    struct err failure;
};

/* Return the running plan and its current step, or NULL if no plan is running. */
const struct plan *run_current_plan(const struct run *run);
static inline const struct step *run_current_step(const struct run *run)
{
    return run->running ? &run->plan.steps[run->at] : NULL;
}

/* Returns the action of the running plan, or ACT_WAIT if there is none. */
static inline enum action run_current_action(const struct run *run)
{
    return run->running ? run->plan.action : ACT_WAIT;
}

/* Begins run->plan, which has at least one step. Nothing may be running. */
void run_begin(struct run *run, const struct view *view, struct effects *effects);
/* Ends the current step if it has completed, failed or timed out, and begins the next. The next
 * step's condition is checked only in a later call, and so on a newer view. */
void run_advance(struct run *run, const struct view *view, struct effects *effects);
void run_interrupt(struct run *run, const struct view *view, struct effects *effects);
/* Reports the result of the current step's operation. `err` may be NULL. */
void run_operation_ended(struct run *run, enum err_code code, const struct err *err,
                         struct effects *effects);
/* Reports that the current step has no operation, only a condition. */
void run_step_has_no_operation(struct run *run, struct effects *effects);
