#include "controller/core/refit.h"

#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/quorum.h"
#include "controller/core/replacement_evidence.h"

static const char in_progress[] = "a new claim does not have the size or class of the values";

static bool differs(const struct claim_wanted *wanted, uint64_t size_bytes, const char *class)
{
    return wanted->size_bytes > 0 && size_bytes > 0 &&
           (size_bytes != wanted->size_bytes || strcmp(class, wanted->class) != 0);
}

static bool is_template_outdated(const struct storage_view *storage, enum claim_kind kind)
{
    const struct claim_order *template = &storage->templates[kind];
    return differs(&storage->wanted[kind], template->size_bytes, template->class);
}

/* Returns what was asked for, or NULL if somebody else created the claim. The claim itself does not
 * tell, because admission fills in the default class and may change more. */
static const struct claim_order *order_of(const struct storage_view *storage,
                                          const struct claim *claim, enum claim_kind kind)
{
    const struct claim_order *template = &storage->templates[kind];
    if (claim->values.size_bytes > 0)
        return &claim->values;
    bool matches = claim->request_bytes == template->size_bytes &&
                   (template->class[0] == '\0' || strcmp(template->class, claim->class) == 0);
    return matches && claim->created_ms >= storage->set_created_ms ? template : NULL;
}

static const struct member_storage *primary_storage(const struct rollout_view *view)
{
    return replacement_storage_of(view, labels_primary(view->cluster, view->pods));
}

/* Values that are too small for the data must not displace a claim that may be large enough. */
static bool may_order(const struct rollout_view *view, enum claim_kind kind, uint64_t instead_of)
{
    const struct member_storage *source = primary_storage(view);
    const struct mono refused_at = view->storage->refused_at;
    uint64_t bytes = replacement_claim_bytes(view, kind);
    if (refused_at.ms != 0 && mono_diff(view->now, refused_at) < REFIT_REFUSED_MS)
        return false;
    return source == NULL || kind == CLAIM_ETCD || bytes >= instead_of ||
           bytes >= source->claims[kind].capacity_bytes ||
           (source->usage[kind].size > 0 && !storage_exceeds(source, kind, bytes));
}

static bool is_dispensable(const struct rollout_view *view, const struct pod *pod)
{
    const struct cluster_view *cluster = view->cluster;
    const struct pod *primary = labels_primary(cluster, view->pods);
    const struct member_storage *source = primary_storage(view);
    if (pod->was_ready || pod->node_unreachable || cluster->paused || source == NULL ||
        primary == pod || !primary->ready || primary->deleting ||
        cluster_member(cluster, primary->name)->stalled || storage_deleted_claim(source) != NULL)
        return false;
    if (sync_mode_is_active(&cluster->sync) && (strcmp(cluster->sync.leader, primary->name) != 0 ||
                                                sync_lists_member(&cluster->sync, pod->name)))
        return false;
    const struct pod *witness = quorum_witness_pod(view->pods);
    return !quorum_pod_is_etcd_member(view, pod) ||
           (quorum_survives_without_pod(view, pod) && witness != NULL && !witness->deleting &&
            !view->witness_replacing);
}

static bool may_discard_volume(const struct rollout_view *view, const struct pod *pod,
                               const struct claim *claim, enum claim_kind kind)
{
    if (claim->binding != BINDING_OWN || pod == NULL || pod->created_ms == 0 ||
        claim->created_ms < pod->created_ms - REFIT_SAME_POD_MS || !is_dispensable(view, pod))
        return false;
    if (pod->refitting || view->wall.ms - pod->created_ms < REFIT_CLONE_MS)
        return true;
    /* After a refusal, another attempt could interrupt the same clone for ever. */
    return view->storage->refused_at.ms == 0 &&
           storage_exceeds(primary_storage(view), kind, claim->capacity_bytes);
}

static bool is_pending_leftover(const struct rollout_view *view, const struct claim *claim)
{
    return claim->binding == BINDING_NONE && claim->generated &&
           view->wall.ms - claim->created_ms >= REFIT_PENDING_MS;
}

bool refit_is_due(const struct rollout_view *view, int ordinal, enum claim_kind kind)
{
    const struct storage_view *storage = view->storage;
    const struct claim *claim = &storage->members[ordinal].claims[kind];
    const struct claim_wanted *wanted = &storage->wanted[kind];
    if (!claim->labelled || claim->deleting || ordinal >= view->replicas ||
        storage->members[ordinal].claims[CLAIM_DATA].replace ||
        !differs(wanted, claim->request_bytes, claim->class) ||
        !may_order(view, kind, claim->request_bytes))
        return false;
    /* A pod from before the StatefulSet may be there to restore files into the claim. */
    const struct pod *pod = rollout_pod_at(view, ordinal);
    if (pod != NULL && pod->created_ms < storage->set_created_ms)
        return false;
    const struct claim_order *order = order_of(storage, claim, kind);
    if (order == NULL)
        return is_pending_leftover(view, claim);
    return differs(wanted, order->size_bytes, order->class) &&
           (claim->binding == BINDING_NONE || may_discard_volume(view, pod, claim, kind));
}

