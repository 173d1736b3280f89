#include "guard/supervise.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/limits.h"
#include "guard/os.h"
#include "guard/proc.h"
#include "guard/spawn.h"

enum {
    RESTARTS_PER_MINUTE = 10,
    RESTART_WINDOW_MS = 60000,
    RESTART_SLOW_MS = 5000,
    KILL_RETRY_MS = 100,
    EXIT_FAILED = 1,
};

struct supervisor {
    const struct supervise_options *options;
    char path[LIMIT_PATH];
    int signal_fd;
    int sidecar; /* pid, or 0 if it is not running */
    int exit_status;
    bool stopping;
    bool guards_signalled;                    /* the remaining children were sent SIGTERM */
    bool no_children;                         /* waitpid() reported ECHILD */
    struct mono started[RESTARTS_PER_MINUTE]; /* ring buffer of recent start times */
    unsigned starts;
    struct mono start_at; /* when to start the sidecar, or MONO_NEVER */
    struct mono kill_at;  /* during a stop, when to kill the remaining processes */
};

/* Resolves the program in PATH as execvp would, but only once, at startup. */
static bool supervise_find_program(struct supervisor *supervisor, const char *name)
{
    size_t size = sizeof(supervisor->path);
    if (strchr(name, '/') != NULL)
        return (size_t)snprintf(supervisor->path, size, "%s", name) < size;
    const char *at = getenv("PATH");
    while (at != NULL && *at != 0) {
        int len = (int)strcspn(at, ":");
        if ((size_t)snprintf(supervisor->path, size, "%.*s/%s", len, at, name) < size &&
            access(supervisor->path, X_OK) == 0)
            return true;
        at += len;
        at += *at == ':' ? 1 : 0;
    }
    return false;
}

static void supervise_start(struct supervisor *supervisor, struct mono now)
{
    char *argv[LIMIT_ARGV + 1];
    int count = 0;
    for (; count < LIMIT_ARGV && supervisor->options->argv[count] != NULL; count++)
        argv[count] = supervisor->options->argv[count];
    argv[count] = NULL;
    argv[0] = supervisor->path;
    const struct spawn spawn = { .argv = argv, .env = supervisor->options->env, .output = -1 };
    int exec_result_fd = -1;
    supervisor->started[supervisor->starts++ % RESTARTS_PER_MINUTE] = now;
    supervisor->start_at = MONO_NEVER;
    pid_t pid = spawn_start(&spawn, &exec_result_fd);
    if (pid < 0) {
        os_log("could not fork: %s; retrying in %d ms", strerror(errno), RESTART_SLOW_MS);
        supervisor->start_at = mono_add(now, RESTART_SLOW_MS);
        return;
    }
    /* The supervisor enforces no fencing deadline, so it may block until exec has finished. */
    struct pollfd ready = { .fd = exec_result_fd, .events = POLLIN };
    int why = 0;
    (void)poll(&ready, 1, -1);
    if (spawn_exec_result(exec_result_fd, &why) == SPAWN_FAILED)
        os_log("could not execute %s: %s; will retry", argv[0], strerror(why));
    close(exec_result_fd);
    supervisor->sidecar = (int)pid;
    supervisor->no_children = false;
}

/* Returns when to restart the sidecar: at once, so that the lease and PostgreSQL survive, or after
 * a delay if it has been started ten times within a minute. */
static struct mono supervise_next_start(const struct supervisor *supervisor, struct mono now)
{
    if (supervisor->starts < RESTARTS_PER_MINUTE)
        return now;
    struct mono tenth_last = supervisor->started[supervisor->starts % RESTARTS_PER_MINUTE];
    bool often = mono_diff(now, tenth_last) < RESTART_WINDOW_MS;
    return often ? mono_add(now, RESTART_SLOW_MS) : now;
}

static void supervise_stop(struct supervisor *supervisor, struct mono now)
{
    if (supervisor->stopping)
        return;
    supervisor->stopping = true;
    supervisor->start_at = MONO_NEVER;
    supervisor->kill_at = mono_add(now, supervisor->options->grace_ms);
}

