#include "etcd/lease.h"

#include "base/clean.h"
#include "etcd_internal.h"

static void on_lease_reply(struct etcd_call *call, const struct etcd_outcome *outcome,
                           const json_t *reply)
{
    struct etcd_lease_result result = { .outcome = *outcome, .sent = call->sent };
    struct json_reader reader = { reply, "lease" };
    struct err err;
    if (outcome->code == ERR_OK &&
        (codec_read_int(reader, "ID", &result.id, &err) != ERR_OK ||
         codec_read_int(reader, "TTL", &result.ttl_s, &err) != ERR_OK ||
         codec_read_int(reader, "grantedTTL", &result.granted_s, &err) != ERR_OK))
        reply_mark_malformed(&result.outcome, &err);
    call->done.lease(call->arg, &result);
}

struct etcd_call *etcd_lease_grant(struct etcd *etcd, int64_t ttl_s, struct etcd_options options,
                                   etcd_lease_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/lease/grant", .reply = on_lease_reply, .done.lease = done,
                                    .arg = arg };
    return call_start(etcd, spec, options, "{\"TTL\":\"%lld\"}", (long long)ttl_s);
}

/* A keepalive is safe to repeat, because `sent` refers to the attempt that was answered. */
struct etcd_call *etcd_lease_keepalive(struct etcd *etcd, int64_t id, struct etcd_options options,
                                       etcd_lease_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/lease/keepalive",   .read = true,       .stream = true,
                                    .reply = on_lease_reply, .done.lease = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%lld\"}", (long long)id);
}

/* A revocation is safe to repeat, because lease IDs are never reused. */
struct etcd_call *etcd_lease_revoke(struct etcd *etcd, int64_t id, struct etcd_options options,
                                    etcd_lease_fn *done, void *arg)
{
    const struct call_spec spec = { "/v3/lease/revoke", .read = true, .reply = on_lease_reply,
                                    .done.lease = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%lld\"}", (long long)id);
}

struct etcd_call *etcd_lease_time_to_live(struct etcd *etcd, int64_t id,
                                          struct etcd_options options, etcd_lease_fn *done,
                                          void *arg)
{
    const struct call_spec spec = { "/v3/lease/timetolive", .read = true, .reply = on_lease_reply,
                                    .done.lease = done, .arg = arg };
    return call_start(etcd, spec, options, "{\"ID\":\"%lld\"}", (long long)id);
}
