#include "sidecar/postgres/slots/rules/slot_copies.h"

#include <string.h>

#include "base/text.h"
#include "json/json.h"

struct slot_copies slot_copies_compare(const struct slot_input *input)
{
    struct slot_copies copies = { "", "" };
    if (!input->use_slots || view_self_leads(input->view) || !input->status->reports_unusable)
        return copies;
    for (size_t i = input->specs->n; i-- > 0;) {
        const struct slot_spec *spec = slot_find_declaration(input, input->specs->item[i].name);
        if (spec == NULL || !spec->logical)
            continue;
        bool has_copy = slot_can_decode(slots_find(input->facts, spec->name));
        bool primary_can_use = !status_is_unusable(input->status, spec->name);
        bool announced = status_slot_position(input->status, spec->name) == SLOT_ANNOUNCED;
        if (!has_copy && (primary_can_use || announced))
            copies.lacks = spec->name;
        if (has_copy && !primary_can_use)
            copies.saves = spec->name;
    }
    return copies;
}

/* A subscriber names the slot of a table's first copy pg_SUBSCRIPTION_sync_TABLE_SYSTEM. */
static bool is_table_synchronization(const char *name)
{
    return text_starts_with(name, "pg_") && name[3] >= '0' && name[3] <= '9' &&
           text_starts_with(name + 3 + strspn(name + 3, "0123456789"), "_sync_");
}

/* A slot whose declaration has been removed is about to be dropped. */
static bool is_undeclared(const struct slot_input *input, const struct pg_slot_fact *slot)
{
    return slot->failover && !slot->lost && json_object_get(input->entries, slot->name) == NULL &&
           !slots_is_managed(input->managed, slot->name) && !slot_fact_is_ignored(input, slot) &&
           !is_table_synchronization(slot->name) &&
           !text_starts_with(slot->name, SLOT_RESERVED_PREFIX);
}

size_t slot_copies_find_undeclared(const struct slot_input *input,
                                   const struct pg_slot_fact **ret_first)
{
    size_t n = 0;
    if (slots_task_role(input) != TASK_ROLE_LEAD || input->leader_is_standby)
        return 0;
    for (size_t i = 0; i < input->facts->n_slots; i++)
        if (is_undeclared(input, &input->facts->slots[i]) && n++ == 0)
            *ret_first = &input->facts->slots[i];
    return n;
}
