#pragma once
/* S6: what the state file records of etcd, and whether the etcd in the view is that one. A member does
 * not race until the newest revision of /sync is on its volume. Part of core/machine.h. */
#include <stdbool.h>
#include <stdint.h>

#include "sidecar/core/accept.h"
#include "sidecar/core/view.h"

struct store_memory {
    bool exists;                  /* false: no file yet (first start, or a new volume) */
    uint64_t etcd_cluster_id;     /* as etcd's header says */
    int64_t sync_revision;        /* highest mod_revision at which /sync was seen */
    struct known_members members; /* the others; nobody: a file of an older version */
};

struct store_identity {
    uint64_t cluster_id;
    /* The mod_revision of /sync; where that does not exist, the revision at which this was seen. */
    int64_t sync_revision;
};

struct record {
    bool read;
    bool broken;                 /* the file cannot be read: no etcd is trusted */
    struct store_memory known;   /* on the disk */
    struct store_memory writing; /* while busy */
    bool busy;
    struct mono retry_at; /* after a failed write; 0: the last write succeeded */
};

/* `file` NULL: it could not be read. */
void record_loaded(struct record *record, const struct store_memory *file);
/* Sets store.same_cluster and store.recording, and ends accept_restored once the accepted etcd is
 * recorded. True: record->writing is to be written. */
bool record_judge(struct record *record, struct view *view, struct store_identity store);
void record_written(struct record *record, struct mono now, bool succeeded);
bool record_is_failing(const struct record *record);

/* Adds the peers that have a member key with a REST URL. */
void record_add_present(const struct store_view *store, struct known_members *list);
