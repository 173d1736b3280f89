#pragma once
/* Operating system services for the guard itself: the clock, logging, and protection from CPU
 * starvation, paging and the OOM killer. */
#include <stdint.h>

#include "base/instant.h"

/* SIGRTMIN+3 as Docker, systemd and glibc number it. Hard-coded because musl's SIGRTMIN is 35. */
enum { GUARD_SIGRTMIN_3 = 37 };

/* Reads CLOCK_BOOTTIME. Never cached, because the guard checks it before every message (L3). */
struct mono os_now(void);

/* Tries to obtain real-time priority, locked memory and exemption from the OOM killer. Failures are
 * ignored. Call before starting the first child. */
void os_protect_from_starvation(bool runs_etcd);
/* Call in a forked child, to give it the guard's original oom_score_adj, and os_child_nice(). */
void os_unprotect_child(void);
/* The guard's original nice value for etcd, and otherwise that of base/priority.h. */
int os_child_nice(void);

/* Blocks SIGCHLD, SIGHUP and all stop signals, and returns a signalfd for them, or -1 with errno
 * set. PID 1 receives only the signals that it handles (G2). */
int os_signal_fd(void);

/* Logs lines to standard error, prefixed with `program`. Never blocks: a line that does not fit is
 * dropped, because a full pipe must not delay fencing. */
void os_log_open(const char *program);
void os_log(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Calls `visit` for each entry, without allocating memory. Returns false after an error. */
typedef void os_entry_fn(int directory, const char *name, void *arg);
bool os_list_directory(const char *path, os_entry_fn *visit, void *arg);
