#include "sidecar/postgres/slots/rules/slot_rules.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/list.h"
#include "base/text.h"
#include "sidecar/core/rejoin/cascade.h"

#define SPARE_PREFIX SLOT_RESERVED_PREFIX "spare_"

enum { SLOT_SYNC_MIN_VERSION = 170000 };

/* ---- facts ---- */

enum task_role slots_task_role(const struct slot_input *input)
{
    const struct view *view = input->view;
    if (view->pg.state != PG_UP || !input->queryable)
        return TASK_ROLE_NONE;
    if (!view_self_leads(view))
        return view->pg.in_recovery ? TASK_ROLE_FOLLOW : TASK_ROLE_NONE;
    return view->pg.in_recovery == input->leader_is_standby ? TASK_ROLE_LEAD : TASK_ROLE_NONE;
}

static bool applies_to_cluster(const struct slot_input *input, const struct slot_spec *spec)
{
    if (input->leader_is_standby)
        return !spec->logical && spec->cluster != SLOT_PRIMARY_CLUSTER;
    return spec->cluster != SLOT_STANDBY_CLUSTER;
}

const struct slot_spec *slot_find_declaration(const struct slot_input *input, const char *name)
{
    const struct slot_spec *spec = named_find(input->specs->item, input->specs->n, name);
    return spec != NULL && applies_to_cluster(input, spec) ? spec : NULL;
}

bool slot_matches_declaration(const struct slot_spec *spec, const struct pg_slot_fact *slot)
{
    return spec->logical == !slot->physical && strcmp(spec->database, slot->database) == 0 &&
           strcmp(spec->plugin, slot->plugin) == 0;
}

bool slot_can_decode(const struct pg_slot_fact *slot)
{
    return slot != NULL && !slot->physical && !slot->lost && slot->confirmed_lsn != LSN_NONE;
}

/* A slot's name may leave no room for a prefix, so this has its FNV-1a hash. */
const char *slot_spare_name(const char *slot, char ret_name[LIMIT_NAME])
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (; *slot != '\0'; slot++)
        hash = (hash ^ (unsigned char)*slot) * UINT64_C(0x100000001b3);
    (void)snprintf(ret_name, LIMIT_NAME, SPARE_PREFIX "%016" PRIx64, hash);
    return ret_name;
}

static struct slot_spec spec_from_slot(const struct pg_slot_fact *slot)
{
    struct slot_spec spec = { .logical = !slot->physical };
    text_copy(spec.name, sizeof(spec.name), slot->name);
    text_copy(spec.database, sizeof(spec.database), slot->database);
    text_copy(spec.plugin, sizeof(spec.plugin), slot->plugin);
    return spec;
}

bool slot_fact_is_ignored(const struct slot_input *input, const struct pg_slot_fact *slot)
{
    const struct slot_spec spec = spec_from_slot(slot);
    return slot_is_ignored(input->ignored, &spec);
}

static bool is_members_slot_name(const char *member, const char *name)
{
    char slot[LIMIT_NAME];
    member_slot_name(member, slot);
    return strcmp(slot, name) == 0;
}

static const struct member *find_member_by_slot(const struct view *view, const char *slot)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (peer->has_key && is_members_slot_name(peer->member.name, slot))
            return &peer->member;
    }
    return NULL;
}

static bool streams_from_self(const struct view *view, const struct member *member)
{
    return member != NULL && strcmp(cascade_upstream(view, member->name), view->self) == 0;
}

static bool replicates_from_self(const struct view *view, const struct member *member)
{
    return member != NULL && !member->tags.nostream &&
           strcmp(member->tags.replicatefrom, view->self) == 0 &&
           strcmp(member->name, view->dcs.leader) != 0;
}

/* False if this member, or a member between it and the primary, reads only from the archive. Its
 * hot standby feedback then never reaches the primary, which may remove catalog rows. */
