#pragma once
/* Fills and empties the data directory so that no part of a database is ever taken for a whole one.
 *
 * PostgreSQL's programs write to the staging directory (fresh.h), which is then renamed, or moved entry by
 * entry if the data directory is fixed. A user's command writes to the data directory itself, as in Patroni,
 * or to the staging directory, as it had to in earlier versions. Whatever happens in the data directory
 * itself happens under the marker (marker.h). Thread pool only, and only with the lock (G3). */
#include "sidecar/postgres/datadir/place.h"

enum fill_by {
    FILL_BY_TOOL, /* initdb, pg_basebackup or pgvigil-restore */
    FILL_BY_COMMAND,
    FILL_BY_DELTA, /* a command with keep_data */
};

/* Nothing is in the data directory but lost+found and the staging directory. */
enum err_code fill_is_vacant(const struct place *place, bool *ret_vacant, struct err *err);

/* Before each attempt. ERR_REFUSED: the data directory holds something that no marker disowns. */
enum err_code fill_begin(const struct place *place, enum fill_by by, struct err *err);
/* Removes what failed attempts have left. */
enum err_code fill_abandon(const struct place *place, struct err *err);
/* After an attempt that succeeded: where it has made a data directory; NULL: nowhere. */
const char *fill_result(const struct place *place);

/* That result is a standby's, and becomes the data. */
enum err_code fill_finish_clone(const struct place *place, struct err *err);
/* That result is a new cluster's. It waits, also across a restart, for fill_adopt. */
enum err_code fill_finish_bootstrap(const struct place *place, struct err *err);
/* Where such a result waits; NULL: none does. */
const char *fill_waiting(const struct place *place);
enum err_code fill_adopt(const struct place *place, struct err *err);

/* Gives the data up. With `keep`, its files stay for a command with keep_data; *ret_kept tells if any did. */
enum err_code fill_discard(const struct place *place, bool keep, bool *ret_kept, struct err *err);
