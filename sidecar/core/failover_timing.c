#include "sidecar/core/failover_timing.h"

/* Where the deletion was not seen, a later revision takes its place. */
static int64_t loss_revision(const struct store_view *store, struct key_progress progress)
{
    if (progress.leader_deleted_revision > progress.renewed_revision)
        return progress.leader_deleted_revision;
    return store->holder.released ? store->holder.mod_revision : progress.revision;
}

void failover_timing_see(struct failover_timing *timing, const struct store_view *store,
                         struct key_progress progress, struct mono now)
{
    /* A whole term of another leader can pass while the watch is down. */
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
    /* A process that has just started must not take an old request for a new one. */
    bool known = timing->request_seen_at.ms != MONO_NEVER.ms;
    request->age_ms = known ? mono_diff(now, timing->request_seen_at) : INT64_MAX;
    request->after_leader_loss =
        timing->leader_lost_revision != 0 && request->mod_revision > timing->leader_lost_revision;
}
