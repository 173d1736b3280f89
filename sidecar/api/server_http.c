/* Turns one request into its response. The handlers in routes.h decide what to reply. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "server_internal.h"
#include "json/json.h"

/* ---- answering ------------------------------------------------------------------------------- */

static const char *const content_types[] = {
    [REPLY_JSON] = "application/json",
    [REPLY_TEXT] = "text/plain; charset=utf-8", /* may quote the request */
    [REPLY_METRICS] = "text/plain",
    [REPLY_HTML] = "text/html;charset=utf-8",
    [REPLY_PAGE] = "text/html;charset=utf-8",
};

static const char *server_name(const struct api_settings *settings)
{
    const char *tokens = settings->server_tokens;
    if (tokens != NULL && strcasecmp(tokens, "minimal") == 0)
        return "pgvigil/" PGVIGIL_VERSION;
    return "pgvigil";
}

static void add_response_headers(struct text *out, const struct exchange *exchange,
                                 const struct reply *reply, size_t body_len)
{
    const struct api_settings *settings = &exchange->server->spec.settings;
    text_addf(out, "HTTP/1.1 %d %s\r\nContent-Length: %zu\r\n", reply->status,
              http_status_phrase(reply->status), body_len);
    if (exchange->head.close || exchange->end_unknown)
        text_add(out, "Connection: close\r\n");
    if (reply->kind != REPLY_BARE) {
        char date[64];
        time_t now = (time_t)(clock_wall().ms / 1000);
        struct tm parts;
        gmtime_r(&now, &parts);
        strftime(date, sizeof(date), "%a, %d %b %Y %H:%M:%S GMT", &parts);
        text_addf(out, "Server: %s\r\nDate: %s\r\nContent-Type: %s\r\n", server_name(settings),
                  date, content_types[reply->kind]);
    }
    if (reply->kind == REPLY_PAGE)
        page_add_headers(out);
    if (reply->header != NULL)
        text_addf(out, "%s: %s\r\n", reply->header, reply->header_value);
    for (size_t i = 0; i < settings->n_headers && reply->kind != REPLY_BARE; i++)
        text_addf(out, "%s\r\n", settings->headers[i]);
    text_add(out, "\r\n");
}

void exchange_respond(struct exchange *exchange, struct reply *reply)
{
    static const char room[LWS_PRE];
    size_t body_len = reply->body != NULL ? strlen(reply->body) : 0;
    exchange->out = text_new(LIMIT_HTTP_BODY + LIMIT_HTTP_HEADER);
    text_add_bytes(&exchange->out, room, sizeof(room));
    add_response_headers(&exchange->out, exchange, reply, body_len);
    if (body_len > 0 && exchange->request.method != METHOD_HEAD)
        text_add_bytes(&exchange->out, reply->body, body_len);
    reply_done(reply);
}

bool control_is_logged(enum api_control_kind kind)
{
    return kind != API_FAILSAFE && kind != API_SHORT_LEASE && kind != API_DETAILS &&
           kind != API_OVERVIEW && kind != API_POOLER && kind != API_UNSENT_WAL &&
           kind != API_INSTALLATION;
}

static void dispatch_control_request(struct exchange *exchange, struct reply *reply)
{
    struct api_server *server = exchange->server;
    const struct api_op *op = &server->spec.control->ops[reply->control.kind];
    if (op->run == NULL) {
        reply_done(reply);
        struct reply refusal = reply_html(501, "Not available here");
        exchange_respond(exchange, &refusal);
        return;
    }
    struct api_pending *pending = mem_struct(struct api_pending);
    *pending = (struct api_pending){ .kind = reply->control.kind,
                                     .exchange = exchange,
                                     .body = take(reply->control_body) };
    LIST_INSERT_HEAD(&server->pendings, pending, link);
    exchange->pending = pending;
    struct api_control_request request = reply->control;
    char address[64] = "";
    lws_get_peer_simple(exchange->wsi, address, sizeof(address));
    request.address = request.pooler.address = address;
    if (control_is_logged(request.kind))
        log_info("rest: %s requested by %s", api_control_name(request.kind), address);
    op->run(op->arg, &request, pending);
}

