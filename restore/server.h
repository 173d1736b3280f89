#pragma once
/* A private PostgreSQL server on restored data. It ignores the configuration in the backup, has no
 * network listener, does not archive, and runs no subscriptions, background workers or autovacuum. */
#include "restore/child.h"
#include "restore/options.h"
#include "restore/repository.h"
#include "restore/server_log.h"

struct server;
typedef enum err_code server_use_fn(const struct server *server, struct err *err);

struct server {
    const struct options *options;
    const struct destination *destination;
    char bin_dir[LIMIT_PATH]; /* with a trailing slash; "": PATH */
    int version;
    uint32_t timeline; /* 0: the backup's */
    uint64_t
        give_up_after;  /* a segment position past which the target is known not to be; 0: none */
    server_use_fn *use; /* called once recovery has ended */
    void *arg;
    struct child *postmaster; /* for the `beside` of clients */
    struct server_log log;
};

/* Finds the programs of a major version. Errors: ERR_INVALID, and those of restore_child_run(). */
enum err_code server_find(struct server *server, const char *version, struct err *err);

/* Recovers to the target, calls `use` and shuts down. On failure `log` tells more. */
enum err_code server_run(struct server *server, struct err *err);

/* Begins the command line of a client program that connects as the superuser. */
void server_client(const struct server *server, const char *program, struct command_line *command);
