/* The routing table, matched on the method and the first path segment as in Patroni. A GET or HEAD
 * without a handler of its own is a health check, and so is every OPTIONS request. */
#include <string.h>

#include "cluster/rest.h"
#include "sidecar/api/routes.h"
#include "json/json.h"

#define METHOD(name) (1u << METHOD_##name)

static const struct {
    unsigned methods;
    const char *segment; /* with its leading slash */
    struct route route;
} routes[] = {
    { METHOD(GET), REST_PATRONI, { .handler = api_patroni } },
    { METHOD(GET), REST_CLUSTER, { .handler = api_cluster } },
    { METHOD(GET), REST_HISTORY, { .handler = api_history } },
    { METHOD(GET), REST_CONFIG, { .handler = api_config } },
    { METHOD(GET), REST_FAILSAFE, { .handler = api_failsafe } },
    { METHOD(GET) | METHOD(HEAD), REST_METRICS, { .handler = api_metrics } },
    { METHOD(GET) | METHOD(HEAD), REST_LIVENESS, { .handler = api_liveness } },
    { METHOD(GET) | METHOD(HEAD), REST_READINESS, { .handler = api_readiness } },
    { METHOD(PATCH), REST_CONFIG, { ROUTE_CHECKED, BODY_REQUIRED, .handler = api_patch_config } },
    { METHOD(PUT), REST_CONFIG, { ROUTE_CHECKED, BODY_REQUIRED, .control = API_CONFIG_PUT } },
    { METHOD(POST), REST_RELOAD, { ROUTE_CHECKED, .control = API_RELOAD } },
    { METHOD(POST), REST_RESTART, { ROUTE_CHECKED, BODY_OPTIONAL, .handler = api_post_restart } },
    { METHOD(DELETE), REST_RESTART, { ROUTE_CHECKED, .handler = api_delete_restart } },
    { METHOD(POST),
      REST_REINITIALIZE,
      { ROUTE_CHECKED, BODY_OPTIONAL, .handler = api_post_reinitialize } },
    { METHOD(POST),
      REST_SWITCHOVER,
      { ROUTE_CHECKED, BODY_REQUIRED, .handler = api_post_switchover } },
    { METHOD(POST), REST_FAILOVER, { ROUTE_CHECKED, BODY_REQUIRED, .handler = api_post_failover } },
    { METHOD(DELETE), REST_SWITCHOVER, { ROUTE_CHECKED, .control = API_SWITCHOVER_CANCEL } },
    { METHOD(POST),
      REST_FAILSAFE,
      { ROUTE_NO_MEMBERS, BODY_REQUIRED, .handler = api_post_failsafe } },
    { METHOD(GET), REST_OPERATIONS, { .handler = api_get_operations } },
    { METHOD(GET), REST_BACKUP, { ROUTE_CHECKED, .handler = api_get_backup } },
    { METHOD(POST), REST_BACKUP, { ROUTE_CHECKED, BODY_OPTIONAL, .handler = api_post_backup } },
    { METHOD(POST), REST_WAL, { ROUTE_CHECKED, BODY_REQUIRED, .control = API_UNSENT_WAL } },
    { METHOD(POST),
      REST_SHORT_LEASE,
      { ROUTE_CHECKED, BODY_REQUIRED, .control = API_SHORT_LEASE } },
    { METHOD(POST), REST_PGVIGIL, { ROUTE_CHECKED, BODY_OPTIONAL, .handler = api_pgvigil_post } },
    { METHOD(DELETE), REST_PGVIGIL, { ROUTE_CHECKED, .handler = api_pgvigil_delete } },
};

static bool first_segment_is(const char *path, const char *segment)
{
    size_t len = strlen(segment);
    return strncmp(path, segment, len) == 0 && (path[len] == '/' || path[len] == '\0');
}

/* Returns the route for a GET under /pgvigil. The overview and /pgvigil/etcd, which any sidecar may
 * need (E1), have no secrets and are open. Recorded views require authorization. */
static struct route find_pgvigil_get_route(const char *path)
{
    if (strcmp(path, REST_POOLER) == 0)
        return (struct route){ ROUTE_OWN_LOGIN, .handler = api_pgvigil_get };
    bool anonymous = strcmp(path, REST_ETCD) == 0 || strcmp(path, REST_OVERVIEW) == 0;
    return (struct route){ anonymous ? ROUTE_OPEN : ROUTE_CHECKED, .handler = api_pgvigil_get };
}

struct route route_find(const struct request *request)
{
    unsigned method = 1u << request->method;
    if (request->method == METHOD_OPTIONS)
        return (struct route){ .handler = api_health };
    for (size_t i = 0; i < sizeof(routes) / sizeof(routes[0]); i++)
        if ((routes[i].methods & method) != 0 && first_segment_is(request->path, routes[i].segment))
            return routes[i].route;
    if ((method & (METHOD(GET) | METHOD(HEAD))) == 0)
        return (struct route){ 0 };
    if (strcmp(request->path, REST_UI) == 0 || strcmp(request->path, REST_UI "/") == 0)
        return (struct route){ .handler = api_page };
    if (request->method == METHOD_GET && first_segment_is(request->path, REST_PGVIGIL))
        return find_pgvigil_get_route(request->path);
    return (struct route){ .handler = api_health };
}

/* Parses the body with Patroni's rules. On success, `ret_body` is an object, or stays NULL if no
 * body is needed. A required body must not be empty, because PUT {} would delete all settings. */
static bool parse_request_body(const struct request *request, enum body_rule rule,
                               json_t **ret_body, struct reply *ret_reply)
{
    bool required = rule == BODY_REQUIRED;
    bool empty = request->body == NULL || request->body_len == 0;
    if (rule == BODY_IGNORED || (!required && empty))
        return true;
    if (!request->has_length) {
        *ret_reply = reply_html(411, "Length Required");
        return false;
    }
    json_t *body = NULL;
    if (!empty && json_parse(request->body, request->body_len, "body", &body, NULL) == ERR_OK &&
        json_is_object(body) && (json_object_size(body) > 0 || !required)) {
        *ret_body = body;
        return true;
    }
    json_decref(body);
    *ret_reply = reply_html(400, "Bad Request");
    return false;
}

struct reply route_answer(const struct api_state *state, const struct request *request,
                          const struct route *route)
{
    if (route->handler == NULL && route->control == API_NONE)
        return reply_html(501, "Unsupported method");
    json_t *body = NULL;
    struct reply refusal;
    if (!parse_request_body(request, route->body, &body, &refusal))
        return refusal;
    struct request parsed = *request;
    parsed.json = body;
    struct reply reply = route->handler != NULL ? route->handler(state, &parsed)
                                                : reply_with_control_request(route->control);
    if (reply.control.kind == API_NONE) {
        json_decref(body);
        return reply;
    }
    reply.control_body = body;
    reply.control.body = body;
    reply.control.async = text_equal(request_arg(request, "async"), "1");
    return reply;
}
