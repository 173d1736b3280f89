/* Who is connected. A client that leaks connections must not keep the others out: the pod's probes ask
 * here, and a pod whose probe is refused is killed. */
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
    for (size_t i = 0; i < exchange->request.n_args; i++)
        free(exchange->args[i]);
    free(exchange->path);
    text_done(&exchange->body);
    text_done(&exchange->out);
    reply_done(&exchange->refusal);
    free(exchange);
    return NULL;
}

static void take_out(struct connection *connection)
{
    struct api_server *server = connection->server;
    if (connection->before != NULL)
        connection->before->after = connection->after;
    else
        server->first = connection->after;
    if (connection->after != NULL)
        connection->after->before = connection->before;
    else
        server->last = connection->before;
    connection->before = connection->after = NULL;
}

static void put_last(struct connection *connection)
{
    struct api_server *server = connection->server;
    connection->before = server->last;
    if (server->last != NULL)
        server->last->after = connection;
    else
        server->first = connection;
    server->last = connection;
}

void connection_open(struct lws *wsi)
{
    struct connection *connection = mem_struct(struct connection);
    connection->server = lws_context_user(lws_get_context(wsi));
    connection->wsi = wsi;
    connection->server->n_connections++;
    put_last(connection);
    lws_set_opaque_user_data(wsi, connection);
}

void connection_rests(struct connection *connection)
{
    take_out(connection);
    put_last(connection);
}

void connection_close(struct connection *connection)
{
    lws_set_opaque_user_data(connection->wsi, NULL);
    take_out(connection);
    connection->server->n_connections--;
    free(connection);
}

static bool is_idle(const struct connection *connection)
{
    return connection->exchange == NULL;
}

/* It may never come, and needs no login to hold the connection. */
static bool owes_a_body(const struct connection *connection)
{
    return connection->exchange != NULL && connection->exchange->body_missing > 0;
}

/* The one that has waited for longest among the `n` that have. */
static struct connection *first_that(const struct api_server *server, size_t n,
                                     bool (*fits)(const struct connection *))
{
    struct connection *connection = server->first;
    for (; connection != NULL && n > 0 && !fits(connection); n--)
        connection = connection->after;
    return n > 0 ? connection : NULL;
}

bool connections_make_room(struct api_server *server)
{
    size_t n = server->n_connections;
    if (n < LIMIT_API_CONNECTIONS)
        return true;
    /* Who is idle among those that came last is about to ask, a probe for one. */
    struct connection *goes = first_that(server, n / 2, is_idle);
    if (goes == NULL)
        goes = first_that(server, n, owes_a_body);
    if (goes == NULL)
        goes = first_that(server, n, is_idle);
    if (goes == NULL)
        return false;
    struct lws *wsi = goes->wsi;
    log_debug("rest: limit of %d connections reached; closing the longest idle connection",
              LIMIT_API_CONNECTIONS);
    goes->exchange = exchange_free(goes->exchange);
    connection_close(goes);
    lws_set_timeout(wsi, PENDING_TIMEOUT_CLOSE_SEND, LWS_TO_KILL_SYNC);
    return true;
}

/* A client that only shuts down its sending side looks the same, so a fresh request always counts. */
bool connection_is_abandoned(struct lws *wsi)
{
    enum { FRESH_MS = 1000 };
    struct tcp_info info;
    socklen_t len = sizeof(info);
    return getsockopt(lws_get_socket_fd(wsi), IPPROTO_TCP, TCP_INFO, &info, &len) == 0 &&
           info.tcpi_state != TCP_ESTABLISHED && info.tcpi_last_data_recv > FRESH_MS;
}