static bool feedback_reaches_primary(const struct view *view)
{
    const struct tags *tags = &view->tags;
    for (size_t hops = 0; hops <= view->dcs.n_peers && !tags->nostream; hops++) {
        const struct peer *upstream = view_peer(view, tags->replicatefrom);
        if (upstream == NULL || strcmp(upstream->member.name, view->dcs.leader) == 0)
            return true;
        tags = &upstream->member.tags;
    }
    return !tags->nostream;
}

static bool keeps_logical_slots(const struct slot_input *input)
{
    return !input->view->tags.nofailover && feedback_reaches_primary(input->view);
}

/* True if this standby can use PostgreSQL's slot synchronization. The tags decide, not the current
 * upstream, because switching between synchronizing and copying slots needs a restart. */
static bool can_use_slot_sync(const struct slot_input *input)
{
    const struct tags *tags = &input->view->tags;
    return input->use_slots && !input->leader_is_standby && !tags->nostream &&
           tags->replicatefrom[0] == '\0';
}

static bool has_declared_logical_slot(const struct slot_input *input)
{
    for (size_t i = 0; input->use_slots && i < input->specs->n; i++)
        if (input->specs->item[i].logical && applies_to_cluster(input, &input->specs->item[i]))
            return true;
    return false;
}

/* True if a member is being cloned. A new logical slot waits for that, since a member whose WAL
 * begins after the slot's restart_lsn cannot copy the slot until the consumer advances. */
static bool member_is_cloning(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++) {
        const struct peer *peer = &view->dcs.peers[i];
        if (peer->has_key && (peer->member.state == MEMBER_CREATING_REPLICA ||
                              peer->member.role == MEMBER_ROLE_UNINITIALIZED))
            return true;
    }
    return false;
}

/* ---- tasks ---- */

/* At most so many slots would a synchronization create on this standby. */
static size_t count_uncopied_slots(const struct slot_input *input)
{
    size_t n = 0;
    for (size_t i = 0; i < input->specs->n; i++)
        n += input->specs->item[i].logical &&
             slots_find(input->facts, input->specs->item[i].name) == NULL;
    for (size_t i = 0; i < input->status->n_undeclared; i++)
        n += slots_find(input->facts, input->status->undeclared[i].name) == NULL;
    return n;
}

struct planning {
    const struct slot_input *input;
    const struct view *view;
    bool leads;
    struct slot_tasks *tasks;
    size_t uncopied;
};

static void add_task(struct planning *planning, struct slot_task task)
{
    task.permanent = slot_find_declaration(planning->input, task.slot.name) != NULL ||
                     slots_is_managed(planning->input->managed, task.slot.name);
    task.room = planning->uncopied;
    struct slot_tasks *tasks = planning->tasks;
    *list_append(tasks->item, tasks->n, tasks->capacity) = task;
}

static void add_action(struct planning *planning, enum slot_action act,
                       const struct slot_spec *spec, lsn_t lsn)
{
    add_task(planning, (struct slot_task){ .action = act, .slot = *spec, .lsn = lsn });
}

static void plan_alarm(struct planning *planning, const struct slot_spec *spec, const char *why)
{
    add_task(planning, (struct slot_task){ .action = SLOT_RAISE_ALARM, .slot = *spec, .why = why });
}

/* Plans to drop an inactive slot. In recovery, SQL cannot drop a synchronized slot. */
static void plan_drop(struct planning *planning, const struct pg_slot_fact *slot, const char *why)
{
    struct slot_spec spec = spec_from_slot(slot);
    const struct slot_spec *declared = slot_find_declaration(planning->input, slot->name);
    if (declared != NULL && spec.logical)
        memcpy(spec.declared_database, declared->database, LIMIT_NAME);
    if (slot->active || planning->view->policy.pause)
        return;
    if (!slot->synced || !planning->view->pg.in_recovery)
        add_task(planning, (struct slot_task){ .action = SLOT_DROP, .slot = spec, .why = why });
    else if (planning->leads)
        plan_alarm(
            planning, &spec,
            "PostgreSQL cannot drop it during recovery, and it retains WAL. Switch over; this "
            "member then removes it");
    else if (!can_use_slot_sync(planning->input))
        add_action(planning, SLOT_REMOVE_FILES, &spec, LSN_NONE);
}

