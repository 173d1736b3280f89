#include "sidecar/core/upkeep/callback.h"

/* After a switchover, on_role_change waits this long for the former primary to start as a standby
 * before it reports "demoted". */
enum { STANDBY_RESTART_WAIT_MS = 10000 };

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

static bool is_leader_role(enum member_role role)
{
    return role != MEMBER_ROLE_REPLICA && role != MEMBER_ROLE_DEMOTED;
}

/* Does the guard still let the server run as primary? It may, even before a restarted sidecar has
 * adopted the leader key (L5, L8). */
static bool guard_permits_primary(const struct view *view)
{
    return view->guard.fencing_suspended ||
           (view->guard.has_deadline && mono_before(view->now, view->guard.deadline));
}

static bool has_lost_leadership(const struct view *view, const struct callback_facts *facts)
{
    if (view_holds_lease(view))
        return false;
    return facts->server.guard_since_ms != 0 ? !guard_permits_primary(view)
                                             : view_other_leads(view);
}

/* Has the member that was last reported as primary lost its lease? True even while its processes
 * are still exiting, because a virtual IP address must not stay on such a node. */
static bool primary_has_lost_leadership(const struct callback_state *state, const struct view *view,
                                        const struct callback_facts *facts)
{
    return state->role == MEMBER_ROLE_PRIMARY && has_lost_leadership(view, facts);
}

/* Is the server under an administrator's control during a pause? Its stop then runs no callback,
 * because no callback would report a later start by hand. */
static bool is_manual_maintenance(const struct view *view, const struct callback_facts *facts)
{
    return view->policy.pause && !view->guard.stop_requested &&
           (facts->running == ACT_WAIT || facts->running == ACT_RESUME_FENCING);
}

static bool postmaster_has_exited(const struct callback_state *state, const struct view *view,
                                  const struct callback_facts *facts)
{
    if (facts->server.guard_since_ms == 0)
        return false;
    if (facts->server.guard_since_ms != state->server.guard_since_ms ||
        facts->server.child != state->server.child)
        return true;
    return (!view->guard.tree_alive || view_cannot_commit(view)) &&
           !is_manual_maintenance(view, facts);
}

static bool is_serving(const struct view *view, const struct callback_facts *facts)
{
    if (view->pg.state != PG_UP || view->guard.stop_requested || !view->dcs.loaded)
        return false;
    return !is_leader_role(facts->role) || view_holds_lease(view);
}

static enum callback_kind transition_to_stopped(struct callback_state *state,
                                                const struct view *view,
                                                const struct callback_facts *facts)
{
    if (view->guard.stop_requested)
        state->phase = CALLBACK_SHUT_DOWN;
    else
        state->phase = facts->running == ACT_HANDOVER ? CALLBACK_HANDED_OVER : CALLBACK_STOPPED;
    return CALLBACK_STOP;
}

static enum callback_kind transition_to_running(struct callback_state *state,
                                                const struct callback_facts *facts)
{
    /* A new guard counts as a new start of the node, like a new Patroni process. */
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

/* Has this standby leader lost its role, although its server keeps running? Not if the leader key
 * is merely absent, because the member may reacquire it after a sidecar restart. */
static bool standby_leader_is_replaced(const struct view *view)
{
    return !view_holds_lease(view) && view->dcs.loaded &&
           (view_other_leads(view) || !view->dcs.reachable);
}

static enum callback_kind next_callback_while_running(struct callback_state *state,
                                                      const struct view *view,
                                                      const struct callback_facts *facts)
{
    if (primary_has_lost_leadership(state, view, facts))
        return transition_to_stopped(state, view, facts);
    if (postmaster_has_exited(state, view, facts)) {
        if (facts->running != ACT_RESTART)
            return transition_to_stopped(state, view, facts);
        state->phase = CALLBACK_RESTARTING;
        return CALLBACK_NONE;
    }
    if (state->role == MEMBER_ROLE_STANDBY_LEADER) {
        if (standby_leader_is_replaced(view)) {
            state->role = MEMBER_ROLE_REPLICA;
            return CALLBACK_ROLE_CHANGE;
        }
        if (facts->role == MEMBER_ROLE_REPLICA) /* no change yet, e.g. during a promotion */
            return CALLBACK_NONE;
    }
    if (!is_serving(view, facts))
        return CALLBACK_NONE;
    if (state->role == facts->role)
        return state->unfinished;
    state->role = facts->role;
    return CALLBACK_ROLE_CHANGE;
}

static enum callback_kind next_callback_while_restarting(struct callback_state *state,
                                                         const struct view *view,
                                                         const struct callback_facts *facts)
{
    if (is_serving(view, facts))
        return transition_to_running(state, facts);
    bool failed = facts->running != ACT_RESTART && !view->guard.tree_alive;
    if (failed || primary_has_lost_leadership(state, view, facts))
        return transition_to_stopped(state, view, facts);
    return CALLBACK_NONE;
}

static bool is_demoted(const struct callback_state *state, const struct view *view,
                       const struct callback_facts *facts)
{
    if (state->phase == CALLBACK_SHUT_DOWN || !is_leader_role(state->role) ||
        !has_lost_leadership(view, facts))
        return false;
    if (state->phase == CALLBACK_STOPPED)
        return true;
    return view->guard.stop_requested ||
           mono_diff(view->now, view->pg.state_since) >= STANDBY_RESTART_WAIT_MS;
}

static enum callback_kind next_callback_while_down(struct callback_state *state,
                                                   const struct view *view,
                                                   const struct callback_facts *facts)
{
    if (state->unfinished != CALLBACK_NONE)
        return state->unfinished;
    /* A bootstrap writes /config as its last step, after post_bootstrap. */
    if (is_serving(view, facts) && dcs_has_config(&view->dcs))
        return transition_to_running(state, facts);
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
        kind = next_callback_while_running(state, view, facts);
    else if (state->phase == CALLBACK_RESTARTING)
        kind = next_callback_while_restarting(state, view, facts);
    else
        kind = next_callback_while_down(state, view, facts);
    if (kind != CALLBACK_NONE)
        state->unfinished = CALLBACK_NONE;
    return kind;
}

void callback_note_reload_trigger(struct callback_reload *reload, const struct view *view)
{
    int64_t revision = view->dcs.config_mod_revision;
    if (view->requests.reload ||
        (reload->config_revision != 0 && reload->config_revision != revision))
        reload->wanted = true;
    reload->config_revision = revision;
}
