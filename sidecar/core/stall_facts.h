#pragma once
/*
 * Part of the view: signs that the local PostgreSQL makes no progress (H1). Each field is the time
 * since which the condition has held without interruption, or 0 if it does not hold or was not
 * observed.
 */
#include "base/instant.h"

struct stall_facts {
    struct mono wal_since; /* a commit, or a standby's WAL receiver, waits and no WAL is flushed */
    struct mono connect_since; /* the postmaster has accepted no test connection */
    struct mono disk_since;    /* a test write of the sidecar has not finished */
    struct mono fsync_since;   /* a test write by PostgreSQL has not finished */
    struct mono clients_since; /* clients wait for I/O or for a standby, and no WAL is flushed */
    struct mono stream_since; /* a WAL sender or receiver is silent, and has outlived its timeout */
    struct mono killed_since; /* processes were killed and are not exiting */
    struct mono checkpoint_ignored_since; /* the checkpointer sleeps although a step waits for it */
    struct mono shutdown_since; /* the postmaster is in a smart shutdown, and waits for sessions */

    /* Times of single events. */
    struct mono sampled_at;  /* the probe was last answered */
    struct mono verified_at; /* a new session and test writes on all volumes last succeeded */
    struct mono stalled_at;  /* a stall was last reported */
};
