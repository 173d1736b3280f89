#include "sidecar/postgres/slots/rules/slot_owners.h"

#include <string.h>

#include "base/list.h"
#include "base/text.h"
#include "cluster/member.h"

/* ---- members ---- */

/* True for a valid slot name. Names from etcd and from disk are used unquoted in SQL. */
static bool is_slot_name(const char *name)
{
    return name[0] != '\0' && name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")] == '\0';
}

static struct owner *find_owner(const struct slots *slots, const char *name)
{
    return named_find(slots->owners, slots->n, name);
}

static struct owner *find_or_add_owner(struct slots *slots, const char *name, struct mono now)
{
    struct owner *owner = find_owner(slots, name);
    if (owner != NULL)
        return owner;
    owner = named_add(slots->owners, slots->n, slots->capacity, name);
    owner->known_at = now;
    return owner;
}

static void remove_owner(struct slots *slots, struct owner *owner)
{
    size_t after = (size_t)(&slots->owners[--slots->n] - owner);
    memmove(owner, owner + 1, after * sizeof(*owner));
}

static bool is_within_slot_ttl(const struct owner *owner, struct mono now, int64_t ttl_s)
{
    return !owner->gone && mono_diff(now, owner->known_at) <= ttl_s * 1000;
}

static void set_member_present(struct slots *slots, const char *member, struct mono now)
{
    char name[LIMIT_NAME];
    member_slot_name(member, name);
    struct owner *owner = find_or_add_owner(slots, name, now);
    owner->known_at = now;
    owner->present = owner->seen = true;
    owner->gone = false;
}

static void set_no_slot_needed(struct slots *slots, const char *member)
{
    char name[LIMIT_NAME];
    member_slot_name(member, name);
    struct owner *owner = find_owner(slots, name);
    if (owner != NULL)
        owner->gone = true;
}

/* True if /sync names another member as leader. After a power failure, that may be the only sign of
 * the former leader. A name with a slash stands for a /sync that could not be parsed. */
static bool sync_key_has_other_leader(const struct view *view)
{
    const char *leader = view->dcs.sync.leader;
    return sync_mode_is_active(&view->dcs.sync) && strcmp(leader, view->self) != 0 &&
           strchr(leader, '/') == NULL;
}

/* True if the view's member list is full, so that a member missing from it may still be present. */
static bool member_list_is_full(const struct dcs_view *dcs)
{
    return dcs->n_peers == LIMIT_MEMBERS && dcs->peers[LIMIT_MEMBERS - 1].has_key;
}

/* Resets the per-cycle flags. Restarts the member_slots_ttl timers while the cluster is paused, or
 * while the member list may be incomplete. */
static void reset_cycle_flags(struct slots *slots, const struct view *view, int64_t ttl_s)
{
    for (size_t i = 0; i < slots->n; i++) {
        struct owner *owner = &slots->owners[i];
        owner->present = owner->pinned = false;
        if ((view->policy.pause && is_within_slot_ttl(owner, view->now, ttl_s)) ||
            (member_list_is_full(&view->dcs) && owner->managed && !owner->gone))
            owner->known_at = view->now;
    }
}

void slots_update_members(struct slots *slots, const struct view *view, int64_t ttl_s)
{
    const struct dcs_view *dcs = &view->dcs;
    slots->now = view->now;
    reset_cycle_flags(slots, view, ttl_s);
    if (sync_key_has_other_leader(view))
        set_member_present(slots, dcs->sync.leader, view->now);
    for (size_t i = 0; i < dcs->n_peers; i++) {
        const struct member *member = &dcs->peers[i].member;
        if (dcs->peers[i].has_key && member->tags.nostream)
            set_no_slot_needed(slots, member->name);
        else if (dcs->peers[i].has_key)
            set_member_present(slots, member->name, view->now);
    }
    for (size_t i = slots->n; i-- > 0;)
        if (!slots->owners[i].managed && !is_within_slot_ttl(&slots->owners[i], view->now, ttl_s))
            remove_owner(slots, &slots->owners[i]);
}

void slots_add_retained_members(struct slots *slots, const struct view *view,
                                const struct status *status)
{
    char own[LIMIT_NAME];
    member_slot_name(view->self, own);
    for (size_t i = 0; i < status->n_retain; i++) {
        const char *name = status->retain[i];
        if (is_slot_name(name) && strcmp(name, own) != 0)
            find_or_add_owner(slots, name, view->now)->seen = true;
    }
}

