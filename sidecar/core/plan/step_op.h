#pragma once
/*
 * The interface for carrying out a step of a plan. A step is an optional operation followed by a
 * condition (core/plan/await.h). The operations are in act/steps_dcs.c and postgres/steps/.
 */

#include "base/err.h"
#include "sidecar/core/plan/await.h"
#include "sidecar/core/plan/plan.h"

/* An operation in progress. Freeing it cancels it as far as possible, and `done` is not called. */
struct step_op {
    void (*free)(struct step_op *op);
};

/* Called exactly once, from the event loop, and never by the function that starts the operation. */
typedef void step_done_fn(void *arg, enum err_code code, const struct err *err);

struct step_call {
    const struct step *step;
    const struct view *view;    /* as of the start of the step; borrowed during the call only */
    struct plan_memory *memory; /* lives as long as the plan */
    struct mono deadline;       /* the operation must have ended by then; MONO_NEVER: none */
    step_done_fn *done;
    void *arg;
};

static inline struct step_op *step_op_free(struct step_op *op)
{
    if (op != NULL)
        op->free(op);
    return NULL;
}
