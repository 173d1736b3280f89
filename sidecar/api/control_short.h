#pragma once
/* POST /pgvigil/short-lease (N1): the synchronous standby's response to its leader. */
#include "sidecar/api/control.h"
#include "sidecar/core/machine.h"

/* Replies to the request. `seed` is as for short_grant_process. */
void control_short_answer(const struct view *view, int64_t seed, machine_send_fn *send, void *arg,
                          const struct api_control_request *request, struct api_pending *pending);
