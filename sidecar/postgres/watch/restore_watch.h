#pragma once
/* Times restore_command, and applies the decisions of core/rejoin/archive_use.h. */
#include "sidecar/postgres/probe/upstream.h"
#include "sidecar/postgres/storage/archiver.h"

struct restore_watch;

struct restore_watch *restore_watch_new(const struct pg_server *server, struct pg_conf *conf,
                                        struct upstream *upstream, const struct archiver *archiver,
                                        const struct scan_result *found);
void restore_watch_free(struct restore_watch *watch);

/* Call once per cycle, after view->pg is filled. Adds the state of restore_command to view->pg. `exits` counts the server's unrequested exits. */
void restore_watch_update(struct restore_watch *watch, unsigned exits, struct view *view);
/* Leaves restore_command out of the files that are written from now on, for a limited time. */
void restore_watch_bypass(struct restore_watch *watch);
