#include "controller/core/quorum.h"

#include <stdio.h>

struct member_name quorum_member_name(const struct rollout_view *view, const struct pod *pod)
{
    struct member_name name;
    if (pod->component == COMPONENT_WITNESS)
        (void)snprintf(name.text, sizeof(name.text), "%s-witness", view->set);
    else
        (void)snprintf(name.text, sizeof(name.text), "%s", pod->name);
    return name;
}

const struct pod *quorum_witness_pod(const struct pods *pods)
{
    const struct pod *best = NULL;
    for (size_t i = 0; i < pods->n; i++) {
        const struct pod *pod = &pods->pod[i];
        if (pod->component == COMPONENT_WITNESS && !pod->gated &&
            (best == NULL || pod->ready > best->ready ||
             (pod->ready == best->ready && best->deleting)))
            best = pod;
    }
    return best;
}

bool quorum_pod_is_etcd_member(const struct rollout_view *view, const struct pod *pod)
{
    return view->witness_exists && pod->component == COMPONENT_DATA &&
           pod_ordinal(view->set, pod->name) < QUORUM_DATA_VOTERS;
}

bool quorum_is_not_voting(const struct rollout_view *view, const struct pod *pod)
{
    return view->voters.known &&
           !names_has(&view->voters.voting, quorum_member_name(view, pod).text);
}

bool quorum_pod_votes(const struct rollout_view *view, const struct pod *pod)
{
    if (!quorum_pod_is_etcd_member(view, pod) && pod != quorum_witness_pod(view->pods))
        return false;
    /* etcd's last response may be from the predecessor of a pod that has never been ready. */
    return pod->ready || (pod->was_ready && !quorum_is_not_voting(view, pod));
}

bool quorum_survives_without_witness(const struct rollout_view *view)
{
    int voting = 0;
    for (size_t i = 0; i < view->pods->n; i++) {
        const struct pod *pod = &view->pods->pod[i];
        voting += quorum_pod_is_etcd_member(view, pod) && !pod->deleting &&
                  pod->has_running_container && names_has(&view->voters.voting, pod->name);
    }
    return view->voters.known && voting == QUORUM_DATA_VOTERS;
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

static const struct pod *voter_pod(const struct rollout_view *view, int voter)
{
    for (size_t i = 0; voter < QUORUM_DATA_VOTERS && i < view->pods->n; i++)
        if (pod_ordinal(view->set, view->pods->pod[i].name) == voter)
            return &view->pods->pod[i];
    return voter == QUORUM_DATA_VOTERS ? quorum_witness_pod(view->pods) : NULL;
}

void quorum_track(struct rollout_view *view)
{
    for (int voter = 0; voter <= QUORUM_DATA_VOTERS; voter++) {
        const struct pod *pod = voter_pod(view, voter);
        mono_track_since(&view->unconfirmed_since[voter],
                         view->witness_exists && pod != NULL && pod->ready &&
                             (!view->voters.known || quorum_is_not_voting(view, pod)),
                         view->now);
    }
}

bool quorum_doubts_vote(const struct rollout_view *view, const struct pod *pod)
{
    for (int voter = 0; voter <= QUORUM_DATA_VOTERS; voter++)
        if (view->unconfirmed_since[voter].ms != 0 && voter_pod(view, voter) == pod)
            return !mono_true_for(view->unconfirmed_since[voter], view->now, QUORUM_DOUBT_MS);
    return false;
}

bool quorum_doubts_other_vote(const struct rollout_view *view, const struct pod *pod)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (&view->pods->pod[i] != pod && quorum_doubts_vote(view, &view->pods->pod[i]))
            return true;
    return false;
}
