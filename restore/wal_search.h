#pragma once
/* Reads the archived WAL around a target time with pg_waldump. A search that fails or takes too long
 * finds nothing, and leaves the verdict to the recovery itself.
 *
 * Recovery to a time stops only at the next commit or abort. Before its own commit, DROP DATABASE marks
 * the database as invalid, which no rollback undoes, and removes its files. */
#include "restore/wal_path.h"

struct time_search {
    uint64_t likely; /* the segment in which the files' times suggest that recovery stops */
    uint64_t needed; /* recovery certainly reads up to this segment; 0: not known */
    lsn_t drop; /* it would replay an uncommitted DROP DATABASE, which does its harm from here on */
};

struct time_search wal_search_time(const struct recovery *recovery, const struct wal_path *path);

/* A row of pg_database. */
struct database_row {
    unsigned long file, block, offset;
};

/* Returns the record that last overwrote the row before `before`, or LSN_NONE. */
lsn_t wal_search_invalidation(const struct recovery *recovery, struct database_row row,
                              lsn_t before);
/* A format for that record and the timeline. */
#define WAL_SEARCH_OFFER                                                                           \
    "To stop just before it, restore with \"--lsn %s --exclusive --timeline %u\""
