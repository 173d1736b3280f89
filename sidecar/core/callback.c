#include "sidecar/core/callback.h"

/* After a switchover, on_role_change waits this long for the standby before it reports "demoted". */
enum { RETURN_MS = 10000 };

const char *callback_name(enum callback_kind kind)
{
    static const char *const names[CALLBACK_MAX] = {
        [CALLBACK_NONE] = "",
        [CALLBACK_START] = "on_start",
        [CALLBACK_STOP] = "on_stop",
        [CALLBACK_RESTART] = "on_restart",
        [CALLBACK_RELOAD] = "on_reload",
        [CALLBACK_ROLE_CHANGE] = "on_role_change",
    };
    return names[kind];
}

const char *callback_phase_name(enum callback_phase phase)
{
    static const char *const names[CALLBACK_PHASE_MAX] = {
        [CALLBACK_SHUT_DOWN] = "shut down",   [CALLBACK_RUNNING] = "running",
        [CALLBACK_RESTARTING] = "restarting", [CALLBACK_HANDED_OVER] = "handed over",
        [CALLBACK_STOPPED] = "stopped",
    };
    return names[phase];
}

/* The primary, or the leader of a standby cluster. */
static bool leads(enum member_role role)
{
    return role != MEMBER_ROLE_REPLICA && role != MEMBER_ROLE_DEMOTED;
}

/* L5, L8: the server may still lead although this process has not adopted the key yet. */
static bool guard_vouches(const struct view *view)
{
    return view->guard.lifted ||
           (view->guard.has_deadline && mono_before(view->now, view->guard.deadline));
}

static bool is_deposed(const struct view *view, const struct callback_facts *facts)
{
    if (view_holds_lease(view))
        return false;
    return facts->server.guard_since_ms != 0 ? !guard_vouches(view) : view_other_leads(view);
}

/* Also while its processes linger: an address must not stay on a node that has lost the lease. */
static bool primary_is_deposed(const struct callback_state *state, const struct view *view,
                               const struct callback_facts *facts)
{
    return state->role == MEMBER_ROLE_PRIMARY && is_deposed(view, facts);
}

/* An administrator who stops the server in pause may start it by hand, too, and no callback would follow that. */
static bool is_maintained(const struct view *view, const struct callback_facts *facts)
{
    return view->policy.pause && !view->guard.stop_requested &&
           (facts->running == ACT_WAIT || facts->running == ACT_UNLIFT);
}

static bool has_ended(const struct callback_state *state, const struct view *view,
                      const struct callback_facts *facts)
{
    if (facts->server.guard_since_ms == 0)
        return false;
    if (facts->server.guard_since_ms != state->server.guard_since_ms ||
        facts->server.child != state->server.child)
        return true;
    return (!view->guard.tree_alive || view_is_inert(view)) && !is_maintained(view, facts);
}

static bool serves(const struct view *view, const struct callback_facts *facts)
{
    if (view->pg.state != PG_UP || view->guard.stop_requested || !view->store.loaded)
        return false;
    return !leads(facts->role) || view_holds_lease(view);
}

static enum callback_kind stop(struct callback_state *state, const struct view *view,
                               const struct callback_facts *facts)
{
    if (view->guard.stop_requested)
        state->phase = CALLBACK_SHUT_DOWN;
    else
        state->phase = facts->running == ACT_HANDOVER ? CALLBACK_HANDED_OVER : CALLBACK_STOPPED;
    return CALLBACK_STOP;
}

static enum callback_kind start(struct callback_state *state, const struct callback_facts *facts)
{
    /* A new guard is a new start of the node, as a new Patroni process is. */
    bool continues = state->phase != CALLBACK_SHUT_DOWN &&
                     state->server.guard_since_ms == facts->server.guard_since_ms;
    bool restarted = continues && state->phase == CALLBACK_RESTARTING;
    bool same_role = state->role == facts->role;
    state->phase = CALLBACK_RUNNING;
    state->server = facts->server;
    if (!continues) { /* a standby leader starts as a replica, and then changes its role */
        state->role = facts->role == MEMBER_ROLE_PRIMARY ? facts->role : MEMBER_ROLE_REPLICA;
        return CALLBACK_START;
    }
    state->role = facts->role;
    if (!same_role)
        return CALLBACK_ROLE_CHANGE;
    return restarted ? CALLBACK_RESTART : CALLBACK_START;
}

