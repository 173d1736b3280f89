#pragma once
/* Resolves a host name to an address of this machine, where a server that listens on that name can
 * be reached. An address of another machine is never returned. */

#include "base/err.h"
#include "loop/loop.h"

struct own_address;

/* Called from the loop after each look-up, and must not free the handle. After a failure, `address`
 * is NULL, and `err` is ERR_TIMEOUT if DNS did not respond or ERR_INVALID otherwise. Failed
 * look-ups are retried until one succeeds. */
typedef void own_address_fn(void *arg, const char *address, const struct err *err);

struct own_address *own_address_start(struct loop *loop, const char *name, own_address_fn *done,
                                      void *arg);
/* Blocks for up to `ms`, and calls `done` if the look-up finishes. Use only before the loop
 * runs. */
void own_address_wait(struct own_address *lookup, int ms);
/* Accepts NULL and returns NULL. */
struct own_address *own_address_free(struct own_address *lookup);
