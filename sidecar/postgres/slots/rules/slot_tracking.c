#include "sidecar/postgres/slots/rules/slot_tracking.h"

#include <string.h>

#include "base/list.h"
#include "base/text.h"

void slot_tracking_redeclare(struct slot_specs *specs, const struct slot_specs *before)
{
    for (size_t i = 0; i < specs->n; i++) {
        struct slot_spec *spec = &specs->item[i];
        const struct slot_spec *old = named_find(before->item, before->n, spec->name);
        memcpy(spec->declared_database, spec->database, LIMIT_NAME);
        if (old != NULL)
            memcpy(spec->former_database,
                   old->former_database[0] != '\0' ||
                           text_equal(old->declared_database, spec->database)
                       ? old->former_database
                       : old->declared_database,
                   LIMIT_NAME);
    }
}

const struct slot_spec *slot_tracking_follow_renames(struct slot_specs *specs,
                                                     const struct slot_input *input)
{
    const struct slot_spec *renamed = NULL;
    for (size_t i = 0; i < specs->n; i++) {
        struct slot_spec *spec = &specs->item[i];
        const struct pg_slot_fact *slot = slots_find(input->facts, spec->name);
        memcpy(spec->database, spec->declared_database, LIMIT_NAME);
        if (slot == NULL || slot->physical || !spec->logical)
            continue;
        if (text_equal(slot->database, spec->database)) {
            spec->former_database[0] = '\0';
        } else if (!text_equal(slot->database, spec->former_database) &&
                   slots_is_managed(input->managed, spec->name)) {
            memcpy(spec->database, slot->database, LIMIT_NAME);
            renamed = spec;
        }
    }
    return renamed;
}

/* Starts managing a slot that exists as declared; stops if it is now ignored or a member's. */
static void track_slot(const struct slot_records *records, const struct slot_input *input,
                       const struct pg_slot_fact *slot)
{
    const struct slot_spec *spec = slot_find_declaration(input, slot->name);
    if (slots_task_role(input) == TASK_ROLE_LEAD)
        status_add_slot(records->seen, slot->name, input->view->pg.position);
    if (spec != NULL && input->use_slots && slot_matches_declaration(spec, slot)) {
        slots_start_managing(records->managed, slot->name);
    } else if (spec == NULL && input->config_known &&
               slots_is_managed(input->managed, slot->name) &&
               (slot_fact_is_ignored(input, slot) ||
                slots_is_managed(input->members, slot->name))) {
        slots_stop_managing(records->managed, slot->name);
    }
}

/* Keeps member slots from expiring if they are listed in ignore_slots or in the setting `slots`,
 * even by an invalid entry. */
static void exempt_slots_from_expiry(const struct slot_records *records,
                                     const struct slot_input *input)
{
    struct slot_member member;
    for (size_t i = 0; slots_member_at(input->members, i, input->view->now, input->ttl_s, &member);
         i++) {
        const struct pg_slot_fact *slot = slots_find(input->facts, member.name);
        bool left_out = json_object_get(input->entries, member.name) != NULL &&
                        named_find(input->specs->item, input->specs->n, member.name) == NULL;
        if (slot != NULL && (left_out || slot_find_declaration(input, member.name) != NULL ||
                             slot_fact_is_ignored(input, slot)))
            slots_exempt_from_expiry(records->members, member.name);
    }
}

/* Forgets that this primary has had a slot, once it is gone, undeclared and not in /status. An
 * older /status proves nothing, because a write that lists the slot may be on its way. */
static void prune_seen_slots(const struct slot_records *records, const struct slot_input *input)
{
    struct status *seen = records->seen;
    size_t kept = 0;
    for (size_t i = 0; i < seen->n_slots; i++)
        if (slot_find_declaration(input, seen->slots[i].name) != NULL ||
            status_has_slot(input->status, seen->slots[i].name) ||
            input->status->optime <= seen->slots[i].lsn ||
            slots_find(input->facts, seen->slots[i].name) != NULL)
            seen->slots[kept++] = seen->slots[i];
    seen->n_slots = kept;
}

/* An announced slot is this primary's own, also if its creation then fails. */
static void track_announced_slots(const struct slot_records *records,
                                  const struct slot_input *input)
{
    for (size_t i = records->announced->n_slots; i-- > 0;) {
        const char *name = records->announced->slots[i].name;
        status_add_slot(records->seen, name, input->view->pg.position);
        if (slot_find_declaration(input, name) == NULL ||
            slot_can_decode(slots_find(input->facts, name)))
            status_remove_slot(records->announced, name);
    }
}

void slot_tracking_update(const struct slot_records *records, const struct slot_input *input)
{
    enum task_role role = slots_task_role(input);
    if (input->view->pg.in_recovery || input->view->upgrade.files.stage == STAGE_LINKING)
        records->seen->n_slots = records->announced->n_slots = 0;
    if (role == TASK_ROLE_NONE)
        return;
    for (size_t i = 0; i < input->facts->n_slots; i++)
        track_slot(records, input, &input->facts->slots[i]);
    track_announced_slots(records, input);
    exempt_slots_from_expiry(records, input);
    prune_seen_slots(records, input);
    slots_stop_managing_absent(records->managed, input->facts);
    if (role == TASK_ROLE_FOLLOW) {
        slots_add_retained_members(records->members, input->view, input->status);
        slots_manage_by_member_name(records->members, input->facts);
    }
}
