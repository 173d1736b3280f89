#pragma once
/* Inspects and classifies the data directory and the files beside it, without changing them. For
 * use in the thread pool. */

#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "postgres/controldata.h"
#include "postgres/last_run.h"
#include "sidecar/core/view/view.h"
#include "sidecar/core/view/view_upgrade.h"
#include "sidecar/postgres/conf/conf_state.h"
#include "sidecar/postgres/datadir/paths.h"

struct datadir {
    enum data_dir dir;
    int major;   /* from PG_VERSION; 0: not known */
    bool staged; /* with DATA_DIR_STAGED: the new cluster is still in the staging directory */
    uint64_t system_id; /* unverified, for data whose pg_controldata is not installed */
    enum standby_signal signal;
    bool holds_subscriptions; /* see held_subscriptions.h */
    bool restoring;           /* created by bootstrap.<method>, and its recovery has not finished */
    /* The copy was never started, so pg_control describes the server that it was taken from. */
    bool backup_label;
    bool rewinding; /* pg_rewind was interrupted, so only a clone can repair the data */
    char newest_segment[WAL_NAME_MAX]; /* the newest WAL segment marked .ready or .done */
    char missed_segment[WAL_NAME_MAX]; /* the last one before it without a mark */
    char error[512];                   /* with DATA_DIR_BROKEN: the problem and its remedy */
    const char *manual_restore;        /* DATA_DIR_BROKEN: see manual_restore_evidence() */
    struct upgrade_files upgrade; /* an unsettled stage gives DATA_DIR_BROKEN, without an error */
    struct conf_state conf;       /* the state that pgvigil has recorded in postgresql.conf */
};

/* Classifies the data directory and reads its state. Blocks: call it in the thread pool. */
void datadir_inspect(const struct pg_paths *paths, struct datadir *ret);

/* Checks that no unmanaged postmaster is using the data directory. The lock (G3) does not exclude
 * one that was started earlier, such as the one that a paused Patroni leaves running. The caller
 * must know that the guard has no child. Blocks. Errors: ERR_CONFLICT. */
enum err_code datadir_check_unused(const struct pg_paths *paths, struct err *err);

/* Returns the copy of etcd's /config that pgvigil or Patroni last saved in the data directory, or
 * NULL. The caller frees it. Blocks. */
char *datadir_read_dynamic_config(const struct pg_paths *paths);

/* The history of a timeline from <data>/pg_wal. Timeline 1 has none. Blocks.
 * Errors: ERR_NOT_FOUND (not there yet), ERR_PROTOCOL, ERR_SYSTEM. */
enum err_code datadir_history(const struct pg_paths *paths, uint32_t tli, struct timeline *ret,
                              struct err *err);

/* Returns the text of a timeline's history file, or NULL if it cannot be read. The caller frees it.
 * Blocks. */
char *datadir_history_file(const struct pg_paths *paths, uint32_t tli);

/* Returns the timeline of a segment's file. If two share the segment, the later has all its WAL. */
uint32_t datadir_segment_timeline(const struct timeline *timeline, lsn_t segment_end);

struct wal_end {
    lsn_t position;    /* the start of the first missing segment */
    int64_t changed_s; /* latest modification time of the segments before it */
};

/* Finds the end of the consecutive segments in <data>/pg_wal, from the point where recovery starts.
 * Blocks. Errors: as for datadir_history. */
enum err_code datadir_wal_end(const struct pg_paths *paths, const struct controldata *control,
                              struct wal_end *ret_end, struct err *err);
