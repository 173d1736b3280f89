#pragma once
/* The archived WAL segments that recovery would read, from the chosen backup to the end of the
 * timeline that it follows. Segments are given by number. */
#include "restore/recovery.h"

struct stored_segment {
    uint64_t size;  /* in the repository; 0: it is missing */
    int64_t time_s; /* when it was stored, by the repository's clock */
};

struct wal_path {
    uint64_t first, end;             /* `end` is excluded */
    bool partial;                    /* listing the rest would have taken too long */
    struct stored_segment *segments; /* from `first` on; owned */
};

/* Lists the archive. The caller frees `segments`, even after a failure. */
enum err_code wal_path_list(const struct recovery *recovery, struct wal_path *path,
                            struct err *err);
/* The first segment that is missing, or 0. */
uint64_t wal_path_gap(const struct wal_path *path);
/* The stored size of the segments up to and including `last`. */
uint64_t wal_path_size(const struct wal_path *path, uint64_t last);

/* A segment in which a timeline begins is read from that timeline. */
uint32_t wal_path_timeline(const struct recovery *recovery, uint64_t segment);
const char *wal_path_name(const struct recovery *recovery, uint64_t segment,
                          char ret_name[WAL_NAME_MAX]);
/* The number of the segment with this name, or 0. */
uint64_t wal_path_number(const struct recovery *recovery, const char *name);
