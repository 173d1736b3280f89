#include "sidecar/postgres/slots/rules/slot_rules.h"

#include <string.h>

#include "base/list.h"
#include "base/text.h"
#include "sidecar/core/cascade.h"

enum { SYNC_SINCE = 170000 };

/* ---- facts ---- */

enum slot_role slot_role_of(const struct slot_scene *scene)
{
    const struct view *view = scene->view;
    if (view->pg.state != PG_UP || !scene->queryable)
        return SLOT_ROLE_NONE;
    if (!view_self_leads(view))
        return view->pg.in_recovery ? SLOT_ROLE_STANDBY : SLOT_ROLE_NONE;
    return view->pg.in_recovery == scene->standby_cluster ? SLOT_ROLE_LEADER : SLOT_ROLE_NONE;
}

static bool applies(const struct slot_scene *scene, const struct slot_spec *spec)
{
    if (scene->standby_cluster)
        return !spec->logical && spec->cluster != SLOT_PRIMARY_CLUSTER;
    return spec->cluster != SLOT_STANDBY_CLUSTER;
}

const struct slot_spec *slot_declared(const struct slot_scene *scene, const char *name)
{
    const struct slot_spec *spec = named_find(scene->specs->item, scene->specs->n, name);
    return spec != NULL && applies(scene, spec) ? spec : NULL;
}

bool slot_matches(const struct slot_spec *spec, const struct pg_slot_fact *slot)
{
    return spec->logical == !slot->physical && strcmp(spec->database, slot->database) == 0 &&
           strcmp(spec->plugin, slot->plugin) == 0;
}

static struct slot_spec spec_of(const struct pg_slot_fact *slot)
{
    struct slot_spec spec = { .logical = !slot->physical };
    text_copy(spec.name, sizeof(spec.name), slot->name);
    text_copy(spec.database, sizeof(spec.database), slot->database);
    text_copy(spec.plugin, sizeof(spec.plugin), slot->plugin);
    return spec;
}

bool slot_fact_is_ignored(const struct slot_scene *scene, const struct pg_slot_fact *slot)
{
    const struct slot_spec spec = spec_of(slot);
    return slot_is_ignored(scene->ignored, &spec);
}

static bool is_slot_of(const char *member, const char *name)
{
    char slot[LIMIT_NAME];
    member_slot_name(member, slot);
    return strcmp(slot, name) == 0;
}

static const struct member *member_of(const struct view *view, const char *slot)
{
    for (size_t i = 0; i < view->store.n_peers; i++) {
        const struct peer *peer = &view->store.peers[i];
        if (peer->has_key && is_slot_of(peer->member.name, slot))
            return &peer->member;
    }
    return NULL;
}

static bool streams_from_self(const struct view *view, const struct member *member)
{
    return member != NULL && strcmp(cascade_upstream(view, member->name), view->self) == 0;
}

static bool is_downstream(const struct view *view, const struct member *member)
{
    return member != NULL && !member->tags.nostream &&
           strcmp(member->tags.replicatefrom, view->self) == 0 &&
           strcmp(member->name, view->store.leader) != 0;
}

/* Feedback from behind an archive never reaches the primary, which then removes catalog rows. */
static bool reaches_primary(const struct view *view)
{
    const struct tags *tags = &view->tags;
    for (size_t hops = 0; hops <= view->store.n_peers && !tags->nostream; hops++) {
        const struct peer *upstream = view_peer(view, tags->replicatefrom);
        if (upstream == NULL || strcmp(upstream->member.name, view->store.leader) == 0)
            return true;
        tags = &upstream->member.tags;
    }
    return !tags->nostream;
}

static bool keeps_logical(const struct slot_scene *scene)
{
    return !scene->view->tags.nofailover && reaches_primary(scene->view);
}

/* By the tags, not by the present upstream: changing the method takes a restart. */
static bool can_synchronize(const struct slot_scene *scene)
{
    const struct tags *tags = &scene->view->tags;
    return scene->use_slots && !scene->standby_cluster && !tags->nostream &&
           tags->replicatefrom[0] == '\0';
}

