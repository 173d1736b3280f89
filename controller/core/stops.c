#include "controller/core/stops.h"

#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/major_upgrade.h"
#include "controller/core/quorum.h"
#include "controller/core/scale_in.h"

/* The order in which terminating members go. A witness can start again on any node. */
enum turn { TURN_WITNESS, TURN_STANDBY, TURN_LEADER, TURN_NO_MEMBER };

static enum turn turn_of(const struct rollout_view *view, const struct pod *pod)
{
    if (pod->component == COMPONENT_DATA)
        return strcmp(view->cluster->leader, pod->name) == 0 ? TURN_LEADER : TURN_STANDBY;
    return pod == quorum_witness_pod(view->pods) ? TURN_WITNESS : TURN_NO_MEMBER;
}

bool stops_is_leaving(const struct rollout_view *view, const struct names *waiting,
                      const struct pod *pod)
{
    return pod->ended || (pod->deleting && !names_has(waiting, quorum_member_name(view, pod).text));
}

/* Returns true if every member is being stopped, which no order can make harmless. */
static bool is_shutdown(const struct rollout_view *view)
{
    for (size_t i = 0; view->replicas > 0 && i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (turn_of(view, pod) != TURN_NO_MEMBER && !pod->deleting && pod->node[0] != '\0')
            return false;
    }
    return true;
}

static bool is_vote_needed(const struct rollout_view *view, const struct names *waiting,
                           const struct pod *pod)
{
    int others = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *other = &view->pods->pod[i];
        others += other != pod && quorum_pod_votes(view, other) &&
                  !quorum_doubts_vote(view, other) && !stops_is_leaving(view, waiting, other);
    }
    return quorum_pod_votes(view, pod) && others < QUORUM_MAJORITY;
}

static bool has_successor(const struct rollout_view *view)
{
    const struct sync_state *sync = &view->cluster->sync;
    if (!sync_mode_is_active(sync))
        return scale_in_has_remaining_standby(view);
    int remaining = 0;
    for (size_t i = 0; i < sync->standbys.n; i++) {
        const struct pod *pod = pods_named(view->pods, sync->standbys.name[i]);
        remaining += pod != NULL && scale_in_is_remaining_standby(view, pod);
    }
    return remaining > sync->quorum;
}

/* Returns true if a standby is catching up or its pod is being recreated. One that has been broken
 * for long is not waited for: the primary's own pod is back sooner. */
static bool expects_successor(const struct rollout_view *view, const struct pod *leader)
{
    int hopeless = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component != COMPONENT_DATA || scale_in_is_surplus(view, pod->name))
            continue;
        bool starting = pod->deleting || view->wall.ms - pod->created_ms < STOPS_STARTING_MS;
        const struct member *member = cluster_member(view->cluster, pod->name);
        bool runs =
            member != NULL && (member->state == MEMBER_RUNNING || member->state == MEMBER_STARTING);
        hopeless += pod == leader || pod->node_unreachable || !(starting || runs);
    }
    return hopeless < view->replicas && !view->cluster->paused;
}

/* Returns the possible successor with the longest replay, or NULL if there is nothing to wait for.
 * A standby leader has no writes to interrupt. */
static const struct member *lagging_successor(const struct rollout_view *view)
{
    const struct cluster_view *cluster = view->cluster;
    const struct member *leader = cluster_member(cluster, cluster->leader);
    if (leader == NULL || leader->role != MEMBER_ROLE_PRIMARY || leader->damaged ||
        leader->stalled || cluster->paused)
        return NULL;
    const struct member *slowest = NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (!scale_in_is_remaining_standby(view, pod) ||
            (sync_mode_is_active(&cluster->sync) && !sync_lists_member(&cluster->sync, pod->name)))
            continue;
        const struct member *member = cluster_member(cluster, pod->name);
        if (slowest == NULL || member->replay_ms > slowest->replay_ms)
            slowest = member;
    }
    return slowest != NULL && slowest->replay_ms > 0 ? slowest : NULL;
}