static void plan_advance(struct planning *planning, const struct pg_slot_fact *slot, lsn_t target)
{
    const struct pg_facts *facts = planning->input->facts;
    const struct slot_spec spec = spec_from_slot(slot);
    lsn_t position = slot->physical ? slot->restart_lsn : slot->confirmed_lsn;
    lsn_t end = facts->in_recovery ? facts->replayed : facts->location;
    if (target > end)
        target = end;
    if (!slot->active && position != LSN_NONE && position < target)
        add_action(planning, SLOT_ADVANCE, &spec, target);
}

/* Advances a slot whose consumer streams from another member. An xmin left from earlier use on this
 * member would hold back vacuum forever, and only recreating the slot clears it. */
static void plan_physical_advance(struct planning *planning, const struct pg_slot_fact *slot,
                                  lsn_t target)
{
    if (target == LSN_NONE)
        return;
    if (slot->lost || slot->restart_lsn == LSN_NONE)
        plan_drop(planning, slot, "it reserves no WAL, and is recreated");
    else if (slot->has_xmin && (planning->leads || planning->input->facts->streaming) &&
             !planning->view->policy.pause)
        plan_drop(planning, slot, "it holds back vacuum, and is recreated");
    else
        plan_advance(planning, slot, target);
}

/* ---- on the leader ---- */

/* Returns a member's WAL position, from its failsafe reply if any, else from its member key. */
static lsn_t member_wal_position(const struct slot_input *input, const struct member *member,
                                 const char *slot)
{
    lsn_t acknowledged =
        input->acknowledged != NULL ? status_slot_position(input->acknowledged, slot) : LSN_NONE;
    return acknowledged != LSN_NONE ? acknowledged : member->xlog_location;
}

static void plan_cascaded_advance(struct planning *planning, const struct pg_slot_fact *slot)
{
    const struct member *member = find_member_by_slot(planning->view, slot->name);
    if (member != NULL && member->streaming && member->tags.replicatefrom[0] != '\0' &&
        !streams_from_self(planning->view, member))
        plan_physical_advance(planning, slot,
                              member_wal_position(planning->input, member, slot->name));
}

static void plan_leader_physical(struct planning *planning, const struct slot_spec *spec,
                                 const struct pg_slot_fact *slot)
{
    if (slot == NULL)
        add_action(planning, SLOT_CREATE, spec, LSN_NONE);
    else if (slot->lost)
        plan_drop(planning, slot, "it was invalidated, and is recreated");
    else
        plan_cascaded_advance(planning, slot);
}

/* True if /status lists the slot but this primary has never had it. A new slot in its place would
 * make the consumer skip changes without an error. */
static bool was_lost_in_failover(const struct slot_input *input, const char *name)
{
    return status_has_slot(input->status, name) && !status_has_slot(input->seen, name);
}

static const char *member_with_copy(const struct view *view, const char *slot)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key && text_equal(view->dcs.peers[i].member.saves_slot, slot))
            return view->dcs.peers[i].member.name;
    return NULL;
}

/* A logical slot is created only once /status lists it, so that every successor knows that a
 * consumer may have used it. A trial comes first, so that a slot which cannot be created yet is not
 * taken for a lost one. */
static void plan_logical_creation(struct planning *planning, const struct slot_spec *spec)
{
    const struct slot_input *input = planning->input;
    bool trial = !status_has_slot(input->announced, spec->name);
    bool waits = trial ? view_failover_due(planning->view) ||
                             (input->await_clones && member_is_cloning(planning->view))
                       : status_slot_position(input->status, spec->name) != SLOT_ANNOUNCED;
    if (!waits)
        add_task(planning,
                 (struct slot_task){ .action = SLOT_CREATE, .slot = *spec, .trial = trial });
}

