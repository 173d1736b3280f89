#pragma once
/* Makes changed Secrets reach the members at once. The kubelet refreshes a pod's volumes about once
 * a minute, and also when the pod changes, so this sets the annotation pgvigil/refreshed on the
 * data pods and the witness. It is not retried: a failure only costs that minute. */
#include "controller/core/view.h"
#include "controller/kube/kube.h"

struct kube_refresh;

/* `kube`, `ns` and `pods` are borrowed. */
struct kube_refresh *kube_refresh_new(struct loop *loop, struct kube *kube, const char *ns,
                                      const struct pods *pods);
struct kube_refresh *kube_refresh_free(struct kube_refresh *refresh);
/* Schedules the annotation of the pods. Call it after a Secret was written. */
void kube_refresh_request(struct kube_refresh *refresh);
