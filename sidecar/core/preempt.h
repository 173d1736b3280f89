#pragma once
/* Decides whether a newly wanted action interrupts the running plan. An action that does not waits
 * until the plan has completed or failed. tests/golden/interruptions.txt and
 * interruption-exceptions.txt list the result. */
#include <stdbool.h>

#include "sidecar/core/plan.h"

/* Compares only the two actions. */
bool action_interrupts(enum action running, enum action wanted);
/* Also considers the step that the plan has reached. */
bool plan_is_preempted(enum action running, enum step_kind current_step, enum action wanted);
/* A decision with `preempts` also cancels every other plan that a demotion would. */
bool decision_preempts(const struct decision *decision, enum action running);