static void plan_leader_logical(struct planning *planning, const struct slot_spec *spec,
                                const struct pg_slot_fact *slot)
{
    const struct slot_input *input = planning->input;
    if (slot == NULL && was_lost_in_failover(input, spec->name))
        add_task(
            planning,
            (struct slot_task){
                .action = SLOT_RAISE_ALARM,
                .slot = *spec,
                .why =
                    "this primary has no copy of it, and a new slot would skip changes. Switch over to "
                    "a member that has it, or create it with pg_create_logical_replication_slot() and "
                    "resynchronize its consumer",
                .keeper = member_with_copy(planning->view, spec->name) });
    else if (slot == NULL)
        plan_logical_creation(planning, spec);
    else if (slot->lost)
        plan_alarm(planning, spec,
                   "it was invalidated. Drop it with pg_drop_replication_slot(), which has it "
                   "recreated, and resynchronize its consumer");
    else if (input->facts->server_version >= SLOT_SYNC_MIN_VERSION && !slot->failover &&
             slot->confirmed_lsn != LSN_NONE && !planning->view->policy.pause)
        add_action(planning, SLOT_ENABLE_FAILOVER, spec, LSN_NONE);
}

/* ---- on a standby ---- */

/* Plans a physical slot on a standby. `wanted`: this member needs the slot in case it is promoted.
 * `ours`: pgvigil may drop or advance an existing slot. */
static void plan_standby_physical(struct planning *planning, const struct slot_spec *spec,
                                  bool wanted, bool ours)
{
    const struct pg_slot_fact *slot = slots_find(planning->input->facts, spec->name);
    const struct member *member = find_member_by_slot(planning->view, spec->name);
    lsn_t target = status_slot_position(planning->input->status, spec->name);
    bool downstream = planning->input->use_slots && replicates_from_self(planning->view, member);
    if (downstream && target == LSN_NONE)
        target = member->xlog_location;
    if (slot == NULL) {
        if (downstream || (wanted && target != LSN_NONE))
            add_action(planning, SLOT_CREATE, spec, LSN_NONE);
    } else if (!slot->physical || !ours) {
        return;
    } else if (!downstream && !wanted) {
        plan_drop(planning, slot, "this standby does not need it");
    } else if (slot->lost || !streams_from_self(planning->view, member)) {
        plan_physical_advance(planning, slot, target);
    }
}

static bool streams_from_primary(const struct planning *planning)
{
    return planning->input->facts->streaming && view_leader_is_primary(planning->view);
}

static void plan_slot_sync(struct planning *planning, const struct slot_spec *spec,
                           const struct pg_slot_fact *slot, lsn_t target)
{
    bool streaming = streams_from_primary(planning);
    if (slot != NULL && slot->synced) {
        if (streaming && slot->confirmed_lsn < target && target <= planning->input->facts->replayed)
            add_action(planning, SLOT_WAKE_SYNC, spec, slot->confirmed_lsn);
        return;
    }
    if (streaming)
        add_action(planning, SLOT_SEED, spec, LSN_NONE);
    if (slot != NULL && !slot->lost) /* keep the local slot usable until it is replaced */
        plan_advance(planning, slot, target);
}

static void plan_slot_copy(struct planning *planning, const struct slot_spec *spec,
                           const struct pg_slot_fact *slot, lsn_t target)
{
    if (slot != NULL && !slot->synced && !slot->lost)
        plan_advance(planning, slot, target);
    else if (streams_from_primary(planning) && !planning->view->policy.pause)
        add_action(planning, SLOT_COPY, spec, LSN_NONE);
}

