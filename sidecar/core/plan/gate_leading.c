/* Whether a damaged copy may lead (H2). The race asks this too, and the gate of a plan asks the race. */
#include <string.h>

#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/plan/gate.h"

static bool was_last_primary(const struct view *view)
{
    return sync_mode_is_active(&view->dcs.sync) ? strcmp(view->dcs.sync.leader, view->self) == 0
                                                : basis_is_last_copy(view);
}

/* The last primary's copy is the cluster's already, and yields only to one with all its commits. */
struct gate gate_for_leading(const struct view *view)
{
    if (view->pg.damage[0] == '\0' || view->pg.damage_shared)
        return view->pg.checking && !view->pg.followed
                   ? (struct gate){ GATE_PENDING, "checking this member's databases for damage" }
                   : (struct gate){ GATE_OPEN };
    bool yields = sync_mode_is_active(&view->dcs.sync) && view_ready_successor(view) != NULL &&
                  vote_enough_voters_running(view);
    if (takeover_accepts_loss(view) || (was_last_primary(view) && !yields))
        return (struct gate){ GATE_OPEN };
    return (struct gate){
        GATE_CLOSED, "this member's data is damaged; start a member with a sound copy or, if all "
                     "are lost, accept the damage with \"pgvigilctl failover\""
    };
}
