/* A stop that the guard reported, or SIGTERM where the guards are our own (G2). */
#include "sidecar/core/rules.h"

enum { SUCCESSION_MS = 2000 }; /* so long a node stays that was primary and is stopped */

/* Part 6: container or pod stop of the primary is a switchover. */
bool rule_stop_primary(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested || !view_is_primary(view) || !view_holds_lease(view))
        return false;
    /* S5: also before and during the checkpoint. No standby is removed, for it is the only successor. */
    if (rule_sync_wake(view, decision))
        return true;
    const struct peer *successor = view_ready_successor(view);
    return say(decision, ACT_HANDOVER, "shutdown was requested; %s%s",
               successor != NULL ? "ready to take over: " : "no standby is ready to take over",
               successor != NULL ? successor->member.name : "");
}

/* S5: "A sync standby that stops in order first asks to leave /sync". */
bool rule_stop_standby(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested || !view->guard.tree_alive)
        return false;
    return say(decision, ACT_LEAVE, "shutdown was requested");
}

bool rule_stop_release(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested || !view->lease.owns_key)
        return false;
    return say(decision, ACT_RELEASE, "shutdown was requested and PostgreSQL is down");
}

/* Who takes over writes to etcd before it is promoted: a raft leader that goes in that moment would cost it an
 * election. And clients are led here until each kube-proxy knows the successor, a second later: as long as this
 * node has its address they are refused at once, and try again; then they would wait for an answer. */
static bool succession_is_new(const struct view *view)
{
    bool may_have_led = view->pg.was_primary || view->pg.dir == DATA_DIR_UNKNOWN;
    return may_have_led && mono_diff(view->now, view->pg.state_since) < SUCCESSION_MS &&
           (view->store.leader_exists || view_ready_successor(view) != NULL);
}

bool rule_stopped(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested)
        return false;
    if (view->memory.handed_over)
        return say(decision, ACT_WAIT, "stopped");
    if (succession_is_new(view))
        return say(decision, ACT_WAIT,
                   "PostgreSQL is down; delaying exit while clients may still be routed here");
    return say(decision, ACT_STOPPED,
               "PostgreSQL is down and this member does not hold the leader key");
}