static bool decide(const struct rollout_view *view, struct replacement_step step,
                   struct rollout_decision *decision)
{
    step.bytes = replacement_claim_bytes(view, step.kind);
    step.refit = true;
    *decision = (struct rollout_decision){ .action = ROLLOUT_REPLACE,
                                           .pod = rollout_pod_at(view, step.ordinal),
                                           .replacement = step,
                                           .reason = in_progress };
    return true;
}

/* Kubernetes gives no node to a pod that is being deleted. */
static bool is_held_and_stopped(const struct pod *pod)
{
    return pod->refitting && pod->deleting &&
           (pod->node[0] == '\0' || replacement_pod_has_stopped(pod));
}

static bool remove_claim(const struct rollout_view *view, int ordinal, enum claim_kind kind,
                         struct rollout_decision *decision)
{
    const struct claim *claim = &view->storage->members[ordinal].claims[kind];
    const struct pod *pod = rollout_pod_at(view, ordinal);
    bool stopped = pod != NULL && is_held_and_stopped(pod);
    if (stopped && pod->node[0] != '\0' && claim->deleting && claim->protected)
        return decide(view, (struct replacement_step){ REPLACEMENT_UNPROTECT_CLAIM, ordinal, kind },
                      decision);
    if (!refit_is_due(view, ordinal, kind))
        return false;
    /* The pod of a claim that has just been created may not have been seen yet. */
    if (stopped || (pod == NULL && view->wall.ms - claim->created_ms >= REFIT_SAME_POD_MS))
        return decide(view, (struct replacement_step){ REPLACEMENT_DELETE_CLAIM, ordinal, kind },
                      decision);
    if (pod == NULL || pod->deleting)
        return false;
    if (!pod->refitting)
        return decide(view, (struct replacement_step){ REPLACEMENT_HOLD_POD, ordinal, kind },
                      decision);
    *decision =
        (struct rollout_decision){ .action = ROLLOUT_DELETE, .pod = pod, .reason = in_progress };
    return true;
}

/* Without a pod, this repairs a member whose template a quota or limit refuses. */
static bool create_claim(const struct rollout_view *view, int ordinal, enum claim_kind kind,
                         struct rollout_decision *decision)
{
    const struct pod *pod = rollout_pod_at(view, ordinal);
    return view->storage->members[ordinal].claims[kind].name[0] == '\0' &&
           is_template_outdated(view->storage, kind) && (pod == NULL || pod->refitting) &&
           may_order(view, kind, view->storage->templates[kind].size_bytes) &&
           decide(view, (struct replacement_step){ REPLACEMENT_CREATE_CLAIM, ordinal, kind },
                  decision);
}

bool refit_holds_stopped_pod(const struct rollout_view *view)
{
    for (size_t i = 0; i < view->pods->n; i++)
        if (is_held_and_stopped(&view->pods->pod[i]))
            return true;
    return false;
}

/* The next pod could not give up these claims, so a passing doubt is waited out. */
static bool keeps_holding(const struct rollout_view *view, const struct pod *pod, int ordinal)
{
    if (!pod->deleting || ordinal >= view->replicas)
        return false;
    if (!is_held_and_stopped(pod))
        return view->wall.ms - pod->deadline_ms < REFIT_STOP_MS;
    bool unfinished = !view->storage->known || !view->set_known;
    for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++) {
        const struct claim *claim = &view->storage->members[ordinal].claims[kind];
        unfinished |= claim->deleting || (claim->binding == BINDING_OWN && !pod->was_ready &&
                                          !is_dispensable(view, pod));
    }
    return unfinished && !mono_true_for(view->refit_stopped_since, view->now, REFIT_DOUBT_MS);
}

static bool release_pod(const struct rollout_view *view, int ordinal,
                        struct rollout_decision *decision)
{
    const struct pod *pod = rollout_pod_at(view, ordinal);
    return pod != NULL && pod->refitting && !keeps_holding(view, pod, ordinal) &&
           decide(view, (struct replacement_step){ REPLACEMENT_RELEASE_POD, ordinal }, decision);
}

/* All removals come first, because they may free the quota for a new claim. */
bool refit_rule(const struct rollout_view *view, struct rollout_decision *decision)
{
    if (view->storage == NULL)
        return false;
    bool known =
        view->storage->known && view->set_known && view->witness_known && view->refusal == NULL;
    for (int i = 0; known && i < view->replicas && i < LIMIT_MEMBERS; i++)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            if (remove_claim(view, i, kind, decision))
                return true;
    for (int i = 0; known && i < view->replicas && i < LIMIT_MEMBERS; i++)
        for (enum claim_kind kind = CLAIM_DATA; kind < CLAIM_KINDS; kind++)
            if (create_claim(view, i, kind, decision))
                return true;
    for (int i = 0; i < LIMIT_MEMBERS; i++)
        if (release_pod(view, i, decision))
            return true;
    return false;
}
