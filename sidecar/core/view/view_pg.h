#pragma once
/* Part of the view (core/view/view.h): the state of the local PostgreSQL. */
#include <stddef.h>
#include <stdint.h>

#include "base/fields.h"
#include "base/instant.h"
#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/sync_state.h"
#include "cluster/timeline.h"
#include "sidecar/core/health/stall_facts.h"
#include "sidecar/core/view/fact.h"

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

/* Why a server in PG_STARTING gives the sidecar no session. */
enum no_session {
    NO_SESSION_UNKNOWN,    /* not observed yet; the server may well be serving clients */
    NO_SESSION_RECOVERING, /* it reports that it is starting up */
    NO_SESSION_FAILING,    /* the login or the probe has been failing for seconds */
    /* It is a consistent standby that waits for WAL and still does not open, as after a snapshot
     * with too many subtransactions. Its timeline and position were read from pg_wal (V1). */
    NO_SESSION_CLOSED,
};

/* What is known about a held server's files (core/rejoin/admission.h). */
enum admission {
    ADMISSION_DEFERRED,  /* there is no server to compare them with yet */
    ADMISSION_UNCHECKED, /* they can be compared once the server is stopped */
    ADMISSION_BEHIND,    /* it first has to replay its own timeline up to the fork */
    ADMISSION_DELAYED,   /* it has diverged, and first replays its backlog up to the fork */
    ADMISSION_DOUBTFUL,  /* they are not proven to be sound, nor to have diverged */
    ADMISSION_DIVERGED,
    ADMISSION_GRANTED,
};

