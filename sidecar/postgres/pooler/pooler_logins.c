#include "sidecar/postgres/pooler/pooler_logins.h"

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "json/json.h"

enum { QUERY_MS = 5000 };

struct pooler_logins {
    const struct pg_server *server;
    const struct pooler_roster *roster;
    struct session *session;
    struct source *work;
    json_t *passwords; /* by role, until its connections have been looked up */
    json_t *queue;     /* of libpq parameters; refilled only when it is empty */
};

struct login {
    struct pooler_logins *logins; /* not to be used in the worker thread */
    json_t *parameters;
    char error[ERR_TEXT_MAX];
};

static void start_next(struct pooler_logins *logins);

static void log_in(void *arg)
{
    static const char *const keys[] = { "hostaddr", "port",         "dbname",          "user",
                                        "password", "require_auth", "connect_timeout", NULL };
    const char *values[sizeof(keys) / sizeof(keys[0])] = { NULL };
    struct login *login = arg;
    for (size_t i = 0; keys[i] != NULL; i++)
        values[i] = json_string_at(login->parameters, keys[i]);
    PGconn *connection = PQconnectdbParams(keys, values, 0);
    if (PQstatus(connection) != CONNECTION_OK)
        (void)text_copy(login->error, sizeof(login->error), PQerrorMessage(connection));
    PQfinish(connection);
}

static void login_free(void *arg)
{
    struct login *login = arg;
    json_decref(login->parameters);
    free(login);
}

static void on_logged_in(void *arg)
{
    struct login *login = arg;
    struct pooler_logins *logins = login->logins;
    auto_text struct text what = text_newf(LIMIT_LOG_LINE, "role \"%s\" at %s",
                                           json_string_or_empty(login->parameters, "user"),
                                           json_string_or_empty(login->parameters, "hostaddr"));
    text_make_printable(what.data);
    text_make_printable(login->error);
    if (login->error[0] == '\0')
        log_info("pooler: renewed the keys of %s", text_str(&what));
    else
        log_warn("pooler: could not renew the keys of %s: %s; log in through that pooler with the "
                 "new password, or the next switchover disconnects the role's clients",
                 text_str(&what), login->error);
    logins->work = source_free(logins->work);
    login_free(login);
    start_next(logins);
}

static void queue_logins(struct pooler_logins *logins, const char *role, const char *database,
                         const char *address)
{
    const char *password = json_string_at(logins->passwords, role);
    for (size_t i = 0; password != NULL && i < logins->roster->n; i++) {
        const struct pooler_entry *pooler = &logins->roster->entries[i];
        if (!text_equal(pooler->address, address))
            continue;
        json_array_append_new(logins->queue,
                              json_pack("{s:s,s:o,s:s,s:s,s:s,s:s,s:s}", "hostaddr", address,
                                        "port", json_sprintf("%lld", (long long)pooler->port),
                                        "dbname", database, "user", role, "password", password,
                                        "require_auth", "scram-sha-256", "connect_timeout", "3"));
    }
}

static void on_connections_listed(void *arg, const struct session_answer *answer)
{
    struct pooler_logins *logins = arg;
    const PGresult *rows = answer->result;
    if (answer->code != ERR_OK)
        log_warn("pooler: could not list the poolers' connections: %s; log in through each pooler "
                 "with the new password before the next switchover",
                 answer->err->text);
    for (int i = 0; answer->code == ERR_OK && i < PQntuples(rows); i++)
        queue_logins(logins, PQgetvalue(rows, i, 0), PQgetvalue(rows, i, 1),
                     PQgetvalue(rows, i, 2));
    json_object_clear(logins->passwords);
    session_close(logins->session);
    start_next(logins);
}

static void start_next(struct pooler_logins *logins)
{
    if (logins->work != NULL || session_busy(logins->session))
        return;
    if (json_array_size(logins->queue) > 0) {
        struct login *login = mem_struct(struct login);
        login->logins = logins;
        login->parameters = json_incref(json_array_get(logins->queue, 0));
        json_array_remove(logins->queue, 0);
        logins->work = loop_work(logins->server->loop, log_in, on_logged_in, login_free, login);
    } else if (json_object_size(logins->passwords) > 0) {
        session_run(logins->session,
                    "SELECT DISTINCT usename, datname, host(client_addr) FROM pg_stat_activity"
                    " WHERE backend_type = 'client backend' AND client_addr IS NOT NULL",
                    QUERY_MS, on_connections_listed, logins);
    }
}

void pooler_logins_add(struct pooler_logins *logins, const char *role, const char *password)
{
    if (logins->roster->n == 0)
        return;
    json_object_set_new(logins->passwords, role, json_string(password));
    start_next(logins);
}

struct pooler_logins *pooler_logins_new(const struct pg_server *server,
                                        const struct pooler_roster *roster)
{
    struct pooler_logins *logins = mem_struct(struct pooler_logins);
    *logins = (struct pooler_logins){ .server = server,
                                      .roster = roster,
                                      .session = pg_server_session(server, NULL),
                                      .passwords = json_object(),
                                      .queue = json_array() };
    return logins;
}

struct pooler_logins *pooler_logins_free(struct pooler_logins *logins)
{
    if (logins == NULL)
        return NULL;
    source_free(logins->work);
    session_free(logins->session);
    json_decref(logins->passwords);
    json_decref(logins->queue);
    free(logins);
    return NULL;
}
