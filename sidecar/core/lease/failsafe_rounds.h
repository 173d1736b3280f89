#pragma once
/* Schedules the rounds in which a primary asks the other members of /failsafe to acknowledge it
 * (L6). A round that all accept extends the lease to the round's start + ttl, and the next round
 * starts ttl/4 after this one. One refusal or timeout fails the round, and the next one starts
 * after ttl/16. */
#include <stddef.h>
#include <stdint.h>

#include "cluster/lease.h"

/* The state of the current and the last round. A zeroed struct is the initial state. */
struct failsafe_rounds {
    bool in_progress;
    struct mono sent;     /* taken before the round's first request was sent */
    int64_t ttl_ms;       /* the ttl that was sent to the members */
    size_t outstanding;   /* the number of outstanding replies */
    struct mono accepted; /* the start of the last round that all members accepted; 0: none */
    struct mono retry_at; /* after a failed round; 0: none */
};

enum failsafe_progress {
    FAILSAFE_IDLE,      /* no round began */
    FAILSAFE_WAITING,   /* replies are outstanding */
    FAILSAFE_CONFIRMED, /* all accepted: call keeper_failsafe_acked with `accepted` and `ttl_ms` */
    FAILSAFE_FAILED,    /* the caller cancels the outstanding requests */
};

/* Returns when the next round is due, or MONO_NEVER. */
struct mono failsafe_rounds_due(const struct failsafe_rounds *rounds, const struct lease *lease);
/* Begins a round if one is due. `ttl_ms` is the result of keeper_failsafe_ttl_ms, and `others` is
 * the number of members to ask. On FAILSAFE_WAITING the caller sends each of them a request. */
enum failsafe_progress failsafe_rounds_begin(struct failsafe_rounds *rounds,
                                             const struct lease *lease, int64_t ttl_ms,
                                             size_t others, struct mono now);
int64_t failsafe_rounds_timeout_ms(const struct failsafe_rounds *rounds);
/* Records one member's reply in the current round. A timeout counts as a refusal. */
enum failsafe_progress failsafe_rounds_reply(struct failsafe_rounds *rounds, bool accepted,
                                             struct mono now);
/* Abandons the current round, because the list of members has changed. */
void failsafe_rounds_cancel(struct failsafe_rounds *rounds);
