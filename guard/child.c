#include "guard/child.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "guard/exiting.h"
#include "guard/os.h"
#include "guard/proc.h"
#include "guard/spawn.h"

enum { SWEEP_FIRST_MS = 2, SWEEP_LAST_MS = 50, HOLDER_MAX = 100 };

void child_init(struct child *child)
{
    *child = (struct child){ .exec_result_fd = -1, .lock_fd = -1, .directory_fd = -1 };
}

/* Writes this guard's pid and host name (in a pod, the pod name) to the lock file, for
 * administrators. A failed write does not prevent the start. */
static void lock_write_holder(int fd)
{
    char host[HOLDER_MAX / 2] = "";
    char holder_text[HOLDER_MAX];
    (void)gethostname(host, sizeof(host) - 1);
    int len = snprintf(holder_text, sizeof(holder_text), "process %d of %s\n", (int)getpid(), host);
    if (ftruncate(fd, 0) != 0 || pwrite(fd, holder_text, (size_t)len, 0) != len)
        os_log("could not record the holder in the lock file: %s", strerror(errno));
}

/* Returns the pid and host name in the lock file, up to the first unprintable character. */
static const char *lock_read_holder(int fd, char holder_text[HOLDER_MAX])
{
    ssize_t got = pread(fd, holder_text, HOLDER_MAX - 1, 0);
    size_t len = 0;
    while (got > 0 && len < (size_t)got && holder_text[len] >= ' ' && holder_text[len] <= '~')
        len++;
    holder_text[len] = 0;
    return len > 0 ? holder_text : "holder unknown";
}

enum proto_code child_acquire_lock_file(struct child *child, const char *path, char *text,
                                        size_t size)
{
    if (child->lock_fd >= 0 || path == NULL)
        return PROTO_OK;
    /* Not O_CLOEXEC: the lock belongs to the open file, and the child shares it (G3). */
    int fd = open(path, O_RDWR | O_CREAT | O_NOCTTY, 0600); /* NOLINT(android-cloexec-open) */
    if (fd < 0) {
        (void)snprintf(text, size, "cannot open the lock file %s: %s", path, strerror(errno));
        return PROTO_SYSTEM;
    }
    struct stat opened;
    struct stat named;
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        int why = errno;
        bool held = why == EWOULDBLOCK;
        char holder[HOLDER_MAX];
        (void)snprintf(text, size, "%s %s (%s)%s",
                       held ? "another guard or its child holds" : "cannot lock", path,
                       held ? lock_read_holder(fd, holder) : strerror(why),
                       held ? "; only one guard may use this data directory" : "");
        close(fd);
        return held ? PROTO_REFUSED : PROTO_SYSTEM;
    }
    if (fstat(fd, &opened) != 0 || stat(path, &named) != 0 || opened.st_ino != named.st_ino ||
        opened.st_dev != named.st_dev) {
        (void)snprintf(text, size, "the lock file %s was replaced while it was locked", path);
        close(fd);
        return PROTO_REFUSED;
    }
    lock_write_holder(fd);
    child->lock_fd = fd;
    return PROTO_OK;
}

enum proto_code child_lock_directory(struct child *child, const char *path, char *text, size_t size)
{
    if (child->directory_fd >= 0 || path == NULL)
        return PROTO_OK;
    /* If the directory is missing or its file system lacks flock, only the lock file protects
     * it. */
    int fd = open(path, O_RDONLY | O_DIRECTORY); /* NOLINT(android-cloexec-open) */
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        (void)snprintf(text, size,
                       "another guard or its child holds the lock on %s; only one guard may use "
                       "this data directory",
                       path);
        close(fd);
        return PROTO_REFUSED;
    }
    child->directory_fd = fd;
    return PROTO_OK;
}

enum proto_code child_start(struct child *child, const struct child_program *program, int log_fd,
                            char *text, size_t size)
{
    const struct spawn spawn = { .argv = program->argv,
                                 .env = program->env,
                                 .cwd = program->cwd,
                                 .output = log_fd,
                                 .die_with_parent = true,
                                 .own_session = true };
    pid_t pid = spawn_start(&spawn, &child->exec_result_fd);
    if (pid < 0) {
        (void)snprintf(text, size, "cannot fork: %s", strerror(errno));
        return PROTO_SYSTEM;
    }
    child->pid = (int)pid;
    child->state = PROTO_CHILD_RUNNING;
    child->children++;
    child->killed_by_deadline = false;
    return PROTO_OK;
}

static void schedule_sweep(struct child *child, struct mono now)
{
    child->sweep_at = mono_add(now, child->sweep_wait_ms);
    child->sweep_wait_ms += 1 + child->sweep_wait_ms / 8;
    if (child->sweep_wait_ms > SWEEP_LAST_MS)
        child->sweep_wait_ms = SWEEP_LAST_MS;
}

void child_set_halted(struct child *child, bool halted, struct mono now)
{
    bool running = child->state == PROTO_CHILD_RUNNING, was_halted = child->halted;
    child->halted = halted && running;
    /* All of the guard's descendants, because one that exits meanwhile leaves it its children. */
    if (running && was_halted && !halted)
        (void)proc_signal_descendants((int)getpid(), SIGCONT);
    if (!child->halted || (was_halted && mono_before(now, child->sweep_at)))
        return;
    if (!was_halted)
        child->sweep_wait_ms = SWEEP_FIRST_MS;
    (void)kill(child->pid, SIGSTOP);
    proc_signal_children_fast(child->pid, SIGSTOP);
    (void)proc_signal_descendants(child->pid, SIGSTOP);
    schedule_sweep(child, os_now());
}

static void child_send_sigkills(struct child *child, struct mono now)
{
    /* Kill the child first, so that the postmaster starts no more backends. */
    if (child->pid > 0) {
        (void)kill(child->pid, SIGKILL);
        proc_signal_children_fast(child->pid, SIGKILL);
    }
    (void)proc_kill_descendants();
    schedule_sweep(child, now);
}

void child_kill(struct child *child, struct mono now)
{
    if (child->state != PROTO_CHILD_RUNNING)
        return;
    child->state = PROTO_CHILD_DYING;
    child->sweep_wait_ms = SWEEP_FIRST_MS;
    child_send_sigkills(child, now);
}

void child_continue_killing(struct child *child, struct mono now)
{
    if (child->state != PROTO_CHILD_DYING)
        return;
    if (!mono_before(now, child->sweep_at))
        child_send_sigkills(child, now);
    if (!child->exiting && all_descendants_are_exiting()) {
        child->exiting = true;
        deprioritize_exiting_children();
        os_log("all remaining child processes are exiting");
    }
}

bool child_on_reaped(struct child *child, int pid, int status, struct mono now)
{
    if (child->pid == 0 || pid != child->pid)
        return false;
    child->pid = 0;
    child->exit_status = status;
    if (child->state == PROTO_CHILD_RUNNING) {
        child->state = PROTO_CHILD_DYING;
        child->sweep_wait_ms = SWEEP_FIRST_MS;
        /* The caller keeps reaping. Usually no descendant remains, and none has to be killed. */
        child->sweep_at = now;
    }
    return true;
}

bool child_on_all_reaped(struct child *child)
{
    if (child->state != PROTO_CHILD_DYING)
        return false;
    child->state = PROTO_CHILD_NONE;
    child->pid = 0;
    child->exiting = false;
    return true;
}
