#pragma once
/* Decides when a running server's WAL is pinned for a later rewind (postgres/storage/wal_pin.h). */
#include "sidecar/core/view/view.h"

/* Why a successor may fork before this server's next checkpoint or restartpoint, in ascending order. */
enum wal_risk {
    WAL_RISK_NONE,
    WAL_RISK_STANDBY, /* a member of /sync is cut off, or this standby is from etcd */
    WAL_RISK_STREAM,  /* this standby's stream has ended */
    WAL_RISK_LEASE,
};

struct pin_tracker {
    enum wal_risk pinned_for;
    bool dropped;  /* no pins are left, not even from an earlier sidecar process */
    bool cut_off;  /* a member of /sync does not stream, or did not flush up to `mark` in time */
    bool compared; /* `cut_off` was computed from `mark`, which the first probe lacks */
    bool streamed; /* since this standby was started */
    lsn_t mark;    /* the primary's position at `marked_at` */
    struct mono marked_at;
};

enum pin_action { PIN_KEEP, PIN_CREATE, PIN_REMOVE };

/* Call once per cycle; `probed_at` is the time of view->pg. Pins the WAL at each rise of the risk, and
 * removes the pins once it has ended. If the volume `needs_space`, only a primary's lease counts. A
 * member that only reads an archive creates none. While the last action is still being carried out
 * (`busy`), the next one waits. */
enum pin_action pin_tracker_update(struct pin_tracker *pins, const struct view *view,
                                   struct mono probed_at, bool needs_space, bool busy);
