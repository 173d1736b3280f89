#pragma once
/* The PgBouncer process. Under `pgvigil-guard --supervise` it outlives a crashed agent, so that
 * clients keep their connections, and the next agent adopts it. That is why loop/process.h, whose
 * children write to their parent's pipe, is not used. */
#include "base/err.h"
#include "loop/loop.h"
#include "pooler/config.h"

struct child;

/* Starts PgBouncer. `exited` is called once, from the loop; the owner still frees the child. */
enum err_code pooler_child_start(struct loop *loop, const struct pooler_config *config,
                                 loop_fn *exited, void *arg, struct child **ret_child,
                                 struct err *err);
/* Adopts the PgBouncer that listens in run_dir. Returns NULL if there is none. */
struct child *pooler_child_adopt(struct loop *loop, const struct pooler_config *config,
                                 loop_fn *exited, void *arg);
/* Frees the handle but leaves the process running. Accepts NULL, and returns NULL. */
struct child *pooler_child_free(struct child *child);

int pooler_child_pid(const struct child *child);
void pooler_child_signal(const struct child *child, int signum);
