#pragma once
/* A local copy of the keys under a prefix, sorted by name. Updates may arrive twice or out of
 * order, because the caller's writes, reads and the watch run concurrently, so only an update with
 * a higher revision changes an entry. A deleted key stays as a tombstone until no older update can
 * arrive. */
#include <stddef.h>
#include <stdint.h>

#include "etcd/kv.h"

struct etcd_entry {
    char *name;  /* without the prefix */
    char *value; /* NUL-terminated; NULL: deleted at mod_revision */
    size_t len;
    int64_t create_revision;
    int64_t mod_revision;
    int64_t lease;
    uint64_t memo[2];  /* numbers that the reader has derived from this value; 0: none */
    bool error_logged; /* its value is invalid, and this has been logged */
    bool in_snapshot;  /* it is present in the snapshot that is being loaded */
};

struct etcd_table {
    size_t n;
    size_t capacity;
    struct etcd_entry *entries;
};

void etcd_table_done(struct etcd_table *table);

/* Returns NULL if the key is unknown or deleted. The entry is valid until the next change. */
struct etcd_entry *etcd_table_find(const struct etcd_table *table, const char *name);
/* Returns the revision of the key's last known change, including a deletion; 0 if it is unknown. */
int64_t etcd_table_revision(const struct etcd_table *table, const char *name);
/* Returns the first existing entry whose name begins with `prefix` and sorts after `after`. */
struct etcd_entry *etcd_table_next(const struct etcd_table *table, const char *prefix,
                                   const char *after);

/* Stores a key, named without the prefix. If create_revision is 0, an existing key keeps its own
 * and a new key gets mod_revision. Returns true if the table changed, and false if the update is
 * not newer or the table is full (see etcd_table_full). */
bool etcd_table_put(struct etcd_table *table, const struct etcd_kv *kv);
bool etcd_table_delete(struct etcd_table *table, const char *name, int64_t revision);
bool etcd_table_full(const struct etcd_table *table);

/* To load a snapshot of the whole prefix at `revision`, call etcd_table_begin_snapshot, put each
 * key, and call etcd_table_end_snapshot. That deletes the entries that are neither in the snapshot
 * nor newer than it, and returns true if there were any. */
void etcd_table_begin_snapshot(struct etcd_table *table);
bool etcd_table_end_snapshot(struct etcd_table *table, int64_t revision);

/* Removes tombstones up to `revision`. Call it once no older update can arrive. */
void etcd_table_purge_tombstones(struct etcd_table *table, int64_t revision);
