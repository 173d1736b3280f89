/* The last leader starts as a primary again after a clean shutdown (V2). Any other start passes
 * through recovery, which empties unlogged tables and begins a new timeline. */
#include <string.h>

#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/last_leader.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

static bool was_shut_down_as_last_leader(const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    return !view->guard.tree_alive && pg->dir == DATA_DIR_VALID && pg->down.was_primary &&
           pg->down.clean_stop && !pg->in_recovery && !pg->down.rewinding && !pg->down.restoring &&
           strcmp(view->dcs.holder.name, view->self) == 0 && !view_other_leads(view);
}

static bool peer_has_later_wal(const struct view *view, const struct peer *peer)
{
    uint32_t own = view->pg.timeline.tli;
    uint32_t tli = peer->answered ? peer->timeline.tli : peer->member.timeline;
    lsn_t position = peer->answered ? peer->position : peer->member.xlog_location;
    return (peer->answered && !peer->in_recovery) || tli > own ||
           (tli == own && position > view->pg.position + SHUTDOWN_RECORD_MAX);
}

/* Is this shutdown the last thing that happened on the timeline? A volume that was set back to an
 * earlier shutdown must not write other WAL at positions that were already used. */
static bool timeline_ends_here(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    if (view_wal_was_reset_beside_peer(view))
        return false;
    for (size_t i = 0; i < dcs->n_peers; i++)
        if (!dcs->peers[i].member.upgrade.superseded && peer_has_later_wal(view, &dcs->peers[i]))
            return false;
    return dcs->optime != LSN_NONE && dcs->optime <= view->pg.position && history_is_latest(view) &&
           view_has_confirmed_wal(view) && (dcs->same_cluster || dcs->recording) &&
           (!sync_mode_is_active(&dcs->sync) || strcmp(dcs->sync.leader, view->self) == 0);
}

/* After failed starts the other members get their turn, so the server starts as a standby. */
bool rule_resume_as_primary(const struct view *view, struct decision *decision)
{
    bool barred = view->pg.start_failures > 0 || view->memory.may_resume == FACT_FALSE;
    if (barred || view->lease.owns_key || !cluster_kind(view)->leader_is_primary ||
        !was_shut_down_as_last_leader(view) || !timeline_ends_here(view) ||
        !candidate_decide_resumption(view, decision))
        return false;
    /* etcd and the other members may have been set back together with this volume. */
    if (decision->resumes && view->memory.may_resume == FACT_UNKNOWN)
        return set_decision(
            decision, read_wal_to(WAL_CHECK_ARCHIVE, decision),
            "checking that the archive has no WAL from after this member's shutdown");
    return true;
}
