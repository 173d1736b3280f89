#include "controller/core/quorum.h"

#include <stdio.h>

bool quorum_pod_is_etcd_member(const struct rollout_view *view, const struct pod *pod)
{
    return view->witness_exists && pod->component == COMPONENT_DATA &&
           pod_ordinal(view->set, pod->name) < 2;
}

bool quorum_is_not_voting(const struct rollout_view *view, const struct pod *pod)
{
    return view->voters.known && !names_has(&view->voters.voting, pod->name);
}

static bool is_seen_voting(const struct rollout_view *view, const char *suffix)
{
    char name[LIMIT_KUBE_NAME];
    (void)snprintf(name, sizeof(name), "%s-%s", view->set, suffix);
    return view->voters.known && names_has(&view->voters.voting, name);
}

/* Returns true for a pod in its deletion grace period. After that, its node is presumed lost. */
static bool is_terminating(const struct pod *pod)
{
    return pod->deleting && !pod->ended && pod->overdue_ms == 0;
}

static bool is_other_data_voter_terminating(const struct rollout_view *view, const struct pod *pod)
{
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *other = &view->pods->pod[i];
        if (other != pod && quorum_pod_is_etcd_member(view, other) && is_terminating(other))
            return true;
    }
    return false;
}

static bool is_witness_terminating(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (view->pods->pod[i].component == COMPONENT_WITNESS &&
            is_terminating(&view->pods->pod[i]))
            return true;
    return false;
}

bool quorum_survives_without_pod(const struct rollout_view *view, const struct pod *pod)
{
    const char *other = pod_ordinal(view->set, pod->name) == 0 ? "1" : "0";
    return is_seen_voting(view, other) && is_seen_voting(view, "witness") &&
           !is_other_data_voter_terminating(view, pod);
}

bool quorum_allows_pod_deletion(const struct rollout_view *view, const struct pod *pod)
{
    if (!quorum_pod_is_etcd_member(view, pod))
        return true;
    if (!pod->has_running_container && quorum_is_not_voting(view, pod))
        return true;
    /* A terminating witness stays only while its vote is needed, so it is about to leave. */
    if (quorum_survives_without_pod(view, pod))
        return !is_witness_terminating(view) || quorum_is_not_voting(view, pod);
    bool no_quorum = view->voters.known && view->voters.voting.n == 0 && !view->cluster->known;
    return no_quorum && !is_witness_terminating(view) &&
           !is_other_data_voter_terminating(view, pod);
}
