#pragma once
/* The differences between a primary cluster and a standby cluster (docs/internals/design.md,
 * "Standby clusters"). A rule or plan that serves both asks for the property that it depends on,
 * and does not read policy.standby_cluster. What only a standby cluster does is in core/remote/
 * and rules_remote.c. */

#include "sidecar/core/view/view.h"

/* The name used for a standby cluster's remote primary. It is not a valid member name. */
#define REMOTE_NAME "remote:primary"

struct cluster_kind {
    /* The leader is promoted and acknowledges commits, which a change of leader must not lose.
     * Otherwise it stays in recovery, and needs neither /sync nor a confirmed position. */
    bool leader_is_primary;
    /* What a member follows and clones while no other member leads; "": nothing. */
    const char *leader_upstream;
    /* The data is a copy of leader_upstream's. Any member's copy may initialize the cluster, the
     * leader's can be rewound or replaced, and every timeline began elsewhere. */
    bool data_is_copy;
    /* /config is written before /initialize, so it does not show that a cluster existed (R3). */
    bool config_comes_first;
};

static inline const struct cluster_kind *cluster_kind(const struct view *view)
{
    static const struct cluster_kind primary = { .leader_is_primary = true, .leader_upstream = "" };
    static const struct cluster_kind standby = { .leader_upstream = REMOTE_NAME,
                                                 .data_is_copy = true,
                                                 .config_comes_first = true };
    return view->policy.standby_cluster ? &standby : &primary;
}
