#pragma once
/* A connection pooler: the product's choice of primary (pooler/core/follow.h) and the members' rosters
 * (sidecar/core/plan/poolers.h), with messages that are delayed and lost. PgBouncer is a delay until its
 * transactions have finished. */
#include "pooler/core/follow.h"
#include "sidecar/core/plan/poolers.h"
#include "tests/sim/pg.h"
#include "tests/sim/rng.h"

struct sim;

enum pooler_mood {
    POOLER_PROMPT,
    POOLER_LONG_TRANSACTION, /* it never acknowledges a pause */
    POOLER_LYING,            /* it acknowledges at once, without pausing */
    POOLER_DEAD,
    POOLER_MOODS,
};

struct sim_pooler {
    bool exists;
    struct rng rng; /* its own, so that runs without a pooler do not depend on it */
    enum pooler_mood mood;
    struct follow follow;
    struct member_report sightings[DATA_MAX];
    int64_t held_us;    /* since when it holds transactions; 0: it does not */
    int64_t drained_us; /* when the last one has finished */
    int64_t astray_us;  /* since when it does not serve from a primary that it could follow */

    struct {
        struct pooler_roster roster;
        struct pooler_report told;
        int64_t due_us;     /* of the last report under way: a connection keeps their order */
        int64_t polled_us;  /* when the open poll was last answered */
        int64_t pausing_us; /* since when it has been at STEP_PAUSE_POOLERS; 0: it is not */
    } member[DATA_MAX];
};

void pooler_init(struct sim *sim);
void pooler_tick(struct sim *sim);
/* For the sidecar of `node`: */
void pooler_boot(struct sim *sim, int node);
void pooler_fill(struct sim *sim, int node);
void pooler_after_cycle(struct sim *sim, int node);
