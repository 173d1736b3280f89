/* Rules for a running standby. */
#include <string.h>

#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/candidate.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/lease/short_grant.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/cascade.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rejoin/repair.h"
#include "sidecar/core/rules/restart_causes.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/view/cluster_kind.h"

static bool standby_up(const struct view *view)
{
    return view->pg.state == PG_UP && view->pg.in_recovery;
}

/* Resumes an interrupted promotion if this member holds the leader key and is still eligible. After
 * its write of /sync only this member may lead; before it, giving up needs no repair (S4). */
bool rule_promote(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    if (!view_standby_is_running(view) || !view_needs_promotion(view) || !view_self_leads(view) ||
        !candidate_is_eligible(view, why))
        return false;
    if (restart_cause_decide(view, restart_cause_before_leading(view), decision))
        return true;
    return set_decision(decision, ACT_PROMOTE,
                        "this member holds the leader key and is still a standby");
}

bool rule_release_if_not_eligible(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    /* A standby leader must be eligible only while the former primary's /sync or confirmed position
     * is still in etcd. */
    bool exempt = !cluster_kind(view)->leader_is_primary && !view->dcs.sync.exists &&
                  !view->dcs.confirmed_exists;
    if (!view_standby_is_running(view) || !view->lease.owns_key || exempt ||
        candidate_is_eligible(view, why))
        return false;
    return set_decision(decision, ACT_RELEASE,
                        "this member holds the leader key but cannot be promoted: %s", why);
}

/* Reloads a changed configuration on a standby that keeps failing to stream. Its upstream may have
 * a new address, and can have WAL for it even without a leader or etcd. Requiring follow_stuck
 * avoids a reload during an ordinary failover. */
bool decide_upstream_reload(const struct view *view, struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    if (!pg->standby.follow_stuck || !pg->pending_reload || pg->standby.upstream[0] == '\0')
        return false;
    return set_decision(decision, ACT_RELOAD,
                        "not streaming from %s, and the configuration has changed",
                        pg->standby.upstream);
}

/* A requested restart does not wait for a race that only an administrator can end. But a last leader
 * that runs again may be waiting for this member, and would pass it while it is down (V4). */
static void answer_restart_request(const struct view *view, struct decision *decision)
{
    enum mandate mandate = takeover_mandate(view);
    bool lasts = decision->race_blocked || mandate == MANDATE_NONE ||
                 (mandate == MANDATE_VOTE && view->dcs.failover.age_ms > view->policy.ttl_ms);
    const struct peer *last = view_peer(view, view->dcs.holder.name);
    if (decision->action != ACT_WAIT || !lasts || !view->requests.restart)
        return;
    decision->refuses_restart =
        last != NULL && last->has_key &&
        (last->member.state == MEMBER_RUNNING || last->member.state == MEMBER_STARTING);
    if (decision->refuses_restart)
        (void)set_decision(
            decision, ACT_WAIT,
            "no leader: during a restart, the last leader %s could take over without this member's WAL; first give the cluster a leader, as \"pgvigilctl doctor\" advises",
            last->member.name);
    else
        (void)restart_cause_decide(view, restart_cause(view), decision);
}

/* Competes for the vacant leader key, or votes. Some restarts come first. */
bool rule_leader_race(const struct view *view, struct decision *decision)
{
    if (!view_standby_is_running(view) || restart_cause_before_leading(view) != NULL ||
        view->dcs.leader_exists || view->lease.owns_key)
        return false;
    (void)candidate_decide_leader_race(view, decision);
    candidate_disconnect_to_vote(view, decision);
    answer_restart_request(view, decision);
    if (decision->action == ACT_WAIT)
        (void)decide_upstream_reload(view, decision);
    /* An ordinary race is not delayed by a reload. The reason stays, because it has the remedy. */
    bool lasts = decision->race_blocked || takeover_mandate(view) == MANDATE_NONE;
    if (decision->action == ACT_WAIT && !decision->refuses_restart && view->pg.state == PG_UP &&
        (view->requests.reload || (lasts && view->pg.pending_reload)))
        decision->action = ACT_RELOAD;
    return true;
}

/* The guard of a leader that is only cut off has halted its server by now (N2, N4). */
bool rule_leader_lost(const struct view *view, struct decision *decision)
{
    if (!short_grant_may_release(view))
        return false;
    return set_decision(decision, ACT_RELEASE_LOST,
                        "the short lease of %s has ended, and its node does not respond",
                        view->dcs.leader);
}

/* Stops a held server, whose files can only be compared or repaired at rest (W3). In a pause, only
 * a requested restart would start it again. */
