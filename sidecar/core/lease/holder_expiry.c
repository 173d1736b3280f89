#include "sidecar/core/lease/holder_expiry.h"

void holder_expiry_note_renewal(struct holder_expiry *expiry, int64_t revision, int64_t ttl_ms,
                                struct mono now)
{
    if (revision == 0 || revision == expiry->renewed_revision)
        return;
    expiry->renewed_revision = revision;
    expiry->renewed_at = now;
    expiry->renewed_ttl_ms = ttl_ms;
}

/* Trusts "lease not found" only from an etcd member that is in the current raft term and has
 * applied the holder record. The lease was granted before that record, so such a member would know
 * it. */
bool holder_expiry_note_lease_reply(struct holder_expiry *expiry,
                                    const struct holder_lease_reply *reply)
{
    bool current = reply->term >= reply->known_term && reply->revision >= reply->record_revision;
    if (reply->ttl_s >= 0 || !current)
        return false;
    expiry->gone_lease = reply->lease_id;
    return true;
}

void holder_expiry_reset(struct holder_expiry *expiry)
{
    expiry->gone_lease = 0;
    expiry->renewed_revision = 0;
}

static bool key_was_lost(const struct dcs_view *dcs)
{
    return dcs->loaded && !dcs->leader_exists && dcs->holder.exists && !dcs->holder.released;
}

bool holder_expiry_needs_lease_query(const struct holder_expiry *expiry, const struct dcs_view *dcs)
{
    return key_was_lost(dcs) && dcs->holder.lease_id != expiry->gone_lease;
}

struct mono holder_expiry_time(const struct holder_expiry *expiry, const struct dcs_view *dcs,
                               int64_t ttl_ms)
{
    if (!key_was_lost(dcs) || expiry->gone_lease == 0 || dcs->holder.lease_id != expiry->gone_lease)
        return MONO_NEVER;
    if (expiry->renewed_revision == 0)
        return (struct mono){ 0 };
    return mono_add(expiry->renewed_at,
                    expiry->renewed_ttl_ms > ttl_ms ? expiry->renewed_ttl_ms : ttl_ms);
}
