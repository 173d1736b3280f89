#pragma once
/* The cluster state as last seen in etcd: a table of the keys under the cluster's prefix, loaded by
 * one range request and kept current by a watch from that revision. This module makes no decisions;
 * it calls `changed` when the view is stale.
 *
 * This process's own writes enter the table at once (cluster_cache_write), so their later watch
 * events change nothing. If the watch is lost or compacted, or a read shows that it lags, the
 * prefix is read again and the watch is reopened on another endpoint. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"
#include "loop/loop.h"
#include "sidecar/core/election/record.h"
#include "sidecar/core/view/view.h"

struct cluster;
struct etcd;
struct etcd_kv;

struct cluster_spec {
    struct loop *loop;
    struct etcd *etcd;
    const char *prefix; /* "/service/demo/"; copied */
    const char *self;   /* copied */
    int64_t ttl_ms;
    loop_fn *changed; /* called from the loop when the table or etcd's reachability changes */
    void *arg;
};

/* Starts reading from etcd at once. */
struct cluster *cluster_new(const struct cluster_spec *spec);
struct cluster *cluster_free(struct cluster *cluster);
void cluster_set_ttl(struct cluster *cluster, int64_t ttl_ms);

/* Fills etcd's part of the view, except for the peers' responses (observe/peers.h). It also queries
 * whether the last leader's unreleased lease still exists (L7), at most every 500 ms. */
void cluster_fill_view(struct cluster *cluster, struct mono now, struct dcs_view *ret_view);
/* Returns etcd's cluster ID and /sync revision, to compare with state.json once `loaded` (S6). */
struct dcs_identity cluster_identity(const struct cluster *cluster);

/* One key, named without the prefix ("config", "members/a"). The strings are valid until control
 * returns to the event loop. */
struct cluster_key {
    const char *name;
    const char *value; /* 0-terminated, may be "" */
    size_t len;
    int64_t create_revision;
    int64_t mod_revision;
    int64_t lease;
};
bool cluster_get(const struct cluster *cluster, const char *name, struct cluster_key *ret_key);
/* Returns only the key's value, or NULL if the key is absent. */
const char *cluster_value(const struct cluster *cluster, const char *name);
/* Iterates over the keys under `prefix` in order: finds the first one after `after` ("" to
 * begin). */
bool cluster_next(const struct cluster *cluster, const char *prefix, const char *after,
                  struct cluster_key *ret_key);

size_t cluster_count_keys(const struct cluster *cluster); /* at most LIMIT_KEYS */
const char *cluster_prefix(const struct cluster *cluster);
/* Returns the name with the prefix; the caller frees it. */
char *cluster_full_key(const struct cluster *cluster, const char *name);
const char *cluster_self(const struct cluster *cluster);
int64_t cluster_revision(const struct cluster *cluster); /* the highest etcd revision seen */
/* Wall-clock time of the last response from etcd, for dcs_last_seen; 0: never. */
struct wall cluster_last_seen(const struct cluster *cluster);

/* --- for modules that write to etcd --- */

/* Caches a key that a response returned. `kv->key` has no prefix. */
void cluster_cache_key(struct cluster *cluster, const struct etcd_kv *kv);
/* Caches a key that this process wrote. The cached create revision is kept; a new key gets
 * `revision`. */
void cluster_cache_write(struct cluster *cluster, const char *name, const char *value,
                         int64_t revision, int64_t lease);
/* Records that the key did not exist at `revision`. */
void cluster_cache_absence(struct cluster *cluster, const char *name, int64_t revision);
/* Records a linearizable response to a request sent at `sent`, with the revision and Raft term from
 * its header (0: unknown). */
void cluster_record_response(struct cluster *cluster, struct mono sent, int64_t revision,
                             uint64_t term);
/* Reloads the table, as needed after a lost reply. The view is not `loaded` until that
 * completes. */
void cluster_resync(struct cluster *cluster);
/* Reloads the table, and moves the watch to an endpoint that responds (N4). */
void cluster_reload_from_any_endpoint(struct cluster *cluster);
