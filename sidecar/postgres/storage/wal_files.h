#pragma once
/* The segment files of a stopped server. Everything here blocks: thread pool only. */
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/place.h"

/* The file is a complete segment that holds the WAL of its name. The name alone does not tell: PostgreSQL
 * renames old segments to names that it will need later. */
bool wal_segment_is_current(const char *directory, const char *name, uint64_t segment_size);
/* It is such a renamed segment, and has not been written to yet. */
bool wal_segment_is_spare(const char *directory, const char *name, uint64_t segment_size);
/* Removes the preallocated segments past `after` that hold only zeros. pg_waldump takes the segment size from
 * whichever file it lists first, and fails at such a one. */
void wal_remove_blank(const char *directory, uint64_t segment_size, lsn_t after);

/* Discards the WAL of timeline `tli` from `end` on. An interrupted call can be repeated. */
enum err_code wal_trim(const struct place *place, uint32_t tli, uint64_t segment_size, lsn_t end,
                       struct err *err);

/* Where the recovery of a base backup or of a rewound directory starts.
 * Errors: ERR_NOT_FOUND (there is no backup_label), ERR_PROTOCOL, ERR_SYSTEM. */
enum err_code wal_backup_start(const struct place *place, lsn_t *ret_start, struct err *err);
