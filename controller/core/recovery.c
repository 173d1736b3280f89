#include "controller/core/recovery.h"

#include <string.h>

#include "base/text.h"
#include "controller/core/labels.h"
#include "controller/core/quorum.h"

const struct member *recovery_member_for_config_patch(const struct cluster_view *cluster,
                                                      unsigned failures)
{
    if (cluster->n_members == 0)
        return NULL;
    const struct member *leader = cluster_member(cluster, cluster->leader);
    size_t first = leader != NULL ? (size_t)(leader - cluster->members) : 0;
    return &cluster->members[(first + failures) % cluster->n_members];
}

struct data_pods {
    int ready, ever_ready, labelled;
    int unproven; /* up-to-date pods in which PostgreSQL has not been seen running */
};

static bool member_is_in_state(const struct rollout_view *view, const char *name,
                               enum member_state state)
{
    const struct member *member = cluster_member(view->cluster, name);
    return view->cluster->known && member != NULL && member->state == state;
}

static bool has_been_voter(const struct pod *pod)
{
    return pod != NULL && pod->was_ready && pod->has_running_container && !pod->node_unreachable;
}

/* No voter becomes ready without a quorum, which may need the replacement of a second one. With a lost
 * witness, its return may be all that is needed. */
static bool only_lacks_quorum(const struct rollout_view *view, const struct pod *pod)
{
    return !view->cluster->known && view->witness_outdated &&
           has_been_voter(quorum_witness_pod(view->pods)) && quorum_pod_is_etcd_member(view, pod) &&
           pod->has_running_container && pod->fault.container[0] == '\0';
}

static struct data_pods count_data_pods(const struct rollout_view *view)
{
    struct data_pods count = { 0 };
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component != COMPONENT_DATA)
            continue;
        count.ready += pod->ready;
        count.ever_ready += pod->was_ready;
        count.labelled += pod->label[0] != '\0';
        count.unproven += strcmp(pod->revision, view->revision) == 0 && !pod->was_ready &&
                          !member_is_in_state(view, pod->name, MEMBER_RUNNING) &&
                          !only_lacks_quorum(view, pod);
    }
    return count;
}

/* Returns true if the cluster's first bootstrap is incomplete. /config is also absent after etcd
 * was rebuilt, but then more than one data pod has been ready before. */
static bool is_bootstrapping(const struct rollout_view *view)
{
    return view->cluster->known && !view->cluster->configured &&
           count_data_pods(view).ever_ready <= 1;
}

bool recovery_is_stuck(const struct rollout_view *view)
{
    if (!view->cluster->known)
        return count_data_pods(view).ready == 0;
    if (view->cluster->paused)
        return false;
    return is_bootstrapping(view) || labels_primary(view->cluster, view->pods) == NULL;
}

/* Can this outdated pod be why managed etcd has no quorum? If it has voted, and the other two voters
 * have the newest revision, they would form a quorum without it. */
static bool may_have_broken_etcd(const struct rollout_view *view, const struct pod *pod)
{
    int current = !view->witness_outdated && has_been_voter(quorum_witness_pod(view->pods));
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *other = &view->pods->pod[i];
        current += quorum_pod_is_etcd_member(view, other) && has_been_voter(other) &&
                   strcmp(other->revision, view->revision) == 0;
    }
    return quorum_pod_is_etcd_member(view, pod) && (!pod->was_ready || current < 2);
}

/* Returns true if replacing this running pod could harm a primary for nothing. One in failsafe mode is
 * not ready, and needs every member to keep responding. One in crash recovery would have to start over.
 * A single instance stops for every rollout, and may need this one to repair its etcd. */
static bool may_disturb_primary(const struct rollout_view *view, const struct pod *pod)
{
    const struct cluster_view *cluster = view->cluster;
    if (!cluster->known)
        return !cluster->failsafe_off && count_data_pods(view).labelled > 0 &&
               !rollout_has_lone_member(view) && !may_have_broken_etcd(view, pod);
    return member_is_in_state(view, cluster->leader, MEMBER_STARTING) &&
           !names_has(&view->failed, cluster->leader);
}

static bool needs_replacement(const struct rollout_view *view, const struct pod *pod)
{
    if (pod->component != COMPONENT_DATA || pod->deleting || pod->node_unreachable)
        return false;
    /* Only etcd can end a pause, and a pod that has never run may be what etcd lacks. */
    if (view->cluster->paused && (pod->has_running_container || pod->was_ready))
        return false;
    /* Until /config exists, a member uses the settings that it read when it started. */
    if (is_bootstrapping(view))
        return rollout_is_outdated(view, pod) || pod->created_ms < view->settings_modified.ms;
    if (!rollout_is_outdated(view, pod))
        return false;
    if (!quorum_allows_pod_deletion(view, pod) &&
        !mono_true_for(view->stuck_since, view->now, RECOVERY_QUORUM_WAIT_MS))
        return false;
    if (!pod->has_running_container)
        return true;
    if (may_disturb_primary(view, pod))
        return false;
    /* Keep a pod that has been ready while the new revision has a pod that has never worked. */
    return !pod->was_ready || (!pod->cordoned && count_data_pods(view).unproven == 0);
}

/* Pods that were never ready go first, and one that may be the primary goes last. */
static int worth(const struct rollout_view *view, const struct pod *pod)
{
    return 2 * text_equal(pod->label, view->primary_label) + pod->was_ready;
}

const struct pod *recovery_next_pod_to_replace(const struct rollout_view *view)
{
    const struct pod *best = NULL;
    if (!view->set_known || !mono_true_for(view->stuck_since, view->now, RECOVERY_WAIT_MS))
        return NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (needs_replacement(view, pod) && (best == NULL || worth(view, pod) < worth(view, best)))
            best = pod;
    }
    return best;
}
