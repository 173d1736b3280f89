#pragma once
/* Watches the cluster's keys through two etcd members at once, so that the loss of the primary's
 * node, which hosts one of them, does not delay updates. Each feed keeps its own table of keys, and
 * reads use the one that is further ahead. */
#include <jansson.h>

#include "base/instant.h"
#include "controller/core/view.h"
#include "etcd/kv.h"

struct dcs;

struct dcs_spec {
    struct loop *loop;
    struct etcd *etcd;
    const char *prefix; /* "/service/db/"; borrowed */
    loop_fn *changed;   /* called from the event loop */
    void *arg;
};

struct dcs *dcs_new(const struct dcs_spec *spec);
struct dcs *dcs_free(struct dcs *dcs);
struct etcd *dcs_etcd(const struct dcs *dcs);

/* Fills in the whole view. `known` is false before the first complete read, and whenever no
 * linearizable response has arrived for a second. */
void dcs_fill_cluster_view(struct dcs *dcs, struct mono now, struct cluster_view *ret_view);

/* Has a linearizable read shown that the keys have every change up to that time? A watch can
 * deliver a change after the reply to the request that made it. */
bool dcs_has_changes_until(const struct dcs *dcs, struct mono at);

/* dcs_get returns a key's entry, or NULL. dcs_next iterates in order over the keys below
 * `prefix`, starting after `after` ("" to begin), and returns NULL at the end. Entries are valid
 * until control returns to the event loop. */
struct etcd_entry;
const struct etcd_entry *dcs_get(const struct dcs *dcs, const char *name);
const struct etcd_entry *dcs_next(const struct dcs *dcs, const char *prefix, const char *after);

/* Parses the key `prefix` + `name`. Returns a new reference, or NULL if absent or not JSON. */
json_t *dcs_get_json(const struct dcs *dcs, const char *prefix, const char *name);

/* Returns the key's mod revision, or 0 if it is absent. */
int64_t dcs_revision(const struct dcs *dcs, const char *name);

/* Writes a key unconditionally. The caller must free the call before the etcd client is freed. */
struct etcd_call *dcs_put(const struct dcs *dcs, const char *name, const json_t *value,
                          etcd_write_fn *done, void *arg);
/* Like dcs_put, but only if the key is still as dcs_get returns it. */
struct etcd_call *dcs_replace(const struct dcs *dcs, const char *name, const json_t *value,
                              etcd_txn_fn *done, void *arg);
