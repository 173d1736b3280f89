#include "ctl/drill/client.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/limits.h"
#include "base/mem.h"
#include "settings/password.h"

enum { QUERY_MS = 20000, POLL_MS = 5, POOLED_LIFETIME_MS = 30000, N_TIMEOUTS = 4 };

/* The timeouts and the lifetime are those of docs/configure/applications.md. The URI comes last,
 * and so overrides them. */
static const char *const keywords[] = {
    "connect_timeout",           "tcp_user_timeout", "keepalives_idle", "keepalives_interval",
    "fallback_application_name", "client_encoding",  "dbname",          NULL
};

struct attempt {
    struct drill_client *client; /* only for the loop's thread */
    char *uri;
    bool direct;
    PGconn *conn;
};

/* Only a blocking connection applies connect_timeout to each of several hosts. */
static void connect_blocking(void *arg)
{
    struct attempt *attempt = arg;
    const char *const values[] = {
        attempt->direct ? "3" : "7", "5000", "2", "1", "pgvigil-drill", "UTF8", attempt->uri, NULL
    };
    attempt->conn = PQconnectdbParams(keywords, values, 1);
}

static void attempt_free(void *arg)
{
    struct attempt *attempt = arg;
    PQfinish(attempt->conn);
    password_free(attempt->uri);
    free(attempt);
}

/* The first problem explains the outcome, and any doubt stays. */
static void note_problem(struct drill_client *client, enum commit commit, const char *message)
{
    if (client->commit == COMMIT_ACKNOWLEDGED) {
        err_set(&client->error, client->sent ? ERR_REFUSED : ERR_UNREACHABLE, "%.*s",
                (int)strcspn(message, "\n"), message);
        text_make_printable(client->error.text);
    }
    if (client->commit != COMMIT_UNCERTAIN)
        client->commit = commit;
}

static void finish(struct drill_client *client)
{
    client->busy = false;
    client->socket = source_free(client->socket);
    if (client->commit != COMMIT_ACKNOWLEDGED)
        drill_client_close(client);
    if (client->done != NULL)
        client->done(client->arg);
}

/* A canceled wait for the synchronous standby ends with success and a warning. */
static void on_notice(void *arg, const PGresult *notice)
{
    if (text_equal(PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED), "WARNING"))
        note_problem(arg, COMMIT_UNCERTAIN, PQresultErrorMessage(notice));
}

/* Returns true once the server is ready for the next statement. */
static bool read_results(struct drill_client *client)
{
    while (!PQisBusy(client->conn)) {
        PGresult *result = PQgetResult(client->conn);
        if (result == NULL)
            return true;
        PQclear(client->rows);
        client->rows = result;
        if (PQresultStatus(result) == PGRES_COMMAND_OK || PQresultStatus(result) == PGRES_TUPLES_OK)
            continue;
        bool aborted =
            text_equal(PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED), "ERROR");
        note_problem(client, aborted ? COMMIT_FAILED : COMMIT_UNCERTAIN,
                     PQresultErrorMessage(result));
    }
    return false;
}

static void on_socket(void *arg, int)
{
    struct drill_client *client = arg;
    /* libpq closes the socket after an error, and the loop must have let go of it by then. */
    client->socket = source_free(client->socket);
    bool alive = client->sent || PQsendQuery(client->conn, client->sql);
    client->sent = true;
    if (!alive || !PQconsumeInput(client->conn)) {
        note_problem(client, COMMIT_UNCERTAIN, PQerrorMessage(client->conn));
        finish(client);
    } else if (read_results(client)) {
        finish(client);
    } else {
        client->socket =
            loop_fd(client->loop, PQsocket(client->conn), LOOP_READ, on_socket, client);
    }
}

static void on_connected(void *arg)
{
    struct attempt *attempt = arg;
    struct drill_client *client = attempt->client;
    client->connecting = source_free(client->connecting);
    client->conn = take(attempt->conn);
    client->connected_at = clock_mono();
    attempt_free(attempt);
    if (PQstatus(client->conn) != CONNECTION_OK) {
        note_problem(client, COMMIT_FAILED, PQerrorMessage(client->conn));
        finish(client);
        return;
    }
    (void)PQsetNoticeReceiver(client->conn, on_notice, client);
    on_socket(client, LOOP_WRITE);
}

void drill_client_send(struct drill_client *client, const char *sql, loop_fn *done, void *arg)
{
    free(client->sql);
    client->sql = mem_strdup(sql);
    client->done = done;
    client->arg = arg;
    client->busy = true;
    client->sent = false;
    client->commit = COMMIT_ACKNOWLEDGED;
    if (!client->direct && mono_diff(clock_mono(), client->connected_at) >= POOLED_LIFETIME_MS)
        drill_client_close(client);
    if (client->conn != NULL) {
        client->socket =
            loop_fd(client->loop, PQsocket(client->conn), LOOP_WRITE, on_socket, client);
        return;
    }
    struct attempt *attempt = mem_struct(struct attempt);
    *attempt = (struct attempt){ client, mem_strdup(client->uri), client->direct };
    client->connecting =
        loop_work(client->loop, connect_blocking, on_connected, attempt_free, attempt);
}

void drill_client_abandon(struct drill_client *client)
{
    if (!client->busy)
        return;
    note_problem(client, client->sent ? COMMIT_UNCERTAIN : COMMIT_FAILED,
                 "the server did not respond in time");
    finish(client);
}

enum err_code drill_client_query(struct drill_client *client, struct err *err, const char *format,
                                 ...)
{
    auto_text struct text sql = text_new(LIMIT_FILE);
    va_list args;
    va_start(args, format);
    text_vaddf(&sql, format, args);
    va_end(args);
    drill_client_send(client, text_str(&sql), NULL, NULL);
    struct mono deadline = mono_add(clock_mono(), QUERY_MS);
    while (client->busy && mono_before(clock_mono(), deadline))
        loop_run_for(client->loop, POLL_MS);
    drill_client_abandon(client);
    if (client->commit == COMMIT_ACKNOWLEDGED)
        return ERR_OK;
    *err = client->error;
    return err->code;
}

const char *drill_client_value(const struct drill_client *client, int column)
{
    return PQntuples(client->rows) > 0 && column < PQnfields(client->rows)
               ? PQgetvalue(client->rows, 0, column)
               : "";
}

void drill_client_describe(const struct drill_client *client, struct text *to)
{
    PQconninfoOption *options = PQconninfo(client->conn);
    for (int i = 0; i < N_TIMEOUTS && options != NULL; i++)
        for (const PQconninfoOption *option = options; option->keyword != NULL; option++)
            if (text_equal(option->keyword, keywords[i]) && option->val != NULL)
                text_addf(to, " %s=%s", option->keyword, option->val);
    PQconninfoFree(options);
}

void drill_client_close(struct drill_client *client)
{
    client->connecting = source_free(client->connecting);
    client->socket = source_free(client->socket);
    PQfinish(take(client->conn));
}

void drill_client_done(struct drill_client *client)
{
    drill_client_close(client);
    PQclear(client->rows);
    free(client->sql);
}
