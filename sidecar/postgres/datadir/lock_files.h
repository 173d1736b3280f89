#pragma once
/* PostgreSQL's lock files: postmaster.pid, and one beside each Unix socket (thread pool only).
 * After a crash their PID can belong to an unrelated process, and then every start fails. A
 * socket's lock file is removed only if it names this PGDATA, or if a crash left it empty. */

#include "base/err.h"
#include "sidecar/postgres/datadir/paths.h"

/* Removes postmaster.pid and the lock file of the socket in it. No server may be running (G3). */
enum err_code lock_files_remove_stale(const struct pg_paths *paths, struct err *err);

/* Creates the directories of unix_socket_directories (NULL: unset), which can vanish in a reboot.
 * With `stale`, also removes their lock files: postmaster.pid names only the first, and is gone if
 * the data was replaced. The server reports whatever fails here. */
void lock_files_prepare_sockets(const struct pg_paths *paths, const char *directories,
                                const char *port, bool stale);
