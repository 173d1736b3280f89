#pragma once
/* <state_dir>/incomplete: while it exists, what is in the data directory is not a database. It is made
 * durable before the first change to a directory that is filled or emptied in place, and removed after the
 * last. Thread pool only. */
#include "sidecar/postgres/datadir/place.h"

#define MARKER_FILE "incomplete"

enum marker {
    MARKER_NONE,
    MARKER_PARTIAL,
    MARKER_BOOTSTRAPPED, /* whole, but not yet chosen as the new cluster's data */
    MARKER_OUTDATED,     /* somebody has since run PostgreSQL there, or moved other data there */
    MARKER_UNREADABLE,   /* I2: there may be none */
};

enum marker marker_read(const struct place *place);
const char *marker_path(char buffer[LIMIT_PATH], const struct place *place);

/* `owner` is a data directory whose separate WAL directory and tablespaces go with the marked data, or NULL.
 * Those of an earlier marker stay on record. */
enum err_code marker_write(const struct place *place, enum marker marker, const char *owner,
                           struct err *err);
enum err_code marker_remove(const struct place *place, struct err *err);

/* Empties the WAL directory and tablespaces that are on record. From the others that the data directory
 * links to, it removes only what was created after the marker: they may be a backup's. */
enum err_code marker_clear_linked(const struct place *place, struct err *err);
