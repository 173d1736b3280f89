#pragma once
/* Explains why Kubernetes does not run a member. No I/O. */
#include "controller/core/problem.h"
#include "controller/core/rollout.h"

enum { ABSENCE_PATIENCE_MS = 45000 }; /* a start takes less, even with a volume to attach */

/* Both fill in the texts of `problem`, whose `member` is set. They return false if the member only
 * waits for another one, or if its sidecar runs and can raise its own alarms. */
bool absence_explain_data_member(const struct rollout_view *view, int ordinal,
                                 struct problem *problem);
bool absence_explain_witness(const struct rollout_view *view, struct problem *problem);
