#include "sidecar/core/election/failover_timing.h"

/* Returns the revision at which the leader key was lost. If the deletion was not seen, a later
 * revision is used instead. */
static int64_t leader_key_lost_revision(const struct dcs_view *dcs, struct key_progress progress)
{
    if (progress.leader_deleted_revision > progress.renewed_revision)
        return progress.leader_deleted_revision;
    return dcs->holder.released ? dcs->holder.mod_revision : progress.revision;
}

void failover_timing_update(struct failover_timing *timing, const struct dcs_view *dcs,
                            struct key_progress progress, struct mono now)
{
    /* Another leader may have come and gone while the watch was disconnected. */
    bool missed = progress.renewed_revision > timing->leader_lost_revision;
    if (dcs->leader_exists)
        timing->leader_lost_revision = 0;
    else if ((timing->leader_lost_revision == 0 || missed) && progress.loaded)
        timing->leader_lost_revision = leader_key_lost_revision(dcs, progress);
    if (dcs->failover.mod_revision != timing->request_revision)
        timing->request_seen_at = timing->read_once ? now : MONO_NEVER;
    timing->request_revision = dcs->failover.mod_revision;
    timing->read_once = progress.loaded;
}

void failover_timing_reset(struct failover_timing *timing)
{
    timing->read_once = false;
    timing->leader_lost_revision = 0;
}

void failover_timing_fill(const struct failover_timing *timing, struct dcs_view *dcs,
                          struct mono now)
{
    struct failover_request *request = &dcs->failover;
    if (!request->exists)
        return;
    /* A process that has just started must not mistake an old request for a new one. */
    bool known = !mono_is_never(timing->request_seen_at);
    request->age_ms = known ? mono_diff(now, timing->request_seen_at) : INT64_MAX;
    request->after_leader_loss =
        timing->leader_lost_revision != 0 && request->mod_revision > timing->leader_lost_revision;
}
