#pragma once
/* The guard: owns one child and everything that it forks, and kills it at the deadline with no help
 * from anyone (L3). One poll loop; on every wake-up the clock is compared before any message
 * is read. No policy but G1 to G4. Allocates nothing. */
#include <stdbool.h>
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
    const char *lock_path; /* G3; NULL only with no_deadline */
    const char *lock_dir;  /* G3; may be NULL */
    bool no_deadline;      /* the child is etcd */
    int64_t grace_ms;      /* G2: from the stop signal until somebody kills us */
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
    bool fast_stop_sent; /* G2, to the child of now */
    struct mono end_by;  /* an etcd that was told to end is killed then; MONO_NEVER: it was not */
    bool done;
};

/* Runs until a stop has been carried out. Returns the exit status; says why when it is not 0. */
int guard_main(struct guard *guard, const struct guard_options *options);

/* Compares the clock and does what is due: L3, G1, G2. Before each message. */
void guard_enforce(struct guard *guard);

/* Acts on one request of the sidecar and puts the reply. */
void guard_request(struct guard *guard, struct frame *request);

struct proto_status guard_status_now(const struct guard *guard);

enum { ETCD_END_MS = 5000 };

/* To the running child; false: errno says why not. An etcd that is cut off from its peers may take a
 * minute to end: whoever tells it to, it is killed after 5 s, which costs no data. */
bool guard_signal_child(struct guard *guard, int signum);

/* A stop signal, or the sidecar's word for one. */
void guard_stop_requested(struct guard *guard, const char *why);
