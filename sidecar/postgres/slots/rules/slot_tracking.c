#include "sidecar/postgres/slots/rules/slot_tracking.h"

#include "base/list.h"

static bool is_newly_seen(const struct slot_scene *scene, const struct pg_slot_fact *slot)
{
    return slot_role_of(scene) == SLOT_ROLE_LEADER &&
           status_slot_position(scene->seen, slot->name) == LSN_NONE;
}

/* A slot is managed from the time when it exists as declared until it is gone or ignored. */
static void track_slot(const struct slot_records *records, const struct slot_scene *scene,
                       const struct pg_slot_fact *slot)
{
    const struct slot_spec *spec = slot_declared(scene, slot->name);
    if (spec != NULL && scene->use_slots && slot_matches(spec, slot)) {
        slots_mark(records->managed, slot->name);
        if (is_newly_seen(scene, slot))
            status_add_slot(records->seen, slot->name, scene->view->pg.position);
    } else if (spec == NULL && scene->config_known &&
               slots_is_members(scene->managed, slot->name) &&
               (slot_fact_is_ignored(scene, slot) ||
                slots_is_members(scene->members, slot->name))) {
        slots_forget(records->managed, slot->name);
    }
}

/* A declaration that was left out still keeps a member's slot from expiring. */
static void pin_member_slots(const struct slot_records *records, const struct slot_scene *scene)
{
    struct slot_member member;
    for (size_t i = 0; slots_member_at(scene->members, i, scene->view->now, scene->ttl_s, &member);
         i++) {
        const struct pg_slot_fact *slot = slots_find(scene->facts, member.name);
        bool left_out = json_object_get(scene->entries, member.name) != NULL &&
                        named_find(scene->specs->item, scene->specs->n, member.name) == NULL;
        if (slot != NULL && (left_out || slot_declared(scene, member.name) != NULL ||
                             slot_fact_is_ignored(scene, slot)))
            slots_pin(records->members, member.name);
    }
}

/* A name matters only while it is declared or in /status. */
static void prune_seen(const struct slot_records *records, const struct slot_scene *scene)
{
    struct status *seen = records->seen;
    size_t kept = 0;
    for (size_t i = 0; i < seen->n_slots; i++)
        if (slot_declared(scene, seen->slots[i].name) != NULL ||
            status_slot_position(scene->status, seen->slots[i].name) != LSN_NONE)
            seen->slots[kept++] = seen->slots[i];
    seen->n_slots = kept;
}

void slot_tracking_update(const struct slot_records *records, const struct slot_scene *scene)
{
    enum slot_role role = slot_role_of(scene);
    if (scene->view->pg.in_recovery)
        records->seen->n_slots = 0;
    if (role == SLOT_ROLE_NONE)
        return;
    for (size_t i = 0; i < scene->facts->n_slots; i++)
        track_slot(records, scene, &scene->facts->slots[i]);
    pin_member_slots(records, scene);
    prune_seen(records, scene);
    slots_forget_absent(records->managed, scene->facts);
    if (role == SLOT_ROLE_STANDBY) {
        slots_see_retained(records->members, scene->view, scene->status);
        slots_adopt_all(records->members, scene->facts);
    }
}
