#include <string.h>

#include "cluster/status.h"

lsn_t status_slot_position(const struct status *status, const char *name)
{
    for (size_t i = 0; i < status->n_slots; i++)
        if (strcmp(status->slots[i].name, name) == 0)
            return status->slots[i].lsn;
    return LSN_NONE;
}

void status_add_slot(struct status *status, const char *name, lsn_t lsn)
{
    if (lsn == LSN_NONE || status->n_slots == LIMIT_SLOTS)
        return;
    struct slot_position *slot = &status->slots[status->n_slots++];
    text_copy(slot->name, sizeof(slot->name), name);
    slot->lsn = lsn;
}