static bool declares_logical(const struct slot_scene *scene)
{
    for (size_t i = 0; scene->use_slots && i < scene->specs->n; i++)
        if (scene->specs->item[i].logical && applies(scene, &scene->specs->item[i]))
            return true;
    return false;
}

/* The member's WAL has to begin before the slot's, or it cannot have a copy until the consumer moves on. */
static bool member_is_cloning(const struct view *view)
{
    for (size_t i = 0; i < view->store.n_peers; i++) {
        const struct peer *peer = &view->store.peers[i];
        if (peer->has_key && (peer->member.state == MEMBER_CREATING_REPLICA ||
                              peer->member.role == MEMBER_ROLE_UNINITIALIZED))
            return true;
    }
    return false;
}

/* ---- tasks ---- */

struct planning {
    const struct slot_scene *scene;
    const struct view *view;
    bool leads;
    struct slot_tasks *tasks;
};

static void add(struct planning *planning, struct slot_task task)
{
    task.permanent = slot_declared(planning->scene, task.slot.name) != NULL ||
                     slots_is_members(planning->scene->managed, task.slot.name);
    struct slot_tasks *tasks = planning->tasks;
    *list_append(tasks->item, tasks->n, tasks->room) = task;
}

static void add_act(struct planning *planning, enum slot_act act, const struct slot_spec *spec,
                    lsn_t lsn)
{
    add(planning, (struct slot_task){ .act = act, .slot = *spec, .lsn = lsn });
}

static void complain(struct planning *planning, const struct slot_spec *spec, const char *why)
{
    add(planning, (struct slot_task){ .act = SLOT_COMPLAIN, .slot = *spec, .why = why });
}

/* In recovery, only the synchronization itself can drop a synchronized slot. */
static void drop(struct planning *planning, const struct pg_slot_fact *slot, const char *why)
{
    const struct slot_spec spec = spec_of(slot);
    if (slot->active || planning->view->policy.pause)
        return;
    if (!slot->synced || !planning->view->pg.in_recovery)
        add(planning, (struct slot_task){ .act = SLOT_DROP, .slot = spec, .why = why });
    else if (planning->leads)
        complain(planning, &spec,
                 "PostgreSQL cannot drop it during recovery, and it retains WAL. Switch over; this "
                 "member then removes it");
    else if (!can_synchronize(planning->scene))
        add_act(planning, SLOT_UNLOAD, &spec, LSN_NONE);
}

static void advance(struct planning *planning, const struct pg_slot_fact *slot, lsn_t target)
{
    const struct pg_facts *facts = planning->scene->facts;
    const struct slot_spec spec = spec_of(slot);
    lsn_t position = slot->physical ? slot->restart_lsn : slot->confirmed_lsn;
    lsn_t end = facts->in_recovery ? facts->replayed : facts->location;
    if (target > end)
        target = end;
    if (!slot->active && position != LSN_NONE && position < target)
        add_act(planning, SLOT_ADVANCE, &spec, target);
}

/* A slot that its consumer uses elsewhere. Feedback from the time when it was used here would hold back
 * vacuum for ever, and only a new slot is rid of it. */
static void follow_physical(struct planning *planning, const struct pg_slot_fact *slot,
                            lsn_t target)
{
    if (target == LSN_NONE)
        return;
    if (slot->lost || slot->restart_lsn == LSN_NONE)
        drop(planning, slot, "it reserves no WAL, and is recreated");
    else if (slot->has_xmin && (planning->leads || planning->scene->facts->streaming) &&
             !planning->view->policy.pause)
        drop(planning, slot, "it holds back vacuum, and is recreated");
    else
        advance(planning, slot, target);
}

/* ---- on the leader ---- */

/* Member keys are not updated while etcd is unreachable. */
static lsn_t member_position(const struct slot_scene *scene, const struct member *member,
                             const char *slot)
{
    lsn_t acknowledged =
        scene->acknowledged != NULL ? status_slot_position(scene->acknowledged, slot) : LSN_NONE;
    return acknowledged != LSN_NONE ? acknowledged : member->xlog_location;
}

static void follow_cascaded(struct planning *planning, const struct pg_slot_fact *slot)
{
    const struct member *member = member_of(planning->view, slot->name);
    if (member != NULL && member->streaming && member->tags.replicatefrom[0] != '\0' &&
        !streams_from_self(planning->view, member))
        follow_physical(planning, slot, member_position(planning->scene, member, slot->name));
}

