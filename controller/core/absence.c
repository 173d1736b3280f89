#include "controller/core/absence.h"

#include <string.h>

#include "controller/core/labels.h"
#include "controller/core/quorum.h"
#include "controller/core/replacement_evidence.h"

#define UPGRADE "helm upgrade RELEASE CHART --reuse-values"

/* Kubernetes retries a refused pod with a delay of up to 17 minutes, or when its owner changes. */
static void advise_retry(const struct rollout_view *view, const char *kind, const char *name,
                         struct problem *problem)
{
    problem_write(
        problem->remedy,
        "Remove that obstacle or correct the values, then run: kubectl -n %s annotate %s %s --overwrite pgvigil/retry=$(date +%%s)",
        view->namespace, kind, name);
}

static bool explain_stuck_pod(const struct rollout_view *view, const struct pod *pod,
                              struct problem *problem)
{
    if (pod->deleting && pod->ended && pod->foreign_finalizer[0] != '\0') {
        problem_write(problem->message, "the finalizer %s keeps its former pod",
                      pod->foreign_finalizer);
        problem_write(
            problem->remedy,
            "Run: kubectl -n %s patch pod %s -p '{\"metadata\":{\"$deleteFromPrimitiveList/finalizers\":[\"%s\"]}}'",
            view->namespace, pod->name, pod->foreign_finalizer);
        return true;
    }
    if (pod->node[0] == '\0' || replacement_pod_has_stopped(pod) ||
        (!pod->node_unreachable && pod->overdue_ms == 0))
        return false;
    problem_write(problem->message, "its node %s does not respond", pod->node);
    problem_write(
        problem->remedy,
        "Start the node. If it is permanently lost, make sure that it is powered off, and run: kubectl delete node %s",
        pod->node);
    return true;
}

static void explain_unscheduled(const struct rollout_view *view, const struct pod *pod,
                                struct problem *problem)
{
    const char *advice = strstr(pod->pending, " no new claims to deallocate");
    if (advice == NULL)
        advice = strstr(pod->pending, " preemption:");
    problem_write(problem->message, "its pod cannot be scheduled: %.*s",
                  advice != NULL ? (int)(advice - pod->pending) : LIMIT_PENDING, pod->pending);
    const char *why = pod->pending;
    bool cordoned = strstr(why, "were unschedulable") != NULL,
         full = strstr(why, "Insufficient") != NULL;
    bool unfit = strstr(why, "taint") != NULL || strstr(why, "selector") != NULL;
    if (strstr(why, "persistentvolumeclaim \"") != NULL && strstr(why, "non-existent") == NULL) {
        problem_write(problem->remedy,
                      "Create that claim, or correct backup.volume or extraVolumes with: " UPGRADE);
        return;
    }
    /* The scheduler's text covers all nodes, so each obstacle in it gets its remedy. */
    problem_write(problem->remedy, "Provide a node that fits");
    if (cordoned)
        problem_write(problem->remedy, ". For a cordoned one, run: kubectl uncordon NODE");
    if (full)
        problem_write(problem->remedy,
                      ". To request less, run: " UPGRADE " --set %s.resources.requests.%s=AMOUNT",
                      pod->component == COMPONENT_DATA ? "postgres" : "etcd",
                      strstr(why, "Insufficient cpu") != NULL ? "cpu" : "memory");
    if (unfit)
        problem_write(problem->remedy, ". Check the values nodeSelector, affinity and tolerations");
    if (strstr(why, "olume") != NULL)
        problem_write(
            problem->remedy,
            ". If its volumes are permanently lost, run: kubectl pgvigil -n %s --release %s replace %s",
            view->namespace, view->set, pod->name);
    else if (strstr(why, "anti-affinity") != NULL || strstr(why, "spread") != NULL)
        problem_write(problem->remedy, ". To let members share a node or zone, run: " UPGRADE
                                       " --set antiAffinity=preferred,spreadRequired=false");
}

