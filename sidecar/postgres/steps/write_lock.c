#include "sidecar/postgres/steps/write_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/file.h"

enum { TRIES = 200, PAUSE_MS = 5 };

/* Locks "global", because the guard may lock the data directory itself (G3). On a file system
 * without flock, writers are not serialized. */
enum err_code write_lock_acquire(const struct pg_paths *paths, int *ret_fd, struct err *err)
{
    char path[LIMIT_PATH];
    int fd = open(path_join(path, paths->data, "global"), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    for (int i = 0; fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK; i++) {
        if (i == TRIES) {
            close(fd);
            return err_set(
                err, ERR_TIMEOUT,
                "an earlier write of the configuration has not finished; check the disk");
        }
        (void)poll(NULL, 0, PAUSE_MS);
    }
    *ret_fd = fd;
    return ERR_OK;
}
