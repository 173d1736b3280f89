#pragma once
/* Tests that the postmaster accepts connections, which an already open session does not show. The
 * test connects and sends nothing. The postmaster forks a child, which closes the connection; that
 * takes no connection slot, and is logged only with log_connections. */
#include "loop/loop.h"
#include "sidecar/postgres/datadir/paths.h"

struct connect_attempt {
    struct connect_check *check;
    int fd;
    struct source *source; /* NULL: none is under way */
};

/* Zero is the state before the first attempt. */
struct connect_check {
    struct mono since; /* no attempt has ended since then; 0: none is outstanding */
    /* The oldest attempt, which a slow server answers first, and the newest, in case only one child
     * hangs. */
    struct connect_attempt attempts[2];
};

void connect_check_begin(struct connect_check *check, struct loop *loop,
                         const struct pg_paths *paths);
void connect_check_end(struct connect_check *check);
