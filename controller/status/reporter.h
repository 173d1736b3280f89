#pragma once
/* Reports the findings of core/diagnosis.h: as Events, and in etcd for pgvigilctl doctor. */
#include "controller/core/diagnosis.h"
#include "controller/dcs/dcs.h"
#include "controller/kube/events.h"

struct reporter;

/* Everything is borrowed. `events` may be NULL. */
struct reporter *reporter_new(struct kube *kube, const char *ns, struct kube_events *events);
struct reporter *reporter_free(struct reporter *reporter);
/* As rollout_runner_set_dcs. */
void reporter_set_dcs(struct reporter *reporter, const struct dcs *dcs);
/* Writes only if `holds_lease`. */
void reporter_step(struct reporter *reporter, const struct diagnosis_input *input,
                   bool holds_lease);
/* Since when the Service has not led to a working primary, or 0. */
struct mono reporter_unrouted_since(const struct reporter *reporter);
/* These accept NULL. */
bool reporter_has_old_image(const struct reporter *reporter);
int reporter_deleted_claims(const struct reporter *reporter);
