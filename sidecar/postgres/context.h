#pragma once
/* The definition of struct postgres. Private to the sources under sidecar/postgres. */
#include "settings/parameters.h"
#include "sidecar/core/follower.h"
#include "sidecar/postgres/conf/conf.h"
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/conf/conf_hba.h"
#include "sidecar/postgres/conf/conf_reject.h"
#include "sidecar/postgres/conf/conf_watch.h"
#include "sidecar/postgres/conf/upstream_address.h"
#include "sidecar/postgres/datadir/paths.h"
#include "sidecar/postgres/datadir/scan.h"
#include "sidecar/postgres/declared/declared.h"
#include "sidecar/postgres/listen_name.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/postgres.h"
#include "sidecar/postgres/probe/probe.h"
#include "sidecar/postgres/probe/session.h"
#include "sidecar/postgres/probe/upstream.h"
#include "sidecar/postgres/remote/drain.h"
#include "sidecar/postgres/remote/remote_watch.h"
#include "sidecar/postgres/restore_watch.h"
#include "sidecar/postgres/slots/slots.h"
#include "sidecar/postgres/stall/stall_watch.h"
#include "sidecar/postgres/storage/retention.h"
#include "sidecar/postgres/storage/wal_pin.h"
#include "sidecar/postgres/tools.h"
#include "sidecar/postgres/unmanaged.h"

/* The start history of the postmasters that the guard has started. */
struct start_history {
    struct mono guard_since;
    uint64_t child;
    bool running;        /* as last reported by the guard */
    bool answered;       /* the current postmaster has answered a query */
    bool stop_requested; /* the sidecar has asked it to stop */
    unsigned failures;   /* consecutive failed starts */
};

/* The parts of a probe result whose change triggers a new decision. LSNs are left out. */
struct probe_fingerprint {
    unsigned flags;
    uint32_t timeline;
    unsigned n_senders;
    unsigned n_slots;
    unsigned settings_round;
    unsigned senders[LIMIT_MEMBERS];
};

struct postgres {
    struct postgres_parts parts;
    struct pg_paths paths;
    bool paths_valid; /* the configured paths and listen address are valid */
    struct listen_name listen_name;
    struct tools *tools;
    struct probe *probe;
    struct slots *slots;
    struct slot_upkeep *slot_upkeep;
    bool slot_feedback, slot_sync; /* inputs to the generated configuration (conf_input) */
    struct source *stale;          /* deferred call of the owner's `stale` callback */
    struct datadir_scan scan;
    struct start_history starts;
    struct upstream upstream;
    struct upstream_address upstream_address;
    struct remote_watch remote;
    struct drain drain;
    struct restore_watch restore;
    struct unmanaged unmanaged;
    struct stall_watch *stall;
    struct archiver *archiver;
    struct retention *retention;
    struct wal_pins pins;
    struct declared *declared;
    struct mono no_space_until; /* until then, the view reports no disk space for a clone */
    bool clear_orphans; /* reinit: the next clone may clear the directories of a lost PGDATA */

    struct text *warned; /* the warnings about parameters that were already logged */
    int binary_version;  /* version of the programs that the guard runs; 0: not known */
    bool checked;        /* `postgres -C` has accepted the current settings */
    struct conf_rejects rejects;
    struct conf_watch watch;
    struct fallback fallback;
    struct hba_check hba;
    struct passwords *passwords;
    struct conf_role role;
    bool role_known;          /* `role` was read from the disk, or written by this process */
    struct conf_files wanted; /* the desired contents of the configuration files */
    struct source *compare;   /* pending comparison of `wanted` with the disk */
    bool compare_again;
    bool files_differ;
    bool reload_due; /* a change may not have reached the server */
    bool writing;    /* a step is writing the files, so they are not compared */

    enum sync_names_kind sync_names_disk;
    struct names sync_names_disk_list;
    int sync_names_disk_any;

    enum pg_state state;
    struct mono state_since;
    /* The results of WAL checks on a stopped server, which are copied to pg_view. */
    bool wal_read;
    lsn_t wal_verified_to;
    bool fork_checked;
    lsn_t ends_by, continues_at;
    lsn_t shutdown_at;      /* LSN of the finished shutdown checkpoint; see pg_view */
    struct mono created_at; /* when this struct was created */
    /* The member state to publish while a step works without a postmaster, else UNKNOWN. */
    enum member_state activity;
    struct probe_fingerprint fingerprint; /* computed from the last probe result */
    bool busy;
    lsn_t paused_at; /* where replay was last seen paused; LSN_NONE: not paused */
    struct follower followers[LIMIT_MEMBERS];
    struct mono followers_updated_at; /* time of the probe result that last updated `followers` */
    struct pg_facts facts;
    size_t n_pending, pending_capacity; /* parameters that wait for a restart */
    struct pg_pending *pending;
    unsigned pending_round; /* the probe's settings_round from which `pending` was built */
    const struct settings *pending_settings;
    char last_error[512]; /* error of the last failed step or start; cleared on success */
    char progress[LIMIT_REASON];
    int clone_percent;
    struct alarms alarms;
};

/* ---- for the steps ---- */

/* Returns the version of the running server, else that of its programs; 0 if neither is known. */
int postgres_version(const struct postgres *postgres);
/* Computes this member's parameters as a primary or a standby. The caller frees them. */
void postgres_parameters(const struct postgres *postgres, bool primary,
                         struct parameters *ret_parameters);
/* Generates the configuration files for postgres->role. The caller frees them. */
void postgres_render_conf(const struct postgres *postgres, struct conf_files *ret_files);
/* Call after changing postgres->role. Compares the configuration files with the disk again. */
void postgres_role_changed(struct postgres *postgres);
/* Records that the synchronous_standby_names of postgres->role is now on disk. */
void postgres_note_sync_names(struct postgres *postgres);
void postgres_notify_changed(
    struct postgres *postgres); /* tells the owner that the view is stale */
void postgres_set_activity(struct postgres *postgres, enum member_state activity);
void postgres_set_progress(struct postgres *postgres, const char *line, int percent);
void postgres_set_last_error(struct postgres *postgres, const char *text);
void postgres_note_stop_requested(struct postgres *postgres);
/* conf_conninfo for a connection to member `peer`, or to the remote of a standby cluster. */
void postgres_conninfo(const struct postgres *postgres, const char *peer,
                       const struct conf_target *target, struct text *ret_conninfo);
/* Returns whether this standby has a restore_command for the times when it does not stream. */
bool postgres_reads_archive(const struct postgres *postgres);

/* ---- internal to this module ---- */

/* postgres_conf.c */
void conf_compare(struct postgres *postgres);
void conf_compare_user_files(
    struct postgres *postgres); /* only postgresql.conf and the user's files */
/* Takes the role from the postgresql.conf that the data directory scan has read. */
void conf_load_role_from_disk(struct postgres *postgres);
/* Updates the role after the probe has seen whether the server is a standby. */
void conf_update_role(struct postgres *postgres);
/* context.c: creates sessions for background work outside plans. `database` is as in
 * session_options. */
struct session *maintenance_session(struct postgres *postgres, const char *settings);
struct session *maintenance_session_to(struct postgres *postgres, const char *database,
                                       bool replication, const char *settings);
/* postgres_facts.c */
void facts_fill(struct postgres *postgres);
bool postgres_replay_held(const struct postgres *postgres);
