#pragma once
/* PgBouncer's configuration files in run_dir. Writing them blocks, so run_dir should be in
 * memory. */
#include "pooler/config.h"
#include "pooler/core/adapt.h"
#include "pooler/core/follow.h"

#define FILES_MAX_CLIENT_CONN "1000"
#define FILES_INI "pgbouncer.ini"
#define FILES_TEST_DATABASE "pgvigil_test_login" /* an alias with a pool of its own */

enum pgbouncer_build {
    PGBOUNCER_OURS,  /* has every patch in deploy/pgbouncer */
    PGBOUNCER_OTHER, /* runs only in session mode */
};

/* Creates run_dir if needed and locks it. The lock lasts until the descriptor is closed.
 * Refuses a directory with another program's files of PgBouncer's names. */
enum err_code files_lock_run_dir(const struct pooler_config *config, int *ret_fd, struct err *err);

/* Appends "name = value" of one of the settings that follow the load. `quote` surrounds the value. */
void files_add_adapted_setting(const struct pooler_config *config, const struct adapted *adapted,
                               size_t index, const char *quote, struct text *to);

/* The number of those settings. */
size_t files_count_adapted(const struct pooler_config *config, enum pgbouncer_build build);

/* True if the cluster's require_client_tls decides for this pooler. The user's own pg_hba lines
 * decide alone, and so does any client_tls_sslmode but prefer. */
bool files_follow_client_tls(const struct pooler_config *config);

void files_render_ini(const struct pooler_config *config, const struct target *target,
                      const struct adapted *adapted, enum pgbouncer_build build, struct text *to);
enum err_code files_write(const struct pooler_config *config, const struct target *target,
                          const struct adapted *adapted, enum pgbouncer_build build,
                          struct err *err);
/* True if pgbouncer.ini was written for the other mode. */
bool files_have_other_mode(const struct pooler_config *config);
/* Returns the primary saved in pgbouncer.ini, or an empty target if there is none. */
struct target files_read_target(const struct pooler_config *config);
