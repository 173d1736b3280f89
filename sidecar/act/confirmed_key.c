#include "sidecar/act/confirmed_key.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "cluster/claims_json.h"
#include "sidecar/core/sync.h"

/* Record boundaries of our WAL, newest last: a standby's flush position may lie inside a record, and
 * after a restart it holds whole records only (S7). */
enum { BOUNDARIES = 16 };
struct confirmed_key {
    size_t n;
    lsn_t at[BOUNDARIES];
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
    if (boundary == LSN_NONE || (key->n > 0 && key->at[key->n - 1] == boundary))
        return;
    if (key->n > 0 && boundary < key->at[key->n - 1])
        key->n = 0; /* another history */
    if (key->n == BOUNDARIES) {
        memmove(&key->at[0], &key->at[1], (BOUNDARIES - 1) * sizeof(key->at[0]));
        key->n--;
    }
    key->at[key->n++] = boundary;
}

static lsn_t boundary_before(const struct confirmed_key *key, lsn_t lsn)
{
    for (size_t i = key->n; i > 0; i--)
        if (key->at[i - 1] <= lsn)
            return key->at[i - 1];
    return LSN_NONE;
}

/* "With each renewal the leader publishes the lowest flush position confirmed by /sync: timeline
 * history and LSN at a record's boundary." */
bool confirmed_key_value(const struct confirmed_key *key, const struct view *view,
                         struct text *value, int64_t *ret_sync_revision)
{
    if (!view_is_primary(view) || view->pg.state != PG_UP || !view_self_leads(view))
        return false;
    lsn_t lsn = boundary_before(key, sync_confirmed(view));
    bool same_timeline =
        view->store.confirmed_exists && timeline_equal(&view->store.confirmed, &view->pg.timeline);
    if (lsn == LSN_NONE || (same_timeline && lsn <= view->store.confirmed_lsn))
        return false;
    confirmed_write(value, &view->pg.timeline, lsn);
    *ret_sync_revision = view->store.sync.mod_revision;
    return true;
}
