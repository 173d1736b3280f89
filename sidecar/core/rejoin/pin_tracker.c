#include "sidecar/core/rejoin/pin_tracker.h"

#include "sidecar/core/health/replay_stall.h"
#include "sidecar/core/remote/remote.h"

enum { CUT_OFF_MS = 1000 }; /* far more than the delay of a standby that works */

/* Whether a member of /sync does not stream, or lacks WAL from before `position`. */
static bool is_sync_standby_behind(const struct view *view, lsn_t position)
{
    const struct names *standbys = &view->dcs.sync.standbys;
    for (size_t i = 0; i < standbys->n; i++) {
        const struct walsender *sender = view_walsender(view, standbys->name[i]);
        if (sender == NULL || !sender->streaming || sender->flush < position)
            return true;
    }
    return false;
}

/* Notes whether a member of /sync, which can be promoted however far behind it is, receives no WAL.
 * It counts as cut off until it has flushed the position that the primary had at an earlier
 * probe. */
static void track_cut_off_standbys(struct pin_tracker *pins, const struct view *view,
                                   struct mono probed_at)
{
    if (view->pg.state != PG_UP || view->pg.in_recovery) {
        pins->cut_off = false;
        pins->compared = false;
        pins->mark = LSN_NONE;
    } else if (mono_diff(probed_at, pins->marked_at) >= CUT_OFF_MS) {
        pins->cut_off = is_sync_standby_behind(view, pins->mark);
        pins->compared = pins->mark != LSN_NONE;
        pins->mark = view->pg.position;
        pins->marked_at = probed_at;
    } else {
        pins->cut_off |= is_sync_standby_behind(view, LSN_NONE);
    }
}

/* What the pins are needed for, and whether any that exist may go. */
struct pin_need {
    enum wal_risk risk;
    bool releases;
};

static struct pin_need need_of_primary(const struct pin_tracker *pins, const struct view *view,
                                       bool needs_space)
{
    /* Until the guard and the server have responded, any data directory looks like a primary's. */
    bool observed = view->pg.state == PG_UP || view->lease.owns_key;
    if (lease_left_ms(&view->lease, view->now) <= view->policy.ttl_ms / 2)
        return (struct pin_need){ observed ? WAL_RISK_LEASE : WAL_RISK_NONE, false };
    if (pins->cut_off && !needs_space)
        return (struct pin_need){ WAL_RISK_STANDBY, false };
    return (struct pin_need){ WAL_RISK_NONE,
                              view->pg.state == PG_UP && (pins->compared || needs_space) };
}

/* Does a possible successor miss the WAL that this standby receives? */
static bool successor_is_cut_off(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (names_has(&view->dcs.sync.standbys, peer->member.name) && !peer->member.streaming)
            return true;
    }
    return false;
}

/* A stream alone proves nothing, because it can come from a former primary. */
static bool follows_its_source(const struct view *view)
{
    if (is_running_standby_leader(view))
        return standby_streams_steadily(view);
    return (standby_streams_steadily(view) || view->tags.nostream) &&
           view_leader_is_primary(view) &&
           view_peer(view, view->dcs.leader)->member.timeline == view->pg.timeline.tli;
}

/* A standby that is cut off together with its primary gets the last checkpoint, and its restartpoint
 * then removes the WAL. A former primary that is held keeps its pins whatever the space. */
static struct pin_need need_of_standby(const struct pin_tracker *pins, const struct view *view,
                                       bool needs_space)
{
    bool never_rewinds = is_running_standby_leader(view) && !view->policy.remote_streams;
    if (never_rewinds || (needs_space && !view->pg.held))
        return (struct pin_need){ WAL_RISK_NONE, true };
    if (!pins->streamed || view->tags.nostream)
        return (struct pin_need){ WAL_RISK_NONE, view->dcs.reachable && follows_its_source(view) };
    if (!view->pg.standby.streaming)
        return (struct pin_need){ WAL_RISK_STREAM, false };
    if (!view->dcs.reachable || successor_is_cut_off(view))
        return (struct pin_need){ WAL_RISK_STANDBY, false };
    return (struct pin_need){ WAL_RISK_NONE, follows_its_source(view) };
}

static void track_stream(struct pin_tracker *pins, const struct view *view)
{
    const struct pg_view *pg = &view->pg;
    if (pg->state == PG_DOWN || !pg->in_recovery)
        pins->streamed = false;
    else if (pg->state == PG_UP && standby_streams_steadily(view))
        pins->streamed = true;
}

enum pin_action pin_tracker_update(struct pin_tracker *pins, const struct view *view,
                                   struct mono probed_at, bool needs_space, bool busy)
{
    struct pin_need need = { WAL_RISK_NONE, false };
    track_cut_off_standbys(pins, view, probed_at);
    track_stream(pins, view);
    if (view_is_primary(view))
        need = need_of_primary(pins, view, needs_space);
    else if (view->pg.state == PG_UP && view->pg.in_recovery)
        need = need_of_standby(pins, view, needs_space);
    bool pin = view->policy.use_rewind && need.risk > pins->pinned_for;
    if (need.risk < pins->pinned_for) /* if the risk rises again, pin the newer segments too */
        pins->pinned_for = need.risk;
    if (view->pg.state == PG_DOWN) /* a rewind may leave pins behind */
        pins->dropped = false;
    if (busy || !(pin || (need.releases && !pins->dropped)))
        return PIN_KEEP;
    pins->pinned_for = pin ? need.risk : WAL_RISK_NONE;
    pins->dropped = !pin;
    return pin ? PIN_CREATE : PIN_REMOVE;
}
