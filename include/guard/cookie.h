#pragma once
/* Identifies one tenure of the leader key, under which the guard lets a primary run. A member name
 * or lease ID alone could also match an earlier tenure (L7). The guard, the sidecar and the
 * simulation share this type. All zero means no cookie. */
#include <stdint.h>

struct guard_cookie {
    int64_t lease_id;
    int64_t create_revision;
};

static inline bool guard_cookie_is_empty(struct guard_cookie cookie)
{
    return cookie.lease_id == 0 && cookie.create_revision == 0;
}

static inline bool guard_cookie_equal(struct guard_cookie a, struct guard_cookie b)
{
    return a.lease_id == b.lease_id && a.create_revision == b.create_revision;
}