static void plan_standby_logical(struct planning *planning, const struct slot_spec *spec,
                                 const struct pg_slot_fact *slot)
{
    const struct slot_input *input = planning->input;
    lsn_t target = status_slot_position(input->status, spec->name);
    bool synced = slot != NULL && slot->synced;
    if (target <= SLOT_ANNOUNCED || !input->wal_logical || (slot != NULL && slot->active))
        return;
    if (!keeps_logical_slots(input)) {
        if (slot != NULL && view_leader_is_primary(planning->view))
            plan_drop(planning, slot, "this standby keeps no logical slots");
    } else if (can_use_slot_sync(input) && (synced || input->status->slot_sync)) {
        plan_slot_sync(planning, spec, slot, target);
    } else {
        plan_slot_copy(planning, spec, slot, target);
    }
}

/* ---- all slots ---- */

static bool may_drop_undeclared(const struct slot_input *input)
{
    return input->use_slots && input->config_known && !input->specs->incomplete;
}

static void plan_declared_slot(struct planning *planning, const struct slot_spec *spec)
{
    const struct slot_input *input = planning->input;
    const struct pg_slot_fact *slot = slots_find(input->facts, spec->name);
    if (!spec->logical && is_members_slot_name(planning->view->self, spec->name))
        return;
    char spare[LIMIT_NAME];
    if (spec->logical && slots_find(input->facts, slot_spare_name(spec->name, spare)) != NULL)
        add_action(planning, SLOT_SETTLE_SPARE, spec, LSN_NONE);
    else if (spec->logical && find_member_by_slot(planning->view, spec->name) != NULL)
        plan_alarm(planning, spec,
                   "a member's slot has this name; rename it in the setting \"slots\"");
    else if (slot != NULL && !slot_matches_declaration(spec, slot) &&
             (!slots_is_managed(input->managed, spec->name) || slot_fact_is_ignored(input, slot)))
        plan_alarm(planning, spec,
                   "a slot of this name exists with another type, database or plugin; drop it, or "
                   "correct the setting \"slots\"");
    else if (slot != NULL && !slot_matches_declaration(spec, slot)) {
        if (input->config_known)
            plan_drop(planning, slot, "its declaration has changed");
    } else if (planning->leads && spec->logical)
        plan_leader_logical(planning, spec, slot);
    else if (planning->leads)
        plan_leader_physical(planning, spec, slot);
    else if (spec->logical)
        plan_standby_logical(planning, spec, slot);
    else
        plan_standby_physical(planning, spec, !planning->view->tags.nofailover, true);
}

static void plan_member_slot(struct planning *planning, const struct slot_member *member)
{
    const struct slot_input *input = planning->input;
    const struct pg_slot_fact *slot = slots_find(input->facts, member->name);
    struct slot_spec spec = { .logical = false };
    text_copy(spec.name, sizeof(spec.name), member->name);
    if (planning->leads) {
        if (slot == NULL || !slot->physical || !member->managed)
            return;
        if (input->use_slots || !input->config_known || slot_fact_is_ignored(input, slot) ||
            json_object_get(input->entries, member->name) != NULL)
            plan_cascaded_advance(planning, slot);
        else
            plan_drop(planning, slot, "use_slots is off");
        return;
    }
    /* Keep the slot as long as the leader lists it in /status. */
    bool wanted = input->use_slots && input->ttl_s > 0 && !planning->view->tags.nofailover &&
                  status_slot_position(input->status, member->name) != LSN_NONE;
    bool ignored = slot != NULL && slot_fact_is_ignored(input, slot);
    plan_standby_physical(planning, &spec, wanted,
                          (member->managed || member->expected) && (wanted || !ignored));
}

static bool is_spare_of_declared_slot(const struct slot_input *input, const char *name)
{
    char spare[LIMIT_NAME];
    for (size_t i = 0; i < input->specs->n; i++) {
        const struct slot_spec *spec = &input->specs->item[i];
        if (spec->logical && applies_to_cluster(input, spec) &&
            text_equal(slot_spare_name(spec->name, spare), name))
            return true;
    }
    return false;
}

