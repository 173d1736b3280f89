#pragma once
/* pg_rewind fails on a file that it cannot write, and on a symbolic link where the source has a
 * file or directory. TLS keys and log directories are the usual cases. The originals are kept in
 * <data>.rewind-kept while pg_rewind works on writable copies. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

enum err_code rewind_obstacles_remove(const struct pg_paths *paths, struct err *err);
/* Moves the originals back after a rewind, or after the clone that follows an interrupted one. */
enum err_code rewind_obstacles_restore(const struct pg_paths *paths, struct err *err);
