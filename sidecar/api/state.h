#pragma once
/* The state that the REST API reports: a plain snapshot that the sidecar sets after each cycle.
 * Handlers read only this snapshot, so they never wait for PostgreSQL or etcd.
 *
 * Everything is borrowed from the sidecar and must stay valid until it sets the next snapshot.
 * Unless noted otherwise, a string may be NULL for "unknown". Displayed times are microseconds
 * since 1970 UTC, or 0 for "unknown". */
#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/limits.h"
#include "cluster/alarm.h"
#include "cluster/lease.h"
#include "cluster/member.h"
#include "sidecar/core/decide.h"
#include "sidecar/core/health/space.h"
#include "sidecar/core/lease/short_lease.h"
#include "sidecar/core/plan/poolers.h"
#include "sidecar/core/view/view.h"
#include "sidecar/facts/pg_facts.h"

/* The Patroni version reported in the member key and the REST API. Clients require dotted integers
 * and at least 4.0. */
#define PATRONI_VERSION "4.1.4"

/* An etcd key and its stored value. */
struct api_key {
    const char *name; /* last path component: the member's name */
    const char *json; /* the value */
};

/* The etcd keys as JSON text, as last seen; NULL: the key does not exist. */
struct api_dcs {
    const char *config;
    const char *history;
    const char *failsafe;
    const char *failover;
    lsn_t optime;         /* from /status */
    lsn_t delayed_optime; /* optime a few seconds ago, which a healthy standby has reached */
    size_t n_members;
    const struct api_key *members; /* members/, including this member */
    size_t n_witnesses;
    const struct api_key *witnesses; /* pgvigil/witness/ */
    int64_t last_seen_us;            /* time of the last response from etcd */
};

/* The local etcd member, if this sidecar manages one. */
struct api_etcd {
    bool managed;
    int configured_voters;
    bool voter;              /* a started voting member; /readiness requires it */
    const char *peer_status; /* JSON of GET /pgvigil/etcd: {"data":…,"pgdata":…,"mark":…} (E1) */
    const char *warning;     /* a problem that needs an administrator (E4, E5); NULL: none */
};

/* A promotion that skipped a timeline number (sidecar/report/timeline_skip.h). */
struct api_timeline_skip {
    char id[LIMIT_NAME]; /* the value that acknowledges it; "": there is nothing to report */
    uint32_t from, to;
    bool streamed;         /* a client has stored the WAL without replaying it */
    bool noted;            /* pgvigil/receiver records it */
    char name[LIMIT_NAME]; /* that client's application_name, or else an idle slot */
};

/* The records of operations, which are collected only on demand. */
struct api_operations {
    json_t *(*list)(void *arg); /* returns a new array; may be NULL */
    void *arg;
};

struct api_state {
    const char *scope;               /* never NULL */
    const char *name;                /* never NULL */
    bool https_undecided;            /* it may take HTTPS once it has reached etcd */
    bool takes_https, https_only;    /* as in struct config_tls_use */
    bool witness;                    /* --witness: no PostgreSQL */
    const struct view *view;         /* the last complete one; NULL before the first cycle */
    const struct decision *decision; /* of that view; NULL before the first cycle */
    const struct lease *lease; /* not the view's copy, because renewals run between cycles (L1) */

    /* A copy as of the last cycle, without the lists `slots` and `pending`. `queryable` also
     * requires a recent answer. Replies use api_postgres_state() in place of `state`. */
    struct pg_facts postgres;
    struct api_dcs dcs;
    struct api_etcd etcd;
    struct api_operations operations;
    const struct pooler_roster *poolers; /* may be NULL */
    struct storage_usage storage;
    struct api_timeline_skip timeline_skip;
    json_t *certificates; /* path to expiry, in seconds since 1970; may be NULL */
    json_t *backup;       /* the body of GET /pgvigil/backup; NULL: backups are not enabled */

    bool pending_restart;
    const char *pending_restart_reason; /* JSON {"guc": {"old_value": …, "new_value": …}} */
    uint64_t log_lines_lost;            /* dropped because the log output was blocked */
    const char *scheduled_restart;      /* JSON {"schedule": …}; NULL: none */
    bool failsafe_active;
    bool lags;                             /* for seconds (core/health/lag.h) */
    const struct short_lease *short_lease; /* may be NULL */
    const char *running; /* the action that blocks other requests, such as "restart"; NULL: none */
    const char *running_step; /* the name of the running plan's current step */
    struct alarms alarms;
    const json_t *warnings; /* of an import or upgrade; may be NULL */

    size_t n_rules;
    const int64_t *longest_cycle_ms; /* NULL: not measured */
    const uint64_t *rule_counts;     /* how often each decision rule has applied */
    const struct view_ring *views;   /* recorded views (sidecar/replay/view_json.h); may be NULL */
};

/* True if this member holds the leader key at `now`, the request's CLOCK_BOOTTIME (L1). */
bool api_holds_lock(const struct api_state *state, struct mono now);
/* The PostgreSQL state to report: "unknown" if it runs but does not respond, and "creating replica"
 * as soon as a reinitialization is requested (patronictl waits for that state to end). */
enum member_state api_postgres_state(const struct api_state *state);
/* "streaming", "in archive recovery" or "". */
const char *api_replication_state(const struct api_state *state);
bool api_paused(const struct api_state *state);
bool api_cluster_unlocked(const struct api_state *state);
bool api_is_sync_standby(const struct api_state *state);
bool api_is_quorum_standby(const struct api_state *state); /* excludes api_is_sync_standby */
/* True if commits are acknowledged without a synchronous standby although synchronous mode is on
 * (S5). */
bool api_lacks_sync_standby(const struct api_state *state, struct mono now);
