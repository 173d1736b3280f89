#pragma once
/* Reports the stage of an upgrade's directories, and deletes them once they are obsolete (U5). Also
 * reports what the directories would have against a restore in place. */
#include "sidecar/postgres/datadir/scan.h"
#include "sidecar/postgres/upkeep.h"

struct upgrade_sweep {
    struct upkeep upkeep;
    struct upgrade_files files;
    int64_t revision;              /* of the upgrade's record, when they were last read */
    enum upgrade_finding obstacle; /* to a restore in place */
    struct mono obstacle_due;
};

void upgrade_sweep_update(struct upgrade_sweep *sweep, const struct scan_result *found,
                          struct view *view);
