#include "sidecar/core/election/candidate.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "sidecar/core/decision.h"
#include "sidecar/core/election/archive_need.h"
#include "sidecar/core/election/basis.h"
#include "sidecar/core/election/catch_up.h"
#include "sidecar/core/election/last_leader.h"
#include "sidecar/core/election/takeover.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/lease/failsafe.h"
#include "sidecar/core/operations/unmanaged.h"
#include "sidecar/core/plan/gate.h"
#include "sidecar/core/rejoin/admission.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/view/cluster_kind.h"

static const char wal_was_discarded[] =
    "this member has WAL that a failover has discarded, and none of the commits since; start the previous leader, or accept the loss with \"pgvigilctl failover --candidate MEMBER\"";
static const char archive_is_withheld[] =
    "this member crashed as the primary or diverged, and cannot replay a later timeline from the archive; start "
    "the last leader, or restore a backup to keep the archived commits. \"pgvigilctl failover "
    "--candidate MEMBER\" gives up all commits since the crash";

static const char last_leader_is_unmanaged[] =
    "the previous leader's server is running without its sidecar; start that sidecar, or stop the server";

enum { READ_FILES_MS = 3000 };

static int compare_u64(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

int candidate_cmp(const struct candidate *a, const struct candidate *b)
{
    int order = timeline_cmp(a->timeline, b->timeline); /* 1. timeline history, by content */
    if (order == 0)
        order = compare_u64(a->position, b->position); /* 2. most WAL */
    if (order == 0)
        /* 3. failover_priority */
        order = a->priority < b->priority ? -1 : a->priority > b->priority;
    if (order == 0)
        order = -strcmp(a->name, b->name); /* 4. name, to break ties */
    return order;
}

static bool reject_with_reason(char why[LIMIT_REASON], const char *text)
{
    (void)snprintf(why, LIMIT_REASON, "%s", text);
    return false;
}

bool candidate_lacks_request(const struct view *view)
{
    return (view->tags.nofailover || takeover_is_outside_sync(view)) && !takeover_is_named(view) &&
           !view->lease.owns_key;
}

static const char *explain_need_for_consent(const struct view *view)
{
    if (admission_withholds_archive(view))
        return archive_is_withheld;
    if (takeover_is_outside_sync(view))
        return "/sync does not name this member, so it may lack acknowledged commits; start a "
               "member named there, or accept the loss with \"pgvigilctl failover\"";
    return "this member lacks WAL that the cluster has confirmed; start a member that has "
           "it, or accept the loss with \"pgvigilctl failover\"";
}

const char *candidate_objection(const struct view *view)
{
    if (basis_request_is_withdrawn(view))
        return "the failover to this member is no longer requested";
    if (basis_is_overruled(view))
        return "a failover to another member was requested";
    if (replay_blocks_promotion(view) && !takeover_accepts_loss(view))
        return history_has_diverged(view, HISTORY_OF_ETCD)
                   ? wal_was_discarded
                   : "replay on this member is stalled (see its alarm); start another member, or accept the loss with \"pgvigilctl failover\"";
    return basis_yields_to(view) != NULL
               ? "a member with all commits has returned, and takes over instead"
               : NULL;
}

bool candidate_is_eligible(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct dcs_view *dcs = &view->dcs;
    if (view->tags.nofailover && !takeover_is_named(view))
        return reject_with_reason(ret_why, "this member is tagged nofailover");
    if (view->guard.watchdog_failed)
        return reject_with_reason(ret_why, "the required watchdog does not work");
    struct gate gate = gate_for_leading(view);
    if (gate.verdict == GATE_CLOSED)
        return reject_with_reason(ret_why, gate.why);
    if (stall_blocks_promotion(view))
        return reject_with_reason(ret_why, stall_cause_text(stall_find(view).cause));
    if (view_pre_promote_failed(view))
        return reject_with_reason(ret_why,
                                  "pre_promote failed; this member tries again after one ttl");
    if (dcs->recording)
        return reject_with_reason(
            ret_why, "waiting for the latest /sync revision to be saved to the state file");
    if (view_distrusts_dcs(view))
        return reject_with_reason(
            ret_why,
            "etcd may have been replaced or restored, or this member's state file is "
            "unusable (see the log); if etcd has changed, run \"pgvigilctl accept MEMBER\" "
            "for the member with the newest data");
    if (candidate_objection(view) != NULL)
        return reject_with_reason(ret_why, candidate_objection(view));
    if (takeover_needs_consent(view) && !takeover_accepts_loss(view))
        return reject_with_reason(ret_why, explain_need_for_consent(view));
    if (archive_need_blocks_promotion(view))
        return reject_with_reason(
            ret_why,
            "restore_command makes the server exit, and the archive may have commits that this member lacks; repair it, or accept the loss with \"pgvigilctl failover\"");
    return true;
}

/* Returns another member that /failover names, or NULL. It has priority for one ttl. */
static const struct peer *requested_other_candidate(const struct view *view)
{
    const struct failover_request *request = &view->dcs.failover;
    if (!view_failover_due(view) || request->candidate[0] == '\0' || takeover_is_named(view) ||
        request->age_ms > view->policy.ttl_ms)
        return NULL;
    const struct peer *peer = view_peer(view, request->candidate);
    if (peer == NULL || !peer->has_key || !view_peer_is_running(peer))
        return NULL;
    if (sync_mode_is_active(&view->dcs.sync) &&
        !sync_lists_member(&view->dcs.sync, request->candidate))
        return NULL;
    return peer;
}

/* May this peer also compete for the leader key, so that its WAL position matters? With two data
 * members in synchronous mode no peer may: the former leader is down, or will find that the key has
 * a new owner. */
static bool is_rival_candidate(const struct view *view, const struct peer *peer)
{
    if (!peer->has_key || peer->member.tags.nofailover)
        return false;
    if (failsafe_excludes_member(view, peer->member.name))
        return false; /* it may not acquire the leader key, so do not wait for it (L6) */
    if (sync_mode_is_active(&view->dcs.sync))
        return names_has(&view->dcs.sync.standbys, peer->member.name);
    return true;
}

/* Returns the timeline by which a peer is ranked. A peer reports only the number of its timeline.
 * If its history is unknown, an equal number is treated as the same timeline. Otherwise each of two
 * such members would consider itself the better candidate, whatever its position. */
static const struct timeline *peer_timeline(const struct view *view, const struct peer *peer)
{
    bool number_only = peer->timeline.n == 0 && peer->timeline.tli == view->pg.timeline.tli;
    return number_only ? &view->pg.timeline : &peer->timeline;
}

static bool peer_is_better_candidate(const struct view *view, const struct peer *peer)
{
    /* A drill's timeline would rank first, although its lag keeps that member from leading. */
    if (view->policy.standby_cluster && !sync_mode_is_active(&view->dcs.sync) &&
        peer->position + (lsn_t)view->policy.max_lag_on_failover < view->dcs.optime)
        return false;
    const struct candidate self = { &view->pg.timeline, view->pg.position,
                                    view->tags.failover_priority, view->self };
    const struct candidate other = { peer_timeline(view, peer), peer->position,
                                     peer->member.tags.failover_priority, peer->member.name };
    return candidate_cmp(&self, &other) < 0;
}

/* Without /sync, a starting standby may be the only one with the last commits. It is about to
 * report them if it already sends WAL here, or if it reads its files as this member did (V1). */
static bool may_still_report_position(const struct view *view, const struct peer *peer)
{
    const struct pg_standby_view *standby = &view->pg.standby;
    if (sync_mode_is_active(&view->dcs.sync) || peer->answered ||
        peer->member.state != MEMBER_STARTING)
        return false;
    int64_t for_ms = mono_diff(view->now, view->memory.rival_starts_since);
    if (standby->streaming && strcmp(standby->upstream, peer->member.name) == 0)
        return for_ms < view->policy.ttl_ms;
    return view_standby_is_closed(view) && for_ms < READ_FILES_MS;
}

void candidate_update_memory(struct view *view)
{
    bool starts = false;
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        starts |= view->dcs.peers[i].has_key && view->dcs.peers[i].member.state == MEMBER_STARTING;
    if (!starts || view->dcs.leader_exists || !view_standby_is_running(view))
        view->memory.rival_starts_since = (struct mono){ 0 };
    else if (view->memory.rival_starts_since.ms == 0)
        view->memory.rival_starts_since = view->now;
}

static bool decide_wait_for_rivals(const struct view *view, struct decision *decision)
{
    const struct peer *last = view_peer(view, view->dcs.holder.name);
    if (last != NULL && last->has_key && last->member.resumes)
        return set_decision(decision, ACT_WAIT, "no leader: %s is about to start as primary again",
                            last->member.name);
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (!is_rival_candidate(view, peer))
            continue;
        if (!peer->asked || may_still_report_position(view, peer)) {
            decision->poll_peers = true;
            return set_decision(decision, ACT_WAIT, "no leader: asking %s for its WAL position",
                                peer->member.name);
        }
        if (!peer->answered)
            continue; /* unreachable peers do not block */
        if (!peer->in_recovery)
            return set_decision(decision, ACT_WAIT, "no leader, but %s is still running as primary",
                                peer->member.name);
        if (peer_is_better_candidate(view, peer)) {
            decision->poll_peers = true;
            return set_decision(decision, ACT_WAIT, "no leader: %s is the better candidate",
                                peer->member.name);
        }
    }
    return false;
}

