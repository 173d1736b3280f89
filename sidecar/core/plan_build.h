#pragma once
/* Step deadlines and functions that append a step. Private to the files that build plans. */
#include <assert.h>

#include "base/text.h"
#include "sidecar/core/plan.h"

/* Deadlines of steps. QUICK_MS is for a request to etcd, the guard or a healthy local server. */
enum {
    QUICK_MS = 3000,
    ROLES_MS = 30000,
    STOP_MS = 20000, /* a fast shutdown with its checkpoint; then all processes are killed */
    KILL_MS = 60000,
    RECEIVED_MS = 1000,
    REPLAY_MS = 5000,
    REPLAY_IN_GRACE_MS = 1000, /* G2: the checkpoint needs the rest of the grace period */
    SYNC_REMOVAL_MS = 2000,
    /* Longer than the tool's connection timeout of 5 s, so that its error message is reported. */
    REACH_MS = 8000,
    SYNC_MS = 3000, /* commits wait while a synchronous standby is added */
    PROBE_MS = 2000,
    CHECKPOINT_MS = 300000,
    MEASURE_MS = 300000,
    READ_WAL_MS = 60000, /* reading takes about as long as the recovery that follows */
    UNBOUNDED = 0,       /* no deadline: base backup, rewind, restore or a user's command */
};

static inline struct step *add_step(struct plan *plan, enum step_kind kind, int64_t deadline_ms)
{
    assert(plan->n < LIMIT_STEPS);
    struct step *step = &plan->steps[plan->n++];
    *step = (struct step){ .kind = kind, .deadline_ms = deadline_ms };
    return step;
}

static inline void add_optional(struct plan *plan, enum step_kind kind, int64_t deadline_ms)
{
    add_step(plan, kind, deadline_ms)->optional = true;
}

static inline void add_named(struct plan *plan, enum step_kind kind, int64_t deadline_ms,
                             const char *name)
{
    (void)text_copy(add_step(plan, kind, deadline_ms)->name, LIMIT_NAME, name);
}

static inline void add_names(struct plan *plan, enum step_kind kind, int64_t deadline_ms,
                             const struct names *names)
{
    add_step(plan, kind, deadline_ms)->names = *names;
}

static inline struct step *add_rule(struct plan *plan, enum step_kind kind, int64_t deadline_ms,
                                    const struct names *names, int any)
{
    struct step *step = add_step(plan, kind, deadline_ms);
    step->names = *names;
    step->any = any;
    return step;
}

static inline void add_set_sync_names(struct plan *plan, enum sync_names_kind kind,
                                      const struct names *names)
{
    struct step *step = add_step(plan, STEP_SET_SYNC_NAMES, QUICK_MS);
    step->sync_names = kind;
    if (kind == SYNC_NAMES_LIST)
        step->names = *names;
}

static inline void add_stop(struct plan *plan, int64_t deadline_ms)
{
    add_optional(plan, STEP_STOP_FAST, deadline_ms);
    add_step(plan, STEP_KILL_TREE, KILL_MS);
}

static inline void add_checkpoint_before_stop(struct plan *plan)
{
    add_optional(plan, STEP_CHECKPOINT, CHECKPOINT_MS);
    plan->steps[plan->n - 1].urgent = true;
}
