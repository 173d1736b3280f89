#pragma once
/* A private PostgreSQL server on restored data. It ignores the configuration in the backup, has no
 * network listener, does not archive, and runs no subscriptions, background workers or
 * autovacuum. */
#include "postgres/controldata.h"
#include "program/subprocess.h"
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
    uint32_t timeline; /* timeline to follow; 0 for the backup's own */
    uint64_t
        /* Recovery is abandoned past this segment position, because the target is known not to
         * follow; 0 for no limit. */
        give_up_after;
    server_use_fn *use;           /* called once recovery has ended */
    server_use_fn *set_passwords; /* called after that; may be NULL */
    void *arg;
    struct controldata limits; /* the highest that the data is known to have run with */
    int shortages;             /* attempts that have failed for lack of shared memory */
    struct subprocess
        *postmaster; /* passed as subprocess_spec.background_child to client programs */
    struct server_log log;
};

/* Reads the version of the programs in --bin-dir, or else of those for server.version. */
enum err_code server_read_major(struct server *server, int *ret_major, struct err *err);
/* Finds the programs of a major version. Errors: ERR_INVALID, and those of subprocess_run(). */
enum err_code server_find_programs(struct server *server, const char *version, struct err *err);

/* Recovers to the target, calls `use` and shuts down. After a failure, `log` has the details. */
enum err_code server_recover_and_stop(struct server *server, struct err *err);

/* After a failure: returns true if a limit was too low, and is now higher for another attempt. */
bool server_raise_limits(struct server *server);
enum err_code server_read_control(const struct server *server, const char *data,
                                  struct controldata *ret_control, struct err *err);

/* Begins the command line of a client program that connects as the superuser. */
void server_begin_client_command(const struct server *server, const char *program,
                                 struct command_line *command);
/* The name of the parameter that limits the replication origins. */
const char *server_origins_setting(const struct server *server);
