#pragma once
/* G1: while PostgreSQL may run and no guard confirms its state, the lease is neither renewed nor
 * released, so that it runs out after the guard's deadline. Part of core/machine.h. */
#include <stdbool.h>

#include "sidecar/core/effects.h"
#include "sidecar/core/view.h"

/* What the view does not say of the guard. */
struct guard_facts {
    bool ours;  /* this process started it, and replaces it when it is lost */
    bool dying; /* it has killed PostgreSQL, and some processes have not exited yet */
};

struct guard_watch {
    struct mono silent_since; /* MONO_NEVER: the guard is not silent */
    bool overdue;             /* it has been silent for too long */
    bool suspended;           /* lease renewal: the guard is overdue, or lost */
};

/* `running`: the action of the running plan, or ACT_WAIT. */
void guard_watch_judge(struct guard_watch *watch, const struct view *view, struct guard_facts facts,
                       enum action running, struct effects *effects);
/* Silent, but not overdue yet. */
bool guard_watch_is_waiting(const struct guard_watch *watch);
