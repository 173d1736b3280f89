#pragma once
/* Writes Kubernetes Events on a best-effort basis. An Event that still fails after several attempts
 * is dropped, but its message is also in the log. A named Event is created only once, even if both
 * controllers try. */
#include "controller/core/view.h"
#include "controller/kube/kube.h"

struct kube_events;

struct kube_events_spec {
    struct loop *loop;
    struct kube *kube;
    const char *ns;       /* borrowed, like all strings here */
    const char *instance; /* reportingInstance */
    const char *release;  /* name of the StatefulSet, to which Events without a pod refer */
};

struct kube_event_text {
    const char *name; /* unique in the namespace; NULL to generate one */
    const char *reason;
    const char *message;
    bool warning;
    const struct pod *pod; /* NULL for an Event about the whole release */
};

struct kube_events *kube_events_new(const struct kube_events_spec *spec);
struct kube_events *kube_events_free(struct kube_events *events);
/* Sets the StatefulSet's UID, by which `kubectl describe` finds its Events. */
void kube_events_set_uid(struct kube_events *events, const char *uid);
/* Queues a copy of the Event. */
void kube_events_add(struct kube_events *events, const struct kube_event_text *event);
