#include "sidecar/guard_client/guard_client.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "guard/frame.h"
#include "sidecar/guard_client/guard_client_internal.h"

enum { RETRY_MS = 100, HANDSHAKE_MS = 2000 };

static void client_connect(void *arg);
static void client_readable(void *arg, int events);

/* Runs one pending callback, as its last step because the callback may free the client. */
static void client_run_callback(void *arg)
{
    struct guard_client *client = arg;
    if (client->change_pending) {
        client->change_pending = false;
        source_trigger(client->dispatch);
        client->changed(client->arg);
        return;
    }
    auto_free struct request *ended = requests_pop_completed(&client->requests);
    if (ended == NULL)
        return;
    source_trigger(client->dispatch);
    request_run_callback(ended);
}

static void client_notify_change(struct guard_client *client)
{
    client->change_pending = true;
    source_trigger(client->dispatch);
}

static void client_fail_pending_requests(struct guard_client *client)
{
    for (struct request *request = client->requests.first; request; request = request->next) {
        if (request->ended)
            continue;
        /* The guard kills a tool on disconnection. Other requests may have taken effect. */
        if (request->is_run)
            request_complete(request, ERR_CANCELLED,
                             "lost the connection to the guard while the command was running");
        else
            request_complete(request, ERR_TIMEOUT,
                             "lost the connection to the guard before it responded");
    }
    source_trigger(client->dispatch);
}

static void client_disconnect(struct guard_client *client, const char *why)
{
    if (client->fd < 0)
        return;
    log_debug("guard: %s; disconnected from %s", why, client->path);
    client->socket = source_free(client->socket);
    close(client->fd);
    client->fd = -1;
    client->version = 0;
    client->status.connected = false;
    client->status.dead = client->guard_exited;
    client->status.disconnect_count++;
    client_fail_pending_requests(client);
    client_notify_change(client);
    client_arm_timeout(client);
    if (!client->status.fenced)
        source_arm_in(client->retry, RETRY_MS);
}

static void client_on_timeout(void *arg)
{
    struct guard_client *client = arg;
    struct mono now = loop_now(client->loop);
    if (client->fd >= 0 && !client->status.connected &&
        !mono_before(now, client->handshake_deadline))
        client_disconnect(client, "handshake timed out");
    if (requests_time_out(&client->requests, now))
        source_trigger(client->dispatch);
    client_arm_timeout(client);
}

/* Called when the guard's pidfd, which unlike a pid is never reused, reports its exit. */
static void client_guard_exited(void *arg, int)
{
    struct guard_client *client = arg;
    client->guard_exited = true;
    client->process = source_free(client->process);
    client->pidfd = (close(client->pidfd), -1);
    client->status.dead = client->fd < 0;
    client_notify_change(client);
}

static void client_close_pidfd(struct guard_client *client)
{
    client->process = source_free(client->process);
    if (client->pidfd >= 0)
        close(client->pidfd);
    client->pidfd = -1;
    client->guard_exited = false;
    client->status.dead = false;
}

/* Rejects a peer that runs as another user. Otherwise records its pid and watches for its exit. */
static bool client_verify_peer(struct guard_client *client, int fd)
{
    struct ucred peer = { 0 };
    socklen_t size = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) != 0 || peer.uid != getuid()) {
        log_debug("guard: ignoring socket %s, which belongs to user %u", client->path,
                  (unsigned)peer.uid);
        return false;
    }
    client_close_pidfd(client);
    client->status.guard_pid = (int)peer.pid;
    if (peer.pid > 0)
        client->pidfd = (int)syscall(SYS_pidfd_open, peer.pid, 0U);
    if (client->pidfd >= 0)
        client->process =
            loop_fd(client->loop, client->pidfd, LOOP_READ, client_guard_exited, client);
    return true;
}

static void client_connect(void *arg)
{
    struct guard_client *client = arg;
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    if (!text_copy(address.sun_path, sizeof(address.sun_path), client->path))
        return;
    source_arm_in(client->retry, RETRY_MS);
    auto_close int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0)
        return;
    if (!client_verify_peer(client, fd))
        return;
    char hello[sizeof(struct proto_header) + sizeof(client->identity)];
    struct frame_out out = frame_begin(hello, sizeof(hello), PROTO_VERSION, PROTO_HELLO, 0);
    if (client->identified)
        frame_put(&out, &client->identity, sizeof(client->identity));
    size_t len = frame_end(&out);
    if (send(fd, hello, len, MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)len)
        return;
    source_disarm(client->retry);
    client->fd = take_fd(&fd);
    client->socket = loop_fd(client->loop, client->fd, LOOP_READ, client_readable, client);
    client->handshake_deadline = mono_add(loop_now(client->loop), HANDSHAKE_MS);
    client_arm_timeout(client);
}

