#include "sidecar/core/candidate.h"

#include <stdio.h>
#include <string.h>

#include "sidecar/core/failsafe.h"
#include "sidecar/core/pause.h"
#include "sidecar/core/replay_stall.h"
#include "sidecar/core/rules.h"
#include "sidecar/core/stall.h"
#include "sidecar/core/vote.h"

enum { VOTES_PATIENCE_MS = 2000 };

static int compare(uint64_t a, uint64_t b)
{
    return a < b ? -1 : a > b;
}

int candidate_cmp(const struct candidate *a, const struct candidate *b)
{
    int order = timeline_cmp(a->timeline, b->timeline); /* 1. timeline history, by content */
    if (order == 0)
        order = compare(a->position, b->position); /* 2. most WAL */
    if (order == 0)
        order = a->priority < b->priority ? -1 : a->priority > b->priority; /* 3. the wish */
    if (order == 0)
        order = -strcmp(a->name, b->name); /* 4. any fixed order */
    return order;
}

static bool not_fit(char why[LIMIT_REASON], const char *text)
{
    (void)snprintf(why, LIMIT_REASON, "%s", text);
    return false;
}

/* A person, or the leaving leader, named this member, and the time has come. */
static bool asked_for_now(const struct view *view)
{
    return view_failover_due(view) && strcmp(view->store.failover.candidate, view->self) == 0;
}

/* The one exception to S1: "honoured once, only if a person asked for it with a `failover` key
 * written after the leader was lost and younger than ttl, and logged as accepted loss". */
static bool loss_accepted(const struct view *view)
{
    const struct failover_request *request = &view->store.failover;
    return asked_for_now(view) && request->leader[0] == '\0' && request->after_leader_loss &&
           request->age_ms < view->policy.ttl_ms;
}

static bool outside_sync(const struct view *view)
{
    return sync_in_force(&view->store.sync) && !sync_names(&view->store.sync, view->self);
}

bool candidate_fit(const struct view *view, char ret_why[LIMIT_REASON])
{
    const struct store_view *store = &view->store;
    bool asked_for = store->failover.exists && strcmp(store->failover.candidate, view->self) == 0;
    if (view->tags.nofailover && !asked_for)
        return not_fit(ret_why, "this member is tagged nofailover");
    if (view->guard.watchdog_failed)
        return not_fit(ret_why, "the required watchdog does not work");
    if (stall_bars_promotion(view))
        return not_fit(ret_why, stall_text(stall_find(view).cause));
    if (view_pre_promote_failed(view))
        return not_fit(ret_why, "pre_promote failed; this member tries again after one ttl");
    if (store->recording)
        return not_fit(ret_why,
                       "waiting for the latest /sync revision to be saved to the state file");
    if (view_distrusts_store(view))
        return not_fit(
            ret_why,
            "etcd may have been replaced or restored, or this member's state file is "
            "unusable (see the log); if etcd has changed, run \"pgvigilctl accept MEMBER\" "
            "for the member with the newest data");
    if (outside_sync(view) && !loss_accepted(view))
        return not_fit(
            ret_why,
            "/sync does not name this member, so it may lack acknowledged commits; start a "
            "member named there, or accept the loss with \"pgvigilctl failover\"");
    if (!view_has_confirmed(view) && !loss_accepted(view))
        return not_fit(
            ret_why,
            "this member lacks WAL that the cluster has confirmed; start a member that has "
            "it, or accept the loss with \"pgvigilctl failover\"");
    if (replay_bars_promotion(view) && !loss_accepted(view))
        return not_fit(ret_why,
                       "replay on this member is stalled (see its alarm); start another member, "
                       "or accept the loss with \"pgvigilctl failover\"");
    return true;
}

/* Somebody whom a person or the leaving leader named goes first, for one ttl. */
static const struct peer *preferred_other(const struct view *view)
{
    const struct failover_request *request = &view->store.failover;
    if (!view_failover_due(view) || request->candidate[0] == '\0' ||
        strcmp(request->candidate, view->self) == 0 || request->age_ms > view->policy.ttl_ms)
        return NULL;
    const struct peer *peer = view_peer(view, request->candidate);
    if (peer == NULL || !peer->has_key || peer->member.state != MEMBER_RUNNING)
        return NULL;
    if (sync_in_force(&view->store.sync) && !sync_names(&view->store.sync, request->candidate))
        return NULL;
    return peer;
}

/* Others that may race as well and whose position matters. With two data pods in synchronous mode
 * that is nobody: the former leader is down or will find the key taken. */
