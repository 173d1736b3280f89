#include "tests/controller_sim/parts.h"

enum { NODE_MONITOR_MS = 40000 };

void kubernetes_delete_pod(struct world *world, int slot)
{
    struct sim_pod *pod = &world->api.pods[slot];
    if (pod->uid == 0 || pod->deleted_at != 0)
        return;
    pod->deleted_at = world->now;
    world_note(world, "pod %d terminates", slot);
}

void kubernetes_create_claim(struct world *world, struct sim_claim *claim, int size_gb)
{
    *claim =
        (struct sim_claim){ .uid = ++world->last_id, .size_gb = size_gb, .created_at = world->now };
}

bool kubernetes_allows_eviction(const struct world *world, int slot)
{
    int available = 0, replicas = world->api.workloads.replicas;
    for (int i = 0; i < SLOTS; i++) {
        const struct sim_pod *pod = &world->api.pods[i];
        available += i != slot && pod->ready && pod->deleted_at == 0 && !pod->exempt &&
                     (i < replicas || i >= DATA_SLOTS);
    }
    return !world->api.pods[slot].detached &&
           (world->api.pods[slot].exempt || available >= replicas);
}

static void create_pod(struct world *world, int slot, struct sim_template template)
{
    world->api.pods[slot] = (struct sim_pod){ .uid = ++world->last_id,
                                              .template = template,
                                              .created_at = world->now,
                                              .gated = slot >= DATA_SLOTS };
    world->nodes[slot].next_at = world_soon(world, 0, 4);
    world->nodes[slot].stopping = world->nodes[slot].deleted_by_controller = false;
    world_note(world, "pod %d is created with revision %d", slot, template.revision);
}

static bool provide_claims(struct world *world, int slot)
{
    struct sim_claim *claims = world->api.claims[slot];
    for (int volume = 0; volume < VOLUMES; volume++)
        if (claims[volume].uid == 0)
            kubernetes_create_claim(world, &claims[volume], TEMPLATE_GB);
    return !claims[DATA].deleting && !claims[ETCD].deleting;
}

static void run_stateful_set(struct world *world)
{
    const struct sim_workloads *set = &world->api.workloads;
    bool name_taken = false;
    for (int slot = 0; slot < DATA_SLOTS; slot++) {
        const struct sim_pod *pod = &world->api.pods[slot];
        bool wanted = slot < set->replicas + set->retained;
        name_taken |= pod->detached;
        if (!wanted && !pod->detached)
            kubernetes_delete_pod(world, slot);
        if (wanted && !name_taken && !pod->scheduled && pod->deleted_at == 0 &&
            provide_claims(world, slot) && pod->uid == 0)
            create_pod(world, slot, set->data);
    }
}

/* With maxUnavailable 0, an outdated pod stays for as long as its successor is gated. */
static void run_deployment(struct world *world)
{
    struct sim_workloads *set = &world->api.workloads;
    int vacant = NOBODY, current = 0, outdated = 0;
    for (int slot = DATA_SLOTS; slot < SLOTS; slot++) {
        const struct sim_pod *pod = &world->api.pods[slot];
        bool is_current = pod->template.revision == set->witness.revision;
        if (set->witness_off || (pod->gated && !is_current))
            kubernetes_delete_pod(world, slot);
        if (pod->uid == 0)
            vacant = slot;
        else if (pod->deleted_at == 0)
            ++*(is_current ? &current : &outdated);
    }
    if (!set->witness_off && current == 0 && vacant != NOBODY)
        create_pod(world, vacant, set->witness);
    set->version += set->witness_outdated != (outdated > 0);
    set->witness_outdated = outdated > 0;
    set->witness_has_pods = current + outdated > 0;
}

static void schedule(struct world *world, int slot)
{
    struct sim_node *node = &world->nodes[slot];
    if (world->api.pods[slot].gated || world->now < node->cordoned_until)
        return;
    for (int volume = 0; slot < DATA_SLOTS && volume < VOLUMES; volume++) {
        struct sim_claim *claim = &world->api.claims[slot][volume];
        if (claim->uid == 0 || claim->deleting)
            return;
        claim->version += !claim->bound;
        claim->bound = true;
    }
    world->api.pods[slot].scheduled = true;
    node->next_at = world_soon(world, 1, 30);
}

static void terminate(struct world *world, int slot)
{
    struct sim_pod *pod = &world->api.pods[slot];
    struct sim_node *node = &world->nodes[slot];
    if (world_is_alive(world, slot) && world->now < pod->deleted_at + GRACE_MS &&
        !(node->stopping && world->now >= node->next_at))
        return;
    if (!pod->ended)
        world_note(world, "pod %d has ended", slot);
    pod->running = pod->ready = false;
    pod->ended = true;
    node->has_etcd_data &= slot < DATA_SLOTS;
    if (!pod->replacing && !pod->refitting)
        *pod = (struct sim_pod){ 0 };
}

static bool passes_probe(const struct world *world, int slot)
{
    if (world_voter_of(slot) != NOBODY && !world_etcd_is_up(world, slot))
        return false;
    return slot >= DATA_SLOTS || world->nodes[slot].streaming ||
           (slot == world->keys.leader && world_is_serving(world));
}

static void run_kubelet(struct world *world, int slot)
{
    struct sim_pod *pod = &world->api.pods[slot];
    const struct sim_node *node = &world->nodes[slot];
    if (pod->scheduled && node->silent && world->now < node->down_until) {
        pod->unreachable |= pod->ready && world->now >= node->down_since + NODE_MONITOR_MS;
        pod->ready &= !pod->unreachable;
        return;
    }
    pod->unreachable = false;
    if (world->now % 2000 == 0)
        pod->ready = passes_probe(world, slot);
    pod->was_ready |= pod->ready;
    if (pod->deleted_at != 0)
        terminate(world, slot);
    else if (world->now >= node->next_at && !pod->scheduled)
        schedule(world, slot);
    else if (world->now >= node->next_at)
        pod->running = pod->template.defect != IMAGE_MISSING;
}

static void remove_deleted_claims(struct world *world, int slot)
{
    struct sim_node *node = &world->nodes[slot];
    for (int volume = 0; volume < VOLUMES; volume++) {
        struct sim_claim *claim = &world->api.claims[slot][volume];
        if (!claim->deleting || (world->api.pods[slot].scheduled && !claim->unprotected))
            continue;
        world_note(world, "volume %d of pod %d is gone", volume, slot);
        *claim = (struct sim_claim){ 0 };
        if (volume == DATA) {
            check_volume_loss(world, slot);
            node->has_data = node->has_all_commits = false;
        } else {
            node->has_etcd_data = false;
        }
    }
}

void kubernetes_tick(struct world *world)
{
    for (int slot = 0; slot < SLOTS; slot++)
        if (world->api.pods[slot].uid != 0)
            run_kubelet(world, slot);
    for (int slot = 0; slot < DATA_SLOTS; slot++)
        remove_deleted_claims(world, slot);
    if (rng_chance(&world->rng, 700))
        run_stateful_set(world);
    run_deployment(world);
}
