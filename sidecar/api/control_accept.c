#include "sidecar/api/control_accept.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cluster/keys.h"
#include "cluster/rest.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "json/json.h"

enum { ACCEPT_PEER_TIMEOUT_MS = 3000 };

struct query {
    struct control_accept *accept;
    struct http_call *call; /* NULL: no request in progress */
};

/* State of a POST /pgvigil/accept request. Only one runs at a time. */
struct control_accept {
    struct control_accept_spec spec;
    struct source *evaluate; /* runs when every member has responded or timed out */
    struct api_pending *pending;
    struct known_members list;
    struct accept_answer answers[LIMIT_MEMBERS];
    struct query queries[LIMIT_MEMBERS];
    size_t n_outstanding;
    bool reverts; /* the request is to revert an upgrade, which needs the same answers */
};

/* Lists the unreachable members that the administrator has declared dead, separated by commas. */
static void format_dead_members(const struct control_accept *accept, struct text *to)
{
    for (size_t i = 0; i < accept->list.n; i++) {
        const struct accept_answer *answer = &accept->answers[i];
        if (answer->known_dead && answer->leading.by == LEADING_UNKNOWN)
            text_addf(to, "%s%s", to->len > 0 ? ", " : "", answer->name);
    }
}

static void revert_upgrade(struct control_accept *accept, const struct view *view)
{
    const char *objection = upgrade_revert_objection(view);
    api_pending_reply(
        take(accept->pending), objection != NULL ? 409 : 200,
        objection != NULL
            ? objection
            : "returning to the old version; \"pgvigilctl operations\" shows the result");
    if (objection == NULL)
        accept->spec.reverts(accept->spec.arg);
}

static void accept_etcd_if_safe(void *arg)
{
    struct control_accept *accept = arg;
    const struct api_state *state = accept->spec.state(accept->spec.arg);
    char why[ACCEPT_REASON_MAX];
    if (accept->pending == NULL)
        return;
    if (state->view == NULL || !state->view->dcs.loaded || !state->view->dcs.reachable) {
        api_pending_reply(take(accept->pending), 503,
                          "etcd is unreachable from this member; retry when it is available");
        return;
    }
    if (!etcd_accept_is_safe(state->view, accept->answers, accept->list.n, why)) {
        log_warn("accept refused: %s", why);
        api_pending_reply(take(accept->pending), 409, why);
        return;
    }
    if (accept->reverts) {
        revert_upgrade(accept, state->view);
        return;
    }
    bool futile = accept_starts_nothing(state->view, why);
    if (futile && !view_distrusts_dcs(state->view) &&
        other_member_with_data(&state->view->dcs) == NULL) {
        api_pending_reply(take(accept->pending), 409, why);
        return;
    }
    const struct dcs_view *dcs = &state->view->dcs;
    auto_text struct text reply = text_newf(LIMIT_LOG_LINE, "accepted");
    if (futile)
        text_addf(&reply, ", but %s", why);
    else if (dcs->same_cluster && dcs->initialize != 0 && !dcs->leader_exists)
        text_add(
            &reply,
            ", but this member already trusted etcd; if no leader appears, run \"pgvigilctl doctor\"");
    auto_text struct text dead = text_new(LIMIT_LOG_LINE);
    format_dead_members(accept, &dead);
    log_warn(
        "accept: administrator accepted the current etcd cluster ID and revision%s%s; this member can be promoted again",
        dead.len > 0 ? "; declared permanently down: " : "", text_str(&dead));
    api_pending_reply(take(accept->pending), 200, text_str(&reply));
    accept->spec.accepted(accept->spec.arg);
}

/* Parses whether a member leads. On failure `answer` is unchanged, which means unreachable. */
static void parse_leadership_answer(const struct http_result *result, struct accept_answer *answer)
{
    auto_json json_t *body = NULL;
    if (result->code != ERR_OK || result->status != 200 ||
        json_parse(result->body, result->body_len, "answer", &body, NULL) != ERR_OK)
        return;
    const char *name = json_string_at(json_object_get(body, "patroni"), "name");
    const json_t *ours = json_object_get(body, "pgvigil");
    const char *by = json_string_at(ours, "leads_by");
    if (name != NULL)
        (void)text_copy(answer->name, sizeof(answer->name), name);
    if (by != NULL)
        answer->leading.by = leadership_basis_from_name(by);
    answer->leading.create_revision = json_int_at(ours, "leader_key");
}

static void on_answer(void *arg, const struct http_result *result)
{
    struct query *query = arg;
    struct control_accept *accept = query->accept;
    struct accept_answer *answer = &accept->answers[query - accept->queries];
    parse_leadership_answer(result, answer);
    log_debug("accept: %s leads: %s", answer->name, leadership_basis_name(answer->leading.by));
    query->call = http_call_free(query->call); /* also frees the response body */
    if (--accept->n_outstanding == 0)
        source_trigger(accept->evaluate);
}

