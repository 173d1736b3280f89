#pragma once
/* The sidecar's client for the guard: its last reported status, and requests to it.
 *
 * The guard owns the postmaster (or etcd) and kills it at the fencing deadline independently of the
 * sidecar. This module connects to the guard's socket, retrying as needed, caches the last status,
 * and calls `changed` after every update. It makes no decisions. All callbacks run from the event
 * loop, and each except `output` may free the client. */
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/halt.h"
#include "base/instant.h"
#include "base/limits.h"
#include "guard/commands.h"
#include "guard/cookie.h"
#include "loop/loop.h"

struct guard_client;

enum { GUARD_FAILURE_MAX = 384 };

enum guard_child {
    GUARD_CHILD_NONE,    /* the child and all its descendants have been reaped (G1) */
    GUARD_CHILD_RUNNING, /* the child itself is alive */
    /* The child has exited or is being killed, but descendants may still run. Also assumed until
     * the guard's first status arrives (G1). */
    GUARD_CHILD_DYING,
};

struct guard_status {
    bool connected; /* the handshake is complete; if false, the fields keep their last values */
    enum guard_child child;
    bool exiting;      /* the remaining processes are exiting and cannot run code (G1) */
    int pid;           /* the child's pid in the guard's PID namespace, while RUNNING */
    int exit_status;   /* wait status of the last child that exited; 0 if none has */
    uint64_t children; /* number of children that this guard has started; reveals restarts */
    bool has_deadline;
    struct mono deadline;    /* CLOCK_BOOTTIME; meaningful with has_deadline */
    bool killed_by_deadline; /* the last child was killed at the fencing deadline */
    struct guard_cookie cookie;
    bool stop_requested;    /* the guard has been told to stop (G2) */
    struct mono stop_by;    /* when the guard stops the child by itself */
    bool lock_held;         /* the guard holds the lock file beside PGDATA (G3) */
    bool fencing_suspended; /* the child runs without a deadline until a new one is set (L8) */
    bool watchdog_armed;    /* the watchdog device is armed (G4) */
    bool can_halt, halted;  /* see guard_deadline */
    int64_t halt_revision;
    bool log_blocked;           /* the guard's stderr accepts nothing */
    uint64_t log_lines_dropped; /* by this guard */
    struct mono guard_since;    /* the guard's start time; a new value means a new guard */
    int guard_pid;              /* 0 if the guard is in another PID namespace (another container) */
    unsigned disconnect_count;  /* number of times that the connection was lost */
    bool gone; /* disconnected, and a free lock proved that all its processes exited */
    /* Disconnected, and the guard has exited, so the sidecar must kill its descendants
     * (guard_client_spawn.h). Never set if guard_pid is 0. */
    bool dead;
    /* Another sidecar has taken over the guard (L7), or the guard serves another instance. The
     * client does not reconnect, and this process must exit. */
    bool fenced;
    /* The FATAL or PANIC message of the last child, or "". May follow GUARD_CHILD_NONE by a moment;
     * cleared by the next start. */
    char failure[GUARD_FAILURE_MAX];
};

typedef void guard_changed_fn(void *arg);
typedef void guard_done_fn(void *arg, enum err_code code, const struct err *err);
typedef void guard_output_fn(void *arg, const char *bytes, size_t len);
typedef void guard_run_done_fn(void *arg, enum err_code code, int wait_status);

struct guard_client *guard_client_new(struct loop *loop, const char *socket_path,
                                      guard_changed_fn *changed, void *arg);
struct guard_client *guard_client_free(struct guard_client *client);
const struct guard_status *guard_client_status(const struct guard_client *client);
/* Why the last postmaster exited, for alarms: the captured FATAL or PANIC message, else the exit
 * status or signal. "" while a postmaster runs and after a clean exit. Returns `ret_text`. */
const char *guard_failure_text(const struct guard_status *status, char ret_text[GUARD_FAILURE_MAX]);
/* Marks the guard and all its processes as exited, until a guard connects again. Call it once
 * guard_client_check_lock_free has proven that. `losses` is disconnect_count from before the proof;
 * the call is ignored if a guard has connected since. */
