#pragma once
/* The names of a cluster's etcd keys, relative to its prefix ("/service/<scope>/"). They are a
 * stored format. A name that ends in a slash is a prefix. */

/* Shared with Patroni. */
#define KEY_LEADER "leader"
#define KEY_INITIALIZE "initialize"
#define KEY_CONFIG "config"
#define KEY_SYNC "sync"
#define KEY_FAILOVER "failover"
#define KEY_FAILSAFE "failsafe"
#define KEY_HISTORY "history"
#define KEY_STATUS "status"
#define KEY_MEMBERS "members/" /* + member name */

/* Written by the sidecars. */
#define KEY_RELEASE "pgvigil/release"     /* the current or last holder of the leader key */
#define KEY_RENEWED "pgvigil/renewed"     /* the leader's last lease renewal */
#define KEY_CONFIRMED "pgvigil/confirmed" /* WAL position flushed by synchronous standbys */
#define KEY_RESERVED "pgvigil/reserved"   /* the timeline of the last promotion that began (V3) */
#define KEY_TIMELINE "pgvigil/timeline"   /* the timeline that follows the last row of /history */
#define KEY_REMOTE "pgvigil/remote"       /* standby_cluster, until the promotion is complete */
#define KEY_RECEIVER "pgvigil/receiver"   /* a client that stored WAL after a skipped timeline */
#define KEY_BRANCHES "pgvigil/branches"   /* timelines in a standby cluster's archive */
#define KEY_DATA "pgvigil/data/"          /* + member name: identity of its data directory */
#define KEY_WITNESS "pgvigil/witness/"    /* + witness name */
#define KEY_EVENTS "pgvigil/events/"      /* + position in the ring of events */
#define KEY_UPGRADE "pgvigil/upgrade"     /* the last major upgrade */
#define KEY_UPGRADE_SURVEY "pgvigil/upgrade-survey" /* asks each member about this major version */
#define KEY_OPERATIONS "pgvigil/operations/"        /* + ID of an operation */
#define ARCHIVE_LEDGER_KEY "pgvigil/archive"
#define ARCHIVE_REPORT_PREFIX "pgvigil/archived/" /* + member name */

/* In the value of KEY_REMOTE: the members that the promotion does not wait for. */
#define REMOTE_DISMISSED "dismissed"

/* Written by the controller. */
#define KEY_EXPECTED "pgvigil/expected" /* why the cluster is not meant to start empty */
#define KEY_ORIGIN "pgvigil/origin" /* the chart's restore values when the cluster first had data */
#define KEY_VALUES "pgvigil/values" /* the chart's settings as last applied */
#define KEY_ROLLOUT "pgvigil/rollout" /* progress of the rollout */
#define KEY_STOPS "pgvigil/stops"     /* members that must not stop yet */

/* In a standby's key: it has lagged for seconds, and is about to fail the chart's readiness probe. */
#define MEMBER_LAGS "pgvigil_lags"
/* In a data member's key: see cluster/drift_json.h. */
#define MEMBER_SECTIONS "pgvigil_sections"
