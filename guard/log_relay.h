#pragma once
/* Copies the child's output to the guard's stderr, and reports why the postmaster exited.
 *
 * Other threads do the copying, because writing a log can block and fencing must not (L3, G1). They
 * share no lock with the main thread: jobs and results pass through pipes. Nothing is stored on
 * disk, so a full volume does not lose the message. */
#include <stdint.h>

#include "guard/log_queue.h"
#include "guard/proto.h"

struct log_state {
    bool blocked;     /* see log_queue.h */
    uint64_t dropped; /* lines, since the guard's start */
};

struct log_relay {
    bool running;
    int jobs[2];
    int results[2];
    unsigned pending; /* jobs without a result */
    struct proto_failure last;
    struct log_state state;
    /* These belong to the relay's thread. */
    struct log_queue queue;
    struct log_state reported;
    struct mono reported_at;
    uint64_t noted; /* dropped lines that the log itself mentions */
};

/* Starts the thread; call with signals blocked. On failure, children use the guard's stderr. */
void log_relay_start(struct log_relay *relay);
/* Returns the descriptor for the output of child number `child`; the caller closes it. Returns
 * -1 if the child should inherit the guard's stderr. */
int log_relay_open(struct log_relay *relay, uint64_t child, char *const *argv);
/* Returns the descriptor to poll before log_relay_collect_results, or -1. */
int log_relay_fd(const struct log_relay *relay);
/* Reads the thread's results into `last` and `state`. Never blocks. */
void log_relay_collect_results(struct log_relay *relay);
/* Before the guard exits: waits a bounded time for the last lines to be written. */
void log_relay_drain(struct log_relay *relay);
