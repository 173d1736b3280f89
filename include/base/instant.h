#pragma once
/* Distinct types for monotonic and wall-clock time, so that they cannot be mixed up.
 *
 * struct mono is CLOCK_BOOTTIME in milliseconds, which all containers of a node share. It is used
 * for every deadline and duration. struct wall is milliseconds since 1970 UTC, the time that users
 * see. */
#include <stdint.h>

struct mono {
    int64_t ms;
};

struct wall {
    int64_t ms;
};

#define MONO_NEVER ((struct mono){ INT64_MAX })

static inline bool mono_is_never(struct mono at)
{
    return at.ms == MONO_NEVER.ms;
}

static inline struct mono mono_add(struct mono at, int64_t ms)
{
    return mono_is_never(at) ? at : (struct mono){ at.ms + ms };
}

/* Milliseconds from `from` to `to`; negative when `to` is earlier. */
static inline int64_t mono_diff(struct mono to, struct mono from)
{
    return to.ms - from.ms;
}

static inline bool mono_before(struct mono a, struct mono b)
{
    return a.ms < b.ms;
}

/* Tracks in `since` when a condition became true. `since` is 0 while the condition is false. */
static inline void mono_track_since(struct mono *since, bool condition, struct mono now)
{
    if (!condition)
        *since = (struct mono){ 0 };
    else if (since->ms == 0)
        *since = now;
}

/* Returns true if the condition tracked by mono_track_since() has been true for at least `ms`. */
static inline bool mono_true_for(struct mono since, struct mono now, int64_t ms)
{
    return since.ms != 0 && mono_diff(now, since) >= ms;
}

static inline struct mono mono_min(struct mono a, struct mono b)
{
    return mono_before(a, b) ? a : b;
}

static inline struct mono mono_max(struct mono a, struct mono b)
{
    return mono_before(a, b) ? b : a;
}
