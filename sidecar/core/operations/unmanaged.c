#include "sidecar/core/operations/unmanaged.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/view/cluster_kind.h"

/* An unmanaged primary gets this long to shut down and start under the guard, before another member
 * leads. */
enum { RESTART_IN_PLACE_MS = 30000 };

static bool unmanaged_primary_seen(const struct view *view)
{
    return view->pg.down.unmanaged_primary == FACT_TRUE;
}

/* Returns true if a later rule would release the leader key or revoke its lease (G1). */
static bool is_giving_up_key(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    /* A stopping node sends the release even if etcd has not responded lately. */
    if (view->guard.stop_requested && view->lease.owns_key)
        return true;
    if (!view->dcs.reachable || !holder->exists || holder->released ||
        holder->lease_id != view->lease.id)
        return false;
    return !view_self_leads(view) || !view_holds_lease(view) || view_failover_due(view);
}

/* The holder record names this member and has the fencing suspension flag, which keeps the other
 * members out of the leader race (L8). */
static bool has_own_suspension_flag(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    return holder->exists && holder->fencing_suspended && !holder->released &&
           text_equal(holder->name, view->self);
}

/* May this member set the fencing suspension flag? It may if it is or was the last leader, or if it
 * runs an unmanaged primary and the last pgvigil leader has released the key. Without the key, the
 * holder record must not name this process's lease: revoking that lease would clear the flag. */
static bool may_set_suspension_flag(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    const struct lease_holder *holder = &dcs->holder;
    if (view_self_leads(view))
        return true;
    if (!holder->exists || holder->lease_id == view->lease.id || view_other_leads(view) ||
        view_failover_due(view))
        return false;
    if (text_equal(holder->name, view->self))
        return true;
    return holder->released && unmanaged_primary_seen(view) &&
           (!sync_mode_is_active(&dcs->sync) || text_equal(dcs->sync.leader, view->self));
}

/* May a primary that was started by hand keep running? It may if etcd keeps the other members from
 * being promoted, or if pgvigil has never led: a paused Patroni then left the server running. */
static bool may_run_as_primary(const struct view *view)
{
    return !view->dcs.holder.exists || has_own_suspension_flag(view) ||
           (view->dcs.reachable && may_set_suspension_flag(view));
}

/* Returns the reason why an unmanaged server must not run any longer, or NULL if it may. */
static const char *reason_to_stop_unmanaged(const struct view *view)
{
    if (!view->policy.pause)
        return "the cluster is not paused";
    if (view->policy.stopped)
        return "\"pgvigilctl stop\" has stopped this member";
    if (unmanaged_primary_seen(view) && view_other_leads(view))
        return "another member is the leader";
    if (is_giving_up_key(view))
        return "this member is giving up the leader key";
    if (unmanaged_primary_seen(view) && !may_run_as_primary(view))
        return "nothing in etcd prevents the promotion of another member";
    return pause_start_is_requested(view) ? "a request needs the data directory" : NULL;
}

/* Is it certain that no server was started by hand? During a pause one can start at any moment, so
 * the check for it counts only if it ran after the reason to stop it arose (I2). */
static bool no_unmanaged_server_runs(const struct view *view)
{
    const struct pause_memory *memory = &view->memory.pause;
    return view->pg.down.unmanaged == FACT_FALSE && (memory->checked || !memory->exposed);
}

bool unmanaged_may_clear_suspension(const struct view *view)
{
    return !view->guard.tree_alive && no_unmanaged_server_runs(view) &&
           (!view->policy.pause || pause_start_is_requested(view));
}

/* Must a server that was started by hand be stopped, or looked for? Outside a pause, one that does
 * not answer at the member's address is left alone: an administrator may be rescuing rows. */
static bool unmanaged_needs_stop(const struct view *view)
{
    if (view->memory.pause.exposed)
        return !no_unmanaged_server_runs(view);
    return view->pg.down.unmanaged_primary != FACT_UNKNOWN && view->dcs.holder.exists;
}

/* Stops a server that was started by hand. This rule precedes those that release the leader key,
 * clear the fencing suspension flag or touch the data directory (I1). */
bool rule_stop_unmanaged(const struct view *view, struct decision *decision)
{
    const char *why = reason_to_stop_unmanaged(view);
    if (view->guard.tree_alive || why == NULL || !unmanaged_needs_stop(view))
        return false;
    if (view->guard.connected)
        return set_decision(decision, ACT_STOP_UNMANAGED, "%s; %s", why,
                            view_has_unmanaged_server(view)
                                ? "the server that was started by hand must be stopped"
                                : "checking that no server was started by hand");
    if (view_failover_due(view) && !view_has_unmanaged_server(view))
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "a server may have been started by hand, which cannot be checked without the guard; "
        "start the guard, or make sure that PostgreSQL is down and run \"pgvigilctl failover\"");
}

bool unmanaged_needs_suspension_flag(const struct view *view)
{
    bool starts_as_primary = view->pg.down.was_primary && !view->pg.in_recovery;
    return (starts_as_primary || unmanaged_primary_seen(view)) && !view->guard.tree_alive &&
           !has_own_suspension_flag(view) && may_set_suspension_flag(view);
}

/* A leader stops its server before it releases the leader key, and the guard kills the server when
 * the lease ends. A server that still streams to this member was therefore started by hand. */
bool unmanaged_last_leader_runs(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    const struct peer *last = view_peer(view, holder->name);
    return (holder->released || view->memory.pause.leaderless) && view->pg.standby.streaming &&
           holder->name[0] != '\0' && strcmp(view->pg.standby.upstream, holder->name) == 0 &&
           (last == NULL || !last->has_key) && cluster_kind(view)->leader_is_primary;
}

void unmanaged_update_memory(struct view *view)
{
    struct pause_memory *memory = &view->memory.pause;
    bool paused = view->policy.pause, down = !view->guard.tree_alive;
    /* The guard's report that the server is down may arrive only after the pause. */
    memory->exposed = view->pg.state != PG_UP &&
                      (memory->exposed || paused || (down && has_own_suspension_flag(view)));
    memory->checked &= down && reason_to_stop_unmanaged(view) != NULL;
    memory->leaderless = !view->dcs.leader_exists && (memory->leaderless || paused);
    if (unmanaged_primary_seen(view))
        memory->restart_until = mono_add(view->now, RESTART_IN_PLACE_MS);
    else if (!down)
        memory->restart_until = (struct mono){ 0 };
}
