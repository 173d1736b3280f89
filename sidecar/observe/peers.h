#pragma once
/* Queries the other members' REST APIs for their WAL positions: before a new leader is chosen, and
 * while a handover waits for the standby (AWAIT_RECEIVED). Requests are sent only on demand and in
 * parallel. They time out after one second, so unreachable peers do not block a failover. */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "loop/loop.h"
#include "sidecar/core/view/view.h"

struct peers;
struct http;
struct http_tls;

struct peers_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls; /* from config.ctl, else from restapi; NULL: none; borrowed */
    loop_fn *changed;           /* called when a request has succeeded or failed */
    void *arg;
};

struct peers *peers_new(const struct peers_spec *spec);
struct peers *peers_free(struct peers *peers);

/* Queries every peer in the view that has an api_url, unless a request to it is in progress or was
 * sent within `min_interval_ms`. */
void peers_request_status(struct peers *peers, const struct dcs_view *view,
                          int64_t min_interval_ms);
/* Fills asked, answered, in_recovery, position and timeline of the peers. An answer counts for 2 s
 * from when its request was sent. */
void peers_fill_view(const struct peers *peers, struct mono now, struct dcs_view *view);
/* True if no request is in progress. */
bool peers_idle(const struct peers *peers);