void slots_exempt_from_expiry(struct slots *slots, const char *name)
{
    struct owner *owner = find_owner(slots, name);
    if (owner != NULL)
        owner->pinned = true;
}

bool slots_member_at(const struct slots *slots, size_t index, struct mono now, int64_t ttl_s,
                     struct slot_member *ret_member)
{
    if (!slots->read || index >= slots->n)
        return false;
    const struct owner *owner = &slots->owners[index];
    memcpy(ret_member->name, owner->name, sizeof(ret_member->name));
    ret_member->managed = owner->managed;
    ret_member->expected = is_within_slot_ttl(owner, now, ttl_s);
    return true;
}

/* ---- ownership ---- */

void slot_owners_set_managed(struct slots *slots, const char *name, struct mono now)
{
    if (is_slot_name(name))
        find_or_add_owner(slots, name, now)->managed = true;
}

bool slots_is_managed(const struct slots *slots, const char *name)
{
    const struct owner *owner = find_owner(slots, name);
    return owner != NULL && owner->managed;
}

void slots_start_managing(struct slots *slots, const char *name)
{
    slots->unsaved |= !slots_is_managed(slots, name);
    slot_owners_set_managed(slots, name, slots->now);
}

void slots_stop_managing(struct slots *slots, const char *name)
{
    struct owner *owner = find_owner(slots, name);
    if (owner == NULL)
        return;
    slots->unsaved |= owner->managed;
    owner->managed = false;
    if (!owner->seen)
        remove_owner(slots, owner);
}

bool slots_expire_now(struct slots *slots, const char *name)
{
    struct owner *owner = find_owner(slots, name);
    if (owner != NULL)
        owner->gone = true;
    return owner != NULL && owner->managed;
}

/* ---- planning ---- */

const struct pg_slot_fact *slots_find(const struct pg_facts *facts, const char *name)
{
    return named_find(facts->slots, facts->n_slots, name);
}

void slots_manage_active_member_slots(struct slots *slots, const struct pg_facts *facts)
{
    for (size_t i = 0; i < slots->n; i++) {
        const struct pg_slot_fact *slot = slots_find(facts, slots->owners[i].name);
        if (slots->owners[i].present && slot != NULL && slot->physical && slot->active)
            slots->owners[i].managed = true;
    }
}

void slots_stop_managing_absent(struct slots *slots, const struct pg_facts *facts)
{
    for (size_t i = slots->n; i-- > 0;)
        if (slots_find(facts, slots->owners[i].name) == NULL)
            slots_stop_managing(slots, slots->owners[i].name);
}

void slots_manage_by_member_name(struct slots *slots, const struct pg_facts *facts)
{
    slots_stop_managing_absent(slots, facts);
    for (size_t i = 0; i < slots->n; i++) {
        const struct pg_slot_fact *slot = slots_find(facts, slots->owners[i].name);
        if (slots->owners[i].seen && slot != NULL && slot->physical)
            slots_start_managing(slots, slot->name);
    }
}

static void plan_slot_creation(struct slot_plan *plan, const char *name)
{
    if (plan->n_create < LIMIT_MEMBERS)
        text_copy(plan->create[plan->n_create++], LIMIT_NAME, name);
}

static void plan_drop_if_inactive(struct slot_plan *plan, const struct pg_slot_fact *slot)
{
    if (!slot->active && plan->n_drop < LIMIT_MEMBERS)
        text_copy(plan->drop[plan->n_drop++], LIMIT_NAME, slot->name);
}

static void plan_drop_if_physical(struct slot_plan *plan, const struct pg_slot_fact *slot)
{
    if (slot->physical)
        plan_drop_if_inactive(plan, slot);
}

void slots_plan(const struct slots *slots, struct mono now, const struct pg_facts *facts,
                int64_t ttl_s, struct slot_plan *ret_plan)
{
    struct slot_plan plan = { .n_create = 0 };
    for (size_t i = 0; slots->read && i < slots->n; i++) {
        const struct owner *owner = &slots->owners[i];
        const struct pg_slot_fact *slot = slots_find(facts, owner->name);
        bool expected = is_within_slot_ttl(owner, now, ttl_s);
        if (slot == NULL && expected && owner->seen)
            plan_slot_creation(&plan, owner->name);
        /* Drop an invalidated slot, for the next plan to recreate, only if its member is present.
         * For an absent member, the new slot would fill the disk again. */
        else if (slot != NULL && owner->managed &&
                 ((!expected && !owner->pinned) || (slot->lost && owner->present)))
            plan_drop_if_physical(&plan, slot);
    }
    *ret_plan = plan;
}
