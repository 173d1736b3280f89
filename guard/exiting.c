#include "guard/exiting.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "guard/os.h"
#include "guard/proc.h"

enum {
    LIST_MAX = 1 << 15, /* about 4,000 children; with more, the guard waits until they are reaped */
    STAT_MAX = 512,
    STAT_FLAGS = 9, /* fields of /proc/<pid>/stat, see proc(5) */
    STAT_THREADS = 20,
    PF_EXITING = 0x4,
    EXITING_LEVELS = 10, /* a tenth of their weight, so they still end soon on a busy machine */
};

/* Reads the whole file as a string. Returns false if it cannot be read or does not fit. */
static bool read_file(const char *path, char *text, size_t size)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    size_t len = 0;
    ssize_t got = 1;
    while (len < size - 1 && (got = read(fd, text + len, size - 1 - len)) > 0)
        len += (size_t)got;
    close(fd);
    text[len] = 0;
    return got == 0;
}

static bool read_children(long pid, char *text, size_t size)
{
    char path[64];
    (void)snprintf(path, sizeof(path), "/proc/%ld/task/%ld/children", pid, pid);
    return read_file(path, text, size);
}

/* Returns a numeric field of /proc/<pid>/stat, or 0 if it is missing. The second field is the
 * command name in parentheses, which may contain any character. */
static unsigned long stat_field(const char *stat, int field)
{
    const char *at = strrchr(stat, ')');
    for (int passed = 2; at != NULL && passed < field; passed++)
        at = strchr(at + 1, ' ');
    return at != NULL ? strtoul(at, NULL, 10) : 0;
}

/* True if the process is exiting, has no thread besides the one that its flags describe, and has no
 * children. The children are read last, when the process can no longer fork. */
static bool exits_without_children(long pid)
{
    char path[64];
    char text[STAT_MAX];
    (void)snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
    if (!read_file(path, text, sizeof(text)) || (stat_field(text, STAT_FLAGS) & PF_EXITING) == 0 ||
        stat_field(text, STAT_THREADS) != 1)
        return false;
    return read_children(pid, text, sizeof(text)) && text[0] == 0;
}

bool all_descendants_are_exiting(void)
{
    char before[LIST_MAX];
    char after[LIST_MAX];
    if (!proc_in_own_pid_namespace() || !read_children(getpid(), before, sizeof(before)) ||
        before[0] == 0)
        return false;
    char *at = before;
    for (long pid = strtol(at, &at, 10); pid > 0; pid = strtol(at, &at, 10))
        if (!exits_without_children(pid))
            return false;
    /* Read our children again, to detect a process that was reparented to us during the check.
     * Nothing is reaped meanwhile, so the list can only grow. */
    return read_children(getpid(), after, sizeof(after)) && strcmp(before, after) == 0;
}

void deprioritize_exiting_children(void)
{
    char list[LIST_MAX];
    if (!read_children(getpid(), list, sizeof(list)))
        return;
    int lowered = os_child_nice() + EXITING_LEVELS;
    char *at = list;
    for (long pid = strtol(at, &at, 10); pid > 0; pid = strtol(at, &at, 10))
        if (getpriority(PRIO_PROCESS, (id_t)pid) < lowered)
            (void)setpriority(PRIO_PROCESS, (id_t)pid, lowered);
}
