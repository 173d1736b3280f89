#pragma once
/* The decision: a pure function of the view. A list of small named rules, the first that applies wins
 * (design part 2). The same view always gives the same decision. */
#include <stddef.h>

#include "base/limits.h"
#include "sidecar/core/view.h"

#define ACTIONS(X)                                                                                 \
    X(WAIT, "wait")                   /* nothing to do now */                                      \
    X(FENCE, "fence")                 /* kill Postgres at once */                                  \
    X(DEMOTE, "demote")               /* read-only before the lease ends, key not released */      \
    X(ADOPT, "adopt")                 /* take over a running primary and its key (L5, L7) */       \
    X(RETAKE, "reacquire leader key") /* a primary whose key is gone and nobody else's (L6, L8) */ \
    X(LIFT, "suspend fencing")        /* L8: Postgres runs on whatever becomes of etcd */          \
    X(UNLIFT, "resume fencing")       /* L8: the pause is over, and seen to be by the leader */    \
    X(ABANDON, "abandon")             /* give up a lease whose key is lost (L7) */                 \
    X(CLAIM, "claim the cluster")     /* a store that knows none: our data are it */               \
    X(BOOTSTRAP, "bootstrap")         /* initdb and first start */                                 \
    X(FINISH_BOOTSTRAP, "finish bootstrap")                                                        \
    X(CLONE, "clone") /* base backup of the cluster */                                             \
    X(START_STANDBY, "start standby")                                                              \
    X(READ_WAL, "read WAL") /* does it reach what is confirmed? (S7) */                            \
    X(START_PRIMARY, "restart in place")                                                           \
    X(RELEASE, "release")               /* Postgres is gone: hand the key on */                    \
    X(TAKE, "acquire leader key")       /* and promote */                                          \
    X(PROMOTE, "promote")               /* the key is ours, Postgres is a standby */               \
    X(HANDOVER, "hand over")            /* switchover, or stop of a primary */                     \
    X(DEMOTE_CLUSTER, "demote cluster") /* a clean stop of the primary, which keeps the key */     \
    X(LEAVE, "leave")                   /* stop of a standby */                                    \
    X(STOPPED, "stopped")               /* tell the guard that we are done */                      \
    X(FOLLOW, "follow")                 /* stream from another leader */                           \
    X(TRIM_WAL, "trim WAL")             /* discard what a standby has received past the fork */    \
    X(REWIND, "rewind")                                                                            \
    X(RECLONE, "clone again")             /* wipe what the configuration allows, clone */          \
    X(SYNC_SHRINK, "remove sync standby") /* or align: /sync first, then the names (S2) */         \
    X(SYNC_GROW, "add sync standby")                                                               \
    X(SYNC_WAKE, "request standby reply") /* of standbys that have what commits wait for (S5) */   \
    X(SYNC_OFF, "disable sync")           /* synchronous_mode went off: delete /sync */            \
    X(CLEAR_FAILOVER, "clear failover request")                                                    \
    X(RESTART, "restart") /* a person asked */                                                     \
    X(BYPASS_ARCHIVE, "restart without restore_command")                                           \
    X(STOP_UNMANAGED, "stop unmanaged server")                                                     \
    X(RELOAD, "reload")                                                                            \
    X(SETTLE, "settle") /* what follows a promotion: checkpoint, slots, history */

#define ACTION_ENUM(name, text) ACT_##name,
enum action { ACTIONS(ACTION_ENUM) ACT_MAX };
#undef ACTION_ENUM

struct decision {
    enum action action;
    const char *rule;          /* name, for log, metrics and tests; never NULL */
    char reason[LIMIT_REASON]; /* the fact, in words */
    struct names names;        /* sync actions: the set that is wanted */
    int any;                   /* and the k of its "ANY k"; 0: commits wait for all of it */
    char peer[LIMIT_NAME];     /* clone, follow, rewind: from whom; hand over: to whom, "" anyone */
    bool ask_peers;            /* a race needs the peers' positions: ask their REST API */
    bool accepts_loss;         /* a failover outside /sync that a person asked for (part 4) */
    bool preempts;             /* H1: the running plan waits for a stalled server */
    bool keeps_data;           /* reclone: move the old data aside instead of removing it */
    bool needs_reinit;         /* this member cannot rejoin without an administrator */
    bool refuses; /* nobody leads, and what keeps this member from it does not pass by itself */
};

struct decision decide(const struct view *view);

/* For a decision that waits behind the plan for `running`. To the rules, a data directory that is being
 * rewound or replaced looks damaged; this withdraws their advice to reinitialize it. */
void decision_defer(struct decision *decision, enum action running);

const char *action_name(enum action action);

enum { DECIDE_RULES_MAX = 64 }; /* the size of tables indexed by rule */

/* The rules in their order, for --print-rules; NULL past the end. */
const char *decide_rule_name(size_t index);

/* May a running plan for `running` be cancelled in favour of `wanted`? Only safety interrupts: the
 * rest waits until the plan has ended or failed. */
bool decide_interrupts(enum action running, enum action wanted);
/* A decision with `preempts` also cancels every other plan that a demotion would. */
bool decision_preempts(const struct decision *decision, enum action running);
