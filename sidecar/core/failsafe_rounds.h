#pragma once
/* L6: when a primary asks the other members of /failsafe to acknowledge it, and when a round counts. A
 * round that all accept holds the lease until its start + ttl, and the next one starts ttl/4 after it.
 * One refusal or timeout fails the round, and the next one starts after ttl/16. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cluster/lease.h"

/* Starts as all zeros. */
struct failsafe_rounds {
    bool under_way;
    struct mono sent;     /* before the round's first request left */
    int64_t ttl_ms;       /* that the members were told */
    size_t open;          /* replies to come */
    struct mono accepted; /* `sent` of the last round that all accepted; 0: none */
    struct mono retry_at; /* after a failed round; 0: none */
};

enum failsafe_progress {
    FAILSAFE_IDLE,    /* no round began */
    FAILSAFE_WAITING, /* for replies */
    FAILSAFE_COUNTS,  /* call keeper_promised with `accepted` and `ttl_ms` */
    FAILSAFE_FAILED,  /* drop the requests that are still open */
};

/* When the next round is due; MONO_NEVER: none is. */
struct mono failsafe_rounds_due(const struct failsafe_rounds *rounds, const struct lease *lease);
/* Begins a round if one is due. `ttl_ms`: keeper_promise_ms. FAILSAFE_WAITING: ask all `others`. */
enum failsafe_progress failsafe_rounds_begin(struct failsafe_rounds *rounds,
                                             const struct lease *lease, int64_t ttl_ms,
                                             size_t others, struct mono now);
/* The timeout of each request. */
int64_t failsafe_rounds_timeout_ms(const struct failsafe_rounds *rounds);
/* One member's reply to the round under way. A timeout is a refusal. */
enum failsafe_progress failsafe_rounds_reply(struct failsafe_rounds *rounds, bool accepted,
                                             struct mono now);
/* The members have changed: the round under way does not count. */
void failsafe_rounds_cancel(struct failsafe_rounds *rounds);
