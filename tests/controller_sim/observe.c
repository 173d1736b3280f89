#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "controller/core/major_upgrade.h"
#include "tests/controller_sim/parts.h"

enum { WATCH_LAG_MS = 2000, VOTERS_POLL_MS = 1000, REPORTS_POLL_MS = 3000 };

enum { OLD_MAJOR = 17, NEW_MAJOR = 18 };

#define GB(n) ((uint64_t)(n) << 30)

const char *observe_member_name(int slot)
{
    static const char *const names[DATA_SLOTS] = { "db-0", "db-1", "db-2", "db-3" };
    return slot == NOBODY ? "" : slot < DATA_SLOTS ? names[slot] : "db-witness";
}

int observe_slot_of(const struct pod *pod)
{
    return pod->name[strlen(pod->name) - 1] - '0';
}

static void set_id(char *to, int id)
{
    (void)snprintf(to, LIMIT_UID, "%.0d", id); /* "" for 0 */
}

static void show_pod(const struct sim_pod *from, int slot, struct pod *pod)
{
    bool deleting = from->deleted_at != 0;
    int64_t grace_ms = deleting && !from->ended ? GRACE_MS : 0;
    *pod = (struct pod){ .component = slot < DATA_SLOTS ? COMPONENT_DATA : COMPONENT_WITNESS,
                         .gated = from->gated,
                         .budget_exempt = from->exempt,
                         .detached = from->detached,
                         .replacing = from->replacing,
                         .refitting = from->refitting,
                         .ready = from->ready,
                         .was_ready = from->was_ready,
                         .has_running_container = from->running,
                         .ended = from->ended,
                         .deleting = deleting,
                         .node_unreachable = from->unreachable,
                         .grace_ms = grace_ms,
                         .deadline_ms = from->deleted_at + grace_ms,
                         .created_ms = from->created_at };
    (void)snprintf(pod->name, sizeof(pod->name), "db-%s%d", slot < DATA_SLOTS ? "" : "witness-",
                   slot);
    set_id(pod->uid, from->uid);
    set_id(pod->source_uid, from->source_uid);
    set_id(pod->revision, from->template.revision);
    set_id(pod->label, from->labelled);
    set_id(pod->node, from->scheduled ? slot + 1 : 0);
    if (from->running && slot < DATA_SLOTS && from->template.programs == BOTH_PROGRAMS)
        pod->upgrade = (struct pod_upgrade){ OLD_MAJOR, NEW_MAJOR, "old", "new" };
    if (!from->scheduled && !from->gated)
        (void)text_copy(pod->pending, sizeof(pod->pending), "no node");
}

static void show_claim(const struct sim_claim *from, struct claim *claim)
{
    *claim = (struct claim){ .request_bytes = GB(from->size_gb),
                             .capacity_bytes = from->bound ? GB(from->size_gb) : 0,
                             .deleting = from->deleting,
                             .protected = !from->unprotected,
                             .replace = from->replace,
                             .accepted = { from->accepted_at },
                             .accepted_timeline = from->accepted_timeline,
                             .created_ms = from->created_at,
                             .binding = from->bound ? BINDING_OWN : BINDING_NONE,
                             .labelled = from->uid != 0,
                             .generated = from->values_gb == 0,
                             .values.size_bytes = GB(from->values_gb) };
    set_id(claim->name, from->uid);
    set_id(claim->uid, from->uid);
    set_id(claim->replaced_pod, from->replaced_pod);
}

static void show_workloads(struct sim_controller *controller)
{
    const struct sim_workloads *set = &controller->api.workloads;
    struct rollout_view *view = &controller->view;
    view->replicas = view->chart_replicas = set->replicas;
    view->retained = set->retained;
    set_id(view->revision, set->data.revision);
    view->upgrade.attempt = set->data.programs == BOTH_PROGRAMS ? set->data.revision : 0;
    (void)text_copy(view->image, sizeof(view->image),
                    set->data.programs == OLD_PROGRAMS ? "old" : "new");
    view->witness_outdated = set->witness_outdated;
    view->witness_replacing = set->witness_off;
    view->witness_scaling_down = set->witness_off && set->witness_has_pods;
    controller->storage.wanted[CLAIM_DATA].size_bytes = GB(set->size_gb);
    controller->storage.wanted[CLAIM_ETCD].size_bytes = GB(set->size_gb);
}

