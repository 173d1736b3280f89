#pragma once
/* The time that a standby needs to replay the WAL that it has received, and so adds to its promotion.
 * The standby estimates it, and publishes it as member.replay_ms. It only chooses the moment of a
 * planned handover, and never decides what is safe. No I/O. */
#include <stddef.h>
#include <stdint.h>

#include "base/instant.h"
#include "cluster/member.h"

enum {
    REPLAY_SHORT_MS = 200,     /* a shorter time is reported as 0 */
    REPLAY_LONG_MS = 5000,     /* a longer one refuses a switchover, and is a warning */
    REPLAY_PATIENCE_MS = 5000, /* a time that has not fallen for so long is no longer awaited */
    /* A rollout waits for the first, and then requests a switchover that waits for the second. */
    REPLAY_ROLLOUT_MS = 100000,
    REPLAY_FORCED_MS = 20000,
    REPLAY_SAMPLES = 6,
    REPLAY_ARRIVALS = 64,
};

struct replay_sample {
    struct mono at;
    lsn_t received, replayed;
};

struct replay_meter { /* start with a zeroed struct */
    size_t n_samples, n_arrivals;
    struct replay_sample samples[REPLAY_SAMPLES];   /* since replay last had nothing to do */
    struct replay_sample arrivals[REPLAY_ARRIVALS]; /* when the WAL since the first of those came */
    int64_t estimate_ms;
};

/* Returns the estimate: the backlog divided by the recent speed of replay. It is 0 if it is short or
 * unknown. Zero the meter instead while replay waits for a delay, an administrator or a query. */
int64_t replay_meter_add(struct replay_meter *meter, struct replay_sample sample);

/* The course of a successor's estimate during one wait. Start with a zeroed struct. */
struct replay_trend {
    int64_t lowest_ms;
    lsn_t lowest_bytes;
    struct mono fell_at;
};

/* A smaller backlog counts too, because the noise in a long estimate hides its fall. A member without
 * an estimate changes nothing. */
void replay_trend_update(struct replay_trend *trend, const struct member *successor,
                         struct mono now);
/* Has the estimate had a new low within `patience_ms`? True before the first update. */
bool replay_trend_is_falling(const struct replay_trend *trend, struct mono now,
                             int64_t patience_ms);

/* For the choice of a successor. Replay that is held up has no estimate, but may take long. */
bool replay_ends_sooner(const struct member *a, const struct member *b);
