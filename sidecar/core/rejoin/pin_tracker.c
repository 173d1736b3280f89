#include "sidecar/core/rejoin/pin_tracker.h"

#include "sidecar/core/health/replay_stall.h"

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

enum pin_action pin_tracker_update(struct pin_tracker *pins, const struct view *view,
                                   struct mono probed_at, bool needs_space, bool busy)
{
    track_cut_off_standbys(pins, view, probed_at);
    bool primary = view_is_primary(view);
    bool lease_low = lease_left_ms(&view->lease, view->now) <= view->policy.ttl_ms / 2;
    enum wal_risk risk = lease_low                       ? WAL_RISK_LEASE
                         : pins->cut_off && !needs_space ? WAL_RISK_STANDBY
                                                         : WAL_RISK_NONE;
    /* Until the guard and the server have responded, any data directory looks like a primary's. */
    bool observed = view->pg.state == PG_UP || view->lease.owns_key;
    bool pin = primary && observed && view->policy.use_rewind && risk > pins->pinned_for;
    bool caught_up = (pins->compared || needs_space) && risk == WAL_RISK_NONE;
    bool healthy =
        view->pg.state == PG_UP && (primary ? caught_up : standby_streams_steadily(view));
    if (risk < pins->pinned_for) /* if the risk rises again, pin the newer segments too */
        pins->pinned_for = risk;
    if (view->pg.state == PG_DOWN) { /* a rewind may leave pins behind */
        pins->pinned_for = WAL_RISK_NONE;
        pins->dropped = false;
    }
    if (busy || !(pin || (healthy && !pins->dropped)))
        return PIN_KEEP;
    pins->pinned_for = pin ? risk : WAL_RISK_NONE;
    pins->dropped = !pin;
    return pin ? PIN_CREATE : PIN_REMOVE;
}
