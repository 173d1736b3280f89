#include "status/status.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/clean.h"
#include "base/limits.h"
#include "base/mem.h"
#include "http/request_head.h"

enum {
    CONNECTIONS_MAX = 128, /* a further connection replaces the oldest */
    BACKLOG = CONNECTIONS_MAX,
    REQUEST_TIMEOUT_MS = 5000, /* limit for a request and its response */
};

struct connection {
    struct status_server *server;
    struct connection *next;
    int fd;
    struct source *source;
    struct source *timer;
    struct text in;
    struct text out;
    size_t sent;
};

struct status_server {
    struct status_server_spec spec;
    int fd;
    struct source *source;
    struct connection *first;
    int n;
};

static void connection_free(void *arg)
{
    struct connection *connection = arg;
    struct status_server *server = connection->server;
    struct connection **link = &server->first;
    while (*link != connection)
        link = &(*link)->next;
    *link = connection->next;
    server->n--;
    source_free(connection->source);
    source_free(connection->timer);
    close(connection->fd);
    text_done(&connection->in);
    text_done(&connection->out);
    free(connection);
}

/* Builds nothing while the request is incomplete. */
static void build_response(struct connection *connection)
{
    const struct status_server_spec *spec = &connection->server->spec;
    struct request_head request = { .len = 0 };
    enum head_result result =
        request_head_parse(text_str(&connection->in), connection->in.len, &request);
    if (result == HEAD_INCOMPLETE)
        return;
    auto_text struct text body = text_new(LIMIT_HTTP_BODY);
    bool head = text_equal(request.method, "HEAD");
    int status = 404;
    if (result != HEAD_COMPLETE)
        status = result == HEAD_TOO_LARGE ? 431 : 400;
    else if (request.content_length > LIMIT_API_BODY)
        status = 413;
    else if (head || text_equal(request.method, "GET"))
        status = spec->fn(spec->arg, request.path, &body);
    request_head_done(&request);
    text_addf(&connection->out,
              "HTTP/1.1 %d %s\r\nContent-Type: text/plain; version=0.0.4\r\nContent-Length: %zu\r\n"
              "Connection: close\r\n\r\n%s",
              status, http_status_phrase(status), body.len, head ? "" : text_str(&body));
}

/* Sends what the socket accepts, and returns false on an error. The client closes first, because
 * closing on unread input would destroy the response. */
static bool send_response_part(struct connection *connection)
{
    while (connection->sent < connection->out.len) {
        ssize_t n = send(connection->fd, connection->out.data + connection->sent,
                         connection->out.len - connection->sent, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0) {
            bool waits = errno == EAGAIN || errno == EINTR;
            source_set_interest(connection->source, LOOP_WRITE);
            return waits;
        }
        connection->sent += (size_t)n;
    }
    source_set_interest(connection->source, LOOP_READ);
    return shutdown(connection->fd, SHUT_WR) == 0;
}

/* Reads what has arrived, and returns false on an error or at EOF. */
static bool read_request_part(struct connection *connection)
{
    char bytes[LIMIT_HTTP_HEADER];
    ssize_t n = recv(connection->fd, bytes, sizeof(bytes), MSG_DONTWAIT);
    if (n <= 0)
        return n < 0 && (errno == EAGAIN || errno == EINTR);
    if (connection->out.len > 0)
        return true;
    text_add_bytes(&connection->in, bytes, (size_t)n);
    build_response(connection);
    return connection->out.len == 0 || send_response_part(connection);
}

static void on_connection_ready(void *arg, int)
{
    struct connection *connection = arg;
    bool sending = connection->sent < connection->out.len;
    if (!(sending ? send_response_part(connection) : read_request_part(connection)))
        connection_free(connection);
}

static void close_oldest_connection(struct status_server *server)
{
    struct connection *oldest = server->first;
    while (oldest->next != NULL)
        oldest = oldest->next;
    connection_free(oldest);
}

static void on_new_connection(void *arg, int)
{
    struct status_server *server = arg;
    auto_close int fd = accept4(server->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return;
    if (server->n == CONNECTIONS_MAX)
        close_oldest_connection(server);
    struct connection *connection = mem_struct(struct connection);
    connection->server = server;
    connection->fd = take_fd(&fd);
    connection->in = text_new(LIMIT_HTTP_HEADER);
    connection->out = text_new(LIMIT_HTTP_BODY + LIMIT_HTTP_HEADER);
    connection->source =
        loop_fd(server->spec.loop, connection->fd, LOOP_READ, on_connection_ready, connection);
    connection->timer = loop_timer(server->spec.loop, connection_free, connection);
    source_arm_in(connection->timer, REQUEST_TIMEOUT_MS);
    connection->next = server->first;
    server->first = connection;
    server->n++;
}

static int open_socket(const struct addrinfo *address)
{
    auto_close int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1, off = 0;
    if (fd < 0)
        return -1;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (address->ai_family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    if (bind(fd, address->ai_addr, address->ai_addrlen) != 0 || listen(fd, BACKLOG) != 0)
        return -1;
    return take_fd(&fd);
}

static enum err_code listen_on(const struct status_server_spec *spec, const char *host, int *ret_fd,
                               struct err *err)
{
    char port[16];
    (void)snprintf(port, sizeof(port), "%d", spec->port);
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
    struct addrinfo *list = NULL;
    int rc = getaddrinfo(host, port, &hints, &list);
    if (rc != 0)
        return err_set(err, ERR_INVALID, "%s: %s", host, gai_strerror(rc));
    int fd = open_socket(list);
    int failure = errno;
    freeaddrinfo(list);
    if (fd < 0)
        return err_errno(err, failure, "%s:%s", host, port);
    *ret_fd = fd;
    return ERR_OK;
}

enum err_code status_server_new(const struct status_server_spec *spec,
                                struct status_server **ret_server, struct err *err)
{
    bool any = spec->host[0] == '\0' || strcmp(spec->host, "*") == 0;
    int fd = -1;
    enum err_code code = listen_on(spec, any ? "::" : spec->host, &fd, err);
    if (code != ERR_OK && any)
        code = listen_on(spec, "0.0.0.0", &fd, err);
    if (code != ERR_OK)
        return code;
    struct status_server *server = mem_struct(struct status_server);
    server->spec = *spec;
    server->fd = fd;
    server->source = loop_fd(spec->loop, fd, LOOP_READ, on_new_connection, server);
    *ret_server = server;
    return ERR_OK;
}

struct status_server *status_server_free(struct status_server *server)
{
    if (server == NULL)
        return NULL;
    while (server->first != NULL)
        connection_free(server->first);
    source_free(server->source);
    close(server->fd);
    free(server);
    return NULL;
}

int status_server_port(const struct status_server *server)
{
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    if (getsockname(server->fd, (struct sockaddr *)&address, &len) != 0)
        return 0;
    return ntohs(address.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&address)->sin6_port
                                               : ((struct sockaddr_in *)&address)->sin_port);
}