static bool is_rival(const struct view *view, const struct peer *peer)
{
    if (!peer->has_key || peer->member.tags.nofailover)
        return false;
    if (failsafe_leaves_out(view, peer->member.name))
        return false; /* L6: waiting for one that must not race is waiting for ever */
    if (sync_in_force(&view->store.sync))
        return names_has(&view->store.sync.standbys, peer->member.name);
    return true;
}

/* A peer tells the number of its timeline. Where its content is not known, the same number is taken for
 * the same timeline: else each of two such nodes would find itself the better one, whatever its position. */
static const struct timeline *timeline_of(const struct view *view, const struct peer *peer)
{
    bool number_only = peer->timeline.n == 0 && peer->timeline.tli == view->pg.timeline.tli;
    return number_only ? &view->pg.timeline : &peer->timeline;
}

static bool beaten_by(const struct view *view, const struct peer *peer)
{
    const struct candidate self = { &view->pg.timeline, view->pg.position,
                                    view->tags.failover_priority, view->self };
    const struct candidate other = { timeline_of(view, peer), peer->position,
                                     peer->member.tags.failover_priority, peer->member.name };
    return candidate_cmp(&self, &other) < 0;
}

static bool race_against(const struct view *view, struct decision *decision)
{
    for (size_t i = 0; i < view->store.n_peers; i++) {
        const struct peer *peer = &view->store.peers[i];
        if (!is_rival(view, peer))
            continue;
        if (!peer->asked) {
            decision->ask_peers = true;
            return say(decision, ACT_WAIT, "no leader: asking %s for its WAL position",
                       peer->member.name);
        }
        if (!peer->answered)
            continue; /* unreachable peers do not block */
        if (!peer->in_recovery)
            return say(decision, ACT_WAIT, "no leader, but %s is still running as primary",
                       peer->member.name);
        if (beaten_by(view, peer)) {
            decision->ask_peers = true;
            return say(decision, ACT_WAIT, "no leader: %s is the better candidate",
                       peer->member.name);
        }
    }
    return false;
}

/* WAL past the point where the cluster left this member's timeline is not the cluster's. */
static bool too_far_behind(const struct view *view)
{
    const struct timeline_entry *fork = &view->store.history_end;
    lsn_t position = view->pg.position;
    if (fork->tli >= view->pg.timeline.tli && fork->tli != 0 && fork->switch_at < position)
        position = fork->switch_at;
    return !sync_in_force(&view->store.sync) &&
           position + (lsn_t)view->policy.max_lag_on_failover < view->store.optime;
}

/* L8: "until the last leader itself has seen the pause end, nobody takes the key except on a person's
 * `failover`": one that was written after the leader was lost. */
static bool barred_by_lift(const struct view *view)
{
    const struct failover_request *request = &view->store.failover;
    if (!view->store.holder.lifted || view->store.holder.released)
        return false;
    return !asked_for_now(view) || request->leader[0] != '\0' || !request->after_leader_loss;
}

/* Why not even try, whoever else there may be; NULL: try. `text` has room for the words. */
static const char *hindrance(const struct view *view, char text[LIMIT_REASON])
{
    if (view->lease.id == 0)
        return "this member has no etcd lease yet";
    if (view->store.initialize == 0 && view->store.initialize_exists)
        return "another member is bootstrapping the cluster";
    if (!lease_may_take(&view->store.holder, view->lease.id))
        return "the previous leader's lease may not have expired yet";
    if (failsafe_bars(view, text))
        return text;
    return NULL;
}

/* L6 lets an unlisted member take a released key, because it has followed the leader. This one has not. */
static bool restored_unseen(const struct view *view)
{
    return view->policy.clone_without_leader && view->memory.clone_unproven &&
           view->store.failsafe.n > 0 && !names_has(&view->store.failsafe, view->self) &&
           !asked_for_now(view);
}

/* What a person, or another member, has to mend; NULL: nothing. */
static const char *refusal(const struct view *view)
{
    if (view->store.initialize == 0)
        return "the cluster is not initialized in etcd; start the member that was primary "
               "last or, if it is permanently lost, run \"pgvigilctl accept MEMBER\" for this "
               "member";
    if (barred_by_lift(view))
        return "the previous leader has not seen the pause end and may still be running "
               "without fencing; make sure that it is down, then run "
               "\"pgvigilctl failover --candidate MEMBER\"";
    if (pause_last_leader_runs(view) && !asked_for_now(view))
        return "the previous leader's server is running without its sidecar; start that sidecar, "
               "or stop the server";
    if (restored_unseen(view))
        return "this member was restored without a leader and /failsafe does not list it; start "
               "the previous leader, or run \"pgvigilctl failover --candidate MEMBER\"";
    if (too_far_behind(view))
        return "this member lags more than maximum_lag_on_failover";
    return NULL;
}

