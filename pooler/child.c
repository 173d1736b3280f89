#include "pooler/child.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "pooler/files.h"

enum { EXIT_NOT_STARTED = 127 };

struct child {
    pid_t pid;
    int pid_fd;
    struct source *source;
    loop_fn *exited;
    void *arg;
};

static void on_exited(void *arg, int)
{
    struct child *child = arg;
    siginfo_t info;
    /* only reaps our own child */
    (void)waitid(P_PIDFD, (id_t)child->pid_fd, &info, WEXITED | WNOHANG);
    child->source = source_free(child->source);
    child->exited(child->arg);
}

static struct child *watch_process(struct loop *loop, pid_t pid, loop_fn *exited, void *arg)
{
    int pid_fd = pidfd_open(pid, 0);
    if (pid_fd < 0)
        return NULL;
    struct child *child = mem_struct(struct child);
    *child = (struct child){ .pid = pid, .pid_fd = pid_fd, .exited = exited, .arg = arg };
    child->source = loop_fd(loop, pid_fd, LOOP_READ, on_exited, child);
    return child;
}

static bool is_supervised(void)
{
    char path[LIMIT_NAME];
    auto_text struct text name = text_new(LIMIT_NAME);
    (void)snprintf(path, sizeof(path), "/proc/%d/comm", (int)getppid());
    return file_read(path, &name, NULL) == ERR_OK &&
           strcmp(text_str(&name), "pgvigil-guard\n") == 0;
}

/* Executes PgBouncer in the forked process. Unless pgvigil-guard supervises the agent, PgBouncer
 * dies with it, because no new agent would end a PAUSE (P2). */
[[noreturn]] static void exec_pgbouncer(const char *bin, const char *ini, bool supervised)
{
    struct rlimit files;
    if (!supervised)
        (void)prctl(PR_SET_PDEATHSIG, (unsigned long)SIGKILL);
    (void)setsid();
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    closefrom(STDERR_FILENO + 1);
    (void)execlp(bin, bin, ini, (char *)NULL);
    _exit(EXIT_NOT_STARTED);
}

enum err_code pooler_child_start(struct loop *loop, const struct pooler_config *config,
                                 loop_fn *exited, void *arg, struct child **ret_child,
                                 struct err *err)
{
    char ini[LIMIT_PATH];
    (void)snprintf(ini, sizeof(ini), "%s/" FILES_INI, config->run_dir);
    bool supervised = is_supervised();
    pid_t pid = fork();
    if (pid < 0)
        return err_errno(err, errno, "could not fork");
    if (pid == 0)
        exec_pgbouncer(config->bin, ini, supervised);
    struct child *child = watch_process(loop, pid, exited, arg);
    if (child == NULL) {
        enum err_code code = err_errno(err, errno, "pidfd_open");
        (void)kill(pid, SIGKILL);
        (void)waitpid(pid, NULL, 0);
        return code;
    }
    *ret_child = child;
    return ERR_OK;
}

struct child *pooler_child_adopt(struct loop *loop, const struct pooler_config *config,
                                 loop_fn *exited, void *arg)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    struct ucred peer;
    socklen_t len = sizeof(peer);
    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/.s.PGSQL.%d", config->run_dir,
                   config->clients.port);
    auto_close int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof(address)) != 0 ||
        getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || peer.uid != getuid())
        return NULL;
    return watch_process(loop, peer.pid, exited, arg);
}

struct child *pooler_child_free(struct child *child)
{
    if (child == NULL)
        return NULL;
    source_free(child->source);
    close(child->pid_fd);
    free(child);
    return NULL;
}

int pooler_child_pid(const struct child *child)
{
    return (int)child->pid;
}

void pooler_child_signal(const struct child *child, int signum)
{
    (void)pidfd_send_signal(child->pid_fd, signum, NULL, 0);
}