static void plan_undeclared_slot(struct planning *planning, const struct pg_slot_fact *slot)
{
    const struct slot_input *input = planning->input;
    bool managed = text_starts_with(slot->name, SPARE_PREFIX)
                       ? !is_spare_of_declared_slot(input, slot->name)
                       : slots_is_managed(input->managed, slot->name);
    if ((!managed && !slot->stale) || slot_fact_is_ignored(input, slot))
        return;
    if (managed) {
        if (may_drop_undeclared(input))
            plan_drop(planning, slot, "it is no longer declared");
    } else if (input->facts->streaming && !planning->leads) {
        /* Drop it only once streaming: until then, this member may become primary again and would
         * have the only copy of the slot. */
        plan_drop(planning, slot,
                  "it is left from this member's time as primary, and blocks slot "
                  "synchronization");
    }
}

void slot_rules_plan(const struct slot_input *input, struct slot_tasks *tasks)
{
    enum task_role role = slots_task_role(input);
    struct planning planning = { input, input->view, role == TASK_ROLE_LEAD, tasks,
                                 count_uncopied_slots(input) };
    struct slot_member member;
    tasks->n = 0;
    bool no_cluster_state = !input->view->dcs.loaded && input->view->dcs.n_peers == 0;
    if (role == TASK_ROLE_NONE || no_cluster_state || view_just_promoted(input->view))
        return;
    for (size_t i = 0; slots_member_at(input->members, i, input->view->now, input->ttl_s, &member);
         i++)
        if (!input->use_slots || slot_find_declaration(input, member.name) == NULL)
            plan_member_slot(&planning, &member);
    for (size_t i = 0; input->use_slots && i < input->specs->n; i++)
        if (applies_to_cluster(input, &input->specs->item[i]))
            plan_declared_slot(&planning, &input->specs->item[i]);
    for (size_t i = 0; i < input->facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &input->facts->slots[i];
        bool is_member_slot =
            slot->physical && (find_member_by_slot(input->view, slot->name) != NULL ||
                               slots_is_managed(input->members, slot->name));
        if (!is_member_slot && slot_find_declaration(input, slot->name) == NULL)
            plan_undeclared_slot(&planning, slot);
    }
}

/* ---- parameters ---- */

static bool has_synchronized_slots(const struct slot_input *input)
{
    for (size_t i = 0; i < input->facts->n_slots; i++) {
        const struct pg_slot_fact *slot = &input->facts->slots[i];
        if (slot->synced && slots_is_managed(input->managed, slot->name))
            return true;
    }
    return false;
}

static bool has_cascading_standby(const struct view *view)
{
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        if (view->dcs.peers[i].has_key && replicates_from_self(view, &view->dcs.peers[i].member))
            return true;
    return false;
}

struct slot_parameters slot_rules_parameters(const struct slot_input *input)
{
    bool declared = input->wal_logical && has_declared_logical_slot(input);
    bool keeps = declared && keeps_logical_slots(input);
    /* Keep synchronization on while synchronized slots exist, because only it can drop them. */
    bool sync = can_use_slot_sync(input) && (keeps || has_synchronized_slots(input));
    return (struct slot_parameters){
        .feedback = keeps || sync || (declared && has_cascading_standby(input->view)),
        .sync = sync,
    };
}

/* ---- /status ---- */

/* Returns the LSN to publish in /status for a logical slot. A slot that a failover has lost stays
 * listed, but not as announced, because a switchover waits for the copy of such a slot. */
