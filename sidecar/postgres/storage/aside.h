#pragma once
/* Moves old data aside for a clone, without deleting anything: the data directory becomes
 * <data>.old-<time>. A separate WAL directory or tablespace moves to <directory>.old-<time> if that
 * is on the same volume, and otherwise into the old data directory. Everything here blocks: thread
 * pool only. */
#include <stdint.h>

#include "sidecar/postgres/datadir/paths.h"

#define ASIDE_INFIX ".old-"

unsigned count_old_data_dirs(const struct pg_paths *paths);
/* ERR_LIMIT if a clone does not fit beside the old data. `source_bytes`: the size of the source's
 * default tablespace, or 0. */
enum err_code check_space_beside_old_data(const struct pg_paths *paths, uint64_t source_bytes,
                                          struct err *err);
enum err_code move_data_dir_aside(const struct pg_paths *paths, struct err *err);
/* For unarchived WAL of another major version, which must not enter this version's archive. */
enum err_code move_spool_aside(const struct pg_paths *paths, struct err *err);

/* For a WAL directory or tablespace whose data directory is lost. Both refuse a directory that a
 * running server uses. orphan_clear_wal() saves the unarchived files and then deletes the WAL of
 * cluster `system_id`. orphan_move_tablespace() moves the entries that start with `prefix`
 * aside. */
enum err_code orphan_clear_wal(const struct pg_paths *paths, const char *directory,
                               uint64_t system_id, struct err *err);
enum err_code orphan_move_tablespace(const struct pg_paths *paths, const char *directory,
                                     const char *prefix, struct err *err);
