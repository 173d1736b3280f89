#pragma once
/* Reads from the WAL which commits a primary had when it started (core/sync/shown.h). Every input is
 * PostgreSQL's or etcd's, so a new sidecar finds the same. */
#include "sidecar/core/sync/shown.h"
#include "sidecar/postgres/server.h"

struct shown_watch {
    const struct pg_server *server;
    int64_t postmaster_start_us; /* with `checkpointer`: the start that the rest is about */
    int checkpointer;
    bool searched;
    lsn_t shown;
    struct tool_call *tool;
    struct wal_record checkpoint; /* the last one, at which the search ends */
    struct shown_search search;
    struct waldump_lines lines;
    bool unreadable;
    bool reads_back; /* the search begins a segment early */
};

/* Call with each probe result. Returns true after a start or a crash recovery. */
bool shown_watch_probed(struct shown_watch *watch);
/* Once per cycle, after followers_fill_view. */
void shown_watch_update(struct shown_watch *watch, struct follower followers[LIMIT_MEMBERS],
                        uint64_t segment_size, struct view *view);
void shown_watch_done(struct shown_watch *watch);
