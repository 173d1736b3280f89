#pragma once
/* A bounded queue in front of the guard's stderr, and the thread that empties it. Only that thread
 * can block on the output, whatever kind of file that is.
 *
 * A slow output slows the writer down, and loses nothing. One that has accepted nothing for
 * LOG_BLOCKED_MS, or needs more than LOG_SLOW_MS for a full queue, is blocked. Lines that do not fit
 * into the queue are then dropped and counted, because a server that cannot log cannot be promoted
 * or commit. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"

enum { LOG_BLOCKED_MS = 2000, LOG_SLOW_MS = 5000, LOG_POLL_MS = 100 };

struct log_queue {
    int ends[2];
    _Atomic uint64_t added, written; /* bytes */
    _Atomic uint64_t dropped;        /* lines */
    /* The rest belongs to the thread that adds. */
    uint64_t seen_written;
    struct mono progress_at;
    uint64_t full_end; /* `added` when the queue was full at `full_at`; 0 once that is written */
    struct mono full_at;
    bool slow;
};

/* Call with signals blocked. */
bool log_queue_start(struct log_queue *queue);
bool log_queue_is_empty(const struct log_queue *queue);
/* These two are for a single thread. The first must be called every LOG_POLL_MS while the queue is
 * not empty. */
bool log_queue_is_blocked(struct log_queue *queue);
void log_queue_add(struct log_queue *queue, const char *bytes, size_t len);
