#pragma once
/* The texts of the files that we write for Postgres: postgresql.conf (the original is kept as
 * postgresql.base.conf and included; patroni-compat 1.3), pg_hba.conf, pg_ident.conf, the password
 * file. Pure; conf_write.h puts them on the disk. */
#include <stdbool.h>

#include "cluster/sync_state.h"
#include "settings/config.h"
#include "settings/parameters.h"
#include "settings/settings.h"
#include "sidecar/postgres/conf/conf_state.h"
#include "sidecar/postgres/datadir/place.h"

#define CONF_MARK "# Written by pgvigil"

/* What changes with the role. */
struct conf_role {
    bool standby;
    char upstream[LIMIT_NAME]; /* "" : stream from nobody */
    char upstream_host[LIMIT_URL];
    int upstream_port;
    enum ssn_kind ssn; /* see conf_ssn_kind */
    struct names ssn_names;
    int ssn_any;
    struct names ssn_former; /* the names that the placeholder stands in for */
    bool end_blockers;       /* max_standby_*_delay = 0 (design part 6) */
};

/* What conf_survey.h needs to know about the user's files besides their content. */
struct conf_evidence {
    json_t *rejected;           /* keys: unrecognized names, and settings with an invalid value */
    char blocked[LIMIT_REASON]; /* PostgreSQL's error in the base file or its includes; "": none */
    uint64_t blocked_digest;    /* of those files at that time */
    json_t *last_base;          /* their last valid settings, by name */
    bool synchronous;           /* synchronous_standby_names is ours */
};

/* Heap texts; NULL: that file is not ours to write. */
struct conf_files {
    char *conf;
    char *hba;
    char *ident;
    char *pgpass;
    char *dynamic; /* the store's `config`, for a store that has lost it (patroni-compat 1.1) */
    struct conf_evidence evidence;
};
/* A line of postgresql.conf. */
void conf_add_setting(struct text *conf, const char *name, const char *value);

void conf_files_done(struct conf_files *files);
bool conf_files_equal(const struct conf_files *a, const struct conf_files *b);

struct conf_input {
    const struct config *config;
    const struct settings *settings;
    const struct place *place;
    const struct parameters *parameters;
    const struct conf_role *role;
    const char *hostaddr;    /* of the upstream, as in conf_target */
    const char *remote_slot; /* standby_cluster.primary_slot_name; NULL: none */
    bool bypass_archive;     /* a standby runs without restore_command */
    bool slot_feedback;      /* a standby keeps logical slots, or relays for one that does */
    bool slot_sync;          /* … through slot synchronization */
    int server_version;      /* 170004; 0: 17 */
};
void conf_render(const struct conf_input *input, struct conf_files *ret_files);
/* Replaces the password file in `files` with one for these logins. */
void conf_render_pgpass(const struct config_postgresql *pg, bool standby_cluster,
                        struct conf_files *files);

/* S2: a standby runs with an empty SSN, but for the name that nobody has: one that is about to be promoted in
 * strict mode acknowledges nothing alone. */
enum ssn_kind conf_ssn_kind(const struct conf_role *role);
/* synchronous_standby_names as it is to be written for the role. */
void conf_ssn(const struct conf_role *role, char ret_ssn[LIMIT_SSN]);

struct conf_target {
    const struct config_login *login;
    const char *host;     /* name, address or socket directory */
    const char *hostaddr; /* the name's addresses, comma-separated; NULL or "": libpq resolves it */
    int port;
    const char *database; /* NULL: none said */
    const char *application_name;
    bool walsender; /* a replication connection, of no database */
    bool primary;   /* one that is in recovery is no answer */
    bool private;   /* goes into a file that only we read, not into an argument vector */
    bool copies;    /* only reads, for hours: a server that is lost must be noticed all the same */
    bool superuser; /* the login may set superuser parameters */
    bool plain;     /* no session options: the caller passes its own */
    int version;    /* of the libpq that reads it; 0, not known: what is new in 17 is left out */
};
/* A keyword/value string for libpq without a password (that is in the password file); that of a client's key has no
 * other place, and is left out where everybody could read it. */
void conf_conninfo(const struct place *place, const struct conf_target *target,
                   struct text *ret_conninfo);

/* A standby cluster's roles are the remote's, so its members use the remote's logins among themselves too.
 * The remote's TLS options apply only if `peer` is the remote. Points target->login, one of the logins in
 * `pg`, to `ret_login`, which borrows its strings. */
void conf_use_remote(const struct config_postgresql *pg, const char *peer,
                     struct conf_target *target, struct config_login *ret_login);

/* Host and port of "postgres://host:port/database". False when it is no such text. */
bool conf_parse_url(const char *url, char ret_host[LIMIT_URL], int *ret_port);
