/*
 * Rules while etcd runs: this member's own state, and adding, promoting and replacing members (E1,
 * E3, E4). The sidecar on the raft leader's node makes these changes for all members.
 */
#include <stdio.h>
#include <string.h>

#include "sidecar/core/membership/member_rules.h"

enum { SILENT_MS = 10000 };

/* Our etcd was started before any peer could report that the quorum had been rebuilt without it
 * (E4). Stop it, so that its data can be moved aside. */
bool member_rule_stop_superseded(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer *newer = member_with_newer_generation(view);
    struct mono since = view->me.answers ? view->me.leaderless_since : view->me.silent_since;
    if ((view->me.answers && view->me.leader != 0) || newer == NULL || !newer->status.voter ||
        mono_diff(view->now, since) < MEMBER_LOST_MS)
        return false;
    return member_set_decision(decision, MEMBER_END,
                               "the quorum was rebuilt on %s without this member's data",
                               newer->name);
}

bool member_rule_unresponsive(const struct member_view *view, struct member_decision *decision)
{
    if (view->me.answers)
        return false;
    int64_t for_ms = mono_diff(view->now, view->me.silent_since);
    if (for_ms < SILENT_MS)
        return member_set_decision(decision, MEMBER_WAIT, "etcd is starting");
    return member_warn(
        decision,
        "etcd is running but has not responded for %d s; check that it has a quorum and that its disk responds",
        (int)(for_ms / 1000));
}

/* Writes the marker file on both volumes, once a quorum has responded (E1). An etcd that never had
 * a leader may have to be bootstrapped again, and members of one quorum must record the same
 * generation so that none appears superseded. */
bool member_rule_write_marker(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer_status *us = &member_own_peer(view)->status;
    if (view->me.cluster_id == 0)
        return false;
    if (us->cluster_id != 0 && us->cluster_id != view->me.cluster_id)
        return member_warn(
            decision,
            "the etcd data belongs to cluster %llx but the marker file names cluster %llx; check that this node has the right volumes",
            (unsigned long long)view->me.cluster_id, (unsigned long long)us->cluster_id);
    if (view->me.leader == 0 || !view->list.current)
        return false;
    if (view->markers_complete && us->cluster_id == view->me.cluster_id &&
        us->member_id == view->me.id && us->requested == 0 &&
        us->generation == member_generation(view))
        return false;
    return member_set_decision(decision, MEMBER_WRITE_MARKER, "member %llx of cluster %llx",
                               (unsigned long long)view->me.id,
                               (unsigned long long)view->me.cluster_id);
}

/* Lists the other configured members whose etcd is not known to run, as many as fit. */
static void format_missing_names(const struct member_view *view, char *to, size_t size)
{
    size_t len = 0;
    to[0] = '\0';
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (at == view->self || (peer->answered && peer->status.running))
            continue;
        int more = snprintf(to + len, size - len, "%s%s", len > 0 ? ", " : "", peer->name);
        if ((size_t)more >= size - len)
            return;
        len += (size_t)more;
    }
    if (len == 0)
        (void)snprintf(to, size, "the other members");
}

/* Without a quorum, only report the problem (E4). No member is removed. */
bool member_rule_no_quorum(const struct member_view *view, struct member_decision *decision)
{
    if (view->me.leader != 0)
        return false;
    if (mono_diff(view->now, view->me.leaderless_since) < MEMBER_LOST_MS)
        return member_set_decision(decision, MEMBER_WAIT,
                                   "no raft leader; an election is in progress");
    if (view->n == 1)
        return member_warn(
            decision,
            "no quorum: only this member is configured, but its etcd has had others. Restore the former pgvigil.etcd.members (Helm: singleInstance=false), and start them");
    char names[LIMIT_NAME];
    format_missing_names(view, names, sizeof(names));
    return member_warn(
        decision,
        "no quorum: no response from %s. Start the missing members; run \"pgvigilctl recover-quorum\" only if they are permanently lost",
        names);
}

