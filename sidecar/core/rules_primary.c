/* Rules for a running primary that holds the leader key. */
#include <string.h>

#include "sidecar/core/checkpoint.h"
#include "sidecar/core/history.h"
#include "sidecar/core/quorum.h"
#include "sidecar/core/remote.h"
#include "sidecar/core/rules.h"
#include "sidecar/core/stall.h"
#include "sidecar/core/sync.h"

static bool is_leading_primary(const struct view *view)
{
    return view->pg.state == PG_UP && !view->pg.in_recovery && view_self_leads(view);
}

/*
 * A standby leader hands over as a primary does, and so does a stalled leader that cannot be
 * queried.
 */
static bool may_hand_over(const struct view *view)
{
    bool promoting = view->pg.in_recovery && !view->policy.standby_cluster;
    return is_leading_primary(view) || remote_self_leads(view) ||
           (view_self_leads(view) && stall_of_leader(view) && !promoting);
}

bool rule_finish_bootstrap(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || (view->store.config_exists && view->store.initialize != 0))
        return false;
    return say(decision, ACT_FINISH_BOOTSTRAP, "the /%s key does not exist in etcd yet",
               view->store.config_exists ? "initialize" : "config");
}

/*
 * Clears a /failover request that no longer applies. One that predates the leader key either made
 * this member the leader or is obsolete.
 */
bool rule_failover_request_done(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->store.failover;
    if (!may_hand_over(view) || !request->exists)
        return false;
    if (request->mod_revision < view->store.leader_create_revision)
        return say(decision, ACT_CLEAR_FAILOVER,
                   "the failover request predates the current leader");
    if (strcmp(request->candidate, view->self) == 0)
        return say(decision, ACT_CLEAR_FAILOVER,
                   "the failover request names the leader as candidate");
    if (request->leader[0] != '\0' && strcmp(request->leader, view->self) != 0)
        return say(decision, ACT_CLEAR_FAILOVER, "the failover request names another leader");
    if (request->stale)
        return say(decision, ACT_CLEAR_FAILOVER, "the time of the scheduled switchover has passed");
    return false;
}

/*
 * Only the candidate may acquire the key after a switchover's shutdown, so it must have little WAL
 * left to receive.
 */
static bool is_behind(const struct view *view, const char *name)
{
    const struct walsender *sender = view_walsender(view, name);
    return sender == NULL || !sender->streaming || sender->flush == LSN_NONE ||
           sender->flush + (lsn_t)view->policy.max_lag_on_failover < view->pg.position;
}

enum { CONNECT_MS = 8000 };

/*
 * A standby needs a moment to stream after a promotion, and a cascading candidate connects to the
 * leader only when it sees the request (core/cascade.h).
 */
static bool awaits_candidate(const struct view *view, const struct peer *peer)
{
    if (peer == NULL || peer->member.state != MEMBER_RUNNING || peer->member.tags.nostream ||
        sync_in_force(&view->store.sync))
        return false;
    const struct walsender *sender = view_walsender(view, peer->member.name);
    return (sender == NULL || !sender->streaming || sender->flush == LSN_NONE) &&
           view->store.failover.age_ms < CONNECT_MS;
}

/* A standby's member key reports streaming a moment after streaming has begun. */
static bool awaits_any_candidate(const struct view *view)
{
    if (sync_in_force(&view->store.sync) || view->store.failover.age_ms >= CONNECT_MS)
        return false;
    for (size_t i = 0; i < view->store.n_peers; i++) {
        const struct member *member = &view->store.peers[i].member;
        if (member->state == MEMBER_RUNNING && !member->streaming && !member->tags.nostream &&
            !member->tags.nofailover)
            return true;
    }
    return false;
}

static const char *switchover_obstacle(const struct view *view, const struct peer *peer)
{
    if (peer == NULL)
        return "is not a member";
    if (!peer->has_key || peer->member.state != MEMBER_RUNNING)
        return "is not running";
    if (peer->member.tags.nofailover)
        return "is tagged nofailover";
    if (sync_in_force(&view->store.sync) &&
        !names_has(&view->store.sync.standbys, peer->member.name))
        return "is not a synchronous standby";
    bool may_lag = !sync_in_force(&view->store.sync) || view->store.sync.quorum > 0;
    if (may_lag && is_behind(view, peer->member.name))
        return "is not streaming or lags more than maximum_lag_on_failover";
    return NULL;
}

/*
 * A switchover runs a checkpoint and a fast shutdown, waits until the standby has the shutdown
 * record, and releases the key to the candidate.
 */
bool rule_switchover(const struct view *view, struct decision *decision)
{
    const struct failover_request *request = &view->store.failover;
    if (!may_hand_over(view) || !view_failover_due(view))
        return false;
    if (request->candidate[0] == '\0') {
        const struct peer *successor = view_ready_successor(view);
        if (successor == NULL)
            return !awaits_any_candidate(view) &&
                   say(decision, ACT_CLEAR_FAILOVER,
                       "switchover is not possible: no standby is ready");
        text_into(decision->peer, successor->member.name);
    } else if (awaits_candidate(view, view_peer(view, request->candidate))) {
        return false;
    } else {
        const char *why = switchover_obstacle(view, view_peer(view, request->candidate));
        if (why != NULL)
            return say(decision, ACT_CLEAR_FAILOVER, "switchover is not possible: %s %s",
                       request->candidate, why);
        text_into(decision->peer, request->candidate);
    }
    return say(decision, ACT_HANDOVER, "switchover to %s was requested", decision->peer);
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
    bool ours = view->pg.ssn_disk == SSN_NAMES || view->pg.ssn_disk == SSN_NOBODY ||
                view->pg.ssn == SSN_NOBODY;
    if (!view->store.sync.exists && !ours)
        return false;
    return say(decision, ACT_SYNC_OFF, "synchronous_mode is off");
}

