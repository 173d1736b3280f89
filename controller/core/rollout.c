#include "controller/core/rollout.h"

#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/quorum.h"
#include "controller/core/scale_in.h"

bool rollout_is_outdated(const struct rollout_view *view, const struct pod *pod)
{
    return pod->component == COMPONENT_DATA && !pod->deleting && !pod->ended &&
           strcmp(pod->revision, view->revision) != 0;
}

bool rollout_is_single_instance(const struct rollout_view *view)
{
    return view->chart_replicas == 1;
}

const struct pod *rollout_pod_at(const struct rollout_view *view, int ordinal)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (view->pods->pod[i].component == COMPONENT_DATA &&
            pod_ordinal(view->set, view->pods->pod[i].name) == ordinal)
            return &view->pods->pod[i];
    return NULL;
}

static bool is_leader(const struct rollout_view *view, const struct pod *pod)
{
    return strcmp(view->cluster->leader, pod->name) == 0;
}

static bool is_broken_pod(const struct rollout_view *view, const struct pod *pod)
{
    return rollout_is_outdated(view, pod) && !pod->ready && !is_leader(view, pod);
}

bool rollout_is_healthy(const struct rollout_view *view)
{
    int data = 0, witnesses = 0, broken = 0, broken_voters = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        bool available = pod->ready && !pod->deleting && !pod->ended;
        if (pod->component == COMPONENT_WITNESS)
            witnesses += available;
        if (pod->component != COMPONENT_DATA || scale_in_is_surplus(view, pod->name))
            continue;
        data += available;
        broken += is_broken_pod(view, pod);
        broken_voters += is_broken_pod(view, pod) && quorum_pod_is_etcd_member(view, pod);
    }
    return data + broken >= view->replicas &&
           (broken_voters < QUORUM_DATA_VOTERS || quorum_survives_without_witness(view)) &&
           !rollout_has_terminating_data_pod(view) && (witnesses > 0 || !view->witness_exists);
}

bool rollout_was_never_ready(const struct rollout_view *view)
{
    bool any = false;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component != COMPONENT_DATA)
            continue;
        if (pod->was_ready || pod->label[0] != '\0' || pod->maybe_primary || pod->deleting)
            return false;
        any = true;
    }
    return any && view->cluster->leader[0] == '\0' && !view->cluster->paused;
}

const struct pod *rollout_next_pod_to_recreate(const struct rollout_view *view)
{
    const struct pod *first = NULL;
    if (!view->set_known ||
        !mono_true_for(view->never_ready_since, view->now, ROLLOUT_NEVER_READY_MS))
        return NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (rollout_is_outdated(view, pod) && (first == NULL || strcmp(pod->name, first->name) < 0))
            first = pod;
    }
    return first;
}

/* Returns false if synchronous mode is on and /sync names too few standbys: it must name
 * synchronous_node_count of them, or all eligible ones. */
static bool has_enough_sync_standbys(const struct rollout_view *view)
{
    const struct cluster_view *cluster = view->cluster;
    size_t n = cluster->sync.standbys.n;
    if (!sync_mode_is_active(&cluster->sync) || view->replicas < 2)
        return true;
    size_t eligible = 0;
    for (size_t i = 0; i < cluster->n_members; i++)
        eligible += cluster->members[i].streaming && !cluster->members[i].tags.nosync;
    return n > 0 && (n >= eligible || (int64_t)n >= cluster->sync_count);
}

static const struct pod *first_broken_pod(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (is_broken_pod(view, &view->pods->pod[i]))
            return &view->pods->pod[i];
    return NULL;
}

/* Returns the next standby to delete: a broken one first, then the one with the highest name. */
static const struct pod *next_standby_to_delete(const struct rollout_view *view)
{
    const struct pod *best = first_broken_pod(view);
    if (best != NULL)
        return best;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (rollout_is_outdated(view, pod) && !is_leader(view, pod) &&
            (best == NULL || strcmp(pod->name, best->name) > 0))
            best = pod;
    }
    return best;
}

/* Higher is better. */
static int successor_rank(const struct member *member)
{
    if (member->damaged)
        return 1;
    if (member->lacks_slot[0] != '\0')
        return 2;
    if (member->log_blocked)
        return 3;
    return member->warming ? 4 : 5;
}

