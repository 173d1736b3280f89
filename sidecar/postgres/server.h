#pragma once
/* Handles for the local PostgreSQL server (guard, probe, configuration), and its state. The modules
 * under sidecar/postgres get it read-only. It has no pointers to those modules: one that needs
 * another gets it as an argument of its constructor. */
#include "cluster/alarm.h"
#include "sidecar/postgres/conf/conf_render.h"
#include "sidecar/postgres/probe/probe.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/tools.h"

/* What the test logins have shown of postgresql.database. */
struct pg_database_state {
    bool unavailable;     /* it does not work, and the spare database does */
    unsigned recreations; /* how often it was seen with a new OID */
};

/* Reports that a declared role has got this password. */
typedef void pg_password_fn(void *arg, const char *role, const char *password);

struct pg_server {
    struct loop *loop;
    struct guard_client *guard;
    struct tools *tools;
    struct probe *probe;
    struct session *routine; /* see routine.h */
    struct alarms *alarms;
    struct source *stale;         /* see pg_server_changed */
    pg_password_fn *password_set; /* may be NULL */
    void *password_arg;

    /* A configuration reload replaces `config` and `settings`, so do not keep these pointers. */
    const struct config *config;
    const struct settings *settings;
    struct pg_paths paths;             /* listen_name.h sets the address */
    bool paths_valid;                  /* the configured paths and listen address are valid */
    struct pg_database_state database; /* maintained by access/login_check.c */

    /* The following fields are maintained by postmaster.c. */
    bool running; /* as last reported by the guard */
    enum pg_state state;
    struct mono state_since;
};

/* Reports that the view is stale, so that the sidecar runs a cycle soon. */
void pg_server_changed(const struct pg_server *server);
/* Returns the version of the running server, else that of its programs; 0 if neither is known. */
int pg_server_version(const struct pg_server *server);

/* Creates a session to the local server, filling in the address and the login of `options`.
 * application_name defaults to that of background work, "pgvigil_sweep". */
struct session *pg_server_session_with_options(const struct pg_server *server,
                                               struct session_options options);
/* Creates a local session for background work. `settings` is "-c name=value ...", or NULL. */
struct session *pg_server_session(const struct pg_server *server, const char *settings);
/* The same for work that makes changes. */
struct session *pg_server_audited_session(const struct pg_server *server, const char *settings);

/* Builds the connection string for member `peer`, or for the remote of a standby cluster. */
void pg_server_conninfo(const struct pg_server *server, const char *peer,
                        const struct conf_target *target, struct text *ret_conninfo);
/* Returns a connection target whose login may read another server's files: the rewind role, or else
 * the superuser. The caller adds the address. */
struct conf_target pg_server_file_reader_target(const struct pg_server *server,
                                                const char *application_name);
/* Runs `program` through the guard (tools_run), with a timeout instead of a deadline. */
struct tool_call *pg_server_run_program(const struct pg_server *server, const char *program,
                                        const char *const *args, int64_t timeout_ms,
                                        tool_done_fn *done, void *arg);
/* Queries another server with psql, so that name resolution does not block the loop. */
struct tool_call *pg_server_psql(const struct pg_server *server, const char *conninfo,
                                 const char *sql, int64_t timeout_ms, tool_done_fn *done,
                                 void *arg);
/* Returns the superuser's login for another server, with the rewind role's TLS verification if it has
 * none: its options are often meant for the local server alone. The result borrows its strings. */
struct config_login pg_server_remote_superuser(const struct pg_server *server);