static void explain_container(const struct rollout_view *view, const struct pod *pod,
                              struct problem *problem)
{
    const struct container_fault *fault = &pod->fault;
    bool own_values = strcmp(fault->container, "postgres") == 0 ||
                      strcmp(fault->container, "etcd") == 0 ||
                      strcmp(fault->container, "sidecar") == 0;
    const char *values = own_values                                 ? fault->container
                         : strcmp(fault->container, "prepare") == 0 ? "sidecar"
                                                                    : NULL;
    problem_write(problem->message, "its container %s %s (%s)%s%s", fault->container,
                  fault->exited ? "keeps exiting" : "cannot start", fault->reason,
                  fault->detail[0] != '\0' ? ": " : "", fault->detail);
    if (strcmp(fault->reason, "ErrImageNeverPull") == 0)
        problem_write(problem->remedy,
                      "Load the image on the node %s, or name a registry that has it with: " UPGRADE
                      " --set global.imageRegistry=REGISTRY",
                      pod->node);
    else if (values != NULL && strstr(fault->reason, "Image") != NULL)
        problem_write(problem->remedy,
                      "Publish the image, set imagePullSecrets, or run: " UPGRADE
                      " --set %s.image=IMAGE",
                      values);
    else if (values != NULL && strcmp(fault->reason, "OOMKilled") == 0)
        problem_write(problem->remedy, "Run: " UPGRADE " --set %s.resources.limits.memory=SIZE",
                      values);
    else if (fault->exited)
        problem_write(
            problem->remedy,
            "Correct what \"kubectl -n %s logs %s -c %s\" reports, or run: helm rollback RELEASE",
            view->namespace, pod->name, fault->container);
    else
        problem_write(problem->remedy, "Create what it lacks, or run: helm rollback RELEASE");
}

static bool explain_pod(const struct rollout_view *view, const struct pod *pod,
                        struct problem *problem)
{
    if (pod->deleting || pod->node_unreachable)
        return explain_stuck_pod(view, pod, problem);
    if (pod->pending[0] != '\0') {
        explain_unscheduled(view, pod, problem);
    } else if (pod->fault.container[0] != '\0') {
        explain_container(view, pod, problem);
    } else if (!pod->has_running_container) {
        problem_write(problem->message, "its pod has not started");
        problem_write(
            problem->remedy,
            "Unless it is pulling an image, provide what \"kubectl -n %s describe pod %s\" waits for, or run: helm rollback RELEASE",
            view->namespace, pod->name);
        memcpy(problem->object_uids[0], pod->uid, LIMIT_UID);
    } else if (view->cluster->known && view->wall.ms - pod->started_ms >= ABSENCE_PATIENCE_MS &&
               (pod->component == COMPONENT_WITNESS
                    ? quorum_is_not_voting(view, pod)
                    : cluster_member(view->cluster, pod->name) == NULL)) {
        problem_write(problem->message, "its pod runs, but has not joined etcd");
        problem_write(
            problem->remedy,
            "Check its init containers, DNS and NetworkPolicies with: kubectl -n %s logs %s --all-containers --ignore-errors",
            view->namespace, pod->name);
    } else {
        return false;
    }
    return true;
}

/* For a member whose pod has no node, or no longer runs. */
static bool explain_claim(const struct rollout_view *view, const struct pod *pod,
                          const struct claim *claim, enum claim_kind kind, struct problem *problem)
{
    if (claim->deleting) {
        problem_write(problem->message, "its claim %s is being deleted, but %s keeps it",
                      claim->name, claim->protected ? "a pod" : "a finalizer");
        problem_write(problem->remedy,
                      "Remove what is listed under \"%s\" by: kubectl -n %s describe pvc %s",
                      claim->protected ? "Used By" : "Finalizers", view->namespace, claim->name);
        return true;
    }
    if (pod != NULL && claim->name[0] == '\0') {
        problem_write(problem->message, "its claim %s-%s cannot be created", claim_kind_name(kind),
                      pod->name);
        advise_retry(view, "statefulset", view->set, problem);
        memcpy(problem->object_uids[0], view->set_uid, LIMIT_UID);
        return true;
    }
    return false;
}

