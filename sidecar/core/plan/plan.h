#pragma once
/* Turns an action into a bounded, ordered list of steps. Only the plan builders know the orderings
 * that protect data (S2, S4, L4, G1), and they do no I/O. Every step is idempotent, and has a
 * deadline unless its duration depends on the data or on a user's command. A failed step ends the
 * plan unless it is optional. The next cycle repairs a crash between any two steps. */
#include <stddef.h>
#include <stdint.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* The step kinds and their names in the log. "CAS" is one etcd transaction with the listed
 * comparisons. Every write of /sync compares the mod_revision of /sync and of the leader key, as of
 * the view or of the plan's own last write (S3). */
#define STEPS(X)                                                                                   \
    /* --- etcd --- */                                                                             \
    /* CAS on absence: creates /initialize, empty and under our lease */                           \
    X(CREATE_INITIALIZE, "create initialize")                                                      \
    /* CAS on create_revision: writes the system identifier, without a lease */                    \
    X(WRITE_INITIALIZE, "write initialize")                                                        \
    /* as WRITE_INITIALIZE; also puts only this member in /sync if that names no leader */         \
    X(CLAIM, "claim the cluster")                                                                  \
    X(WRITE_CONFIG, "write config") /* CAS on absence: creates /config */                          \
    /* CAS that creates the leader key and writes the holder record (L6 to L8) */                  \
    X(ACQUIRE_KEY, "acquire key")                                                                  \
    /* CAS: takes over the leader key from this member's previous sidecar (L7) */                  \
    X(ADOPT_KEY, "adopt key")                                                                      \
    /* CAS on the leader key, the holder record and /config: sets the suspension flag (L8) */      \
    X(RECORD_SUSPENSION, "record fencing suspension")                                              \
    /* CAS on the leader key and the holder record: clears the flag (L8) */                        \
    X(CLEAR_SUSPENSION, "clear fencing suspension")                                                \
    /* CAS that deletes the leader key, marks the holder record as released, and */                \
    /* names step.name, if set, in /failover. Leadership ends when it is sent (L7). */             \
    X(RELEASE_KEY, "release key")                                                                  \
    /* CAS on the granted holder record, /sync and /config: releases another member's key (N4) */  \
    X(RELEASE_LOST_KEY, "release lost leader's key")                                               \
    X(REVOKE_LEASE, "revoke lease") /* gives up the lease; a new one is requested */               \
    /* CAS: sets the standbys in /sync to step.names; also compares their data IDs */              \
    X(WRITE_SYNC, "write /sync")                                                                   \
    X(NARROW_SYNC, "narrow /sync") /* CAS: keeps only the voters that have the shutdown record */  \
    X(DELETE_SYNC, "delete /sync") /* CAS as for WRITE_SYNC: ends synchronous mode */              \
    X(DROP_CONFIRMED, "drop confirmed") /* CAS that deletes the confirmed position (S7) */         \
    X(CLEAR_FAILOVER, "clear failover") /* CAS: sets /failover to {} */                            \
    X(WRITE_DATA_ID, "write data id")   /* writes a new ID for this member's data (S2) */          \
    X(REQUEST_SYNC_REMOVAL, "ask to leave /sync") /* publishes nosync in our member key */         \
    X(AWAIT_SYNC_REMOVAL,                                                                          \
      "await leaving /sync") /* waits until /sync no longer names this member */                   \
    X(RESERVE_TIMELINE, "reserve timeline")                                                        \
    X(WRITE_HISTORY, "write history")                                                              \
    /* --- a major upgrade; the first four compare and write its record (U2) --- */                \
    X(BEGIN_UPGRADE, "begin upgrade")                                                              \
    X(COMMIT_UPGRADE, "commit upgrade")                                                            \
    X(RECORD_UPGRADE, "record upgrade")                                                            \
    X(REVERT_UPGRADE, "revert upgrade")                                                            \
    X(PREPARE_UPGRADE, "prepare upgrade")                                                          \
    X(PG_UPGRADE, "pg_upgrade")  /* leaves the new directory complete and durable */               \
    X(RESTORE, "restore backup") /* takes its place in a restore */                                \
    X(INSTALL_UPGRADE, "install upgraded data")                                                    \
    X(UNDO_UPGRADE, "undo pg_upgrade")                                                             \
    X(KEEP_OLD_DATA, "keep old data") /* to clone step.name; "": finishes an interrupted move */   \
    X(RETURN_OLD_DATA, "return old data")                                                          \
    X(AWAIT_STATISTICS, "await statistics")                                                        \
    /* --- poolers --- */                                                                          \
    X(PAUSE_POOLERS, "pause poolers") /* waits until every registered pooler has paused */         \
    /* --- the user's scripts: success is exit status 0 --- */                                     \
    X(PRE_PROMOTE, "pre_promote")                                                                  \
    X(BEFORE_STOP, "before_stop")                                                                  \
    /* --- guard --- */                                                                            \
    /* waits until the guard acknowledges a live deadline for this leader key (L4) */              \
    X(GUARD_DEADLINE, "guard deadline")                                                            \
    /* tells the guard to drop its fencing deadline, and waits for its confirmation (L8) */        \
    X(SUSPEND_FENCING, "suspend guard deadline")                                                   \
    /* requests a fast shutdown, and waits until all processes have exited (G1) */                 \
    X(STOP_FAST, "fast stop")                                                                      \
    X(KILL_TREE, "kill") /* kills all of PostgreSQL's processes, and waits until they exit (G1) */ \
    /* stops a server that was started by hand, if there is one (core/operations/pause.h) */       \
    X(STOP_UNMANAGED, "stop unmanaged server")                                                     \
    X(HANDED_OVER, "handed over") /* tells the guard that the shutdown may finish (G2) */          \
    /* writes the configuration and standby.signal, and starts the server */                       \
    X(START_STANDBY, "start standby")                                                              \
    /* writes synchronous_standby_names to disk, and starts the server under a fencing deadline */ \
    X(START_PRIMARY, "start primary")                                                              \
    /* --- PostgreSQL --- */                                                                       \
    X(READ_WAL, "read local WAL") /* from the latest checkpoint to the confirmed position */       \
    /* fails with ERR_CONFLICT if the archive has WAL from after the shutdown checkpoint (V2) */   \
    X(CHECK_ARCHIVE, "check the archive")                                                          \
    /* waits until recovery has no more WAL, on any timeline (I2) */                               \
    X(READ_ARCHIVE, "replay the archive")                                                          \
    X(LIST_TIMELINES, "list archived timelines") /* before the promotion chooses one (V3) */       \
    /* puts the later histories in a standby cluster's archive into pg_wal */                      \
    X(FETCH_HISTORIES, "fetch timeline histories")                                                 \
    X(REJECT_HISTORY, "remove timeline history") /* from pg_wal: step.timeline's and later ones */ \
    X(CHECK_WAL_PAST_FORK, "find end of WAL")    /* searches for a record at or after step.lsn */  \
    X(INITDB, "initdb") /* leaves a complete and durable data directory that is not in use yet */  \
    X(INSTALL_NEW_CLUSTER, "move initdb into place") /* renames it, or removes its marker file */  \
    X(CREATE_ROLES, "create roles")                                                                \
    X(POST_BOOTSTRAP, "post_bootstrap") /* runs the user's command once, after initdb */           \
    /* checks that step.name responds as a primary, because its keys may outlive it */             \
    X(REACH_LEADER, "reach the leader")                                                            \
    X(BASE_BACKUP, "base backup") /* from step.name; "": with a no_leader method */                \
    X(REMOVE_DATA, "remove data") /* only if a setting or an administrator allows it */            \
    /* checks that a clone of step.name fits beside the old data */                                \
    X(CHECK_DISK_SPACE, "check free space")                                                        \
    X(SET_ASIDE, "move data aside")                                                                \
    X(ARCHIVE_WAL, "archive pending WAL") /* unarchived files are saved for a retry */             \
    /* marks the segment with the shutdown checkpoint as ready for archiving */                    \
    X(SEAL_WAL, "finish last WAL segment")                                                         \
    /* omits restore_command from the next start until the standby streams */                      \
    X(BYPASS_ARCHIVE, "disable restore_command")                                                   \
    X(RECOVER, "crash recovery") /* in single-user mode, if pg_rewind needs it */                  \
    /* waits for the first checkpoint of step.name since its promotion */                          \
    X(AWAIT_CHECKPOINT, "await leader's checkpoint")                                               \
    X(REWIND, "pg_rewind")            /* from step.name; also succeeds if no rewind is needed */   \
    X(FOLLOW, "set primary_conninfo") /* to step.name ("": none), with a reload */                 \
    X(FETCH_WAL, "fetch unsent WAL")  /* from step.name, a crashed primary (W1) */                 \
    X(CATCH_UP, "catch up")           /* streams from step.name, a standby that is ahead (W5) */   \
    X(END_REPLAY_BLOCKERS, "end blocking sessions") /* also sets max_standby_*_delay to 0 */       \
    X(PROMOTE, "pg_promote")                        /* only sends the request */                   \
    X(AWAIT_PRIMARY, "await primary")               /* waits until the server has left recovery */ \
    X(CHECKPOINT, "checkpoint")                                                                    \
    /* checks that a test commit at synchronous_commit = on returns (S2) */                        \
    X(VERIFY_COMMIT_COMPLETES, "verify commits do not wait")                                       \
    /* writes and fsyncs the step's synchronous_standby_names, and sends a reload */               \
    X(SET_SYNC_NAMES, "set synchronous names")                                                     \
    X(AWAIT_SYNC_NAMES, "await synchronous names") /* waits until a session sees them */           \
    /* checks that a test commit waits for SyncRep and all WAL senders have priority 0 (S2) */     \
    X(VERIFY_COMMIT_WAITS, "verify commits wait")                                                  \
    X(READ_FLUSH, "read flush position") /* saves the primary's flush LSN for the next wait */     \
    /* waits until the named standbys are synchronous and have flushed that position (S2) */       \
    X(AWAIT_SYNC, "await sync")                                                                    \
    /* writes a WAL record, so that the standbys reply and waiting commits are released */         \
    X(WAKE_WAITERS, "wake waiters")                                                                \
    X(AWAIT_REPLAY, "await replay") /* until step.name ("": each successor) has caught up */       \
    /* waits until step.name ("": any of step.names) has the shutdown checkpoint record */         \
    X(AWAIT_RECEIVED, "await standby")                                                             \
    X(WRITE_CONF, "write configuration") /* rewrites the files that differ */                      \
    X(RELOAD, "reload")                                                                            \
    X(SLOTS, "member slots") /* creates and drops slots to match the member list */

