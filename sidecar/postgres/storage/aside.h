#pragma once
/* Makes way for a clone without deleting anything: the old data directory becomes <data>.old-<time>.
 * A separate WAL directory or tablespace moves to <directory>.old-<time> if that is on the same volume,
 * and otherwise into the old data directory. Everything here blocks: thread pool only. */
#include <stdint.h>

#include "sidecar/postgres/datadir/place.h"

#define ASIDE_INFIX ".old-"

unsigned aside_count(const struct place *place);
/* ERR_LIMIT if a clone does not fit beside the old data. `source_bytes`: the size of the source's
 * default tablespace, or 0. */
enum err_code aside_check_room(const struct place *place, uint64_t source_bytes, struct err *err);
enum err_code aside_move(const struct place *place, struct err *err);

/* For a WAL directory or tablespace whose data directory is lost. Both refuse a directory that a
 * running server uses. The first deletes WAL of the cluster `system_id`, after saving the unarchived
 * files; the second moves the entries that start with `prefix` aside. */
enum err_code orphan_clear_wal(const struct place *place, const char *directory, uint64_t system_id,
                               struct err *err);
enum err_code orphan_move_tablespace(const struct place *place, const char *directory,
                                     const char *prefix, struct err *err);
