#include "controller/core/replacement.h"

#include <string.h>

#include "controller/core/quorum.h"
#include "controller/core/replacement_evidence.h"

static const char in_progress[] = "a member is being replaced";

static bool is_known(const struct rollout_view *view)
{
    return view->storage != NULL && view->storage->known && view->set_known && view->witness_known;
}

static const struct claim *data_claim(const struct rollout_view *view, int ordinal)
{
    return &view->storage->members[ordinal].claims[CLAIM_DATA];
}

static const struct pod *held_pod(const struct rollout_view *view)
{
    for (size_t i = 0; view->storage != NULL && i < view->pods->n; i++)
        if (view->pods->pod[i].replacing &&
            replacement_storage_of(view, &view->pods->pod[i]) != NULL)
            return &view->pods->pod[i];
    return NULL;
}

static bool is_leader(const struct rollout_view *view, int ordinal)
{
    return pod_ordinal(view->set, view->cluster->leader) == ordinal;
}

static bool is_ready(const struct rollout_view *view, int ordinal)
{
    const struct pod *pod = rollout_pod_at(view, ordinal);
    return pod != NULL && pod->ready && !pod->deleting;
}

static int turn_of(const struct rollout_view *view, int ordinal)
{
    return is_leader(view, ordinal) ? 2 : is_ready(view, ordinal);
}

/* These two return an ordinal, or -1. */
static int next_request(const struct rollout_view *view)
{
    int next = -1;
    for (int i = 0; i < LIMIT_MEMBERS; i++)
        if (data_claim(view, i)->replace && (next < 0 || turn_of(view, i) <= turn_of(view, next)))
            next = i;
    return next;
}

static int cloning_member(const struct rollout_view *view)
{
    for (int i = 0; i < view->replicas && i < LIMIT_MEMBERS; i++)
        if (data_claim(view, i)->replaced_pod[0] != '\0' && !data_claim(view, i)->replace)
            return i;
    return -1;
}

static bool has_joined(const struct rollout_view *view, int ordinal)
{
    const struct pod *pod = rollout_pod_at(view, ordinal);
    const struct member *member = pod != NULL ? cluster_member(view->cluster, pod->name) : NULL;
    return is_ready(view, ordinal) && member != NULL &&
           (member->streaming || is_leader(view, ordinal));
}

static struct rollout_decision step(const struct rollout_view *view, int ordinal,
                                    enum replacement_action action)
{
    return (struct rollout_decision){ .action = ROLLOUT_REPLACE,
                                      .pod = rollout_pod_at(view, ordinal),
                                      .replacement = { .action = action, .ordinal = ordinal },
                                      .reason = in_progress };
}

static struct rollout_decision wait_for(const char *reason)
{
    return (struct rollout_decision){ .action = ROLLOUT_WAIT, .reason = reason };
}

static struct rollout_decision wait_or_refuse(const struct rollout_view *view, int ordinal,
                                              struct obstacle obstacle, int64_t patience_ms)
{
    if (!obstacle.lasting &&
        !mono_true_for(view->replacement_blocked_since, view->now, patience_ms))
        return wait_for(obstacle.reason);
    struct rollout_decision decision = step(view, ordinal, REPLACEMENT_REFUSE);
    decision.reason = obstacle.reason;
    return decision;
}

static bool is_untouched(const struct claim *claim, const struct pod *pod)
{
    return claim->name[0] != '\0' && !claim->deleting && strcmp(claim->replaced_pod, pod->uid) != 0;
}

static struct rollout_decision swap_claims(const struct rollout_view *view, const struct pod *pod,
                                           int ordinal)
{
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++) {
        const struct claim *claim = &view->storage->members[ordinal].claims[kind];
        if (view->storage->wanted[kind].size_bytes == 0 ||
            strcmp(claim->replaced_pod, pod->uid) == 0)
            continue;
        /* If another voter was lost meanwhile, the old etcd data brings the quorum back. */
        if (kind == CLAIM_ETCD && is_untouched(claim, pod) &&
            quorum_pod_is_etcd_member(view, pod) && !quorum_survives_without_pod(view, pod))
            return view->voters.known ? step(view, ordinal, REPLACEMENT_RELEASE_POD)
                                      : wait_for(in_progress);
        if (claim->deleting && !claim->protected)
            return wait_for("a finalizer keeps a claim of the member that is being replaced");
        struct rollout_decision decision = step(view, ordinal,
                                                claim->name[0] == '\0' ? REPLACEMENT_CREATE_CLAIM
                                                : claim->deleting      ? REPLACEMENT_UNPROTECT_CLAIM
                                                                       : REPLACEMENT_DELETE_CLAIM);
        decision.replacement.kind = kind;
        decision.replacement.bytes = replacement_claim_bytes(view, kind);
        return decision;
    }
    return step(view, ordinal, REPLACEMENT_RELEASE_POD);
}

