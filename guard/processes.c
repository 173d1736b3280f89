#include "guard/processes.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "guard/commands.h"
#include "guard/os.h"
#include "guard/proc.h"

enum { TEXT_MAX = 4096, SAMPLES = 10, SAMPLE_MS = 30, FAST_STOP_MS = 20000, STOP_POLL_MS = 50 };

struct data_dir {
    const char *path;
    struct stat identity;
    const char *spared; /* " 12 34 " */
};

/* Returns the beginning of the file, or "". */
static const char *read_text(const char *path, char text[TEXT_MAX])
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t got = fd >= 0 ? read(fd, text, TEXT_MAX - 1) : 0;
    if (fd >= 0)
        close(fd);
    text[got > 0 ? got : 0] = '\0';
    return text;
}

static const char *process_path(int pid, const char *name, char path[TEXT_MAX])
{
    (void)snprintf(path, TEXT_MAX, "/proc/%d/%s", pid, name);
    return path;
}

static const char *process_text(int pid, const char *name, char text[TEXT_MAX])
{
    return read_text(process_path(pid, name, text), text);
}

static const char *data_path(const struct data_dir *data, const char *name, char path[TEXT_MAX])
{
    (void)snprintf(path, TEXT_MAX, "%s/%s", data->path, name);
    return path;
}

static int fail(const char *what)
{
    printf("%s: %s\n", what, strerror(errno));
    return EXIT_FAILURE;
}

/* ---- which processes belong to the server ---- */

static bool works_in(int pid, const struct data_dir *data)
{
    char path[TEXT_MAX];
    struct stat cwd;
    return stat(process_path(pid, "cwd", path), &cwd) == 0 && cwd.st_dev == data->identity.st_dev &&
           cwd.st_ino == data->identity.st_ino;
}

static bool is_server(int pid, const void *data)
{
    char name[TEXT_MAX];
    process_text(pid, "comm", name);
    return (strstr(name, "postgres\n") != NULL || strcmp(name, "postmaster\n") == 0) &&
           works_in(pid, data);
}

/* A title is "postgres: [cluster_name: ]kind ...". */
static bool is_kind(int pid, const struct data_dir *data, const char *kind)
{
    static const char prefix[] = "postgres: ";
    char title[TEXT_MAX];
    if (!works_in(pid, data) ||
        strncmp(process_text(pid, "cmdline", title), prefix, strlen(prefix)) != 0)
        return false;
    size_t len = strlen(kind);
    for (const char *at = title; (at = strstr(at, ": ")) != NULL; at += 2)
        if (strncmp(at + 2, kind, len) == 0 && (at[2 + len] == ' ' || at[2 + len] == '\0'))
            return true;
    return false;
}

/* Negative in single-user mode; 0: none. */
static int postmaster_pid(const struct data_dir *data)
{
    char text[TEXT_MAX];
    long pid = strtol(read_text(data_path(data, "postmaster.pid", text), text), NULL, 10);
    return pid > INT_MIN && pid <= INT_MAX ? (int)pid : 0;
}

static char process_state(int pid)
{
    char text[TEXT_MAX];
    const char *name_end = strrchr(process_text(pid, "stat", text), ')');
    if (name_end == NULL || strlen(name_end) < 3)
        return 'X';
    return name_end[2];
}

/* ---- what is done with each ---- */

static bool print_server(int pid, const void *data)
{
    return is_server(pid, data) && printf("%d\n", pid) > 0;
}

static bool quit_server(int pid, const void *data)
{
    return is_server(pid, data) && kill(pid, SIGQUIT) == 0;
}

static bool stop_walsender(int pid, const void *arg)
{
    const struct data_dir *data = arg;
    char word[16];
    if (!is_kind(pid, data, "walsender"))
        return false;
    (void)snprintf(word, sizeof(word), " %d ", pid);
    return strstr(data->spared, word) != NULL ? printf("%d\n", pid) > 0 : kill(pid, SIGTERM) == 0;
}

static bool print_restore_command(int pid, const void *data)
{
    return is_kind(proc_parent(pid), data, "startup") && printf("%d\n", pid) > 0;
}

static bool print_recovery_state(int pid, const void *data)
{
    char title[TEXT_MAX];
    if (is_kind(pid, data, "walreceiver"))
        puts(strstr(process_text(pid, "cmdline", title), " streaming ") != NULL
                 ? "receiver\nstreaming"
                 : "receiver");
    if (!is_kind(pid, data, "startup"))
        return false;
    for (int i = 0; i < SAMPLES; i++) {
        printf("%c\n", process_state(pid));
        (void)poll(NULL, 0, SAMPLE_MS);
    }
    return true;
}

