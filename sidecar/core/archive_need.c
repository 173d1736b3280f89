#include "sidecar/core/archive_need.h"
#include "sidecar/core/cluster_kind.h"

#include <string.h>

/* This member is known to have every commit in three cases: as a standby leader it has waited for
 * all WAL (core/promotion.h), /sync named it (S1, S7), or the leader handed over to it in a
 * switchover. A request that the leader never carried out proves nothing. */
static bool has_all_commits(const struct view *view)
{
    const struct promotion_memory *memory = &view->memory.promotion;
    const struct failover_request *request = &view->dcs.failover;
    if (memory->cleared_for != 0)
        return memory->complete;
    if (sync_in_force(&view->dcs.sync))
        return !memory->outside_sync;
    return request->exists && !request->scheduled && !memory->no_handover &&
           request->leader[0] != '\0' && strcmp(request->candidate, view->self) == 0;
}

bool promotion_needs_archive(const struct view *view)
{
    bool races = view->dcs.loaded && !view->dcs.leader_exists && view->pg.state == PG_UP;
    return (view->lease.owns_key || races) && view->pg.in_recovery &&
           cluster_kind(view)->leader_is_primary && !view->requests.accept_loss &&
           !has_all_commits(view);
}
