#pragma once
/* Tests that the volumes of the WAL, the data and the state directory complete a write, one after
 * another. It runs on a thread of its own, because a hung disk can occupy the whole pool. It leaves
 * no file. */
#include <stdbool.h>

#include "loop/detached.h"
#include "sidecar/postgres/datadir/paths.h"

typedef void disk_check_done_fn(void *arg, bool passed);

struct disk_check {
    struct loop *loop;
    const struct pg_paths *paths;
    disk_check_done_fn *done;
    void *arg;

    struct detached *write; /* NULL: no test is under way */
    struct mono since;      /* when that write began; 0: none */
    int volume;
};

/* No test may be under way. `done` is not called if no thread is available. */
void disk_check_begin(struct disk_check *check);
void disk_check_end(struct disk_check *check);