/* FNV-1a of the line. Accepts NULL. */
static void add_line(uint32_t *checksum, const char *line)
{
    for (; line != NULL && *line != '\0' && *line != '\n'; line++)
        *checksum = (*checksum ^ (unsigned char)*line) * 16777619U;
}

static void add_open_file(int directory, const char *name, void *checksum)
{
    char target[TEXT_MAX];
    ssize_t len = readlinkat(directory, name, target, sizeof(target) - 1);
    target[len > 0 ? len : 0] = '\0';
    add_line(checksum, target);
}

/* A series of fsync calls shows only in the open files, and a series of unlink calls only in new
 * waits for the disk. Bytes that are written to a pipe are left out, because a process that waits
 * may log that. */
static bool print_io_checksum(int pid, const void *data)
{
    char text[TEXT_MAX];
    uint32_t checksum = 2166136261U;
    if (!is_kind(pid, data, "startup"))
        return false;
    process_text(pid, "io", text);
    add_line(&checksum, strstr(text, "rchar"));
    add_line(&checksum, strstr(text, "read_bytes"));
    add_line(&checksum, strstr(text, "write_bytes"));
    (void)os_list_directory(process_path(pid, "fd", text), add_open_file, &checksum);
    if (process_state(pid) == 'D')
        add_line(&checksum, strstr(process_text(pid, "status", text), "voluntary"));
    return printf("%u\n", checksum) > 0;
}

/* ---- the subcommands ---- */

static int visit_all(proc_visit_fn *visit, const struct data_dir *data)
{
    return proc_for_each(visit, data) < 0 ? fail("/proc") : EXIT_SUCCESS;
}

static int stop_server(const struct data_dir *data)
{
    int postmaster = postmaster_pid(data), left;
    if (postmaster < 0 && is_server(-postmaster, data)) {
        printf("process %d is a single-user session; exit it first\n", -postmaster);
        return EXIT_FAILURE;
    }
    (void)proc_for_each(print_server, data);
    bool told = postmaster > 0 && is_server(postmaster, data) && kill(postmaster, SIGINT) == 0;
    struct mono quit_at = mono_add(os_now(), told ? FAST_STOP_MS : 0);
    while ((left = proc_for_each(is_server, data)) > 0) { /* until the tool's deadline */
        if (!mono_before(os_now(), quit_at))
            (void)proc_for_each(quit_server, data);
        (void)poll(NULL, 0, STOP_POLL_MS);
    }
    return left < 0 ? fail("/proc") : EXIT_SUCCESS;
}

static bool is_promoted(const struct data_dir *data)
{
    char path[TEXT_MAX];
    return access(data_path(data, "standby.signal", path), F_OK) != 0 && errno == ENOENT;
}

static int signal_promotion(const struct data_dir *data)
{
    char path[TEXT_MAX];
    int postmaster = postmaster_pid(data);
    if (postmaster <= 0 || !works_in(postmaster, data)) {
        printf("no postmaster is running on %s\n", data->path);
        return EXIT_FAILURE;
    }
    if (is_promoted(data))
        return EXIT_SUCCESS;
    int fd = open(data_path(data, "promote", path), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail(path);
    close(fd);
    return kill(postmaster, SIGUSR1) == 0 ? EXIT_SUCCESS : fail("could not signal the postmaster");
}

static int sample_recovery(const struct data_dir *data)
{
    if (is_promoted(data))
        puts("promoted");
    return visit_all(print_recovery_state, data);
}

int processes_main(char **args)
{
    static const struct {
        const char *name;
        proc_visit_fn *visit;
        int (*run)(const struct data_dir *data);
    } commands[] = {
        { GUARD_FIND_SERVER, .visit = print_server },
        { GUARD_STOP_SERVER, .run = stop_server },
        { GUARD_STOP_WALSENDERS, .visit = stop_walsender },
        { GUARD_PROMOTE, .run = signal_promotion },
        { GUARD_FIND_RESTORE_COMMAND, .visit = print_restore_command },
        { GUARD_SAMPLE_RECOVERY, .run = sample_recovery },
        { GUARD_SAMPLE_IO, .visit = print_io_checksum },
    };
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (strcmp(args[0], commands[i].name) != 0 || args[1] == NULL ||
            strlen(args[1]) > TEXT_MAX / 2)
            continue;
        struct data_dir data = { .path = args[1], .spared = args[2] != NULL ? args[2] : "" };
        if (!proc_in_own_pid_namespace()) {
            puts("/proc does not belong to this PID namespace");
            return EXIT_FAILURE;
        }
        if (stat(data.path, &data.identity) != 0 && errno != ENOENT) /* else no process matches */
            return fail(data.path);
        return commands[i].run != NULL ? commands[i].run(&data)
                                       : visit_all(commands[i].visit, &data);
    }
    return -1;
}