static bool is_better_successor(const struct member *a, const struct member *b)
{
    return successor_rank(a) != successor_rank(b) ? successor_rank(a) > successor_rank(b)
                                                  : replay_ends_sooner(a, b);
}

const struct pod *rollout_switchover_target(const struct rollout_view *view, bool avoid_cordoned)
{
    const struct sync_state *sync = &view->cluster->sync;
    const struct pod *best = NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        const struct member *member = cluster_member(view->cluster, pod->name);
        if (pod->component != COMPONENT_DATA || !pod->ready || pod->deleting ||
            is_leader(view, pod) || rollout_is_outdated(view, pod) ||
            scale_in_is_surplus(view, pod->name) || member == NULL || !member->streaming ||
            member->tags.nofailover)
            continue;
        if ((avoid_cordoned && pod->cordoned) || (mono_before(view->now, view->deleted_until) &&
                                                  strcmp(pod->uid, view->deleted_uid) == 0))
            continue;
        if (sync_mode_is_active(sync) && !names_has(&sync->standbys, pod->name))
            continue;
        if (best == NULL || is_better_successor(member, cluster_member(view->cluster, best->name)))
            best = pod;
    }
    return best;
}

static bool any_pod_outdated(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (rollout_is_outdated(view, &view->pods->pod[i]))
            return true;
    return false;
}

static bool is_witness_terminating(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component == COMPONENT_WITNESS && pod->deleting && pod->has_running_container)
            return true;
    }
    return false;
}

/* Returns true if the terminating witness cannot exit until this pod votes in etcd. The witness
 * learns of a vote from the pod's sidecar, so it also waits for a voter whose sidecar is down. */
static bool witness_waits_for(const struct rollout_view *view, const struct pod *pod)
{
    bool sidecar_down = cluster_member(view->cluster, pod->name) == NULL &&
                        labels_primary(view->cluster, view->pods) != NULL;
    return quorum_pod_is_etcd_member(view, pod) && is_witness_terminating(view) &&
           (quorum_is_not_voting(view, pod) || sidecar_down) &&
           quorum_survives_without_pod(view, pod);
}

bool rollout_witness_is_waiting(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (is_broken_pod(view, &view->pods->pod[i]) &&
            witness_waits_for(view, &view->pods->pod[i]))
            return true;
    return false;
}

/* Returns a broken pod whose deletion costs neither a needed etcd vote nor a running standby. */
static const struct pod *first_broken_non_voter(const struct rollout_view *view)
{
    bool witness_waits = mono_true_for(view->witness_waiting_since, view->now, ROLLOUT_HEALTHY_MS);
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        bool idle = !pod->has_running_container &&
                    (!quorum_pod_is_etcd_member(view, pod) || quorum_is_not_voting(view, pod));
        if (is_broken_pod(view, pod) && (idle || (witness_waits && witness_waits_for(view, pod))))
            return pod;
    }
    return NULL;
}

static const char pause_unknown[] =
    "pause in /config cannot be read; correct it with pgvigilctl edit-config";

bool rollout_has_terminating_data_pod(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component == COMPONENT_DATA && pod->deleting && pod->overdue_ms == 0)
            return true;
    }
    return false;
}

static struct rollout_decision decide_wait(const char *reason)
{
    return (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = reason };
}

/* True if one of `members` has an up-to-date pod. Replacing an outdated one may be the fix. */
static bool any_up_to_date_in(const struct rollout_view *view, const struct names *members)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (names_has(members, pod->name) && !rollout_is_outdated(view, pod))
            return true;
    }
    return false;
}

/* Returns why the rollout must not proceed to another working member, or NULL if it may. */
static const char *member_alarm_wait_reason(const struct rollout_view *view)
{
    if (any_up_to_date_in(view, &view->failed))
        return "a member reports start-failed, config-rejected or version-mismatch; see pgvigilctl list, then correct the values or roll back";
    return any_up_to_date_in(view, &view->unchecked)
               ? "waiting for each member to report its alarms"
               : NULL;
}

