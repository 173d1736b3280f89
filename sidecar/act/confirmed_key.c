#include "sidecar/act/confirmed_key.h"

#include "cluster/claims_json.h"

bool confirmed_key_format(const struct wal_boundaries *boundaries, const struct view *view,
                          struct text *value, int64_t *ret_sync_revision)
{
    lsn_t lsn = confirmed_lsn_to_publish(boundaries, view);
    if (lsn == LSN_NONE)
        return false;
    confirmed_lsn_write(value, &view->pg.timeline, lsn);
    *ret_sync_revision = view->dcs.sync.mod_revision;
    return true;
}
