#pragma once
/* Builds the PostgreSQL parameters of one member from the defaults, the user's settings and the
 * values that pgvigil enforces. Other modules set synchronous_standby_names (in synchronous mode),
 * primary_conninfo, primary_slot_name and recovery_target*, and also hba_file and ident_file unless
 * the user sets them. */
#include <stddef.h>

#include "base/err.h"
#include "base/text.h"
#include "settings/settings.h"

/* One parameter, and how it is passed to the server. */
struct parameter {
    char *name;        /* lower case */
    char *value;       /* unquoted; the file writer adds the quotes */
    bool command_line; /* passed as --name=value, so ALTER SYSTEM cannot override it */
};

struct parameters {
    size_t n;
    struct parameter *item; /* sorted by name */
};

/* The five parameters that must be at least as high on a standby as on its primary. The values come
 * from pg_controldata. */
struct parameter_floors {
    int64_t max_connections;
    int64_t max_worker_processes;
    int64_t max_wal_senders;
    int64_t max_prepared_transactions;
    int64_t max_locks_per_transaction; /* each field is 0 if unknown */
};

/* Returns the field for the parameter `name`, or 0 if it is none of the five. */
int64_t parameters_floor(const struct parameter_floors *floors, const char *name);

struct parameter_node {
    bool primary; /* false: a standby, whose values are raised to `floors` */
    /* PostgreSQL's version, such as 170004; 0 means 17. Parameters that it lacks are omitted. */
    int server_version;
    struct parameter_floors floors;
    bool needs_archive;       /* a standby that must fetch WAL from the backup repository */
    uint32_t newest_timeline; /* the cluster's newest timeline in that repository; 0 if unknown */
    const json_t
        /* standby_cluster's recovery parameters, if this member follows the remote server. */
        *remote;
    /* Last valid values by name, which replace invalid ones; may be NULL. */
    const json_t *last_valid;
};

/* Builds the member's parameter list. An invalid value is replaced with the last valid one or the
 * default, with a line in `warnings` (may be NULL). listen_addresses, port and cluster_name come
 * from `config`. */
void parameters_build(const struct settings *settings, const struct config *config,
                      const struct parameter_node *node, struct parameters *ret_parameters,
                      struct text *warnings);
void parameters_done(struct parameters *parameters);
/* Returns why postgresql.conf cannot set a parameter of this name, or NULL if it can. */
const char *parameters_name_error(const char *name);
/* Returns the parameter's value (borrowed), or NULL if it is not in the list. */
const char *parameters_get(const struct parameters *parameters, const char *name);
/* Looks up a name case-insensitively in a JSON object of parameters. Returns NULL if it is not
 * set. */
const json_t *parameters_find(const json_t *parameters, const char *name);
/* If commits at this synchronous_commit do not wait until a standby has flushed them, returns the
 * level's usual name; otherwise NULL. `value` may be NULL. */
const char *parameters_weak_commit_level(const char *value);
/* True if changing the parameter requires a restart of PostgreSQL. False for unknown parameters,
 * such as those of extensions; the caller must check pg_settings for them. */
bool parameters_needs_restart(const char *name);
/* Formats a value as SHOW does, in the largest unit that needs no fraction. For shared_buffers,
 * both "262144kB" and "32768" become "256MB". Values of unknown parameters are unchanged. The
 * caller frees the result. */
char *parameters_format_value(const char *name, const char *value);
/* False for a built-in parameter that takes only numbers or keywords. */
bool parameters_may_hold_secret(const char *name);
