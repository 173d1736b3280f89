/* Patroni's health checks. The first row of `checks` that matches the path applies. */
#include <stdlib.h>
#include <string.h>

#include "sidecar/api/routes.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/health/stall.h"
#include "sidecar/core/view/superseded.h"
#include "json/json.h"

/* The condition that a health check path tests; passes_check() evaluates them. */
enum check {
    IS_LEADER,
    IS_STANDBY_LEADER,
    IS_PRIMARY,
    IS_REPLICA,
    IS_READABLE,
    IS_RUNNING,
    IS_SYNC,
    IS_ASYNC,
    IS_READABLE_SYNC,
    IS_QUORUM,
    IS_READABLE_QUORUM,
};

enum match {
    CONTAINS,
    EXACTLY,
    PLAIN /* the path contains the text, but neither "sync" nor "quorum" */
};

static const struct {
    enum match match;
    const char *text;
    enum check check;
    bool tags; /* tag_* filters apply */
} checks[] = {
    { CONTAINS, "standby_leader", IS_STANDBY_LEADER, false },
    { CONTAINS, "standby-leader", IS_STANDBY_LEADER, false },
    { CONTAINS, "leader", IS_LEADER, false },
    { CONTAINS, "master", IS_PRIMARY, false },
    { CONTAINS, "primary", IS_PRIMARY, false },
    { CONTAINS, "read-write", IS_PRIMARY, false },
    { EXACTLY, "/", IS_PRIMARY, false },
    { CONTAINS, "replica", IS_REPLICA, true },
    { PLAIN, "read-only", IS_READABLE, true },
    { CONTAINS, "health", IS_RUNNING, true },
    { EXACTLY, "/sync", IS_SYNC, true },
    { EXACTLY, "/synchronous", IS_SYNC, true },
    { EXACTLY, "/quorum", IS_QUORUM, true },
    { EXACTLY, "/async", IS_ASYNC, true },
    { EXACTLY, "/asynchronous", IS_ASYNC, true },
    { EXACTLY, "/read-only-quorum", IS_READABLE_QUORUM, true },
    { EXACTLY, "/read-only-sync", IS_READABLE_SYNC, true },
    { EXACTLY, "/read-only-synchronous", IS_READABLE_SYNC, true },
};

static bool path_matches(const char *path, enum match match, const char *text)
{
    if (match == EXACTLY)
        return strcmp(path, text) == 0;
    if (match == PLAIN && (strstr(path, "sync") != NULL || strstr(path, "quorum") != NULL))
        return false;
    return strstr(path, text) != NULL;
}

bool health_parse_size(const char *text, int64_t *ret_bytes)
{
    static const struct {
        const char *unit;
        double factor;
    } units[] = { { "", 1 },         { "B", 1 },           { "kB", 1024 },
                  { "MB", 1048576 }, { "GB", 1073741824 }, { "TB", 1099511627776 } };
    char *end;
    double value = strtod(text, &end);
    if (end == text || value < 0)
        return false;
    while (*end == ' ')
        end++;
    for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
        if (strcmp(end, units[i].unit) == 0 && value * units[i].factor < 9e18) {
            *ret_bytes = (int64_t)(value * units[i].factor);
            return true;
        }
    return false;
}

/* The primary's WAL position to measure lag against. The local positions are up to a second old, so
 * against the newest optime even a standby that keeps up would seem to lag under heavy writes. */
static lsn_t primary_wal_end(const struct api_state *state)
{
    lsn_t latest = state->postgres.latest_end;
    return state->dcs.delayed_optime > latest ? state->dcs.delayed_optime : latest;
}

/* True if the lag exceeds the `lag` parameter. An unparsable value means no limit. */
static bool exceeds_lag_limit(const struct api_state *state, const struct request *request)
{
    const char *text = request_arg(request, "lag");
    int64_t limit;
    if (text == NULL || !health_parse_size(text, &limit))
        return false;
    return primary_wal_end(state) > state->postgres.replayed + (lsn_t)limit;
}

static bool replication_state_mismatches(const struct api_state *state,
                                         const struct request *request)
{
    const char *wanted = request_arg(request, "replication_state");
    return wanted != NULL && strcmp(wanted, api_replication_state(state)) != 0;
}

static bool standby_may_serve_reads(const struct api_state *state, const struct request *request,
                                    bool running)
{
    const struct view *view = state->view;
    return running && view != NULL && !view->tags.noloadbalance && !replay_is_broken(view) &&
           !upgrade_data_is_superseded(view) && state->postgres.role == MEMBER_ROLE_REPLICA &&
           !exceeds_lag_limit(state, request) && !replication_state_mismatches(state, request);
}

/* Compares a tag's JSON value with a query parameter: a string without its quotes, any other value
 * as JSON text. */
static bool tag_value_matches(const char *json, const char *wanted)
{
    auto_json json_t *value = json_loads(json, JSON_DECODE_ANY, NULL);
    return strcmp(json_is_string(value) ? json_string_value(value) : json, wanted) == 0;
}

static bool has_tag(const struct api_state *state, const char *name, const char *wanted)
{
    if (state->view == NULL)
        return false;
    const struct tags *tags = &state->view->tags;
    for (size_t i = 0; i < tags->n; i++)
        if (strcmp(tags->all[i].name, name) == 0)
            return tag_value_matches(tags->all[i].value, wanted);
    return false;
}