/* The scheduler does not say which claim is at fault, and the others may only be waiting for a node. */
static bool explain_unbound(const struct member_storage *member, const struct pod *pod,
                            struct problem *problem)
{
    static const char *const signs[] = { "unbound", "VolumeBinding", "volumes to bind",
                                         "free storage" };
    bool blamed = pod->pending[0] == '\0';
    for (size_t i = 0; i < sizeof(signs) / sizeof(signs[0]); i++)
        blamed |= strstr(pod->pending, signs[i]) != NULL;
    char names[PROBLEM_TEXT] = "", options[PROBLEM_TEXT] = "";
    for (enum claim_kind kind = CLAIM_DATA; blamed && kind < CLAIM_KINDS; kind++) {
        const struct claim *claim = &member->claims[kind];
        if (claim->name[0] == '\0' || claim->capacity_bytes > 0)
            continue;
        problem_write(names, "%s%s", names[0] != '\0' ? ", " : "", claim->name);
        problem_write(options, " --set storage.%s.storageClass=CLASS", claim_kind_name(kind));
        memcpy(problem->object_uids[kind], claim->uid, LIMIT_UID);
    }
    if (names[0] == '\0')
        return false;
    problem_write(problem->message, "no volume is bound to %s", names);
    problem_write(
        problem->remedy,
        "Correct the size, or choose a class from \"kubectl get storageclass\" and run: " UPGRADE
        "%s",
        options);
    return true;
}

static bool explain_size(const struct rollout_view *view, const struct claim *claim,
                         enum claim_kind kind, struct problem *problem)
{
    const struct member_storage *source =
        replacement_storage_of(view, labels_primary(view->cluster, view->pods));
    if (source == NULL || claim->capacity_bytes == 0 ||
        !storage_has_own_file_system(source, kind) ||
        storage_used_bytes(source, kind) <= claim->capacity_bytes)
        return false;
    problem_write(problem->message, "its claim %s is smaller than what the primary stores",
                  claim->name);
    problem_write(
        problem->remedy,
        "Raise storage.%s.size if necessary. If the claim does not grow, run: kubectl pgvigil -n %s --release %s replace %s",
        claim_kind_name(kind), view->namespace, view->set, problem->member);
    return true;
}

bool absence_explain_data_member(const struct rollout_view *view, int ordinal,
                                 struct problem *problem)
{
    const struct pod *pod = rollout_pod_at(view, ordinal);
    if (ordinal >= view->replicas) {
        problem_write(problem->message,
                      "the StatefulSet is scaled to %d, but the values have %d replicas",
                      view->replicas, view->chart_replicas);
        problem_write(problem->remedy, "Run: kubectl -n %s scale statefulset %s --replicas=%d",
                      view->namespace, view->set, view->chart_replicas);
        return true;
    }
    bool placed =
        pod != NULL && pod->node[0] != '\0' && !((pod->replacing || pod->refitting) && pod->ended);
    for (enum claim_kind kind = CLAIM_DATA; view->storage->known && kind < CLAIM_KINDS; kind++) {
        const struct claim *claim = &view->storage->members[ordinal].claims[kind];
        if (view->storage->wanted[kind].size_bytes > 0 &&
            (placed ? explain_size(view, claim, kind, problem)
                    : explain_claim(view, pod, claim, kind, problem)))
            return true;
    }
    if (pod != NULL)
        return (!placed && !pod->deleting &&
                explain_unbound(&view->storage->members[ordinal], pod, problem)) ||
               explain_pod(view, pod, problem);
    problem_write(problem->message, "the StatefulSet has not created its pod");
    advise_retry(view, "statefulset", view->set, problem);
    memcpy(problem->object_uids[0], view->set_uid, LIMIT_UID);
    return true;
}

bool absence_explain_witness(const struct rollout_view *view, struct problem *problem)
{
    const struct pod *pod = quorum_witness_pod(view->pods);
    if (!view->witness_exists) {
        problem_write(problem->message, "its Deployment has been deleted");
        problem_write(problem->remedy, "Run: " UPGRADE);
    } else if (view->witness_paused) {
        problem_write(problem->message, "its Deployment is paused");
        problem_write(problem->remedy, "Run: kubectl -n %s rollout resume deployment %s",
                      view->namespace, problem->member);
    } else if (view->witness_stopped) {
        problem_write(problem->message, "its Deployment is scaled to 0");
        problem_write(problem->remedy, "Run: kubectl -n %s scale deployment %s --replicas=1",
                      view->namespace, problem->member);
    } else if (view->witness_failure[0] != '\0') {
        problem_write(problem->message, "its pod cannot be created: %s", view->witness_failure);
        advise_retry(view, "deployment", problem->member, problem);
    } else {
        return pod != NULL && explain_pod(view, pod, problem);
    }
    return true;
}
