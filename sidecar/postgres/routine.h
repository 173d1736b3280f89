#pragma once
/* The lasting session that routine checks share, because a login costs PostgreSQL several times as
 * much as their queries. They only read, and take turns. It is not the probe's session, which must
 * not wait behind them. */
#include "sidecar/postgres/server.h"

/* Creates pg_server.routine. */
struct session *routine_session_new(const struct pg_server *server);
/* Call in every cycle, before the checks. While the server is `crowded`, the session is closed after
 * use, so that an administrator finds one of the reserved connections. */
void routine_update(const struct pg_server *server, bool crowded);

/* True if a check may begin. It keeps its turn as long as each result starts its next query. */
bool routine_is_free(const struct pg_server *server);
/* `done` is not called if the server stops first. */
void routine_run(const struct pg_server *server, const char *sql, session_done_fn *done, void *arg);
