#pragma once
/* POST /failsafe (L6): a member's answer to a primary that has lost etcd. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* The view's time and lease must be those of this moment, not the last cycle's. */
void control_failsafe_answer(const struct machine *machine, machine_send_fn *send, void *arg,
                             const struct api_order *order, struct api_pending *pending);
