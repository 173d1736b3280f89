#pragma once
/* Runs a query in each database of the local server in turn, and collects the distinct values. */
#include "sidecar/postgres/server.h"

/* `lines` has one value on each line. `error` is NULL if the list is complete. */
typedef void database_walk_fn(void *arg, const char *lines, const char *error);

struct database_walk_spec {
    /* Both are borrowed, and return one column. The first runs only once, and may be NULL. */
    const char *server_sql, *sql;
    /* If set, a database whose query fails adds this text and its name, and the walk goes on. */
    const char *failure_prefix;
    database_walk_fn *done; /* called once, unless the walk is freed first; must not free it */
    void *arg;
};

struct database_walk *database_walk_start(const struct pg_server *server,
                                          const struct database_walk_spec *spec);
struct database_walk *database_walk_free(struct database_walk *walk);
