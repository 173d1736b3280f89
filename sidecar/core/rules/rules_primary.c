/* Rules for a running primary that holds the leader key. */
#include <string.h>

#include "sidecar/core/election/takeover.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/plan/await_replay.h"
#include "sidecar/core/plan/checkpoint.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/remote/promotion.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/sync/quorum.h"
#include "sidecar/core/sync/shown.h"
#include "sidecar/core/sync/site.h"
#include "sidecar/core/sync/stranger.h"
#include "sidecar/core/sync/sync.h"

static bool is_leading_primary(const struct view *view)
{
    return view->pg.state == PG_UP && !view->pg.in_recovery && view_self_leads(view);
}

/* Can this leader hand over? A standby leader can too, and so can a stalled leader. */
static bool may_hand_over(const struct view *view)
{
    return view_self_leads(view) && !view_needs_promotion(view) &&
           (view->pg.state == PG_UP || stall_leader_is_stalled(view));
}

bool rule_finish_bootstrap(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || (dcs_has_config(&view->dcs) && view->dcs.initialize != 0))
        return false;
    if (rule_restart(view, decision)) /* a preloaded library may be what refuses a step */
        return true;
    return set_decision(decision, ACT_FINISH_BOOTSTRAP, "the /%s key does not exist in etcd yet",
                        dcs_has_config(&view->dcs) ? "initialize" : "config");
}

/*
 * Clears a /failover request that no longer applies. One that predates the leader key either made
 * this member the leader or is obsolete.
 */
bool rule_failover_request_done(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->dcs.failover;
    /* A standby leader keeps the request whose consent its promotion may need. */
    if (!may_hand_over(view) || !request->exists || takeover_accepts_loss(view))
        return false;
    if (request->mod_revision < view->dcs.leader_create_revision)
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the failover request predates the current leader");
    if (takeover_is_named(view))
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the failover request names the leader as candidate");
    if (request->leader[0] != '\0' && strcmp(request->leader, view->self) != 0)
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the failover request names another leader");
    if (request->stale)
        return set_decision(decision, ACT_CLEAR_FAILOVER,
                            "the time of the scheduled switchover has passed");
    return false;
}

/* Is the candidate not streaming, or lagging? Only it may acquire the leader key after a
 * switchover's shutdown, so it must have little WAL left to receive. */
static bool candidate_is_too_far_behind(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    return sender == NULL || !sender->streaming || sender->flush == LSN_NONE ||
           sender->flush + (lsn_t)view->policy.max_lag_on_failover < view->pg.position;
}

enum { CONNECT_MS = 8000 };

/* Should an asynchronous switchover wait for its candidate to connect? A standby needs a moment to
 * stream after a promotion, and a cascading candidate connects to the leader only when it sees the
 * request (core/rejoin/cascade.h). */
static bool candidate_is_still_connecting(const struct view *view, const struct peer *peer)
{
    if (peer == NULL || peer->member.state != MEMBER_RUNNING || peer->member.tags.nostream ||
        sync_mode_is_active(&view->dcs.sync))
        return false;
    const struct walsender *sender = view_walsender(view, peer->member.name);
    return (sender == NULL || !sender->streaming || sender->flush == LSN_NONE) &&
           view->dcs.failover.age_ms < CONNECT_MS;
}

/* Should a switchover wait for some standby? Member keys report streaming a moment late. */
static bool any_candidate_is_still_connecting(const struct view *view)
{
    if (sync_mode_is_active(&view->dcs.sync) || view->dcs.failover.age_ms >= CONNECT_MS)
        return false;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct member *member = &view->dcs.peers[i].member;
        if (member->state == MEMBER_RUNNING && !member->streaming && !member->tags.nostream &&
            !member->tags.nofailover)
            return true;
    }
    return false;
}