/* In asynchronous mode, does this member lag more than maximum_lag_on_failover? WAL past the point
 * where the cluster left this member's timeline does not count. */
static bool too_far_behind(const struct view *view)
{
    return !sync_mode_is_active(&view->dcs.sync) &&
           view_own_position_in_history(view) + (lsn_t)view->policy.max_lag_on_failover <
               view->dcs.optime;
}

/* Does check_timeline exclude this member? A member of /sync has every commit, whichever timeline
 * its replay has reached (S1), and a standby leader catches up with its remote. */
static bool is_on_former_timeline(const struct view *view)
{
    return view->policy.check_timeline && !sync_mode_is_active(&view->dcs.sync) &&
           cluster_kind(view)->leader_is_primary && !history_is_latest(view);
}

/* Returns why this member cannot try to acquire the leader key yet, whatever the other candidates
 * are, or NULL if it can. The result may point to the buffer `text`. */
static const char *reason_to_delay_acquiring_key(const struct view *view, char text[LIMIT_REASON])
{
    if (view->lease.id == 0)
        return "this member has no etcd lease yet";
    if (view->dcs.initialize == 0 && dcs_has_initialize(&view->dcs))
        return "another member is bootstrapping the cluster";
    if (!lease_may_acquire(&view->dcs.holder, view->lease.id))
        return "the previous leader's lease may not have expired yet";
    if (failsafe_blocks_race(view, text))
        return text;
    return NULL;
}

