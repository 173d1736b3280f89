#pragma once
/* Probes the ready pooler pods, and evicts one that is lost (core/lost_pooler.h). An eviction takes
 * the pod out of the Service at once, respects the disruption budget, and lets a pooler that is
 * alive after all depart gracefully. */
#include "controller/core/view.h"
#include "controller/kube/events.h"
#include "controller/kube/kube.h"

struct pooler_probes;

struct pooler_probes_spec {
    struct loop *loop;
    struct kube *kube;
    const struct pods *pods;
    struct kube_events *events; /* may be NULL */
};

/* Probes from now on, also without the Lease, whose holder can be lost with the pooler. */
struct pooler_probes *pooler_probes_new(const struct pooler_probes_spec *spec);
struct pooler_probes *pooler_probes_free(struct pooler_probes *probes);
/* Call only while holding the Lease. Accepts NULL. */
void pooler_probes_evict_lost(struct pooler_probes *probes, const struct cluster_view *cluster);
