#pragma once
/* Detects a restore_command that blocks recovery, and bypasses it. The startup process neither
 * streams nor promotes while the command runs, and exits if the command is killed, so the remedy is
 * a restart without it (rule restore-stalled). */
#include "sidecar/core/view.h"

struct postgres;

struct restore_watch {
    struct tool_call *tool;
    struct mono check_at;
    bool promoting;
    lsn_t replayed;
    long pid;          /* of the running command; 0: none */
    struct mono since; /* when it was first seen */
    int64_t stalled_ms;
    bool bypassed;              /* restore_command is left out of the configuration */
    struct mono bypass_ends_at; /* when to end the bypass if it has not helped */
    bool returning;       /* restore_command is enabled again, but the server is not reloaded yet */
    bool needed;          /* a bypass did not help: do not repeat it, except to promote */
    bool from_repository; /* recovery may read the backup repository; see settings/backup.h */
    bool ledger_read;
    /* The cluster's newest timeline whose history file is archived; 0: there is no archive
     * ledger. */
    uint32_t newest_timeline;
};

/* The highest timeline that recovery may learn of from the backup repository; 0: any. */
static inline uint32_t restore_watch_newest_timeline(const struct restore_watch *watch)
{
    return watch->ledger_read ? watch->newest_timeline : 1;
}

/* Call once per cycle, after view->pg is filled. Adds the state of restore_command to view->pg. */
void restore_watch_update(struct postgres *postgres, struct view *view);
