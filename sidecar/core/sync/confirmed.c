#include "sidecar/core/sync/confirmed.h"

#include <string.h>

#include "sidecar/core/sync/sync.h"

void confirmed_add_record_boundary(struct wal_boundaries *boundaries, lsn_t boundary)
{
    lsn_t newest = boundaries->n > 0 ? boundaries->at[boundaries->n - 1] : LSN_NONE;
    if (boundary == LSN_NONE || boundary == newest)
        return;
    if (boundary < newest)
        boundaries->n = 0; /* the WAL went back, so the older boundaries are invalid */
    if (boundaries->n == WAL_BOUNDARIES_MAX)
        memmove(&boundaries->at[0], &boundaries->at[1], --boundaries->n * sizeof(lsn_t));
    boundaries->at[boundaries->n++] = boundary;
}

static lsn_t boundary_before(const struct wal_boundaries *boundaries, lsn_t lsn)
{
    for (size_t i = boundaries->n; i > 0; i--)
        if (boundaries->at[i - 1] <= lsn)
            return boundaries->at[i - 1];
    return LSN_NONE;
}

lsn_t confirmed_lsn_to_publish(const struct wal_boundaries *boundaries, const struct view *view)
{
    if (!view_is_primary(view) || view->pg.state != PG_UP || !view_self_leads(view))
        return LSN_NONE;
    lsn_t lsn = boundary_before(boundaries, sync_confirmed_lsn(view));
    bool same_timeline =
        view->dcs.confirmed_exists && timeline_equal(&view->dcs.confirmed, &view->pg.timeline);
    return same_timeline && lsn <= view->dcs.confirmed_lsn ? LSN_NONE : lsn;
}
