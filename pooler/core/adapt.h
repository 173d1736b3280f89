#pragma once
/* Decides the PgBouncer settings that follow the load: the limits that fit max_connections, and
 * whether a departing pooler closes idle clients. Does no I/O. */
#include <stdint.h>

#include "base/instant.h"

enum {
    ADAPT_POOL_SIZE_MAX = 20,
    ADAPT_LOOKUP_POOL_SIZE = 4,
    /* Applications' pools test a connection that has been unused for a second. */
    ADAPT_IDLE_S = 5,
    ADAPT_CLIENTS_POLL_MS = 500,
    ADAPT_CROWDED_IDLE_MS = 250,
};

/* All zero: nothing is adapted. */
struct adapted {
    int64_t per_database; /* server connections; 0: no limit */
    bool crowded;         /* close server connections after ADAPT_CROWDED_IDLE_MS without use */
    int pool_size;        /* 0: ADAPT_POOL_SIZE_MAX */
    bool recycle;      /* a pool is too large, and PgBouncer trims only idle server connections */
    bool close_idle;   /* disconnect clients after ADAPT_IDLE_S without a request */
    int64_t sessions;  /* session mode: the most clients; 0: no limit */
    bool end_sessions; /* session mode: close each when it is next idle */
};

struct pool_demand {
    int64_t wanting[ADAPT_POOL_SIZE_MAX];  /* [n]: busy pools that want more than n connections */
    int64_t most_active;                   /* busy connections of the busiest pool */
    int64_t connections, pools, databases; /* all that are open, and those that have one */
};

void adapt_count_pool(struct pool_demand *demand, int64_t active, int64_t idle, int64_t waiting);
/* Divides `share` so that small pools get what they need and the others equal parts of the rest.
 * Returns true if the settings changed. */
bool adapt_pool_size(struct adapted *adapted, const struct pool_demand *demand, int64_t share);

/* Makes idle server connections give way when `share` runs out. Until then they stay, which saves
 * logins. Returns true if the settings changed. */
bool adapt_idle_limits(struct adapted *adapted, const struct pool_demand *demand, int64_t share);

/* In place of those two in session mode, where every client has a server connection. Only a planned
 * stop ends sessions: any other hold can end with the same primary. Returns true if the settings
 * changed. */
bool adapt_sessions(struct adapted *adapted, int64_t share, bool planned_stop);

/* Returns whether idle clients can be closed, given the age of the oldest running statement.
 * `not_before` is state between the calls, which come every ADAPT_CLIENTS_POLL_MS. */
bool adapt_may_close_idle(struct mono *not_before, int64_t oldest_statement_s, struct mono now);
