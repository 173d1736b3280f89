#include "sidecar/postgres/stall/connect_check.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static void end_attempt(struct connect_attempt *attempt)
{
    if (attempt->source == NULL)
        return;
    attempt->source = source_free(attempt->source);
    close(attempt->fd);
}

void connect_check_end(struct connect_check *check)
{
    end_attempt(&check->attempts[0]);
    end_attempt(&check->attempts[1]);
    check->since = (struct mono){ 0 };
}

/* A refusal also ends the test: the server is down or elsewhere, which is not a stall. */
static void on_socket(void *arg, int events)
{
    struct connect_attempt *attempt = arg;
    int error = 0;
    socklen_t size = sizeof(error);
    (void)getsockopt(attempt->fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == ETIMEDOUT)
        end_attempt(attempt);
    else if (error == 0 && (events & LOOP_READ) == 0 && shutdown(attempt->fd, SHUT_WR) == 0)
        source_set_interest(attempt->source, LOOP_READ);
    else
        connect_check_end(attempt->check);
}

/* Returns the size of the address, or 0 if there is none. */
static socklen_t find_address(const struct pg_paths *paths, struct sockaddr_storage *ret_address)
{
    if (paths->local_host[0] == '/') {
        struct sockaddr_un local = { .sun_family = AF_UNIX };
        int len = snprintf(local.sun_path, sizeof(local.sun_path), "%s/.s.PGSQL.%d",
                           paths->local_host, paths->port);
        memcpy(ret_address, &local, sizeof(local));
        return (size_t)len < sizeof(local.sun_path) ? sizeof(local) : 0;
    }
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                    .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    char port[12];
    (void)snprintf(port, sizeof(port), "%d", paths->port);
    if (getaddrinfo(paths->local_host, port, &hints, &found) != 0)
        return 0;
    socklen_t size = found->ai_addrlen;
    memcpy(ret_address, found->ai_addr, size);
    freeaddrinfo(found);
    return size;
}

void connect_check_begin(struct connect_check *check, struct loop *loop,
                         const struct pg_paths *paths)
{
    struct connect_attempt *attempt = &check->attempts[check->attempts[0].source != NULL];
    struct sockaddr_storage address = { .ss_family = AF_UNSPEC };
    socklen_t size = find_address(paths, &address);
    end_attempt(attempt);
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    int error = connect(fd, (struct sockaddr *)&address, size) == 0 ? 0 : errno;
    mono_track_since(&check->since, true, loop_now(loop));
    if (error == 0 || error == EINPROGRESS) {
        *attempt = (struct connect_attempt){ .check = check, .fd = fd };
        attempt->source = loop_fd(loop, fd, LOOP_WRITE, on_socket, attempt);
        return;
    }
    close(fd);
    if (error != EAGAIN) /* EAGAIN means that the listen queue is full */
        connect_check_end(check);
}
