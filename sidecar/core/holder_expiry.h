#pragma once
/* L7: when a leader that did not release its key can no longer be accepting writes. etcd can end a lease
 * early, so the lease must be gone and one ttl must have passed since its last renewal was seen. */
#include <stdbool.h>
#include <stdint.h>

#include "base/instant.h"
#include "sidecar/core/view_store.h"

/* All zero: nothing is known. */
struct holder_expiry {
    int64_t gone_lease;       /* etcd has reported that it does not exist; 0: none */
    int64_t renewed_revision; /* of the renewal record; 0: none was seen */
    struct mono renewed_at;   /* when that revision was first seen */
    int64_t renewed_ttl_ms;
};

/* A successful LeaseTimeToLive request for the lease of a holder record. */
struct holder_lease_reply {
    int64_t lease_id;
    int64_t record_revision; /* the holder record's mod_revision */
    uint64_t known_term;     /* the highest raft term that this member has seen */
    int64_t ttl_s;           /* this and the rest are from the response */
    int64_t revision;
    uint64_t term;
};

/* After each change of the keys. A record that is older than this process counts as written now. */
void holder_expiry_see_renewal(struct holder_expiry *expiry, int64_t revision, int64_t ttl_ms,
                               struct mono now);
/* True if the reply proves that the lease is gone. */
bool holder_expiry_see_lease(struct holder_expiry *expiry, const struct holder_lease_reply *reply);
/* S6: etcd was replaced or restored. */
void holder_expiry_forget(struct holder_expiry *expiry);

/* There is no leader key, and the last holder's lease is not yet known to be gone. */
bool holder_expiry_needs_query(const struct holder_expiry *expiry, const struct store_view *store);
/* From when the holder counts as gone; MONO_NEVER if that is not known or there is nothing to wait for. */
struct mono holder_expiry_time(const struct holder_expiry *expiry, const struct store_view *store,
                               int64_t ttl_ms);