/* May this member have been restored from a backup without a leader, and is it missing from /failsafe? Other
 * unlisted members may acquire a released leader key, because they have followed the leader
 * (L6). */
static bool is_restored_and_not_in_failsafe(const struct view *view)
{
    return view->policy.clone_without_leader && !view->pg.followed && view->dcs.failsafe.n > 0 &&
           !names_has(&view->dcs.failsafe, view->self) && !takeover_is_requested(view);
}

/* Returns a reason not to acquire the leader key that waiting alone cannot remove, or NULL. */
static const char *reason_not_to_acquire_key(const struct view *view)
{
    if (view->dcs.initialize == 0)
        return "the cluster is not initialized in etcd; start the member that was primary "
               "last or, if it is permanently lost, run \"pgvigilctl accept MEMBER\" for this "
               "member";
    if (takeover_is_blocked(view))
        return "the previous leader has not seen the pause end and may still be running "
               "without fencing; make sure that it is down, then run "
               "\"pgvigilctl failover --candidate MEMBER\"";
    if (unmanaged_last_leader_runs(view) && !takeover_is_requested(view))
        return last_leader_is_unmanaged;
    if (is_restored_and_not_in_failsafe(view))
        return "this member may have been restored without a leader, and /failsafe does not list it; start "
               "the previous leader, or run \"pgvigilctl failover --candidate MEMBER\"";
    if (is_on_former_timeline(view) && !takeover_is_forced(view))
        return "this member is not on the cluster's latest timeline (check_timeline); start the previous leader, or accept the loss with \"pgvigilctl failover --candidate MEMBER\"";
    if (admission_withholds_archive(view) && !sync_mode_is_active(&view->dcs.sync) &&
        !takeover_is_forced(view))
        return archive_is_withheld;
    if (too_far_behind(view) && !takeover_is_forced(view))
        return "this member lags more than maximum_lag_on_failover; start the previous leader, or "
               "accept the loss with \"pgvigilctl failover --candidate MEMBER\"";
    if (history_has_diverged(view, HISTORY_OF_ETCD) && !takeover_is_forced(view))
        return wal_was_discarded;
    return NULL;
}

/* Decides to wait for the other quorum standbys. One with more WAL normally takes over, but not
 * during a pause or if it may not lead, so the reason tells the administrator what to do. */
