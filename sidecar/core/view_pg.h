#pragma once
/* The local Postgres in the view (core/view.h). */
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

/* The data directory, looked at only while no postmaster runs on it. */
enum data_dir {
    DATA_DIR_UNKNOWN, /* not looked at yet */
    DATA_DIR_EMPTY,   /* nothing there, or it is missing */
    DATA_DIR_FRESH,   /* empty, and a complete initdb that carries our mark waits beside it */
    DATA_DIR_VALID,
    DATA_DIR_BROKEN, /* something is there that is not a usable data directory: keep out */
};

enum pg_state {
    PG_DOWN,     /* no postmaster, nothing of its tree (G1) */
    PG_STARTING, /* runs, does not answer queries yet */
    PG_UP,       /* answers queries */
    PG_STOPPING, /* told to stop, or dying; something of the tree still runs */
};

/* What a standby's startup process waits for. */
enum replay_wait {
    REPLAY_UNKNOWN,    /* nothing, I/O, or it was not observed */
    REPLAY_AWAITS_WAL, /* it has replayed all local WAL, and the archive had no more */
    REPLAY_RESTORING,  /* restore_command */
    REPLAY_DELAYED,    /* recovery_min_apply_delay */
    REPLAY_PAUSED,
    REPLAY_BLOCKED, /* a recovery conflict */
};

/* What the upstream of a standby that gets no WAL has answered. */
enum upstream_check {
    UPSTREAM_UNASKED,
    UPSTREAM_REFUSES, /* the replication connection fails, or the slot cannot be used */
    UPSTREAM_BEHIND,  /* it has less WAL on the same timeline */
    UPSTREAM_SERVES,  /* nothing there is in the way */
};

/* One row of pg_stat_replication that belongs to a member (application_name is its name). */
struct walsender {
    char name[LIMIT_NAME];
    bool streaming;
    bool only_one;   /* no second walsender carries this name */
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
    bool in_recovery; /* PG_UP: pg_is_in_recovery(). Otherwise: it was (or is) started as standby */
    struct timeline timeline; /* of the running server, else of the control file */
    lsn_t position;   /* PG_UP primary: flushed; standby: max(received, replayed); PG_DOWN: from the
                           control file (checkpoint, or minimum recovery end) */
    bool clean_stop;  /* PG_DOWN: control file says shut down / shut down in recovery */
    bool was_primary; /* PG_DOWN: control file says that it last ran as primary */
    bool wal_read;    /* PG_DOWN: local WAL was read for the sake of S7, and */
    lsn_t wal_whole;  /* is whole up to here; LSN_NONE: that could not be seen */
    bool end_sought;  /* PG_DOWN: local WAL was searched for records past the leader's fork, and */
    lsn_t ends_by;    /* has none from here on; LSN_NONE: it has, or that could not be seen */
    lsn_t
        continues_at;  /* has one here or later; LSN_NONE: it has none, or that could not be seen */
    bool in_backup;    /* a base backup or a rewound directory that is not consistent yet */
    lsn_t shutdown_at; /* PG_STOPPING: where the primary's finished shutdown checkpoint begins,
                          once nothing is left to archive; else LSN_NONE */
    bool rewinding;    /* PG_DOWN: a pg_rewind began here and did not end: only a clone may go on */
    bool restoring;    /* PG_DOWN: a new cluster's restored data have not come to their end */
    enum fact unmanaged; /* PG_DOWN: a server that is not the guard's child runs (core/pause.h), */
    enum fact unmanaged_primary; /* and is a primary; unknown unless it answers */
    unsigned start_failures;     /* starts in a row that ended before the server answered */
    bool fallback_due; /* the last start failed, and a fallback configuration is yet to be tried */
    struct mono state_since;
    char upstream[LIMIT_NAME]; /* standby: member that primary_conninfo names; "" none */
    bool streaming;            /* standby: the WAL receiver streams */
    lsn_t
        final_position; /* standby: the end of its WAL, once it has no upstream and no WAL receiver
                             and has read all local WAL; else LSN_NONE */
    bool replay_held;   /* standby: replay waits, and a promotion would, until a restart takes
                                  settings as high as the primary's */
    bool
        follow_stuck; /* standby: upstream refuses to stream on our timeline, or it has been retried
                           in vain: divergence must be looked at */
    lsn_t replayed;   /* PG_UP standby; LSN_NONE: not known */
    enum replay_wait replay_wait;
    bool wal_exhausted; /* standby: the startup process was seen waiting for WAL at `replayed` */
    bool starved;       /* that, and no stream has worked for seconds */
    enum upstream_check upstream_check;
    char upstream_fault[LIMIT_REASON]; /* with UPSTREAM_REFUSES */
    bool wal_missing; /* standby: the upstream does not have the WAL any more that comes next */
    bool archive;     /* a standby that does not stream reads WAL from an archive */
    bool
        archive_skipped; /* standby: the server runs without the restore_command that it may need */
    int64_t restore_stalled_ms; /* standby: restore_command has blocked recovery for this long */
    bool crashed; /* PG_STARTING: this postmaster accepted connections before, and no longer does */
    bool no_room; /* a recent check found no space for a clone beside the old data */

    /* Synchronous replication, primary only. */
    enum ssn_kind ssn;      /* as backends obey it */
    struct names ssn_names; /* with SSN_NAMES */
    enum ssn_kind ssn_disk; /* as written: in force at the next start */
    struct names ssn_disk_names;
    int ssn_any, ssn_disk_any; /* the k of "ANY k"; 0: commits wait for all names */
    unsigned waiters;          /* backends that wait for SyncRep */
    int64_t stalled_ms;        /* for so long each look has found waiters and the same position */
    lsn_t waiting_for; /* bounds the oldest waiting commit; LSN_NONE: none was seen waiting twice */
    size_t n_walsenders;
    struct walsender walsenders[LIMIT_MEMBERS];

    struct stall_facts stall;

    bool checkpointed;   /* primary: a checkpoint was done since the promotion */
    bool pending_reload; /* settings differ from the files: rewriting and a reload are due */
    bool slot_files_due; /* standby: logical slots are copied or removed at the next start */
    bool slots_differ;   /* primary: member slots are missing or left over */
};
