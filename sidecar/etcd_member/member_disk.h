#pragma once
/*
 * The files that the etcd member's decisions depend on (E1): etcd's data, PGDATA, and the marker
 * file on both volumes. Jobs run in the thread pool, one at a time.
 */
#include <stdint.h>

#include "base/limits.h"
#include "loop/loop.h"
#include "settings/config.h"
#include "sidecar/core/membership/member_view.h"

/*
 * The marker files are <parent of etcd's data>/pgvigil/mark.json and, on data nodes,
 * <state_dir>/mark.json.
 */
struct member_disk_facts {
    bool data;  /* etcd has a write-ahead log, or that cannot be ruled out; likewise pgdata */
    bool plain; /* with pgvigil.tls: the data belongs to a member without TLS */
    bool pgdata;
    uint32_t origin; /* see member_peer_status */
    bool marker;     /* a marker file exists on some volume, readable or not */
    bool complete;   /* every volume has the same marker file */
    /* The first readable marker; etcd's volume comes before PostgreSQL's. */
    struct member_marker contents;
    char last_error[LIMIT_REASON]; /* "": none */
};

enum member_disk_job {
    MEMBER_DISK_SCAN,
    MEMBER_DISK_WRITE_MARKER,  /* writes the marker file on every volume */
    MEMBER_DISK_REMOVE_MARKER, /* removes the marker files */
    MEMBER_DISK_SET_ASIDE,     /* renames etcd's data; the last two copies are kept */
};

struct member_disk;

/* Calls `changed` after each job. Every job ends with a scan. */
struct member_disk *member_disk_new(struct loop *loop, const struct config *config,
                                    loop_fn *changed, void *arg);
struct member_disk *member_disk_free(struct member_disk *disk);

bool member_disk_busy(const struct member_disk *disk);
/* Returns the result of the last scan, or NULL before the first. */
const struct member_disk_facts *member_disk_facts(const struct member_disk *disk);
/* Starts a job unless one is running. `marker` is used only with MEMBER_DISK_WRITE_MARKER. */
void member_disk_run(struct member_disk *disk, enum member_disk_job kind,
                     const struct member_marker *marker);
/* Moves etcd's data aside, if there is any, and removes the marker files (E7). Blocks. */
enum err_code member_disk_discard(const struct config *config, struct err *err);
/* Scans on the calling thread. */
void member_disk_scan(const struct config *config, struct member_disk_facts *ret_facts);