static bool tags_match(const struct api_state *state, const struct request *request)
{
    static const char prefix[] = "tag_";
    for (size_t i = 0; i < request->n_args; i++) {
        const struct request_arg *arg = &request->args[i];
        if (text_starts_with(arg->name, prefix) &&
            !has_tag(state, arg->name + sizeof(prefix) - 1, arg->value))
            return false;
    }
    return true;
}

static bool dcs_view_is_current(const struct api_state *state, struct mono now)
{
    const struct view *view = state->view;
    if (view == NULL || !view->dcs.loaded)
        return false;
    return view->dcs.age_ms + mono_diff(now, view->now) <= view->policy.ttl_ms;
}

static bool postgres_is_stalled(const struct api_state *state)
{
    return state->view != NULL && stall_stops_clients(state->view);
}

static bool postgres_is_up(const struct api_state *state)
{
    return !state->witness && api_postgres_state(state) == MEMBER_RUNNING &&
           !postgres_is_stalled(state);
}

/* A new sidecar learns only from the guard that its predecessor's short lease has lapsed (N2). */
static bool may_be_replaced(const struct api_state *state, const struct request *request)
{
    return (state->view != NULL && state->view->guard.halted) ||
           (state->short_lease != NULL && short_lease_has_lapsed(state->short_lease, request->now));
}

static bool passes_check(const struct api_state *state, const struct request *request,
                         enum check check)
{
    const struct pg_facts *pg = &state->postgres;
    bool running = postgres_is_up(state);
    bool holds_lock = api_holds_lock(state, request->now) && !may_be_replaced(state, request);
    bool serves = holds_lock && !postgres_is_stalled(state);
    bool writable =
        pg->role == MEMBER_ROLE_PRIMARY && (pg->state == MEMBER_RUNNING || pg->unmonitored);
    bool standby_ok = standby_may_serve_reads(state, request, running);
    bool sync = api_is_sync_standby(state);
    bool quorum = api_is_quorum_standby(state);
    bool dcs_current = dcs_view_is_current(state, request->now); /* not older than ttl */
    const bool passes[] = {
        [IS_LEADER] = holds_lock,
        [IS_STANDBY_LEADER] = serves && pg->role == MEMBER_ROLE_STANDBY_LEADER,
        [IS_PRIMARY] = serves && writable,
        [IS_REPLICA] = standby_ok,
        [IS_READABLE] = serves || standby_ok,
        [IS_RUNNING] = running,
        [IS_SYNC] = dcs_current && sync && standby_ok,
        [IS_ASYNC] = dcs_current && !sync && !quorum && standby_ok,
        [IS_READABLE_SYNC] = dcs_current && (serves || (sync && standby_ok)),
        [IS_QUORUM] = dcs_current && quorum && standby_ok,
        [IS_READABLE_QUORUM] = dcs_current && (serves || (quorum && standby_ok)),
    };
    return passes[check];
}

static int health_status(const struct api_state *state, const struct request *request)
{
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
        if (!path_matches(request->path, checks[i].match, checks[i].text))
            continue;
        bool good = passes_check(state, request, checks[i].check) &&
                    (!checks[i].tags || tags_match(state, request));
        return good ? 200 : 503;
    }
    return 503;
}

struct reply api_health(const struct api_state *state, const struct request *request)
{
    int status = health_status(state, request);
    if (request->method != METHOD_GET)
        return reply_bare(status);
    auto_json json_t *body = status_json(state, request);
    return reply_json(status, body);
}

/* Liveness depends only on the event loop, not on the cycle: any response means alive. */
struct reply api_liveness(const struct api_state *, const struct request *)
{
    return reply_bare(200);
}

static bool replica_is_ready(const struct api_state *state, const struct request *request)
{
    const struct view *view = state->view;
    if (!postgres_is_up(state) || view == NULL || !standby_streams_steadily(view) ||
        view->memory.replay.stall != REPLAY_STALL_NONE)
        return false;
    if (!dcs_view_is_current(state, request->now) && state->postgres.latest_end == LSN_NONE)
        return state->failsafe_active;
    if (text_equal(request_arg(request, "mode"), "sustained"))
        return !state->lags;
    int64_t limit = view->policy.max_lag_on_failover;
    const char *text = request_arg(request, "lag");
    if (text != NULL && !health_parse_size(text, &limit))
        limit = view->policy.max_lag_on_failover;
    bool write = text_equal(request_arg(request, "mode"), "write");
    lsn_t position = write ? state->postgres.received : state->postgres.replayed;
    return primary_wal_end(state) <= position + (lsn_t)limit;
}

/* Applies Patroni's readiness condition. A managed etcd member must also be a voter. */
struct reply api_readiness(const struct api_state *state, const struct request *request)
{
    if (state->etcd.managed && !state->etcd.voter)
        return reply_bare(503);
    if (state->witness)
        return reply_bare(200);
    if (alarm_active(&state->alarms, ALARM_PROBE_FAILING) || postgres_is_stalled(state))
        return reply_bare(503);
    bool ready = api_holds_lock(state, request->now) || replica_is_ready(state, request);
    return reply_bare(ready ? 200 : 503);
}
