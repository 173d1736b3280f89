#include "sidecar/core/foreign_leader.h"

/* L7: pgvigil writes the holder record in the transaction that creates the leader key. */
bool foreign_leader_outdates_records(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    return dcs->holder.exists && dcs->holder.mod_revision < dcs->leader_create_revision &&
           view_leader_is_primary(view);
}
