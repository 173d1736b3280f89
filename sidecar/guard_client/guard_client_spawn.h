#pragma once
/* Starts a detached guard when no guard socket is configured, and kills the processes that a dead
 * guard left behind. These functions block, so once the event loop runs, call them from the thread
 * pool (loop_work). */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"

struct guard_spawn {
    const char *program; /* pgvigil-guard; all paths are absolute */
    const char *socket_path;
    const char *lock_path; /* lock file (G3); may be NULL with no_deadline */
    const char *lock_dir;  /* data directory to lock as well (G3); may be NULL */
    bool no_deadline;      /* for etcd */
};

/* Returns true if a guard listens on the socket, even one that is suspended by SIGSTOP. */
bool guard_is_listening(const char *socket_path);

/* Starts a detached guard: in its own session, not as the sidecar's child, and in its own cgroup if
 * possible. It logs to the sidecar's stderr. Returns once the guard listens. Does nothing if a
 * guard already listens on the socket, so that it and its child keep running (L5). Fails with
 * ERR_SYSTEM if the guard could not be executed, and with ERR_TIMEOUT if it is not listening after
 * 2 s. */
enum err_code guard_client_spawn(const struct guard_spawn *spawn, struct err *err);

/* If no guard listens on the socket, kills the processes that a dead guard left behind, waiting
 * until `give_up` at most, and only then starts a new guard. Called at startup and whenever the
 * guard has died. */
enum err_code guard_client_ensure_running(const struct guard_spawn *spawn, struct mono give_up,
                                          struct err *err);

/* Kills every process that has the lock file open, until the lock can be acquired. The guard and
 * all its descendants share the descriptor, so this proves that they are gone (G1). Returns
 * ERR_TIMEOUT at `give_up` if a holder remains, for example in uninterruptible sleep, on another
 * machine or in another PID namespace. The leader key must not be released in that case. */
enum err_code guard_client_kill_tree(const char *lock_path, struct mono give_up, struct err *err);

/* Tests whether the lock is free, without killing anything; this also works across PID namespaces.
 * Returns ERR_CONFLICT if it is held, and ERR_NOT_FOUND, which proves nothing, if the file does not
 * exist. */
enum err_code guard_client_check_lock_free(const char *lock_path, struct err *err);