static bool handle_welcome(struct guard_client *client, struct frame *frame)
{
    struct proto_welcome welcome;
    uint16_t version = frame->header.version;
    if (!frame_read(frame, &welcome, sizeof(welcome)) ||
        proto_negotiate_version(PROTO_VERSION, version) != version)
        return false;
    client->version = version;
    client->guard_since = (struct mono){ welcome.started_ms };
    return true;
}

static bool handle_status(struct guard_client *client, struct frame *frame)
{
    struct proto_status reported;
    if (client->version == 0 || !frame_read(frame, &reported, sizeof(reported)) ||
        reported.child < PROTO_CHILD_NONE || reported.child > PROTO_CHILD_DYING)
        return false;
    static const enum guard_child children[] = { [PROTO_CHILD_NONE] = GUARD_CHILD_NONE,
                                                 [PROTO_CHILD_RUNNING] = GUARD_CHILD_RUNNING,
                                                 [PROTO_CHILD_DYING] = GUARD_CHILD_DYING };
    struct guard_status *status = &client->status;
    if (!status->connected || status->children != reported.children)
        status->failure[0] = '\0';
    status->connected = true;
    status->gone = false;
    status->guard_since = client->guard_since;
    status->child = children[reported.child];
    status->exiting = (reported.flags & PROTO_EXITING) != 0;
    status->pid = reported.pid;
    status->exit_status = reported.exit_status;
    status->children = reported.children;
    status->has_deadline = (reported.flags & PROTO_HAS_DEADLINE) != 0;
    status->deadline = (struct mono){ reported.deadline_ms };
    status->killed_by_deadline = (reported.flags & PROTO_KILLED_BY_DEADLINE) != 0;
    status->cookie = (struct guard_cookie){ reported.lease_id, reported.create_revision };
    status->stop_requested = (reported.flags & PROTO_STOP_REQUESTED) != 0;
    status->stop_by = (struct mono){ reported.stop_by_ms };
    status->lock_held = (reported.flags & PROTO_LOCK_HELD) != 0;
    status->fencing_suspended = (reported.flags & PROTO_FENCING_SUSPENDED) != 0;
    status->log_blocked = (reported.flags & PROTO_LOG_BLOCKED) != 0;
    status->can_halt = (reported.flags & PROTO_CAN_HALT) != 0;
    status->halted = (reported.flags & PROTO_HALTED) != 0;
    status->halt_revision = reported.halt_revision;
    status->log_lines_dropped = reported.log_lines_dropped;
    status->watchdog_armed = (reported.flags & PROTO_WATCHDOG_ARMED) != 0;
    client_notify_change(client);
    client_arm_timeout(client);
    return true;
}

static bool handle_failure(struct guard_client *client, struct frame *frame)
{
    struct proto_failure failure;
    if (!frame_read(frame, &failure, sizeof(failure)))
        return false;
    (void)snprintf(client->status.failure, GUARD_FAILURE_MAX, "%.*s", PROTO_FAILURE_MAX - 1,
                   failure.text);
    client_notify_change(client);
    return true;
}

static bool handle_reply(struct guard_client *client, struct frame *frame)
{
    struct proto_reply reply;
    char *text = NULL;
    if (!frame_read(frame, &reply, sizeof(reply)) || !frame_read_string(frame, &text))
        return false;
    if (reply.code == PROTO_OTHER_DATA || reply.code == PROTO_OTHER_SCOPE) {
        log_error("guard: %s: %s; give each instance its own guard socket", client->path, text);
        client->status.fenced = true;
        client_close_pidfd(client);
        return false;
    }
    struct request *request = requests_find(&client->requests, frame->header.id);
    if (request == NULL) {
        /* Either the request has already timed out, or the guard refused the handshake (id 0). */
        log_debug("guard: response %d matches no pending request: %s", (int)reply.code, text);
        return frame->header.id != 0;
    }
    bool ok = reply.code == PROTO_OK;
    /* A run request stays pending until PROTO_EXIT, so the reply only extends its timeout. */
    if (ok && request->is_run)
        request->by = mono_add(request->run.deadline, RUN_SLACK_MS);
    else
        request_complete(request, request_err_from_proto(reply.code), text);
    client_arm_timeout(client);
    source_trigger(client->dispatch);
    return true;
}