#define STEP_ENUM(name, text) STEP_##name,
enum step_kind { STEPS(STEP_ENUM) STEP_MAX };
#undef STEP_ENUM

struct step {
    enum step_kind kind;
    int64_t deadline_ms; /* counted from the start of the step; 0: no deadline */
    bool optional;       /* a failure is logged and the plan continues */
    /* STOP_FAST: wait for no WAL consumer except the standbys in `names`. CHECKPOINT: repeat the
     * checkpoint, because clients will wait for the stop that follows. */
    bool urgent;
    /* STOP_FAST: WAL consumers that are not in `names` get a few seconds. The archiver finishes. */
    bool ends_consumers;
    /* STOP_FAST, KILL_TREE: the step may end as soon as no process can commit
     * (view_cannot_commit). */
    bool until_no_commits;
    /* RELEASE_KEY: the member in `name` may lack commits, so /failover names no leader. */
    bool as_failover;
    /* RELEASE_KEY: only the record of a clean shutdown shows that `name` has every commit. Without it, /failover is left
 * as it is, and the race follows the rules for a lost leader. */
    bool needs_clean_stop;
    /* END_REPLAY_BLOCKERS: more WAL than was received may follow, from the archive or from an
     * earlier attempt to promote (W1). FOLLOW: prepare STEP_READ_ARCHIVE. READ_ARCHIVE: a later
 * timeline is expected, so replay that is paused or delayed does not end the wait. */
    bool more_wal;
    bool reserves_timeline; /* WRITE_SYNC: the same transaction does RESERVE_TIMELINE */
    bool drops_confirmed;   /* WRITE_SYNC: and DROP_CONFIRMED, if this member still lacks it */
    char wal_token[WAL_TOKEN_MAX]; /* FETCH_WAL */
    bool sessionless;              /* SET_SYNC_NAMES, PROMOTE: the standby is closed (V1) */
    bool admits;                   /* START_STANDBY: ends a hold (W3) */
    bool holds;                    /* START_STANDBY: begins one */
    bool defers_archive; /* START_STANDBY: a reload adds restore_command, except for a backup */
    /* CHECK_WAL_PAST_FORK: where the leader's timeline forked. CATCH_UP: the source's position. */
    lsn_t lsn;
    /* REACH_LEADER: fails if the leader is on another one. ARCHIVE_WAL: the leader's history has no
     * later one of this member. 0: any. */
    uint32_t timeline;
    char name[LIMIT_NAME];
    enum sync_names_kind sync_names; /* SET_SYNC_NAMES, AWAIT_SYNC_NAMES, START_PRIMARY */
    struct names names; /* WRITE_SYNC, SET_SYNC_NAMES, AWAIT_SYNC, START_PRIMARY, AWAIT_RECEIVED */
    int any;            /* the k of "ANY k": how many of `names` must confirm a commit; 0: all */
    bool keeps_slots;   /* archive pending WAL: no rewind or clone follows */
};

struct plan {
    enum action action;
    size_t n;
    struct step steps[LIMIT_STEPS];
    /* The member for which a running leader is stopped; "": none in particular. */
    char successor[LIMIT_NAME];
};

/* Returns the steps for a decision. ACT_WAIT gives an empty plan. */
struct plan plan_for_decision(const struct view *view, const struct decision *decision);

const char *step_name(enum step_kind kind);