static void lead_physical(struct planning *planning, const struct slot_spec *spec,
                          const struct pg_slot_fact *slot)
{
    if (slot == NULL)
        add_act(planning, SLOT_CREATE, spec, LSN_NONE);
    else if (slot->lost)
        drop(planning, slot, "it was invalidated, and is recreated");
    else
        follow_cascaded(planning, slot);
}

/* A new slot in place of a lost one would make its consumer skip changes without an error. */
static bool was_left_behind(const struct slot_scene *scene, const char *name)
{
    return status_slot_position(scene->status, name) != LSN_NONE &&
           status_slot_position(scene->seen, name) == LSN_NONE;
}

static void lead_logical(struct planning *planning, const struct slot_spec *spec,
                         const struct pg_slot_fact *slot)
{
    const struct slot_scene *scene = planning->scene;
    if (slot == NULL && was_left_behind(scene, spec->name))
        complain(
            planning, spec,
            "this primary has no copy of it, and a new slot would skip changes. Switch over to "
            "a member that has it, or create it with pg_create_logical_replication_slot() and "
            "resynchronize its consumer");
    else if (slot == NULL && !(scene->await_clones && member_is_cloning(planning->view)))
        add_act(planning, SLOT_CREATE, spec, LSN_NONE);
    else if (slot != NULL && slot->lost)
        complain(planning, spec,
                 "it was invalidated. Drop it with pg_drop_replication_slot(), which has it "
                 "recreated, and resynchronize its consumer");
    else if (slot != NULL && scene->facts->server_version >= SYNC_SINCE && !slot->failover &&
             slot->confirmed_lsn != LSN_NONE && !planning->view->policy.pause)
        add_act(planning, SLOT_ADOPT, spec, LSN_NONE);
}

/* ---- on a standby ---- */

/* `wanted`: in case this member is promoted. `ours`: an existing slot may be dropped. */
static void keep_physical(struct planning *planning, const struct slot_spec *spec, bool wanted,
                          bool ours)
{
    const struct pg_slot_fact *slot = slots_find(planning->scene->facts, spec->name);
    const struct member *member = member_of(planning->view, spec->name);
    lsn_t target = status_slot_position(planning->scene->status, spec->name);
    bool downstream = planning->scene->use_slots && is_downstream(planning->view, member);
    if (downstream && target == LSN_NONE)
        target = member->xlog_location;
    if (slot == NULL) {
        if (downstream || (wanted && target != LSN_NONE))
            add_act(planning, SLOT_CREATE, spec, LSN_NONE);
    } else if (!slot->physical || !ours) {
        return;
    } else if (!downstream && !wanted) {
        drop(planning, slot, "this standby does not need it");
    } else if (slot->lost || !streams_from_self(planning->view, member)) {
        follow_physical(planning, slot, target);
    }
}

static bool streams_from_primary(const struct planning *planning)
{
    return planning->scene->facts->streaming && view_leader_is_primary(planning->view);
}

static void keep_synchronized(struct planning *planning, const struct slot_spec *spec,
                              const struct pg_slot_fact *slot, lsn_t target)
{
    bool streaming = streams_from_primary(planning);
    if (slot != NULL && slot->synced) {
        if (streaming && slot->confirmed_lsn < target && target <= planning->scene->facts->replayed)
            add_act(planning, SLOT_WAKE, spec, slot->confirmed_lsn);
        return;
    }
    if (streaming)
        add_act(planning, SLOT_SEED, spec, LSN_NONE);
    if (slot != NULL && !slot->lost) /* it serves until it is replaced */
        advance(planning, slot, target);
}

static void keep_copied(struct planning *planning, const struct slot_spec *spec,
                        const struct pg_slot_fact *slot, lsn_t target)
{
    if (slot != NULL && !slot->synced && !slot->lost)
        advance(planning, slot, target);
    else if (streams_from_primary(planning) && !planning->view->policy.pause)
        add_act(planning, SLOT_COPY, spec, LSN_NONE);
}