/* Its server keeps running without the key. Not while the key is merely free: after a sidecar restart, this
 * member may take it again. */
static bool standby_leader_is_replaced(const struct view *view)
{
    return !view_holds_lease(view) && view->store.loaded &&
           (view_other_leads(view) || !view->store.reachable);
}

static enum callback_kind while_running(struct callback_state *state, const struct view *view,
                                        const struct callback_facts *facts)
{
    if (primary_is_deposed(state, view, facts))
        return stop(state, view, facts);
    if (has_ended(state, view, facts)) {
        if (facts->running != ACT_RESTART)
            return stop(state, view, facts);
        state->phase = CALLBACK_RESTARTING;
        return CALLBACK_NONE;
    }
    if (state->role == MEMBER_ROLE_STANDBY_LEADER) {
        if (standby_leader_is_replaced(view)) {
            state->role = MEMBER_ROLE_REPLICA;
            return CALLBACK_ROLE_CHANGE;
        }
        if (facts->role == MEMBER_ROLE_REPLICA) /* also during the promotion of the cluster */
            return CALLBACK_NONE;
    }
    if (!serves(view, facts))
        return CALLBACK_NONE;
    if (state->role == facts->role)
        return state->unfinished;
    state->role = facts->role;
    return CALLBACK_ROLE_CHANGE;
}

static enum callback_kind while_restarting(struct callback_state *state, const struct view *view,
                                           const struct callback_facts *facts)
{
    if (serves(view, facts))
        return start(state, facts);
    bool failed = facts->running != ACT_RESTART && !view->guard.tree_alive;
    if (failed || primary_is_deposed(state, view, facts))
        return stop(state, view, facts);
    return CALLBACK_NONE;
}

static bool is_demoted(const struct callback_state *state, const struct view *view,
                       const struct callback_facts *facts)
{
    if (state->phase == CALLBACK_SHUT_DOWN || !leads(state->role) || !is_deposed(view, facts))
        return false;
    if (state->phase == CALLBACK_STOPPED)
        return true;
    return view->guard.stop_requested || mono_diff(view->now, view->pg.state_since) >= RETURN_MS;
}

static enum callback_kind while_down(struct callback_state *state, const struct view *view,
                                     const struct callback_facts *facts)
{
    if (state->unfinished != CALLBACK_NONE)
        return state->unfinished;
    /* /config is written last by a bootstrap, after post_bootstrap. */
    if (serves(view, facts) && view->store.config_exists)
        return start(state, facts);
    if (!is_demoted(state, view, facts))
        return CALLBACK_NONE;
    state->role = MEMBER_ROLE_DEMOTED;
    return CALLBACK_ROLE_CHANGE;
}

enum callback_kind callback_next(struct callback_state *state, const struct view *view,
                                 const struct callback_facts *facts)
{
    enum callback_kind kind;
    if (state->phase == CALLBACK_RUNNING)
        kind = while_running(state, view, facts);
    else if (state->phase == CALLBACK_RESTARTING)
        kind = while_restarting(state, view, facts);
    else
        kind = while_down(state, view, facts);
    if (kind != CALLBACK_NONE)
        state->unfinished = CALLBACK_NONE;
    return kind;
}

void callback_watch_reload(struct callback_reload *reload, const struct view *view)
{
    int64_t revision = view->store.config_mod_revision;
    if (view->orders.reload ||
        (reload->config_revision != 0 && reload->config_revision != revision))
        reload->wanted = true;
    reload->config_revision = revision;
}
