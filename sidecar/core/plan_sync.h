#pragma once
/* The plans that change the synchronous set (design part 5). A part of plan_make. */
#include "sidecar/core/plan.h"

/* For ACT_SYNC_SHRINK, ACT_SYNC_GROW, ACT_SYNC_WAKE and ACT_SYNC_OFF. */
void plan_sync(struct plan *plan, const struct view *view, const struct decision *decision);
