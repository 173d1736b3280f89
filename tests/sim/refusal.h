#pragma once
/* I4: a new sidecar never permits what the old one refused. */
#include "sidecar/core/machine.h"

struct sim;

/* After a decision on `observed`. If the member refuses to lead, this at times asks a twin that has
 * the same observations and no memory, or restarts the sidecar as an impatient administrator would. */
void refusal_after_cycle(struct sim *sim, int node, const struct machine_event *observed);
