#pragma once
/* Facts about the local PostgreSQL server that the REST API, metrics and the member key publish,
 * and that decisions do not need. The values are as of `answered_at`. The lists belong to the probe
 * and are valid until the next iteration of the loop. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/member.h"
#include "settings/config.h"

/* A row of pg_stat_replication. */
struct pg_walsender_fact {
    int pid;
    char usename[LIMIT_NAME];
    char application_name[LIMIT_NAME];
    char client_addr[LIMIT_NAME]; /* "" on a unix socket */
    char state[LIMIT_NAME];
    char sync_state[LIMIT_NAME];
    int sync_priority;
    int64_t flush_lag_ms; /* rounded up; 0: not reported */
    bool only_stores;     /* it writes physical WAL and replays none, as pg_receivewal does */
};

enum { PG_VALUE_MAX = 1024 };

/* A parameter that waits for a restart (pending_restart_reason). */
struct pg_pending {
    char name[LIMIT_NAME];
    char old_value[PG_VALUE_MAX]; /* both values are truncated if longer */
    char new_value[PG_VALUE_MAX];
};

struct pg_slot_fact {
    char name[LIMIT_NAME];
    bool active;
    int active_pid; /* 0: not in use */
    bool physical;
    bool lost; /* invalidated: max_slot_wal_keep_size was exceeded */
    /* On a standby: a failover slot left from its time as primary, which blocks the synchronized
     * slot of the same name. */
    bool stale;
    lsn_t restart_lsn;
    bool has_xmin; /* a standby's feedback has left an xmin or a catalog_xmin in it */

    /* Logical slots only. */
    lsn_t confirmed_lsn; /* LSN_NONE while it is being created */
    bool failover;
    bool synced; /* stays set after a promotion */
    char database[LIMIT_NAME];
    char plugin[LIMIT_NAME];
};

enum archive_mode { ARCHIVE_OFF, ARCHIVE_ON, ARCHIVE_ALWAYS };

/* A running clone or rewind (transfer_watch.h). The long time is for phases that report nothing. */
enum { TRANSFER_PATIENCE_MS = 60000, TRANSFER_LONG_PATIENCE_MS = 600000 };
struct transfer {
    const char *program; /* static; NULL: none runs */
    int64_t patience_ms;
    bool silent; /* it need not print its progress, so the data directory is measured too */
};

/* The progress of the running step, and the last error of a step or a server start. */
struct pg_activity {
    /* The member state to publish while a step works without a postmaster, else UNKNOWN. */
    enum member_state state;
    char progress[LIMIT_REASON];
    struct mono progress_at;
    struct transfer transfer;
    int clone_percent;
    char last_error[512];       /* error of the last failed step or start; cleared on success */
    struct mono no_space_until; /* until then, the view reports no disk space for a clone */
    bool rewind_lacked_space;   /* since pg_rewind last ran with another result */
};

struct pg_facts {
    /* The time of the last response from this postmaster, for stall detection; MONO_NEVER: none
     * yet. The errors "too many connections" and "starting up" count as responses. */
    struct mono answered_at;
    bool queryable;              /* the values below describe the current postmaster */
    int server_version;          /* 170004; 0: not known */
    int64_t postmaster_start_us; /* microseconds since 1970 UTC; 0: not known */
    int checkpointer;            /* its PID when the probe connected; 0: not known */
    lsn_t checkpoint, redo;      /* the last checkpoint at that time */
    bool has_commit_library;
    bool in_recovery;
    lsn_t location; /* primary: the flush position, which may be in the middle of a record */
    lsn_t boundary; /* primary: the insert position, which is the end of a record (S7) */
    lsn_t received; /* standby: written (else received, else replayed) */
    lsn_t replayed;
    int64_t replayed_timestamp_us; /* of the last replayed transaction; 0: none */
    bool paused;
    lsn_t latest_end;        /* the WAL receiver's latest_end_lsn; LSN_NONE: no receiver */
    int receiver_pid;        /* 0: no WAL receiver is connected */
    bool receiver_is_former; /* to another server or slot than the settings name */
    bool streaming;
    /* Streaming now or within the last second. This hides the short gap after each loss of a
     * primary. */
    bool shown_streaming;
    bool has_restore_command;
    bool archive_recovery; /* that, and it is not streaming */
    uint32_t timeline;
    size_t n_walsenders;
    struct pg_walsender_fact *walsenders; /* all WAL senders, those of members first */
    size_t n_slots;
    struct pg_slot_fact *slots; /* all but temporary ones, sorted by name */
    size_t n_pending;           /* > 0: pending_restart */
    struct pg_pending *pending;
    int64_t settings_revision;     /* of the /config that is in effect or in `pending`; 0: none */
    enum config_hide hide_pending; /* which values of pending parameters are not published */
    char sync_names[LIMIT_SYNC_NAMES]; /* synchronous_standby_names as the session shows it */
    const char *weak_commit_level;     /* in effect; see parameters_weak_commit_level */
    int subscriptions;                 /* logical replication subscriptions with a running worker */
    char unchecked[LIMIT_REASON];      /* see damage_check_skipped */
    char collations[LIMIT_REASON];     /* databases with a collation version mismatch, or "" */
    int64_t sync_wait_ms;              /* see core/sync/sync_wait.h */
    enum archive_mode archive_mode;
    bool ssl_rejected;    /* it could not start again with its SSL settings */
    bool archiver_failed; /* the archiver's last attempt failed */
    bool unmonitored;     /* the probe cannot query the server, but clients may still be served */

    enum member_state state; /* Patroni's state text */
    enum member_role role;   /* the role in PostgreSQL, regardless of the leader key */
    char last_error[512];    /* why PostgreSQL is not running or replicating, for display; or "" */
    unsigned crashes;        /* as in struct start_history */
    struct mono crashed_at;
    int clone_percent;               /* progress of a running base backup; -1: none */
    char roles_revision[LIMIT_NAME]; /* of the roles_file that was last reconciled; "": none */
    char roles_error[LIMIT_REASON];  /* "": the roles file is fully applied */
    char lacks_slot[LIMIT_NAME], saves_slot[LIMIT_NAME]; /* as in struct member */
    bool warming;                                        /* as in struct member */
    char warming_progress[LIMIT_NAME];  /* of the first round of standby_warm_size, or "" */
    char warming_error[LIMIT_LOG_LINE]; /* why that setting has no effect, or "" */
    char progress[LIMIT_REASON];        /* last output line of the running program, or "" */
};
