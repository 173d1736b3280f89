#pragma once
/* Decisions about disk space. All sizes are in bytes. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"

#include "base/limits.h"
#include "base/volume.h"

struct slot_usage {
    char name[LIMIT_NAME];
    uint64_t retained;
    bool lost; /* invalidated, and not one that pgvigil recreates */
};

struct storage_usage {
    struct volume data, wal, etcd;
    struct mono measured_at;  /* `data`, `wal` and `slots`; 0: never */
    unsigned set_aside;       /* old data directories */
    uint64_t archive_pending; /* number of files */
    uint64_t archive_lag_s;   /* age of the oldest file in pg_wal that awaits archiving */
    size_t n_slots;
    struct slot_usage *slots; /* borrowed */
};

/* Less than 10 % is free. `was_low` raises the threshold, so that the alarm does not flap. */
bool space_is_low(struct volume volume, bool was_low);
bool space_lacks_inodes(struct volume volume, bool was_low);

enum slot_pressure {
    SLOT_FINE,
    SLOT_WARN,    /* the slot retains more than half as much WAL as there is free space */
    SLOT_RELEASE, /* the slot retains more WAL than there is free space */
};
/* Rates the WAL that a slot retains. Up to `kept_anyway` (wal_keep_size) it costs no space. */
enum slot_pressure space_slot_pressure(struct volume wal, uint64_t retained, uint64_t kept_anyway);

/* Is there room to retry a rewind, which copies the `wal` that the leader has written since? */
bool space_allows_rewind(struct volume volume, uint64_t wal);

/* The free space required to add `bytes` to the volume and still keep a reserve. */
uint64_t space_required(struct volume volume, uint64_t bytes);
