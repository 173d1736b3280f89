#include "sidecar/core/upkeep/upkeep.h"

#include "sidecar/core/remote/remote.h"

static bool leads_as_primary(const struct view *view)
{
    return view_is_primary(view) && view_self_leads(view);
}

/* A standby leader gets TASK_ROLE_FOLLOW, because the remote primary archives its WAL. */
enum task_role archive_task_role(const struct view *view)
{
    if (view->pg.state != PG_UP)
        return TASK_ROLE_NONE;
    if (leads_as_primary(view))
        return TASK_ROLE_LEAD;
    bool follows =
        (view->pg.in_recovery && view_other_leads(view)) || is_running_standby_leader(view);
    return follows ? TASK_ROLE_FOLLOW : TASK_ROLE_NONE;
}

/* The primary sets passwords only after the bootstrap, which creates the roles itself. */
enum task_role password_task_role(const struct view *view)
{
    bool initialized = dcs_has_config(&view->dcs) && view->dcs.initialize != 0;
    return initialized && leads_as_primary(view) ? TASK_ROLE_LEAD : TASK_ROLE_FOLLOW;
}

/* The primary creates the declared objects even during the bootstrap: post_bootstrap may use
 * them. */
enum task_role declared_objects_task_role(const struct view *view)
{
    return view->pg.state == PG_UP && leads_as_primary(view) ? TASK_ROLE_LEAD : TASK_ROLE_NONE;
}

enum task_role pooler_user_task_role(const struct view *view)
{
    bool writable = view->pg.state == PG_UP && !view->pg.in_recovery;
    return writable && view_self_leads(view) && dcs_has_config(&view->dcs) ? TASK_ROLE_LEAD
                                                                           : TASK_ROLE_NONE;
}

/* A transfer drops the proposals in flight, such as a plan's. It also voids a renewal, so it must
 * not follow an election that has voided one already. Afterwards the loss of another node costs the
 * primary an election, which a short lease may not outlast. */
bool raft_transfer_is_allowed(const struct view *view, enum lease_verdict last_renewal,
                              bool plan_runs)
{
    enum { TTL_MIN_MS = 5000 };
    int64_t ttl_ms = view->policy.ttl_ms;
    return ttl_ms >= TTL_MIN_MS && lease_left_ms(&view->lease, view->now) > ttl_ms / 2 &&
           last_renewal == LEASE_CONFIRMED && view_is_primary(view) && view->pg.state == PG_UP &&
           !plan_runs;
}

enum archive_slot_action archive_slot_action(const struct archive_slot_facts *facts)
{
    if (!facts->exists)
        return facts->needed != LSN_NONE && facts->in_recovery ? ARCHIVE_SLOT_CREATE
                                                               : ARCHIVE_SLOT_KEEP;
    if (facts->needed == LSN_NONE || facts->restart_lsn == LSN_NONE)
        return ARCHIVE_SLOT_DROP;
    bool can_move = !facts->in_recovery || facts->restart_lsn < facts->replayed;
    return facts->restart_lsn < facts->needed && can_move ? ARCHIVE_SLOT_ADVANCE
                                                          : ARCHIVE_SLOT_KEEP;
}
