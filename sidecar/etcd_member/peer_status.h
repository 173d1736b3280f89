#pragma once
/*
 * The JSON of GET /pgvigil/etcd (E1): the status that a member's sidecar reports to the others. It
 * contains no secrets. Pure.
 */
#include "base/err.h"
#include "base/text.h"
#include "sidecar/core/membership/member_core.h"

enum { PEER_STATUS_MAX = 3072 };

/* Formats the status as JSON. `reason` describes what the sidecar is doing or waiting for. */
void peer_status_write(struct text *to, const char *name, const struct member_peer_status *status,
                       const char *reason);
/* The response before the first disk scan. It contains no facts that a peer could rely on. */
void peer_status_write_starting(struct text *to, const char *name);

/* Parses a peer's status. Returns ERR_PROTOCOL for a malformed body, for a sidecar that has not
 * scanned its disk yet, and if the sender's name is not `name`. */
enum err_code peer_status_parse(const char *body, size_t len, const char *name,
                                struct member_peer_status *ret_status, struct err *err);

/*
 * Bytes that etcd has received from one peer, according to its /metrics. A live member always sends
 * something: it answers the raft leader, or requests votes. The number of active peers cannot be
 * used: with etcd 3.5.16 it stays at one after the loss of a member that was replaced while this
 * etcd was unreachable.
 */
struct traffic_sample {
    uint64_t id;
    double bytes;
};
size_t peer_traffic_parse(const char *metrics, struct traffic_sample *ret_samples, size_t max);
