#include "pooler/status.h"

#include <string.h>

#include "base/clean.h"
#include "pooler/files.h"
#include "status/prometheus.h"

/* Returns NULL if the pooler is ready. It stays ready while it holds transactions or has lost the
 * primary, because it is better for new clients to wait than to be refused. */
static const char *why_not_ready(const struct pooler_status *status)
{
    if (status->stopping)
        return "shutting down";
    if (status->follow->confirmed_at.ms == 0)
        return "no member has reported being the primary";
    if (!status->members.login_ready)
        return "the primary has not accepted the password or has not set up the role " POOLER_ROLE;
    return status->bouncer.responding ? NULL : "PgBouncer is not running";
}

static void add_labels(const struct pooler_config *config, struct text *to)
{
    text_add(to, "scope=\"");
    prometheus_add_escaped(to, config->scope);
    text_addf(to, "\",name=\"%s\"", config->name);
}

static double max_clients(const struct pooler_status *status)
{
    const char *configured = pooler_config_setting(status->config, "max_client_conn");
    double most = strtod(configured != NULL ? configured : FILES_MAX_CLIENT_CONN, NULL);
    double sessions = (double)status->bouncer.sessions;
    return sessions > 0 && sessions < most ? sessions : most;
}

static void add_metrics(const struct pooler_status *status, struct text *to)
{
    const struct bouncer_status *bouncer = &status->bouncer;
    const struct pool_counts *pools = &bouncer->pools;
    const struct {
        const char *name, *help;
        double value;
    } rows[] = {
        { "pgvigil_pooler_ready", "Value is 1 if the pooler accepts clients.",
          why_not_ready(status) == NULL },
        { "pgvigil_pooler_registered",
          "Value is 1 if the primary would wait for this pooler before a planned stop.",
          status->registered },
        { "pgvigil_pooler_holding", "Value is 1 while new transactions are held.",
          status->follow->intent == INTENT_HOLD },
        { "pgvigil_pooler_config_rejected",
          "Value is 1 if the configuration file cannot be applied.",
          status->config_rejected || bouncer->rejected },
        { "pgvigil_pooler_login_failing", "Value is 1 while test logins through PgBouncer fail.",
          status->login_failing },
        { "pgvigil_pooler_members", "Data members that respond.", status->members.responding },
        { "pgvigil_pooler_clients_active", "Client connections that are idle or in a transaction.",
          (double)pools->clients_active },
        { "pgvigil_pooler_clients_waiting", "Clients that wait for a server connection.",
          (double)pools->clients_waiting },
        { "pgvigil_pooler_clients_max",
          "The limit on client connections: max_client_conn, or the share of sessions.",
          max_clients(status) },
        { "pgvigil_pooler_servers_active", "Server connections in use.",
          (double)pools->servers_active },
        { "pgvigil_pooler_servers_idle", "Server connections not in use.",
          (double)pools->servers_idle },
        { "pgvigil_pooler_longest_wait_seconds", "How long the oldest waiting client has waited.",
          (double)pools->longest_wait_us / 1e6 },
        { "pgvigil_pooler_transactions_total", "Transactions that PgBouncer has pooled.",
          (double)bouncer->transactions },
        { "pgvigil_pooler_queries_total", "Statements that PgBouncer has pooled.",
          (double)bouncer->queries },
        { "pgvigil_pooler_wait_seconds_total",
          "Time that clients have waited for a server connection.",
          (double)bouncer->wait_us / 1e6 },
        { "pgvigil_pooler_holds_total", "Times that new transactions were held.",
          (double)status->holds.count },
        { "pgvigil_pooler_hold_seconds_total", "Duration of the holds that have ended.",
          (double)status->holds.ms / 1e3 },
        { "pgvigil_pooler_hold_timeouts_total", "Holds that ended without a primary.",
          (double)status->holds.timeouts },
        { "pgvigil_pooler_evicted_clients_total",
          "Clients disconnected because their transaction ran on a former primary.",
          (double)bouncer->evicted },
        { "pgvigil_pooler_pgbouncer_starts_total", "Times that this agent started PgBouncer.",
          (double)bouncer->starts },
    };
    auto_text struct text labels = text_new(LIMIT_LOG_LINE);
    add_labels(status->config, &labels);
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        const char *name = rows[i].name;
        bool counter = strcmp(strrchr(name, '_'), "_total") == 0;
        prometheus_add_header(to, name, counter ? "counter" : "gauge", rows[i].help);
        text_addf(to, "%s{%s} %.15g\n", name, text_str(&labels), rows[i].value);
    }
}

int status_handle_request(const struct pooler_status *status, const char *path, struct text *to)
{
    if (strcmp(path, "/metrics") == 0) {
        add_metrics(status, to);
        return 200;
    }
    /* With the second path, an image that knows only transaction mode never gets ready. */
    if (strcmp(path, "/readiness") == 0 ||
        (strcmp(path, "/readiness/session") == 0 && status->config->mode == POOL_MODE_SESSION)) {
        const char *why = why_not_ready(status);
        if (why != NULL)
            text_addf(to, "not ready: %s\n", why);
        else
            text_addf(to, "ready: the primary is %s\n", status->follow->target.member);
        return why != NULL ? 503 : 200;
    }
    return strcmp(path, "/liveness") == 0 ? 200 : 404;
}
