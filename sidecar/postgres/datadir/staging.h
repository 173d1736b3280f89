#pragma once
/* The staging directory, <data>.new, where a data directory is built before it is renamed into
 * place. Thread pool only. pgvigil's marker file is created first and removed last, so the
 * leftovers of a crash are always recognized. Contents without the marker belong to the
 * administrator and are never removed. */
#include "base/err.h"
#include "sidecar/postgres/datadir/paths.h"

/* Creates a staging directory that has only the marker file. Errors: ERR_REFUSED if pgvigil did not
 * create the existing one. */
enum err_code staging_prepare(const struct pg_paths *paths, struct err *err);
/* Call before each attempt to populate <data>.new/data. Removes the leftovers of the previous
 * attempt. `own` means that initdb or pg_basebackup populates it, so a separate WAL directory is
 * emptied with it. The targets of other links are kept and logged. */
enum err_code staging_begin_attempt(const struct pg_paths *paths, bool own, struct err *err);
/* Call after staging_begin_attempt with `own`. Records the tablespace directories that will be
 * populated, one per line in the form "/space/PG_17_". Those that are empty now will be cleaned up
 * with the staged data. "" records none. */
enum err_code staging_record_tablespaces(const struct pg_paths *paths, const char *folders,
                                         struct err *err);
/* Call before the staged data is moved into place. From then on, its WAL directory and tablespaces
 * are in use and are not cleaned up. */
enum err_code staging_keep_linked_dirs(const struct pg_paths *paths, struct err *err);
/* Marks <data>.new/data as complete. `kind` is "initdb" or "clone". */
enum err_code staging_mark_complete(const struct pg_paths *paths, const char *kind,
                                    struct err *err);
/* Returns whether a complete data directory of that kind is staged. */
bool staging_is_complete(const struct pg_paths *paths, const char *kind);
/* Renames the staged directory to <data>, which must be missing or empty. Idempotent. */
enum err_code staging_install(const struct pg_paths *paths, struct err *err);
/* Removes the staging directory, if any. Errors: ERR_REFUSED if pgvigil did not create it. */
enum err_code staging_remove(const struct pg_paths *paths, struct err *err);
/* Deletes <data>. It is first renamed into the staging directory, so that a half-deleted directory
 * is never mistaken for a complete one. */
enum err_code staging_remove_data_dir(const struct pg_paths *paths, struct err *err);
