#pragma once
/* A lock that serializes writers of the configuration files. A step that times out leaves its write
 * running in the thread pool. On a hung disk, its retries would fill the pool and finish in any
 * order when the disk returns, so an old configuration could replace a newer one. */
#include "base/err.h"
#include "sidecar/postgres/datadir/paths.h"

/* Call in the thread pool. Waits briefly for an earlier writer. Closing *ret_fd, which may be -1,
 * releases the lock. */
enum err_code write_lock_acquire(const struct pg_paths *paths, int *ret_fd, struct err *err);
