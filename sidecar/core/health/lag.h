#pragma once
/* How far a standby's replay is behind where the primary was some seconds ago. Against the primary's
 * newest position, even a standby that keeps up seems to lag under heavy writes. */
#include "sidecar/core/view/view.h"

enum {
    LAG_BRIEF_MS = 2000, /* allows for one PostgreSQL probe and one cycle, each once a second */
    LAG_SUSTAINED_MS = 5000,
    LAG_SAMPLE_MS = 500,
};

/* The primary's positions as this member has learned them, oldest first. */
struct lag {
    size_t n;
    struct lag_sample {
        struct mono at;
        lsn_t position;
    } sample[LAG_SUSTAINED_MS / LAG_SAMPLE_MS + 2];
};

/* Call once per cycle. `sent` is the end of WAL that the upstream has last reported, or LSN_NONE. */
void lag_note_primary(struct lag *lag, const struct view *view, lsn_t sent);
/* Returns the position of at least `ms` ago. Until one is that old, it returns the first, so that a
 * new sidecar takes no standby for current. LSN_NONE if none is known. */
lsn_t lag_primary_position(const struct lag *lag, const struct view *view, int64_t ms);
/* Is this standby more than maximum_lag_on_failover behind the position of LAG_SUSTAINED_MS ago? */
bool lag_is_sustained(const struct lag *lag, const struct view *view);