/* The wait state of a standby's startup process. */
enum replay_wait {
    REPLAY_UNKNOWN,    /* not waiting, waiting for I/O, or not observed */
    REPLAY_AWAITS_WAL, /* it has replayed all local WAL, and the archive had no more */
    REPLAY_RESTORING,  /* waiting for restore_command */
    REPLAY_DELAYED,    /* waiting for recovery_min_apply_delay */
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
#define WALSENDER_FIELDS(FIELD, TEXT, LIST)                                                        \
    TEXT(name, LIMIT_NAME)                                                                         \
    FIELD(bool, streaming)  /* on this server's own timeline (core/sync/senders.h) */              \
    FIELD(bool, diverged)   /* it streams an earlier timeline, and has replayed past its end */    \
    FIELD(bool, only_one)   /* no other WAL sender has this name */                                \
    FIELD(bool, holds_slot) /* its pid is or was the active_pid of the member's slot */            \
    FIELD(bool, sync)       /* sync_state is "sync" (or "quorum") */                               \
    FIELD(lsn_t, sent)                                                                             \
    FIELD(lsn_t, flush)                                                                            \
    FIELD(lsn_t, replay)                                                                           \
    FIELD(int, pid)                                                                                \
    TEXT(address, LIMIT_NAME)                                                                      \
    /* the address of a client that has this name and is not the member; "": there is none */      \
    TEXT(stranger, LIMIT_NAME)                                                                     \
    FIELD(bool, stranger_confirms) /* such a client reports a flush position */
struct walsender {
    STRUCT_MEMBERS(WALSENDER_FIELDS)
};

/* Valid in PG_DOWN: the stopped data directory, and a server that was started by hand. */
#define PG_DOWN_VIEW_FIELDS(FIELD, TEXT, LIST)                                                     \
    /* DATA_DIR_BROKEN only because the programs are of another major version */                   \
    FIELD(bool, wrong_version)                                                                     \
    FIELD(bool, restored_by_hand) /* the reason for DATA_DIR_BROKEN */                             \
    /* the control file shows "shut down" or "shut down in recovery" */                            \
    FIELD(bool, clean_stop)                                                                        \
    /* a requested stop ended with exit status 0, which is known before clean_stop */              \
    FIELD(bool, stopped_as_asked)                                                                  \
    FIELD(bool, was_primary) /* the control file shows that it last ran as primary */              \
    FIELD(bool, wal_reset)   /* it shows wal_level=minimal, as after pg_resetwal */                \
    /* pg_rewind was interrupted, so only a clone can repair the data */                           \
    FIELD(bool, rewinding)                                                                         \
    /* recovery of a new cluster's restored backup is unfinished */                                \
    FIELD(bool, restoring)                                                                         \
    /* a server is running that is not the guard's child (core/operations/unmanaged.h). */         \
    FIELD(enum fact, unmanaged)                                                                    \
    FIELD(enum fact, unmanaged_primary) /* that server is a primary; unknown unless it answers */  \
    FIELD(bool, wal_read) /* local WAL was read to check the confirmed position (S7) */            \
    /* local WAL is complete up to here; LSN_NONE: unknown */                                      \
    FIELD(lsn_t, wal_verified_to)                                                                  \
    /* local WAL was searched for records past the leader's fork */                                \
    FIELD(bool, fork_checked)                                                                      \
    /* WAL has no record from this LSN on; LSN_NONE: it has one, or that is unknown. */            \
    FIELD(lsn_t, ends_by)                                                                          \
    /* With ends_by, for a held server: the source has every change that these files have (W3). */ \
    FIELD(bool, files_match)                                                                       \
    FIELD(bool, ends_early) /* they are in doubt, and the WAL cannot be read up to the fork */     \
    FIELD(uint32_t, searched_for) /* the timeline whose history that search used */                \
    FIELD(bool, delayed) /* with continues_at: it is a standby with recovery_min_apply_delay */    \
    /* the newest history in pg_wal, if it is later than the control file's; else tli 0 */         \
    FIELD(struct timeline, later_history)                                                          \
    FIELD(bool, on_later_history) /* pg_wal has WAL of that timeline too */                        \
    FIELD(bool, at_checkpoint)    /* the position is where the latest checkpoint record begins */  \
    FIELD(bool, just_promoted)    /* the latest checkpoint is on an earlier timeline */            \
    /* WAL has a record at or after this LSN; LSN_NONE: it has none, or that is unknown. */        \
    FIELD(lsn_t, continues_at)
struct pg_down_view {
    STRUCT_MEMBERS(PG_DOWN_VIEW_FIELDS)
};

/* Valid for a server in recovery. */
#define PG_STANDBY_VIEW_FIELDS(FIELD, TEXT, LIST)                                                  \
    TEXT(upstream, LIMIT_NAME) /* the member in primary_conninfo; "" if none */                    \
    FIELD(bool, streaming)     /* the WAL receiver streams */                                      \
    /* the end of its WAL, once it has no upstream and no WAL receiver and has read */             \
    /* all local WAL; else LSN_NONE. */                                                            \
    FIELD(lsn_t, final_position)                                                                   \
    /* recovery is paused because parameters such as max_connections are lower than on */          \
    /* the primary. Replay and promotion need a restart with the higher values. */                 \
    FIELD(bool, needs_higher_limits)                                                               \
    /* the upstream refuses to stream this timeline, or repeated attempts have failed. */          \
    /* The timelines may have diverged. */                                                         \
    FIELD(bool, follow_stuck)                                                                      \
    FIELD(lsn_t, replayed) /* in PG_UP; LSN_NONE: not known */                                     \
    FIELD(enum replay_wait, replay_wait)                                                           \
    FIELD(int64_t, replay_ms) /* as in struct member */                                            \
    /* the startup process was seen waiting for WAL at `replayed` */                               \
    FIELD(bool, wal_exhausted)                                                                     \
    FIELD(bool, starved) /* WAL is exhausted, and streaming has not worked for seconds */          \
    FIELD(enum upstream_check, upstream_check)                                                     \
    TEXT(upstream_fault, LIMIT_REASON) /* the reason for UPSTREAM_REFUSES */                       \
    FIELD(bool, wal_missing)           /* the upstream no longer has the WAL that comes next */    \
    FIELD(bool, backup_end_lost)       /* a failover discarded it, so the start cannot finish */   \
    FIELD(bool, archive) /* a standby that does not stream reads WAL from an archive */            \
    /* the server runs without the restore_command that it may need */                             \
    FIELD(bool, archive_skipped)                                                                   \
    FIELD(bool, archive_due)  /* that is so only until the first reload after its start (W3) */    \
    FIELD(bool, reload_first) /* a pending reload adds it or turns restart_after_crash off */      \
    /* the control file is not known to name the timeline that is being replayed */                \
    FIELD(bool, control_lags)                                                                      \
    FIELD(bool, read_from_files) /* the timeline and the position are (core/election/wal_end.h) */ \
    /* the server keeps exiting with restore_command, and runs without it */                       \
    FIELD(bool, archive_fatal)                                                                     \
    /* synchronous_mode is off, and the user has set synchronous_standby_names */                  \
    FIELD(bool, own_sync_names)                                                                    \
    /* the checkpointer has read that value, or the placeholder (S2) */                            \
    FIELD(bool, commits_wait)                                                                      \
    /* restore_command has blocked recovery for this long */                                       \
    FIELD(int64_t, restore_stalled_ms)                                                             \
    /* logical slots are copied or removed at the next start */                                    \
    FIELD(bool, slot_files_due)
struct pg_standby_view {
    STRUCT_MEMBERS(PG_STANDBY_VIEW_FIELDS)
};

/* Valid for a server that runs as primary, or is shutting down as one. */
#define PG_PRIMARY_VIEW_FIELDS(FIELD, TEXT, LIST)                                                  \
    /* the synchronous_standby_names that backends currently use */                                \
    FIELD(enum sync_names_kind, sync_names)                                                        \
    FIELD(struct names, sync_names_list) /* with SYNC_NAMES_LIST */                                \
    FIELD(int, sync_names_any)           /* the k of "ANY k"; 0: commits wait for all names */     \
    FIELD(unsigned, waiters)             /* backends that wait for SyncRep */                      \
    /* time for which every probe has found waiters and the same position */                       \
    FIELD(int64_t, stalled_ms)                                                                     \
    /* Upper bound of the oldest waiting commit's LSN; LSN_NONE: none was seen waiting twice. */   \
    FIELD(lsn_t, waiting_for)                                                                      \
    /* too few members of /sync are known to have a commit that a restart has shown (S13) */       \
    FIELD(bool, shows_unconfirmed)                                                                 \
    FIELD(bool, checkpointed) /* a checkpoint was done since the promotion */                      \
    /* PG_STOPPING: where the primary's finished shutdown checkpoint begins, once nothing is */    \
    /* left to archive; else LSN_NONE */                                                           \
    FIELD(lsn_t, shutdown_at)
struct pg_primary_view {
    STRUCT_MEMBERS(PG_PRIMARY_VIEW_FIELDS)
};

#define PG_VIEW_FIELDS(FIELD, TEXT, LIST)                                                          \
    FIELD(enum pg_state, state)                                                                    \
    FIELD(enum data_dir, dir)                                                                      \
    FIELD(uint64_t, system_id) /* 0: not known (empty directory) */                                \
    /* PG_UP: pg_is_in_recovery(). In other states: the server was started as a standby. */        \
    FIELD(bool, in_recovery)                                                                       \
    FIELD(struct timeline, timeline) /* from the running server, or else from the control file */  \
    /* The flush position of a running primary, or max(received, replayed) of a running */         \
    /* standby. With PG_DOWN, the checkpoint or minimum recovery point in the control file. */     \
    FIELD(lsn_t, position)                                                                         \
    FIELD(bool, in_backup) /* a base backup or a rewound directory that is not consistent yet */   \
    /* A server that PostgreSQL keeps on its timeline (core/rejoin/admission.h). */                \
    FIELD(bool, held)                                                                              \
    /* consecutive starts that failed before the server answered */                                \
    FIELD(unsigned, start_failures)                                                                \
    /* the postmaster ended during a start or its own crash recovery */                            \
    FIELD(bool, recovery_failed)                                                                   \
    /* the last start failed, and a fallback configuration is yet to be tried */                   \
    FIELD(bool, fallback_due)                                                                      \
    FIELD(struct mono, state_since)                                                                \
    FIELD(enum no_session, no_session)                                                             \
    /* PG_STARTING: this postmaster accepted connections before, and no longer does */             \
    FIELD(bool, crashed)                                                                           \
    /* PG_STARTING: the probe keeps failing; clients may have committed since its last result. */  \
    FIELD(bool, unobserved)                                                                        \
    /* a recent check found no space for a clone beside the old data */                            \
    FIELD(bool, no_space)                                                                          \
    /* synchronous_standby_names in the file, which applies at the next start */                   \
    FIELD(enum sync_names_kind, sync_names_disk)                                                   \
    FIELD(struct names, sync_names_disk_list)                                                      \
    /* the k of "ANY k" in the file; 0: commits wait for all names */                              \
    FIELD(int, sync_names_disk_any)                                                                \
    LIST(struct walsender, walsenders, LIMIT_MEMBERS, n_walsenders)                                \
    FIELD(struct stall_facts, stall)                                                               \
    TEXT(damage, LIMIT_REASON) /* what is wrong with a database's files (H2); "": nothing known */ \
    TEXT(lost, LIMIT_REASON)   /* those findings, as in member.lost */                             \
    FIELD(bool, damage_shared) /* the last leader had each of them too */                          \
    FIELD(bool, followed)      /* it has streamed under a leader since it started */               \
    FIELD(bool, checking)      /* a search for damage that a promotion waits for is under way */   \
    FIELD(bool, unsearched)    /* the last search has yet to cover a database */                   \
    FIELD(bool, search_demanded)        /* data is to be destroyed once a search has done so */    \
    FIELD(int64_t, searched_revision)   /* of the last data ID that such a search has answered */  \
    TEXT(search_obstacle, LIMIT_REASON) /* where that search is stuck; "": it advances */          \
    FIELD(uint32_t, foreign_timeline)   /* the highest that another server has archived (V3) */    \
    FIELD(uint32_t, newest_history)     /* the last history file in pg_wal before this start */    \
    /* a timeline with WAL that the control file had not reached before this start; 0: none */     \
    FIELD(uint32_t, later_wal)                                                                     \
    FIELD(bool, repository)     /* WAL is archived to the built-in backup repository */            \
    FIELD(bool, has_archived)   /* etcd records that this cluster has archived WAL */              \
    FIELD(bool, pending_reload) /* the configuration files must be rewritten and reloaded */       \
    FIELD(bool, slots_differ)   /* leader: member slots are missing or left over */                \
    /* this server started without workers for subscriptions, after a bootstrap by command */      \
    FIELD(bool, subscriptions_held)                                                                \
    FIELD(struct pg_down_view, down)                                                               \
    FIELD(struct pg_standby_view, standby)                                                         \
    FIELD(struct pg_primary_view, primary)
struct pg_view {
    STRUCT_MEMBERS(PG_VIEW_FIELDS)
};
