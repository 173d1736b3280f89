#include "sidecar/core/pause.h"

#include <string.h>

#include "sidecar/core/history.h"
#include "sidecar/core/rules.h"
#include "sidecar/core/vote.h"

/* An unmanaged primary gets this long to shut down and start under the guard, before another member leads. */
enum { RESTART_IN_PLACE_MS = 30000 };

static bool is_self(const struct view *view, const char *name)
{
    return strcmp(name, view->self) == 0;
}

static bool is_seen(const struct view *view)
{
    return view->pg.unmanaged == FACT_TRUE;
}

static bool is_seen_as_primary(const struct view *view)
{
    return view->pg.unmanaged_primary == FACT_TRUE;
}

/* A switchover includes that the former primary follows the new one, where it can as it is: nothing is
 * rewound or removed for that. */
static bool has_handed_over(const struct view *view)
{
    if (view->memory.pause.stays_down || is_seen(view))
        return false;
    if (view_failover_due(view) && is_self(view, view->store.failover.leader))
        return true;
    return view->pg.was_primary && view->pg.clean_stop && view_other_leads(view) &&
           history_against_leader(view) == HISTORY_SAME;
}

/* An unmanaged candidate has to receive the leader's last WAL before it is restarted. */
static bool is_next_leader(const struct view *view)
{
    return view_failover_due(view) && is_self(view, view->store.failover.candidate) &&
           !(is_seen(view) && view_other_leads(view));
}

bool pause_start_is_requested(const struct view *view)
{
    return view->orders.restart || view->orders.reinit || view->pg.fallback_due ||
           is_next_leader(view) || has_handed_over(view);
}

/* G1: the next rules would release the key or revoke its lease. */
static bool gives_up_key(const struct view *view)
{
    const struct lease_holder *holder = &view->store.holder;
    /* A stopping node sends the release even if etcd has not responded lately. */
    if (view->guard.stop_requested && view->lease.owns_key)
        return true;
    if (!view->store.reachable || !holder->exists || holder->released ||
        holder->lease_id != view->lease.id)
        return false;
    return !view_self_leads(view) || !view_holds_lease(view) || view_failover_due(view);
}

/* L8: the holder record keeps the other members from racing. */
static bool is_marked_here(const struct view *view)
{
    const struct lease_holder *holder = &view->store.holder;
    return holder->exists && holder->lifted && !holder->released && is_self(view, holder->name);
}

/* This member was the last leader, or the last one that ran pgvigil has released the key. A lease of this
 * process in a released record would have to be revoked again, which ends the mark. */
static bool may_mark(const struct view *view)
{
    const struct store_view *store = &view->store;
    const struct lease_holder *holder = &store->holder;
    if (view_self_leads(view))
        return true;
    if (!holder->exists || holder->lease_id == view->lease.id || view_other_leads(view) ||
        view_failover_due(view))
        return false;
    if (is_self(view, holder->name))
        return true;
    return holder->released && is_seen_as_primary(view) &&
           (!sync_in_force(&store->sync) || is_self(view, store->sync.leader));
}

/* Without a holder record, pgvigil has never led: the server is one that a paused Patroni left running. */
static bool may_run_as_primary(const struct view *view)
{
    return !view->store.holder.exists || is_marked_here(view) ||
           (view->store.reachable && may_mark(view));
}

/* Why no unmanaged server may run any longer; NULL: it may. */
static const char *why_stop(const struct view *view)
{
    if (!view->policy.pause)
        return "the cluster is not paused";
    if (is_seen_as_primary(view) && view_other_leads(view))
        return "another member is the leader";
    if (gives_up_key(view))
        return "this member is giving up the leader key";
    if (is_seen_as_primary(view) && !may_run_as_primary(view))
        return "nothing in etcd prevents the promotion of another member";
    return pause_start_is_requested(view) ? "a request needs the data directory" : NULL;
}

/* I2. In pause a server can be started at any moment, so only a check that followed the reason to stop
 * it counts. */
static bool is_vacant(const struct view *view)
{
    const struct pause_memory *memory = &view->memory.pause;
    return view->pg.unmanaged == FACT_FALSE && (memory->checked || !memory->exposed);
}

bool pause_may_clear_mark(const struct view *view)
{
    return !view->guard.tree_alive && is_vacant(view) &&
           (!view->policy.pause || pause_start_is_requested(view));
}

/* Outside a pause, a server that does not answer at the member's address is left alone: an administrator
 * may be rescuing rows from data that cannot rejoin. */
static bool needs_stop(const struct view *view)
{
    if (view->memory.pause.exposed)
        return !is_vacant(view);
    return view->pg.unmanaged_primary != FACT_UNKNOWN && view->store.holder.exists;
}