static void keep_logical(struct planning *planning, const struct slot_spec *spec,
                         const struct pg_slot_fact *slot)
{
    const struct slot_scene *scene = planning->scene;
    lsn_t target = status_slot_position(scene->status, spec->name);
    bool synced = slot != NULL && slot->synced;
    if (target == LSN_NONE || !scene->wal_logical || (slot != NULL && slot->active))
        return;
    if (!keeps_logical(scene)) {
        if (slot != NULL && view_leader_is_primary(planning->view))
            drop(planning, slot, "this standby keeps no logical slots");
    } else if (can_synchronize(scene) && (synced || scene->status->slot_sync)) {
        keep_synchronized(planning, spec, slot, target);
    } else {
        keep_copied(planning, spec, slot, target);
    }
}

/* ---- all slots ---- */

static bool may_drop_undeclared(const struct slot_scene *scene)
{
    return scene->use_slots && scene->config_known && !scene->specs->incomplete;
}

static void plan_declared(struct planning *planning, const struct slot_spec *spec)
{
    const struct slot_scene *scene = planning->scene;
    const struct pg_slot_fact *slot = slots_find(scene->facts, spec->name);
    if (!spec->logical && is_slot_of(planning->view->self, spec->name))
        return;
    if (spec->logical && member_of(planning->view, spec->name) != NULL)
        complain(planning, spec,
                 "a member's slot has this name; rename it in the setting \"slots\"");
    else if (slot != NULL && !slot_matches(spec, slot) &&
             (!slots_is_members(scene->managed, spec->name) || slot_fact_is_ignored(scene, slot)))
        complain(planning, spec,
                 "a slot of this name exists with another type, database or plugin; drop it, or "
                 "correct the setting \"slots\"");
    else if (slot != NULL && !slot_matches(spec, slot)) {
        if (scene->config_known)
            drop(planning, slot, "its declaration has changed");
    } else if (planning->leads && spec->logical)
        lead_logical(planning, spec, slot);
    else if (planning->leads)
        lead_physical(planning, spec, slot);
    else if (spec->logical)
        keep_logical(planning, spec, slot);
    else
        keep_physical(planning, spec, !planning->view->tags.nofailover, true);
}

static void plan_member(struct planning *planning, const struct slot_member *member)
{
    const struct slot_scene *scene = planning->scene;
    const struct pg_slot_fact *slot = slots_find(scene->facts, member->name);
    struct slot_spec spec = { .logical = false };
    text_copy(spec.name, sizeof(spec.name), member->name);
    if (planning->leads) {
        if (slot != NULL && slot->physical && member->made)
            follow_cascaded(planning, slot);
        return;
    }
    /* The leader decides how long an absent member is waited for. */
    bool wanted = scene->use_slots && scene->ttl_s > 0 && !planning->view->tags.nofailover &&
                  status_slot_position(scene->status, member->name) != LSN_NONE;
    bool ignored = slot != NULL && slot_fact_is_ignored(scene, slot);
    keep_physical(planning, &spec, wanted,
                  (member->made || member->expected) && (wanted || !ignored));
}

static void plan_undeclared(struct planning *planning, const struct pg_slot_fact *slot)
{
    const struct slot_scene *scene = planning->scene;
    bool managed = slots_is_members(scene->managed, slot->name);
    if ((!managed && !slot->stale) || slot_fact_is_ignored(scene, slot))
        return;
    if (managed) {
        if (may_drop_undeclared(scene))
            drop(planning, slot, "it is no longer declared");
    } else if (scene->facts->streaming && !planning->leads) {
        /* Before it streams, this member may become primary again, and nobody else has the slot. */
        drop(planning, slot,
             "it is left from this member's time as primary, and blocks slot "
             "synchronization");
    }
}

