#pragma once
/* What a rule decides: an action, its arguments and the reason. */

#include "base/limits.h"
#include "sidecar/core/view/view.h"

#define ACTIONS(X)                                                                                 \
    X(WAIT, "wait")     /* nothing to do now */                                                    \
    X(FENCE, "fence")   /* kill PostgreSQL at once */                                              \
    X(DEMOTE, "demote") /* stop the primary before the lease ends, without releasing the key */    \
    X(ADOPT, "adopt")   /* take over a running primary and its key (L5, L7) */                     \
    /* create the leader key again for a running primary that lost it (L6, L8) */                  \
    X(REACQUIRE, "reacquire leader key")                                                           \
    X(SUSPEND_FENCING, "suspend fencing") /* PostgreSQL keeps running even if etcd is lost (L8) */ \
    X(RESUME_FENCING, "resume fencing") /* the pause is over: restore the guard's deadline (L8) */ \
    X(ABANDON, "abandon")               /* revoke our lease after losing the leader key (L7) */    \
    X(CLAIM, "claim the cluster")       /* initialize an empty etcd from this member's data */     \
    X(BOOTSTRAP, "bootstrap")           /* initdb and first start */                               \
    X(FINISH_BOOTSTRAP, "finish bootstrap")                                                        \
    X(CLONE, "clone") /* base backup of the cluster */                                             \
    X(START_STANDBY, "start standby")                                                              \
    X(READ_WAL, "read WAL") /* see enum wal_purpose */                                             \
    X(START_PRIMARY, "restart in place")                                                           \
    X(RELEASE, "release") /* release the leader key after PostgreSQL has stopped */                \
    X(RELEASE_LOST,                                                                                \
      "release lost leader")         /* release the key of a leader whose node is lost (N4) */     \
    X(ACQUIRE, "acquire leader key") /* acquire the leader key, then promote */                    \
    X(PROMOTE, "promote")    /* promote the standby of a member that holds the leader key */       \
    X(HANDOVER, "hand over") /* switchover, or stop of a primary */                                \
    X(DEMOTE_CLUSTER, "demote cluster") /* a clean stop of the primary, which keeps the key */     \
    X(LEAVE, "leave")                   /* stop a standby */                                       \
    X(STOPPED, "stopped")               /* tell the guard that the requested stop may proceed */   \
    X(FOLLOW, "follow")                 /* stream from another upstream */                         \
    X(REWIND, "rewind")                                                                            \
    X(RECLONE, "clone again") /* remove the data, if the configuration allows it, and clone */     \
    /* changes /sync first, then synchronous_standby_names; also repairs a mismatch (S2) */        \
    X(SYNC_REMOVE, "remove sync standby")                                                          \
    X(SYNC_ADD, "add sync standby")                                                                \
    /* commits wait although the standbys have their WAL (S5) */                                   \
    X(SYNC_WAKE, "request standby reply")                                                          \
    X(SYNC_OFF, "disable sync") /* synchronous_mode was turned off: delete /sync */                \
    X(CLEAR_FAILOVER, "clear failover request")                                                    \
    X(RESTART, "restart") /* requested by an administrator */                                      \
    X(BYPASS_ARCHIVE, "restart without restore_command")                                           \
    X(STOP_UNMANAGED, "stop unmanaged server")                                                     \
    X(PREPARE_UPGRADE, "prepare upgrade") /* initdb of the new version, beside the primary */      \
    X(UPGRADE, "upgrade")                                                                          \
    X(RESTORE, "restore")               /* in place; it shares the other actions of an upgrade */  \
    X(SETTLE_UPGRADE, "settle upgrade") /* finish or undo its change of the directories */         \
    X(RECORD_UPGRADE, "record upgrade")                                                            \
    X(REVERT_UPGRADE, "revert upgrade")                                                            \
    X(RELOAD, "reload")                                                                            \
    X(POST_PROMOTION, "settle") /* work after a promotion: checkpoint, slots and /history */

#define ACTION_ENUM(name, text) ACT_##name,
enum action { ACTIONS(ACTION_ENUM) ACT_MAX };
#undef ACTION_ENUM

/* What ACT_READ_WAL is for. */
enum wal_purpose {
    WAL_SEARCH_FORK, /* look for a record past the fork, and compare a held server's files (W3) */
    WAL_STOP_FOR_SEARCH,  /* that needs the server at rest */
    WAL_VERIFY_CONFIRMED, /* a crashed primary's WAL must reach the confirmed position (S7) */
    WAL_CHECK_ARCHIVE,    /* the archive must have nothing from after the shutdown (V2) */
    WAL_FETCH_HISTORIES,  /* these two prepare a standby cluster's start (remote/archive_start.h) */
    WAL_REJECT_HISTORY,
};

struct decision {
    enum action action;
    const char *rule;          /* the rule's name, for the log, metrics and tests; never NULL */
    char reason[LIMIT_REASON]; /* a human-readable explanation */
    struct names names;        /* sync actions: the wanted set of synchronous standbys */
    int any; /* the k of "ANY k" for that set; 0: commits wait for all of its members */
    /* The source of a clone, follow or rewind, or the successor in a handover ("": any member). */
    char peer[LIMIT_NAME];
    enum wal_purpose purpose; /* of ACT_READ_WAL */
    enum upgrade_stage stage; /* settle upgrade: the stage to bring to an end */
    bool poll_peers;      /* the leader race needs the peers' WAL positions from their REST API */
    bool accepts_loss;    /* an administrator requested a failover that may lose commits */
    bool preempts;        /* interrupt the running plan, which waits for a stalled server (H1) */
    bool keeps_data;      /* reclone: move the old data aside instead of removing it */
    bool resumes;         /* this stopped member is about to start as primary again (V2) */
    bool disputes;        /* this member has WAL that the standby leader's history may lack */
    bool needs_restart;   /* in a pause, replay resumes only after "pgvigilctl restart" */
    bool refuses_restart; /* a requested restart would only wait; the reason has the remedy */
    bool needs_reinit;    /* this member cannot rejoin without an administrator */
    bool source_damaged;  /* the gate keeps this member from copying the leader (H2) */
    bool needs_source;    /* a new cluster would stand in for data that was expected */
    /* There is no leader, and waiting will not remove what keeps this member from leading. */
    bool race_blocked;
};

/*
 * Sets the action and the reason of a decision. Returns true, so that a rule can return the call.
 */
bool set_decision(struct decision *decision, enum action action, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns ACT_READ_WAL for set_decision, and puts its purpose into the decision. */
static inline enum action read_wal_to(enum wal_purpose purpose, struct decision *decision)
{
    decision->purpose = purpose;
    return ACT_READ_WAL;
}

const char *action_name(enum action action);
