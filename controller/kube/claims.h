#pragma once
/* Keeps a storage_view up to date with the data pods' PersistentVolumeClaims. They are found by name,
 * as the StatefulSet finds them, because a restored claim may have no labels. */
#include "controller/core/storage.h"
#include "controller/kube/watch.h"

#define CLAIMS_PATH "/api/v1/namespaces/%s/persistentvolumeclaims"
#define CLAIM_PROTECTION "kubernetes.io/pvc-protection"
#define CLAIM_REPLACE "pgvigil/replace" /* these are annotations */
#define CLAIM_REPLACE_REFUSED "pgvigil/replace-refused"
#define CLAIM_REPLACED_POD "pgvigil/replaced-pod"
#define CLAIM_VALUES_SIZE "pgvigil/values-size"
#define CLAIM_VALUES_CLASS "pgvigil/values-class"
#define CLAIM_SYNC_OPTIONS "argocd.argoproj.io/sync-options"

struct claims {
    /* Set by the caller, and borrowed. */
    struct loop *loop;
    struct kube *kube;
    const char *ns;
    const char *set;
    loop_fn *changed;
    void *arg;

    struct kube_watch *watch;
    json_t *deleting; /* its keys name the namespace's claims that are being deleted */
    bool listed;
    struct storage_view view;
};

/* Sets `known` and `wanted` in the view. The watch starts once the StatefulSet has the annotation
 * pgvigil/storage, because earlier charts do not permit it. `set` may be NULL. */
void claims_update(struct claims *claims, const json_t *set);
void claims_done(struct claims *claims);
/* Sends a merge patch that fails with a conflict if the claim has changed since it was read. */
struct http_call *claims_patch(const struct claims *claims, const struct claim *claim,
                               json_t *patch, http_done_fn *done, void *arg);
/* Returns the value that replaces "true" in CLAIM_REPLACE. It is void on a copy of the claim. */
json_t *claims_accepted_request(const struct claim *claim, struct wall now, uint32_t timeline);