void stops_track(struct rollout_view *view)
{
    const struct pod *leader = pods_named(view->pods, view->cluster->leader);
    if (leader == NULL || !leader->deleting)
        view->successor_replay = (struct replay_trend){ .lowest_ms = 0 };
    else if (lagging_successor(view) != NULL)
        replay_trend_update(&view->successor_replay, lagging_successor(view), view->now);
}

static const char *leader_wait_reason(const struct rollout_view *view, const struct pod *pod)
{
    bool surplus = scale_in_is_surplus(view, pod->name);
    if (surplus && view->cluster->paused)
        return "the cluster is paused, so no standby would take over";
    if (!has_successor(view))
        return surplus || expects_successor(view, pod) ? "no remaining standby can take over yet"
                                                       : NULL;
    return lagging_successor(view) != NULL &&
                   replay_trend_is_falling(&view->successor_replay, view->now, REPLAY_PATIENCE_MS)
               ? "the next primary is catching up with its replay"
               : NULL;
}

static const char *standby_wait_reason(const struct rollout_view *view, const struct names *waiting,
                                       const struct pod *pod)
{
    const struct sync_state *sync = &view->cluster->sync;
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    bool synchronous = sync_lists_member(sync, pod->name);
    if ((synchronous || !sync_mode_is_active(sync)) &&
        (primary == NULL || stops_is_leaving(view, waiting, primary)))
        return "it may have to take over from the primary";
    if (synchronous && view->replicas > 1 && scale_in_is_surplus(view, pod->name) &&
        !scale_in_has_remaining_standby(view))
        return "no remaining standby can become synchronous yet";
    return NULL;
}

/* Returns why the terminating pod must keep running, or NULL. */
static const char *wait_reason(const struct rollout_view *view, const struct names *waiting,
                               const struct pod *pod)
{
    int64_t reserve_ms = pod->grace_ms / (turn_of(view, pod) == TURN_LEADER ? 2 : 4);
    if (!pod->has_running_container || pod->node_unreachable || is_shutdown(view) ||
        pod->deadline_ms - view->wall.ms <= reserve_ms)
        return NULL;
    /* A leader that is held would stop PostgreSQL for the upgrade instead of handing over. */
    if (turn_of(view, pod) != TURN_LEADER && major_upgrade_is_running(view) &&
        upgrade_is_pending(&view->cluster->upgrade))
        return upgrade_is_restore(&view->cluster->upgrade) ? "a restore is in progress"
                                                           : "a major upgrade is in progress";
    if (mono_true_for(view->no_primary_since, view->now, STOPS_NO_PRIMARY_MS))
        return NULL;
    if (is_vote_needed(view, waiting, pod))
        return "etcd needs its vote until another voter is back";
    if (pod->component != COMPONENT_DATA)
        return NULL;
    return turn_of(view, pod) == TURN_LEADER ? leader_wait_reason(view, pod)
                                             : standby_wait_reason(view, waiting, pod);
}

static void release_or_hold(const struct rollout_view *view, const struct pod *pod,
                            struct stop_plan *plan)
{
    const char *reason = wait_reason(view, &plan->waiting, pod);
    if (reason == NULL) {
        names_remove(&plan->waiting, quorum_member_name(view, pod).text);
        return;
    }
    plan->held = pod;
    plan->reason = reason;
}

struct stop_plan stops_decide(const struct rollout_view *view)
{
    struct stop_plan plan = { .held = NULL };
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (turn_of(view, pod) != TURN_NO_MEMBER && !stops_is_leaving(view, &view->waiting, pod))
            names_add(&plan.waiting, quorum_member_name(view, pod).text);
    }
    for (enum turn turn = TURN_WITNESS; turn < TURN_NO_MEMBER; turn++) {
        for (size_t i = 0; i < view->pods->n; i++) {
            const struct pod *pod = &view->pods->pod[i];
            if (turn_of(view, pod) == turn && pod->deleting &&
                !stops_is_leaving(view, &plan.waiting, pod))
                release_or_hold(view, pod, &plan);
        }
    }
    return plan;
}