/* A watch lags at random, and one that hangs looks like a quiet one. Returns true for a change. */
static bool deliver(struct world *world, struct sim_controller *controller, enum watch watch,
                    void *to, const void *from, size_t size)
{
    if (world->now < world->hangs_until[watch] ||
        (world->now < controller->delivered_at[watch] + WATCH_LAG_MS &&
         rng_chance(&world->rng, 400)))
        return false;
    controller->delivered_at[watch] = world->now;
    bool changed = memcmp(to, from, size) != 0;
    memcpy(to, from, size);
    return changed;
}

static void watch_api(struct world *world, struct sim_controller *controller)
{
    struct sim_api *api = &controller->api;
    struct pods *pods = &controller->pods;
    if (deliver(world, controller, WATCH_PODS, api->pods, world->api.pods, sizeof(api->pods))) {
        pods->n = 0;
        for (int slot = 0; slot < SLOTS; slot++)
            if (api->pods[slot].uid != 0)
                show_pod(&api->pods[slot], slot, &pods->pod[pods->n++]);
    }
    for (struct pod *pod = pods->pod; pod < pods->pod + pods->n; pod++) {
        pod->overdue_ms =
            pod->deleting && world->now > pod->deadline_ms ? world->now - pod->deadline_ms : 0;
        pod->cordoned =
            pod->node[0] != '\0' && world->now < world->nodes[observe_slot_of(pod)].cordoned_until;
    }
    if (deliver(world, controller, WATCH_CLAIMS, api->claims, world->api.claims,
                sizeof(api->claims)))
        for (int slot = 0; slot < DATA_SLOTS; slot++) {
            show_claim(&api->claims[slot][DATA],
                       &controller->storage.members[slot].claims[CLAIM_DATA]);
            show_claim(&api->claims[slot][ETCD],
                       &controller->storage.members[slot].claims[CLAIM_ETCD]);
        }
    if (deliver(world, controller, WATCH_WORKLOADS, &api->workloads, &world->api.workloads,
                sizeof(api->workloads)))
        show_workloads(controller);
}

static void show_member(const struct sim_keys *keys, int slot, struct member *member)
{
    const struct sim_member_key *key = &keys->members[slot];
    (void)text_copy(member->name, LIMIT_NAME, observe_member_name(slot));
    member->state = key->running   ? MEMBER_RUNNING
                    : key->cloning ? MEMBER_CREATING_REPLICA
                                   : MEMBER_STOPPED;
    member->role = slot == keys->leader ? MEMBER_ROLE_PRIMARY : MEMBER_ROLE_REPLICA;
    member->streaming = key->streaming;
    member->timeline = keys->timeline;
}

static void watch_etcd(const struct world *world, struct sim_controller *controller)
{
    const struct sim_keys *keys = &controller->keys;
    struct cluster_view *cluster = &controller->cluster;
    struct removal_view *removal = &controller->view.removal;
    (void)text_copy(cluster->leader, LIMIT_NAME, observe_member_name(keys->leader));
    (void)text_copy(cluster->last_leader, LIMIT_NAME, observe_member_name(keys->sync_leader));
    memcpy(cluster->sync.leader, cluster->last_leader, LIMIT_NAME);
    cluster->configured = cluster->sync.exists = true;
    cluster->upgrade.phase = keys->upgrade.phase;
    cluster->upgrade.to = NEW_MAJOR;
    (void)snprintf(cluster->upgrade.id, LIMIT_NAME, MAJOR_UPGRADE_ID "%d", NEW_MAJOR,
                   keys->upgrade.id);
    (void)text_copy(cluster->upgrade.leader, LIMIT_NAME, observe_member_name(keys->upgrade.leader));
    cluster->paused = keys->paused;
    cluster->sync.standbys.n = cluster->n_members = removal->registered.n = removal->leased.n = 0;
    if (keys->sync_standby != NOBODY)
        names_add(&cluster->sync.standbys, observe_member_name(keys->sync_standby));
    for (int slot = 0; slot < DATA_SLOTS; slot++) {
        if (keys->members[slot].registered)
            names_add(&removal->registered, observe_member_name(slot));
        if (world->now < keys->members[slot].expires_at) {
            names_add(&removal->leased, observe_member_name(slot));
            show_member(keys, slot, &cluster->members[cluster->n_members++]);
        }
    }
    controller->view.waiting.n = 0;
    for (int slot = 0; slot <= DATA_SLOTS; slot++)
        if (world->keys.waiting[slot])
            names_add(&controller->view.waiting, observe_member_name(slot));
}

