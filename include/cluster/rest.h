#pragma once
/* The paths of a member's REST API, for the server and its clients. Health checks such as /primary
 * are matched by substring and have no constant. */

/* Shared with Patroni. */
#define REST_PATRONI "/patroni" /* also the path of a member's api_url */
#define REST_CLUSTER "/cluster"
#define REST_HISTORY "/history"
#define REST_CONFIG "/config"
#define REST_FAILSAFE "/failsafe"
#define REST_METRICS "/metrics"
#define REST_LIVENESS "/liveness"
#define REST_READINESS "/readiness"
#define REST_RELOAD "/reload"
#define REST_RESTART "/restart"
#define REST_REINITIALIZE "/reinitialize"
#define REST_SWITCHOVER "/switchover"
#define REST_FAILOVER "/failover"

/* pgvigil's own. */
#define REST_UI "/ui"
#define REST_PGVIGIL "/pgvigil"
#define REST_UPGRADE REST_PGVIGIL "/upgrade"
#define REST_RESTORE REST_PGVIGIL "/restore"
#define REST_ACCEPT REST_PGVIGIL "/accept"
#define REST_DISMISS REST_PGVIGIL "/dismiss"
#define REST_ACCEPT_LOSS REST_PGVIGIL "/accept-loss"
#define REST_BACKUP REST_PGVIGIL "/backup"
#define REST_END_SESSIONS REST_PGVIGIL "/end-sessions"
#define REST_ETCD REST_PGVIGIL "/etcd"
#define REST_ETCD_RECOVER REST_ETCD "/recover"
#define REST_INSTALLATION REST_PGVIGIL "/installation"
#define REST_LOGIN REST_PGVIGIL "/login"
#define REST_MEMBERS REST_PGVIGIL "/members/"      /* + member name */
#define REST_OPERATIONS REST_PGVIGIL "/operations" /* + "/" and an ID, for one record */
#define REST_OVERVIEW REST_PGVIGIL "/overview"
#define REST_POOLER REST_PGVIGIL "/pooler"
#define REST_POOLER_RECONNECT REST_POOLER "/reconnect"
#define REST_RELOCATE REST_PGVIGIL "/relocate"
#define REST_SHORT_LEASE REST_PGVIGIL "/short-lease"
#define REST_VIEWS REST_PGVIGIL "/views"
#define REST_WAL REST_PGVIGIL "/wal"

/* A client's time for a request that begins a major upgrade or a restore. The members first read the
 * repository, or each database. */
enum { REST_SURVEY_MS = 270000 };
/* The reply to REST_RELOAD, as Patroni's. A note may follow after "; ". */
#define RELOAD_REPLY "reload scheduled"
/* How long a member reads its databases before it responds to REST_INSTALLATION. */
enum { REST_INSTALLATION_MS = 2000 };

/* Query arguments of PATCH /config: the mod revisions that pgvigil/values and /config must have. */
#define ARG_VALUES_REVISION "values_revision"
#define ARG_CONFIG_REVISION "config_revision"

/* In the body of REST_END_SESSIONS: younger sessions are spared. */
#define BODY_OLDER_THAN "older_than_ms"

/* After the path of a request that begins an operation: reply at once, with 202 and its record. */
#define QUERY_ASYNC "?async=1"
/* Otherwise, this header of the reply has the operation's ID. */
#define HEADER_OPERATION "Pgvigil-Operation"

/* For clients: may a member protect GET of this path, which can have a query? */
bool rest_get_needs_login(const char *path);
