#include "guard/server.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "guard/os.h"

enum { SERVER_BACKLOG = 8, SERVER_HANDSHAKE_MS = 1000, SERVER_SMALL_FRAME = 256 };

bool server_open(struct server *server, const char *path, struct mono now)
{
    server->path = path;
    server->listen_fd = -1;
    server->sidecar_fd = -1;
    server->handshake_fd = -1;
    server->disconnected_at = now;
    server->started_ms = now.ms;
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    size_t len = strlen(path);
    if (len >= sizeof(address.sun_path)) {
        errno = ENAMETOOLONG;
        return false;
    }
    memcpy(address.sun_path, path, len + 1);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0)
        return false;
    struct stat present; /* bind() refuses any other file, which may be the user's */
    if (lstat(path, &present) == 0 && S_ISSOCK(present.st_mode))
        (void)unlink(path);
    mode_t before = umask(0177);
    bool bound_ok = bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    (void)umask(before);
    if (!bound_ok || listen(fd, SERVER_BACKLOG) != 0) {
        int saved = errno;
        close(fd);
        errno = saved;
        return false;
    }
    server->listen_fd = fd;
    return true;
}

static void server_close_fd(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

void server_close(struct server *server)
{
    server_close_fd(&server->sidecar_fd);
    server_close_fd(&server->handshake_fd);
    if (server->listen_fd >= 0)
        (void)unlink(server->path);
    server_close_fd(&server->listen_fd);
}

static void server_disconnect_sidecar(struct server *server, const char *why, struct mono now)
{
    os_log("closed the sidecar connection: %s", why);
    server_close_fd(&server->sidecar_fd);
    server->disconnected_at = now;
}

void server_accept(struct server *server, struct mono now)
{
    int fd = accept4(server->listen_fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0)
        return;
    struct ucred peer = { 0 };
    socklen_t size = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.uid != getuid()) {
        os_log("refused a connection from user %u", (unsigned)peer.uid);
        close(fd);
        return;
    }
    /* The newest connection wins, so that a silent peer cannot keep others out. */
    server_close_fd(&server->handshake_fd);
    server->handshake_fd = fd;
    server->handshake_deadline = mono_add(now, SERVER_HANDSHAKE_MS);
}

/* Sends a frame without blocking. Returns false if it was not sent. */
static bool server_send_now(int fd, const void *frame, size_t len)
{
    return len > 0 && send(fd, frame, len, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)len;
}

static size_t server_build_frame(char *buffer, size_t size, uint16_t version, enum proto_type type,
                                 const void *body, size_t body_len)
{
    struct frame_out out = frame_begin(buffer, size, version, type, 0);
    frame_put(&out, body, body_len);
    return frame_end(&out);
}

/* Sends PROTO_FENCED to a sidecar that has been replaced, and disconnects it. Its pending requests
 * are read and discarded first, because closing with unread data would reset the connection. */
static void server_fence_old_sidecar(struct server *server)
{
    char frame[SERVER_SMALL_FRAME];
    size_t len = server_build_frame(frame, sizeof(frame), server->version, PROTO_FENCED, NULL, 0);
    for (int at = 0; at < SERVER_SMALL_FRAME; at++)
        if (recv(server->sidecar_fd, server->request, sizeof(server->request), MSG_DONTWAIT) <= 0)
            break;
    (void)server_send_now(server->sidecar_fd, frame, len);
    server_close_fd(&server->sidecar_fd);
    os_log("another sidecar has connected; the previous sidecar is fenced");
}

static void server_refuse_handshake(struct server *server, enum proto_code code, const char *why)
{
    char frame[SERVER_SMALL_FRAME];
    struct frame_out out = frame_begin(frame, sizeof(frame), PROTO_VERSION, PROTO_REPLY, 0);
    const struct proto_reply reply = { .code = (int32_t)code };
    frame_put(&out, &reply, sizeof(reply));
    frame_put_string(&out, why);
    (void)server_send_now(server->handshake_fd, frame, frame_end(&out));
    server_close_fd(&server->handshake_fd);
    os_log("refused a connection: %s", why);
}

