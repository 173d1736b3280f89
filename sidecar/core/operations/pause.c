#include "sidecar/core/operations/pause.h"

#include <string.h>

#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/divergence.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

/* An unmanaged primary gets this long to shut down and start under the guard, before another member
 * leads. */
enum { RESTART_IN_PLACE_MS = 30000 };

static bool is_self(const struct view *view, const char *name)
{
    return strcmp(name, view->self) == 0;
}

static bool unmanaged_server_seen(const struct view *view)
{
    return view->pg.down.unmanaged == FACT_TRUE;
}

static bool unmanaged_primary_seen(const struct view *view)
{
    return view->pg.down.unmanaged_primary == FACT_TRUE;
}

/* Should this former primary start as a standby after a switchover during a pause? Only if it can
 * follow the new leader with its data unchanged: nothing is rewound or removed. */
static bool restarts_after_switchover(const struct view *view)
{
    if (view->memory.pause.stays_down || unmanaged_server_seen(view))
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
    return takeover_is_requested(view) && !(unmanaged_server_seen(view) && view_other_leads(view));
}

/* A restart that has begun is finished, whatever its cause, unless that would take a repair. */
static bool finishes_restart(const struct view *view)
{
    if (!view->memory.owes_start || !view_other_leads(view))
        return view->memory.owes_start;
    return !admission_holds(view) && !view->pg.down.was_primary &&
           divergence_to_repair(view) != HISTORY_DIVERGED;
}

bool pause_start_is_requested(const struct view *view)
{
    return view->requests.restart || view->requests.reinit || view->pg.fallback_due ||
           finishes_restart(view) || starts_as_failover_candidate(view) ||
           restarts_after_switchover(view);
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
           is_self(view, holder->name);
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
    if (is_self(view, holder->name))
        return true;
    return holder->released && unmanaged_primary_seen(view) &&
           (!sync_mode_is_active(&dcs->sync) || is_self(view, dcs->sync.leader));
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

bool pause_may_clear_suspension(const struct view *view)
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
                            unmanaged_server_seen(view)
                                ? "the server that was started by hand must be stopped"
                                : "checking that no server was started by hand");
    if (view_failover_due(view) && !unmanaged_server_seen(view))
        return false;
    return set_decision(
        decision, ACT_WAIT,
        "a server may have been started by hand, which cannot be checked without the guard; "
        "start the guard, or make sure that PostgreSQL is down and run \"pgvigilctl failover\"");
}

/* Must this member set the flag that keeps the others from being promoted? During a pause an
 * administrator can start its data as a primary at any time, also while the sidecar is down
 * (L8). */
static bool needs_suspension_flag(const struct view *view)
{
    bool starts_as_primary = view->pg.down.was_primary && !view->pg.in_recovery;
    return (starts_as_primary || unmanaged_primary_seen(view)) && !view->guard.tree_alive &&
           !has_own_suspension_flag(view) && may_set_suspension_flag(view);
}

/* Leaves a stopped server down during a pause (L8). A running server is managed as usual, because a
 * lost synchronous standby must still be removed (S5). */
bool rule_pause(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || view->pg.state == PG_UP || view_standby_is_closed(view) ||
        pause_start_is_requested(view))
        return false;
    if (needs_suspension_flag(view))
        return set_decision(decision, ACT_SUSPEND_FENCING,
                            "a primary that is started by hand in pause has no fencing deadline");
    if (unmanaged_server_seen(view))
        return set_decision(
            decision, ACT_WAIT,
            "the cluster is paused, and PostgreSQL was started by hand; it is not managed "
            "or fenced until \"pgvigilctl restart %s\" or \"pgvigilctl resume\" restarts it",
            view->self);
    return set_decision(decision, ACT_WAIT,
                        "the cluster is paused, so PostgreSQL is not started automatically; run "
                        "\"pgvigilctl resume\" or \"pgvigilctl restart %s\"",
                        view->self);
}