/* A member of /sync that has reported more WAL than this one has; NULL: none. */
static const struct peer *voter_ahead(const struct view *view)
{
    for (size_t i = 0; i < view->store.n_peers; i++) {
        const struct peer *peer = &view->store.peers[i];
        lsn_t position = peer->vote.position != LSN_NONE ? peer->vote.position : peer->position;
        if (peer->answered && sync_names(&view->store.sync, peer->member.name) &&
            position > view->pg.position)
            return peer;
    }
    return NULL;
}

/* A manual failover to a voter accepts only a loss that cannot be avoided: the others have had time to
 * vote, and none is known to have more. */
static bool goes_without_votes(const struct view *view)
{
    int64_t age_ms = view->store.failover.age_ms;
    if (!loss_accepted(view) || (age_ms < VOTES_PATIENCE_MS && age_ms < view->policy.ttl_ms / 2))
        return false;
    for (size_t i = 0; i < view->store.n_peers; i++)
        if (!view->store.peers[i].asked)
            return false;
    return voter_ahead(view) == NULL;
}

/* A voter that is ahead normally wins the race, but not in pause or if it may not lead. */
static bool wait_for_votes(const struct view *view, struct decision *decision)
{
    const struct peer *ahead = voter_ahead(view);
    decision->ask_peers = true;
    decision->refuses = ahead != NULL || vote_is_out_of_reach(view);
    if (ahead != NULL)
        return say(decision, ACT_WAIT,
                   "no leader: %s has more WAL, so this member may lack acknowledged commits; if "
                   "it does not take over, run \"pgvigilctl failover --candidate %s\"",
                   ahead->member.name, ahead->member.name);
    if (!decision->refuses)
        return say(decision, ACT_WAIT,
                   "no leader: waiting for other voters in /sync to report that they have no more "
                   "WAL than this member");
    return say(decision, ACT_WAIT,
               "no leader: too few voters in /sync respond, so this member may lack acknowledged "
               "commits; start them or %s, or accept the loss with \"pgvigilctl failover\"",
               view->store.sync.leader);
}

bool candidate_decide(const struct view *view, struct decision *decision)
{
    char why[LIMIT_REASON];
    bool reclaims = view->memory.pause.reclaims;
    if (view->policy.pause && !reclaims &&
        !asked_for_now(view)) /* L8: to the one that a person's failover names */
        return say(decision, ACT_WAIT,
                   "no leader: the cluster is paused; run \"pgvigilctl failover --candidate "
                   "MEMBER\", or \"pgvigilctl resume\" to enable automatic failover");
    if (!candidate_fit(view, why)) {
        decision->refuses = !view->store.recording;
        return say(decision, ACT_WAIT, "no leader: %s", why);
    }
    char text[LIMIT_REASON];
    const char *not_now = hindrance(view, text);
    if (not_now != NULL)
        return say(decision, ACT_WAIT, "no leader: %s", not_now);
    const char *refused = refusal(view);
    decision->refuses = refused != NULL;
    if (refused != NULL)
        return say(decision, ACT_WAIT, "no leader: %s", refused);
    bool named = asked_for_now(view);
    const struct peer *other = preferred_other(view);
    if (other != NULL)
        return say(decision, ACT_WAIT, "no leader: waiting for %s, the requested candidate",
                   other->member.name);
    if (!named && !reclaims && race_against(view, decision))
        return true;
    bool unproven = vote_missing(view) > 0;
    if (unproven && !goes_without_votes(view))
        return wait_for_votes(view, decision);
    decision->accepts_loss = named && (outside_sync(view) || !view_has_confirmed(view) || unproven);
    if (decision->accepts_loss)
        return say(decision, ACT_TAKE,
                   "no leader and a manual failover to this member was requested; accepting the "
                   "loss of any commits that it lacks");
    return say(decision, ACT_TAKE, "no leader and %s",
               named ? "this member is the requested candidate" : "no better candidate is known");
}

/* Not while the last leader may still be serving (L6, L7, L8): its commits would stall. */
void candidate_prepare_vote(const struct view *view, struct decision *decision)
{
    char text[LIMIT_REASON];
    if (decision->action != ACT_WAIT || !vote_is_wanted(view) || view->pg.upstream[0] == '\0')
        return;
    if ((view->policy.pause && !view_failover_due(view)) || hindrance(view, text) != NULL ||
        barred_by_lift(view) || pause_last_leader_runs(view))
        return;
    decision->refuses = false;
    (void)say(decision, ACT_FOLLOW, "no leader: disconnecting from %s in order to vote",
              view->pg.upstream);
}