static struct rollout_decision continue_with(const struct rollout_view *view, const struct pod *pod)
{
    int ordinal = pod_ordinal(view->set, pod->name);
    bool stopped = replacement_pod_has_stopped(pod);
    if (view->storage->wanted[CLAIM_DATA].size_bytes == 0) /* the release is being removed */
        return step(view, ordinal, REPLACEMENT_RELEASE_POD);
    if (!is_known(view))
        return wait_for(in_progress);
    /* Somebody else has deleted the claim, and only the held pod still keeps its volume. */
    if (stopped && data_claim(view, ordinal)->deleting &&
        strcmp(view->cluster->last_leader, pod->name) == 0)
        return (struct rollout_decision){
            .action = ROLLOUT_WAIT,
            .event = "ClaimDeleted",
            .reason =
                "the deleted claim of the last primary is kept, because no other member has taken over; set the reclaim policy of its volume to Retain, and see docs/operate/volumes.md"
        };
    if (stopped && !is_untouched(data_claim(view, ordinal), pod))
        return swap_claims(view, pod, ordinal);
    struct obstacle obstacle = replacement_obstacle(view, pod);
    if (!data_claim(view, ordinal)->replace || (!pod->deleting && obstacle.reason != NULL))
        return step(view, ordinal, REPLACEMENT_RELEASE_POD);
    if (!pod->deleting)
        return (
            struct rollout_decision){ .action = ROLLOUT_DELETE, .pod = pod, .reason = in_progress };
    if (!stopped && view->wall.ms - pod->deadline_ms < REPLACEMENT_PATIENCE_MS)
        return wait_for(in_progress);
    if (!stopped)
        obstacle = (struct obstacle){ "its pod has not stopped; check its node", true };
    return obstacle.reason != NULL
               ? wait_or_refuse(view, ordinal, obstacle, REPLACEMENT_STOPPED_PATIENCE_MS)
               : swap_claims(view, pod, ordinal);
}

static bool accept_or_expire(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct obstacle expired = { "the request has waited for a day; request it again", true };
    for (int i = 0; is_known(view) && i < LIMIT_MEMBERS; i++) {
        const struct claim *claim = data_claim(view, i);
        bool is_new = claim->accepted.ms == 0;
        if (claim->replace &&
            (is_new || view->wall.ms - claim->accepted.ms >= REPLACEMENT_EXPIRY_MS)) {
            *decision =
                is_new ? step(view, i, REPLACEMENT_ACCEPT) : wait_or_refuse(view, i, expired, 0);
            return true;
        }
    }
    return false;
}

bool replacement_rule_continue(const struct rollout_view *view, struct rollout_decision *decision)
{
    const struct pod *pod = held_pod(view);
    if (pod != NULL)
        *decision = continue_with(view, pod);
    return pod != NULL;
}

static bool may_begin(const struct rollout_view *view)
{
    enum rollout_action action = rollout_decide(view).action;
    return is_known(view) && (action == ROLLOUT_DONE || action == ROLLOUT_WAIT);
}

static struct rollout_decision begin(const struct rollout_view *view, int ordinal)
{
    const struct obstacle obstacle = replacement_obstacle(view, rollout_pod_at(view, ordinal));
    if (obstacle.reason != NULL)
        return wait_or_refuse(view, ordinal, obstacle, REPLACEMENT_PATIENCE_MS);
    if (!is_leader(view, ordinal))
        return step(view, ordinal, REPLACEMENT_HOLD_POD);
    if (view->switchovers >= REPLACEMENT_SWITCHOVERS)
        return wait_or_refuse(
            view, ordinal,
            (struct obstacle){ "its switchovers have failed; see the controller's log", true }, 0);
    if (!mono_true_for(view->replacement_wanted_since, view->now, REPLACEMENT_GATHER_MS))
        return wait_for(in_progress);
    return (struct rollout_decision){ .action = ROLLOUT_SWITCHOVER,
                                      .pod = rollout_switchover_target(view, false),
                                      .reason = "the primary is to be replaced" };
}

bool replacement_rule_begin(const struct rollout_view *view, struct rollout_decision *decision)
{
    if (accept_or_expire(view, decision))
        return true;
    if (!may_begin(view))
        return false;
    int cloning = cloning_member(view), next = next_request(view);
    if (cloning >= 0)
        *decision = has_joined(view, cloning) ? step(view, cloning, REPLACEMENT_COMPLETE)
                                              : wait_for("a replaced member does not stream yet");
    else if (next >= 0)
        *decision = begin(view, next);
    return cloning >= 0 || next >= 0;
}

bool replacement_is_wanted(const struct rollout_view *view)
{
    return held_pod(view) != NULL || (is_known(view) && next_request(view) >= 0);
}

bool replacement_is_blocked(const struct rollout_view *view)
{
    const struct pod *pod = held_pod(view);
    if (pod != NULL)
        return replacement_pod_has_stopped(pod) && replacement_obstacle(view, pod).reason != NULL;
    return replacement_is_wanted(view) && may_begin(view) && cloning_member(view) < 0 &&
           replacement_obstacle(view, rollout_pod_at(view, next_request(view))).reason != NULL;
}
