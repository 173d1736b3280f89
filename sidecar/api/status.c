/* GET /patroni and related routes. The keys are in Patroni's order, and flags are omitted rather
 * than false. The "pgvigil" object explains the member's current state. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/time.h>

#include "base/clock.h"
#include "cluster/backup.h"
#include "cluster/pooler.h"
#include "cluster/rest.h"
#include "sidecar/api/routes.h"
#include "sidecar/api/state.h"
#include "sidecar/core/election/vote.h"
#include "sidecar/core/health/alarms.h"
#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/operations/accept.h"
#include "sidecar/replay/view_json.h"
#include "json/json.h"

const char *status_format_time(int64_t us, char buffer[STATUS_TIME_MAX])
{
    char iso[CLOCK_ISO_MAX];
    clock_iso((struct wall){ us / 1000 }, iso);
    iso[10] = ' ';
    unsigned fraction = (unsigned)(us % 1000000);
    if (fraction == 0)
        snprintf(buffer, STATUS_TIME_MAX, "%.19s+00:00", iso);
    else
        snprintf(buffer, STATUS_TIME_MAX, "%.19s.%06u+00:00", iso, fraction % 1000000);
    return buffer;
}

static json_t *time_or_null(int64_t us)
{
    char buffer[STATUS_TIME_MAX];
    return us == 0 ? json_null() : json_string(status_format_time(us, buffer));
}

static void add_text(json_t *object, const char *key, const char *text)
{
    if (text != NULL && text[0] != '\0')
        json_object_set_new(object, key, json_string(text));
}

static void add_flag(json_t *object, const char *key, bool set)
{
    if (set)
        json_object_set_new(object, key, json_true());
}

/* Sets `key` to the parsed `json`, or leaves it out if that is missing or invalid. */
static void set_from_json_text(json_t *object, const char *key, const char *json)
{
    json_t *value;
    if (json != NULL && json_parse(json, strlen(json), key, &value, NULL) == ERR_OK)
        json_object_set_new(object, key, value);
}

static json_t *xlog_json(const struct pg_facts *postgres)
{
    if (postgres->role == MEMBER_ROLE_PRIMARY)
        return json_pack("{s:I}", "location", (json_int_t)postgres->location);
    return json_pack("{s:I,s:I,s:o,s:b}", "received_location", (json_int_t)postgres->received,
                     "replayed_location", (json_int_t)postgres->replayed, "replayed_timestamp",
                     time_or_null(postgres->replayed_timestamp_us), "paused", postgres->paused);
}

static json_t *walsenders_json(const struct pg_facts *postgres)
{
    json_t *list = json_array();
    for (size_t i = 0; i < postgres->n_walsenders; i++) {
        const struct pg_walsender_fact *row = &postgres->walsenders[i];
        json_t *entry = json_object();
        json_object_set_new(entry, "usename", json_string(row->usename));
        json_object_set_new(entry, "application_name", json_string(row->application_name));
        json_object_set_new(entry, "client_addr",
                            row->client_addr[0] != '\0' ? json_string(row->client_addr)
                                                        : json_null());
        json_object_set_new(entry, "state", json_string(row->state));
        json_object_set_new(entry, "sync_state", json_string(row->sync_state));
        json_object_set_new(entry, "sync_priority", json_integer(row->sync_priority));
        json_array_append_new(list, entry);
    }
    return list;
}

/* Adds the fields that require a server that answers queries. */
static void add_postgres_fields(json_t *body, const struct api_state *state)
{
    const struct pg_facts *postgres = &state->postgres;
    json_object_set_new(body, "server_version", json_integer(postgres->server_version));
    json_object_set_new(body, "xlog", xlog_json(postgres));
    add_flag(body, "sync_standby", api_is_sync_standby(state));
    add_flag(body, "quorum_standby", api_is_quorum_standby(state));
    if (state->view->pg.timeline.tli != 0)
        json_object_set_new(body, "timeline", json_integer(state->view->pg.timeline.tli));
    if (postgres->role != MEMBER_ROLE_PRIMARY)
        add_text(body, "replication_state", api_replication_state(state));
    if (postgres->n_walsenders > 0)
        json_object_set_new(body, "replication", walsenders_json(postgres));
}

