/* Divides a connection's bytes into requests, and sends their responses one at a time.
 *
 * libwebsockets provides TLS, buffering and timeouts on a raw socket. Its HTTP role cannot be used:
 * before any callback, it answers an unknown Upgrade header with 403 and closes the connection on a
 * long header. */
#include <string.h>

#include "base/log.h"
#include "cluster/rest.h"
#include "server_internal.h"

enum { IDLE_TIMEOUT_S = 60, PENDING_TIMEOUT_S = 3600, WRITE_TIMEOUT_S = 30 };

/* The functions that return bool return false if the connection must be closed. */

/* Sets the time after which the connection is closed, and whether input is read meanwhile. */
static void wait_up_to(const struct connection *connection, int timeout_s, bool reading)
{
    lws_set_timeout(connection->wsi, PENDING_TIMEOUT_HTTP_CONTENT, timeout_s);
    (void)lws_rx_flow_control(connection->wsi, reading);
}

static void drop_input(struct connection *connection, size_t len)
{
    struct text rest = text_new(connection->in.max);
    if (len < connection->in.len)
        text_add_bytes(&rest, connection->in.data + len, connection->in.len - len);
    text_done(&connection->in);
    connection->in = rest;
}

/* Ends the exchange. libwebsockets buffers whatever the socket does not accept. */
static bool send_response(struct connection *connection)
{
    struct exchange *exchange = connection->exchange;
    int sent = lws_write(connection->wsi, (unsigned char *)exchange->out.data + LWS_PRE,
                         exchange->out.len - LWS_PRE, LWS_WRITE_RAW);
    connection->state = exchange->end_unknown  ? CONNECTION_REFUSING
                        : exchange->head.close ? CONNECTION_CLOSING
                                               : CONNECTION_SENDING;
    connection->exchange = exchange_free(exchange);
    connection_mark_idle(connection);
    if (connection->state == CONNECTION_SENDING && connection->in.len == 0 &&
        !lws_partial_buffered(connection->wsi)) {
        connection->state = CONNECTION_RECEIVING;
        wait_up_to(connection, IDLE_TIMEOUT_S, true);
    } else {
        wait_up_to(connection, WRITE_TIMEOUT_S, false);
        (void)lws_callback_on_writable(connection->wsi);
    }
    return sent >= 0;
}

static bool send_continue(const struct connection *connection)
{
    static const char response[] = "HTTP/1.1 100 Continue\r\n\r\n";
    unsigned char padded[LWS_PRE + sizeof(response)];
    memcpy(padded + LWS_PRE, response, sizeof(response));
    return lws_write(connection->wsi, padded + LWS_PRE, strlen(response), LWS_WRITE_RAW) >= 0;
}

/* Such a request never waits for a turn. */
static bool request_extends_lease(const struct request_head *head)
{
    return strcmp(head->method, "POST") == 0 &&
           (strcmp(head->path, REST_SHORT_LEASE) == 0 || strcmp(head->path, REST_FAILSAFE) == 0);
}

/* Begins an exchange once the request's head has arrived, and its turn has come. */
static bool read_head(struct connection *connection, bool has_turn)
{
    struct request_head head;
    enum head_result result =
        request_head_parse(text_str(&connection->in), connection->in.len, &head);
    if (result == HEAD_INCOMPLETE)
        return true;
    if (result != HEAD_COMPLETE) {
        connection->exchange = exchange_refuse(connection, result == HEAD_TOO_LARGE ? 431 : 400);
        return true;
    }
    bool extends_lease = request_extends_lease(&head);
    if (!has_turn && !extends_lease) {
        request_head_done(&head);
        connection_begin_waiting(connection);
        wait_up_to(connection, IDLE_TIMEOUT_S, false);
        return true;
    }
    drop_input(connection, head.len);
    const struct exchange *exchange = connection->exchange = exchange_begin(connection, &head);
    if (exchange == NULL)
        return false;
    connection->extends_lease |=
        extends_lease && exchange->body_missing > 0 && exchange->refusal.status == 0;
    return !exchange->head.expects_continue || exchange->body_missing == 0 ||
           send_continue(connection);
}

/* Passes on the bytes that belong to the request's body, and returns their number. */
static size_t take_body(struct exchange *exchange, const char *bytes, size_t len)
{
    size_t part = len < exchange->body_missing ? len : exchange->body_missing;
    if (part > 0)
        exchange_add_body(exchange, bytes, part);
    return part;
}

static bool process_input(struct connection *connection, bool has_turn)
{
    if (connection->exchange == NULL && !read_head(connection, has_turn))
        return false;
    struct exchange *exchange = connection->exchange;
    if (exchange == NULL)
        return true;
    size_t taken = take_body(exchange, connection->in.data, connection->in.len);
    if (taken > 0)
        drop_input(connection, taken);
    if (exchange->out.len > 0)
        return send_response(connection);
    exchange->deferred = exchange->pending != NULL;
    wait_up_to(connection, exchange->deferred ? PENDING_TIMEOUT_S : SERVER_HEADER_TIMEOUT_S,
               !exchange->deferred);
    return true;
}