/* A leader stops its server before it releases the leader key, and the guard kills the server when
 * the lease ends. A server that still streams to this member was therefore started by hand. */
bool pause_last_leader_runs_unmanaged(const struct view *view)
{
    const struct lease_holder *holder = &view->dcs.holder;
    const struct peer *last = view_peer(view, holder->name);
    return (holder->released || view->memory.pause.leaderless) && view->pg.standby.streaming &&
           holder->name[0] != '\0' && strcmp(view->pg.standby.upstream, holder->name) == 0 &&
           (last == NULL || !last->has_key) && cluster_kind(view)->leader_is_primary;
}

static bool can_take_over(const struct view *view, const struct peer *peer)
{
    if (peer == NULL || !view_peer_is_running(peer) || peer->member.tags.nofailover)
        return false;
    return !sync_mode_is_active(&view->dcs.sync) ||
           names_has(&view->dcs.sync.standbys, peer->member.name);
}

/* May the candidate lack commits? In asynchronous mode, only a clean shutdown sends it all WAL. */
static bool switchover_may_lose_commits(const struct view *view)
{
    return view->dcs.failover.leader[0] != '\0' && !sync_mode_is_active(&view->dcs.sync) &&
           cluster_kind(view)->leader_is_primary &&
           !(view->pg.dir == DATA_DIR_VALID && view->pg.down.clean_stop);
}

static bool withhold_switchover(const struct view *view, struct decision *decision)
{
    if (view->guard.connected && (view->guard.tree_alive || view->pg.dir == DATA_DIR_UNKNOWN))
        return set_decision(decision, ACT_WAIT,
                            "checking for a clean shutdown before the switchover");
    return set_decision(
        decision, ACT_CLEAR_FAILOVER,
        "switchover is not possible: PostgreSQL is not known to have shut down cleanly, so the "
        "candidate may lack commits; to accept that, run \"pgvigilctl failover\"");
}

bool pause_decide_failover_request(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->dcs.failover;
    if (!view_failover_due(view) || takeover_is_named(view))
        return false;
    if (request->mod_revision < view->dcs.leader_create_revision ||
        (request->leader[0] != '\0' && !is_self(view, request->leader)))
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the failover request concerns another leader");
    if (!can_take_over(view, view_peer(view, request->candidate)))
        return set_decision(
            decision, ACT_CLEAR_FAILOVER,
            "failover is not possible: the candidate is not running, is tagged nofailover "
            "or is not a synchronous standby");
    if (!vote_enough_voters_running(view))
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "failover is not possible: too few voters in /sync are running");
    if (switchover_may_lose_commits(view))
        return withhold_switchover(view, decision);
    copy_member_name(decision->peer, request->candidate);
    return set_decision(decision, ACT_RELEASE,
                        "PostgreSQL is %s and a failover to %s was requested",
                        view->pg.state == PG_STARTING ? "starting" : "down", request->candidate);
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
    bool paused = view->policy.pause, down = !view->guard.tree_alive;
    /* The guard's report that the server is down may arrive only after the pause. */
    memory->exposed = view->pg.state != PG_UP &&
                      (memory->exposed || paused || (down && has_own_suspension_flag(view)));
    memory->checked &= down && reason_to_stop_unmanaged(view) != NULL;
    memory->leaderless = !view->dcs.leader_exists && (memory->leaderless || paused);
    memory->stays_down &= paused && down;
    memory->reclaims = paused && !view_other_leads(view) && !view->lease.owns_key &&
                       (memory->reclaims || restarts_as_last_leader(view));
    if (unmanaged_primary_seen(view))
        memory->restart_until = mono_add(view->now, RESTART_IN_PLACE_MS);
    else if (!down)
        memory->restart_until = (struct mono){ 0 };
}

void pause_note_plan_success(struct view *view, enum action action)
{
    struct pause_memory *memory = &view->memory.pause;
    if (action == ACT_RELEASE)
        memory->stays_down = true;
    if (action == ACT_STOP_UNMANAGED)
        memory->checked = true;
}
