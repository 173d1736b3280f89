#pragma once
/* Copies the postmaster's stderr to the guard's and reports why the postmaster exited.
 *
 * A second thread does the copying, because writing a log can block and fencing must not (L3, G1).
 * The threads share no state and no lock: jobs and results pass through pipes. Nothing is stored on
 * disk, so a full volume does not lose the message. */
#include <stdbool.h>
#include <stdint.h>

#include "guard/proto.h"

struct log_relay {
    bool running;
    int jobs[2];
    int results[2];
    unsigned pending; /* jobs without a result */
    struct proto_failure last;
};

/* Starts the thread; call with signals blocked. On failure, children use the guard's stderr. */
void log_relay_start(struct log_relay *relay);
/* Returns the descriptor to use as stderr for child number `child`; the caller closes it. Returns
 * -1 if the child should inherit the guard's stderr. */
int log_relay_open(struct log_relay *relay, uint64_t child, char *const *argv);
/* Returns the descriptor to poll before log_relay_collect_results, or -1 if no result is
 * expected. */
int log_relay_fd(const struct log_relay *relay);
/* Reads the thread's results (why a postmaster exited) into `last`. Never blocks. */
void log_relay_collect_results(struct log_relay *relay);
/* Before the guard exits: waits a bounded time for the last lines to be written. */
void log_relay_drain(struct log_relay *relay);