static const char *switchover_obstacle(const struct view *view, const struct peer *peer,
                                       bool ignores_lag)
{
    if (peer == NULL)
        return "is not a member";
    if (!peer->has_key || !view_peer_is_running(peer))
        return "is not running";
    if (peer->member.damaged)
        return "has damaged data";
    if (peer->member.tags.nofailover)
        return "is tagged nofailover";
    if (sync_mode_is_active(&view->dcs.sync) &&
        !names_has(&view->dcs.sync.standbys, peer->member.name))
        return "is not a synchronous standby";
    bool may_lag = !sync_mode_is_active(&view->dcs.sync) || view->dcs.sync.quorum > 0;
    if (may_lag && !ignores_lag && candidate_is_too_far_behind(view, peer->member.name))
        return "is not streaming or lags more than maximum_lag_on_failover";
    return NULL;
}

/* Would a requested switchover lose a logical slot, without consent? */
static bool loses_slot(const struct view *view, const struct peer *successor)
{
    return successor->member.lacks_slot[0] != '\0' && !view->dcs.failover.accepts_slot_loss &&
           handover_can_wait(view);
}

static bool refuse_loss_of_slot(const struct view *view, const struct peer *chosen,
                                struct decision *decision)
{
    const char *name = chosen->member.name, *slot = chosen->member.lacks_slot;
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *other = &view->dcs.peers[i];
        if (view_peer_can_take_over(view, other) && other->member.lacks_slot[0] == '\0')
            return set_decision(
                decision, ACT_CLEAR_FAILOVER,
                "switchover is not possible: %s has no copy of slot %s. \"switchover --candidate %s\" keeps it",
                name, slot, other->member.name);
    }
    return set_decision(
        decision, ACT_CLEAR_FAILOVER,
        "switchover is not possible: %s has no copy of slot %s. Let the consumer read a new change, end any pause, and see that member's slot-failing. \"switchover --accept-loss\" gives it up",
        name, slot);
}

/*
 * A switchover runs a checkpoint and a fast shutdown, waits until the standby has the shutdown
 * record, and releases the key to the candidate.
 */
bool decide_switchover(const struct view *view, bool ignores_lag, struct decision *decision)
{
    const struct failover_request *request = &view->dcs.failover;
    if (!may_hand_over(view) || !view_failover_due(view) || takeover_accepts_loss(view))
        return false;
    if (request->candidate[0] == '\0') {
        const struct peer *successor = view_ready_successor(view);
        if (successor == NULL && any_candidate_is_still_connecting(view))
            return false;
        if (successor == NULL)
            return set_decision(decision, ACT_CLEAR_FAILOVER,
                                "switchover is not possible: no standby is ready");
        copy_member_name(decision->peer, successor->member.name);
    } else if (!ignores_lag &&
               candidate_is_still_connecting(view, view_peer(view, request->candidate))) {
        return false;
    } else {
        const char *why =
            switchover_obstacle(view, view_peer(view, request->candidate), ignores_lag);
        if (why != NULL)
            return set_decision(decision, ACT_CLEAR_FAILOVER, "switchover is not possible: %s %s",
                                request->candidate, why);
        copy_member_name(decision->peer, request->candidate);
    }
    const struct peer *chosen = view_peer(view, decision->peer);
    if (chosen->member.log_blocked && handover_can_wait(view))
        return set_decision(
            decision, ACT_CLEAR_FAILOVER,
            "switchover is not possible: nothing reads the log of %s; see its alarm log-blocked",
            decision->peer);
    if (loses_slot(view, chosen)) {
        if (request->age_ms < CONNECT_MS) /* a former primary needs a moment for its copy */
            return false;
        return refuse_loss_of_slot(view, chosen, decision);
    }
    if (await_replay_refuse(view, decision))
        return true;
    return set_decision(decision, ACT_HANDOVER, "switchover to %s was requested", decision->peer);
}

