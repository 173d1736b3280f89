#include "sidecar/guard_client/guard_client_identity.h"

#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/clean.h"
#include "base/file.h"
#include "sidecar/guard_client/guard_client_internal.h"

enum { ANSWER_MS = 500, ANSWER_MAX = 2 * PROTO_TEXT_MAX, SOCKET_TABLE_MAX = 16 << 20 };

void guard_canonical_path(const char *path, char ret_path[LIMIT_PATH])
{
    for (size_t len = strlen(path); len > 0; len--) {
        if (path[len] != '/' && path[len] != '\0')
            continue;
        (void)snprintf(ret_path, LIMIT_PATH, "%.*s", (int)len, path);
        auto_free char *real = realpath(ret_path, NULL);
        if (real != NULL && snprintf(ret_path, LIMIT_PATH, "%s%s", real, path + len) < LIMIT_PATH)
            break;
        (void)text_copy(ret_path, LIMIT_PATH, path);
    }
    /* Remove "." and redundant slashes, so that the result is the same once the path exists. */
    char *to = ret_path;
    for (const char *from = ret_path; *from != '\0'; from++) {
        if (text_starts_with(from, "/./"))
            from++;
        else if (from[0] != '/' || (from[1] != '/' && from[1] != '\0'))
            *to++ = *from;
    }
    *to = '\0';
}

static struct proto_identity identity_of(const char *data_dir, const char *prefix)
{
    struct proto_identity identity;
    char path[LIMIT_PATH] = "";
    guard_canonical_path(data_dir, path);
    prefix = prefix != NULL ? prefix : "";
    SHA256((const unsigned char *)path, strlen(path), identity.data_dir);
    SHA256((const unsigned char *)prefix, strlen(prefix), identity.scope);
    return identity;
}

void guard_client_set_identity(struct guard_client *client, const char *data_dir,
                               const char *prefix)
{
    client->identity = identity_of(data_dir, prefix);
    client->identified = true;
}

static bool has_other_scope(int pid, const char *scope)
{
    static const char option[] = "--cluster_name=";
    char path[64];
    auto_text struct text line = text_new(LIMIT_FRAME);
    (void)snprintf(path, sizeof(path), "/proc/%d/cmdline", pid);
    (void)file_read(path, &line, NULL);
    const char *found = memmem(text_str(&line), line.len, option, strlen(option));
    return found != NULL && strcmp(found + strlen(option), scope) != 0;
}

/* Compares a postmaster's working directory (its PGDATA) and cluster_name with `instance`. */
static enum guard_serves inspect_postmaster(int pid, const struct guard_instance *instance)
{
    char path[LIMIT_PATH];
    struct stat theirs, ours;
    (void)snprintf(path, sizeof(path), "/proc/%d/cwd/postmaster.pid", pid);
    if (stat(path, &theirs) != 0)
        return GUARD_SERVES_UNKNOWN;
    (void)snprintf(path, sizeof(path), "/proc/%d/cwd", pid);
    if (stat(path, &theirs) != 0)
        return GUARD_SERVES_UNKNOWN;
    if (stat(instance->data_dir, &ours) != 0 || ours.st_ino != theirs.st_ino ||
        ours.st_dev != theirs.st_dev)
        return GUARD_SERVES_OTHER_DATA;
    return has_other_scope(pid, instance->scope) ? GUARD_SERVES_OTHER_SCOPE : GUARD_SERVES_THIS;
}

static int connect_to(const char *socket_path)
{
    const struct timeval timeout = { .tv_usec = ANSWER_MS * 1000L };
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    auto_close int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    if (fd < 0 || !text_copy(address.sun_path, sizeof(address.sun_path), socket_path) ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) != 0 ||
        connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0)
        return -1;
    return take_fd(&fd);
}

/* Returns the connection, or -1. `identity` may be NULL, and `ret_answer` points into `buffer`. */
static int observe(const char *socket_path, const struct proto_identity *identity,
                   char buffer[ANSWER_MAX], struct frame *ret_answer)
{
    struct frame_out out = frame_begin(buffer, ANSWER_MAX, PROTO_VERSION, PROTO_OBSERVE, 0);
    if (identity != NULL)
        frame_put(&out, identity, sizeof(*identity));
    auto_close int fd = connect_to(socket_path);
    if (fd < 0 || send(fd, buffer, frame_end(&out), MSG_NOSIGNAL) < 0)
        return -1;
    ssize_t got = recv(fd, buffer, ANSWER_MAX, 0);
    return got > 0 && frame_parse(buffer, (size_t)got, ret_answer) ? take_fd(&fd) : -1;
}

bool guard_is_unusable(const char *socket_path)
{
    char buffer[ANSWER_MAX];
    struct frame answer;
    struct proto_status status;
    auto_close int fd = observe(socket_path, NULL, buffer, &answer);
    return fd >= 0 && answer.header.type == PROTO_STATUS &&
           (!frame_read(&answer, &status, sizeof(status)) ||
            (status.flags & PROTO_HAS_COMMANDS) == 0);
}

enum guard_serves guard_serves(const char *socket_path, const struct guard_instance *instance)
{
    char buffer[ANSWER_MAX];
    const struct proto_identity identity = identity_of(instance->data_dir, instance->prefix);
    struct frame answer;
    struct proto_reply reply;
    auto_close int fd = observe(socket_path, &identity, buffer, &answer);
    if (fd < 0)
        return GUARD_SERVES_UNKNOWN;
    if (answer.header.type == PROTO_REPLY && frame_read(&answer, &reply, sizeof(reply)))
        return reply.code == PROTO_OTHER_DATA    ? GUARD_SERVES_OTHER_DATA
               : reply.code == PROTO_OTHER_SCOPE ? GUARD_SERVES_OTHER_SCOPE
                                                 : GUARD_SERVES_UNKNOWN;
    struct proto_status status;
    struct ucred peer = { 0 };
    socklen_t size = sizeof(peer);
    bool visible = getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 && peer.pid > 0;
    if (!visible || !frame_read(&answer, &status, sizeof(status)))
        return GUARD_SERVES_UNKNOWN;
    return inspect_postmaster(status.pid, instance);
}

bool guard_has_sidecar(const char *socket_path)
{
    auto_text struct text table = text_new(SOCKET_TABLE_MAX);
    auto_text struct text entry = text_new(LIMIT_PATH);
    (void)file_read("/proc/net/unix", &table, NULL);
    text_addf(&entry, " %s\n", socket_path);
    const char *first = strstr(text_str(&table), text_str(&entry));
    /* The listening socket is listed once; a second entry is an accepted connection. */
    return first != NULL && strstr(first + 1, text_str(&entry)) != NULL;
}
