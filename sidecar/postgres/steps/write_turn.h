#pragma once
/* A step that times out leaves its write running in the thread pool. On a hung disk, its repetitions would
 * fill the pool, and finish in any order when the disk returns, so that an old configuration could replace
 * a newer one. Writers of the configuration therefore take turns. */
#include "base/err.h"
#include "sidecar/postgres/datadir/place.h"

/* In the pool. Waits briefly for an earlier writer. Closing `ret_fd`, which may be -1, ends the turn. */
enum err_code write_turn_take(const struct place *place, int *ret_fd, struct err *err);
