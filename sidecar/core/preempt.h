#pragma once
/* Decides whether a newly wanted action preempts the running plan. decide_interrupts() compares
 * only the two actions; this also considers the step that the plan has reached. */
#include <stdbool.h>

#include "sidecar/core/plan.h"

bool plan_is_preempted(enum action running, enum step_kind current_step, enum action wanted);
