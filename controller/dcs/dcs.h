#pragma once
/* Watches the cluster's keys through two etcd members at once, so that the loss of the primary's
 * node, which hosts one of them, does not delay updates. Each feed keeps its own table of keys, and
 * reads use the one that is further ahead. */
#include <jansson.h>

#include "base/instant.h"
#include "controller/core/view.h"
#include "etcd/kv.h"

struct store;

struct store_spec {
    struct loop *loop;
    struct etcd *etcd;
    const char *prefix; /* "/service/db/"; borrowed */
    loop_fn *changed;   /* called from the event loop */
    void *arg;
};

struct store *store_new(const struct store_spec *spec);
struct store *store_free(struct store *dcs);
struct etcd *store_etcd(const struct store *dcs);

/* Fills in the whole view. `known` is false before the first complete read, and whenever no
 * linearizable response has arrived for a second. */
void store_fill(struct store *dcs, struct mono now, struct cluster_view *ret_view);

/* store_get returns a key's entry, or NULL. store_next iterates in order over the keys below
 * `prefix`, starting after `after` ("" to begin), and returns NULL at the end. Entries are valid
 * until control returns to the event loop. */
struct etcd_entry;
const struct etcd_entry *store_get(const struct store *dcs, const char *name);
const struct etcd_entry *store_next(const struct store *dcs, const char *prefix, const char *after);

/* Writes a key unconditionally. The caller must free the call before the etcd client is freed. */
struct etcd_call *store_put(const struct store *dcs, const char *name, const json_t *value,
                            etcd_write_fn *done, void *arg);
