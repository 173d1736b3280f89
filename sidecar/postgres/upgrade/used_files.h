#pragma once
/* Lists the files of PostgreSQL's installation that the local server's databases and settings use,
 * in the format of upgrade/installed.h. */
#include "sidecar/postgres/server.h"

/* `error` is NULL if the list is complete. */
typedef void used_files_fn(void *arg, const char *lines, const char *error);

/* Calls `done` once, unless the result is freed first. `done` must not free it. */
struct used_files *used_files_list(const struct pg_server *server, used_files_fn *done, void *arg);
struct used_files *used_files_free(struct used_files *files);