static bool handle_exit(struct guard_client *client, struct frame *frame)
{
    struct proto_exit ended;
    if (!frame_read(frame, &ended, sizeof(ended)))
        return false;
    struct request *request = requests_find(&client->requests, frame->header.id);
    if (request == NULL || !request->is_run)
        return true;
    request->wait_status = ended.wait_status;
    request_complete(request,
                     ended.end == PROTO_END_EXITED     ? ERR_OK
                     : ended.end == PROTO_END_DEADLINE ? ERR_TIMEOUT
                                                       : ERR_CANCELLED,
                     "");
    client_arm_timeout(client);
    source_trigger(client->dispatch);
    return true;
}

/* Handles a frame, perhaps by calling the output callback. False if it violates the protocol. */
static bool client_handle_frame(struct guard_client *client, struct frame *frame)
{
    if (client->version != 0 && frame->header.version != client->version)
        return false;
    struct request *request = NULL;
    switch (frame->header.type) {
    case PROTO_WELCOME:
        return handle_welcome(client, frame);
    case PROTO_STATUS:
        return handle_status(client, frame);
    case PROTO_REPLY:
        return handle_reply(client, frame);
    case PROTO_FAILURE:
        return handle_failure(client, frame);
    case PROTO_EXIT:
        return handle_exit(client, frame);
    case PROTO_FENCED:
        client->status.fenced = true;
        client_disconnect(client, "another sidecar took the guard over");
        return true;
    case PROTO_OUTPUT:
        request = requests_find(&client->requests, frame->header.id);
        if (request != NULL && request->is_run && request->run.output != NULL)
            request->run.output(request->run.arg, frame->at, frame->left);
        return true;
    default:
        /* Ignore frame types that a newer guard has added within the same protocol version. */
        return true;
    }
}

static void client_readable(void *arg, int)
{
    struct guard_client *client = arg;
    ssize_t got =
        recv(client->fd, client->incoming, sizeof(client->incoming), MSG_DONTWAIT | MSG_TRUNC);
    /* ECONNRESET is reported before the last queued frames, so keep reading after it. */
    if (got < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNRESET))
        return;
    if (got <= 0) {
        client_disconnect(client, got == 0 ? "the guard closed the connection" : strerror(errno));
        return;
    }
    struct frame frame;
    bool fits = got <= (ssize_t)sizeof(client->incoming);
    if (!fits || !frame_parse(client->incoming, (size_t)got, &frame) ||
        !client_handle_frame(client, &frame))
        client_disconnect(client, "received an invalid message");
}

struct guard_client *guard_client_new(struct loop *loop, const char *socket_path,
                                      guard_changed_fn *changed, void *arg)
{
    struct guard_client *client = mem_struct(struct guard_client);
    client->loop = loop;
    client->path = mem_strdup(socket_path);
    client->changed = changed;
    client->arg = arg;
    client->fd = -1;
    client->pidfd = -1;
    /* Assume that processes may be running until the guard reports otherwise (G1). */
    client->status.child = GUARD_CHILD_DYING;
    client->dispatch = loop_defer(loop, client_run_callback, client);
    client->retry = loop_timer(loop, client_connect, client);
    client->timeout = loop_timer(loop, client_on_timeout, client);
    source_arm_in(client->retry, 0);
    return client;
}

struct guard_client *guard_client_free(struct guard_client *client)
{
    if (client == NULL)
        return NULL;
    client->dispatch = source_free(client->dispatch);
    client->retry = source_free(client->retry);
    client->timeout = source_free(client->timeout);
    client->socket = source_free(client->socket);
    client_close_pidfd(client);
    if (client->fd >= 0)
        close(client->fd);
    requests_free_all(&client->requests);
    free(client->path);
    free(client);
    return NULL;
}

const struct guard_status *guard_client_status(const struct guard_client *client)
{
    return &client->status;
}

const char *guard_failure_text(const struct guard_status *status, char ret_text[GUARD_FAILURE_MAX])
{
    int wait_status = status->exit_status;
    if (status->child == GUARD_CHILD_RUNNING || wait_status == 0)
        ret_text[0] = '\0';
    else if (status->failure[0] != '\0')
        (void)snprintf(ret_text, GUARD_FAILURE_MAX, "%s", status->failure);
    else
        (void)snprintf(ret_text, GUARD_FAILURE_MAX, "PostgreSQL %s %d; see the server log",
                       WIFSIGNALED(wait_status) ? "was terminated by signal" : "exited with status",
                       WIFSIGNALED(wait_status) ? WTERMSIG(wait_status) : WEXITSTATUS(wait_status));
    return ret_text;
}

void guard_client_set_all_exited(struct guard_client *client, unsigned losses)
{
    struct guard_status *status = &client->status;
    if (client->fd >= 0 || status->disconnect_count != losses)
        return;
    status->gone = true;
    status->child = GUARD_CHILD_NONE;
    status->has_deadline = status->fencing_suspended = status->lock_held = false;
    client_notify_change(client);
}