static bool decide_wait_for_votes(const struct view *view, struct decision *decision)
{
    const struct peer *ahead = vote_find_voter_ahead(view);
    decision->poll_peers = true;
    decision->race_blocked = ahead != NULL || vote_too_few_voters_respond(view);
    if (ahead != NULL)
        return set_decision(
            decision, ACT_WAIT,
            "no leader: %s has more WAL, so this member may lack acknowledged commits; if "
            "it does not take over, run \"pgvigilctl failover --candidate %s\"",
            ahead->member.name, ahead->member.name);
    if (!decision->race_blocked)
        return set_decision(
            decision, ACT_WAIT,
            "no leader: waiting for other voters in /sync to report that they have no more "
            "WAL than this member");
    return set_decision(
        decision, ACT_WAIT,
        "no leader: too few voters in /sync respond, so this member may lack acknowledged "
        "commits; start them or %s, or accept the loss with \"pgvigilctl failover\"",
        view->dcs.sync.leader);
}

#define PAUSED "no leader: the cluster is paused; "

/* Would a failover to this eligible member keep every commit? It skips a voter that is silent. */
static bool failover_loses_nothing(const struct view *view)
{
    const struct sync_state *sync = &view->dcs.sync;
    if (!sync_mode_is_active(sync))
        return !cluster_kind(view)->leader_is_primary || basis_is_intact_primary(view);
    size_t responding = names_has(&sync->standbys, view->self);
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        responding += view->dcs.peers[i].answered &&
                      names_has(&sync->standbys, view->dcs.peers[i].member.name);
    return vote_count_missing(view) == 0 || responding == sync->standbys.n;
}

static bool is_only_member(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key)
            return false;
    return true;
}

/* A failover accepts any loss and overrules suspended fencing, so the advice says what it risks. */
static bool decide_wait_in_pause(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    const char *name = view->dcs.holder.name;
    const struct peer *last = view_peer(view, name);
    bool last_runs = text_equal(name, view->self) || name[0] == '\0' ||
                     (last != NULL && last->has_key && last->member.role != MEMBER_ROLE_DEMOTED);
    const char *check = takeover_is_blocked(view) ? "once the last leader is surely down, " : "";
    decision->poll_peers |= view->dcs.sync.quorum > 0;
    if (unmanaged_last_leader_runs(view))
        return set_decision(decision, ACT_WAIT, PAUSED "%s", last_leader_is_unmanaged);
    if (!candidate_is_eligible(view, why))
        return set_decision(decision, ACT_WAIT, PAUSED "%s",
                            is_only_member(view) ? why
                                                 : "this member cannot take over; see the others");
    if (failover_loses_nothing(view))
        return set_decision(decision, ACT_WAIT,
                            PAUSED "%srun \"pgvigilctl failover --candidate %s\"", check,
                            view->self);
    char first[LIMIT_REASON / 2] = "see the other members";
    if (!last_runs)
        (void)snprintf(first, sizeof(first), "%srun \"pgvigilctl restart %s\"",
                       last != NULL && last->has_key ? "" : "start the last leader, and ", name);
    return set_decision(
        decision, ACT_WAIT,
        PAUSED
        "%s. Or %saccept the loss of what this member lacks with \"pgvigilctl failover --candidate %s\"",
        first, check, view->self);
}

