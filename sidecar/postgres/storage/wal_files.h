#pragma once
/* The segment and history files in pg_wal. Everything here blocks: thread pool only. */

#include <stdint.h>
#include <sys/stat.h>

#include "base/err.h"
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/paths.h"

/* True if the file is a complete segment that contains the WAL that its name indicates. The name
 * alone is no proof, because PostgreSQL recycles old segments by renaming them. */
bool wal_segment_matches_name(const char *directory, const char *name, uint64_t segment_size);
/* True if the file is a recycled or preallocated segment that has not been written to yet. */
bool wal_segment_is_unused(const char *directory, const char *name, uint64_t segment_size);
/* True if rewound_wal_erase has made this file to stand in for the new timeline's. The mark is the
 * modification time, because it ends when PostgreSQL writes or replaces the file. */
static inline bool wal_segment_is_stand_in(const struct stat *segment)
{
    return segment->st_mtime == 0;
}
/* Removes the preallocated segments past `after` that hold only zeros. pg_waldump reads the segment
 * size from whichever file it lists first, and fails if that file is zeroed. */
void wal_remove_zeroed_segments(const char *directory, uint64_t segment_size, lsn_t after);

/* Returns `path`, set to the history file of a timeline in the data directory `data`. */
const char *wal_history_path(char path[LIMIT_PATH], const char *data, uint32_t tli);

/* Overwrites a segment of `size` bytes with zeros from `offset` on, durably. */
enum err_code wal_zero_from(const char *path, uint64_t offset, uint64_t size, struct err *err);
/* Discards the WAL of timeline `tli` from `end` on. An interrupted call can be repeated. */
enum err_code wal_trim(const struct pg_paths *paths, uint32_t tli, uint64_t segment_size, lsn_t end,
                       struct err *err);

/* Reads from backup_label the LSN at which recovery of a base backup or a rewound directory starts.
 * Errors: ERR_NOT_FOUND (there is no backup_label), ERR_PROTOCOL, ERR_SYSTEM. */
enum err_code wal_read_backup_start_lsn(const struct pg_paths *paths, lsn_t *ret_start,
                                        struct err *err);

/* ---- reserved timelines ---- */

/* Keeps a promotion from reusing a timeline ID that another server has archived. PostgreSQL chooses
 * the first ID that has no history file, and a standby does not search the archive for it. An empty
 * history file in pg_wal reserves an ID; no standby can follow that timeline. */

/* Before a promotion from timeline `own`, reserves the IDs up to `foreign`. The files stay
 * afterwards, because standbys fetch every history file up to the primary's. */
enum err_code timelines_reserve(const char *data, uint32_t own, uint32_t foreign, struct err *err);
/* Returns the highest timeline that has a history file in pg_wal, or 0. */
enum err_code timelines_newest(const char *data, uint32_t *ret_tli, struct err *err);
/* Removes the history files of timeline `first` and the later ones, newest first. */
enum err_code timelines_remove_from(const char *data, uint32_t first, struct err *err);
/* Before a start, removes the reservations of a promotion that did not happen. PostgreSQL would
 * treat a reserved timeline as the latest, and refuse to start. */
enum err_code timelines_release_unused(const char *data, struct err *err);
