/* The rule for a server that is down during a pause. */
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/operations/pause.h"
#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

/* These starts need something that nothing brings about in a pause, so a restart would only wait. */
static bool decide_other_remedy(const struct view *view, struct decision *decision)
{
    bool is_empty = view->pg.dir == DATA_DIR_EMPTY && !view->lease.owns_key;
    bool needs_leader =
        is_empty || view->pg.down.rewinding || view->pg.down.was_primary || admission_holds(view);
    if (view->guard.tree_alive || view_has_unmanaged_server(view) || takeover_is_requested(view) ||
        view->requests.reinit)
        return false;
    if (needs_leader && pause_keeps_leader_down(view))
        decision->refuses_restart = set_decision(
            decision, ACT_WAIT,
            "the cluster is paused, and this member can start only once the leader runs; run \"pgvigilctl restart %s\" first",
            view->dcs.leader);
    else if (is_empty)
        decision->refuses_restart = set_decision(
            decision, ACT_WAIT,
            "the cluster is paused, so the empty data directory is not filled automatically; run \"pgvigilctl resume\" or, once there is a leader, \"pgvigilctl reinit %s\"",
            view->self);
    else if (view->pg.down.rewinding && !view->dcs.leader_exists &&
             !cluster_kind(view)->data_is_copy)
        decision->refuses_restart = set_decision(
            decision, ACT_WAIT,
            "the cluster is paused, and pg_rewind was interrupted or rejected, so this member needs a leader to clone from; see the other members");
    return decision->refuses_restart;
}

/* Leaves a stopped server down during a pause (L8). A running server is managed as usual, because a
 * lost synchronous standby must still be removed (S5). */
bool rule_pause(const struct view *view, struct decision *decision)
{
    if (!view->policy.pause || view->pg.state == PG_UP || view_standby_is_closed(view))
        return false;
    if (decide_other_remedy(view, decision))
        return true;
    if (pause_start_is_requested(view))
        return false;
    if (unmanaged_needs_suspension_flag(view))
        return set_decision(decision, ACT_SUSPEND_FENCING,
                            "a primary that is started by hand in pause has no fencing deadline");
    if (view_has_unmanaged_server(view))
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
