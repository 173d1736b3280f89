#include "sidecar/core/operations/pause.h"

#include <string.h>

#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/history.h"

static bool is_self(const struct view *view, const char *name)
{
    return strcmp(name, view->self) == 0;
}

/* Should this former primary start as a standby after a switchover during a pause? Only if it can
 * follow the new leader with its data unchanged: nothing is rewound or removed. */
static bool restarts_after_switchover(const struct view *view)
{
    if (view->memory.pause.stays_down || view_has_unmanaged_server(view))
        return false;
    if (view_failover_due(view) && is_self(view, view->dcs.failover.leader))
        return true;
    return view->pg.down.was_primary && view->pg.down.clean_stop && view_other_leads(view) &&
           history_compare(view, HISTORY_OF_LEADER) == HISTORY_SAME;
}

/* Does a due /failover request name this member? A server that was started by hand first has to
 * receive the leader's last WAL, so it does not count while another member leads. */
static bool starts_as_failover_candidate(const struct view *view)
{
    return takeover_is_requested(view) &&
           !(view_has_unmanaged_server(view) && view_other_leads(view));
}

static bool start_needs_repair(const struct view *view)
{
    return view_other_leads(view) && (admission_holds(view) || view->pg.down.was_primary ||
                                      divergence_to_repair(view) == HISTORY_DIVERGED);
}

/* A restart that has begun is finished, whatever its cause, unless that would take a repair. */
static bool finishes_restart(const struct view *view)
{
    return view->memory.owes_start && !start_needs_repair(view);
}

bool pause_start_is_requested(const struct view *view)
{
    return view->requests.restart || view->requests.reinit || view->pg.fallback_due ||
           finishes_restart(view) || starts_as_failover_candidate(view) ||
           restarts_after_switchover(view);
}

bool pause_keeps_leader_down(const struct view *view)
{
    const struct peer *leader = view_peer(view, view->dcs.leader);
    return view->policy.pause && view_other_leads(view) && leader != NULL && leader->has_key &&
           (leader->member.state == MEMBER_STOPPED || leader->member.state == MEMBER_CRASHED ||
            leader->member.state == MEMBER_START_FAILED);
}

/* Was the last leader asked to restart? No other member has led since, so it may lead again (V4). */
static bool restarts_as_last_leader(const struct view *view)
{
    return view->requests.restart && view->pg.down.was_primary &&
           is_self(view, view->dcs.holder.name);
}

void pause_update_memory(struct view *view)
{
    struct pause_memory *memory = &view->memory.pause;
    bool paused = view->policy.pause;
    /* The data is then the administrator's, also once the leader changes. */
    if (view->memory.owes_start && !view->guard.tree_alive && view->pg.dir != DATA_DIR_UNKNOWN)
        view->memory.owes_start = view->pg.dir == DATA_DIR_VALID && !start_needs_repair(view);
    memory->stays_down &= paused && !view->guard.tree_alive;
    memory->reclaims = paused && !view_other_leads(view) && !view->lease.owns_key &&
                       (memory->reclaims || restarts_as_last_leader(view));
}

void pause_note_plan_success(struct view *view, enum action action)
{
    struct pause_memory *memory = &view->memory.pause;
    if (action == ACT_RELEASE)
        memory->stays_down = true;
    if (action == ACT_STOP_UNMANAGED)
        memory->checked = true;
}
