#pragma once
/* The plans that differ in a standby cluster (design part 6). A part of plan_make. */
#include "sidecar/core/plan.h"

/* False: the action has its usual plan. */
bool plan_standby_cluster(struct plan *plan, const struct view *view,
                          const struct decision *decision);
