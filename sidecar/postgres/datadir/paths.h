#pragma once
/* The paths and the address of the local PostgreSQL server. The paths are computed once from the
 * configuration. The address is that of the running server; a new one takes effect at the next
 * start.
 *
 * pgvigil keeps its state in state_dir, not in PGDATA. A new data directory is built in the staging
 * directory <data>.new, which gets a marker file, then `data`, then a file that declares it
 * complete. initdb and pg_basebackup require an empty directory, so the marker cannot be inside
 * `data`. If PGDATA cannot be renamed, the staging directory is inside it. */
#include <stddef.h>

#include "base/err.h"
#include "base/limits.h"
#include "postgres/files.h"
#include "settings/config.h"

#define STAGING_DIR_NAME "pgvigil.new"
#define LOST_AND_FOUND "lost+found"

struct pg_paths {
    char data[LIMIT_PATH]; /* PGDATA, without a trailing slash */
    char parent[LIMIT_PATH];
    bool fixed;                /* PGDATA cannot be renamed; see data_dir_is_unrenamable */
    char conf_dir[LIMIT_PATH]; /* postgresql.conf, pg_hba.conf, pg_ident.conf */
    char state_dir[LIMIT_PATH];
    char pgpass[LIMIT_PATH];
    char own_pgpass[LIMIT_PATH]; /* see pgpass.h; "" with the default file */
    /* The staging directory: <data>.new, or <data>/pgvigil.new if PGDATA cannot be renamed. */
    char staging[LIMIT_PATH];
    char staging_data[LIMIT_PATH];   /* <data>.new/data */
    char staging_marker[LIMIT_PATH]; /* <data>.new/pgvigil: pgvigil may delete the directory */
    char staging_done[LIMIT_PATH];   /* <data>.new/complete: "initdb" or "clone" */
    char rewinding[LIMIT_PATH];      /* <state_dir>/rewinding: pg_rewind has not finished */
    char post_bootstrap[LIMIT_PATH]; /* <state_dir>/post_bootstrap: the script is due */
    char slots[LIMIT_PATH];          /* <state_dir>/slots: the slots that pgvigil created */
    char local_host[LIMIT_URL];      /* socket directory or IP address for local connections */
    int port;
};

enum { PG_PATHS_MAX_LEN = LIMIT_PATH - 64 };

/* Computes the paths. Accesses the disk, so call it before the loop runs. Errors: ERR_INVALID. */
enum err_code pg_paths_init(const struct config *config, struct pg_paths *ret_paths,
                            struct err *err);
/* Sets the local host and port of a server that is started with `config`. Returns false if
 * postgresql.listen is invalid. */
bool pg_paths_set_address(const struct config *config, struct pg_paths *paths);

/* Returns the directory for files that must survive the replacement of the data directory. */
static inline const char *pg_paths_outside_data(const struct pg_paths *paths)
{
    return paths->fixed ? paths->state_dir : paths->parent;
}

/* Returns an existing directory on the data volume. */
static inline const char *pg_paths_data_volume(const struct pg_paths *paths)
{
    return paths->fixed ? paths->data : paths->parent;
}

/* Returns the host name to verify in the local server's certificate: "localhost" for a loopback
 * address, as in Patroni, and otherwise `address` itself. */
const char *local_tls_host_name(const char *address);
