/* Tracks open connections. A client that leaks connections must not lock others out, because
 * Kubernetes kills a pod whose probes are refused. */
#include <netinet/tcp.h>

#include "base/log.h"
#include "base/mem.h"
#include "server_internal.h"

struct exchange *exchange_free(struct exchange *exchange)
{
    if (exchange == NULL)
        return NULL;
    if (exchange->pending != NULL)
        exchange->pending->exchange = NULL;
    request_head_done(&exchange->head);
    text_done(&exchange->body);
    text_done(&exchange->out);
    reply_done(&exchange->refusal);
    free(exchange);
    return NULL;
}

void pending_free(struct api_pending *pending)
{
    LIST_REMOVE(pending, link);
    json_decref(pending->body);
    free(pending);
}

void connection_open(struct lws *wsi)
{
    struct connection *connection = mem_struct(struct connection);
    connection->server = lws_context_user(lws_get_context(wsi));
    connection->wsi = wsi;
    connection->in = text_new(4 * LIMIT_HTTP_HEADER); /* a head, and the rest of a TLS record */
    connection->server->n_connections++;
    TAILQ_INSERT_TAIL(&connection->server->connections, connection, link);
    lws_set_opaque_user_data(wsi, connection);
}

void connection_mark_idle(struct connection *connection)
{
    TAILQ_REMOVE(&connection->server->connections, connection, link);
    TAILQ_INSERT_TAIL(&connection->server->connections, connection, link);
}

void connection_begin_waiting(struct connection *connection)
{
    connection->state = CONNECTION_WAITING;
    TAILQ_INSERT_TAIL(&connection->server->waiting, connection, in_waiting);
    if (connection->server->turn != NULL) /* otherwise the server is being freed */
        source_trigger(connection->server->turn);
}

void connection_end_waiting(struct connection *connection)
{
    TAILQ_REMOVE(&connection->server->waiting, connection, in_waiting);
    connection->state = CONNECTION_RECEIVING;
}

void connection_close(struct connection *connection)
{
    if (connection->state == CONNECTION_WAITING)
        connection_end_waiting(connection);
    lws_set_opaque_user_data(connection->wsi, NULL);
    TAILQ_REMOVE(&connection->server->connections, connection, link);
    connection->server->n_connections--;
    exchange_free(connection->exchange);
    text_done(&connection->in);
    free(connection);
}

static bool is_idle(const struct connection *connection)
{
    return connection->exchange == NULL;
}

/* The leader uses its connection less often than a busy client, and a new one would queue. */
static bool is_dispensable(const struct connection *connection)
{
    return is_idle(connection) && !connection->extends_lease;
}

/* True if the request body is incomplete. Such a client may hold the connection unauthenticated. */
static bool awaits_request_body(const struct connection *connection)
{
    return connection->exchange != NULL && connection->exchange->body_missing > 0;
}

/* Returns the longest-waiting connection that matches, among the `n` oldest. */
static struct connection *find_oldest_matching(const struct api_server *server, size_t n,
                                               bool (*matches)(const struct connection *))
{
    struct connection *connection = TAILQ_FIRST(&server->connections);
    for (; connection != NULL && n > 0 && !matches(connection); n--)
        connection = TAILQ_NEXT(connection, link);
    return n > 0 ? connection : NULL;
}

struct connection *connections_find_victim(const struct api_server *server)
{
    size_t n = server->n_connections;
    /* Spare the newest idle connections at first: they are about to send a request, such as a
     * probe. */
    struct connection *victim = find_oldest_matching(server, n / 2, is_dispensable);
    if (victim == NULL)
        victim = find_oldest_matching(server, n, awaits_request_body);
    if (victim == NULL)
        victim = find_oldest_matching(server, n, is_idle);
    return victim;
}

void connection_evict(struct connection *victim)
{
    struct lws *wsi = victim->wsi;
    log_debug("rest: limit of %d connections reached; closing the longest idle connection",
              LIMIT_API_CONNECTIONS);
    connection_close(victim);
    lws_set_timeout(wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_SYNC);
}

/* True if the client has closed the connection and its request is over a second old. A client that
 * only shuts down its sending side looks the same, so a recent request never counts. */
bool connection_is_abandoned(struct lws *wsi)
{
    enum { RECENT_MS = 1000 };
    struct tcp_info info;
    socklen_t len = sizeof(info);
    return getsockopt(lws_get_socket_fd(wsi), IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_state != TCP_ESTABLISHED && info.tcpi_last_data_recv > RECENT_MS;
}