/* I1: precedes the rules that release the key, clear the mark or touch the data directory. */
bool rule_stop_unmanaged(const struct view *view, struct decision *decision)
{
    const char *why = why_stop(view);
    if (view->guard.tree_alive || why == NULL || !needs_stop(view))
        return false;
    if (view->guard.connected)
        return say(decision, ACT_STOP_UNMANAGED, "%s; %s", why,
                   is_seen(view) ? "the server that was started by hand must be stopped"
                                 : "checking that no server was started by hand");
    if (view_failover_due(view) && !is_seen(view))
        return false;
    return say(
        decision, ACT_WAIT,
        "a server may have been started by hand, which cannot be checked without the guard; "
        "start the guard, or make sure that PostgreSQL is down and run \"pgvigilctl failover\"");
}

/* L8: an administrator can start this data as a primary at any time, also while the sidecar is down. */
static bool needs_mark(const struct view *view)
{
    bool starts_as_primary = view->pg.was_primary && !view->pg.in_recovery;
    return (starts_as_primary || is_seen_as_primary(view)) && !view->guard.tree_alive &&
           !is_marked_here(view) && may_mark(view);
}

/* L8: in pause nobody races, and nothing is started or stopped. What runs is looked after as ever: S5 has
 * no exception. */
bool rule_pause(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || view->pg.state == PG_UP || pause_start_is_requested(view))
        return false;
    if (needs_mark(view))
        return say(decision, ACT_LIFT,
                   "a primary that is started by hand in pause has no fencing deadline");
    if (is_seen(view))
        return say(decision, ACT_WAIT,
                   "the cluster is paused, and PostgreSQL was started by hand; it is not managed "
                   "or fenced until \"pgvigilctl restart %s\" or \"pgvigilctl resume\" restarts it",
                   view->self);
    return say(decision, ACT_WAIT,
               "the cluster is paused, so PostgreSQL is not started automatically; run "
               "\"pgvigilctl resume\" or \"pgvigilctl restart %s\"",
               view->self);
}

/* A leader that released the key had stopped its server, and a lease that ended had it killed. */
bool pause_last_leader_runs(const struct view *view)
{
    const struct lease_holder *holder = &view->store.holder;
    const struct peer *last = view_peer(view, holder->name);
    return (holder->released || view->memory.pause.leaderless) && view->pg.streaming &&
           holder->name[0] != '\0' && strcmp(view->pg.upstream, holder->name) == 0 &&
           (last == NULL || !last->has_key) && !view->policy.standby_cluster;
}

static bool can_take_over(const struct view *view, const struct peer *peer)
{
    if (peer == NULL || peer->member.state != MEMBER_RUNNING || peer->member.tags.nofailover)
        return false;
    return !sync_in_force(&view->store.sync) ||
           names_has(&view->store.sync.standbys, peer->member.name);
}

bool pause_answer_failover(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->store.failover;
    if (!view_failover_due(view) || is_self(view, request->candidate))
        return false;
    if (request->mod_revision < view->store.leader_create_revision ||
        (request->leader[0] != '\0' && !is_self(view, request->leader)))
        return say(decision, ACT_CLEAR_FAILOVER, "the failover request concerns another leader");
    if (!can_take_over(view, view_peer(view, request->candidate)))
        return say(decision, ACT_CLEAR_FAILOVER,
                   "failover is not possible: the candidate is not running, is tagged nofailover "
                   "or is not a synchronous standby");
    if (!vote_can_elect(view)) /* S9 */
        return say(decision, ACT_CLEAR_FAILOVER,
                   "failover is not possible: too few voters in /sync are running");
    text_into(decision->peer, request->candidate);
    return say(decision, ACT_RELEASE, "PostgreSQL is down and a failover to %s was requested",
               request->candidate);
}

/* Nobody has led since this member did, so its data has every commit. */
static bool restarts_as_last_leader(const struct view *view)
{
    return view->orders.restart && view->pg.was_primary && is_self(view, view->store.holder.name);
}

void pause_observe(struct view *view)
{
    struct pause_memory *memory = &view->memory.pause;
    bool paused = view->policy.pause, down = !view->guard.tree_alive;
    memory->exposed =
        view->pg.state != PG_UP && (memory->exposed || (down && (paused || is_marked_here(view))));
    memory->checked &= down && why_stop(view) != NULL;
    memory->leaderless = !view->store.leader_exists && (memory->leaderless || paused);
    memory->stays_down &= paused && down;
    memory->reclaims =
        paused && !view->store.leader_exists && (memory->reclaims || restarts_as_last_leader(view));
    if (is_seen_as_primary(view))
        memory->restart_until = mono_add(view->now, RESTART_IN_PLACE_MS);
    else if (!down)
        memory->restart_until = (struct mono){ 0 };
}

void pause_learn(struct view *view, enum action action)
{
    struct pause_memory *memory = &view->memory.pause;
    if (action == ACT_RELEASE)
        memory->stays_down = true;
    if (action == ACT_STOP_UNMANAGED)
        memory->checked = true;
}
