#pragma once
/* Decides each pod's role label, and thus where the Services route. No I/O.
 *
 * The primary label goes to the pod that holds the leader key and also reports itself as a running
 * primary. It is removed from all other pods before it is added. The replica label goes to members
 * that stream and have no noloadbalance tag. While there is no primary to stream from, replicas keep
 * their labels. All other pods have no label.
 *
 * The label for reads goes to the ready pods among those replicas that do not say that they lag, or
 * to the primary if there is none. It is added to such a pod before it is removed from others,
 * because a Service without endpoints can leave a connection unanswered.
 *
 * The patch that removes the primary label marks the pod as demoted, so that any controller can later
 * have it end the sessions that reached it as a standby. It gets no label for reads until then. */
#include "controller/core/view.h"

struct label_names {
    char key[LIMIT_KUBE_NAME]; /* the label's key, such as "role" */
    char primary[LIMIT_LABEL];
    char replica[LIMIT_LABEL];
};

/* Looks up the preset "patroni", "spilo" or "cloudnativepg". Returns false for any other name. */
bool label_preset(const char *name, struct label_names *ret_names);

struct label_op {
    size_t pod;         /* index in pods */
    const char *value;  /* borrowed from label_names; NULL removes the label */
    bool reads;         /* the pod gets or keeps the label for reads */
    bool demoted;       /* it gets or keeps that mark */
    const char *reason; /* a static string, for the log */
};

struct label_plan {
    size_t n;
    struct label_op op[LIMIT_PODS];
};

/* Returns the primary's pod, or NULL if there is none. */
const struct pod *labels_primary(const struct cluster_view *cluster, const struct pods *pods);

/* Returns the label patches to send now, or none while the cluster state is unknown. A pod with a
 * patch in flight is skipped, and counts as primary if that patch may leave it labelled so. */
struct label_plan labels_plan(const struct cluster_view *cluster, const struct pods *pods,
                              const struct label_names *names);

/* Returns a demoted pod whose server runs and has yet to end its sessions, or NULL. */
const struct pod *labels_next_demoted(const struct cluster_view *cluster, const struct pods *pods);
