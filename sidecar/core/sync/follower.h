#pragma once
/* Tracks on the primary whether each standby is connected and makes progress (S5). The state
 * survives a standby's reconnection. */
#include "base/instant.h"
#include "base/limits.h"
#include "sidecar/core/sync/stranger.h"
#include "sidecar/core/view/view.h"

struct follower {
    char name[LIMIT_NAME];
    char site[LIMIT_NAME]; /* from its last member key (S14) */
    struct mono walsender_gone;
    struct mono progress_at;
    /* The highest flush LSN seen; LSN_NONE: none yet. A standby that reconnects can report a lower
     * one at first. */
    lsn_t flushed;
    lsn_t slot; /* its slot's restart_lsn, which outlasts a restart; set by the owner */
    struct mono advanced_at; /* when it first connected or `flushed` last rose */
    bool has_connected;
    lsn_t replayed;        /* the highest replay LSN seen */
    lsn_t replay_goal;     /* the LSN of the last commit that waited for this standby's replay */
    lsn_t stream_began_at; /* its replay LSN when its stream was first seen; LSN_NONE: no stream */
    bool replays_stream;   /* as in struct peer */
    struct stranger_watch stranger;
};

/* Starts tracking a standby, which counts as having made progress at `now`. */
void follower_init(struct follower *follower, const char *member, struct mono now);
/* Updates one standby's progress from the primary's pg_stat_replication, as read at `at`. */
void follower_update(struct follower *follower, const struct pg_view *primary, struct mono at);

/* Updates all followers. The array has one entry for each peer in the view, and starts zeroed. */
void followers_update(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                      struct mono at);
/* Copies each follower's state to its peer in the view: since when it is disconnected, when it last
 * made progress, and whether a commit still needs its replay. `primary` is the result of the last
 * probe, which was answered at `at`. */
void followers_fill_view(struct follower followers[LIMIT_MEMBERS], const struct pg_view *primary,
                         struct mono at, struct view *view);