static bool array_has_name(const json_t *names, const char *name)
{
    size_t at;
    const json_t *each;
    json_array_foreach (names, at, each) {
        if (json_is_string(each) && strcmp(json_string_value(each), name) == 0)
            return true;
    }
    return false;
}

static void query_member(struct control_accept *accept, size_t at, const json_t *dead)
{
    const struct known_member *member = &accept->list.member[at];
    struct accept_answer *answer = &accept->answers[at];
    *answer = (struct accept_answer){ .known_dead = array_has_name(dead, member->name) };
    (void)text_copy(answer->name, sizeof(answer->name), member->name);
    struct http_request request = { .url = member->api_url,
                                    .member = "", /* the list may have its etcd name */
                                    .new_connection = true,
                                    .timeout_ms = ACCEPT_PEER_TIMEOUT_MS,
                                    .tls = accept->spec.tls };
    struct query *query = &accept->queries[at];
    query->call = http_start(accept->spec.http, &request, on_answer, query);
}

static void handle_accept_request(void *arg, const struct api_control_request *request,
                                  struct api_pending *pending)
{
    struct control_accept *accept = arg;
    if (accept->pending != NULL) {
        api_pending_reply(pending, 503, "accept already in progress");
        return;
    }
    accept->pending = pending;
    accept->reverts = json_true_at(request->body, "revert_upgrade");
    accept->list = (struct known_members){ .n = 0 };
    accept->spec.members(accept->spec.arg, &accept->list);
    accept->n_outstanding = accept->list.n;
    for (size_t at = 0; at < accept->list.n; at++)
        query_member(accept, at, json_object_get(request->body, "dead"));
    if (accept->n_outstanding == 0)
        source_trigger(accept->evaluate);
}

struct control_accept *control_accept_new(const struct control_accept_spec *spec,
                                          struct api_control *control)
{
    struct control_accept *accept = mem_struct(struct control_accept);
    accept->spec = *spec;
    accept->evaluate = loop_defer(spec->loop, accept_etcd_if_safe, accept);
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        accept->queries[at].accept = accept;
    control->ops[API_ACCEPT] = (struct api_op){ .run = handle_accept_request, .arg = accept };
    return accept;
}

struct control_accept *control_accept_free(struct control_accept *accept)
{
    if (accept == NULL)
        return NULL;
    for (size_t at = 0; at < LIMIT_MEMBERS; at++)
        accept->queries[at].call = http_call_free(accept->queries[at].call);
    source_free(accept->evaluate);
    free(accept);
    return NULL;
}

static void add_failsafe_members(const struct cluster *cluster, struct known_members *list)
{
    auto_json json_t *failsafe = json_loads(cluster_value(cluster, KEY_FAILSAFE), 0, NULL);
    const char *name;
    json_t *url;
    json_object_foreach (failsafe, name, url)
        known_members_add(list, name, json_is_string(url) ? json_string_value(url) : "");
}

static bool is_witness(const struct cluster *cluster, const char *name)
{
    char key[LIMIT_NAME * 2];
    (void)snprintf(key, sizeof(key), KEY_WITNESS "%s", name);
    return cluster_value(cluster, key) != NULL;
}

static void add_configured_members(const struct cluster *cluster, const struct config *config,
                                   struct known_members *list)
{
    const struct config_managed_etcd *managed = &config->managed;
    for (size_t i = 0; i < managed->n; i++) {
        const struct config_member *member = &managed->members[i];
        char url[LIMIT_URL];
        (void)snprintf(url, sizeof(url), "%s" REST_PATRONI, member->api_url);
        bool self = managed->name != NULL && strcmp(managed->name, member->name) == 0;
        if (!self && !is_witness(cluster, member->name))
            known_members_add(list, member->name, url);
    }
}

/* Adds this member first, so that no other source can add it, and removes it at the end. */
void control_accept_list_members(const struct machine *machine, const struct cluster *cluster,
                                 const struct config *config, const char *own_url,
                                 struct known_members *list)
{
    const struct known_members *known = &machine->record.known.members;
    known_members_add(list, config->name, own_url);
    known_members_add_live_peers(&machine->view->dcs, list);
    add_failsafe_members(cluster, list);
    for (size_t i = 0; i < known->n; i++)
        known_members_add(list, known->member[i].name, known->member[i].api_url);
    add_configured_members(cluster, config, list);
    list->n--;
    memmove(&list->member[0], &list->member[1], list->n * sizeof(list->member[0]));
}
