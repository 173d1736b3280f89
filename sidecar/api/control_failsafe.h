#pragma once
/* POST /failsafe (L6): a member's response to a primary that cannot reach etcd. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* Replies to the request. The caller must first refresh the time and the lease in the view. */
void control_failsafe_answer(const struct machine *machine, machine_send_fn *send, void *arg,
                             const struct api_control_request *request,
                             struct api_pending *pending);
