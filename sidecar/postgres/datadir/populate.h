#pragma once
/* Populates and empties the data directory so that a partial copy is never mistaken for a complete
 * one.
 *
 * PostgreSQL's programs write to the staging directory, which is then renamed, or moved entry by
 * entry if the data directory cannot be renamed. A user's command writes to the data directory
 * itself, as in Patroni, or to the staging directory, as earlier versions required. The marker file
 * (marker.h) exists during every change in the data directory itself. Thread pool only, and only
 * with the lock (G3). */
#include "sidecar/postgres/datadir/paths.h"

enum populate_mode {
    POPULATE_BY_TOOL, /* initdb, pg_basebackup or pgvigil-restore */
    POPULATE_BY_COMMAND,
    POPULATE_BY_DELTA, /* a command with keep_data */
};

/* Checks whether the data directory is empty, apart from lost+found and the staging directory. */
enum err_code populate_check_empty(const struct pg_paths *paths, bool *ret_empty, struct err *err);

/* Prepares for one attempt to fill the data directory. Errors: ERR_REFUSED if it has contents that
 * no marker file declares incomplete. */
enum err_code populate_begin(const struct pg_paths *paths, enum populate_mode by, struct err *err);
/* Removes the staging directory and the incomplete data that failed attempts have left. */
enum err_code populate_remove_leftovers(const struct pg_paths *paths, struct err *err);
/* After a successful attempt, returns the path of the new data directory; NULL if there is none. */
const char *populate_result_path(const struct pg_paths *paths);

/* Installs the directory from populate_result_path as a standby's data directory. */
enum err_code populate_finish_clone(const struct pg_paths *paths, struct err *err);
/* Marks the directory from populate_result_path as a bootstrapped cluster. It is kept, even across
 * a restart, until populate_install_bootstrap installs it. */
enum err_code populate_finish_bootstrap(const struct pg_paths *paths, struct err *err);
/* Returns the path of a bootstrapped cluster that is waiting for populate_install_bootstrap, or
 * NULL. */
const char *populate_pending_bootstrap(const struct pg_paths *paths);
enum err_code populate_install_bootstrap(const struct pg_paths *paths, struct err *err);

/* Discards the data. With `keep`, the files stay for a command with keep_data, and *ret_kept
 * reports whether there were any. */
enum err_code populate_discard_data(const struct pg_paths *paths, bool keep, bool *ret_kept,
                                    struct err *err);