static bool names_match(enum ssn_kind kind, const struct names *names, enum ssn_kind want,
                        const struct names *wanted)
{
    return kind == want && (kind != SSN_NAMES || names_equal(names, wanted));
}

/*
 * Do the running server and its configuration file both name the standbys of /sync with this "ANY
 * k", and does /sync have the same k?
 */
static bool sync_names_match_sync_key(const struct view *view, int any)
{
    const struct pg_view *pg = &view->pg;
    const struct sync_state *sync = &view->store.sync;
    enum ssn_kind want = sync_ssn_for(view, &sync->standbys);
    return names_match(pg->ssn, &pg->ssn_names, want, &sync->standbys) && pg->ssn_any == any &&
           names_match(pg->ssn_disk, &pg->ssn_disk_names, want, &sync->standbys) &&
           pg->ssn_disk_any == any &&
           sync_rule(sync).needed == ssn_rule(&sync->standbys, any).needed;
}

/*
 * S2: a standby is removed from /sync first, and from synchronous_standby_names second. The same
 * plan makes the parameter match /sync after an interrupted change. It also empties /sync at once
 * if the parameter has a value that pgvigil did not set.
 */
bool rule_sync_shrink(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !view->policy.sync_on)
        return false;
    const struct sync_state *sync = &view->store.sync;
    if (!sync->exists || strcmp(sync->leader, view->self) != 0)
        return say(decision, ACT_SYNC_SHRINK, "/sync does not name this leader");
    if (!sync_is_covered(view))
        return say(decision, ACT_SYNC_SHRINK,
                   "synchronous_standby_names does not include all standbys in /sync");
    /* H1: the fault may be on this primary, and the standby is then needed as its successor. */
    if (stall_is_suspected(view))
        return false;
    char why[LIMIT_REASON];
    struct names keep = view->policy.sync_quorum ? quorum_keep(view, why) : sync_keep(view, why);
    /*
     * Strict mode keeps the last standby and blocks commits (S5), unless another can replace it or
     * it needs a clone. Commits also block while the set is empty.
     */
    bool blocks = keep.n == 0 && view->policy.sync_strict && !sync_has_joiner(view) &&
                  !sync_awaits_clone(view);
    int any = blocks ? quorum_any_in_sync(view) : quorum_any_for(view, &keep);
    if (!names_equal(&keep, &sync->standbys) && !blocks) {
        decision->names = keep;
        decision->any = any;
        return say(decision, ACT_SYNC_SHRINK, "%s", why);
    }
    if (sync_names_match_sync_key(view, any))
        return false;
    decision->names = sync->standbys;
    decision->any = any;
    return say(decision, ACT_SYNC_SHRINK, "synchronous_standby_names does not match /sync%s",
               quorum_in_use(view) ? " or the settings" : "");
}

/*
 * S5: PostgreSQL releases no commits for a reply that arrives while the WAL sender is catching up.
 * A standby that reconnects with all WAL sends no further reply until a keepalive requests one,
 * ttl/2 later. This rule prompts a reply sooner. It does not need etcd, which has often been cut
 * off along with the standby.
 */
bool rule_sync_wake(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !sync_overlooked(view))
        return false;
    const struct commit_rule recorded = sync_rule(&view->store.sync);
    const struct commit_rule enforced = ssn_rule(&view->pg.ssn_names, view->pg.ssn_any);
    if (view->pg.ssn != SSN_NAMES || !commit_rule_equal(&recorded, &enforced))
        return false; /* The two sets differ, which rule_sync_shrink repairs. */
    decision->names = view->store.sync.standbys;
    decision->any = view->pg.ssn_any;
    char list[LIMIT_REASON / 2];
    return say(decision, ACT_SYNC_WAKE, "commits are waiting for WAL that %s already confirmed",
               names_join(&decision->names, list, sizeof(list)));
}

static bool decide_quorum_add(const struct view *view, struct decision *decision)
{
    struct commit_rule expanded;
    char list[LIMIT_REASON / 2];
    if (!quorum_grown(view, &expanded))
        return false;
    decision->names = expanded.names;
    decision->any = expanded.needed;
    return say(decision, ACT_SYNC_GROW, "commits can wait for any %d of %s", expanded.needed,
               names_join(&expanded.names, list, sizeof(list)));
}

/*
 * S2: a standby is added to synchronous_standby_names first, by way of the placeholder, and to
 * /sync second.
 */
bool rule_sync_grow(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || !view->policy.sync_on || stall_is_suspected(view))
        return false;
    if (mono_diff(view->now, view->memory.grow_failed_at) < SYNC_GROW_RETRY_MS)
        return false;
    if (view->policy.sync_quorum)
        return decide_quorum_add(view, decision);
    struct names expanded = sync_grown(view);
    if (expanded.n <= view->store.sync.standbys.n)
        return false;
    decision->names = expanded;
    char list[LIMIT_REASON / 2];
    return say(decision, ACT_SYNC_GROW, "caught up and streaming: %s",
               names_join(&expanded, list, sizeof(list)));
}

bool rule_settle(const struct view *view, struct decision *decision)
{
    if (!is_leading_primary(view) || view_fresh_primary(view))
        return false;
    /* Without /history, the other members cannot tell whether they have diverged (I2). */
    if (!checkpoint_is_due(view) && !view->pg.slots_differ)
        return view->pg.timeline.n > 0 && remote_history_is_due(view) &&
               say(decision, ACT_SETTLE, "/history does not end with this primary's timeline");
    return say(decision, ACT_SETTLE, "%s",
               view->pg.slots_differ ? "replication slots need updating"
                                     : "no checkpoint since the promotion");
}