bool rule_switchover(const struct view *view, struct decision *decision)
{
    /* A member that is ahead of a standby leader cannot stream from it. */
    bool ahead = promotion_waits_for_member(view, view->dcs.failover.candidate);
    return decide_switchover(view, ahead, decision);
}

/*
 * With synchronous_mode off, /sync is deleted first. pgvigil's value of synchronous_standby_names
 * is then replaced by the user's own, if there is one, as in Patroni. From then on, rule_reload
 * maintains the parameter.
 */
bool rule_sync_off(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || view->policy.sync_on)
        return false;
    bool ours = view->pg.sync_names_disk == SYNC_NAMES_LIST ||
                view->pg.sync_names_disk == SYNC_NAMES_PLACEHOLDER ||
                view->pg.primary.sync_names == SYNC_NAMES_PLACEHOLDER;
    if (!view->dcs.sync.exists && !ours)
        return false;
    return set_decision(decision, ACT_SYNC_OFF, "synchronous_mode is off");
}

static bool names_match(enum sync_names_kind kind, const struct names *names,
                        enum sync_names_kind want, const struct names *wanted)
{
    return kind == want && (kind != SYNC_NAMES_LIST || names_equal(names, wanted));
}

/*
 * Do the running server and its configuration file both name the standbys of /sync with this "ANY
 * k", and does /sync have the same k?
 */
static bool sync_names_match_sync_key(const struct view *view, int any)
{
    const struct pg_view *pg = &view->pg;
    const struct sync_state *sync = &view->dcs.sync;
    enum sync_names_kind want = sync_names_kind_for(view, &sync->standbys);
    return names_match(pg->primary.sync_names, &pg->primary.sync_names_list, want,
                       &sync->standbys) &&
           pg->primary.sync_names_any == any &&
           names_match(pg->sync_names_disk, &pg->sync_names_disk_list, want, &sync->standbys) &&
           pg->sync_names_disk_any == any &&
           sync_state_commit_rule(sync).needed ==
               sync_names_commit_rule(&sync->standbys, any).needed;
}

/* S13 also applies where the other reasons for a removal do not. */
static bool remove_lacking_standbys(const struct view *view, struct decision *decision)
{
    const struct names spared = shown_spared_standbys(view);
    if (spared.n == view->dcs.sync.standbys.n)
        return false;
    decision->names = spared;
    decision->any = quorum_size_for_standbys(view, &spared);
    return set_decision(decision, ACT_SYNC_REMOVE, "a synchronous standby " SHOWN_WITHHELD);
}

/* A standby is removed from /sync first, and from synchronous_standby_names second (S2). The same
 * plan makes the parameter match /sync after an interrupted change. It also empties /sync at once
 * if the parameter has a value that pgvigil did not set. */
bool rule_sync_remove(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !view->policy.sync_on)
        return false;
    const struct sync_state *sync = &view->dcs.sync;
    if (!sync->exists || strcmp(sync->leader, view->self) != 0)
        return set_decision(decision, ACT_SYNC_REMOVE, "/sync does not name this leader");
    if (!sync_key_is_enforced(view))
        return set_decision(decision, ACT_SYNC_REMOVE,
                            "synchronous_standby_names does not include all standbys in /sync");
    /* Remove no standby if this primary may be the one that is stalled: it needs a successor
     * (H1). But a stranger's confirmations (S11) or a restart (S13) would make that lose commits,
     * and a standby in the wrong site must confirm none (S14). */
    bool misplaces = stranger_is_synchronous(view) || site_excludes_synchronous(view);
    if (stall_is_suspected(view) && !misplaces)
        return remove_lacking_standbys(view, decision);
    char why[LIMIT_REASON];
    struct names keep = view->policy.sync_quorum ? quorum_voters_to_keep(view, why)
                                                 : sync_standbys_to_keep(view, why);
    /*
     * Strict mode keeps the last standby and blocks commits (S5), unless another can replace it, it
     * needs a clone, or they would be confirmed by a stranger or in the wrong site. Commits also block
     * while the set is empty.
     */
    bool blocks = keep.n == 0 && view->policy.sync_strict && !sync_has_standby_to_add(view) &&
                  !sync_standby_needs_clone(view) && !misplaces;
    if (blocks && remove_lacking_standbys(view, decision))
        return true;
    int any = blocks ? quorum_size_in_sync_key(view) : quorum_size_for_standbys(view, &keep);
    if (!names_equal(&keep, &sync->standbys) && !blocks) {
        decision->names = keep;
        decision->any = any;
        return set_decision(decision, ACT_SYNC_REMOVE, "%s", why);
    }
    if (sync_names_match_sync_key(view, any))
        return false;
    decision->names = sync->standbys;
    decision->any = any;
    return set_decision(decision, ACT_SYNC_REMOVE,
                        "synchronous_standby_names does not match /sync%s",
                        quorum_in_use(view) ? " or the settings" : "");
}

