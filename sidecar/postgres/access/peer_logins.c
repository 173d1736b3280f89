#include "sidecar/postgres/access/peer_logins.h"

#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "base/url.h"
#include "cluster/rest.h"
#include "sidecar/core/health/peer_identity.h"
#include "sidecar/postgres/access/grants.h"
#include "sidecar/postgres/routine.h"
#include "sidecar/postgres/steps/options.h"

enum {
    INTERVAL_MS =
        10000,        /* after a reload or a change of roles, and the least between two members */
    ROUND_MS = 40000, /* otherwise, for all members */
    RETRY_MS = 3000,
    REST_MS = 1000,
    TIMEOUT_MS = 5000,
    REFUSED_MS = 15000,     /* longer than the primary needs to restore a privilege */
    UNREACHABLE_MS = 60000, /* for a failure that may pass, such as a full server */
};

enum purpose { FOR_REST, FOR_STREAMING, FOR_REWIND, FOR_PRIVILEGES };

/* The members are tested in turn. One that fails is tested until it passes or stops running. */
struct peer_logins {
    const struct pg_server *server;
    struct http *http;
    const struct http_tls *tls;
    struct http_call *call;
    struct tool_call *tool;
    struct peer_identity expected;
    struct mono due;
    size_t turn, n_peers;
    size_t passed; /* tests since the last reload or change */
    unsigned settings_round;
    char peer[LIMIT_NAME]; /* under test; "": none */
    enum purpose purpose;
    bool rewinds;
    struct mono failing_since;
};

static void finish_peer(struct peer_logins *logins)
{
    logins->tool = tool_call_free(logins->tool);
    logins->peer[0] = '\0';
    logins->purpose = FOR_REST;
    logins->call = http_call_free(logins->call);
    logins->failing_since = (struct mono){ 0 };
    logins->due = mono_add(loop_now(logins->server->loop), INTERVAL_MS);
    alarm_clear(logins->server->alarms, ALARM_PEER_LOGIN_FAILING);
}

static void pass_peer(struct peer_logins *logins)
{
    int64_t share_ms = ROUND_MS / (logins->n_peers > 0 ? (int64_t)logins->n_peers : 1);
    finish_peer(logins);
    if (++logins->passed >= logins->n_peers)
        logins->due = mono_max(logins->due, mono_add(loop_now(logins->server->loop), share_ms));
}

static struct conf_target target_of(const struct peer_logins *logins)
{
    struct conf_target target = pg_server_file_reader_target(logins->server, "pgvigil_sweep");
    if (logins->purpose != FOR_STREAMING)
        return target;
    return (struct conf_target){ .login = &logins->server->config->postgresql.replication,
                                 .application_name = target.application_name,
                                 .version = target.version,
                                 .walsender = true };
}

static bool is_refusal(const char *error)
{
    static const char *const words[] = { "password",          "authentication", "pg_hba.conf",
                                         "permission denied", "role \"",        "certificate" };
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strstr(error, words[i]) != NULL)
            return true;
    return false;
}

static void record_failure(struct peer_logins *logins, const char *error)
{
    struct mono now = loop_now(logins->server->loop);
    const char *role = target_of(logins).login->username;
    mono_track_since(&logins->failing_since, true, now);
    if (mono_true_for(logins->failing_since, now, is_refusal(error) ? REFUSED_MS : UNREACHABLE_MS))
        alarm_raise(logins->server->alarms, ALARM_PEER_LOGIN_FAILING,
                    "after a failover or restart, this member could not %s from %s as role %s: "
                    "%.300s. Correct the role, pg_hba.conf or the network. To set the configured "
                    "password again, run \"\\password %s\" in psql on the primary",
                    logins->purpose == FOR_REWIND ? "rewind" : "stream", logins->peer, role, error,
                    role);
    logins->due =
        mono_add(now, alarm_active(logins->server->alarms, ALARM_PEER_LOGIN_FAILING) ? INTERVAL_MS
                                                                                     : RETRY_MS);
}

static void record_wrong_address(struct peer_logins *logins, const char *section, const char *why)
{
    struct mono now = loop_now(logins->server->loop);
    mono_track_since(&logins->failing_since, true, now);
    if (mono_true_for(logins->failing_since, now, REFUSED_MS))
        alarm_raise(logins->server->alarms, ALARM_PEER_LOGIN_FAILING,
                    "in a failover, this member would not reach %s, because %.300s. Correct "
                    "%s.connect_address on %s, or the DNS entry of its host",
                    logins->peer, why, section, logins->peer);
    logins->due = mono_add(now, RETRY_MS);
}

/* A sidecar that does not answer may be restarting, and doctor reports it. */
static void on_rest_tested(void *arg, const struct http_result *result)
{
    struct peer_logins *logins = arg;
    if (result->status == HTTP_MISDIRECTED)
        record_wrong_address(logins, "restapi", result->error);
    else
        logins->purpose = FOR_STREAMING;
    logins->call = http_call_free(logins->call);
    pg_server_changed(logins->server);
}

static void test_rest_address(struct peer_logins *logins, const struct peer *peer)
{
    auto_text struct text url = text_new(LIMIT_PATH);
    (void)url_with_path(&url, peer->member.api_url, REST_LIVENESS);
    const struct http_request request = {
        .url = text_str(&url), .member = logins->peer, .timeout_ms = REST_MS, .tls = logins->tls
    };
    logins->call = http_start(logins->http, &request, on_rest_tested, logins);
}

