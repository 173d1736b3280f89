/* Listens, accepts connections and reloads the settings. This file owns the listening socket and
 * passes each connection to libwebsockets, so that it controls the connection limit and the error
 * messages. */
#include "sidecar/api/server.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "http/own_address.h"
#include "server_internal.h"

enum { LISTEN_BACKLOG = 4096, DESTROY_ITERATIONS = 50, RESOLVE_MS = 200 };

static const struct lws_protocols protocols[] = {
    { .name = "http",
      .callback = server_stream_callback,
      .rx_buffer_size = 4096,
      .tx_packet_size = 1 << 16 }, /* large enough to send a response in one write */
    { .name = NULL },
};

/* ---- listening ------------------------------------------------------------------------------- */

static enum err_code open_socket(const struct addrinfo *address, int *ret_fd, struct err *err)
{
    auto_close int fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_errno(err, errno, "restapi.listen: socket");
    int on = 1, off = 0;
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    if (address->ai_family == AF_INET6)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
    if (bind(fd, address->ai_addr, address->ai_addrlen) != 0 || listen(fd, LISTEN_BACKLOG) != 0)
        return err_errno(err, errno, "restapi.listen: cannot listen");
    *ret_fd = take_fd(&fd);
    return ERR_OK;
}

/* Opens the listening socket. The hosts "" and "*" mean all IPv4 and IPv6 addresses. */
static enum err_code open_listener(const char *host, int port, int *ret_fd, struct err *err)
{
    char service[16];
    bool any = host[0] == '\0' || strcmp(host, "*") == 0;
    snprintf(service, sizeof(service), "%d", port);
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
    hints.ai_family = any ? AF_INET6 : AF_UNSPEC;
    struct addrinfo *list = NULL;
    int rc = getaddrinfo(any ? "::" : host, service, &hints, &list);
    if (rc != 0)
        return err_set(err, ERR_INVALID, "restapi.listen: %s: %s", host, gai_strerror(rc));
    enum err_code code = open_socket(list, ret_fd, err);
    freeaddrinfo(list);
    if (code != ERR_OK && any) {
        hints.ai_family = AF_INET;
        if (getaddrinfo("0.0.0.0", service, &hints, &list) != 0)
            return code;
        code = open_socket(list, ret_fd, err);
        freeaddrinfo(list);
    }
    return code == ERR_OK ? ERR_OK : err_wrap(err, "port %d", port);
}

static int bound_port(int fd)
{
    struct sockaddr_storage address;
    socklen_t len = sizeof(address);
    if (getsockname(fd, (struct sockaddr *)&address, &len) != 0)
        return 0;
    return ntohs(address.ss_family == AF_INET6 ? ((struct sockaddr_in6 *)&address)->sin6_port
                                               : ((struct sockaddr_in *)&address)->sin_port);
}

static void set_tcp_options(int fd)
{
    int on = 1, idle = 10, interval = 3;
    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof(idle));
    (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof(interval));
}

