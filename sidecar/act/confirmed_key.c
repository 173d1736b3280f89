#include "sidecar/act/confirmed_key.h"

#include <stdlib.h>

#include "base/mem.h"
#include "cluster/claims_json.h"
#include "sidecar/core/confirmed.h"

struct confirmed_key {
    struct wal_boundaries boundaries;
};

struct confirmed_key *confirmed_key_new(void)
{
    return mem_struct(struct confirmed_key);
}

struct confirmed_key *confirmed_key_free(struct confirmed_key *key)
{
    free(key);
    return NULL;
}

void confirmed_key_note_boundary(struct confirmed_key *key, lsn_t boundary)
{
    confirmed_note_boundary(&key->boundaries, boundary);
}

bool confirmed_key_value(const struct confirmed_key *key, const struct view *view,
                         struct text *value, int64_t *ret_sync_revision)
{
    lsn_t lsn = confirmed_next(&key->boundaries, view);
    if (lsn == LSN_NONE)
        return false;
    confirmed_write(value, &view->pg.timeline, lsn);
    *ret_sync_revision = view->dcs.sync.mod_revision;
    return true;
}
