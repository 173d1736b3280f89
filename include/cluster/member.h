#pragma once
/* A data member as described by its etcd key, which is compatible with Patroni's. It is read and
 * written by cluster/member_json.h. */
#include <stdint.h>

#include "base/fields.h"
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

#define MEMBER_FIELDS(FIELD, TEXT, LIST)                                                           \
    TEXT(name, LIMIT_NAME)                                                                         \
    TEXT(conn_url, LIMIT_URL, "conn_url", STRICT)                                                  \
    TEXT(api_url, LIMIT_URL, "api_url", STRICT)                                                    \
    FIELD(bool, takes_https) /* read from "tls" (cluster/tls.h), and not written */                \
    FIELD(enum member_state, state, "state", CUSTOM)                                               \
    FIELD(enum member_role, role, "role", CUSTOM)                                                  \
    TEXT(version, LIMIT_NAME, "version", STRICT)                                                   \
    TEXT(site, LIMIT_NAME, "site")                                      /* "": none */             \
    FIELD(bool, checkpoint_pending, "checkpoint_after_promote", CUSTOM) /* that key is false */    \
    FIELD(struct tags, tags, "tags", CUSTOM)                                                       \
    FIELD(bool, pending_restart, "pending_restart", STRICT)                                        \
    FIELD(lsn_t, xlog_location, "xlog_location", STRICT) /* primary: LSN_NONE when not known */    \
    FIELD(lsn_t, replay_lsn, "replay_lsn", STRICT)                                                 \
    FIELD(lsn_t, receive_lsn, "receive_lsn", STRICT)                                               \
    FIELD(bool, has_receive_lsn)                                                                   \
    FIELD(bool, streaming, "replication_state", CUSTOM) /* that key is "streaming" */              \
    FIELD(uint32_t, timeline, "timeline", STRICT)       /* 0 when not known */                     \
    /* in a standby cluster, the timeline of its files if that is later than `timeline` */         \
    FIELD(uint32_t, data_timeline, "pgvigil_data_timeline", STRICT)                                \
    FIELD(bool, pause, "pause", STRICT)                                                            \
    /* it votes on failover candidates in quorum mode (S9) */                                      \
    FIELD(bool, votes, "pgvigil_votes", STRICT)                                                    \
    /* it is the leader, and PostgreSQL makes no progress (H1) */                                  \
    FIELD(bool, stalled, "pgvigil_stalled", STRICT)                                                \
    /* the cause of that; "": not reported */                                                      \
    TEXT(stall, MEMBER_STALL_MAX, "pgvigil_stall", STRICT | CLIPPED)                               \
    /* files of a database are missing or unreadable (H2) */                                       \
    FIELD(bool, damaged, "pgvigil_damaged", STRICT)                                                \
    /* "(database OID/file node)" for each finding, or one digest in parentheses */                \
    TEXT(lost, LIMIT_REASON, "pgvigil_lost")                                                       \
    FIELD(bool, checking, "pgvigil_checking", STRICT) /* it is searching for such damage */        \
    /* where that search is stuck; "": it is not */                                                \
    TEXT(unsearched, LIMIT_REASON, "pgvigil_unsearched")                                           \
    /* a finished search answers the data IDs up to this revision */                               \
    FIELD(int64_t, searched, "pgvigil_searched")                                                   \
    /* `checking` answers the data IDs below this revision; 0: not reported */                     \
    FIELD(int64_t, checked, "pgvigil_checked")                                                     \
    /* this standby passed a self-test during a leader stall */                                    \
    FIELD(bool, verified, "pgvigil_verified", STRICT)                                              \
    /* the last leader is about to start as primary again */                                       \
    FIELD(bool, resumes, "pgvigil_resumes", STRICT)                                                \
    /* it has every commit, and would take over from a candidate that may not (V5) */              \
    FIELD(bool, complete, "pgvigil_complete", STRICT)                                              \
    /* it has WAL that the standby leader's history may lack */                                    \
    FIELD(bool, disputes, "pgvigil_disputes", STRICT)                                              \
    /* this running standby is held or fails in replay (W5), or this starting one is a base */     \
    /* backup that is not consistent yet (S10) */                                                  \
    FIELD(bool, unproven, "pgvigil_unproven", STRICT)                                              \
    /* its replay is delayed, paused or blocked (S10) */                                           \
    FIELD(bool, replay_waits, "pgvigil_replay_waits", STRICT)                                      \
    /* see cluster/replay_time.h; 0: short or unknown */                                           \
    FIELD(int64_t, replay_ms, "pgvigil_replay_ms")                                                 \
    /* this standby accepts no sessions, but can be promoted */                                    \
    FIELD(bool, closed, "pgvigil_closed", STRICT)                                                  \
    /* a logical slot that the primary can use and this standby could not; "": none reported */    \
    TEXT(lacks_slot, LIMIT_NAME, "pgvigil_lacks_slot")                                             \
    TEXT(saves_slot, LIMIT_NAME, "pgvigil_saves_slot") /* one that only this standby could use */  \
    FIELD(bool, log_blocked, "pgvigil_log_blocked")    /* nothing reads its PostgreSQL's output */ \
    TEXT(backup, LIMIT_NAME, "pgvigil_backup") /* the newest in its repository; "": none */        \
    /* a rollout should not switch over to this standby yet */                                     \
    FIELD(bool, warming, "pgvigil_warming")                                                        \
    FIELD(struct upgrade_report, upgrade, "pgvigil_upgrade", CUSTOM)
struct member {
    STRUCT_MEMBERS(MEMBER_FIELDS)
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
