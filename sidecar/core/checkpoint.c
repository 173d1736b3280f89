#include "sidecar/core/checkpoint.h"

/* If the checkpoints do not get shorter, clients dirty pages about as fast as they are written. */
bool checkpoint_should_repeat(unsigned rounds, int64_t previous_ms, int64_t last_ms)
{
    bool got_shorter = rounds == 1 || last_ms < previous_ms / 2;
    return rounds < CHECKPOINT_ROUNDS_MAX && last_ms > CHECKPOINT_SHORT_MS && got_shorter;
}

/* A member writes a new data ID before it rewinds, and then waits for the checkpoint. */
static bool peer_awaits_checkpoint(const struct dcs_view *dcs)
{
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (dcs->peers[i].data_id_revision > dcs->leader_create_revision)
            return true;
    return false;
}

/* During a requested checkpoint the checkpointer does not reload the configuration, so no standby
 * can be added (S2). It does reload during the spread checkpoint that PostgreSQL starts after a
 * promotion. */
bool checkpoint_is_due(const struct view *view)
{
    bool standby_first = view->policy.sync_on && view->dcs.sync.standbys.n == 0 &&
                         mono_diff(view->now, view->memory.promoted_at) < CHECKPOINT_POSTPONED_MS;
    return !view->pg.primary.checkpointed && (!standby_first || peer_awaits_checkpoint(&view->dcs));
}
