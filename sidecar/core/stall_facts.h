#pragma once
/* Observations that the local PostgreSQL makes no progress (design H1), as part of the view. Each is the
 * time since which it has held without interruption; 0: it does not hold, or was not observed. */
#include "base/instant.h"

struct stall_facts {
    struct mono wal_since; /* a commit, or a standby's WAL receiver, waits and no WAL is flushed */
    struct mono connect_since; /* the postmaster has accepted no test connection */
    struct mono disk_since;    /* a test write of the sidecar has not finished */
    struct mono fsync_since;   /* nor has one of PostgreSQL */
    struct mono clients_since; /* clients wait for I/O or for a standby, and no WAL is flushed */
    struct mono stream_since; /* a WAL sender or receiver is silent, and has outlived its timeout */
    struct mono killed_since; /* processes were killed and are not exiting */
    struct mono checkpoint_ignored_since; /* the checkpointer sleeps although a step waits for it */
    struct mono shutdown_since; /* the postmaster is in a smart shutdown, and waits for sessions */

    /* Single events. */
    struct mono sampled_at;  /* the probe was last answered */
    struct mono verified_at; /* a new session and test writes on all volumes last succeeded */
    struct mono stalled_at;  /* a stall was last reported */
};
