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

/* A switchover includes that the former primary follows the new one, where it can as it is: nothing is
 * rewound or removed for that. */
static bool has_handed_over(const struct view *view)
{
    if (view->memory.pause.stays_down || view->pg.unmanaged)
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
           !(view->pg.unmanaged && view_other_leads(view));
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
    if (!view->store.reachable || !holder->exists || holder->released ||
        holder->lease_id != view->lease.id)
        return false;
    return view->guard.stop_requested || !view_self_leads(view) || !view_holds_lease(view) ||
           view_failover_due(view);
}

/* Why no unmanaged server may run any longer; NULL: it may. */
static const char *why_stop(const struct view *view)
{
    if (!view->policy.pause)
        return "the pause has ended";
    if (view->pg.unmanaged_primary && view_other_leads(view))
        return "another member is the leader";
    if (gives_up_key(view))
        return "this member is giving up the leader key";
    return pause_start_is_requested(view) ? "a request needs the data directory" : NULL;
}

/* I1: an unmanaged server may have been started since the last check, so the step runs after every pause
 * in which PostgreSQL was down. */
bool rule_stop_unmanaged(const struct view *view, struct decision *decision)
{
    if (!(view->memory.pause.unchecked || view->pg.unmanaged) || view->guard.tree_alive ||
        !view->guard.connected)
        return false;
    const char *why = why_stop(view);
    if (why == NULL)
        return false;
    return say(decision, ACT_STOP_UNMANAGED, "%s; %s", why,
               view->pg.unmanaged ? "the server that was started by hand must be stopped"
                                  : "checking that no server was started by hand");
}

/* L8: in pause nobody races, and nothing is started or stopped. What runs is looked after as ever: S5 has
 * no exception. */
bool rule_pause(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || view->pg.state == PG_UP || pause_start_is_requested(view))
        return false;
    if (view->pg.unmanaged && view_self_leads(view) && !view->store.holder.lifted)
        return say(decision, ACT_LIFT,
                   "the leader's server was started by hand and has no fencing deadline");
    if (view->pg.unmanaged)
        return say(decision, ACT_WAIT,
                   "the cluster is paused, and PostgreSQL was started by hand; it is not managed "
                   "or fenced until \"pgvigilctl restart %s\" or \"pgvigilctl resume\" restarts it",
                   view->self);
    return say(decision, ACT_WAIT,
               "the cluster is paused, so PostgreSQL is not started automatically; run "
               "\"pgvigilctl resume\" or \"pgvigilctl restart %s\"",
               view->self);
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
    memory->unchecked = down && (memory->unchecked || why_stop(view) == NULL);
    memory->stays_down &= paused && down;
    memory->reclaims =
        paused && !view->store.leader_exists && (memory->reclaims || restarts_as_last_leader(view));
    if (view->pg.unmanaged_primary)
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
        memory->unchecked = false;
}
