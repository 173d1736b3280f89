#pragma once
/* The guard owns one child and all its descendants, and kills them at the fencing deadline without
 * depending on any other process (L3). It runs one poll loop, checks the clock before it reads any
 * message, and allocates no memory. It also reports when all processes are gone (G1), handles stop
 * signals (G2), locks the data directory (G3) and drives the watchdog (G4). */
#include <stdint.h>

#include "guard/child.h"
#include "guard/deadline.h"
#include "guard/log_relay.h"
#include "guard/server.h"
#include "guard/stop.h"
#include "guard/tool.h"
#include "guard/watchdog.h"

struct guard_options {
    const char *socket_path;
    const char *lock_path; /* lock file (G3); may be NULL only with no_deadline */
    const char *lock_dir;  /* data directory to lock as well (G3); may be NULL */
    bool has_commands;     /* it can run its own program; false without a usable /proc */
    bool no_deadline;      /* the child is etcd */
    int64_t grace_ms;      /* time from the stop signal until the guard is killed (G2) */
};

struct guard {
    const struct guard_options *options;
    struct deadline deadline;
    struct stop stop;
    struct child child;
    struct tool tool;
    struct server server;
    struct log_relay relay;
    struct watchdog watchdog;
    int signal_fd;
    int timer_fd;
    bool fast_stop_sent;      /* the current child was sent SIGINT (G2) */
    struct mono etcd_kill_at; /* when to kill an etcd that was told to stop, or MONO_NEVER */
    bool can_halt;            /* /proc is usable, so it finds every descendant (N2) */
    bool done;
};

/* Runs until a requested stop is complete. Returns the exit status, and logs the reason if it is
 * not 0. */
int guard_main(struct guard *guard, const struct guard_options *options);

/* Executes one request from the sidecar and queues the reply. */
void guard_handle_request(struct guard *guard, struct frame *request);

enum { ETCD_STOP_TIMEOUT_MS = 5000 };

/* Signals the running child; returns false and sets errno on failure. An etcd that is cut off from
 * its peers can take a minute to exit, so it is killed 5 s after any SIGTERM or SIGINT. That loses
 * no data. */
bool guard_signal_child(struct guard *guard, int signum);

/* Begins a stop, after a stop signal or a PROTO_STOP request. */
void guard_begin_stop(struct guard *guard, const char *why);
