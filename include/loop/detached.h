#pragma once
/* Runs one blocking call on a dedicated thread. The loop's thread pool is not used, because an
 * unresponsive DNS server would occupy it and delay disk work and process exit. The thread works on
 * a copy of a plain value and sends it back, so it shares no memory with the loop. */
#include <stddef.h>

#include "loop/loop.h"

struct detached;

typedef void detached_work_fn(void *value);
/* Called once, from the loop or detached_wait. It must free the handle, which invalidates
 * `value`. */
typedef void detached_done_fn(void *arg, const void *value);

/* Runs `work` on a copy of `value`, which must be small (a few kB) and contain no pointers. If the
 * result is lost, `done` gets the original value. Returns NULL if no thread or descriptor is
 * free. */
struct detached *detached_start(struct loop *loop, detached_work_fn *work, const void *value,
                                size_t size, detached_done_fn *done, void *arg);
/* Blocks for up to `ms`, and calls `done` if the work finishes. Use only before the loop runs. */
void detached_wait(struct detached *detached, int ms);
/* Frees the handle without waiting for the thread. Accepts NULL and returns NULL. */
struct detached *detached_free(struct detached *detached);