/* Checks access from the headers alone, so that an unauthorized request's body is not stored. */
static void check_access(struct exchange *exchange, const struct api_state *state)
{
    char address[64] = "";
    struct lws *wsi = exchange->wsi;
    lws_get_peer_simple(wsi, address, sizeof(address));
    SSL *ssl = exchange->server->tls != NULL ? lws_get_ssl(wsi) : NULL;
    X509 *certificate = ssl != NULL ? SSL_get_peer_certificate(ssl) : NULL;
    bool open_to_peers = exchange->route.access == ROUTE_CHECKED;
    auto_json json_t *members = server_hosts_of_members(exchange->server);
    struct origin origin = {
        .address = address,
        .encrypted = ssl != NULL,
        .members = members,
        .client_certificate = certificate != NULL && SSL_get_verify_result(ssl) == X509_V_OK,
        .authorization = exchange->head.authorization,
        .hosts = exchange->server->hosts,
        .now = clock_mono(),
    };
    X509_free(certificate);
    if (!access_granted(&exchange->server->spec.settings, state, &origin, open_to_peers,
                        &exchange->refusal) &&
        exchange->refusal.status == 403)
        server_hosts_refresh_after_refusal(exchange->server);
}

/* Returns the API state; the cached one for routes whose polling must not cause probes. */
static const struct api_state *state_for_route(const struct api_server *server,
                                               const struct route *route)
{
    bool cheap = route->handler == api_pgvigil_get || route->handler == api_config ||
                 route->handler == api_history || route->control == API_SHORT_LEASE;
    return (cheap ? server->spec.cached_state : server->spec.state)(server->spec.state_arg);
}

void cached_reply_done(struct cached_reply *cache)
{
    free(take(cache->value));
    reply_done(&cache->reply);
}

/* For a route whose reply depends only on `value`, and is large enough that formatting it for each
 * of many clients would delay the probes. */
static struct reply answer_from_cache(const struct exchange *exchange,
                                      const struct api_state *state, struct cached_reply *cache,
                                      const char *value)
{
    if (value == NULL || !text_equal(cache->value, value)) {
        cached_reply_done(cache);
        cache->value = mem_strdup(value);
        cache->reply = route_answer(state, &exchange->request, &exchange->route);
    }
    struct reply reply = cache->reply;
    reply.body = mem_strdup(reply.body);
    return reply;
}

static struct reply answer(const struct exchange *exchange)
{
    struct api_server *server = exchange->server;
    const struct api_state *state = state_for_route(server, &exchange->route);
    if (exchange->route.handler == api_config)
        return answer_from_cache(exchange, state, &server->config, state->dcs.config);
    if (exchange->route.handler == api_history)
        return answer_from_cache(exchange, state, &server->history, state->dcs.history);
    return route_answer(state, &exchange->request, &exchange->route);
}

static void handle_request(struct exchange *exchange)
{
    struct reply reply = exchange->refusal;
    exchange->refusal = (struct reply){ 0 };
    exchange->request.body = exchange->body.data;
    exchange->request.body_len = exchange->body.len;
    exchange->request.now = clock_mono();
    exchange->request.wall = clock_wall();
    if (reply.status == 0)
        reply = answer(exchange);
    if (reply.control.kind != API_NONE && exchange->request.method != METHOD_GET &&
        reply.control.kind != API_SHORT_LEASE && connection_is_abandoned(exchange->wsi)) {
        log_warn(
            "rest: ignoring a request for %s, whose client gave up while the sidecar was stalled",
            api_control_name(reply.control.kind));
        reply_done(&reply);
        reply = reply_text(503, "not carried out, because the connection was closed while the "
                                "request waited; send it again");
    }
    if (reply.control.kind == API_NONE)
        exchange_respond(exchange, &reply);
    else
        dispatch_control_request(exchange, &reply);
}

/* ---- reading --------------------------------------------------------------------------------- */

static enum request_method method_of(const char *name)
{
    static const char *const names[METHOD_OTHER] = {
        [METHOD_GET] = "GET",       [METHOD_HEAD] = "HEAD", [METHOD_OPTIONS] = "OPTIONS",
        [METHOD_POST] = "POST",     [METHOD_PUT] = "PUT",   [METHOD_PATCH] = "PATCH",
        [METHOD_DELETE] = "DELETE",
    };
    enum request_method method = METHOD_GET;
    while (method < METHOD_OTHER && strcmp(names[method], name) != 0)
        method++;
    return method;
}

