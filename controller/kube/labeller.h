#pragma once
/* Writes role labels with a JSON merge patch that carries the pod's UID and the controller's field
 * manager. At most one patch per pod is in flight. The pod in the response goes into the pod table
 * at once, and a pod that is gone (404, or another UID) is removed from it. After a failure, the
 * pod is retried with exponential backoff. */
#include "controller/core/labels.h"
#include "controller/kube/kube.h"
#include "controller/kube/lease.h"
#include "controller/kube/pods.h"

struct labeller;

struct labeller_spec {
    struct loop *loop;
    struct kube *kube;
    const struct kube_lease *lease; /* patches time out before this Lease expires */
    const char *ns;                 /* borrowed, like all strings here */
    const char *key;                /* the role label's key */
    const char *primary;            /* the role label's value for the primary */
    struct pod_table *table;        /* the labeller maintains `patching` and `maybe_primary` here */
    loop_fn *changed;               /* called from the event loop when the table has changed */
    void *arg;
};

struct labeller *labeller_new(const struct labeller_spec *spec);
struct labeller *labeller_free(struct labeller *labeller);

/* Sets or removes the pod's labels as `op` says. The pod must not be `patching`. */
void labeller_patch_labels(struct labeller *labeller, struct pod *pod, const struct label_op *op);

/* Counters for /metrics. */
struct labeller_counts {
    uint64_t sent, failed;
    int64_t last_ms; /* duration of the last successful patch */
};
const struct labeller_counts *labeller_counts(const struct labeller *labeller);
