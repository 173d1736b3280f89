#include "sidecar/postgres/server.h"

#include "sidecar/postgres/steps/options.h"

void pg_server_changed(const struct pg_server *server)
{
    source_trigger(server->stale);
}

int pg_server_version(const struct pg_server *server)
{
    int running = probe_state(server->probe)->facts.server_version;
    int installed = tools_version(server->tools);
    /* The server that ran last may have been another version. */
    if (server->state == PG_DOWN && installed != 0)
        return installed;
    return running != 0 ? running : installed;
}

struct session *pg_server_session_with_options(const struct pg_server *server,
                                               struct session_options options)
{
    options.host = server->paths.local_host;
    options.port = &server->paths.port;
    options.config = &server->config;
    options.database_fails = &server->database.unavailable;
    options.known_version = &probe_state(server->probe)->facts.server_version;
    if (options.application_name == NULL)
        options.application_name = "pgvigil_sweep";
    return session_new(server->loop, &options, NULL, NULL);
}

struct session *pg_server_session(const struct pg_server *server, const char *settings)
{
    return pg_server_session_with_options(server, (struct session_options){ .settings = settings });
}

struct session *pg_server_audited_session(const struct pg_server *server, const char *settings)
{
    return pg_server_session_with_options(
        server, (struct session_options){ .settings = settings, .audited = true });
}

void pg_server_conninfo(const struct pg_server *server, const char *peer,
                        const struct conf_target *target, struct text *ret_conninfo)
{
    struct conf_target adapted = *target;
    struct config_login login;
    if (server->settings->standby.active)
        conf_use_remote_login(&server->config->postgresql, peer, &adapted, &login);
    conf_conninfo(&server->paths, &adapted, ret_conninfo);
}

struct tool_call *pg_server_run_program(const struct pg_server *server, const char *program,
                                        const char *const *args, int64_t timeout_ms,
                                        tool_done_fn *done, void *arg)
{
    struct mono deadline = mono_add(loop_now(server->loop), timeout_ms);
    return tools_run(
        server->tools,
        &(struct tool_spec){
            .program = program, .args = args, .deadline = deadline, .done = done, .arg = arg });
}

struct tool_call *pg_server_psql(const struct pg_server *server, const char *conninfo,
                                 const char *sql, int64_t timeout_ms, tool_done_fn *done, void *arg)
{
    auto_arguments struct arguments arguments = { .n = 0 };
    arguments_add_psql_query(&arguments, conninfo, sql);
    return pg_server_run_program(server, "psql", (const char *const *)arguments.item, timeout_ms,
                                 done, arg);
}

struct conf_target pg_server_file_reader_target(const struct pg_server *server,
                                                const char *application_name)
{
    const struct config_postgresql *pg = &server->config->postgresql;
    return (struct conf_target){
        .login = pg->rewind.username != NULL ? &pg->rewind : &pg->superuser,
        .superuser = pg->rewind.username == NULL,
        .database = server->database.unavailable ? SESSION_SPARE_DATABASE : pg->database,
        .application_name = application_name,
        .version = pg_server_version(server)
    };
}

struct config_login pg_server_remote_superuser(const struct pg_server *server)
{
    const struct config_postgresql *pg = &server->config->postgresql;
    struct config_login login = pg->superuser;
    if (pg->rewind.username != NULL && login.sslmode == NULL && login.sslrootcert == NULL) {
        login.sslmode = pg->rewind.sslmode;
        login.sslrootcert = pg->rewind.sslrootcert;
    }
    return login;
}