/* Adds what the leader race and a manual failover need to know of a standby without sessions. */
static void add_closed_standby_fields(json_t *body, const struct pg_view *pg)
{
    const struct pg_facts files = { .role = MEMBER_ROLE_REPLICA, .received = pg->position };
    json_object_set_new(body, "xlog", xlog_json(&files));
    json_object_set_new(body, "timeline", json_integer(pg->timeline.tli));
}

static void add_flags(json_t *body, const struct api_state *state)
{
    add_flag(body, "pause", api_paused(state));
    add_flag(body, "cluster_unlocked", api_cluster_unlocked(state));
    add_flag(body, "watchdog_failed", state->view != NULL && state->view->guard.watchdog_failed);
    add_flag(body, "replay_stalled", state->view != NULL && replay_blocks_handover(state->view));
    add_flag(body, "failsafe_mode_is_active", state->failsafe_active);
    json_object_set_new(body, "dcs_last_seen", json_integer(state->dcs.last_seen_us / 1000000));
}

static void add_tags(json_t *body, const struct tags *tags)
{
    if (tags->n == 0)
        return;
    json_t *object = json_object();
    for (size_t i = 0; i < tags->n; i++)
        set_from_json_text(object, tags->all[i].name, tags->all[i].value);
    json_object_set_new(body, "tags", object);
}

static void add_identity_and_restart_fields(json_t *body, const struct api_state *state)
{
    if (state->view != NULL && state->view->pg.system_id != 0)
        json_object_set_new(body, "database_system_identifier",
                            json_sprintf("%" PRIu64, state->view->pg.system_id));
    if (state->pending_restart) {
        json_object_set_new(body, "pending_restart", json_true());
        set_from_json_text(body, "pending_restart_reason", state->pending_restart_reason);
    }
    json_t *patroni = json_object();
    json_object_set_new(patroni, "version", json_string(PATRONI_VERSION));
    json_object_set_new(patroni, "scope", json_string(state->scope));
    json_object_set_new(patroni, "name", json_string(state->name));
    json_object_set_new(body, "patroni", patroni);
    set_from_json_text(body, "scheduled_restart", state->scheduled_restart);
    /* The member key also has the postmaster's start time, which Patroni omits from this reply. */
    (void)json_object_del(json_object_get(body, "scheduled_restart"), "postmaster_start_time");
    if (state->log_lines_lost > 0) /* there is no log queue, so logger_queue_size is omitted */
        json_object_set_new(body, "logger_records_lost",
                            json_integer((json_int_t)state->log_lines_lost));
}

json_t *status_json(const struct api_state *state, const struct request *request)
{
    json_t *body = json_object();
    bool queryable = state->postgres.queryable && state->view != NULL && !state->witness;
    if (!state->witness) {
        json_object_set_new(body, "state",
                            json_string(member_state_name(api_postgres_state(state))));
        if (queryable && state->postgres.postmaster_start_us != 0)
            json_object_set_new(body, "postmaster_start_time",
                                time_or_null(state->postgres.postmaster_start_us));
        json_object_set_new(body, "role", json_string(member_role_name(state->postgres.role)));
    }
    if (queryable)
        add_postgres_fields(body, state);
    else if (state->view != NULL && state->view->pg.standby.read_from_files)
        add_closed_standby_fields(body, &state->view->pg);
    add_flags(body, state);
    /* No "site": with equal WAL, a Patroni member in another site would wait for this one, which may
     * be waiting for it because of its priority or name. */
    if (state->view != NULL)
        add_tags(body, &state->view->tags);
    add_identity_and_restart_fields(body, state);
    json_object_set_new(body, "pgvigil", status_pgvigil_json(state, request->now));
    return body;
}

static void add_alarms(json_t *object, const struct alarms *alarms)
{
    if (alarm_most_urgent_message(alarms) == NULL)
        return;
    json_t *list = json_array();
    for (enum alarm_code code = 0; code < ALARM_MAX; code++)
        if (alarm_active(alarms, code) && !alarm_is_superseded(alarms, code))
            json_array_append_new(list, json_pack("{s:s,s:s}", "code", alarm_name(code), "message",
                                                  alarms->message[code]));
    add_text(object, "alarm", json_string_at(json_array_get(list, 0), "message"));
    json_object_set_new(object, "alarms", list);
}

