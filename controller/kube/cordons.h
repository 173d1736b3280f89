#pragma once
/* Polls the members' nodes, one at a time, and sets `cordoned` and `zone` in their pods. */
#include "controller/core/view.h"
#include "controller/kube/kube.h"

struct cordons;

/* The arguments are borrowed. `zone_label` may be "". */
struct cordons *cordons_new(struct kube *kube, struct pods *pods, const char *zone_label);
struct cordons *cordons_free(struct cordons *cordons);
/* Starts a round if one is due. */
void cordons_poll(struct cordons *cordons, struct mono now);
/* Returns false during a round, when one node's cordon may be known and another's not yet. */
bool cordons_are_complete(const struct cordons *cordons);
