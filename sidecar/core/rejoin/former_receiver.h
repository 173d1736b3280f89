#pragma once
/* When to end a WAL receiver that is connected to another server or slot than the settings name.
 * PostgreSQL restarts it for a change only if recovery was reading from the stream at the reload. One
 * that waited at the end of a timeline would go on streaming from the former upstream. */
#include "sidecar/core/view/view.h"

struct former_receiver {
    int pid;        /* 0: there is none */
    lsn_t received; /* this member's position when it was first seen */
};

/* Call with each probe result; `pid` is such a receiver's, or 0. Returns true if it must be ended. */
bool former_receiver_must_end(struct former_receiver *former, const struct pg_view *pg, int pid);