static void add_lease_fields(json_t *object, const struct api_state *state, struct mono now)
{
    if (state->lease == NULL || !state->lease->owns_key)
        return;
    int64_t left = lease_left_ms(state->lease, now);
    json_object_set_new(object, "lease_left_ms", json_integer(left));
    if (api_lacks_sync_standby(state, now))
        add_text(object, "warning",
                 "no synchronous standby: commits are acknowledged without being replicated");
}

/* Adds the fields that POST /pgvigil/accept on another member reads to rule out a second
 * primary. */
static void add_leadership_fields(json_t *object, const struct api_state *state, struct mono now)
{
    if (state->view == NULL && !state->witness)
        return;
    struct leading leading = { .by = LEADING_NO };
    if (!state->witness)
        leading = own_leadership_status(state->view, state->lease, now);
    json_object_set_new(object, "leads_by", json_string(leadership_basis_name(leading.by)));
    if (leading.create_revision != 0)
        json_object_set_new(object, "leader_key", json_integer(leading.create_revision));
}

/* Only if the positions do not show it, because the received WAL ends inside a record. */
static void add_replay_end(json_t *object, const struct view *view)
{
    const struct pg_standby_view *standby = &view->pg.standby;
    if (view->pg.state == PG_UP && standby->replay_wait == REPLAY_AWAITS_WAL &&
        standby->replayed < view->pg.position)
        json_object_set_new(object, "awaits_wal", json_true());
}

static void add_failover_vote(json_t *object, const struct view *view)
{
    struct vote vote = vote_own_final_position(view);
    if (vote.position != LSN_NONE)
        json_object_set_new(object, "vote",
                            json_pack("{s:I,s:I}", "revision", (json_int_t)vote.revision,
                                      "location", (json_int_t)vote.position));
}

/* Warming is no decision, so it is not in the log of decisions or in the recorded views. */
static void add_reason(json_t *object, const struct api_state *state)
{
    const char *reason = state->decision->reason, *warming = state->postgres.warming_progress;
    if (warming[0] != '\0' && text_equal(state->decision->rule, "idle"))
        json_object_set_new(object, "reason", json_sprintf("%s; %s", reason, warming));
    else
        add_text(object, "reason", reason);
}

json_t *status_pgvigil_json(const struct api_state *state, struct mono now)
{
    json_t *object = json_object();
    add_flag(object, "witness", state->witness);
    if (state->decision == NULL) {
        add_text(object, "rule", "starting");
        add_text(object, "reason", "the sidecar is starting");
    } else {
        add_text(object, "rule", state->decision->rule);
        add_text(object, "action", action_name(state->decision->action));
        add_reason(object, state);
    }
    if (state->takes_https)
        add_text(object, "https", state->https_only ? "required" : "offered");
    add_text(object, "running", state->running);
    add_text(object, "step", state->running_step);
    add_text(object, "progress", state->postgres.progress);
    add_alarms(object, &state->alarms);
    add_text(object, "unchecked", state->postgres.unchecked);
    add_text(object, "other_collations", state->postgres.collations);
    add_text(object, "warming_error", state->postgres.warming_error);
    add_text(object, "etcd", state->etcd.warning);
    if (state->etcd.managed)
        json_object_set_new(object, "etcd_voter", json_boolean(state->etcd.voter));
    if (state->etcd.configured_voters > 0)
        json_object_set_new(object, "etcd_configured_voters",
                            json_integer(state->etcd.configured_voters));
    add_lease_fields(object, state, now);
    add_leadership_fields(object, state, now);
    if (state->view != NULL) {
        add_text(object, "reinit_canceled", state->view->requests.reinit_canceled);
        add_flag(object, "replay_delayed", state->view->pg.standby.replay_wait == REPLAY_DELAYED);
        if (state->view->pg.standby.replay_ms > 0)
            json_object_set_new(object, "replay_ms",
                                json_integer(state->view->pg.standby.replay_ms));
        add_replay_end(object, state->view);
        add_failover_vote(object, state->view);
    }
    return object;
}

