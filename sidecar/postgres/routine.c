#include "sidecar/postgres/routine.h"

enum { QUERY_MS = 60000 }; /* long, because a login that waits for a lock would outlive it */

struct session *routine_session_new(const struct pg_server *server)
{
    return pg_server_session(server, "-c statement_timeout=2500");
}

/* The checks must see the database that new sessions get, and a standby may need the WAL sender. */
void routine_update(const struct pg_server *server, bool crowded)
{
    bool unfit = crowded || server->database.unavailable || session_is_walsender(server->routine);
    if (server->state != PG_UP || (unfit && !session_busy(server->routine)))
        session_close(server->routine);
}

bool routine_is_free(const struct pg_server *server)
{
    return server->state == PG_UP && !session_busy(server->routine);
}

void routine_run(const struct pg_server *server, const char *sql, session_done_fn *done, void *arg)
{
    session_run(server->routine, sql, QUERY_MS, done, arg);
}
