#include "sidecar/core/plan/checkpoint.h"

/* Repeats only while checkpoints get shorter. Otherwise clients dirty pages too fast to gain. */
bool checkpoint_should_repeat(unsigned rounds, int64_t previous_ms, int64_t last_ms)
{
    bool got_shorter = rounds == 1 || last_ms < previous_ms / 2;
    return rounds < CHECKPOINT_ROUNDS_MAX && last_ms > CHECKPOINT_SHORT_MS && got_shorter;
}

/* Is a member waiting for a checkpoint in order to rewind? Its new data ID in etcd shows that. */
static bool peer_awaits_checkpoint(const struct dcs_view *dcs)
{
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (dcs->peers[i].data_id_revision > dcs->leader_create_revision)
            return true;
    return false;
}

/* Postpones the checkpoint until a synchronous standby is added. Adding one needs the checkpointer
 * to reload its configuration (S2), which it does during PostgreSQL's own spread checkpoint after a
 * promotion, but not during a requested one. */
bool checkpoint_is_due(const struct view *view)
{
    bool standby_first = view->policy.sync_on && view->dcs.sync.standbys.n == 0 &&
                         mono_diff(view->now, view->memory.promoted_at) < CHECKPOINT_POSTPONED_MS;
    return !view->pg.primary.checkpointed && (!standby_first || peer_awaits_checkpoint(&view->dcs));
}
