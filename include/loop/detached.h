#pragma once
/* One blocking call on a thread of its own. The loop's pool is not used: a silent DNS server would occupy
 * it and delay disk work and the exit of the process. The thread works on a copy of a plain value and
 * sends it back, so it shares no memory with the loop. */
#include <stddef.h>

#include "loop/loop.h"

struct detached;

typedef void detached_work_fn(void *value);
/* Called once, from the loop or detached_wait; must free the handle, which ends the life of `value`. */
typedef void detached_done_fn(void *arg, const void *value);

/* `value` has no pointers and is a few kB at most. If the result is lost, `done` gets it back unchanged.
 * NULL: no thread or descriptor is available. */
struct detached *detached_start(struct loop *loop, detached_work_fn *work, const void *value,
                                size_t size, detached_done_fn *done, void *arg);
/* Only before the loop runs: blocks for up to `ms`, and calls `done` if the work ends in that time. */
void detached_wait(struct detached *detached, int ms);
/* Does not wait for the thread. NULL is fine; returns NULL. */
struct detached *detached_free(struct detached *detached);