void server_stream_resume(struct connection *connection)
{
    connection_end_waiting(connection);
    if (!process_input(connection, true))
        lws_set_timeout(connection->wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_SYNC);
}

static bool on_input(struct connection *connection, const char *bytes, size_t len)
{
    bool later = connection->state == CONNECTION_WAITING || connection->state == CONNECTION_SENDING;
    if (connection->state != CONNECTION_RECEIVING && !later)
        return true;
    /* While a body is incomplete, no input is buffered. */
    size_t taken = connection->exchange != NULL ? take_body(connection->exchange, bytes, len) : 0;
    if (taken < len)
        text_add_bytes(&connection->in, bytes + taken, len - taken);
    return !connection->in.overflow && (later || process_input(connection, false));
}

/* Called once libwebsockets has sent everything. */
static bool on_writable(struct connection *connection)
{
    switch (connection->state) {
    case CONNECTION_SENDING:
        connection->state = CONNECTION_RECEIVING;
        wait_up_to(connection, IDLE_TIMEOUT_S, true);
        return process_input(connection, false);
    case CONNECTION_CLOSING:
        return false;
    case CONNECTION_REFUSING:
        connection->state = CONNECTION_DISCARDING;
        wait_up_to(connection, SERVER_HEADER_TIMEOUT_S, true);
        return shutdown(lws_get_socket_fd(connection->wsi), SHUT_WR) == 0;
    case CONNECTION_RECEIVING:
    case CONNECTION_WAITING:
    case CONNECTION_DISCARDING:
        break;
    }
    return true;
}

/* ---- deferred replies to control requests ---- */

bool api_pending_is_abandoned(const struct api_pending *pending)
{
    return pending->exchange == NULL || connection_is_abandoned(pending->exchange->wsi);
}

void api_pending_reply_header(struct api_pending *pending, int status, const char *body,
                              const char *header, const char *value)
{
    struct exchange *exchange = pending->exchange;
    bool json = body[0] == '{' || body[0] == '[';
    if (control_is_logged(pending->kind))
        log_info("rest: %s returned %d %.200s%s", api_control_name(pending->kind), status,
                 json ? http_status_phrase(status) : body,
                 exchange != NULL ? "" : " (client disconnected)");
    if (exchange != NULL) {
        struct reply reply = reply_text(status, body);
        if (json)
            reply.kind = REPLY_JSON;
        if (header != NULL) {
            text_copy(reply.header_value, sizeof(reply.header_value), value);
            reply.header = header;
        }
        exchange->pending = NULL;
        exchange_respond(exchange, &reply);
        struct lws *wsi = exchange->wsi;
        if (exchange->deferred && !send_response(lws_get_opaque_user_data(wsi)))
            lws_set_timeout(wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_SYNC);
    }
    pending_free(pending);
}

void api_pending_reply(struct api_pending *pending, int status, const char *body)
{
    api_pending_reply_header(pending, status, body, NULL, NULL);
}

/* ---- the callback ---- */

int server_stream_callback(struct lws *wsi, enum lws_callback_reasons reason, void *user, void *in,
                           size_t len)
{
    struct api_server *server;
    struct connection *connection;
    /* -Wswitch-enum would ask for a hundred cases of a foreign enum. */
    switch ((int)reason) {
    case LWS_CALLBACK_RAW_ADOPT:
        connection_open(wsi);
        lws_set_timeout(wsi, PENDING_TIMEOUT_HTTP_CONTENT, SERVER_HEADER_TIMEOUT_S);
        return 0;
    case LWS_CALLBACK_RAW_RX:
        connection = lws_get_opaque_user_data(wsi);
        return connection != NULL && on_input(connection, in, len) ? 0 : -1;
    case LWS_CALLBACK_RAW_WRITEABLE:
        connection = lws_get_opaque_user_data(wsi);
        return connection != NULL && on_writable(connection) ? 0 : -1;
    case LWS_CALLBACK_RAW_CLOSE:
    case LWS_CALLBACK_WSI_DESTROY:
        if (lws_get_opaque_user_data(wsi) != NULL)
            connection_close(lws_get_opaque_user_data(wsi));
        return 0;
    case LWS_CALLBACK_OPENSSL_LOAD_EXTRA_SERVER_VERIFY_CERTS:
        server = lws_context_user(lws_get_context(wsi));
        server->tls = user;
        return 0;
    case LWS_CALLBACK_OPENSSL_PERFORM_CLIENT_CERT_VERIFICATION:
        /* `len` is nonzero if OpenSSL trusts the certificate. If certificates are optional,
         * access_granted checks them later. */
        server = lws_context_user(lws_get_context(wsi));
        return len == 0 && server->spec.settings.verify_client == API_VERIFY_REQUIRED;
    default:
        return 0;
    }
}
