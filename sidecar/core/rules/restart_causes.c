#include "sidecar/core/rules/restart_causes.h"

#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/rejoin.h"
#include "sidecar/core/sync/sync.h"

/* --- the causes --- */

static bool slot_files_are_due(const struct view *view)
{
    return view->pg.state == PG_UP && view->pg.standby.slot_files_due && view_other_leads(view);
}

static bool aims_at_dismissed_timeline(const struct view *view)
{
    return view->pg.state == PG_UP && view->archive.misled;
}

static uint32_t given_up_timeline(const struct view *view)
{
    return view->memory.promotion.given_up;
}

/* PostgreSQL would name the timeline that it aims at as the new one's parent. One restart without that
 * history resets the target; more could block the promotion permanently. */
static bool aims_at_given_up_timeline(const struct view *view)
{
    return view_standby_is_running(view) && given_up_timeline(view) != 0;
}

static uint32_t timeline_of_leader(const struct view *view)
{
    return history_of_leader(view)->tli;
}

static bool aims_at_skipped_timeline(const struct view *view)
{
    return view_standby_is_running(view) && rejoin_may_aim_at_skipped_timeline(view);
}

/* A server that is still recovering is left to finish. */
static bool was_requested(const struct view *view)
{
    bool refuses = view->pg.state == PG_STARTING && view->pg.no_session == NO_SESSION_FAILING;
    return view->requests.restart &&
           (view->pg.state == PG_UP || view_standby_is_closed(view) || refuses);
}

/* Without a session, only a start shows that commits will wait after a promotion (S2). */
static bool must_apply_sync_names(const struct view *view)
{
    return view_standby_is_closed(view) && sync_first_commits_must_wait(view) &&
           !view->pg.standby.commits_wait;
}

/* The promotion of a lagging or paused standby can be what replays the higher settings. */
static bool limits_are_too_low(const struct view *view)
{
    return view->pg.state == PG_UP && view->pg.in_recovery && view->pg.standby.needs_higher_limits;
}

static const struct restart_cause causes[] = {
    { slot_files_are_due, MANDATE_AUTOMATIC, RESTART_IN_TURN,
      .reason = "PostgreSQL reads copied replication slots only at start" },
    { aims_at_dismissed_timeline, MANDATE_AUTOMATIC, RESTART_IN_TURN, .stops_replay = true,
      .reason = "recovery may be aiming at a timeline that is dismissed" },
    { aims_at_given_up_timeline, MANDATE_LEAD, RESTART_BEFORE_LEADING,
      .once_for = given_up_timeline,
      .reason = "recovery may be aiming at a timeline that the promotion gives up" },
    { aims_at_skipped_timeline, MANDATE_AUTOMATIC, RESTART_IN_TURN, .stops_replay = true,
      .once_for = timeline_of_leader,
      .reason = "recovery may be aiming at a timeline that the leader has skipped" },
    { was_requested, MANDATE_NONE, RESTART_IN_TURN,
      .reason = "a restart of PostgreSQL was requested" },
    /* A voter may be named next, and then has only one ttl. */
    { must_apply_sync_names, MANDATE_VOTE, RESTART_BEFORE_LEADING,
      .reason =
          "the standby accepts no sessions, and must apply synchronous_standby_names before a promotion" },
    { limits_are_too_low, MANDATE_LEAD, RESTART_BEFORE_LEADING, .stops_replay = true,
      .reason = "recovery is paused because parameter settings are lower than on the primary" },
};
enum { N_CAUSES = sizeof(causes) / sizeof(causes[0]) };

/* --- the questions --- */

static bool is_due(const struct view *view, const struct restart_cause *cause)
{
    return cause->is_due(view) &&
           (cause->once_for == NULL || cause->once_for(view) != view->memory.restarted_for);
}

static bool has_mandate(const struct view *view, const struct restart_cause *cause)
{
    enum mandate mandate = takeover_mandate(view);
    enum takeover_phase phase = takeover_phase(view);
    if (mandate == MANDATE_LEAD && cause->mandate == MANDATE_LEAD)
        return phase >= TAKEOVER_VACANT && phase <= TAKEOVER_PROMOTING;
    return mandate >= cause->mandate;
}

static const struct restart_cause *first_cause(const struct view *view, enum restart_time least)
{
    for (const struct restart_cause *cause = causes; cause < causes + N_CAUSES; cause++)
        if (cause->time >= least && is_due(view, cause) && has_mandate(view, cause))
            return cause;
    return NULL;
}

const struct restart_cause *restart_cause(const struct view *view)
{
    return first_cause(view, RESTART_IN_TURN);
}

const struct restart_cause *restart_cause_before_leading(const struct view *view)
{
    return first_cause(view, RESTART_BEFORE_LEADING);
}

bool restart_cause_decide(const struct view *view, const struct restart_cause *cause,
                          struct decision *decision)
{
    if (cause == NULL)
        return false;
    copy_member_name(decision->peer, cascade_own_upstream(view));
    return set_decision(decision, ACT_RESTART, "%s", cause->reason);
}

/* Without a leader, the leader race has the advice, and a failover brings the mandate. */
void restart_cause_explain_wait(const struct view *view, struct decision *decision)
{
    if (decision->action != ACT_WAIT || decision->needs_reinit || !view->dcs.leader_exists ||
        !view->dcs.reachable)
        return;
    for (const struct restart_cause *cause = causes; cause < causes + N_CAUSES; cause++) {
        if (!cause->stops_replay || !is_due(view, cause) || has_mandate(view, cause))
            continue;
        decision->needs_restart = set_decision(
            decision, ACT_WAIT, "%s, and the cluster is paused; run \"pgvigilctl restart %s\"",
            cause->reason, view->self);
        return;
    }
}

/* --- the memory --- */

static bool stops_to_start_again(enum action action)
{
    return action == ACT_RESTART || action == ACT_BYPASS_ARCHIVE || action == ACT_RECLONE;
}

void restart_cause_note_plan_begin(struct view *view, enum action action)
{
    if (!stops_to_start_again(action) || !view->guard.tree_alive || !view->pg.in_recovery)
        return;
    view->memory.owes_start = true;
    for (const struct restart_cause *cause = causes; cause < causes + N_CAUSES; cause++)
        if (action == ACT_RESTART && cause->once_for != NULL && is_due(view, cause))
            view->memory.restarted_for = cause->once_for(view);
}

/* Starting a server that is down also fulfills a request. */
void restart_cause_note_plan_end(struct view *view, const struct ended *end)
{
    bool starts = end->action == ACT_RESTART || end->action == ACT_START_PRIMARY ||
                  end->action == ACT_START_STANDBY || end->kind == STEP_START_PRIMARY;
    if (starts && end->plan != OUTCOME_INTERRUPTED)
        view->requests.restart = view->memory.owes_start = false;
}

void restart_cause_update_memory(struct view *view, enum action running)
{
    struct memory *memory = &view->memory;
    bool runs = view->pg.state == PG_UP || view->pg.state == PG_STARTING;
    if (!memory->owes_start || stops_to_start_again(running) || running == ACT_START_STANDBY)
        return;
    if (runs) /* the plan may have ended before its stop, so it does not count */
        memory->restarted_for = 0;
    if (runs || view->policy.stopped)
        memory->owes_start = false;
}
