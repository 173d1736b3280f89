#pragma once
/* A program's single-threaded event loop, a thin wrapper around libuv. Each timer, descriptor,
 * signal or job is a source that its owner frees. Freeing a source stops it at once, and no
 * callback runs afterwards; libuv's two-phase close is hidden. Callbacks run only from loop_run,
 * never from inside the call that armed them. */
#include <stdint.h>

#include "base/err.h"
#include "base/instant.h"

struct loop;
struct source;
struct uv_loop_s;

typedef void loop_fn(void *arg);
typedef void loop_fd_fn(void *arg, int events);
typedef void loop_signal_fn(void *arg, int signum);

enum { LOOP_READ = 1, LOOP_WRITE = 2 };

struct loop *loop_new(void);
/* Frees any remaining sources and the loop. Accepts NULL and returns NULL. */
struct loop *loop_free(struct loop *loop);
/* Runs until loop_stop. */
void loop_run(struct loop *loop);
/* Runs until loop_stop, or for at most `ms`. */
void loop_run_for(struct loop *loop, int64_t ms);
void loop_stop(struct loop *loop);
/* Returns CLOCK_BOOTTIME, cached so that every callback of one iteration sees the same time. */
struct mono loop_now(const struct loop *loop);
/* For libraries that attach to the libuv loop directly, such as libwebsockets. */
struct uv_loop_s *loop_uv(struct loop *loop);

/* Creates a disarmed one-shot timer. Arming a timer that is already armed reschedules it. */
struct source *loop_timer(struct loop *loop, loop_fn *fn, void *arg);
void source_arm_at(struct source *timer, struct mono at);
void source_arm_in(struct source *timer, int64_t ms);
/* Fires after `ms`, or up to `slack_ms` later, so that a timer that is not urgent can share a
 * wake-up with other sources. */
void source_arm_with_slack(struct source *timer, int64_t ms, int64_t slack_ms);
void source_disarm(struct source *timer);
bool source_armed(const struct source *timer);

/* Watches a descriptor, which the caller still owns, for readiness. `interest` is a mask of
 * LOOP_READ and LOOP_WRITE, and may be 0. Free the source before closing the descriptor. */
struct source *loop_fd(struct loop *loop, int fd, int interest, loop_fd_fn *fn, void *arg);
void source_set_interest(struct source *fd_source, int interest);

struct source *loop_signal(struct loop *loop, int signum, loop_signal_fn *fn, void *arg);

/* Runs `fn` once in the next iteration after source_trigger. Multiple triggers are coalesced. */
struct source *loop_defer(struct loop *loop, loop_fn *fn, void *arg);
void source_trigger(struct source *defer);

/* Runs `work` (such as disk I/O) in the thread pool, then `done` on the loop. `work` may access
 * only data that `arg` owns. If the source is freed first, `done` is never called, but `arg` must
 * stay valid until `work` returns. `drop`, which may be NULL, is then called instead and can free
 * `arg`. */
struct source *loop_work(struct loop *loop, loop_fn *work, loop_fn *done, loop_fn *drop, void *arg);

struct source *source_free(struct source *source);

#define auto_source __attribute__((cleanup(source_cleanup)))
static inline void source_cleanup(struct source **source)
{
    source_free(*source);
}