static void on_privileges_read(void *arg, const struct session_answer *answer)
{
    struct peer_logins *logins = arg;
    if (logins->purpose != FOR_PRIVILEGES) /* the test was abandoned */
        return;
    logins->purpose = FOR_REWIND;
    if (answer->code == ERR_OK && PQgetvalue(answer->result, 0, 0)[0] == 'f')
        record_failure(logins, "permission denied for the functions that pg_rewind calls");
    else
        pass_peer(logins);
}

/* Every member has the same catalog, and only a superuser can keep a query out of an audit log. */
static void read_privileges(struct peer_logins *logins)
{
    if (!routine_is_free(logins->server))
        return;
    auto_text struct text sql = text_newf(LIMIT_FILE, "SELECT ");
    grants_add_rewind_condition(&sql, target_of(logins).login->username);
    routine_run(logins->server, text_str(&sql), on_privileges_read, logins);
}

static void on_tested(void *arg, const struct tool_result *result)
{
    struct peer_logins *logins = arg;
    struct err err = { .code = ERR_OK };
    (void)tool_check_result(result, "psql", &err);
    const char *stranger = err.code == ERR_OK && logins->purpose == FOR_STREAMING
                               ? peer_identity_mismatch(&logins->expected, result->output)
                               : NULL;
    logins->tool = tool_call_free(logins->tool);
    if (err.code != ERR_OK)
        record_failure(logins, err.text);
    else if (stranger != NULL)
        record_wrong_address(logins, "postgresql", stranger);
    else if (logins->purpose == FOR_REWIND)
        logins->purpose = FOR_PRIVILEGES;
    else if (logins->rewinds)
        logins->purpose = FOR_REWIND;
    else
        pass_peer(logins);
}

static void test_login(struct peer_logins *logins, const struct peer *peer)
{
    char host[LIMIT_URL];
    struct conf_target target = target_of(logins);
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    if (target.login->username == NULL || (logins->purpose == FOR_REWIND && !logins->rewinds) ||
        !conf_parse_url(peer->member.conn_url, host, &target.port)) {
        finish_peer(logins);
        return;
    }
    target.host = host;
    pg_server_conninfo(logins->server, logins->peer, &target, &conninfo);
    auto_arguments struct arguments arguments = { .n = 0 };
    arguments_add_psql_query(&arguments, text_str(&conninfo),
                             target.walsender ? "IDENTIFY_SYSTEM" : ";");
    if (target.walsender) {
        arguments_add(&arguments, "--command=SHOW in_hot_standby");
        arguments_add(&arguments, "--command=SHOW primary_slot_name");
        arguments_add(&arguments, "--expanded");
    }
    logins->tool = pg_server_run_program(
        logins->server, "psql", (const char *const *)arguments.item, TIMEOUT_MS, on_tested, logins);
}

static bool may_become_upstream(const struct peer *peer)
{
    return peer != NULL && peer->has_key && peer->member.state == MEMBER_RUNNING &&
           !peer->member.stalled &&
           (!peer->member.tags.nofailover || peer->member.role == MEMBER_ROLE_PRIMARY);
}

static void choose_next_peer(struct peer_logins *logins, const struct dcs_view *dcs)
{
    for (size_t i = 0; i < dcs->n_peers && logins->peer[0] == '\0'; i++) {
        const struct peer *peer = &dcs->peers[logins->turn++ % dcs->n_peers];
        if (may_become_upstream(peer))
            (void)text_copy(logins->peer, sizeof(logins->peer), peer->member.name);
    }
}

void peer_logins_update(struct peer_logins *logins, const struct view *view)
{
    /* A standby that does not stream reports the cause itself (probe/upstream.h). */
    bool steady = view->pg.state == PG_UP && view->dcs.leader_exists && !view->tags.nostream &&
                  (!view->pg.in_recovery || view->pg.standby.streaming);
    unsigned settings_round = probe_state(logins->server->probe)->settings_round;
    if (settings_round != logins->settings_round || view->dcs.n_peers != logins->n_peers ||
        !steady) {
        logins->due = mono_min(logins->due, mono_add(view->now, INTERVAL_MS));
        logins->passed = 0;
    }
    logins->settings_round = settings_round;
    logins->n_peers = view->dcs.n_peers;
    bool due = logins->tool == NULL && logins->call == NULL && !mono_before(view->now, logins->due);
    logins->rewinds = view->policy.use_rewind;
    if (due)
        choose_next_peer(logins, &view->dcs);
    const struct peer *peer = view_peer(view, logins->peer);
    if (due && peer != NULL)
        logins->expected = peer_identity_of(view, peer);
    if (!steady || (logins->peer[0] != '\0' && !may_become_upstream(peer)))
        finish_peer(logins);
    else if (tool_call_delays_others(logins->tool))
        logins->tool = tool_call_free(logins->tool);
    else if (logins->purpose == FOR_PRIVILEGES)
        read_privileges(logins);
    else if (due && peer != NULL && logins->purpose == FOR_REST)
        test_rest_address(logins, peer);
    else if (due && peer != NULL && !tools_busy(logins->server->tools))
        test_login(logins, peer);
}

struct peer_logins *peer_logins_new(const struct pg_server *server, struct http *http,
                                    const struct http_tls *tls)
{
    struct peer_logins *logins = mem_struct(struct peer_logins);
    *logins = (struct peer_logins){ .server = server, .http = http, .tls = tls };
    return logins;
}

struct peer_logins *peer_logins_free(struct peer_logins *logins)
{
    if (logins == NULL)
        return NULL;
    tool_call_free(logins->tool);
    http_call_free(logins->call);
    free(logins);
    return NULL;
}
