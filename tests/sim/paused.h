#pragma once
/* A last round, in every third seed, that heals everything except a pause. An administrator then asks
 * for a primary by a failover, a restart of the last leader or a promotion, and must get one. In the
 * other rounds, the end of the pause hides a request that is stuck. */
#include <stdint.h>

#include "tests/sim/pg.h"

struct sim;

struct paused_round {
    bool began;
    bool demotes, repository;
    bool returns_short;        /* the last leader's data returns without its last WAL */
    bool restarts;             /* the administrator prefers a restart of the last leader */
    bool failed_over;          /* a failover has been requested, and is repeated if it fails */
    enum remote_answer remote; /* of the standby cluster's host; REMOTE_UNASKED: it has none */
    struct wal_place kept;     /* V4: no server accepts writes without this */
    int64_t next_request_us;
    int requested; /* the enum situation of the last request; 0: none */
};

/* Called when the run's time is over. Returns true if it has extended that for the round. */
bool paused_round_begin(struct sim *sim);
