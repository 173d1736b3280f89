#pragma once
/* What REST (patroni-compat 2.3), metrics (2.6) and the member key (3.4) show of the local Postgres
 * and a decision does not need. Plain values, as of `answered_at`. The lists belong to the probe, and
 * are valid until the loop goes on. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/member.h"

/* A row of pg_stat_replication. */
struct pg_walsender_fact {
    int pid;
    char usename[LIMIT_NAME];
    char application_name[LIMIT_NAME];
    char client_addr[LIMIT_NAME]; /* "" on a unix socket */
    char state[LIMIT_NAME];
    char sync_state[LIMIT_NAME];
    int sync_priority;
};

enum { PG_PENDING_MAX = 16, PG_VALUE_MAX = 1024 };

/* A parameter that waits for a restart (pending_restart_reason). */
struct pg_pending {
    char name[LIMIT_NAME];
    char old_value[PG_VALUE_MAX]; /* both cut where longer */
    char new_value[PG_VALUE_MAX];
};

struct pg_slot_fact {
    char name[LIMIT_NAME];
    bool active;
    int active_pid; /* 0: nobody */
    bool physical;
    bool lost; /* invalidated: max_slot_wal_keep_size was exceeded */
    bool
        stale; /* standby: a failover slot of its time as primary, in the way of the synchronised */
    lsn_t restart_lsn;
    bool has_xmin; /* a standby's feedback has left an xmin or a catalog_xmin in it */

    /* Of a logical slot. */
    lsn_t confirmed_lsn; /* LSN_NONE while it is being created */
    bool failover;
    bool synced; /* stays set after a promotion */
    char database[LIMIT_NAME];
    char plugin[LIMIT_NAME];
};

enum archive_mode { ARCHIVE_OFF, ARCHIVE_ON, ARCHIVE_ALWAYS };

struct pg_facts {
    /* The last answer of a living server; MONO_NEVER: none yet from this postmaster. "Too many
     * connections" and "starting up" are answers (design part 2). For the stall rule. */
    struct mono answered_at;
    bool queryable;              /* the values below are of the postmaster that runs now */
    int server_version;          /* 170004; 0: not known */
    int64_t postmaster_start_us; /* microseconds since 1970 UTC; 0: not known */
    bool in_recovery;
    lsn_t location; /* primary: flushed, perhaps in the middle of a record */
    lsn_t boundary; /* primary: the insert position, where a record ends (S7) */
    lsn_t received; /* standby: written (else received, else replayed) */
    lsn_t replayed;
    int64_t replayed_timestamp_us; /* of the last replayed transaction; 0: none */
    bool paused;
    lsn_t latest_end; /* the WAL receiver's latest_end_lsn; LSN_NONE: no receiver */
    bool streaming;
    bool shown_streaming;  /* that, or until a second ago: it ends with every primary that falls */
    bool archive_recovery; /* not streaming, and restore_command is set */
    uint32_t timeline;
    size_t n_walsenders;
    struct pg_walsender_fact *walsenders; /* all, members' first */
    size_t n_slots;
    struct pg_slot_fact *slots; /* all but temporary ones, sorted by name */
    size_t n_pending;           /* > 0: pending_restart */
    struct pg_pending *pending;
    bool hide_pending;             /* their values must not be published */
    char ssn[LIMIT_SSN];           /* synchronous_standby_names as the session shows it */
    char collations[LIMIT_REASON]; /* databases whose collations have another version here; "" */
    bool data_checksums;
    bool wal_log_hints;
    enum archive_mode archive_mode;
    bool archiver_failed; /* its last attempt */
    bool unmonitored;     /* it cannot be queried, but nothing suggests that it refuses clients */

    enum member_state state; /* Patroni's state text */
    enum member_role role;   /* primary or replica by Postgres, not by the key */
    char trouble[512];       /* what keeps Postgres from running or following, for a person; "" */
    int clone_percent;       /* a base backup runs; -1: none */
    char roles_revision[LIMIT_NAME]; /* of the roles_file that was last reconciled; "": none */
    char roles_error[LIMIT_REASON];  /* "": all of it is applied */
    char progress[LIMIT_REASON];     /* the last line of the tool that runs, "" none */
};