/* Prompts a standby's reply when commits wait for WAL that it already has (S5). PostgreSQL ignores
 * a reply that arrives while the WAL sender is catching up, and requests the next one only ttl/2
 * later. This rule does not need etcd, which has often been cut off along with the standby. */
bool rule_sync_wake(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !sync_commits_need_wakeup(view))
        return false;
    const struct commit_rule recorded = sync_state_commit_rule(&view->dcs.sync);
    const struct commit_rule enforced =
        sync_names_commit_rule(&view->pg.primary.sync_names_list, view->pg.primary.sync_names_any);
    if (view->pg.primary.sync_names != SYNC_NAMES_LIST || !commit_rule_equal(&recorded, &enforced))
        return false; /* The two sets differ, which rule_sync_remove repairs. */
    decision->names = view->dcs.sync.standbys;
    decision->any = view->pg.primary.sync_names_any;
    char list[LIMIT_REASON / 2];
    return set_decision(decision, ACT_SYNC_WAKE,
                        "commits are waiting for WAL that %s already confirmed",
                        names_join(&decision->names, list, sizeof(list)));
}

static bool decide_quorum_add(const struct view *view, struct decision *decision)
{
    struct commit_rule expanded;
    char list[LIMIT_REASON / 2];
    if (!quorum_rule_with_new_standbys(view, &expanded))
        return false;
    decision->names = expanded.names;
    decision->any = expanded.needed;
    return set_decision(decision, ACT_SYNC_ADD, "commits can wait for any %d of %s",
                        expanded.needed, names_join(&expanded.names, list, sizeof(list)));
}

/* A standby is added to synchronous_standby_names first, by way of the placeholder, and to /sync
 * second (S2). */
bool rule_sync_add(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !view->policy.sync_on || stall_is_suspected(view))
        return false;
    if (mono_diff(view->now, view->memory.sync_add_failed_at) < SYNC_ADD_RETRY_MS)
        return false;
    if (view->policy.sync_quorum)
        return decide_quorum_add(view, decision);
    struct names expanded = sync_set_with_new_standbys(view);
    if (expanded.n <= view->dcs.sync.standbys.n)
        return false;
    decision->names = expanded;
    char list[LIMIT_REASON / 2];
    return set_decision(decision, ACT_SYNC_ADD, "caught up and streaming: %s",
                        names_join(&expanded, list, sizeof(list)));
}

bool rule_post_promotion(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || view_just_promoted(view))
        return false;
    /* Without /history, the other members cannot tell whether they have diverged (I2). */
    if (!checkpoint_is_due(view) && !view->pg.slots_differ) {
        if (view->pg.timeline.n == 0 || !history_key_is_outdated(view))
            return false;
        return set_decision(decision, ACT_POST_PROMOTION,
                            "/history does not end with this primary's timeline");
    }
    return set_decision(decision, ACT_POST_PROMOTION, "%s",
                        view->pg.slots_differ ? "replication slots need updating"
                                              : "no checkpoint since the promotion");
}
