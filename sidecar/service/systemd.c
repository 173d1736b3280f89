#include "sidecar/service/systemd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/clean.h"

enum { BARRIER_MS = 1000, APPLIED = '+', REFUSED = '-' };

/* Returns the address's length, or 0 if the path is empty or too long. "@" begins an abstract one. */
static socklen_t make_address(const char *path, struct sockaddr_un *ret_address)
{
    *ret_address = (struct sockaddr_un){ .sun_family = AF_UNIX };
    if (path[0] == '\0' || !text_copy(ret_address->sun_path, sizeof(ret_address->sun_path), path))
        return 0;
    if (path[0] == '@')
        ret_address->sun_path[0] = '\0';
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(path));
}

/* `passed_fd` goes with the message, unless it is -1. */
static bool send_datagram(const char *path, const struct text *text, int passed_fd)
{
    struct sockaddr_un address;
    struct iovec content = { .iov_base = text->data, .iov_len = text->len };
    struct msghdr message = { .msg_name = &address,
                              .msg_namelen = make_address(path, &address),
                              .msg_iov = &content,
                              .msg_iovlen = 1 };
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))] = { 0 };
    if (message.msg_namelen == 0)
        return false;
    if (passed_fd >= 0) {
        const struct cmsghdr header = { .cmsg_len = CMSG_LEN(sizeof(int)),
                                        .cmsg_level = SOL_SOCKET,
                                        .cmsg_type = SCM_RIGHTS };
        memcpy(control, &header, sizeof(header));
        memcpy(control + CMSG_LEN(0), &passed_fd, sizeof(int));
        message.msg_control = control;
        message.msg_controllen = sizeof(control);
    }
    auto_close int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    return fd >= 0 && sendmsg(fd, &message, MSG_NOSIGNAL) >= 0;
}

/* The name has the supervisor's process ID, because several units can share the directory. */
static void find_reload_socket(pid_t supervisor, char ret_path[LIMIT_PATH])
{
    const char *directories = getenv("RUNTIME_DIRECTORY");
    ret_path[0] = '\0';
    if (directories != NULL)
        (void)snprintf(ret_path, LIMIT_PATH, "%.*s/reload-%d.sock", (int)strcspn(directories, ":"),
                       directories, (int)supervisor);
}

/* ---- the sidecar ---- */

struct systemd systemd_from_environment(pid_t supervisor)
{
    struct systemd systemd = { .notify_socket = "" };
    const char *notify_socket = getenv("NOTIFY_SOCKET");
    if (notify_socket != NULL)
        (void)text_copy(systemd.notify_socket, sizeof(systemd.notify_socket), notify_socket);
    (void)unsetenv("NOTIFY_SOCKET");
    find_reload_socket(supervisor, systemd.reload_socket);
    return systemd;
}

void systemd_set_status(const struct systemd *systemd, const char *text)
{
    auto_text struct text message = text_newf(LIMIT_LOG_LINE, "STATUS=%s", text);
    text_make_printable(message.data); /* a second line would be another assignment */
    (void)send_datagram(systemd->notify_socket, &message, -1);
}

/* systemd closes the descriptor of a barrier once it has handled the messages before it. */
void systemd_set_last_status(const struct systemd *systemd, const char *text)
{
    auto_text struct text barrier = text_newf(LIMIT_NAME, "BARRIER=1");
    int ends[2];
    systemd_set_status(systemd, text);
    if (pipe2(ends, O_CLOEXEC) != 0)
        return;
    bool sent = send_datagram(systemd->notify_socket, &barrier, ends[1]);
    close(ends[1]);
    if (sent)
        (void)poll(&(struct pollfd){ .fd = ends[0] }, 1, BARRIER_MS);
    close(ends[0]);
}

void systemd_report_reload(const struct systemd *systemd, bool applied, const char *report)
{
    auto_text struct text message =
        text_newf(LIMIT_LOG_LINE, "%c%s", applied ? APPLIED : REFUSED, report);
    (void)send_datagram(systemd->reload_socket, &message, -1);
}

/* ---- the client ---- */

static enum err_code signal_and_wait(int fd, pid_t supervisor, int timeout_ms, struct text *report,
                                     struct err *err)
{
    char reply[LIMIT_LOG_LINE];
    if (kill(supervisor, SIGHUP) != 0)
        return err_errno(err, errno, "could not signal process %d", (int)supervisor);
    ssize_t len = poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, timeout_ms) == 1
                      ? recv(fd, reply, sizeof(reply), MSG_DONTWAIT)
                      : 0;
    if (len <= 0)
        return err_set(err, ERR_TIMEOUT,
                       "the sidecar has not confirmed the reload; read its log. One that has run "
                       "since before the upgrade to 1.3.0 reloads without a confirmation");
    text_add_bytes(report, reply + 1, (size_t)len - 1);
    return reply[0] == APPLIED ? ERR_OK : err_set(err, ERR_REFUSED, "the reload has failed");
}

enum err_code systemd_request_reload(pid_t supervisor, int timeout_ms, struct text *report,
                                     struct err *err)
{
    char path[LIMIT_PATH];
    struct sockaddr_un address;
    find_reload_socket(supervisor, path);
    socklen_t size = make_address(path, &address);
    if (size == 0)
        return err_set(err, ERR_SYSTEM,
                       "--reload is for a systemd unit with a RuntimeDirectory; run \"pgvigilctl "
                       "reload\", or send SIGHUP");
    auto_close int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    (void)unlink(path);
    if (fd < 0 || bind(fd, (const struct sockaddr *)&address, size) != 0)
        return err_errno(err, errno, "could not create %s", path);
    enum err_code code = signal_and_wait(fd, supervisor, timeout_ms, report, err);
    (void)unlink(path);
    return code;
}
