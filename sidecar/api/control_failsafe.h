#pragma once
/* POST /failsafe (L6): a member's response to a primary that cannot reach etcd. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* The caller must refresh the view's time and lease first; the last cycle's values are too old. */
void control_failsafe_answer(const struct machine *machine, machine_send_fn *send, void *arg,
                             const struct api_control_request *request,
                             struct api_pending *pending);
