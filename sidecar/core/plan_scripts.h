#pragma once
/* Adds the pre_promote and before_stop scripts to a plan, decides when they are cut short, and
 * applies primary_stop_timeout. */
#include "sidecar/core/await.h"
#include "sidecar/core/plan.h"

/* The last stage of plan_make. */
void plan_add_scripts(struct plan *plan, const struct view *view);

/* The condition of STEP_PRE_PROMOTE and STEP_BEFORE_STOP. */
enum await script_await(const struct view *view, enum step_kind kind);
