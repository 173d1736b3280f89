#pragma once
/* Decides when a running server's WAL is pinned for a later rewind (postgres/storage/wal_pin.h). */
#include "sidecar/core/view/view.h"

/* Why a successor may fork before the primary's next checkpoint, in ascending order. */
enum wal_risk { WAL_RISK_NONE, WAL_RISK_STANDBY, WAL_RISK_LEASE };

struct pin_tracker {
    enum wal_risk pinned_for;
    bool dropped;  /* no pins are left, not even from an earlier sidecar process */
    bool cut_off;  /* a member of /sync does not stream, or did not flush up to `mark` in time */
    bool compared; /* `cut_off` was computed from `mark`, which the first probe lacks */
    lsn_t mark;    /* the primary's position at `marked_at` */
    struct mono marked_at;
};

enum pin_action { PIN_KEEP, PIN_CREATE, PIN_REMOVE };

/* Call once per cycle; `probed_at` is the time of view->pg. Pins the WAL while the primary may be
 * about to lose its lease or, unless the volume `needs_space`, while a member of /sync is cut off.
 * Removes the pins once that has ended or the server streams as a standby. While the last action
 * is still being carried out (`busy`), the next one waits. */
enum pin_action pin_tracker_update(struct pin_tracker *pins, const struct view *view,
                                   struct mono probed_at, bool needs_space, bool busy);