/* Accepts only a few connections at a time, so that a flood does not starve the loop. */
static void on_connection(void *arg, int)
{
    struct api_server *server = arg;
    for (int i = 0; i < 16; i++) {
        auto_close int fd = accept4(server->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (fd < 0)
            return;
        if (!turns_make_room(server))
            continue;
        set_tcp_options(fd);
        /* libwebsockets owns the descriptor from here on, even if it fails. */
        (void)lws_adopt_descriptor_vhost(server->vhost, LWS_ADOPT_SOCKET | LWS_ADOPT_ALLOW_SSL,
                                         (lws_sock_file_fd_type){ .sockfd = take_fd(&fd) },
                                         protocols[0].name, NULL);
    }
}

/* ---- libwebsockets --------------------------------------------------------------------------- */

static void lws_log(int level, const char *line)
{
    if ((level & (LLL_ERR | LLL_WARN)) != 0)
        log_debug("libwebsockets: %.*s", (int)strcspn(line, "\n"), line);
}

static void fill_tls_options(const struct api_settings *settings,
                             struct lws_context_creation_info *info)
{
    info->options |= LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT;
    if (settings->certfile == NULL)
        return;
    info->options |= LWS_SERVER_OPTION_CREATE_VHOST_SSL_CTX;
    if (!settings->shares_certificate) {
        info->ssl_cert_filepath = settings->certfile;
        info->ssl_private_key_filepath =
            settings->keyfile != NULL ? settings->keyfile : settings->certfile;
    }
    info->ssl_private_key_password = settings->keyfile_password;
    info->ssl_ca_filepath = settings->cafile;
    info->ssl_cipher_list = settings->ciphers;
    info->alpn = "http/1.1";
    if (settings->may_serve_plaintext && settings->verify_client != API_VERIFY_REQUIRED)
        info->options |= LWS_SERVER_OPTION_ALLOW_NON_SSL_ON_SSL_PORT |
                         LWS_SERVER_OPTION_ALLOW_HTTP_ON_HTTPS_LISTENER;
    if (settings->verify_client != API_VERIFY_NONE)
        info->options |= LWS_SERVER_OPTION_REQUIRE_VALID_OPENSSL_CLIENT_CERT;
    if (settings->verify_client == API_VERIFY_OPTIONAL)
        info->options |= LWS_SERVER_OPTION_PEER_CERT_NOT_REQUIRED;
}

static enum err_code create_lws_context(struct api_server *server, struct err *err)
{
    void *loops[] = { loop_uv(server->spec.loop) };
    struct lws_context_creation_info info = {
        .port = CONTEXT_PORT_NO_LISTEN_SERVER,
        .protocols = protocols,
        .options = LWS_SERVER_OPTION_LIBUV | LWS_SERVER_OPTION_EXPLICIT_VHOSTS,
        .foreign_loops = loops,
        .user = server,
        .gid = (typeof(info.gid))-1, /* int in libwebsockets 4.1, gid_t later */
        .uid = (typeof(info.uid))-1,
        .fd_limit_per_thread = LIMIT_API_CONNECTIONS + 32,
        .timeout_secs = SERVER_HEADER_TIMEOUT_S,
        .pcontext = &server->context,
    };
    lws_set_log_level(LLL_ERR | LLL_WARN, lws_log);
    fill_tls_options(&server->spec.settings, &info);
    server->context = lws_create_context(&info);
    if (server->context == NULL)
        return err_set(
            err, ERR_SYSTEM,
            "REST: could not initialize libwebsockets; check that its libuv plugin is installed");
    server->vhost = lws_create_vhost(server->context, &info);
    if (server->vhost == NULL)
        return err_set(err, ERR_INVALID, "REST: TLS cannot be set up with %s",
                       server->spec.settings.certfile != NULL ? server->spec.settings.certfile
                                                              : "no certificate");
    return ERR_OK;
}

static enum err_code listen_on(struct api_server *server, const char *host, struct err *err)
{
    enum err_code code = open_listener(host, server->spec.settings.port, &server->fd, err);
    if (code != ERR_OK)
        return code;
    server->port = bound_port(server->fd);
    server->listening = loop_fd(server->spec.loop, server->fd, LOOP_READ, on_connection, server);
    return ERR_OK;
}

static void on_listen_address_resolved(void *arg, const char *address, const struct err *failure)
{
    struct api_server *server = arg;
    struct err err = *failure;
    if (address == NULL)
        err_wrap(&err, "restapi.listen");
    else if (listen_on(server, address, &err) == ERR_OK)
        log_info("REST: listening on %s (%s)", server->spec.settings.host, address);
    bool started = server->context != NULL; /* until then, start_server reports errors */
    if (err.code != ERR_OK && started && strcmp(err.text, server->listen_error.text) != 0)
        log_error("%s; the REST API is unavailable until %s", err.text,
                  address == NULL ? "the name resolves" : "the sidecar is restarted");
    server->listen_error = err;
}

/* Resolves `name` and listens on it. An invalid name fails at once. If DNS is slow, the listener
 * opens later, so that a restarted sidecar can still adopt its primary in time (L5). */
static enum err_code listen_on_name(struct api_server *server, const char *name, struct err *err)
{
    const struct err *error = &server->listen_error;
    server->resolving =
        own_address_start(server->spec.loop, name, on_listen_address_resolved, server);
    own_address_wait(server->resolving, RESOLVE_MS);
    if (error->code != ERR_OK && error->code != ERR_TIMEOUT)
        return err_set(err, error->code, "%s", error->text);
    if (server->fd < 0)
        log_warn("restapi.listen: DNS has not resolved %s yet; the REST API opens when it does",
                 name);
    return ERR_OK;
}

static enum err_code load_certificate(const struct api_server *server,
                                      const struct api_settings *settings, struct err *err)
{
    enum err_code code = server_tls_check(settings, err);
    return code == ERR_OK && server->tls != NULL ? server_tls_apply(server->tls, settings, err)
                                                 : code;
}

static void load_shared_certificate(const struct api_server *server)
{
    struct err err;
    if (server->spec.settings.shares_certificate &&
        load_certificate(server, &server->spec.settings, &err) != ERR_OK)
        log_warn("tls: the REST API cannot load pgvigil.tls's %s; correct the file", err.text);
}

static enum err_code start_server(struct api_server *server, struct err *err)
{
    const struct api_settings *settings = &server->spec.settings;
    const char *host = settings->host != NULL ? settings->host : "";
    if (api_settings_check_certificate(settings, err) != ERR_OK)
        return ERR_INVALID;
    bool named = host[0] != '\0' && strcmp(host, "*") != 0 && strcmp(host, "localhost") != 0 &&
                 !text_is_address(host);
    enum err_code code = named ? listen_on_name(server, host, err) : listen_on(server, host, err);
    return code == ERR_OK ? create_lws_context(server, err) : code;
}

enum err_code api_server_new(const struct api_server_spec *spec, struct api_server **ret_server,
                             struct err *err)
{
    struct api_server *server = mem_struct(struct api_server);
    server->spec = *spec;
    server->spec.settings = server_settings_copy(&spec->settings);
    if (spec->cached_state == NULL)
        server->spec.cached_state = spec->state;
    server->fd = -1;
    TAILQ_INIT(&server->connections);
    turns_start(server);
    enum err_code code = start_server(server, err);
    if (code != ERR_OK) {
        api_server_free(server);
        return code;
    }
    load_shared_certificate(server);
    server_hosts_start(server);
    *ret_server = server;
    return ERR_OK;
}

/* On a foreign loop, libwebsockets needs two destroy calls. The first closes its handles, which
 * takes some loop iterations; the second frees the context and clears pcontext. */
static void destroy_context(struct api_server *server)
{
    if (server->context == NULL)
        return;
    lws_context_destroy(server->context);
    for (int i = 0; server->context != NULL && i < DESTROY_ITERATIONS; i++)
        uv_run(loop_uv(server->spec.loop), UV_RUN_NOWAIT);
    if (server->context != NULL)
        lws_context_destroy(server->context);
}

struct api_server *api_server_free(struct api_server *server)
{
    if (server == NULL)
        return NULL;
    own_address_free(server->resolving);
    source_free(server->listening);
    server_hosts_end(server);
    if (server->fd >= 0)
        close(server->fd);
    server->turn = source_free(server->turn);
    destroy_context(server);
    while (!LIST_EMPTY(&server->pendings))
        pending_free(LIST_FIRST(&server->pendings));
    cached_reply_done(&server->config);
    cached_reply_done(&server->history);
    server_settings_done(&server->spec.settings);
    free(server);
    return NULL;
}

void api_server_set_plaintext(struct api_server *server, enum api_plaintext plaintext)
{
    server->plaintext = plaintext;
}

int api_server_port(const struct api_server *server)
{
    return server->port;
}

enum err_code api_server_reload(struct api_server *server, const struct api_settings *settings,
                                struct err *err)
{
    const struct api_settings *old = &server->spec.settings;
    if (!text_equal(old->host, settings->host) || old->port != settings->port ||
        (old->certfile == NULL) != (settings->certfile == NULL) ||
        old->shares_certificate != settings->shares_certificate ||
        old->verify_client != settings->verify_client)
        return err_set(
            err, ERR_REFUSED,
            "restapi: changing listen or verify_client, or turning TLS on or off, requires a sidecar restart");
    struct api_settings copy = server_settings_copy(settings);
    if (copy.certfile != NULL && !copy.shares_certificate &&
        load_certificate(server, &copy, err) != ERR_OK) {
        server_settings_done(&copy);
        return err_wrap(err, "restapi: keeping the previous certificate");
    }
    server_settings_done(&server->spec.settings);
    server->spec.settings = copy;
    load_shared_certificate(server);
    server_hosts_start(server);
    return ERR_OK;
}