struct reply api_patroni(const struct api_state *state, const struct request *request)
{
    if (text_equal(request_arg(request, "details"), "1"))
        return reply_with_control_request(API_DETAILS);
    auto_json json_t *body = status_json(state, request);
    return reply_json(200, body);
}

/* Replies with a stored JSON value. The key order is kept, because check_patroni hashes the
 * reply. */
static struct reply reply_with_stored_json(const char *json, const char *name)
{
    auto_json json_t *value = NULL;
    if (json == NULL || json_parse(json, strlen(json), name, &value, NULL) != ERR_OK)
        return reply_html(502, "Bad Gateway");
    return reply_json(200, value);
}

struct reply api_config(const struct api_state *state, const struct request *)
{
    return reply_with_stored_json(state->dcs.config, "config");
}

struct reply api_failsafe(const struct api_state *state, const struct request *)
{
    return reply_with_stored_json(state->dcs.failsafe, "failsafe");
}

struct reply api_history(const struct api_state *state, const struct request *)
{
    return reply_with_stored_json(state->dcs.history != NULL ? state->dcs.history : "[]",
                                  "history");
}

struct reply api_get_backup(const struct api_state *state, const struct request *)
{
    return state->backup != NULL ? reply_json(200, state->backup)
                                 : reply_text(404, BACKUP_DISABLED);
}

static struct reply reply_with_recorded_views(const struct api_state *state)
{
    struct text text = text_new(LIMIT_HTTP_BODY);
    view_ring_write(state->views, &text);
    return reply_from_text_buffer(200, REPLY_JSON, &text);
}

static int64_t number_arg(const struct request *request, const char *name)
{
    const char *text = request_arg(request, name);
    return text != NULL ? strtoll(text, NULL, 10) : 0;
}

static struct reply parse_pooler_poll(const struct request *request)
{
    struct reply reply = reply_with_control_request(API_POOLER);
    reply.control.pooler = (struct api_pooler_poll){
        .name = request_arg(request, "name"),
        .authorization = request->authorization,
        .tag = request_arg(request, "tag"),
        .failure = request_arg(request, "failure"),
        .paused = number_arg(request, "paused"),
        .reconnected = number_arg(request, "reconnected"),
        .port = number_arg(request, "port"),
        .risks = { .auth_query = request_arg(request, "own_auth_query") != NULL,
                   .own_rules = request_arg(request, "own_rules") != NULL },
        .leaving = request_arg(request, "leaving") != NULL,
    };
    char *plaintext = reply.control.pooler.risks.plaintext;
    if (request_arg(request, "plaintext") != NULL)
        (void)text_copy(plaintext, POOLER_PLAINTEXT_MAX, request_arg(request, "plaintext"));
    text_make_printable(plaintext);
    if (reply.control.pooler.name != NULL && !pooler_name_is_valid(reply.control.pooler.name))
        return reply_text(400, "name: expected " POOLER_NAME_RULE);
    return reply;
}

struct reply api_pgvigil_get(const struct api_state *state, const struct request *request)
{
    if (strcmp(request->path, REST_OVERVIEW) == 0)
        return reply_with_control_request(API_OVERVIEW);
    if (strcmp(request->path, REST_POOLER) == 0) /* else a pooler would send its token by HTTP */
        return state->https_undecided
                   ? reply_text(503, "this member does not know yet whether the cluster uses TLS")
                   : parse_pooler_poll(request);
    if (strcmp(request->path, REST_INSTALLATION) == 0)
        return reply_with_control_request(API_INSTALLATION);
    if (strcmp(request->path, REST_LOGIN) == 0)
        return reply_text(200, "accepted");
    if (strcmp(request->path, REST_VIEWS) == 0)
        return reply_with_recorded_views(state);
    if (strcmp(request->path, REST_ETCD) == 0) {
        if (!state->etcd.managed)
            return reply_text(404, "this node does not manage an etcd member");
        return reply_with_stored_json(state->etcd.peer_status, "etcd");
    }
    return reply_text(404, "no such page");
}
