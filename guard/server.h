#pragma once
/* The guard's socket. One sidecar is connected at a time, and a second one fences the first (L7).
 * This module handles the handshake and transports frames, but does not interpret requests. It
 * queues at most one frame of each kind, and reads no further request while a reply is unsent. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "guard/frame.h"

struct server {
    const char *path;
    int listen_fd;
    int sidecar_fd;   /* -1 if no sidecar is connected */
    int handshake_fd; /* accepted connection that awaits its handshake, or -1 */
    struct mono handshake_deadline;
    /* when the last sidecar disconnected; valid while none is connected */
    struct mono disconnected_at;
    uint16_t version; /* protocol version negotiated with the sidecar */
    int64_t started_ms;
    bool bound; /* a sidecar has set `identity`, which is then fixed for the guard's lifetime */
    struct proto_identity identity;
    bool full; /* the socket buffer is full; wait for POLLOUT */
    bool status_sent;
    struct proto_status status; /* the last status sent */
    size_t reply_len;           /* 0 if no reply is queued */
    size_t chunk_len;
    bool exit_queued;
    uint64_t failure_sent; /* the child whose failure this sidecar has received */
    char reply[sizeof(struct proto_header) + sizeof(struct proto_reply) + PROTO_TEXT_MAX];
    char chunk[sizeof(struct proto_header) + PROTO_CHUNK_MAX];
    char exit[sizeof(struct proto_header) + sizeof(struct proto_exit)];
    char request[PROTO_FRAME_MAX];
};

/* Unlinks `path` and listens there, for the guard's own user only. `path` is borrowed. Returns
 * false and sets errno on failure. */
bool server_open(struct server *server, const char *path, struct mono now);
/* Closes all connections and removes the socket file. */
void server_close(struct server *server);

/* Accepts a connection. server_handshake reads its first frame. */
void server_accept(struct server *server, struct mono now);
/* Handles the first frame of a new connection, or its timeout. Returns true if the peer is now the
 * sidecar; any previous sidecar has been fenced. An observer is sent `status` and disconnected. */
bool server_handshake(struct server *server, const struct proto_status *status, struct mono now);

/* Reads the next request into server->request. Returns false if none is available or the sidecar
 * has disconnected (sidecar_fd is then -1). */
bool server_receive(struct server *server, struct mono now, struct frame *ret_request);
bool server_may_receive(const struct server *server);

/* Each of these queues a frame in the single buffer for its kind, which must be free. The bytes of
 * a chunk must already have been written to server_output_buffer(). */
void server_reply(struct server *server, uint32_t id, enum proto_code code, const char *text);
void server_queue_output(struct server *server, uint32_t id, size_t len);
char *server_output_buffer(struct server *server);
void server_queue_tool_exit(struct server *server, uint32_t id, const struct proto_exit *end);

/* Sends the queued frames. A changed status is sent first, so that the sidecar sees the effect of a
 * request before its reply. */
void server_flush(struct server *server, const struct proto_status *status, struct mono now);
/* Tells the sidecar, once per connection, why the child failed. Call after server_flush. */
void server_send_failure(struct server *server, const struct proto_failure *failure,
                         struct mono now);
/* Returns true if a frame is waiting for the socket to become writable. */
bool server_wants_write(const struct server *server);
