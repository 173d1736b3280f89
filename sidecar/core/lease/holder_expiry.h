#pragma once
/* Determines when a leader that did not release its key can no longer be accepting writes (L7).
 * etcd can end a lease early, so the lease must be gone and one ttl must have passed since its last
 * renewal was seen. */
#include <stdint.h>

#include "base/instant.h"
#include "sidecar/core/view/view_dcs.h"

/* All zero: nothing is known. */
struct holder_expiry {
    int64_t gone_lease;       /* a lease that etcd has reported as nonexistent; 0: none */
    int64_t renewed_revision; /* of the renewal record; 0: none was seen */
    struct mono renewed_at;   /* when that revision was first seen */
    int64_t renewed_ttl_ms;
};

/* A successful LeaseTimeToLive request for the lease of a holder record. */
struct holder_lease_reply {
    int64_t lease_id;
    int64_t record_revision; /* the holder record's mod_revision */
    uint64_t known_term;     /* the highest raft term that this member has seen */
    int64_t ttl_s;           /* this field and the following ones are from the response */
    int64_t revision;
    uint64_t term;
};

/* Notes when the leader's last lease renewal was seen. Call it after each change in etcd. A renewal
 * that is older than this process counts as written now. */
void holder_expiry_note_renewal(struct holder_expiry *expiry, int64_t revision, int64_t ttl_ms,
                                struct mono now);
/* Processes a LeaseTimeToLive reply. Returns true if it proves that the leader's lease is gone. */
bool holder_expiry_note_lease_reply(struct holder_expiry *expiry,
                                    const struct holder_lease_reply *reply);
/* Forgets the last leader's lease. Call it when etcd has been replaced or restored (S6). */
void holder_expiry_reset(struct holder_expiry *expiry);

/* There is no leader key, and the last leader's lease is not yet known to be gone. */
bool holder_expiry_needs_lease_query(const struct holder_expiry *expiry,
                                     const struct dcs_view *dcs);
/* Returns the time from which the last leader counts as gone, or MONO_NEVER if that is not known or
 * there is nothing to wait for. */
struct mono holder_expiry_time(const struct holder_expiry *expiry, const struct dcs_view *dcs,
                               int64_t ttl_ms);
