#pragma once
/* Parses the output of pg_controldata (LC_ALL=C). The callers run the program through the guard;
 * there is no I/O here. */
#include <stdint.h>

#include "base/err.h"
#include "cluster/archive.h"
#include "cluster/lsn.h"

/* "Database cluster state" */
enum control_state {
    CONTROL_STARTING_UP,
    CONTROL_SHUT_DOWN,
    CONTROL_SHUT_DOWN_IN_RECOVERY,
    CONTROL_SHUTTING_DOWN,
    CONTROL_IN_CRASH_RECOVERY,
    CONTROL_IN_ARCHIVE_RECOVERY,
    CONTROL_IN_PRODUCTION,
    CONTROL_STATE_MAX
};

struct controldata {
    uint64_t system_id;
    enum control_state state;
    lsn_t checkpoint; /* where the latest checkpoint record begins */
    lsn_t redo;
    uint32_t checkpoint_tli;
    uint32_t next_oid; /* the end of the OIDs that WAL had reserved at that checkpoint */
    uint64_t next_xid; /* with its epoch */
    lsn_t minimum_recovery_end;
    uint32_t minimum_recovery_tli;  /* 0: none */
    bool in_backup;                 /* recovery has not reached the end of a base backup yet */
    lsn_t backup_start, backup_end; /* a primary's backup has no end here, but a WAL record */
    uint64_t segment_size;          /* of WAL files, in bytes */
    int64_t max_connections;
    int64_t max_worker_processes;
    int64_t max_wal_senders;
    int64_t max_prepared_transactions;
    int64_t max_locks_per_transaction;
    bool wal_minimal; /* wal_level was minimal, which pg_resetwal also records; no standby starts */
    int version;      /* pg_control version number, such as 1300; informational */
};

/* Parses pg_controldata's output. Fails with ERR_PROTOCOL, naming the missing or invalid line. */
enum err_code controldata_parse(const char *output, struct controldata *ret, struct err *err);

/* These return the position that the directory's WAL is known to reach, and its timeline: the
 * latest checkpoint, or the minimum recovery point if that is later, as in Patroni. */
lsn_t controldata_wal_position(const struct controldata *control);
uint32_t controldata_timeline(const struct controldata *control);
/* Returns whether the state is "shut down" or "shut down in recovery". */
bool controldata_is_shut_down(const struct controldata *control);
/* A primary's backup ends on the timeline on which it began. Has recovery left that one without
 * finding the end? `timeline_begin` is where controldata_timeline() begins. */
bool controldata_missed_backup_end(const struct controldata *control, lsn_t timeline_begin);
/* The first WAL segment that crash recovery needs; "" if the control file was not read. */
void controldata_redo_file(const struct controldata *control, char ret_name[WAL_NAME_MAX]);
