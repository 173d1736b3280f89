#pragma once
/* pg_rewind fails on a file that it cannot write, and on a symbolic link where the source has a
 * file or directory. TLS keys and log directories are the usual cases. The originals are kept in
 * <data>.rewind-kept while pg_rewind works on writable copies. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

/* True for those names in the data directory whose contents are never moved aside. */
bool is_postgres_directory(const char *name);

/* pg_rewind would replace the log, which explains a crash, with the source's. If `log_directory` is
 * in the data directory, this moves it to the originals. `ret_moved` is its former path, or "". */
void rewind_obstacles_keep_log(const struct pg_paths *paths, const char *log_directory,
                               char ret_moved[LIMIT_PATH]);
enum err_code rewind_obstacles_remove(const struct pg_paths *paths, struct err *err);
/* Moves the originals back after a rewind, or after the clone that follows an interrupted one. */
enum err_code rewind_obstacles_restore(const struct pg_paths *paths, struct err *err);
