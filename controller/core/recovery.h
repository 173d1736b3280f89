#pragma once
/* Applies a rollback or a corrected upgrade to a cluster that has no primary or whose bootstrap
 * fails. The ordinary rollout needs a healthy cluster and would wait indefinitely. No I/O. */
#include "controller/core/rollout.h"

enum {
    RECOVERY_WAIT_MS = 30000, /* delay before each pod replacement */
    /* The delay before a replacement that may cost etcd its quorum. */
    RECOVERY_QUORUM_WAIT_MS = 300000,
};

/* The member to send PATCH /config to: the leader if there is one, and the next member after each
 * failure. NULL: no member is registered. */
const struct member *recovery_member_for_config_patch(const struct cluster_view *cluster,
                                                      unsigned failures);

/* Returns true if there is no primary, or the bootstrap has not completed. */
bool recovery_is_stuck(const struct rollout_view *view);

/* The pod to replace once the cluster has been stuck for RECOVERY_WAIT_MS; NULL: none. A
 * replacement pod is up to date, so no pod is chosen twice for the same change. */
const struct pod *recovery_next_pod_to_replace(const struct rollout_view *view);
