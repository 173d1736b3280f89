#pragma once
/* Delays a member's reaction to a stop signal while the Kubernetes controller lists it in
 * pgvigil/stops, so that terminating members leave one at a time. The controller rewrites that key
 * every second while it holds a member. If it is silent, the member stops. The guard's grace period
 * runs meanwhile (G2). */
#include <stdint.h>

#include "base/instant.h"

enum {
    STOP_DELAY_FIRST_MS = 5000, /* time for the controller to notice the pod's deletion */
    STOP_DELAY_NEXT_MS = 15000, /* time for it to rewrite the key, also after an etcd election */
};

struct stop_delay { /* start with a zeroed struct */
    bool started, over;
    int64_t revision;
    struct mono until;
};

/* Returns true while the member must keep running; once false, always false. Call in each cycle
 * after the signal. `revision` is the key's mod_revision. */
bool stop_delay_update(struct stop_delay *delay, bool listed, int64_t revision, struct mono now);