void slot_rules_plan(const struct slot_scene *scene, struct slot_tasks *tasks)
{
    enum slot_role role = slot_role_of(scene);
    struct planning planning = { scene, scene->view, role == SLOT_ROLE_LEADER, tasks };
    struct slot_member member;
    tasks->n = 0;
    bool uninformed = !scene->view->store.loaded && scene->view->store.n_peers == 0;
    if (role == SLOT_ROLE_NONE || uninformed || view_fresh_primary(scene->view))
        return;
    for (size_t i = 0; slots_member_at(scene->members, i, scene->view->now, scene->ttl_s, &member);
         i++)
        if (!scene->use_slots || slot_declared(scene, member.name) == NULL)
            plan_member(&planning, &member);
    for (size_t i = 0; scene->use_slots && i < scene->specs->n; i++)
        if (applies(scene, &scene->specs->item[i]))
            plan_declared(&planning, &scene->specs->item[i]);
    for (size_t i = 0; i < scene->facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &scene->facts->slots[i];
        bool members = slot->physical && (member_of(scene->view, slot->name) != NULL ||
                                          slots_is_members(scene->members, slot->name));
        if (!members && slot_declared(scene, slot->name) == NULL)
            plan_undeclared(&planning, slot);
    }
}

/* ---- parameters ---- */

static bool has_synchronized(const struct slot_scene *scene)
{
    for (size_t i = 0; i < scene->facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &scene->facts->slots[i];
        if (slot->synced && slots_is_members(scene->managed, slot->name))
            return true;
    }
    return false;
}

static bool has_downstream(const struct view *view)
{
    for (size_t i = 0; i < view->store.n_peers; i++)
        if (view->store.peers[i].has_key && is_downstream(view, &view->store.peers[i].member))
            return true;
    return false;
}

/* Synchronization outlasts the last declaration, because it has to drop its slots. */
struct slot_parameters slot_rules_parameters(const struct slot_scene *scene)
{
    bool declared = scene->wal_logical && declares_logical(scene);
    bool keeps = declared && keeps_logical(scene);
    bool sync = can_synchronize(scene) && (keeps || has_synchronized(scene));
    return (struct slot_parameters){
        .feedback = keeps || sync || (declared && has_downstream(scene->view)),
        .sync = sync,
    };
}

/* ---- /status ---- */

/* Standbys wait for `failover`. The position of a slot that was left behind stays as a record of it. */
static lsn_t logical_position(const struct slot_scene *scene, const struct slot_spec *spec,
                              const struct pg_slot_fact *slot)
{
    lsn_t former = status_slot_position(scene->status, spec->name);
    if (slot == NULL)
        return was_left_behind(scene, spec->name) ? former : LSN_NONE;
    if (!slot_matches(spec, slot))
        return LSN_NONE;
    bool awaits_adoption = scene->facts->server_version >= SYNC_SINCE && !slot->failover;
    return awaits_adoption ? former : slot->confirmed_lsn;
}

static lsn_t physical_position(const struct slot_scene *scene, const char *name)
{
    const struct pg_slot_fact *slot = slots_find(scene->facts, name);
    if (is_slot_of(scene->view->self, name))
        return scene->view->pg.position;
    return slot != NULL && slot->physical ? slot->restart_lsn : LSN_NONE;
}

static void add_member_status(const struct slot_scene *scene, const char *name,
                              struct status *status)
{
    if (slot_declared(scene, name) != NULL)
        return;
    status_add_slot(status, name, physical_position(scene, name));
    if (scene->ttl_s > 0)
        status_add_retained(status, name);
}

void slot_rules_status(const struct slot_scene *scene, struct status *status)
{
    struct slot_member member;
    status->n_slots = status->n_retain = 0;
    status->slot_sync = scene->facts->server_version >= SYNC_SINCE && declares_logical(scene);
    if (!scene->use_slots)
        return;
    for (size_t i = 0; i < scene->specs->n; i++) {
        const struct slot_spec *spec = &scene->specs->item[i];
        if (applies(scene, spec))
            status_add_slot(
                status, spec->name,
                spec->logical ? logical_position(scene, spec, slots_find(scene->facts, spec->name))
                              : physical_position(scene, spec->name));
    }
    member_slot_name(scene->view->self, member.name);
    add_member_status(scene, member.name, status);
    for (size_t i = 0; slots_member_at(scene->members, i, scene->view->now, scene->ttl_s, &member);
         i++)
        if (member.expected && slots_find(scene->facts, member.name) != NULL &&
            !is_slot_of(scene->view->self, member.name))
            add_member_status(scene, member.name, status);
}
