#pragma once
/* The means to reach the local PostgreSQL server, and whether it runs. The modules under
 * sidecar/postgres get it read-only. It holds no state of theirs and does not lead to them: a module
 * that needs another one gets it as an argument of its constructor. */
#include "cluster/alarm.h"
#include "sidecar/postgres/conf/conf.h"
#include "sidecar/postgres/probe/probe.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/tools.h"

struct pg_server {
    struct loop *loop;
    struct guard_client *guard;
    struct tools *tools;
    struct probe *probe;
    struct alarms *alarms;
    struct source *stale; /* see pg_server_changed */

    /* A reload replaces these two, so do not keep the pointers. */
    const struct config *config;
    const struct settings *settings;
    struct pg_paths paths; /* listen_name.h sets the address */
    bool paths_valid;      /* the configured paths and listen address are valid */

    /* Set by postmaster.h. */
    bool running; /* as last reported by the guard */
    enum pg_state state;
    struct mono state_since;
};

/* Reports that the view is stale, so that the sidecar runs a cycle soon. */
void pg_server_changed(const struct pg_server *server);
/* Returns the version of the running server, else that of its programs; 0 if neither is known. */
int pg_server_version(const struct pg_server *server);

/* session_new for this server, which supplies the address and the login in `options`. Without an
 * application_name, it is a session for background work. */
struct session *pg_server_session_with(const struct pg_server *server,
                                       struct session_options options);
/* A session for background work. `settings` is as in session_options. */
struct session *pg_server_session(const struct pg_server *server, const char *settings);

/* conf_conninfo for a connection to member `peer`, or to the remote of a standby cluster. */
void pg_server_conninfo(const struct pg_server *server, const char *peer,
                        const struct conf_target *target, struct text *ret_conninfo);
/* A login that may read another server's files: the rewind role, or else the superuser. The caller
 * adds the address. */
struct conf_target pg_server_as_reader(const struct pg_server *server,
                                       const char *application_name);
/* tools_run with a deadline from now. */
struct tool_call *pg_server_run(const struct pg_server *server, const char *program,
                                const char *const *args, int64_t timeout_ms, tool_done_fn *done,
                                void *arg);
/* Queries another server with psql, so that name resolution does not block the loop. */
struct tool_call *pg_server_psql(const struct pg_server *server, const char *conninfo,
                                 const char *sql, int64_t timeout_ms, tool_done_fn *done,
                                 void *arg);
