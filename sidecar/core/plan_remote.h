#pragma once
/* Builds the plans that differ in a standby cluster (docs/design.md, "Standby clusters"). Only
 * plan_make uses it. */
#include "sidecar/core/plan.h"

/* Returns false if the action has the same plan as in a normal cluster. */
bool plan_standby_cluster(struct plan *plan, const struct view *view,
                          const struct decision *decision);