static void supervise_sidecar_exited(struct supervisor *supervisor, int status, struct mono now)
{
    int pid = supervisor->sidecar;
    supervisor->sidecar = 0;
    supervisor->exit_status = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
    if (supervisor->stopping || (WIFEXITED(status) && WEXITSTATUS(status) == 0)) {
        os_log("sidecar process %d exited with status %d; shutting down", pid,
               supervisor->exit_status);
        supervise_stop(supervisor, now);
        return;
    }
    supervisor->start_at = supervise_next_start(supervisor, now);
    os_log("sidecar process %d exited with status %d; restarting in %lld ms", pid,
           supervisor->exit_status, (long long)mono_diff(supervisor->start_at, now));
}

static void supervise_reap(struct supervisor *supervisor, struct mono now)
{
    for (;;) {
        int status = 0;
        pid_t pid = waitpid(-1, &status, WNOHANG);
        if (pid < 0 && errno == ECHILD)
            supervisor->no_children = true;
        if (pid <= 0)
            return;
        if ((int)pid == supervisor->sidecar)
            supervise_sidecar_exited(supervisor, status, now);
    }
}

static void supervise_forward_signal(struct supervisor *supervisor, int signum, struct mono now)
{
    if (signum == SIGHUP) {
        if (supervisor->sidecar != 0)
            (void)kill(supervisor->sidecar, SIGHUP);
        return;
    }
    os_log("received signal %d; stopping the sidecar", signum);
    supervise_stop(supervisor, now);
    if (supervisor->sidecar != 0)
        (void)kill(supervisor->sidecar, SIGTERM);
}

static void supervise_handle_signals(struct supervisor *supervisor)
{
    struct signalfd_siginfo info;
    while (read(supervisor->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info))
        if (info.ssi_signo != SIGCHLD)
            supervise_forward_signal(supervisor, (int)info.ssi_signo, os_now());
}

/* Starts the sidecar or advances the stop, if due. Returns the next wake-up time. */
static struct mono supervise_run_timers(struct supervisor *supervisor, struct mono now)
{
    if (!mono_before(now, supervisor->start_at))
        supervise_start(supervisor, now);
    if (!supervisor->stopping)
        return supervisor->start_at;
    if (supervisor->sidecar == 0 && !supervisor->guards_signalled) {
        supervisor->guards_signalled = true;
        (void)proc_signal_children(SIGTERM);
    }
    if (mono_before(now, supervisor->kill_at))
        return supervisor->kill_at;
    if (proc_kill_descendants() > 0)
        os_log("shutdown grace period expired; killed the remaining processes");
    return mono_add(now, KILL_RETRY_MS);
}

static bool supervise_prepare(struct supervisor *supervisor)
{
    supervisor->signal_fd = os_signal_fd();
    return supervisor->signal_fd >= 0 && prctl(PR_SET_CHILD_SUBREAPER, 1UL) == 0;
}

int supervise_main(const struct supervise_options *options)
{
    struct supervisor supervisor = { .options = options, .kill_at = MONO_NEVER };
    if (!supervise_prepare(&supervisor)) {
        os_log("could not set up process supervision: %s; exiting", strerror(errno));
        return EXIT_FAILED;
    }
    if (!supervise_find_program(&supervisor, options->argv[0])) {
        os_log("could not find %s in PATH; exiting", options->argv[0]);
        return EXIT_FAILED;
    }
    supervisor.start_at = os_now();
    while (!supervisor.stopping || supervisor.sidecar != 0 || !supervisor.no_children) {
        struct mono now = os_now();
        struct mono next = supervise_run_timers(&supervisor, now);
        supervise_reap(&supervisor, now);
        if (supervisor.stopping && supervisor.no_children)
            break;
        next = mono_min(next, supervisor.start_at);
        struct pollfd wake = { .fd = supervisor.signal_fd, .events = POLLIN };
        int64_t wait = mono_diff(next, os_now());
        int timeout = mono_is_never(next) ? -1 : wait < 0 ? 0 : (int)(wait + 1);
        (void)poll(&wake, 1, timeout);
        supervise_handle_signals(&supervisor);
        supervise_reap(&supervisor, os_now());
    }
    os_log("all processes have exited; shutdown complete");
    return supervisor.exit_status;
}