/* Returns false after refusing a connection for another data directory or scope. */
static bool server_check_identity(struct server *server, const struct proto_identity *identity)
{
    if (!server->bound || memcmp(identity, &server->identity, sizeof(*identity)) == 0)
        return true;
    if (memcmp(identity->data_dir, server->identity.data_dir, sizeof(identity->data_dir)) != 0)
        server_refuse_handshake(server, PROTO_OTHER_DATA,
                                "this guard serves another data directory");
    else
        server_refuse_handshake(server, PROTO_OTHER_SCOPE, "this guard serves another scope");
    return false;
}

/* Makes the new connection the sidecar's, and disconnects the previous one. */
static bool server_admit_sidecar(struct server *server, uint16_t version,
                                 const struct proto_identity *identity)
{
    char frame[SERVER_SMALL_FRAME];
    const struct proto_welcome welcome = { .started_ms = server->started_ms };
    size_t len =
        server_build_frame(frame, sizeof(frame), version, PROTO_WELCOME, &welcome, sizeof(welcome));
    if (!server_send_now(server->handshake_fd, frame, len)) {
        server_close_fd(&server->handshake_fd);
        return false;
    }
    if (server->sidecar_fd >= 0)
        server_fence_old_sidecar(server);
    server->sidecar_fd = server->handshake_fd;
    server->handshake_fd = -1;
    server->bound = true;
    server->identity = *identity;
    server->version = version;
    server->full = false;
    server->status_sent = false;
    server->failure_sent = 0;
    server->reply_len = 0;
    server->chunk_len = 0;
    server->exit_queued = false;
    return true;
}

bool server_handshake(struct server *server, const struct proto_status *status, struct mono now)
{
    if (server->handshake_fd < 0)
        return false;
    char buffer[SERVER_SMALL_FRAME];
    ssize_t got = recv(server->handshake_fd, buffer, sizeof(buffer), MSG_DONTWAIT | MSG_TRUNC);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) {
        if (!mono_before(now, server->handshake_deadline))
            server_refuse_handshake(server, PROTO_REFUSED, "handshake timed out");
        return false;
    }
    struct frame hello;
    if (got <= 0) {
        server_close_fd(&server->handshake_fd);
        return false;
    }
    if (got > (ssize_t)sizeof(buffer) || !frame_parse(buffer, (size_t)got, &hello)) {
        server_refuse_handshake(server, PROTO_REFUSED, "invalid protocol message");
        return false;
    }
    uint16_t version = proto_negotiate_version(PROTO_VERSION, hello.header.version);
    if (version == 0) {
        server_refuse_handshake(server, PROTO_REFUSED, "unsupported protocol version");
        return false;
    }
    struct proto_identity identity = { 0 }; /* only an observer may omit it unchecked */
    bool checked =
        frame_read(&hello, &identity, sizeof(identity)) || hello.header.type == PROTO_HELLO;
    if (checked && !server_check_identity(server, &identity))
        return false;
    if (hello.header.type == PROTO_HELLO)
        return server_admit_sidecar(server, version, &identity);
    if (hello.header.type == PROTO_OBSERVE) {
        size_t len = server_build_frame(buffer, sizeof(buffer), version, PROTO_STATUS, status,
                                        sizeof(*status));
        (void)server_send_now(server->handshake_fd, buffer, len);
        server_close_fd(&server->handshake_fd);
        return false;
    }
    server_refuse_handshake(server, PROTO_REFUSED, "the first message was not a handshake");
    return false;
}

bool server_may_receive(const struct server *server)
{
    return server->sidecar_fd >= 0 && server->reply_len == 0;
}