static void poll_voters(const struct world *world, struct sim_controller *controller)
{
    struct voters_view *voters = &controller->view.voters;
    if (world->now < controller->voters_at + VOTERS_POLL_MS)
        return;
    controller->voters_at = world->now;
    *voters = (struct voters_view){ .known = true };
    for (int slot = 0; controller->cluster.known && slot < SLOTS; slot++)
        if (world_etcd_is_up(world, slot))
            names_add(&voters->voting, observe_member_name(slot));
}

static void poll_members(const struct world *world, struct sim_controller *controller)
{
    struct rollout_view *view = &controller->view;
    controller->reports_at = world->now;
    view->leader_major = !world_is_serving(world)  ? 0
                         : world->upgraded_at != 0 ? NEW_MAJOR
                                                   : OLD_MAJOR;
    view->failed.n = 0;
    for (int slot = 0; slot < DATA_SLOTS; slot++) {
        struct member_storage *member = &controller->storage.members[slot];
        bool answers = world->now < world->keys.members[slot].expires_at; /* reports outlast it */
        uint64_t size = answers ? GB(world->api.claims[slot][DATA].size_gb) : 0;
        member->usage[CLAIM_DATA] = (struct volume){ .size = size, .free = size / 10 * 9 };
        member->archive = !answers                     ? ARCHIVE_UNKNOWN
                          : slot == world->keys.leader ? ARCHIVE_CURRENT
                                                       : ARCHIVE_COMPLETE;
        if (world_is_alive(world, slot) && !world_can_start_postgres(world, slot))
            names_add(&view->failed, observe_member_name(slot));
    }
}

static void start(struct world *world, struct sim_controller *controller)
{
    memset(controller, 0, sizeof(*controller));
    memset(world->hangs_until, 0, sizeof(world->hangs_until));
    controller->started = controller->storage.known = true;
    controller->voters_at = world->now;
    controller->cluster.sync_count = 1;
    controller->keys = world->keys;
    controller->storage.templates[CLAIM_DATA].size_bytes = GB(TEMPLATE_GB);
    controller->storage.templates[CLAIM_ETCD].size_bytes = GB(TEMPLATE_GB);
    controller->view = (struct rollout_view){ .cluster = &controller->cluster,
                                              .pods = &controller->pods,
                                              .storage = &controller->storage,
                                              .set = "db",
                                              .set_known = true,
                                              .can_detach = true,
                                              .witness_known = true,
                                              .witness_exists = true,
                                              .settings_current = true,
                                              .cordons_known = true };
}

void observe(struct world *world, struct sim_controller *controller)
{
    if (!controller->started)
        start(world, controller);
    controller->view.now.ms = controller->view.wall.ms = world->now;
    watch_api(world, controller);
    controller->cluster.known = world_votes(world) >= 2;
    if (controller->cluster.known)
        watch_etcd(world, controller);
    controller->keys = world->keys; /* they arrive one tick late */
    poll_voters(world, controller);
    if (world->now >= controller->reports_at + REPORTS_POLL_MS)
        poll_members(world, controller);
}
