#pragma once
/* A data member as described by its etcd key, which is compatible with Patroni's. The JSON format
 * is in cluster/member_json.h. */
#include <stdint.h>

#include "base/limits.h"
#include "cluster/lsn.h"
#include "cluster/tags.h"
#include "cluster/upgrade.h"

/* The published states of PostgreSQL. Their names and metric numbers are Patroni's. */
#define MEMBER_STATES(X)                                                                           \
    X(INITDB, "initializing new cluster")                                                          \
    X(INITDB_FAILED, "initdb failed")                                                              \
    X(CUSTOM_BOOTSTRAP, "running custom bootstrap script")                                         \
    X(CUSTOM_BOOTSTRAP_FAILED, "custom bootstrap failed")                                          \
    X(CREATING_REPLICA, "creating replica")                                                        \
    X(RUNNING, "running")                                                                          \
    X(STARTING, "starting")                                                                        \
    X(BOOTSTRAP_STARTING, "starting after custom bootstrap")                                       \
    X(START_FAILED, "start failed")                                                                \
    X(RESTARTING, "restarting")                                                                    \
    X(RESTART_FAILED, "restart failed")                                                            \
    X(STOPPING, "stopping")                                                                        \
    X(STOPPED, "stopped")                                                                          \
    X(STOP_FAILED, "stop failed")                                                                  \
    X(CRASHED, "crashed")

#define MEMBER_STATE_ENUM(name, text) MEMBER_##name,
enum member_state { MEMBER_STATES(MEMBER_STATE_ENUM) MEMBER_STATE_UNKNOWN };
#undef MEMBER_STATE_ENUM

enum member_role {
    MEMBER_ROLE_UNINITIALIZED,
    MEMBER_ROLE_REPLICA,
    MEMBER_ROLE_PRIMARY,
    MEMBER_ROLE_DEMOTED,
    MEMBER_ROLE_STANDBY_LEADER,
    MEMBER_ROLE_MAX
};

enum { MEMBER_STALL_MAX = 16 };

struct member {
    char name[LIMIT_NAME];
    char conn_url[LIMIT_URL];
    char api_url[LIMIT_URL];
    char site[LIMIT_NAME]; /* "": none */
    bool takes_https;      /* read from "tls" (cluster/tls.h), and not written */
    enum member_state state;
    enum member_role role;
    char version[LIMIT_NAME];
    bool checkpoint_pending; /* checkpoint_after_promote: false */
    bool pending_restart;
    bool pause;
    bool votes;   /* pgvigil_votes: it votes on failover candidates in quorum mode (S9) */
    bool stalled; /* pgvigil_stalled: it is the leader, and PostgreSQL makes no progress (H1) */
    char stall[MEMBER_STALL_MAX]; /* pgvigil_stall: the cause of that; "": not reported */
    bool damaged; /* pgvigil_damaged: files of a database are missing or unreadable (H2) */
    /* pgvigil_lost: "(database OID/file node)" for each finding, or one digest in parentheses */
    char lost[LIMIT_REASON];
    bool checking; /* pgvigil_checking: it is searching for such damage */
    char unsearched
        [LIMIT_REASON]; /* pgvigil_unsearched: where that search is stuck; "": it is not */
    int64_t
        checked; /* pgvigil_checked: `checking` answers the data IDs below this revision; 0: not reported */
    int64_t
        searched; /* pgvigil_searched: a finished search answers the data IDs up to this revision */
    bool verified; /* pgvigil_verified: this standby passed a self-test during a leader stall */
    bool closed;   /* pgvigil_closed: this standby accepts no sessions, but can be promoted */
    /* pgvigil_complete: it has every commit, and would take over from a candidate that may not (V5) */
    bool complete;
    bool resumes;  /* pgvigil_resumes: the last leader is about to start as primary again */
    bool disputes; /* pgvigil_disputes: it has WAL that the standby leader's history may lack */
    /* pgvigil_unproven: this running standby is held or fails in replay (W5), or this starting one is
     * a base backup that is not consistent yet (S10) */
    bool unproven;
    bool replay_waits; /* pgvigil_replay_waits: its replay is delayed, paused or blocked (S10) */
    int64_t replay_ms; /* pgvigil_replay_ms (cluster/replay_time.h); 0: short or unknown */
    /* pgvigil_lacks_slot: a logical slot that the primary can use, and this standby could not.
     * pgvigil_saves_slot: one that only this standby could use. "": none, or not reported */
    char lacks_slot[LIMIT_NAME], saves_slot[LIMIT_NAME];
    bool log_blocked;        /* pgvigil_log_blocked: nothing reads its PostgreSQL's output */
    char backup[LIMIT_NAME]; /* pgvigil_backup: the newest one in its repository; "": none */
    bool warming;   /* pgvigil_warming: a rollout should not switch over to this standby yet */
    bool streaming; /* replication_state is "streaming" */
    bool has_receive_lsn;
    lsn_t xlog_location; /* primary: LSN_NONE when not known */
    lsn_t receive_lsn;
    lsn_t replay_lsn;
    uint32_t timeline; /* 0 when not known */
    /* pgvigil_data_timeline: in a standby cluster, that of its files if it is later than `timeline` */
    uint32_t data_timeline;
    struct upgrade_report upgrade;
    struct tags tags;
};

const char *member_state_name(enum member_state state); /* "unknown" for UNKNOWN */
/* Parses a state name. Returns MEMBER_STATE_UNKNOWN if it is not recognized. */
enum member_state member_state_from_name(const char *name);
const char *member_role_name(enum member_role role);
/* Parses a role name. Returns MEMBER_ROLE_UNINITIALIZED if it is not recognized. */
enum member_role member_role_from_name(const char *name);
/* Returns true for a role that the other members can follow: primary or standby leader. */
bool member_role_leads(enum member_role role);

/* Derives a member's physical slot name as Patroni does: letters are lowercased, '-' and '.' become
 * '_', other invalid characters become u%04d, and the result is truncated to 63 bytes. */
void member_slot_name(const char *member, char ret_slot[LIMIT_NAME]);
