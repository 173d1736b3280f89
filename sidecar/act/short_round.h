#pragma once
/* Sends the leader's requests for its short lease, on a timer of its own, and rewrites the holder record
 * to end one. core/lease/short_lease.h makes the decisions. */

#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/act/lease_keeper.h"

struct short_round;
struct http;
struct http_tls;

struct short_round_spec {
    struct loop *loop;
    struct http *http;
    const struct http_tls *tls; /* the settings for calls to peers; NULL: none; borrowed */
    struct etcd *etcd;
    struct cluster *cluster;
    struct lease_keeper *keeper;
    struct config *const *config; /* for the REST login; a reload replaces it */
};

struct short_round *short_round_new(const struct short_round_spec *spec);
struct short_round *short_round_free(struct short_round *round);

/* Call it in every cycle, once the view is complete. While the sidecar `exits`, it gives the short lease
 * up, so that its successor has the rest of the ttl to adopt the leader key (N3). */
void short_round_update(struct short_round *round, const struct view *view, bool exits);
