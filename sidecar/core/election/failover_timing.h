#pragma once
/* Tracks when a /failover request was written. A request can accept a loss of commits only if it is
 * recent and was written after the leader key disappeared (docs/internals/design.md, "Leader
 * race"). */
#include <stdint.h>

#include "base/instant.h"
#include "sidecar/core/view/view_dcs.h"

/* All zero: nothing is known. */
struct failover_timing {
    int64_t leader_lost_revision; /* at or after the leader key's deletion; 0: the key exists */
    int64_t request_revision;
    struct mono request_seen_at; /* MONO_NEVER: the request existed when the keys were first read */
    bool read_once;
};

/* The etcd revisions that this member has seen so far. */
struct key_progress {
    bool loaded;
    int64_t revision;
    int64_t renewed_revision; /* of the renewal record (L7), which only a leader writes */
    /* at which the leader key was reported absent; 0: it was not */
    int64_t leader_deleted_revision;
};

/* Notes the loss of the leader key or a new request. Call it after each change in etcd. */
void failover_timing_update(struct failover_timing *timing, const struct dcs_view *dcs,
                            struct key_progress progress, struct mono now);
/* Forgets when the leader was lost. Call it when etcd has been replaced or restored (S6). */
void failover_timing_reset(struct failover_timing *timing);
/* Sets the age of the /failover request in the view, and whether it followed the leader's loss. */
void failover_timing_fill(const struct failover_timing *timing, struct dcs_view *dcs,
                          struct mono now);
