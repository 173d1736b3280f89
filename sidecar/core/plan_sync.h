#pragma once
/* Builds the plans that change the set of synchronous standbys (docs/design.md, "Synchronous
 * replication"). Only plan_make uses it. */
#include "sidecar/core/plan.h"

/* For ACT_SYNC_REMOVE, ACT_SYNC_ADD, ACT_SYNC_WAKE and ACT_SYNC_OFF. */
void plan_sync(struct plan *plan, const struct view *view, const struct decision *decision);
