#pragma once
/* Part of the view (core/view.h): the state of the local PostgreSQL. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "sidecar/core/fact.h"
#include "sidecar/core/stall_facts.h"

/* State of the data directory. It is inspected only while no postmaster runs on it. */
enum data_dir {
    DATA_DIR_UNKNOWN, /* not inspected yet */
    DATA_DIR_EMPTY,   /* empty or missing */
    /* Empty, and the staging directory holds a completed initdb with pgvigil's marker file. */
    DATA_DIR_STAGED,
    DATA_DIR_VALID,
    DATA_DIR_BROKEN, /* not empty and not usable; it must be left alone */
};

enum pg_state {
    PG_DOWN,     /* no PostgreSQL process is left (G1) */
    PG_STARTING, /* running, but not answering queries yet */
    PG_UP,       /* answers queries */
    PG_STOPPING, /* told to stop or crashed, and some processes still run */
};

/* The wait state of a standby's startup process. */
enum replay_wait {
    REPLAY_UNKNOWN,    /* not waiting, waiting for I/O, or not observed */
    REPLAY_AWAITS_WAL, /* it has replayed all local WAL, and the archive had no more */
    REPLAY_RESTORING,  /* restore_command */
    REPLAY_DELAYED,    /* recovery_min_apply_delay */
    REPLAY_PAUSED,
    REPLAY_BLOCKED, /* a recovery conflict */
};

/* Result of checking the upstream of a standby that receives no WAL. */
enum upstream_check {
    UPSTREAM_UNASKED,
    UPSTREAM_REFUSES, /* the replication connection fails, or the slot cannot be used */
    UPSTREAM_BEHIND,  /* the upstream has less WAL on the same timeline */
    UPSTREAM_SERVES,  /* nothing on the upstream prevents streaming */
};

/* One row of pg_stat_replication that belongs to a member (application_name is its name). */
struct walsender {
    char name[LIMIT_NAME];
    bool streaming;
    bool only_one;   /* no other WAL sender has this name */
    bool holds_slot; /* its pid is the active_pid of the member's slot */
    bool sync;       /* sync_state is "sync" (or "quorum") */
    int sync_priority;
    lsn_t flush;
    lsn_t replay;
};

struct pg_view {
    enum pg_state state;
    enum data_dir dir;
    bool wrong_version; /* DATA_DIR_BROKEN only because the programs are of another major version */
    uint64_t system_id; /* 0: not known (empty directory) */
    /* PG_UP: pg_is_in_recovery(). In other states: the server was started as a standby. */
    bool in_recovery;
    struct timeline timeline; /* from the running server, or else from the control file */
    /*
     * The flush position of a running primary, or max(received, replayed) of a running standby.
     * With PG_DOWN, the checkpoint or minimum recovery point in the control file.
     */
    lsn_t position;
    bool clean_stop;  /* PG_DOWN: the control file shows "shut down" or "shut down in recovery" */
    bool was_primary; /* PG_DOWN: the control file shows that it last ran as primary */
    bool wal_read;    /* PG_DOWN: local WAL was read to check the confirmed position (S7) */
    lsn_t wal_verified_to; /* local WAL is complete up to here; LSN_NONE: unknown */
    bool fork_checked;     /* PG_DOWN: local WAL was searched for records past the leader's fork */
    /* The search found no record from here on; LSN_NONE: it found one, or had no result. */
    lsn_t ends_by;
    /* The search found a record here or later; LSN_NONE: it found none, or had no result. */
    lsn_t continues_at;
    bool in_backup;    /* a base backup or a rewound directory that is not consistent yet */
    lsn_t shutdown_at; /* PG_STOPPING: where the primary's finished shutdown checkpoint begins,
                          once nothing is left to archive; else LSN_NONE */
    bool rewinding;    /* PG_DOWN: pg_rewind was interrupted, so only a clone can repair the data */
    bool restoring;    /* PG_DOWN: recovery of a new cluster's restored backup is unfinished */
    /* PG_DOWN: a server is running that is not the guard's child (core/pause.h). */
    enum fact unmanaged;
    enum fact unmanaged_primary; /* that server is a primary; unknown unless it answers */
    unsigned start_failures;     /* consecutive starts that failed before the server answered */
    bool fallback_due; /* the last start failed, and a fallback configuration is yet to be tried */
    struct mono state_since;
    char upstream[LIMIT_NAME]; /* standby: the member in primary_conninfo; "" if none */
    bool streaming;            /* standby: the WAL receiver streams */
    /*
     * Standby: the end of its WAL, once it has no upstream and no WAL receiver and has read all
     * local WAL; else LSN_NONE.
     */
    lsn_t final_position;
    /*
     * Standby: recovery is paused because parameters such as max_connections are lower than on the
     * primary. Replay and promotion need a restart with the higher values.
     */
    bool replay_held;
    /*
     * Standby: the upstream refuses to stream this timeline, or repeated attempts have failed. The
     * timelines may have diverged.
     */
    bool follow_stuck;
    lsn_t replayed; /* PG_UP standby; LSN_NONE: not known */
    enum replay_wait replay_wait;
    bool wal_exhausted; /* standby: the startup process was seen waiting for WAL at `replayed` */
    bool starved;       /* standby: WAL is exhausted, and streaming has not worked for seconds */
    enum upstream_check upstream_check;
    char upstream_fault[LIMIT_REASON]; /* the reason for UPSTREAM_REFUSES */
    bool wal_missing; /* standby: the upstream no longer has the WAL that comes next */
    bool archive;     /* a standby that does not stream reads WAL from an archive */
    /* standby: the server runs without the restore_command that it may need */
    bool archive_skipped;
    int64_t restore_stalled_ms; /* standby: restore_command has blocked recovery for this long */
    bool crashed; /* PG_STARTING: this postmaster accepted connections before, and no longer does */
    /* PG_STARTING: the probe keeps failing, but clients may have committed since its last result. */
    bool unobserved;
    bool no_space; /* a recent check found no space for a clone beside the old data */

    /* Synchronous replication, primary only. */
    enum sync_names_kind sync_names; /* the value that backends currently use */
    struct names sync_names_list;    /* with SYNC_NAMES_LIST */
    /* the value in the file, which applies at the next start */
    enum sync_names_kind sync_names_disk;
    struct names sync_names_disk_list;
    int sync_names_any, sync_names_disk_any; /* the k of "ANY k"; 0: commits wait for all names */
    unsigned waiters;                        /* backends that wait for SyncRep */
    int64_t stalled_ms; /* time for which every probe has found waiters and the same position */
    /*
     * Upper bound of the oldest waiting commit's LSN; LSN_NONE: no commit was seen waiting twice.
     */
    lsn_t waiting_for;
    size_t n_walsenders;
    struct walsender walsenders[LIMIT_MEMBERS];

    struct stall_facts stall;

    bool checkpointed;   /* primary: a checkpoint was done since the promotion */
    bool pending_reload; /* the configuration files must be rewritten and reloaded */
    bool slot_files_due; /* standby: logical slots are copied or removed at the next start */
    bool slots_differ;   /* primary: member slots are missing or left over */
};