/* Returns why no pod may be replaced now, or NULL. */
static const char *replacement_wait_reason(const struct rollout_view *view)
{
    if (view->cluster->paused)
        return view->cluster->pause_unknown ? pause_unknown : "the cluster is paused";
    if (view->witness_replacing)
        return "the witness is being replaced";
    if (labels_primary(view->cluster, view->pods) == NULL)
        return "there is no primary";
    if (first_broken_pod(view) == NULL && member_alarm_wait_reason(view) != NULL)
        return member_alarm_wait_reason(view);
    if (!rollout_is_healthy(view))
        return "not every pod is ready";
    if (!mono_true_for(view->healthy_since, view->now, ROLLOUT_HEALTHY_MS))
        return "waiting until all pods have been ready for 10 s";
    /* Deleting an outdated standby that is not ready does not reduce redundancy. */
    return has_enough_sync_standbys(view) || first_broken_pod(view) != NULL
               ? NULL
               : "too few standbys are synchronous";
}

/* ---- pending restarts ------------------------------------------------------------------------ */

/* Returns the next member to restart, or NULL: standbys from the highest name, then the primary. */
static const struct pod *next_pod_to_restart(const struct rollout_view *view)
{
    const struct pod *best = NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component != COMPONENT_DATA || !names_has(&view->pending_restarts, pod->name))
            continue;
        if (best == NULL || is_leader(view, best) ||
            (!is_leader(view, pod) && strcmp(pod->name, best->name) > 0))
            best = pod;
    }
    return best;
}

static bool all_standbys_streaming(const struct rollout_view *view)
{
    int streaming = 0;
    for (size_t i = 0; i < view->cluster->n_members; i++)
        streaming += view->cluster->members[i].streaming &&
                     view->cluster->members[i].role != MEMBER_ROLE_STANDBY_LEADER;
    return streaming + 1 >= view->replicas;
}

/* A standby can be ready before it has every commit. */
static bool awaits_sync_standby(const struct cluster_view *cluster)
{
    bool any = false;
    for (size_t i = 0; i < cluster->n_members; i++)
        any |= !text_equal(cluster->members[i].name, cluster->leader) &&
               !cluster->members[i].tags.nosync;
    return any && sync_mode_is_active(&cluster->sync) && cluster->sync.standbys.n == 0 &&
           !cluster->paused;
}

static struct rollout_decision decide_restart(const struct rollout_view *view)
{
    const struct pod *pod = next_pod_to_restart(view);
    if (scale_in_is_delayed(view))
        return decide_wait("the scale-in needs a remaining standby that streams, and no pause");
    if (scale_in_removes_needed_member(view))
        return decide_wait("a removed member is still the primary or synchronous; keep its claims");
    if (rollout_has_terminating_data_pod(view) || view->witness_replacing)
        return decide_wait("not every pod is ready");
    if (member_alarm_wait_reason(view) != NULL)
        return decide_wait(member_alarm_wait_reason(view));
    if (pod == NULL && !rollout_is_healthy(view))
        return decide_wait("not every pod is ready");
    if (pod == NULL && awaits_sync_standby(view->cluster))
        return decide_wait("no standby is synchronous yet");
    if (pod == NULL)
        return (struct rollout_decision){ .action = ROLLOUT_DONE,
                                          .reason = "all pods are up to date" };
    if (view->cluster->paused)
        return decide_wait(view->cluster->pause_unknown
                               ? pause_unknown
                               : "a restart is pending, but the cluster is paused");
    if (labels_primary(view->cluster, view->pods) == NULL)
        return decide_wait("there is no primary");
    if (!all_standbys_streaming(view) || !has_enough_sync_standbys(view))
        return decide_wait("a restart is pending, but not every standby is streaming");
    if (strcmp(view->restarted, pod->name) == 0 &&
        mono_diff(view->now, view->restarted_at) < ROLLOUT_RESTART_AGAIN_MS)
        return decide_wait("a member is being restarted");
    return (struct rollout_decision){ .action = ROLLOUT_RESTART,
                                      .pod = pod,
                                      .reason = "a restart is pending" };
}

