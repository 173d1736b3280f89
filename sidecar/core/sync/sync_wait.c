#include "sidecar/core/sync/sync_wait.h"

static bool is_confirmed(const struct pg_view *pg, lsn_t position)
{
    for (size_t i = 0; i < pg->n_walsenders; i++)
        if (pg->walsenders[i].sync && pg->walsenders[i].flush >= position)
            return true;
    return false;
}

int64_t sync_wait_update(struct sync_wait *wait, const struct pg_view *pg, struct mono now)
{
    if (pg->primary.waiters == 0) {
        *wait = (struct sync_wait){ .position = LSN_NONE };
        return 0;
    }
    /* The oldest commit also leaves when its client cancels it, which is no progress. */
    bool oldest_left = pg->primary.waiting_for == LSN_NONE;
    if (wait->since.ms == 0 || (oldest_left && is_confirmed(pg, wait->position)))
        *wait = (struct sync_wait){ now, pg->position };
    return mono_diff(now, wait->since);
}
