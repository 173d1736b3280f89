/* Asks etcd and every member. No request depends on a leader or a quorum. */
#include <inttypes.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/platform.h"
#include "cluster/cluster_json.h"
#include "cluster/keys.h"
#include "cluster/problems.h"
#include "cluster/rest.h"
#include "cluster/roster_json.h"
#include "ctl/doctor/check.h"
#include "etcd/kv.h"
#include "etcd/members.h"
#include "settings/config.h"
#include "settings/repair.h"

struct request {
    struct collector *collector;
    json_t *target; /* the JSON object that receives the answer */
    struct http_call *http;
    struct etcd_call *etcd;
    struct request *next;
};

struct collector {
    struct ctl *ctl;
    int64_t timeout_ms;
    json_t *members;
    struct request *requests;
    size_t n_open;
};

static struct request *request_new(struct collector *collector, json_t *target)
{
    struct request *request = mem_struct(struct request);
    *request =
        (struct request){ .collector = collector, .target = target, .next = collector->requests };
    collector->requests = request;
    collector->n_open++;
    return request;
}

static void request_done(const struct request *request)
{
    if (--request->collector->n_open == 0)
        loop_stop(request->collector->ctl->loop);
}

static void wait_for_requests(struct collector *collector)
{
    if (collector->n_open > 0)
        loop_run(collector->ctl->loop);
    while (collector->requests != NULL) {
        struct request *request = collector->requests;
        collector->requests = request->next;
        http_call_free(request->http);
        etcd_call_free(request->etcd);
        free(request);
    }
}

/* ---- members --------------------------------------------------------------------------------- */

static void on_member_status(void *arg, const struct http_result *result)
{
    const struct request *request = arg;
    if (result->code == ERR_OK)
        roster_record_reply(request->target, request->collector->ctl->scope, result->status,
                            result->body != NULL ? result->body : "");
    else
        roster_set_error(request->target, result->error);
    request_done(request);
}

static void start_get(struct collector *collector, json_t *target, const char *url,
                      http_done_fn *done)
{
    const struct http_request http = { .url = url,
                                       .timeout_ms = collector->timeout_ms,
                                       .tls = collector->ctl->tls };
    struct request *request = request_new(collector, target);
    request->http = http_start(collector->ctl->http, &http, done, request);
}

static void query_new_members(struct collector *collector)
{
    size_t i;
    json_t *member;
    json_array_foreach (collector->members, i, member) {
        if (json_object_get(member, "status") != NULL || json_object_get(member, "error") != NULL)
            continue;
        auto_json json_t *url = roster_status_url(member);
        if (url != NULL)
            start_get(collector, member, json_string_value(url), on_member_status);
    }
}

static void on_installation(void *arg, const struct http_result *result)
{
    const struct request *request = arg;
    bool answered = result->code == ERR_OK;
    json_t *reply = answered && result->status == 200
                        ? json_parse_or_null(result->body, result->body_len)
                        : NULL;
    if (reply == NULL) {
        reply = json_pack("{s:i}", "code", answered ? result->status : 0);
        roster_set_error(reply, answered && result->body != NULL ? result->body : result->error);
    }
    json_object_set_new(request->target, "installation", reply);
    request_done(request);
}

static void on_login(void *arg, const struct http_result *result)
{
    const struct request *request = arg;
    if (result->code == ERR_OK && (result->status == 200 || result->status == 401))
        json_object_set_new(request->target, "accepts_password",
                            json_boolean(result->status == 200));
    request_done(request);
}

static void start_protected_get(struct collector *collector, json_t *member, const char *path,
                                int64_t timeout_ms, http_done_fn *done)
{
    struct ctl *ctl = collector->ctl;
    auto_free char *url = ctl_url_with_path(json_string_or_empty(member, "api_url"), path);
    const struct http_request http = { .url = url,
                                       .member = name_of(member),
                                       .timeout_ms = timeout_ms,
                                       .tls = ctl->tls,
                                       .upgrade = ctl_needs_https(ctl, url),
                                       .user = ctl->username,
                                       .password = ctl->password };
    struct request *request = request_new(collector, member);
    request->http = http_start(ctl->http, &http, done, request);
}

/* Patroni has no details, and would take the login for a health check. */
static void query_protected_routes(struct collector *collector)
{
    size_t i;
    json_t *member;
    json_array_foreach (collector->members, i, member) {
        if (is_running(member))
            start_protected_get(collector, member, REST_INSTALLATION,
                                collector->timeout_ms + REST_INSTALLATION_MS, on_installation);
        if (collector->ctl->username != NULL && json_at_path(member, "status.details") != NULL)
            start_protected_get(collector, member, REST_LOGIN, collector->timeout_ms, on_login);
    }
    wait_for_requests(collector);
}

static void merge_member_and_decref(json_t *members, json_t *entry)
{
    roster_merge(members, entry);
    json_decref(entry);
}

