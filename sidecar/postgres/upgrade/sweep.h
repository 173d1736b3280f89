#pragma once
/* Reports the stage of an upgrade's directories, and deletes them once they are obsolete (U5). */
#include "sidecar/postgres/datadir/scan.h"
#include "sidecar/postgres/upkeep.h"

struct upgrade_sweep {
    struct upkeep upkeep;
    struct upgrade_files files;
    int64_t revision; /* of the upgrade's record, when they were last read */
};

void upgrade_sweep_update(struct upgrade_sweep *sweep, const struct scan_result *found,
                          struct view *view);
