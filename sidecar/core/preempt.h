#pragma once
/* Decides whether a newly wanted action interrupts the running plan. An action that does not waits
 * until the plan has completed or failed. tests/golden/interruptions.txt and
 * interruption-exceptions.txt list the result. */

#include "sidecar/core/plan/plan.h"

/* Is `wanted` urgent enough to interrupt a plan for `running`? */
bool action_interrupts(enum action running, enum action wanted);
/* Like action_interrupts, but with the exceptions for the step that the plan has reached. */
bool plan_is_preempted(enum action running, enum step_kind current_step, enum action wanted);
/* Does a decision about a stalled server interrupt the plan? It does wherever a demotion would. */
bool decision_preempts(const struct decision *decision, enum action running);