/* Refuses too many; otherwise a health check could pass on only some of its conditions. */
static void read_query_parameters(struct exchange *exchange)
{
    size_t n = 0;
    for (char *argument; (argument = request_head_next_argument(&exchange->head)) != NULL; n++)
        (void)request_add_arg(&exchange->request, argument);
    if (exchange->refusal.status == 0 && n > REQUEST_ARGS)
        exchange->refusal =
            reply_textf(400, "at most %d query parameters are allowed", REQUEST_ARGS);
}

/* Decides whether the body is read before the reply. */
static void check_body(struct exchange *exchange)
{
    const struct request_head *head = &exchange->head;
    bool too_long = head->content_length > LIMIT_API_BODY;
    if (exchange->refusal.status == 0 && too_long)
        exchange->refusal = reply_html(413, "Request Entity Too Large");
    if (exchange->refusal.status == 0 && head->chunked &&
        route_needs_access_check(&exchange->route))
        exchange->refusal = reply_html(411, "Length Required");
    exchange->end_unknown =
        head->chunked || too_long || (head->expects_continue && exchange->refusal.status != 0);
    exchange->body_missing = exchange->end_unknown ? 0 : head->content_length;
}

static bool is_refused_plaintext(const struct exchange *exchange)
{
    const struct api_server *server = exchange->server;
    const struct api_settings *settings = &server->spec.settings;
    if (settings->certfile == NULL || settings->shares_certificate ||
        lws_get_ssl(exchange->wsi) != NULL)
        return false;
    return server->plaintext == API_PLAINTEXT_NONE ||
           (server->plaintext == API_PLAINTEXT_READS && exchange->request.method != METHOD_GET);
}

static bool differs(const char *meant, const char *own)
{
    return meant != NULL && own != NULL && strcmp(meant, own) != 0;
}

/* Closes the connection too, which the client would otherwise keep using for that host name. */
static void refuse_if_misdirected(struct exchange *exchange)
{
    const struct api_server *server = exchange->server;
    struct request_head *head = &exchange->head;
    if (head->member == NULL && head->scope == NULL)
        return;
    const struct api_state *state = server->spec.cached_state(server->spec.state_arg);
    if (differs(head->scope, state->scope))
        exchange->refusal = reply_textf(421, "its address is used by cluster %s", state->scope);
    else if (differs(head->member, state->name))
        exchange->refusal = reply_textf(421, "its address is used by member %s", state->name);
    head->close |= exchange->refusal.status != 0;
}

static struct exchange *exchange_new(const struct connection *connection)
{
    struct exchange *exchange = mem_struct(struct exchange);
    exchange->server = connection->server;
    exchange->wsi = connection->wsi;
    exchange->body = text_new(LIMIT_API_BODY);
    return exchange;
}

struct exchange *exchange_begin(struct connection *connection, struct request_head *head)
{
    struct exchange *exchange = exchange_new(connection);
    exchange->head = *head;
    exchange->request = (struct request){ .method = method_of(head->method),
                                          .path = head->path,
                                          .has_length = head->has_length };
    if (is_refused_plaintext(exchange))
        return exchange_free(exchange);
    exchange->route = route_find(&exchange->request);
    if (exchange->route.handler == api_config &&
        exchange->server->spec.settings.authenticate_config)
        exchange->route.access = ROUTE_CHECKED;
    if (exchange->route.access == ROUTE_OWN_LOGIN)
        exchange->request.authorization = head->authorization;
    refuse_if_misdirected(exchange);
    if (exchange->refusal.status == 0 && route_needs_access_check(&exchange->route))
        check_access(exchange, state_for_route(exchange->server, &exchange->route));
    read_query_parameters(exchange);
    check_body(exchange);
    if (exchange->body_missing == 0)
        handle_request(exchange);
    return exchange;
}

struct exchange *exchange_refuse(struct connection *connection, int status)
{
    struct exchange *exchange = exchange_new(connection);
    struct reply reply = reply_html(status, http_status_phrase(status));
    exchange->end_unknown = true;
    exchange_respond(exchange, &reply);
    return exchange;
}

void exchange_add_body(struct exchange *exchange, const char *bytes, size_t len)
{
    if (route_needs_access_check(&exchange->route) && exchange->refusal.status == 0)
        text_add_bytes(&exchange->body, bytes, len);
    exchange->body_missing -= len;
    if (exchange->body_missing == 0)
        handle_request(exchange);
}
