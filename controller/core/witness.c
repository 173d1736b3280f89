#include "controller/core/witness.h"

#include <string.h>

#include "controller/core/quorum.h"
#include "controller/core/stops.h"

static bool data_voters_have_nodes(const struct rollout_view *view)
{
    int placed = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        placed += quorum_pod_is_etcd_member(view, pod) && pod->node[0] != '\0' &&
                  !stops_is_leaving(view, &view->waiting, pod);
    }
    return placed == QUORUM_DATA_VOTERS;
}

/* A witness that has voted is kept even without a quorum: it forms one with the first data voter
 * that returns, which an empty witness cannot. */
static bool has_never_voted(const struct rollout_view *view, const struct pod *witness)
{
    return !witness->was_ready && (witness->node[0] == '\0' || quorum_is_not_voting(view, witness));
}

static bool deployment_is_settled(const struct rollout_view *view)
{
    return view->witness_known && view->witness_exists && !view->witness_replacing;
}

bool witness_may_block_data_pod(const struct rollout_view *view)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (witness == NULL || witness->deleting || witness->node[0] == '\0' ||
        !has_never_voted(view, witness))
        return false;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (quorum_pod_is_etcd_member(view, pod) && pod->pending[0] != '\0')
            return true;
    }
    return false;
}

const struct pod *witness_blocked_pod(const struct rollout_view *view)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (witness == NULL || witness->deleting || has_never_voted(view, witness))
        return NULL;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        /* The scheduler checks volumes and the pod's own rules first. */
        if (quorum_pod_is_etcd_member(view, pod) &&
            strstr(pod->pending, "existing pods anti-affinity") != NULL &&
            view->wall.ms - pod->created_ms >= WITNESS_REPORT_MS)
            return pod;
    }
    return NULL;
}

bool witness_rule_recreate(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision = (struct rollout_decision){ .action = ROLLOUT_CREATE_WITNESS,
                                           .reason = "the former witness has been deleted" };
    return view->witness_known && view->witness_replacing && !view->witness_scaling_down;
}

bool witness_rule_start(const struct rollout_view *view, struct rollout_decision *decision)
{
    *decision =
        (struct rollout_decision){ .action = ROLLOUT_CREATE_WITNESS,
                                   .reason = "it is scaled to 0, but the data pods are not" };
    bool starting = view->witness_node[0] == '\0' || rollout_was_never_ready(view);
    return view->witness_known && view->set_known &&
           mono_true_for(view->witness_stopped_since, view->now, starting ? 0 : WITNESS_STOPPED_MS);
}

bool witness_rule_replace_idle(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    *decision = (struct rollout_decision){ .action = ROLLOUT_REMOVE_WITNESS,
                                           .reason = "the witness is outdated and has no vote" };
    return deployment_is_settled(view) && view->witness_outdated &&
           (witness == NULL || witness->deleting || has_never_voted(view, witness));
}

bool witness_rule_make_room(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct pod *witness = quorum_witness_pod(view->pods);
    if (!deployment_is_settled(view) || witness == NULL || witness->deleting)
        return false;
    if (witness->node[0] == '\0') {
        *decision = (struct rollout_decision){
            .action = ROLLOUT_REMOVE_WITNESS,
            .reason = "the witness has no node and could take that of a data pod",
        };
        return !data_voters_have_nodes(view);
    }
    *decision = (struct rollout_decision){
        .action = ROLLOUT_REMOVE_WITNESS,
        .event = "WitnessBlocking",
        .reason = "a data pod cannot be scheduled, and the witness may be on the node that it "
                  "needs; the witness has no vote and is recreated after that pod has a node",
    };
    return mono_true_for(view->witness_blocking_since, view->now, WITNESS_BLOCKING_MS);
}

bool witness_rule_admit(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct pod *last = NULL;
    int witnesses = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        if (pod->component == COMPONENT_WITNESS && (!pod->deleting || pod->ready)) {
            witnesses++;
            last = pod;
        }
    }
    *decision = (struct rollout_decision){ .action = ROLLOUT_ADMIT_WITNESS,
                                           .pod = last,
                                           .reason = "both voting data pods have nodes" };
    return deployment_is_settled(view) && witnesses == 1 && last->gated &&
           data_voters_have_nodes(view);
}
