#pragma once
/* Whether a major upgrade or a restore in place has left this member's data behind. */
#include "sidecar/core/view/view.h"

/* The local data is from before a restore in place (T2). */
static inline bool restore_has_abandoned_data(const struct view *view)
{
    const struct upgrade *record = &view->dcs.upgrade;
    const struct pg_view *pg = &view->pg;
    if (pg->system_id != 0 && pg->system_id == upgrade_predecessor(record))
        return upgrade_is_restore(record);
    return pg->timeline.tli != 0 &&
           pg->timeline.tli < restore_first_timeline(record, pg->system_id);
}

/* The local data is of a version or a history that the cluster has left. */
static inline bool upgrade_data_is_superseded(const struct view *view)
{
    return (view->pg.system_id != 0 &&
            view->pg.system_id == upgrade_predecessor(&view->dcs.upgrade)) ||
           restore_has_abandoned_data(view);
}

/* The local data may be the only copy of commits that a restore has abandoned. */
static inline bool restore_left_unarchived_data(const struct view *view)
{
    const struct last_restore *restored = &view->dcs.upgrade.restored;
    return view->pg.system_id == restored->system_id &&
           view->pg.timeline.tli < restored->unarchived;
}

/* Otherwise, data that makes way for a clone stays until an administrator deletes it. */
static inline bool upgrade_keeps_data_until_cloned(const struct view *view)
{
    return upgrade_data_is_superseded(view) && !view->pg.down.rewinding &&
           !restore_left_unarchived_data(view);
}