bool member_rule_wait_as_learner(const struct member_view *view, struct member_decision *decision)
{
    if (!view->me.learner)
        return false;
    return member_set_decision(decision, MEMBER_WAIT, "learner, waiting for promotion to voter");
}

/* Promotes a running learner to voter. etcd refuses that until the learner has caught up. */
bool member_rule_promote(const struct member_view *view, struct member_decision *decision)
{
    if (!member_is_raft_leader(view))
        return false;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (!listed->learner || !member_has_started(listed))
            continue;
        const struct member_peer *peer = member_peer_of_entry(view, listed);
        if (peer == NULL || !peer->answered || !peer->status.running)
            continue;
        decision->target = listed->id;
        return member_set_decision(decision, MEMBER_PROMOTE, "%s is running as a learner",
                                   peer->name);
    }
    return false;
}

/* Has this configured member recently asked to be added to the cluster? */
static bool asks_to_join(const struct member_view *view, size_t at)
{
    const struct member_peer *peer = &view->peers[at];
    return at != view->self && peer->answered && peer->status.wants_to_join && !peer->status.data;
}

/* A learner that could not start is removed, so that it can be added again (E1). It has never
 * voted. */
bool member_rule_remove_failed_learner(const struct member_view *view,
                                       struct member_decision *decision)
{
    if (!member_is_raft_leader(view))
        return false;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        const struct member_listed *entry = member_entry_of_peer(view, peer);
        if (!asks_to_join(view, at) || entry == NULL || member_has_started(entry) ||
            !entry->learner || peer->status.tries < MEMBER_TRIES)
            continue;
        decision->target = entry->id;
        return member_set_decision(decision, MEMBER_REMOVE, "%s could not start as member %llx",
                                   peer->name, (unsigned long long)entry->id);
    }
    return false;
}

static size_t count_learners(const struct member_view *view)
{
    size_t n = 0;
    for (size_t at = 0; at < view->list.n; at++)
        n += view->list.members[at].learner ? 1 : 0;
    return n;
}

/* Is the peer new, or from this etcd cluster? Adding any other would mix two histories. */
static bool peer_belongs_to_cluster(const struct member_view *view, const struct member_peer *peer)
{
    return peer->status.cluster_id == 0 || peer->status.cluster_id == view->me.cluster_id;
}

/* All members but the first join as learners, in the order of the configuration (E1). */
bool member_rule_add_learner(const struct member_view *view, struct member_decision *decision)
{
    if (!member_is_raft_leader(view) || count_learners(view) >= view->max_learners)
        return false;
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (!asks_to_join(view, at) || member_entry_of_peer(view, peer) != NULL ||
            !peer_belongs_to_cluster(view, peer))
            continue;
        decision->peer = at;
        return member_set_decision(decision, MEMBER_ADD, "%s asks to join", peer->name);
    }
    return false;
}

/* --- replacing a member that lost its data (E3) --- */

/* Time since the reporting member's etcd last heard from member `id`; -1 if not reported. */
static int64_t ms_since_contact(const struct member_peer_status *status, uint64_t id)
{
    for (size_t at = 0; at < status->n_contacts; at++) {
        if (status->contacts[at].id == id)
            return status->contacts[at].ago_ms;
    }
    return -1;
}

/* Returns the name of a member that prevents the removal of `old`, with the reason, or NULL. */
static const char *find_removal_blocker(const struct member_view *view,
                                        const struct member_listed *old, const char **ret_why)
{
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (listed == old || !member_has_started(listed))
            continue;
        const struct member_peer *peer = member_peer_of_entry(view, listed);
        if (peer != NULL && asks_to_join(view, (size_t)(peer - view->peers)))
            continue; /* It has lost its data too, so the two would wait for each other. */
        if (peer == NULL || !peer->answered || (!peer->status.voter && !listed->learner)) {
            *ret_why = "is unreachable or not a voter";
            return listed->name;
        }
        int64_t ago_ms = ms_since_contact(&peer->status, old->id);
        if (ago_ms < MEMBER_SILENCE_MS) {
            *ret_why = ago_ms < 0 ? "has not reported its last contact with it"
                                  : "had contact with it in the last 10 s";
            return listed->name;
        }
    }
    return NULL;
}