bool rule_stop_uncompared(const struct view *view, struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    bool observed = pg->state == PG_UP || pg->no_session != NO_SESSION_UNKNOWN;
    enum admission admission = admission_of(view);
    bool needs_repair = admission == ADMISSION_DOUBTFUL || admission == ADMISSION_DIVERGED;
    if (!view->guard.tree_alive ||
        !(admission == ADMISSION_UNCHECKED || (needs_repair && view_other_leads(view))))
        return false;
    if (view->policy.pause && !view->requests.restart) {
        if (!view_other_leads(view))
            return false;
        return set_decision(
            decision, ACT_WAIT,
            "this member crashed as the primary or has diverged, and follows %s only after \"pgvigilctl restart %s\" or \"pgvigilctl resume\"",
            view->dcs.leader, view->self);
    }
    if (admission == ADMISSION_DIVERGED && view->memory.admission == ADMISSION_DELAYED &&
        !view->policy.pause)
        return repair_decide(view, decision, HISTORY_DIVERGED); /* at rest it would wait again */
    return set_decision(
        decision, observed ? read_wal_to(WAL_STOP_FOR_SEARCH, decision) : ACT_WAIT,
        "this member crashed as the primary or has diverged; stopping it to compare its files with those of %s",
        admission_source(view));
}

bool rule_rewind_running_standby(const struct view *view, struct decision *decision)
{
    if (!standby_up(view) || !view_other_leads(view) || view->policy.pause ||
        admission_of(view) == ADMISSION_DELAYED)
        return false;
    enum history_verdict verdict = history_compare(view, HISTORY_OF_LEADER);
    if (verdict == HISTORY_DIVERGED || verdict == HISTORY_NEEDS_SEARCH)
        return repair_decide(view, decision, verdict);
    if (repair_decide_wal_missing(view, decision))
        return true;
    /* A refusal by another standby is no evidence about the leader's history. */
    bool cascades = view->tags.replicatefrom[0] != '\0' &&
                    strcmp(view->pg.standby.upstream, view->dcs.leader) != 0;
    bool refused = view->pg.standby.starved && view->pg.standby.upstream_check == UPSTREAM_SERVES;
    if (verdict == HISTORY_UNKNOWN && refused && !cascades)
        return repair_decide(view, decision, verdict);
    return false;
}

/* A standby changes its upstream by reloading primary_conninfo, without a restart. */
bool rule_follow(const struct view *view, struct decision *decision)
{
    const char *upstream = cascade_own_upstream(view), *leader = view->dcs.leader;
    if (!standby_up(view) || !view_other_leads(view) ||
        strcmp(view->pg.standby.upstream, upstream) == 0)
        return false;
    if (upstream[0] == '\0')
        return set_decision(decision, ACT_FOLLOW, "this member is tagged nostream");
    if (view_peer(view, upstream) == NULL)
        return set_decision(decision, ACT_WAIT,
                            "%s is the leader, but its member key does not exist yet", leader);
    copy_member_name(decision->peer, upstream);
    if (strcmp(upstream, leader) != 0)
        return set_decision(decision, ACT_FOLLOW, "the tag replicatefrom names %s", upstream);
    if (strcmp(view->pg.standby.upstream, view->tags.replicatefrom) == 0 &&
        view->pg.standby.upstream[0] != '\0')
        return set_decision(decision, ACT_FOLLOW, "cannot stream from %s now, and %s is the leader",
                            view->pg.standby.upstream, leader);
    return set_decision(decision, ACT_FOLLOW, "%s is the leader", leader);
}

bool rule_restart(const struct view *view, struct decision *decision)
{
    return restart_cause_decide(view, restart_cause(view), decision);
}

bool rule_reload(const struct view *view, struct decision *decision)
{
    bool pending = view->pg.pending_reload && !view_just_promoted(view);
    if (view->pg.state != PG_UP || !(view->requests.reload || pending))
        return false;
    return set_decision(decision, ACT_RELOAD, "%s",
                        view->requests.reload
                            ? "a reload was requested"
                            : "the configuration files do not match the current settings and role");
}

/* These changes cannot wait for a session, a leader race or a repair (W3). */
bool rule_reload_recovery(const struct view *view, struct decision *decision)
{
    const struct pg_view *pg = &view->pg;
    if (!pg->standby.reload_first || !pg->pending_reload)
        return false;
    return set_decision(decision, ACT_RELOAD, "%s",
                        pg->standby.archive_due
                            ? "adding restore_command, now that recovery has chosen its timeline"
                            : "turning restart_after_crash off, because this standby has diverged");
}

/* Stops a standby whose restore_command hangs. Other rules start it again without that command, and
 * its WAL is checked against the confirmed position before a promotion (S7). */
bool rule_restore_stalled(const struct view *view, struct decision *decision)
{
    if (!archive_need_allows_bypass(view))
        return archive_need_decide_enable(view, decision);
    return set_decision(decision, ACT_BYPASS_ARCHIVE,
                        "restore_command has blocked recovery for %d ms",
                        (int)view->pg.standby.restore_stalled_ms);
}
