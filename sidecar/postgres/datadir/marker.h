#pragma once
/* The marker file <state_dir>/incomplete. While it exists, the contents of the data directory are
 * not a usable database. It is made durable before the first change to a directory that is
 * populated or emptied in place, and removed after the last. Thread pool only. */
#include "sidecar/postgres/datadir/paths.h"

#define MARKER_FILE "incomplete"

enum marker {
    MARKER_NONE,
    MARKER_PARTIAL,
    MARKER_BOOTSTRAPPED, /* complete, but not yet chosen as the new cluster's data */
    MARKER_OUTDATED,     /* PostgreSQL has since run there, or other data was moved there */
    MARKER_UNREADABLE,   /* I2: it is not known whether a marker exists */
};

enum marker marker_read(const struct pg_paths *paths);
const char *marker_path(char buffer[LIMIT_PATH], const struct pg_paths *paths);

/* Writes the marker file. `owner` is NULL, or a data directory whose separate WAL directory and
 * tablespaces are listed in it for removal, in addition to those of an earlier marker. */
enum err_code marker_write(const struct pg_paths *paths, enum marker marker, const char *owner,
                           struct err *err);
enum err_code marker_remove(const struct pg_paths *paths, struct err *err);

/* Empties the WAL directory and tablespaces that the marker records. From other directories that
 * the data directory links to, removes only files created after the marker, because older ones may
 * belong to a backup. */
enum err_code marker_clear_linked_directories(const struct pg_paths *paths, struct err *err);
