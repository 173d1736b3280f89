#pragma once
/* The last configuration that worked, on disk. All functions block (thread pool only).
 *
 *   parameters        name to value
 *   started           this member's server has started with `parameters`
 *   accepted          name to value: postgresql.parameters as the server last validated them
 *   base              the same for the base file and its includes
 *   pg_hba.conf, pg_ident.conf   the last contents known to be valid
 *   hba_unverified    other contents have been written since
 *   fallback          {rejected, values, reason} while the server runs on `values` instead
 *
 * The member's own copy is in the state directory. A second one in PGDATA reaches new members with
 * their base backup. */
#include "sidecar/postgres/datadir/paths.h"
#include "json/json.h"

/* Returns the saved configuration as a new object; if unreadable, builds it from the current
 * files. */
json_t *conf_saved_read(const struct pg_paths *paths);
enum err_code conf_saved_write(const struct pg_paths *paths, const char *json, struct err *err);
/* Returns a new object with pg_hba.conf and pg_ident.conf, each only if pgvigil did not write
 * it. */
json_t *conf_read_unmanaged_auth_files(const struct pg_paths *paths);