void guard_client_set_all_exited(struct guard_client *client, unsigned losses);

/* Each request times out after 2 s unless stated otherwise. `done` then receives ERR_TIMEOUT, as it
 * does if the connection is lost before the reply. `done` may be NULL; it runs exactly once from
 * the event loop, after the status reflects the request. Requests fail with ERR_UNREACHABLE while
 * disconnected, and with ERR_LIMIT if too many are pending or the arguments do not fit into a
 * frame. */

/* Sets the instant at which the guard kills its child, and ends a suspension. The caller has
 * subtracted the safety margin from the end of the lease (L3). An earlier deadline than the current
 * one is accepted but ignored. The deadline applies to the current child, or to the next one that
 * is started with `cookie`, which names the lease and the leader key.
 *
 * Fails with ERR_REFUSED if the deadline has passed, or if the child runs under another cookie that
 * this connection has not presented. A new sidecar must first present the cookie from the status,
 * and may then switch to that of a reacquired leader key (L7).
 *
 * A guard that `can_halt` also replaces its short deadline with `halt` (N2). */
void guard_deadline(struct guard_client *client, struct mono deadline, struct guard_cookie cookie,
                    struct guard_halt halt, guard_done_fn *done, void *arg);
/* Suspends the fencing deadline until a new one is set. Only for a paused cluster (L8). */
void guard_suspend_deadline(struct guard_client *client, struct guard_cookie cookie,
                            guard_done_fn *done, void *arg);

struct guard_start {
    const char *const *argv; /* NULL-terminated, argv[0] an absolute path */
    const char *const *env;  /* NULL-terminated */
    const char *cwd;
    bool primary; /* a primary is refused unless `cookie` has an unexpired deadline */
    /* All zero for a standby. Any earlier deadline is then dropped, and the guard must acknowledge
     * a new one before a promotion (L4). */
    struct guard_cookie cookie;
};
/* Starts the child. Fails with ERR_REFUSED if a child or tool is running, the lock is unavailable
 * (G3), the cookie has no unexpired deadline, a required watchdog cannot be armed or a stop was
 * requested. Fails with ERR_SYSTEM if the program could not be executed. */
void guard_start(struct guard_client *client, const struct guard_start *start, guard_done_fn *done,
                 void *arg);
/* Makes the guard acquire the lock beside PGDATA and hold it until it exits, as guard_start and
 * guard_run also do (G3). Call before changing anything in PGDATA; the status then shows
 * `lock_held`. ERR_REFUSED means that the lock is held elsewhere, and the message names the holder.
 */
void guard_acquire_lock(struct guard_client *client, guard_done_fn *done, void *arg);
/* Signals only the child, not its descendants. */
void guard_signal(struct guard_client *client, int signum, guard_done_fn *done, void *arg);
/* Kills the child and all its descendants. The status reports when they are gone (G1). */
void guard_kill(struct guard_client *client, guard_done_fn *done, void *arg);
/* Tells the guard that the handover is complete, so that a requested stop may proceed. */
void guard_report_handover(struct guard_client *client, guard_done_fn *done, void *arg);
/* Asks the guard to shut down, as a stop signal does (G2). For a guard that we started. */
void guard_stop(struct guard_client *client, guard_done_fn *done, void *arg);

/* Runs a one-shot tool in PostgreSQL's image and streams its output back. The tool is killed at its
 * deadline (ERR_TIMEOUT). It is also killed by guard_run_cancel, when the client is freed or
 * disconnected, and together with the child (all ERR_CANCELLED). Only one tool runs at a time; a
 * second gets ERR_REFUSED. `done` is called when all processes of the tool have exited, or from
 * guard_client_free. If the guard refuses the tool or cannot execute it (ERR_SYSTEM), `output`
 * receives the reason. */
struct guard_run {
    const char *const *argv;
    const char *const *env;
    const char *cwd;
    struct mono deadline;
    guard_output_fn *output; /* may be NULL */
    guard_run_done_fn *done;
    void *arg;
};
void guard_run(struct guard_client *client, const struct guard_run *run);
void guard_run_cancel(struct guard_client *client);