bool candidate_decide_leader_race(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    /* This comes first, because the other refusals would advise a loss. */
    bool named = takeover_is_requested(view);
    if (!named && last_leader_decide_wait(view, decision))
        return true;
    if (takeover_mandate(view) < MANDATE_LEAD)
        return decide_wait_in_pause(view, decision);
    if (!candidate_is_eligible(view, why)) {
        decision->race_blocked = !view->dcs.recording;
        return set_decision(decision, ACT_WAIT, "no leader: %s", why);
    }
    char text[LIMIT_REASON];
    const char *wait_reason = reason_to_delay_acquiring_key(view, text);
    if (wait_reason != NULL)
        return set_decision(decision, ACT_WAIT, "no leader: %s", wait_reason);
    const char *refused = reason_not_to_acquire_key(view);
    decision->race_blocked = refused != NULL;
    /* Such a request can never overrule the mark, but would pass a last leader that clears it (L8). */
    bool withdraws = named && view->policy.pause && takeover_is_blocked(view);
    if (refused != NULL)
        return set_decision(decision, withdraws ? ACT_CLEAR_FAILOVER : ACT_WAIT, "no leader: %s",
                            refused);
    const struct peer *other = requested_other_candidate(view);
    if (other != NULL)
        return set_decision(decision, ACT_WAIT,
                            "no leader: waiting for %s, the requested candidate",
                            other->member.name);
    /* In a pause no rival races, so a restarted last leader would wait for a better one forever. */
    if (!named && takeover_mandate(view) == MANDATE_AUTOMATIC &&
        decide_wait_for_rivals(view, decision))
        return true;
    bool lacks_votes = vote_count_missing(view) > 0;
    if (lacks_votes && !vote_failover_may_skip(view))
        return decide_wait_for_votes(view, decision);
    struct gate gate = gate_for_leading(view);
    if (gate.verdict == GATE_PENDING)
        return set_decision(decision, ACT_WAIT, "no leader: %s", gate.why);
    if (catch_up_decide_wait(view, decision))
        return true;
    decision->accepts_loss = named && (takeover_needs_consent(view) || lacks_votes);
    if (decision->accepts_loss)
        return set_decision(
            decision, ACT_ACQUIRE,
            "no leader and a manual failover to this member was requested; accepting the "
            "loss of any commits that it lacks");
    return set_decision(decision, ACT_ACQUIRE, "no leader and %s",
                        named ? "this member is the requested candidate"
                              : "no better candidate is known");
}

bool candidate_would_race(const struct view *view)
{
    char why[LIMIT_REASON];
    return takeover_mandate(view) == MANDATE_AUTOMATIC && view->lease.id != 0 &&
           candidate_is_eligible(view, why) && reason_not_to_acquire_key(view) == NULL;
}

/* Others give way to this offer, so nothing but the key may keep this member from leading. */
bool candidate_offers_all_commits(const struct view *view)
{
    const struct dcs_view *dcs = &view->dcs;
    bool needs_votes = vote_is_quorum_voter(view) && !text_equal(dcs->sync.leader, view->self);
    /* Otherwise two members could go on taking turns, one failing and the other yielding. */
    bool has_failed =
        !mono_before(view->memory.pre_promote_failed_at, view->memory.no_primary_since) ||
        basis_has_failed_to_lead(view);
    return basis_of_other_is_open(view) && view_standby_is_running(view) && dcs->reachable &&
           !view_is_told_to_stop(view) && !needs_votes && !has_failed &&
           basis_has_all_commits(view) && !last_leader_is_passed(view) &&
           candidate_would_race(view);
}

bool candidate_decide_resumption(const struct view *view, struct decision *decision)
{
    char text[LIMIT_REASON];
    if (takeover_mandate(view) < MANDATE_LEAD || requested_other_candidate(view) != NULL ||
        reason_not_to_acquire_key(view) != NULL)
        return false;
    if (!candidate_is_eligible(view, text)) {
        if (!view->dcs.recording)
            return false;
        return set_decision(decision, ACT_WAIT, "no leader: %s", text);
    }
    const char *delay = view->dcs.leader_exists ? "its previous leader key has not expired yet"
                                                : reason_to_delay_acquiring_key(view, text);
    if (delay == NULL)
        delay = gate_for_leading(view).why;
    decision->resumes = decision->poll_peers = true;
    for (size_t i = 0; i < view->dcs.n_peers && delay == NULL; i++)
        if (view->dcs.peers[i].has_key && !view->dcs.peers[i].asked)
            delay = "asking the other members for their WAL positions";
    if (delay != NULL)
        return set_decision(decision, ACT_WAIT, "this member will start as primary again: %s",
                            delay);
    return set_decision(decision, ACT_ACQUIRE,
                        "this member was shut down as the primary, and no other has led since");
}

/* Does not disconnect while the last leader may still be serving, because that leader's commits
 * would stall (L6, L7, L8). */
void candidate_disconnect_to_vote(const struct view *view, struct decision *decision)
{
    char text[LIMIT_REASON];
    if (decision->action != ACT_WAIT || !vote_is_quorum_voter(view) ||
        view->pg.standby.upstream[0] == '\0')
        return;
    if (takeover_mandate(view) < MANDATE_VOTE ||
        reason_to_delay_acquiring_key(view, text) != NULL ||
        takeover_phase(view) == TAKEOVER_BLOCKED || unmanaged_last_leader_runs(view))
        return;
    decision->race_blocked = false;
    (void)set_decision(decision, ACT_FOLLOW, "no leader: disconnecting from %s in order to vote",
                       view->pg.standby.upstream);
}
