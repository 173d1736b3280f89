#include "pooler/console.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"

enum console_state { STATE_CONNECTING, STATE_IDLE, STATE_BUSY, STATE_BROKEN };

struct console {
    struct console_spec spec;
    enum console_state state;
    PGconn *conn;
    struct source *io;
    struct source *lost; /* reports a failure from the loop */
    char error[ERR_TEXT_MAX];
};

static void save_error(struct console *console, const char *error)
{
    (void)text_copy(console->error, sizeof(console->error), error);
    text_make_printable(console->error);
}

/* Calls the event callback with a copy of the error, because it may free the console. */
static void report_event(struct console *console, enum console_event event)
{
    char error[ERR_TEXT_MAX];
    (void)text_copy(error, sizeof(error), console->error);
    console->spec.event(console->spec.arg, event, error);
}

static void on_lost(void *arg)
{
    report_event(arg, CONSOLE_LOST);
}

static void fail_connection(struct console *console)
{
    save_error(console, PQerrorMessage(console->conn));
    console->state = STATE_BROKEN;
    console->io = source_free(console->io);
    source_trigger(console->lost);
}

static void on_socket_ready(void *arg, int events);

/* Watches the socket. Callers unwatch it before each libpq call, which may close it. */
static void watch_socket(struct console *console, int interest)
{
    console->io =
        loop_fd(console->spec.loop, PQsocket(console->conn), interest, on_socket_ready, console);
}

static void continue_connecting(struct console *console)
{
    PostgresPollingStatusType status = PQconnectPoll(console->conn);
    if (status == PGRES_POLLING_FAILED) {
        fail_connection(console);
        return;
    }
    watch_socket(console, status == PGRES_POLLING_WRITING ? LOOP_WRITE : LOOP_READ);
    if (status != PGRES_POLLING_OK)
        return;
    console->state = STATE_IDLE;
    report_event(console, CONSOLE_CONNECTED);
}

static void continue_reading(struct console *console)
{
    if (PQconsumeInput(console->conn) == 0) {
        fail_connection(console);
        return;
    }
    watch_socket(console, LOOP_READ);
    while (console->state == STATE_BUSY && PQisBusy(console->conn) == 0) {
        PGresult *result = PQgetResult(console->conn);
        if (result == NULL) {
            console->state = STATE_IDLE;
            report_event(console, console->error[0] == '\0' ? CONSOLE_DONE : CONSOLE_REFUSED);
            return;
        }
        if (PQresultStatus(result) == PGRES_SINGLE_TUPLE)
            console->spec.row(console->spec.arg, result);
        if (PQresultStatus(result) == PGRES_FATAL_ERROR)
            save_error(console, PQresultErrorMessage(result));
        PQclear(result);
    }
}

static void on_socket_ready(void *arg, int)
{
    struct console *console = arg;
    console->io = source_free(console->io);
    if (console->state == STATE_CONNECTING)
        continue_connecting(console);
    else
        continue_reading(console);
}

struct console *console_new(const struct console_spec *spec)
{
    char port[sizeof("65535")];
    (void)snprintf(port, sizeof(port), "%hu", (unsigned short)spec->port);
    bool admin = spec->user == NULL;
    const char *const keys[] = { "host", "port", "user", "dbname", "password", NULL };
    const char *const values[] = { spec->dir,
                                   port,
                                   admin ? "pgbouncer" : spec->user,
                                   admin ? "pgbouncer" : spec->database,
                                   admin ? "unused" : spec->password,
                                   NULL };
    struct console *console = mem_struct(struct console);
    console->spec = *spec;
    console->lost = loop_defer(spec->loop, on_lost, console);
    console->conn = PQconnectStartParams(keys, values, 0);
    if (PQstatus(console->conn) == CONNECTION_BAD)
        fail_connection(console);
    else
        watch_socket(console, LOOP_WRITE);
    return console;
}

struct console *console_free(struct console *console)
{
    if (console == NULL)
        return NULL;
    source_free(console->io);
    source_free(console->lost);
    PQfinish(console->conn);
    free(console);
    return NULL;
}

bool console_idle(const struct console *console)
{
    return console != NULL && console->state == STATE_IDLE;
}

/* Sends a command. It always fits into the socket's buffer, so this does not block. */
void console_send(struct console *console, const char *command)
{
    assert(console->state == STATE_IDLE);
    console->state = STATE_BUSY;
    console->error[0] = '\0';
    console->io = source_free(console->io);
    if (PQsendQuery(console->conn, command) == 0 || PQsetSingleRowMode(console->conn) == 0 ||
        PQsocket(console->conn) < 0)
        fail_connection(console);
    else
        watch_socket(console, LOOP_READ);
}

const char *console_value(const PGresult *row, const char *column)
{
    int index = PQfnumber(row, column);
    return index < 0 ? "" : PQgetvalue(row, 0, index);
}
