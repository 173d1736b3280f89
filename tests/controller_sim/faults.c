#include "tests/controller_sim/parts.h"

static void apply_template(struct world *world, struct sim_template template)
{
    struct sim_workloads *set = &world->api.workloads;
    world->applied_at = world->now;
    world->previous = set->data;
    set->data = template;
    set->retained = 0;
    set->version++;
}

static void apply_revision(struct world *world, enum defect defect)
{
    struct sim_template template = world->api.workloads.data;
    template.revision = ++world->last_id;
    template.defect = defect;
    apply_template(world, template);
    if (defect == SOUND || rng_chance(&world->rng, 300))
        world->api.workloads.witness = template;
}

static void change_pods(struct world *world, int slot)
{
    struct sim_template witness = world->api.workloads.witness;
    apply_revision(world, SOUND);
    if (slot % 2 == 0)
        world->api.workloads.witness = witness;
}

static void make_mistake(struct world *world, int slot)
{
    apply_revision(world, slot % 2 == 0 ? IMAGE_MISSING : START_FAILS);
}

/* Sets upgrade.from. Afterwards, removes it or returns to the old image. */
void faults_change_major(struct world *world, int slot)
{
    enum programs *programs = &world->api.workloads.data.programs;
    if (*programs == BOTH_PROGRAMS && world->keys.upgrade.phase == UPGRADE_NONE)
        return;
    change_pods(world, slot);
    *programs = *programs != BOTH_PROGRAMS ? BOTH_PROGRAMS
                : slot % 2 == 0            ? NEW_PROGRAMS
                                           : OLD_PROGRAMS;
    world_note(world, "programs: %d", *programs);
}

static void roll_back(struct world *world, int)
{
    apply_template(world, world->previous);
}

static void scale(struct world *world, int)
{
    world->api.workloads.replicas = (int)rng_range(&world->rng, 2, DATA_SLOTS);
    world->api.workloads.retained = 0;
    world->api.workloads.version++;
    world->scaled_at = world->now;
    world_note(world, "replicas: %d", world->api.workloads.replicas);
}

static void resize(struct world *world, int slot)
{
    world->api.workloads.size_gb = TEMPLATE_GB + slot;
    world->api.workloads.version++;
}

static void replace(struct world *world, int slot)
{
    struct sim_claim *claim = &world->api.claims[slot % DATA_SLOTS][DATA];
    if (claim->uid == 0)
        return;
    claim->replace = !claim->replace;
    claim->accepted_at = 0;
    claim->version++;
}

/* Nobody can save the claim of a pod that is already terminating, or if the deletion is not seen. */
static void delete_claim(struct world *world, int slot)
{
    struct sim_claim *claim = &world->api.claims[slot % DATA_SLOTS][DATA];
    if (claim->uid == 0 || world->api.pods[slot % DATA_SLOTS].deleted_at != 0 ||
        !world->reports_done || world->now < world->hangs_until[WATCH_CLAIMS])
        return;
    claim->deleting = true;
    claim->version++;
    world->controller_down_until = world->now + TICK_MS;
}

static void drain(struct world *world, int slot)
{
    world->nodes[slot].cordoned_until = world_soon(world, 5, 300);
    if (kubernetes_allows_eviction(world, slot) && rng_chance(&world->rng, 700))
        kubernetes_delete_pod(world, slot);
}

static void crash(struct world *world, int slot)
{
    world->nodes[slot].down_since = world->now;
    world->nodes[slot].down_until = world_soon(world, 1, 300);
    world->nodes[slot].silent = false;
    world_note(world, "down until %d", (int)(world->nodes[slot].down_until / 1000));
}

static void lose_node(struct world *world, int slot)
{
    crash(world, slot);
    world->nodes[slot].silent = true;
}

static void switch_over(struct world *world, int)
{
    database_switch_over(world, world->keys.leader, world->keys.sync_standby);
}

static void toggle_pause(struct world *world, int slot)
{
    world->keys.paused = slot == 0;
}

static void hang_watch(struct world *world, int slot)
{
    if (world->now <= world->hangs_until[slot % WATCHES] + TICK_MS)
        return; /* the objects are listed again after 90 s of silence */
    world->hangs_until[slot % WATCHES] = world->now + rng_range(&world->rng, 3000, 90000);
    world_note(world, "watch %d hangs until %d", slot % WATCHES,
               (int)(world->hangs_until[slot % WATCHES] / 1000));
}

static void restart_controller(struct world *world, int)
{
    world->controller_down_until = world_soon(world, 1, 30);
}

#define FAULT(function) { #function, function }
static const struct fault {
    const char *name;
    void (*inject)(struct world *world, int slot);
} faults[] = {
    FAULT(change_pods),
    FAULT(make_mistake),
    FAULT(roll_back),
    FAULT(scale),
    FAULT(resize),
    FAULT(replace),
    FAULT(delete_claim),
    FAULT(drain),
    FAULT(kubernetes_delete_pod),
    FAULT(crash),
    FAULT(lose_node),
    FAULT(switch_over),
    FAULT(toggle_pause),
    FAULT(hang_watch),
    FAULT(restart_controller),
    FAULT(faults_change_major),
};

void faults_inject(struct world *world, uint64_t kinds)
{
    int64_t kind = rng_range(&world->rng, 0, sizeof(faults) / sizeof(faults[0]) - 1);
    int slot = (int)rng_range(&world->rng, 0, SLOTS - 1);
    if ((kinds >> kind & 1) == 0 || world->api.pods[slot].uid == 0 || !rng_chance(&world->rng, 120))
        return;
    world_note(world, "FAULT %s %d", faults[kind].name, slot);
    faults[kind].inject(world, slot);
}

void faults_repair(struct world *world)
{
    struct sim_workloads *set = &world->api.workloads;
    int voters = 0;
    world->keys.paused = false;
    if (set->data.programs == (world->upgraded_at != 0 ? OLD_PROGRAMS : NEW_PROGRAMS)) {
        apply_revision(world, SOUND);
        set->data.programs = BOTH_PROGRAMS;
    }
    bool failed =
        world->keys.upgrade.phase == UPGRADE_FAILED && world->keys.upgrade.id >= set->data.revision;
    if (failed || set->data.defect != SOUND || set->witness.defect != SOUND)
        apply_revision(world, SOUND);
    for (int slot = 0; slot < SLOTS; slot++)
        voters += world->nodes[slot].has_etcd_data;
    int last = world->keys.sync_leader;
    world->abandoned |= world->api.pods[last].ended && world->api.claims[last][DATA].deleting &&
                        world->now > world->api.pods[last].deleted_at + 5 * GRACE_MS;
    if (voters < 2) {
        world_note(world, "etcd is rebuilt");
        world->nodes[0].has_etcd_data = world->nodes[1].has_etcd_data = true;
    }
    for (int slot = 0; slot < DATA_SLOTS; slot++) /* the Event ClaimDeleted */
        if (world->api.claims[slot][DATA].deleting && world->serving_since == 0 &&
            world->now % 600000 == 0)
            kubernetes_delete_pod(world, slot);
}
