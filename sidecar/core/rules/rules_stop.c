/* Rules for a stop that the guard reported, or SIGTERM to a sidecar with its own guards (G2), and
 * for "pgvigilctl stop". */
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/rules/rules.h"

enum { EXIT_DELAY_MS = 2000 }; /* how long a stopped former primary delays its exit */

static bool hand_over_and_stop(const struct view *view, struct decision *decision)
{
    if (!view_is_primary(view) || !view_holds_lease(view))
        return false;
    /* Release waiting commits before and during the checkpoint, too (S5). No standby is removed
     * here, because that could leave no successor. */
    if (rule_sync_wake(view, decision))
        return true;
    const struct peer *successor = view_ready_successor(view);
    return set_decision(decision, ACT_HANDOVER, "shutdown was requested; %s%s",
                        successor != NULL ? "ready to take over: "
                                          : "no standby is ready to take over",
                        successor != NULL ? successor->member.name : "");
}

/* Stopping the primary's container or pod causes a switchover. */
bool rule_stop_primary(const struct view *view, struct decision *decision)
{
    return view->guard.stop_requested && hand_over_and_stop(view, decision);
}

/* A synchronous standby asks to be removed from /sync before a clean shutdown (S5). */
bool rule_stop_standby(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested || !view->guard.tree_alive)
        return false;
    return set_decision(decision, ACT_LEAVE, "shutdown was requested");
}

bool rule_release_key_on_shutdown(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested || !view->lease.owns_key)
        return false;
    return set_decision(decision, ACT_RELEASE, "shutdown was requested and PostgreSQL is down");
}

/* Should a former primary still delay its exit? It does so for two reasons. The successor writes to
 * etcd before its promotion, and losing the raft leader at that moment would delay it by an
 * election. Also, kube-proxy routes clients here for about another second. While this node has its
 * address, they are refused at once and can retry; afterwards their connections would hang. */
static bool takeover_is_recent(const struct view *view)
{
    bool may_have_led = view->pg.down.was_primary || view->pg.dir == DATA_DIR_UNKNOWN;
    return may_have_led && mono_diff(view->now, view->pg.state_since) < EXIT_DELAY_MS &&
           (view->dcs.leader_exists || view_ready_successor(view) != NULL);
}

bool rule_shutdown_complete(const struct view *view, struct decision *decision)
{
    if (!view->guard.stop_requested)
        return false;
    if (view->memory.handed_over)
        return set_decision(decision, ACT_WAIT, "stopped");
    if (takeover_is_recent(view))
        return set_decision(
            decision, ACT_WAIT,
            "PostgreSQL is down; delaying exit while clients may still be routed here");
    return set_decision(decision, ACT_STOPPED,
                        "PostgreSQL is down and this member does not hold the leader key");
}

/* PostgreSQL stops as for a shutdown, but the sidecar and etcd keep running. A running pg_rewind or clone
 * finishes first; the gate ends a plan that has not begun one. */
bool rule_stop_member(const struct view *view, struct decision *decision)
{
    if (!view->policy.stopped)
        return false;
    bool ended = !view->guard.tree_alive || view_cannot_commit(view);
    if (ended && view->lease.owns_key && view->dcs.reachable)
        return set_decision(decision, ACT_RELEASE, "a stop was requested and PostgreSQL is down");
    if (!view->guard.tree_alive && view->dcs.reachable && rule_resume_fencing(view, decision))
        return true;
    if (ended || view->pg.stall.killed_since.ms != 0)
        return set_decision(
            decision, ACT_WAIT,
            "an administrator has stopped this member; \"pgvigilctl start %s\" starts it again",
            view->self);
    if (hand_over_and_stop(view, decision))
        return true;
    return set_decision(decision, ACT_LEAVE, "a stop was requested");
}
