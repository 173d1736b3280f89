#pragma once
/* Attends to a standby whose replay position does not move although it has WAL (I3). Finds out
 * whether the startup process still does I/O, and ends the sessions that block a promotion. Also
 * estimates the time that replay needs (cluster/replay_time.h). */
#include "sidecar/postgres/server.h"

struct replay_watch;

struct replay_watch *replay_watch_new(const struct pg_server *server, const struct conf_role *role);
struct replay_watch *replay_watch_free(struct replay_watch *watch);

/* Once per cycle, after stall_watch_update. Sets pg.stall.startup_active_at and
 * pg.standby.replay_ms. */
void replay_watch_update(struct replay_watch *watch, struct view *view);
