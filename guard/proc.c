#include "guard/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "guard/os.h"

enum { PROC_DEPTH_MAX = 64, PROC_BATCH = 4096, PROC_STAT_MAX = 512 };

int proc_parent(int pid)
{
    char text[PROC_STAT_MAX];
    (void)snprintf(text, sizeof(text), "/proc/%d/stat", pid);
    int fd = open(text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    ssize_t got = read(fd, text, sizeof(text) - 1);
    close(fd);
    if (got <= 0)
        return -1;
    text[got] = 0;
    /* The format is "pid (name) state ppid …", and the name may itself contain ") ". */
    const char *after = strrchr(text, ')');
    if (after == NULL || strlen(after) < 5)
        return -1;
    return (int)strtol(after + 4, NULL, 10);
}

static bool proc_is_descendant(int pid, int root)
{
    for (int depth = 0; depth < PROC_DEPTH_MAX; depth++) {
        pid = proc_parent(pid);
        if (pid == root)
            return true;
        if (pid <= 1)
            return false;
    }
    return true;
}

struct proc_pass {
    proc_visit_fn *visit;
    const void *arg;
    int seen, count;
};

static void proc_visit_entry(int, const char *name, void *arg)
{
    struct proc_pass *pass = arg;
    int pid = (int)strtol(name, NULL, 10);
    if (pid <= 0)
        return;
    pass->seen++;
    pass->count += pass->visit(pid, pass->arg);
}

int proc_for_each(proc_visit_fn *visit, const void *arg)
{
    struct proc_pass pass = { visit, arg };
    return os_list_directory("/proc", proc_visit_entry, &pass) && pass.seen > 0 ? pass.count : -1;
}

struct proc_signal {
    int parent;
    int signum;
};

static bool proc_signal_descendant(int pid, const void *arg)
{
    const struct proc_signal *request = arg;
    return pid != request->parent && proc_is_descendant(pid, request->parent) &&
           kill(pid, request->signum) == 0;
}

/* Signals the children that the kernel lists for `parent`. The list can be incomplete while processes
 * exit, so a full scan of /proc must follow. */
static void proc_signal_listed_children(int parent, int signum)
{
    char text[PROC_BATCH];
    (void)snprintf(text, sizeof(text), "/proc/%d/task/%d/children", parent, parent);
    int fd = open(text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    long pid = 0;
    ssize_t got = 0;
    while ((got = read(fd, text, sizeof(text))) > 0)
        for (ssize_t at = 0; at < got; at++) {
            if (text[at] >= '0' && text[at] <= '9') {
                pid = pid * 10 + (text[at] - '0');
                continue;
            }
            if (pid > 1)
                (void)kill((pid_t)pid, signum);
            pid = 0;
        }
    close(fd);
}

bool proc_in_own_pid_namespace(void)
{
    char link[32];
    ssize_t len = readlink("/proc/self", link, sizeof(link) - 1);
    if (len <= 0)
        return false;
    link[len] = 0;
    return (int)strtol(link, NULL, 10) == (int)getpid();
}

void proc_signal_children_fast(int child, int signum)
{
    if (proc_in_own_pid_namespace())
        proc_signal_listed_children(child, signum);
}

int proc_signal_descendants(int root, int signum)
{
    const struct proc_signal request = { .parent = root, .signum = signum };
    return proc_in_own_pid_namespace() ? proc_for_each(proc_signal_descendant, &request) : -1;
}

int proc_kill_descendants(void)
{
    int self = (int)getpid();
    /* Orphans first: one that forks and exits repeatedly can outrun the scan of /proc. */
    proc_signal_children_fast(self, SIGKILL);
    int killed = proc_signal_descendants(self, SIGKILL);
    if (killed < 0 && self == 1)
        (void)kill(-1, SIGKILL);
    return killed;
}

void proc_kill_tree(int root)
{
    (void)proc_signal_descendants(root, SIGKILL);
    (void)kill(-root, SIGKILL);
    (void)kill(root, SIGKILL);
}

static bool proc_signal_child(int pid, const void *arg)
{
    const struct proc_signal *request = arg;
    return proc_parent(pid) == request->parent && kill(pid, request->signum) == 0;
}

int proc_signal_children(int signum)
{
    struct proc_signal request = { .parent = (int)getpid(), .signum = signum };
    return proc_in_own_pid_namespace() ? proc_for_each(proc_signal_child, &request) : -1;
}
