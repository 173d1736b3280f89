#pragma once
/* While PostgreSQL may be running and no guard confirms its state, the lease is neither renewed nor
 * released, so that it expires after the guard's deadline (G1). Part of core/machine.h. */

#include "sidecar/core/effects.h"
#include "sidecar/core/view/view.h"

/* Facts about the guard that are not in the view. */
struct guard_facts {
    bool ours;  /* this process started the guard, and replaces it if it dies */
    bool dying; /* the guard has killed PostgreSQL, and some processes have not exited yet */
};

struct guard_watch {
    /* Since when the guard has not confirmed PostgreSQL's state; MONO_NEVER: no report is
     * missing. */
    struct mono silent_since;
    bool overdue;           /* the report has been missing for too long */
    bool renewal_suspended; /* lease renewal is suspended because the guard is overdue or dead */
};

/* Suspends lease renewal if the guard is silent or dead. `running` is the running plan's action. */
void guard_watch_update(struct guard_watch *watch, const struct view *view,
                        struct guard_facts facts, enum action running, struct effects *effects);
/* Returns true if the guard's report is missing but not overdue yet. */
bool guard_watch_report_is_pending(const struct guard_watch *watch);