static lsn_t logical_slot_status_lsn(const struct slot_input *input, const struct slot_spec *spec,
                                     const struct pg_slot_fact *slot)
{
    lsn_t former = status_slot_position(input->status, spec->name);
    if (slot == NULL && was_lost_in_failover(input, spec->name))
        return former > SLOT_ANNOUNCED ? former : SLOT_POSITION_LOST;
    if (slot == NULL)
        return status_slot_position(input->announced, spec->name);
    if (!slot_matches_declaration(spec, slot)) /* its database may be about to be renamed */
        return !slot->physical && strcmp(spec->plugin, slot->plugin) == 0 ? former : LSN_NONE;
    bool awaits_adoption = input->facts->server_version >= SLOT_SYNC_MIN_VERSION && !slot->failover;
    if (slot->confirmed_lsn != LSN_NONE && !awaits_adoption)
        return slot->confirmed_lsn;
    if (former != LSN_NONE)
        return former;
    return slot->lost ? SLOT_POSITION_LOST : SLOT_ANNOUNCED;
}

static lsn_t physical_slot_status_lsn(const struct slot_input *input, const char *name)
{
    const struct pg_slot_fact *slot = slots_find(input->facts, name);
    if (is_members_slot_name(input->view->self, name))
        return input->view->pg.position;
    return slot != NULL && slot->physical ? slot->restart_lsn : LSN_NONE;
}

static void add_member_slot_status(const struct slot_input *input, const char *name,
                                   struct status *status)
{
    if (slot_find_declaration(input, name) != NULL)
        return;
    status_add_slot(status, name, physical_slot_status_lsn(input, name));
    if (input->ttl_s > 0)
        status_add_retained(status, name);
}

/* The primary may fail between a slot's declaration and its next write of /status. */
static void add_undeclared_slots(const struct slot_input *input, struct status *status)
{
    for (size_t i = 0; i < input->facts->n_slots && status->n_undeclared < LIMIT_PERMANENT_SLOTS;
         i++) {
        const struct pg_slot_fact *slot = &input->facts->slots[i];
        if (!slot->physical && !status_has_slot(status, slot->name))
            status_add_undeclared(status, slot->name);
    }
}

/* A predecessor's slot may also be declared long after the failover that lost it. A standby cluster
 * has given up its logical slots. */
static void add_lost_undeclared_slots(const struct slot_input *input, struct status *status)
{
    const struct status *former = input->status;
    if (input->leader_is_standby)
        return;
    for (size_t i = 0; i < former->n_undeclared && status->n_undeclared < LIMIT_PERMANENT_SLOTS;
         i++) {
        const char *name = former->undeclared[i].name;
        if (was_lost_in_failover(input, name) && !status_has_slot(status, name))
            status_add_undeclared(status, name);
    }
}

void slot_rules_build_status(const struct slot_input *input, struct status *status)
{
    struct slot_member member;
    status->n_slots = status->n_retain = status->n_unusable = status->n_undeclared = 0;
    status->reports_unusable = has_declared_logical_slot(input);
    status->slot_sync =
        input->facts->server_version >= SLOT_SYNC_MIN_VERSION && has_declared_logical_slot(input);
    if (!input->use_slots)
        return;
    for (size_t i = 0; i < input->specs->n; i++) {
        const struct slot_spec *spec = &input->specs->item[i];
        if (applies_to_cluster(input, spec))
            status_add_slot(status, spec->name,
                            spec->logical ? logical_slot_status_lsn(
                                                input, spec, slots_find(input->facts, spec->name))
                                          : physical_slot_status_lsn(input, spec->name));
        if (spec->logical && !slot_can_decode(slots_find(input->facts, spec->name)))
            status_mark_unusable(status, spec->name);
    }
    add_undeclared_slots(input, status);
    add_lost_undeclared_slots(input, status);
    member_slot_name(input->view->self, member.name);
    add_member_slot_status(input, member.name, status);
    for (size_t i = 0; slots_member_at(input->members, i, input->view->now, input->ttl_s, &member);
         i++)
        if (member.expected && slots_find(input->facts, member.name) != NULL &&
            !is_members_slot_name(input->view->self, member.name))
            add_member_slot_status(input, member.name, status);
}