bool server_receive(struct server *server, struct mono now, struct frame *ret_request)
{
    if (!server_may_receive(server))
        return false;
    ssize_t got = recv(server->sidecar_fd, server->request, sizeof(server->request),
                       MSG_DONTWAIT | MSG_TRUNC);
    if (got < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (got <= 0) {
        server_disconnect_sidecar(server, got == 0 ? "the sidecar disconnected" : strerror(errno),
                                  now);
        return false;
    }
    if (got > (ssize_t)sizeof(server->request) ||
        !frame_parse(server->request, (size_t)got, ret_request)) {
        server_disconnect_sidecar(server, "invalid protocol message", now);
        return false;
    }
    if (ret_request->header.version != server->version) {
        server_disconnect_sidecar(server,
                                  "the message does not use the negotiated protocol version", now);
        return false;
    }
    return true;
}

void server_reply(struct server *server, uint32_t id, enum proto_code code, const char *text)
{
    struct frame_out out =
        frame_begin(server->reply, sizeof(server->reply), server->version, PROTO_REPLY, id);
    const struct proto_reply reply = { .code = (int32_t)code };
    char cut[PROTO_TEXT_MAX];
    (void)snprintf(cut, sizeof(cut), "%s", text);
    frame_put(&out, &reply, sizeof(reply));
    frame_put_string(&out, cut);
    server->reply_len = frame_end(&out);
}

char *server_output_buffer(struct server *server)
{
    return server->chunk + sizeof(struct proto_header);
}

void server_queue_output(struct server *server, uint32_t id, size_t len)
{
    struct frame_out out =
        frame_begin(server->chunk, sizeof(server->chunk), server->version, PROTO_OUTPUT, id);
    out.len += len;
    server->chunk_len = frame_end(&out);
}

void server_queue_tool_exit(struct server *server, uint32_t id, const struct proto_exit *end)
{
    struct frame_out out =
        frame_begin(server->exit, sizeof(server->exit), server->version, PROTO_EXIT, id);
    frame_put(&out, end, sizeof(*end));
    (void)frame_end(&out);
    server->exit_queued = true;
}

/* Sends a frame to the sidecar. False if the socket buffer is full or the connection is lost. */
static bool server_send(struct server *server, const char *frame, size_t len, struct mono now)
{
    if (server->sidecar_fd < 0 || server->full)
        return false;
    if (server_send_now(server->sidecar_fd, frame, len))
        return true;
    if (errno == EAGAIN || errno == ENOBUFS)
        server->full = true;
    else
        server_disconnect_sidecar(server, strerror(errno), now);
    return false;
}

static bool server_send_status(struct server *server, const struct proto_status *status,
                               struct mono now)
{
    if (server->status_sent && memcmp(status, &server->status, sizeof(*status)) == 0)
        return true;
    char frame[SERVER_SMALL_FRAME];
    size_t len = server_build_frame(frame, sizeof(frame), server->version, PROTO_STATUS, status,
                                    sizeof(*status));
    if (!server_send(server, frame, len, now))
        return false;
    server->status = *status;
    server->status_sent = true;
    return true;
}

void server_flush(struct server *server, const struct proto_status *status, struct mono now)
{
    server->full = false;
    if (server->sidecar_fd < 0 || !server_send_status(server, status, now))
        return;
    if (server->reply_len > 0 && server_send(server, server->reply, server->reply_len, now))
        server->reply_len = 0;
    if (server->chunk_len > 0 && server_send(server, server->chunk, server->chunk_len, now))
        server->chunk_len = 0;
    bool last = server->exit_queued && server->chunk_len == 0;
    if (last && server_send(server, server->exit, sizeof(server->exit), now))
        server->exit_queued = false;
}

void server_send_failure(struct server *server, const struct proto_failure *failure,
                         struct mono now)
{
    if (server->failure_sent == failure->child)
        return;
    char frame[sizeof(struct proto_header) + sizeof(*failure)];
    size_t len = server_build_frame(frame, sizeof(frame), server->version, PROTO_FAILURE, failure,
                                    sizeof(*failure));
    if (server_send(server, frame, len, now))
        server->failure_sent = failure->child;
}

bool server_wants_write(const struct server *server)
{
    return server->sidecar_fd >= 0 && server->full;
}
