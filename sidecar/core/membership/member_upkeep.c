/* Raft leader placement and maintenance (E5), mostly by the sidecar on the raft leader's node. */
#include <stdio.h>

#include "sidecar/core/membership/member_rules.h"

enum { ROUTINE_DEFRAG_BYTES = 64 << 20 };

/* Another member that is known to be a working voter, and so can become the raft leader. */
static bool is_healthy_voter(const struct member_view *view, const struct member_listed *listed)
{
    const struct member_peer *peer = member_peer_of_entry(view, listed);
    return !listed->learner && member_has_started(listed) && listed->id != view->me.id &&
           peer != NULL && peer->answered && peer->status.voter;
}

enum member_vote_need member_vote_need(const struct member_view *view)
{
    size_t voters = 0, fit = 0;
    for (size_t at = 0; at < view->list.n; at++) {
        voters += !view->list.members[at].learner;
        fit += is_healthy_voter(view, &view->list.members[at]);
    }
    size_t majority = voters / 2 + 1;
    if (!view->list.current)
        return MEMBER_VOTE_IDLE;
    if (fit >= majority)
        return MEMBER_VOTE_SPARE;
    return member_own_peer(view)->status.voter && fit + 1 >= majority ? MEMBER_VOTE_NEEDED
                                                                      : MEMBER_VOTE_IDLE;
}

/* Returns a healthy voter to become raft leader, preferably the witness, or NULL. One whose disk
 * was slow lately comes last, and only if ours was too. */
static const struct member_listed *choose_raft_successor(const struct member_view *view)
{
    const struct member_listed *best = NULL, *slow = NULL;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (!is_healthy_voter(view, listed))
            continue;
        const struct member_peer *peer = member_peer_of_entry(view, listed);
        if (peer->flushes.was_slow) {
            if (!peer->flushes.slow && (slow == NULL || peer->status.witness))
                slow = listed;
            continue;
        }
        if (peer->status.witness)
            return listed;
        if (best == NULL)
            best = listed;
    }
    return best == NULL && member_own_peer(view)->flushes.was_slow ? slow : best;
}

/* Is a witness about to become a voter? Waiting for it avoids moving raft leadership twice. */
static bool witness_is_joining(const struct member_view *view)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_peer *peer = &view->peers[at];
        if (peer->answered && peer->status.witness && peer->status.running && !peer->status.voter)
            return true;
    }
    return false;
}

/* Moves raft leadership off the primary's node, so that one failure cannot take down both. */
bool member_rule_move_raft_leader(const struct member_view *view, struct member_decision *decision)
{
    if (!view->we_lead_postgres || !view->may_move || !member_is_raft_leader(view) ||
        witness_is_joining(view) || member_tls_is_switching(view))
        return false;
    const struct member_listed *to = choose_raft_successor(view);
    if (to == NULL)
        return false;
    decision->target = to->id;
    return member_set_decision(decision, MEMBER_MOVE,
                               "the raft leader is on the primary's node; moving it to %s",
                               to->name);
}

/* A transfer voids the renewals under way, so it is not worth a disk that is nearly as slow. The
 * figures are lower bounds that double from step to step. */
static bool is_twice_as_fast_as_raft_leader(const struct member_view *view,
                                            const struct member_peer *peer)
{
    for (size_t at = 0; at < view->n; at++) {
        const struct member_flushes *other = &view->peers[at].flushes;
        if (other->current && other->leads && other->worst_ms < 4 * peer->flushes.worst_ms)
            return false;
    }
    return true;
}

/* Ranks a voter as the successor of a slow raft leader; 0: it is not known to be faster. */
static int rank_as_fast_successor(const struct member_view *view, const struct member_peer *peer)
{
    if (!peer->answered || !peer->status.voter || !peer->flushes.current || peer->flushes.slow ||
        !is_twice_as_fast_as_raft_leader(view, peer))
        return 0;
    if (peer->flushes.was_slow)
        return 1;
    if (peer == member_own_peer(view))
        return 2;
    return peer->status.witness ? 4 : 3;
}

/* Every lease renewal waits for the raft leader's disk, and one that is slow can still send enough
 * heartbeats to prevent an election. The holder of the leader key acts, because it notices first.
 * It cannot wait for a current member list, which that raft leader would have to confirm. */
bool member_rule_move_off_slow_disk(const struct member_view *view,
                                    struct member_decision *decision)
{
    const struct member_listed *from = NULL, *to = NULL;
    int best = 0, leaders = 0;
    if (!view->holds_leader_key || !view->may_move_off_slow)
        return false;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        const struct member_peer *peer = member_peer_of_entry(view, listed);
        if (peer == NULL || listed->learner)
            continue;
        if (peer->flushes.current && peer->flushes.leads) {
            leaders++;
            from = peer->flushes.slow ? listed : NULL;
        } else if (rank_as_fast_successor(view, peer) > best) {
            best = rank_as_fast_successor(view, peer);
            to = listed;
        }
    }
    if (leaders != 1 || from == NULL || to == NULL)
        return false;
    decision->from = from->id;
    decision->target = to->id;
    return member_set_decision(decision, MEMBER_MOVE,
                               "the raft leader %s has a slow disk; moving leadership to %s",
                               from->name, to->name);
}

