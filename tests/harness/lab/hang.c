/* Preloaded into a node's programs, this makes its disk hang or be slow while /tmp/hang exists.
 * That file holds "PROGRAM CALLS MILLISECONDS DIRECTORY": "postgres" or "all"; "sync", or "write" for writes as
 * well; the delay of each call, or 0 for as long as the file exists; and the directory that is affected. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

static const char control[] = "/tmp/hang";
static bool is_postgres;

/* PostgreSQL overwrites its name later. */
__attribute__((constructor)) static void find_program(void)
{
    is_postgres = strcmp(program_invocation_short_name, "postgres") == 0;
}

/* -1: this call is not affected. */
static long delay_ms(int fd, bool writes)
{
    char text[256] = "", link[32], path[256] = "", program[16], calls[16], ms[16], directory[128];
    int file = open(control, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return -1;
    ssize_t got = read(file, text, sizeof(text) - 1);
    close(file);
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (got <= 0 || readlink(link, path, sizeof(path) - 1) < 0 ||
        sscanf(text, "%15s %15s %15s %127s", program, calls, ms, directory) != 4)
        return -1;
    bool affected = (is_postgres || strcmp(program, "all") == 0) &&
                    (!writes || strcmp(calls, "write") == 0) &&
                    strncmp(path, directory, strlen(directory)) == 0;
    return affected ? strtol(ms, NULL, 10) : -1;
}

static void wait_for_disk(int fd, bool writes)
{
    enum { STEP_MS = 50 };
    int saved = errno;
    long ms = delay_ms(fd, writes);
    for (long waited = 0; (ms == 0 || waited < ms) && access(control, F_OK) == 0; waited += STEP_MS)
        nanosleep(&(struct timespec){ .tv_nsec = STEP_MS * 1000000L }, NULL);
    errno = saved;
}

int fsync(int fd)
{
    wait_for_disk(fd, false);
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fildes)
{
    wait_for_disk(fildes, false);
    return (int)syscall(SYS_fdatasync, fildes);
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    wait_for_disk(fd, true);
    return syscall(SYS_pwrite64, fd, buf, n, offset);
}

ssize_t pwritev(int fd, const struct iovec *iovec, int count, off_t offset)
{
    wait_for_disk(fd, true);
    return syscall(SYS_pwritev, fd, iovec, count, offset, 0);
}
