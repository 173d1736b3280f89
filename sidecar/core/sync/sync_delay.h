#pragma once
/* Finds a synchronous standby that confirms WAL, but so slowly that it delays every commit, and raises
 * sync-slow. The evidence is PostgreSQL's flush_lag. No decision depends on it. */
#include "cluster/alarm.h"
#include "sidecar/core/view/view.h"

/* It starts zeroed. */
struct sync_delay {
    char name[LIMIT_NAME]; /* of the standby; "": none is slow */
    struct mono since, seen_at;
    int64_t lag_ms;
    lsn_t flush;
    unsigned flushes; /* how often that position has advanced */
};

/* Call in every cycle. `flush_lag_ms` has an entry for each WAL sender of the view; 0: not reported. */
void sync_delay_update(struct sync_delay *delay, const struct view *view,
                       const int64_t flush_lag_ms[LIMIT_MEMBERS], struct alarms *alarms);
