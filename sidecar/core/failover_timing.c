#include "sidecar/core/failover_timing.h"

/* Returns the revision at which the leader key was lost. If the deletion was not seen, a later
 * revision is used instead. */
static int64_t loss_revision(const struct store_view *store, struct key_progress progress)
{
    if (progress.leader_deleted_revision > progress.renewed_revision)
        return progress.leader_deleted_revision;
    return store->holder.released ? store->holder.mod_revision : progress.revision;
}

void failover_timing_see(struct failover_timing *timing, const struct store_view *store,
                         struct key_progress progress, struct mono now)
{
    /* Another leader may have come and gone while the watch was disconnected. */
    bool missed = progress.renewed_revision > timing->leader_lost_revision;
    if (store->leader_exists)
        timing->leader_lost_revision = 0;
    else if ((timing->leader_lost_revision == 0 || missed) && progress.loaded)
        timing->leader_lost_revision = loss_revision(store, progress);
    if (store->failover.mod_revision != timing->request_revision)
        timing->request_seen_at = timing->read_once ? now : MONO_NEVER;
    timing->request_revision = store->failover.mod_revision;
    timing->read_once = progress.loaded;
}

void failover_timing_forget(struct failover_timing *timing)
{
    timing->read_once = false;
    timing->leader_lost_revision = 0;
}

void failover_timing_fill(const struct failover_timing *timing, struct store_view *store,
                          struct mono now)
{
    struct failover_request *request = &store->failover;
    if (!request->exists)
        return;
    /* A process that has just started must not mistake an old request for a new one. */
    bool known = timing->request_seen_at.ms != MONO_NEVER.ms;
    request->age_ms = known ? mono_diff(now, timing->request_seen_at) : INT64_MAX;
    request->after_leader_loss =
        timing->leader_lost_revision != 0 && request->mod_revision > timing->leader_lost_revision;
}