static void add_members_reported_by(json_t *members, const json_t *from)
{
    const json_t *details = json_object_get(json_object_get(from, "status"), "details");
    size_t i;
    json_t *entry;
    json_array_foreach (json_object_get(details, "members"), i, entry)
        roster_merge(members, entry);
}

static void add_configured_members(json_t *members, const struct config *config)
{
    for (size_t i = 0; config != NULL && i < config->managed.n; i++) {
        const struct config_member *member = &config->managed.members[i];
        merge_member_and_decref(members,
                                json_pack("{s:s,s:s*,s:s*}", "name", member->name, "api_url",
                                          member->api_url, "etcd_url", member->client_url));
    }
}

/* ---- the member that -d names ---------------------------------------------------------------- */

/* Adds the members listed by GET /cluster, because Patroni's status does not list them. */
static void on_cluster(void *arg, const struct http_result *result)
{
    const struct request *request = arg;
    bool good = result->code == ERR_OK && result->status == 200;
    auto_json json_t *cluster = good ? json_parse_or_null(result->body, result->body_len) : NULL;
    size_t i;
    json_t *entry;
    json_array_foreach (json_object_get(cluster, "members"), i, entry)
        roster_merge(request->target, entry);
    json_array_foreach (json_object_get(cluster, "witness"), i, entry)
        roster_merge_key(request->target, json_string_or_empty(entry, "name"), entry, true);
    request_done(request);
}

static void query_rest_member(struct collector *collector, json_t *named, json_t *listed)
{
    auto_free char *status = ctl_url_with_path(collector->ctl->args.rest, ROSTER_PATH);
    auto_free char *cluster = ctl_url_with_path(collector->ctl->args.rest, REST_CLUSTER);
    start_get(collector, named, status, on_member_status);
    start_get(collector, listed, cluster, on_cluster);
}

/* Adds the member that -d names, and those it lists. Its reply is kept, because its advertised
 * address may not be reachable from here. */
static void merge_rest_member(struct collector *collector, json_t *named, const json_t *listed)
{
    struct ctl *ctl = collector->ctl;
    const json_t *identity = json_object_get(json_object_get(named, "status"), "patroni");
    add_members_reported_by(collector->members, named);
    for (size_t i = 0; identity != NULL && i < json_array_size(listed); i++)
        roster_merge(collector->members, json_array_get(listed, i));
    if (identity != NULL && ctl->scope == NULL)
        ctl->scope = mem_strdup(json_string_or_empty(identity, "scope"));
    auto_free char *url = ctl_url_with_path(ctl->args.rest, "");
    const char *name = identity != NULL ? json_string_or_empty(identity, "name") : url;
    json_object_set_new(named, "name", json_string(name));
    json_object_set_new(named, "api_url", json_string(url));
    json_t *member = roster_find(collector->members, name);
    if (member != NULL)
        json_object_update_missing(member, named);
    else
        json_array_append(collector->members, named);
}

/* ---- etcd ------------------------------------------------------------------------------------ */

/* The rest of `text` if it starts with `prefix`, else NULL. */
static const char *strip_prefix(const char *text, const char *prefix)
{
    return text_starts_with(text, prefix) ? text + strlen(prefix) : NULL;
}

static void read_key(const struct request *request, const char *key, const struct etcd_kv *kv)
{
    json_t *members = request->collector->members;
    const char *member = strip_prefix(key, KEY_MEMBERS), *witness = strip_prefix(key, KEY_WITNESS);
    const char *has_data = strip_prefix(key, KEY_DATA); /* outlives the member's lease */
    auto_json json_t *value = json_parse_or_null(kv->value, kv->value_len);
    if (member != NULL || witness != NULL)
        roster_merge_key(members, member != NULL ? member : witness, value, member == NULL);
    else if (has_data != NULL)
        merge_member_and_decref(members, json_pack("{s:s}", "name", has_data));
    else if (strcmp(key, KEY_LEADER) == 0)
        json_object_set_new(request->target, "leader", json_string(kv->value));
    else if (strcmp(key, KEY_PROBLEMS) == 0)
        json_object_set(request->target, "controller", value);
    else if (strcmp(key, KEY_CONFIG) == 0)
        json_object_update_new(
            request->target,
            json_pack("{s:b,s:b,s:O*}", "pause", settings_read_pause(value) == SETTINGS_PAUSE_ON,
                      "pause_unreadable", settings_read_pause(value) == SETTINGS_PAUSE_UNKNOWN,
                      "stopped", json_object_get(value, "stopped_members")));
}

static void on_keys(void *arg, const struct etcd_range_result *result)
{
    const struct request *request = arg;
    const struct etcd_outcome *outcome = &result->outcome;
    size_t skip = strlen(request->collector->ctl->prefix);
    if (outcome->code == ERR_OK)
        ctl_note_https(request->collector->ctl, result);
    for (size_t i = 0; outcome->code == ERR_OK && i < result->n_kvs; i++)
        read_key(request, result->kvs[i].key + skip, &result->kvs[i]);
    if (outcome->code != ERR_OK)
        roster_set_error(request->target, outcome->error);
    if (outcome->failure == ETCD_FAIL_LOGIN || outcome->failure == ETCD_FAIL_PERMISSION)
        json_object_set_new(request->target, "denied", json_true());
    request_done(request);
}

