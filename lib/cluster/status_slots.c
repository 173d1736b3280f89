#include <stdlib.h>
#include <string.h>

#include "base/list.h"
#include "cluster/status.h"

void status_done(struct status *status)
{
    free(status->slots);
    free(status->retain);
    free(status->unusable);
    free(status->undeclared);
    *status = (struct status){ .optime = LSN_NONE };
}

void status_copy(struct status *to, const struct status *from)
{
    to->optime = from->optime;
    memcpy(to->primary, from->primary, sizeof(to->primary));
    to->slot_sync = from->slot_sync;
    to->reports_unusable = from->reports_unusable;
    to->n_slots = to->n_retain = to->n_unusable = to->n_undeclared = 0;
    for (size_t i = 0; i < from->n_undeclared; i++)
        status_add_undeclared(to, from->undeclared[i].name);
    for (size_t i = 0; i < from->n_unusable; i++)
        status_mark_unusable(to, from->unusable[i].name);
    for (size_t i = 0; i < from->n_slots; i++)
        *list_append(to->slots, to->n_slots, to->slots_capacity) = from->slots[i];
    for (size_t i = 0; i < from->n_retain; i++)
        status_add_retained(to, from->retain[i]);
}

lsn_t status_slot_position(const struct status *status, const char *name)
{
    const struct slot_position *slot = named_find(status->slots, status->n_slots, name);
    return slot != NULL ? slot->lsn : LSN_NONE;
}

void status_add_slot(struct status *status, const char *name, lsn_t lsn)
{
    if (lsn != LSN_NONE)
        named_add(status->slots, status->n_slots, status->slots_capacity, name)->lsn = lsn;
}

void status_remove_slot(struct status *status, const char *name)
{
    struct slot_position *slot = named_find(status->slots, status->n_slots, name);
    if (slot != NULL)
        memmove(slot, slot + 1, (size_t)(&status->slots[--status->n_slots] - slot) * sizeof(*slot));
}

void status_add_undeclared(struct status *status, const char *name)
{
    (void)named_add(status->undeclared, status->n_undeclared, status->undeclared_capacity, name);
}

bool status_has_slot(const struct status *status, const char *name)
{
    return status_slot_position(status, name) != LSN_NONE ||
           named_find(status->undeclared, status->n_undeclared, name) != NULL;
}

void status_mark_unusable(struct status *status, const char *name)
{
    (void)named_add(status->unusable, status->n_unusable, status->unusable_capacity, name);
}

bool status_is_unusable(const struct status *status, const char *name)
{
    return named_find(status->unusable, status->n_unusable, name) != NULL;
}

void status_add_retained(struct status *status, const char *name)
{
    (void)text_copy(*list_append(status->retain, status->n_retain, status->retain_capacity),
                    LIMIT_NAME, name);
}
