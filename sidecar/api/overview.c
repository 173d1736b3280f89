#include "sidecar/api/overview.h"

#include <string.h>

#include "base/clean.h"
#include "base/mem.h"
#include "cluster/archive_json.h"
#include "cluster/keys.h"
#include "cluster/roster_json.h"
#include "sidecar/api/details.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

/* The overview needs no authentication, so clients share one set of requests to the members and its
 * result. The load on the members then does not grow with the number of clients. */
enum { MEMBER_TIMEOUT_MS = 1000, REUSE_MS = 500, WAITING_MAX = 64, HISTORY_ROWS = 10 };

struct fetch {
    struct overview *overview;
    json_t *member; /* in `roster` */
    struct http_call *call;
};

struct overview {
    const struct control_dcs_spec *spec;
    json_t *roster; /* the members and their statuses so far; NULL unless a fetch is running */
    struct fetch fetches[LIMIT_MEMBERS];
    size_t n_open;
    struct api_pending *waiting[WAITING_MAX];
    size_t n_waiting;
    struct text result;
    struct mono result_at;
};

static json_t *own_status(const struct overview *overview, const struct api_state *state)
{
    const struct control_dcs_spec *spec = overview->spec;
    const char *ledger = cluster_value(spec->cluster, ARCHIVE_LEDGER_KEY);
    const char *stored = cluster_value(spec->cluster, KEY_CONFIG);
    auto_json json_t *config = stored != NULL ? json_parse_or_null(stored, strlen(stored)) : NULL;
    const json_t *mode = json_object_get(config, "synchronous_mode");
    return details_status(&(struct details_input){
        .state = state,
        .config = spec->config,
        .archiving = ledger_from_json(ledger).tli != 0,
        .mode_unset = config != NULL && (mode == NULL || json_is_null(mode)),
        .now = clock_mono(),
    });
}

static void answer_details(void *arg, const struct api_control_request *,
                           struct api_pending *pending)
{
    const struct overview *overview = arg;
    auto_json json_t *status = own_status(overview, overview->spec->state(overview->spec->arg));
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    json_write_python(&body, status);
    api_pending_reply(pending, 200, text_str(&body));
}

static json_t *recent_history(const char *key)
{
    auto_json json_t *all = json_loads(key, JSON_DECODE_ANY, NULL);
    json_t *recent = json_array();
    size_t n = json_array_size(all);
    for (size_t i = n > HISTORY_ROWS ? n - HISTORY_ROWS : 0; i < n; i++)
        json_array_append(recent, json_array_get(all, i));
    return recent;
}

static void build_overview_response(struct overview *overview)
{
    const struct api_state *state = overview->spec->state(overview->spec->arg);
    json_t *roster = take(overview->roster);
    json_object_set_new(roster_find(roster, state->name), "status", own_status(overview, state));
    roster_merge_aliases(roster);
    for (size_t i = 0; i < json_array_size(roster); i++) {
        json_t *status = json_object_get(json_array_get(roster, i), "status");
        (void)json_object_del(json_object_get(status, "details"), "members");
    }
    auto_json json_t *body = json_pack(
        "{s:s,s:s,s:o,s:o,s:o}", "scope", state->scope, "member", state->name, "members", roster,
        "history", recent_history(state->dcs.history), "operations", api_list_operations(state));
    text_clear(&overview->result);
    json_write_python(&overview->result, body);
    overview->result_at = clock_mono();
}

static void send_overview_response(const struct overview *overview, struct api_pending *pending)
{
    if (overview->result.overflow)
        api_pending_reply(pending, 502, "the members' replies are too large");
    else
        api_pending_reply_header(pending, 200, text_str(&overview->result), "Cache-Control",
                                 "no-store");
}

static void answer_waiting_clients(struct overview *overview)
{
    build_overview_response(overview);
    while (overview->n_waiting > 0)
        send_overview_response(overview, overview->waiting[--overview->n_waiting]);
}

static void on_member_status(void *arg, const struct http_result *result)
{
    struct fetch *fetch = arg;
    struct overview *overview = fetch->overview;
    if (result->code == ERR_OK)
        roster_record_reply(fetch->member, overview->spec->config->scope, result->status,
                            result->body != NULL ? result->body : "");
    else
        roster_set_error(fetch->member, result->error);
    fetch->call = http_call_free(fetch->call);
    if (--overview->n_open == 0)
        answer_waiting_clients(overview);
}

static void request_member_status(struct overview *overview, json_t *member)
{
    auto_json json_t *url = roster_status_url(member);
    if (url == NULL)
        return;
    if (overview->n_open == LIMIT_MEMBERS) {
        roster_set_error(member, "not asked: the cluster has too many members");
        return;
    }
    const struct http_request request = { .url = json_string_value(url),
                                          .member = roster_registered_name(member),
                                          .timeout_ms = MEMBER_TIMEOUT_MS,
                                          .tls = overview->spec->tls };
    struct fetch *fetch = &overview->fetches[overview->n_open++];
    *fetch = (struct fetch){ .overview = overview, .member = member };
    fetch->call = http_start(overview->spec->http, &request, on_member_status, fetch);
}

static void query_all_members(struct overview *overview)
{
    const struct api_state *state = overview->spec->state(overview->spec->arg);
    overview->roster = details_roster(state, overview->spec->config);
    const json_t *self = roster_find(overview->roster, state->name);
    for (size_t i = 0; i < json_array_size(overview->roster); i++)
        if (json_array_get(overview->roster, i) != self)
            request_member_status(overview, json_array_get(overview->roster, i));
    if (overview->n_open == 0)
        answer_waiting_clients(overview);
}

static void answer_overview(void *arg, const struct api_control_request *,
                            struct api_pending *pending)
{
    struct overview *overview = arg;
    if (overview->result.len > 0 && mono_diff(clock_mono(), overview->result_at) < REUSE_MS) {
        send_overview_response(overview, pending);
    } else if (overview->n_waiting == WAITING_MAX) {
        api_pending_reply(pending, 503, "too many requests are waiting; try again");
    } else {
        overview->waiting[overview->n_waiting++] = pending;
        if (overview->roster == NULL)
            query_all_members(overview);
    }
}

struct overview *overview_new(const struct control_dcs_spec *spec)
{
    struct overview *overview = mem_struct(struct overview);
    overview->spec = spec;
    overview->result = text_new(LIMIT_HTTP_BODY);
    return overview;
}

struct overview *overview_free(struct overview *overview)
{
    if (overview == NULL)
        return NULL;
    for (size_t i = 0; i < LIMIT_MEMBERS; i++)
        http_call_free(overview->fetches[i].call);
    json_decref(overview->roster);
    text_done(&overview->result);
    free(overview);
    return NULL;
}

void overview_install(struct overview *overview, struct api_control *control)
{
    control->ops[API_DETAILS] = (struct api_op){ .run = answer_details, .arg = overview };
    control->ops[API_OVERVIEW] = (struct api_op){ .run = answer_overview, .arg = overview };
}
