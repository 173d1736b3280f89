#pragma once
/* The address of this machine that a host name stands for: where a server that listens on the name is. An
 * address of another machine is never the result. */
#include <stdbool.h>

#include "base/err.h"
#include "loop/loop.h"

struct own_address;

/* From the loop, for each look-up. `address` is NULL after a failure, which is retried until one succeeds;
 * `err` is then ERR_TIMEOUT if DNS did not respond, else ERR_INVALID. Must not free the handle. */
typedef void own_address_fn(void *arg, const char *address, const struct err *err);

struct own_address *own_address_start(struct loop *loop, const char *name, own_address_fn *done,
                                      void *arg);
/* Only before the loop runs: blocks for up to `ms`, and calls `done` if there is a result by then. */
void own_address_wait(struct own_address *lookup, int ms);
/* NULL is fine; returns NULL. */
struct own_address *own_address_free(struct own_address *lookup);