/* Moves raft leadership if etcd keeps refusing to add a member. etcd adds a member only if the raft
 * leader counts a quorum of voters as connected (E1). One failed dial, such as to an outdated
 * address, marks a voter inactive until it next connects, even while raft messages flow. Each
 * member keeps its own record, so another raft leader can add the member. */
bool member_rule_move_leader_if_add_refused(const struct member_view *view,
                                            struct member_decision *decision)
{
    struct member_decision add = { .action = MEMBER_WAIT };
    if (view->unhealthy_refusals < MEMBER_REFUSALS_MAX || !view->may_move ||
        !member_rule_add_learner(view, &add))
        return false;
    const struct member_listed *to = choose_raft_successor(view);
    if (to == NULL)
        return false;
    decision->target = to->id;
    return member_set_decision(decision, MEMBER_MOVE,
                               "etcd keeps refusing to add %s; moving the raft leader to %s",
                               view->peers[add.peer].name, to->name);
}

/* All configured members are listed as voters, and have responded on their own endpoints. */
static bool all_healthy(const struct member_view *view)
{
    if (view->list.n < view->n)
        return false;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (listed->learner || !listed->healthy)
            return false;
    }
    return true;
}

/*
 * Would a defragmentation free much space? Under NOSPACE a smaller gain is worthwhile, and etcd's
 * figures are unreliable: it counts the space that a compaction freed only at its next write, and
 * the alarm forbids writes.
 */
static bool needs_defrag(const struct member_view *view, const struct member_listed *listed)
{
    int64_t idle_bytes = listed->db_bytes - listed->db_used_bytes;
    if (view->me.no_space)
        return listed->db_bytes > view->quota_bytes / 2 &&
               (idle_bytes > listed->db_bytes / 8 || listed->may_defrag);
    return listed->db_bytes > ROUTINE_DEFRAG_BYTES && idle_bytes > listed->db_bytes / 2;
}

/*
 * Defragments one member at a time, and only while all are healthy. The raft leader is never
 * defragmented: when only it is left, leadership is moved first.
 */
static bool decide_defrag(const struct member_view *view, struct member_decision *decision)
{
    if (!all_healthy(view))
        return false;
    for (size_t at = 0; at < view->list.n; at++) {
        const struct member_listed *listed = &view->list.members[at];
        if (listed->id == view->me.id || !needs_defrag(view, listed))
            continue;
        decision->target = listed->id;
        return member_set_decision(decision, MEMBER_DEFRAG, "%s uses %lld of %lld kB", listed->name,
                                   (long long)(listed->db_used_bytes / 1024),
                                   (long long)(listed->db_bytes / 1024));
    }
    const struct member_listed *us = member_entry_by_id(view, view->me.id);
    const struct member_listed *to = choose_raft_successor(view);
    if (us == NULL || to == NULL || !needs_defrag(view, us) || !view->may_move)
        return false;
    decision->target = to->id;
    return member_set_decision(decision, MEMBER_MOVE,
                               "the raft leader needs defragmentation; moving leadership to %s",
                               to->name);
}

bool member_rule_defrag(const struct member_view *view, struct member_decision *decision)
{
    return member_is_raft_leader(view) && view->may_defrag && !view->me.no_space &&
           decide_defrag(view, decision);
}

/* NOSPACE is repaired by compacting, then defragmenting, then disarming the alarm. */
bool member_rule_compact(const struct member_view *view, struct member_decision *decision)
{
    if (!view->me.no_space || !member_is_raft_leader(view) || !view->may_compact)
        return false;
    return member_set_decision(decision, MEMBER_COMPACT, "database space exceeded");
}

bool member_rule_nospace_defrag(const struct member_view *view, struct member_decision *decision)
{
    return view->me.no_space && member_is_raft_leader(view) && decide_defrag(view, decision);
}

bool member_rule_disarm_nospace_alarm(const struct member_view *view,
                                      struct member_decision *decision)
{
    if (!view->me.no_space || !member_is_raft_leader(view) || !all_healthy(view))
        return false;
    for (size_t at = 0; at < view->list.n; at++) {
        if (view->list.members[at].db_bytes > view->quota_bytes / 10 * 8)
            return false;
    }
    return member_set_decision(decision, MEMBER_DISARM, "all members are below the space quota");
}

bool member_rule_no_space(const struct member_view *view, struct member_decision *decision)
{
    if (!view->me.no_space)
        return false;
    return member_warn(
        decision,
        "failover impossible: etcd's database space is exceeded (quota %lld MB), so the leader key cannot be written. Compaction is automatic; if this persists, delete unneeded keys",
        (long long)(view->quota_bytes >> 20));
}
