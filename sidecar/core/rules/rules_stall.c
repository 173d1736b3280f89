/* Rules for a PostgreSQL that runs but makes no progress (H1). */
#include "sidecar/core/election/vote.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rules/rules.h"

/* Is the stall so severe that a checkpoint and a fast shutdown would only time out? */
static bool cannot_stop_cleanly(const struct view *view, struct stall_verdict stall)
{
    return stall.blocks ||
           mono_true_for(stall.since, view->now, stall_replace_after_ms(view, stall.cause)) ||
           mono_true_for(view->pg.stall.checkpoint_ignored_since, view->now,
                         view->policy.ttl_ms / 2);
}

/* Would the candidate have every acknowledged commit if this primary were killed? In asynchronous
 * mode, only if no commit can complete and the candidate has all earlier ones. */
static bool kill_loses_nothing(const struct view *view, struct stall_verdict stall,
                               const char *candidate)
{
    const struct walsender *sender = view_walsender(view, candidate);
    bool sampled = view->pg.state == PG_UP && mono_before(stall.since, view->pg.stall.sampled_at);
    return stall_standbys_have_all_commits(view) ||
           (stall.cause == STALL_WAL && sampled && sender != NULL &&
            sender->flush >= view->pg.position);
}

static bool decide_kill_and_release_key(struct decision *decision, struct stall_verdict stall,
                                        const char *why, const char *successor)
{
    decision->preempts = true;
    return set_decision(decision, ACT_RELEASE, "%s; %s %s", stall_cause_text(stall.cause), why,
                        successor);
}

/* Handles /failover on a stalled leader. A request that names no leader is a failover, not a
 * switchover, and so accepts the loss of asynchronous commits. */
static bool handle_failover_request(const struct view *view, struct stall_verdict stall,
                                    struct decision *decision)
{
    struct decision answer = *decision;
    bool accepts_loss = view->dcs.failover.leader[0] == '\0' && stall.blocks;
    bool ignores_lag = accepts_loss && !sync_mode_is_active(&view->dcs.sync);
    if (!rule_failover_request_done(view, &answer) &&
        !decide_switchover(view, ignores_lag, &answer))
        return false;
    bool possible = answer.action == ACT_HANDOVER && vote_enough_voters_running(view);
    if (possible && (accepts_loss || kill_loses_nothing(view, stall, answer.peer))) {
        *decision = answer;
        return decide_kill_and_release_key(decision, stall, "a handover was requested to",
                                           answer.peer);
    }
    if (!stall.blocks || view->pg.state == PG_STOPPING)
        return false; /* the usual handover may still succeed, and has its deadlines */
    *decision = answer;
    decision->preempts = true;
    if (answer.action != ACT_HANDOVER)
        return true;
    return set_decision(decision, ACT_CLEAR_FAILOVER, "switchover is not possible: %s, and %s",
                        stall_cause_text(stall.cause),
                        possible
                            ? "the candidate may lack acknowledged commits; to accept that, run "
                              "\"pgvigilctl failover\""
                            : "too few voters in /sync are running");
}

static bool decide_for_stalled_leader(const struct view *view, struct stall_verdict stall,
                                      struct decision *decision)
{
    const struct peer *ready = view_ready_successor(view), *working = stall_find_successor(view);
    if (view->guard.stop_requested) { /* without a successor, the guard ends the stop (G2) */
        if (ready == NULL || !stall_standbys_have_all_commits(view) ||
            !vote_enough_voters_running(view))
            return false;
        return decide_kill_and_release_key(
            decision, stall, "shutdown was requested; ready to take over:", ready->member.name);
    }
    if (handle_failover_request(view, stall, decision))
        return true;
    if (!stall.blocks || working == NULL ||
        !mono_true_for(stall.since, view->now, stall_replace_after_ms(view, stall.cause)))
        return false;
    return decide_kill_and_release_key(decision, stall,
                                       "ready to take over:", working->member.name);
}

static bool restart_in_place(const struct view *view, struct stall_verdict stall,
                             struct decision *decision)
{
    bool may_start = view->pg.in_recovery || (view->dcs.reachable && view_self_leads(view));
    if (view->policy.pause || view->guard.stop_requested || !may_start)
        return false;
    copy_member_name(decision->peer, cascade_own_upstream(view));
    return set_decision(decision, ACT_RESTART, "%s", stall_cause_text(stall.cause));
}

/* Should a server whose logins fail be restarted? Only if that repairs it, because it would
 * otherwise lose the sessions that still work. A primary first gets the time for a takeover, and a
 * standby waits as long unless the cluster has no leader. */
static bool login_restart_is_due(const struct view *view, struct stall_verdict stall)
{
    return view->pg.stall.restart_repairs && view->policy.stall_timeout_ms != 0 &&
           (!view->dcs.leader_exists ||
            mono_true_for(stall.since, view->now, stall_replace_after_ms(view, stall.cause)));
}

/* Such a server still shuts down cleanly, so an asynchronous handover is left to the
 * usual rules, which lose nothing. */
static bool decide_for_failing_logins(const struct view *view, struct stall_verdict stall,
                                      struct decision *decision)
{
    bool may_kill = view->pg.state != PG_UP || stall_standbys_have_all_commits(view);
    if (may_kill && view->dcs.reachable && view_self_leads(view) &&
        decide_for_stalled_leader(view, stall, decision))
        return true;
    return (login_restart_is_due(view, stall) || view->requests.restart) &&
           view->pg.state != PG_STOPPING && restart_in_place(view, stall, decision);
}

/* Replaces a stalled leader. Kills a stalled server if a restart was requested; the rules for a
 * crashed server then apply. */
bool rule_stalled(const struct view *view, struct decision *decision)
{
    struct stall_verdict stall = stall_find(view);
    if (!view->guard.tree_alive || view_cannot_commit(view) ||
        view->pg.stall.killed_since.ms != 0 || !view->no_time_jump ||
        !cannot_stop_cleanly(view, stall))
        return false;
    /* With these two causes, the clean stop of rule_stop_member still works. */
    if (view->policy.stopped && !view->guard.stop_requested) {
        if (!stall.blocks || stall.cause == STALL_SHUTDOWN || stall.cause == STALL_LOGIN)
            return false;
        return set_decision(decision, ACT_FENCE, "a stop was requested, and %s",
                            stall_cause_text(stall.cause));
    }
    /* A smart shutdown cannot be canceled, and waits for every session, including the sidecar's. */
    if (stall.cause == STALL_SHUTDOWN && restart_in_place(view, stall, decision))
        return true;
    if (stall.cause == STALL_LOGIN)
        return decide_for_failing_logins(view, stall, decision);
    if (view->dcs.reachable && view_self_leads(view) &&
        decide_for_stalled_leader(view, stall, decision))
        return true;
    if (!view->requests.restart || view->guard.stop_requested)
        return false;
    return set_decision(decision, ACT_FENCE, "a restart was requested, and %s",
                        stall_cause_text(stall.cause));
}
