#pragma once
/* The standby's side of the short lease: which requests it agrees to (N1), and when it may release the
 * leader key of a lost node (N4). Its state is view->memory.grant. */
#include <stdint.h>

#include "cluster/short_request.h"
#include "sidecar/core/view/view.h"

/* Returns the number by which the leader knows this grantor. `seed` is random, and fixed for the
 * process. */
int64_t short_grant_process(const struct view *view, int64_t seed);
bool short_grant_agrees(const struct view *view, int64_t seed, const struct short_request *request);
/* Records a request that was agreed to. It came from `address`, no later than `at`. */
void short_grant_record(struct short_grant *grant, const struct short_request *request,
                        struct mono at, const char *address);

/* Does this peer hold a short lease from this member? */
bool short_grant_is_held_by(const struct view *view, const struct peer *peer);
/* Has the holder of the short lease been silent for so long that its node must be probed? */
bool short_grant_probe_is_due(const struct view *view);
/* Returns when a cycle is next due if no further request arrives, or MONO_NEVER. */
struct mono short_grant_next_due(const struct view *view);

/* Collects the evidence for a release. Returns true if etcd must be read again for it. */
bool short_grant_update_memory(struct view *view);
/* May this member release the leader key now? */
bool short_grant_may_release(const struct view *view);
