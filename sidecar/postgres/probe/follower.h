#pragma once
/* What the primary judges a member by (S5: struct peer's walsender_gone and progress_at), kept across
 * reconnections. Pure. */
#include "base/instant.h"
#include "base/limits.h"
#include "sidecar/core/view_pg.h"

struct follower {
    char name[LIMIT_NAME];
    struct mono walsender_gone;
    struct mono progress_at;
    /* Flush position; LSN_NONE: none told yet. One that comes back begins further behind. */
    lsn_t furthest;
    lsn_t replayed;    /* the same for replay */
    lsn_t replay_goal; /* of the last commit that waited for its replay */
};

/* What was before we knew it is not known: it has made progress now. */
void follower_init(struct follower *follower, const char *member, struct mono now);
/* The primary's answer of `at`. */
void follower_see(struct follower *follower, const struct pg_view *primary, struct mono at);