/* Returns a peer that asks to join although the list has a started member for it, or NULL. */
static const struct member_peer *find_member_that_lost_data(const struct member_view *view,
                                                            const struct member_listed **ret_old)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        const struct member_listed *old = member_entry_of_peer(view, peer);
        if (!asks_to_join(view, at) || old == NULL || !member_has_started(old) ||
            !peer_belongs_to_cluster(view, peer))
            continue;
        *ret_old = old;
        return peer;
    }
    return NULL;
}

/* Removes the old etcd member of a node that has lost its data and asks to join again; absence
 * alone removes none (E3). No member may have heard from it for 10 s, and a quorum must remain. */
bool member_rule_replace_emptied_member(const struct member_view *view,
                                        struct member_decision *decision)
{
    const struct member_listed *old = NULL;
    const struct member_peer *peer =
        member_is_raft_leader(view) ? find_member_that_lost_data(view, &old) : NULL;
    const char *why = NULL;
    if (peer == NULL || old->id == view->me.id || find_removal_blocker(view, old, &why) != NULL)
        return false;
    decision->target = old->id;
    return member_set_decision(
        decision, MEMBER_REMOVE,
        "%s restarted without etcd data and its old member has been unreachable for 10 s",
        peer->name);
}

bool member_rule_replacement_blocked(const struct member_view *view,
                                     struct member_decision *decision)
{
    const struct member_listed *old = NULL;
    const struct member_peer *peer =
        member_is_raft_leader(view) ? find_member_that_lost_data(view, &old) : NULL;
    const char *why = NULL;
    if (peer == NULL || old->id == view->me.id)
        return false;
    const char *blocker = find_removal_blocker(view, old, &why);
    if (blocker == NULL)
        return false;
    return member_set_decision(
        decision, MEMBER_WAIT,
        "%s restarted without etcd data; its old member is not removed yet: %s %s", peer->name,
        blocker, why);
}

/* Updates this member's peer URL in etcd's member list after it changed in the configuration. */
bool member_rule_update_peer_url(const struct member_view *view, struct member_decision *decision)
{
    if (!view->list.current || view->me.learner)
        return false;
    const struct member_listed *entry = member_entry_by_id(view, view->me.id);
    if (entry == NULL || !member_has_started(entry) || entry->learner ||
        strcmp(entry->peer_url, member_own_peer(view)->peer_url) == 0)
        return false;
    return member_set_decision(decision, MEMBER_UPDATE,
                               "the member list has the outdated peer URL %s", entry->peer_url);
}

/* Warns if two quorums are running, for example because the other members were only cut off when an
 * administrator rebuilt the quorum (E4). */
bool member_rule_two_quorums(const struct member_view *view, struct member_decision *decision)
{
    const struct member_peer *other_voter = member_in_other_quorum(view);
    if (other_voter == NULL)
        return false;
    return member_warn(
        decision,
        "two etcd clusters are running: %s votes in a different one than this node. Run \"pgvigilctl recover-quorum --member NAME\" for each member of the cluster to discard",
        other_voter->name);
}

bool member_rule_idle(const struct member_view *view, struct member_decision *decision)
{
    size_t voters = view->list.n - count_learners(view);
    if (!view->list.current)
        return member_set_decision(decision, MEMBER_WAIT,
                                   "waiting for the member list from a quorum");
    return member_set_decision(decision, MEMBER_WAIT, "voter; %zu of %zu members vote%s", voters,
                               view->n, member_is_raft_leader(view) ? ", raft leader" : "");
}
