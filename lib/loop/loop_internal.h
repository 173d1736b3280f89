#pragma once
/* Declarations private to lib/loop. */
#include "loop/loop.h"

/* Like loop_fd, but the source owns the descriptor, which is closed when source_free or loop_free
 * frees it. The callback receives the source itself. Used to reap children whose handle was
 * freed. */
typedef void loop_owned_fd_fn(struct source *source, int fd);
struct source *loop_owned_fd(struct loop *loop, int fd, loop_owned_fd_fn *fn);