static void on_endpoint_status(void *arg, const struct etcd_status_result *result)
{
    const struct request *request = arg;
    if (result->outcome.code != ERR_OK)
        roster_set_error(request->target, result->outcome.error);
    else
        json_object_update_new(
            request->target,
            json_pack("{s:o,s:b,s:b,s:s}", "cluster",
                      json_sprintf("%" PRIx64, result->outcome.header.cluster_id), "has_leader",
                      result->leader != 0, "learner", result->learner, "alarms", result->errors));
    request_done(request);
}

static void read_keys(struct collector *collector, json_t *target, int endpoint)
{
    const struct etcd_range range = { .key = collector->ctl->prefix,
                                      .prefix = true,
                                      .serializable = endpoint != ETCD_ANY };
    const struct etcd_options options = { .timeout_ms = collector->timeout_ms,
                                          .endpoint = endpoint };
    struct request *request = request_new(collector, target);
    request->etcd = etcd_range(collector->ctl->etcd, &range, options, on_keys, request);
}

static void query_etcd_endpoints(struct collector *collector, json_t *endpoints)
{
    for (int i = 0; i < LIMIT_ENDPOINTS; i++) {
        const char *url = etcd_endpoint_url(collector->ctl->etcd, i);
        if (url == NULL)
            continue;
        json_t *endpoint = json_pack("{s:s}", "url", url);
        json_array_append_new(endpoints, endpoint);
        const struct etcd_options options = { .timeout_ms = collector->timeout_ms, .endpoint = i };
        struct request *request = request_new(collector, endpoint);
        request->etcd = etcd_status(collector->ctl->etcd, options, on_endpoint_status, request);
    }
}

/* Prefers a voter that sees a leader, so that the linearizable read avoids a hung endpoint. */
static void prefer_working_endpoint(struct etcd *etcd, const json_t *endpoints)
{
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const json_t *endpoint = json_array_get(endpoints, i);
        if (json_true_at(endpoint, "has_leader") && !json_true_at(endpoint, "learner"))
            etcd_endpoint_prefer(etcd,
                                 etcd_endpoint_find(etcd, json_string_or_empty(endpoint, "url")));
    }
}

static void discover_members_and_endpoints(struct collector *collector, json_t *endpoints)
{
    struct ctl *ctl = collector->ctl;
    auto_json json_t *named = json_object();
    auto_json json_t *listed = json_array();
    auto_json json_t *ignored = json_object();
    if (ctl->etcd == NULL) {
        query_rest_member(collector, named, listed);
        wait_for_requests(collector);
        merge_rest_member(collector, named, listed);
        return;
    }
    if (ctl->args.endpoints == NULL)
        add_configured_members(collector->members, ctl->config);
    query_new_members(collector);
    query_etcd_endpoints(collector, endpoints);
    /* Serializable reads list the members even without a quorum. */
    for (int i = 0; i < LIMIT_ENDPOINTS; i++)
        if (etcd_endpoint_url(ctl->etcd, i) != NULL)
            read_keys(collector, ignored, i);
    wait_for_requests(collector);
}

static void add_reported_members(json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++)
        add_members_reported_by(members, json_array_get(members, i));
}

json_t *doctor_collect(struct ctl *ctl, int64_t timeout_ms)
{
    json_t *members = json_array();
    json_t *survey =
        json_pack("{s:o,s:b}", "members", members, "kubernetes", platform_is_kubernetes());
    struct collector collector = { .ctl = ctl, .timeout_ms = timeout_ms, .members = members };
    auto_json json_t *endpoints = json_array();
    discover_members_and_endpoints(&collector, endpoints);

    add_reported_members(members);
    query_new_members(&collector);
    if (ctl->etcd != NULL) {
        json_t *etcd = json_pack("{s:O}", "endpoints", endpoints);
        json_object_set_new(survey, "etcd", etcd);
        prefer_working_endpoint(ctl->etcd, endpoints);
        read_keys(&collector, etcd, ETCD_ANY);
    }
    wait_for_requests(&collector);
    add_reported_members(members);
    for (size_t i = 0; i < json_array_size(members); i++) {
        json_t *member = json_array_get(members, i);
        if (json_object_get(member, "status") == NULL && json_object_get(member, "error") == NULL)
            roster_set_error(member, "it is not registered in etcd");
    }
    roster_merge_aliases(members);
    cluster_sort_members(members);
    query_protected_routes(&collector);

    doctor_collect_certificates(survey, ctl->config, timeout_ms);
    json_object_set_new(survey, "scope", json_string(ctl->scope != NULL ? ctl->scope : ""));
    json_object_set_new(survey, "now", json_integer(clock_wall().ms / 1000));
    return survey;
}
