#pragma once
/* Checks the upstream of a standby that does not stream: whether it accepts the standby's
 * connection, and whether it still has the WAL that the standby needs next. */
#include "sidecar/postgres/conf/conf_manager.h"

/* The state of the upstream check. Set `server` and `conf`, and zero the rest. */
struct upstream {
    const struct pg_server *server;
    const struct pg_conf *conf;
    struct tool_call *tool;
    struct source *work;
    struct mono checked_at; /* start or end of the last check; 0: the next one is due at once */
    lsn_t next;             /* the end of the local WAL, where streaming must resume */
    lsn_t removed_lsn;      /* an LSN whose segment the upstream has removed; LSN_NONE: none */
    bool wal_missing, backup_end_lost;
    bool backup_finished; /* during startup: the files are not, or no longer, those of a backup */
    int64_t changed_s;    /* during startup: modification time of the WAL at the last check */
    bool needs_wal;       /* replay cannot continue without the WAL from `next` on */
    long slot_pid;        /* of the process that was last seen using the slot; 0: none */
    enum upstream_check check;
    char fault[LIMIT_REASON];
};

/* Returns whether to repeat the check at once. The upstream may have sent the WAL just before
 * removing it, so it counts as missing only if a second check finds the same position. Fetching
 * from an archive takes longer, so with `archive` the second check waits for the regular
 * interval. */
bool upstream_must_recheck(const struct upstream *upstream, bool archive);
/* Call after each probe round. Starts a check if the standby is `stuck` and one is due. */
void upstream_check_if_stuck(struct upstream *upstream, bool stuck);
/* Cancels the check and discards its results, when the upstream has changed or they are
 * obsolete. */
void upstream_reset(struct upstream *upstream);
