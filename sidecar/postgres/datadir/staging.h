#pragma once
/* The staging directory, <data>.new, where a data directory is built before it is renamed into
 * place. Thread pool only. pgvigil's marker file is created first and removed last, so the
 * leftovers of a crash are always recognized. Contents without the marker belong to the
 * administrator and are never removed. */
#include "base/err.h"
#include "sidecar/postgres/datadir/paths.h"

/* Creates a staging directory that has only the marker file. Errors: ERR_REFUSED if pgvigil did not
 * create the existing one. */
enum err_code fresh_prepare(const struct place *paths, struct err *err);
/* Call before each attempt to populate <data>.new/data. Removes the leftovers of the previous
 * attempt. `own` means that initdb or pg_basebackup populates it, so a separate WAL directory is
 * emptied with it. The targets of other links are kept and logged. */
enum err_code fresh_begin(const struct place *paths, bool own, struct err *err);
/* Call after fresh_begin with `own`. Records the tablespace directories that will be populated, one
 * per line in the form "/space/PG_17_". Those that are empty now will be cleaned up with the staged
 * data. "" records none. */
enum err_code fresh_expect(const struct place *paths, const char *folders, struct err *err);
/* Call before the staged data is moved into place. From then on, its WAL directory and tablespaces
 * are in use and are not cleaned up. */
enum err_code fresh_disown(const struct place *paths, struct err *err);
/* Marks <data>.new/data as complete. `kind` is "initdb" or "clone". */
enum err_code fresh_complete(const struct place *paths, const char *kind, struct err *err);
/* Returns whether a complete data directory of that kind is staged. */
bool fresh_is_complete(const struct place *paths, const char *kind);
/* Renames the staged directory to <data>, which must be missing or empty. Idempotent. */
enum err_code fresh_adopt(const struct place *paths, struct err *err);
/* A missing staging directory is not an error. Errors: ERR_REFUSED if pgvigil did not create it. */
enum err_code fresh_remove(const struct place *paths, struct err *err);
/* Deletes <data>. It is first renamed into the staging directory, so that a half-deleted directory
 * is never mistaken for a complete one. */
enum err_code fresh_remove_data(const struct place *paths, struct err *err);