/* Returns true if a data pod without a vote has no node, and the others are ready. */
static bool only_lacks_a_node(const struct rollout_view *view)
{
    bool any = false;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component != COMPONENT_DATA || (pod->ready && !pod->deleting))
            continue;
        if (pod->pending[0] == '\0' || quorum_pod_is_etcd_member(view, pod))
            return false;
        any = true;
    }
    return any;
}

/* Returns why the outdated witness must stay, or NULL. The new template may be what a witness that
 * is not ready needs, or may free the node for a data pod, so those do not wait for a healthy
 * cluster. */
static const char *witness_wait_reason(const struct rollout_view *view)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (!quorum_survives_without_witness(view))
        return "the witness is outdated, but etcd needs its vote until both voting data pods are up";
    if ((witness != NULL && !quorum_pod_votes(view, witness)) ||
        (only_lacks_a_node(view) && !view->cluster->paused))
        return NULL;
    return first_broken_pod(view) != NULL ? "not every pod is ready"
                                          : replacement_wait_reason(view);
}

bool rollout_has_lone_member(const struct rollout_view *view)
{
    int members = 0;
    for (size_t i = 0; i < view->pods->n; i++)
        members += view->pods->pod[i].component == COMPONENT_DATA ||
                   view->pods->pod[i].component == COMPONENT_WITNESS;
    return rollout_is_single_instance(view) && members == 1 &&
           view->replicas + view->retained == 1 && !view->witness_exists &&
           view->cluster->n_members <= 1 && view->removal.registered.n <= 1;
}

static struct rollout_decision decide_for_outdated_primary(const struct rollout_view *view)
{
    const struct pod *successor = rollout_switchover_target(view, false);
    const struct pod *primary = labels_primary(view->cluster, view->pods);
    if (successor != NULL)
        return (struct rollout_decision){ .action = ROLLOUT_SWITCHOVER,
                                          .pod = successor,
                                          .reason = "the primary's pod is outdated" };
    if (!rollout_has_lone_member(view))
        return decide_wait("no standby can take over");
    if (primary->cordoned)
        return decide_wait("the single instance's node is cordoned");
    return (struct rollout_decision){ .action = ROLLOUT_DELETE,
                                      .pod = primary,
                                      .reason = "the single instance is outdated" };
}

struct rollout_decision rollout_decide(const struct rollout_view *view)
{
    if (!view->cluster->known || !view->set_known)
        return decide_wait("etcd or the StatefulSet has not been read yet");
    if (!view->witness_known)
        return decide_wait("the witness Deployment has not been read yet");
    if (view->witness_outdated && witness_wait_reason(view) == NULL)
        return (struct rollout_decision){ .action = ROLLOUT_REMOVE_WITNESS,
                                          .reason = "the witness is outdated" };
    if (view->witness_outdated && first_broken_pod(view) == NULL)
        return decide_wait(witness_wait_reason(view));
    if (!any_pod_outdated(view))
        return view->settings_current
                   ? decide_restart(view)
                   : decide_wait("the chart's settings have not been applied yet");
    const struct pod *pod = first_broken_non_voter(view);
    if (pod != NULL && !view->cluster->paused)
        return (struct rollout_decision){ .action = ROLLOUT_DELETE,
                                          .pod = pod,
                                          .reason =
                                              "it is outdated and its etcd member is not voting" };
    /* A single instance can lead beside a container that does not start. */
    pod = labels_primary(view->cluster, view->pods);
    if (pod != NULL && !pod->ready && !view->cluster->paused && rollout_has_lone_member(view))
        return decide_for_outdated_primary(view);
    const char *why = replacement_wait_reason(view);
    if (why != NULL)
        return decide_wait(why);
    pod = next_standby_to_delete(view);
    if (pod != NULL && quorum_doubts_other_vote(view, pod))
        return decide_wait("etcd has not confirmed that the other members vote");
    if (pod != NULL && pod->cordoned && !is_broken_pod(view, pod))
        return decide_wait("the next standby's node is cordoned");
    if (pod != NULL)
        return (struct rollout_decision){ .action = ROLLOUT_DELETE,
                                          .pod = pod,
                                          .reason = "it is outdated" };
    return decide_for_outdated_primary(view);
}
