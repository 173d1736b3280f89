#pragma once
/* One connection by the application's route, which is reopened after any error. It runs on the event
 * loop, so writes continue during requests to the members. It keeps no session state, which a pooler
 * would lose. */
#include <libpq-fe.h>

#include "base/text.h"
#include "ctl/core/ledger.h"
#include "loop/loop.h"

/* Set the first two fields, and read the outcome when `busy` has ended. */
struct drill_client {
    struct loop *loop;
    const char *uri; /* borrowed */
    bool direct;     /* no pooler is on the route */

    bool busy;
    enum commit commit;
    PGresult *rows;   /* of the last statement */
    struct err error; /* unless it was acknowledged; ERR_UNREACHABLE: it was not sent */

    PGconn *conn;
    struct mono connected_at;
    struct source *connecting, *socket;
    char *sql;
    bool sent;
    loop_fn *done;
    void *arg;
};

/* Runs `sql` as one transaction, without a time limit. `done` may be NULL. */
void drill_client_send(struct drill_client *client, const char *sql, loop_fn *done, void *arg);
/* Ends the statement in progress, if any, as failed or uncertain, and calls its `done`. */
void drill_client_abandon(struct drill_client *client);
/* Blocks for a bounded time. */
enum err_code drill_client_query(struct drill_client *client, struct err *err, const char *format,
                                 ...) __attribute__((format(printf, 3, 4)));
/* A column of the first row, or "". */
const char *drill_client_value(const struct drill_client *client, int column);
/* Appends the timeouts of the open connection. */
void drill_client_describe(const struct drill_client *client, struct text *to);
/* The next statement connects again. */
void drill_client_close(struct drill_client *client);
void drill_client_done(struct drill_client *client);
