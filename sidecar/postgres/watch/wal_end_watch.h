#pragma once
/* Gathers the facts of core/election/wal_end.h. The files are read only while the startup process sleeps: a
 * replay that is still under way may fail, and a promotion excludes all other members (S4). */
#include "sidecar/postgres/conf/conf_manager.h"

struct wal_end_watch;

struct wal_end_watch *wal_end_watch_new(const struct pg_server *server, struct pg_conf *conf);
void wal_end_watch_free(struct wal_end_watch *watch);
/* Call when the postmaster has been replaced. */
void wal_end_watch_reset(struct wal_end_watch *watch);
/* A promotion may be waiting for the files, so no other program should occupy the guard. */
bool wal_end_watch_is_urgent(const struct wal_end_watch *watch);
/* Call once per cycle, after view->pg is filled. */
void wal_end_watch_update(struct wal_end_watch *watch, struct view *view);
