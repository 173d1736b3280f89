#pragma once
/* When a /failover request was written. It can accept a loss only if it is recent, and was written after the
 * leader key disappeared (design part 4). */
#include <stdbool.h>
#include <stdint.h>

#include "base/instant.h"
#include "sidecar/core/view_store.h"

/* All zero: nothing is known. */
struct failover_timing {
    int64_t leader_lost_revision; /* not earlier than the key's deletion; 0: it exists */
    int64_t request_revision;
    struct mono request_seen_at; /* MONO_NEVER: it was there when the keys were first read */
    bool read_once;
};

/* How far this member has followed etcd. */
struct key_progress {
    bool loaded;
    int64_t revision;
    int64_t renewed_revision;        /* of the renewal record (L7), which only a leader writes */
    int64_t leader_deleted_revision; /* at which the key was reported absent; 0: it was not */
};

/* After each change of the keys. */
void failover_timing_see(struct failover_timing *timing, const struct store_view *store,
                         struct key_progress progress, struct mono now);
/* S6: etcd was replaced or restored. */
void failover_timing_forget(struct failover_timing *timing);
/* Sets store->failover.age_ms and after_leader_loss. */
void failover_timing_fill(const struct failover_timing *timing, struct store_view *store,
                          struct mono now);
