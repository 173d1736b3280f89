#pragma once
/* S5: whether each standby is connected and makes progress, as the primary sees it across reconnections. */
#include "base/instant.h"
#include "base/limits.h"
#include "sidecar/core/view.h"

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

/* `followers` has one entry for each of view->store.peers. All zero is empty. */
void followers_see(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                   struct mono at);
/* Sets walsender_gone, progress_at and replay_owed of each peer. `primary` is the last answer, of `at`. */
void followers_fill(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                    struct mono at, struct view *view);
