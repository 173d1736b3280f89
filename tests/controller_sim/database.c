/* Synchronous mode with one standby. tests/sim checks that the sidecars behave like this. */
#include "tests/controller_sim/parts.h"

enum { FIRST_HOLD_MS = 5000, NEXT_HOLD_MS = 15000, WITNESS_STAYS_MS = 100000, SYNC_DROP_MS = 3000 };

static bool is_held(const struct world *world, int slot)
{
    const struct sim_keys *keys = &world->keys;
    int64_t signalled_at = world->api.pods[slot].deleted_at;
    if (slot >= DATA_SLOTS && world_etcd_is_up(world, slot) && world_votes(world) == 2 &&
        world->now < signalled_at + WITNESS_STAYS_MS)
        return true;
    return keys->waiting[slot < DATA_SLOTS ? slot : DATA_SLOTS] &&
           world->now < (keys->waiting_written_at > signalled_at
                             ? keys->waiting_written_at + NEXT_HOLD_MS
                             : signalled_at + FIRST_HOLD_MS);
}

static void stop_if_allowed(struct world *world, int slot)
{
    struct sim_node *node = &world->nodes[slot];
    if (world->api.pods[slot].deleted_at == 0 || node->stopping || is_held(world, slot))
        return;
    world_note(world, "member %d stops", slot);
    node->stopping = true;
    node->next_at = world_soon(world, 1, 8);
}

/* E3: an empty member needs the other two, and displaces its predecessor. */
static void run_etcd(struct world *world, int slot)
{
    struct sim_node *node = &world->nodes[slot];
    int voter = world_voter_of(slot);
    if (world_etcd_is_up(world, slot) && !node->stopping)
        world->voted_at[voter] = world->now;
    if (voter == NOBODY || node->has_etcd_data || !world_is_alive(world, slot) ||
        world_votes(world) != 2 || world->now - world->voted_at[voter] < TTL_MS) {
        node->joins_at = world->now + 2000;
    } else if (world->now >= node->joins_at) {
        for (int other = DATA_SLOTS; voter == WITNESS && other < SLOTS; other++)
            world->nodes[other].has_etcd_data = false;
        node->has_etcd_data = true;
        world_note(world, "member %d joins etcd", slot);
    }
}

static void promote(struct world *world, int slot)
{
    struct sim_keys *keys = &world->keys;
    world->nodes[slot].deleted_by_controller = false; /* it had a right to delete a standby */
    keys->timeline += slot != keys->sync_leader;
    keys->leader = keys->sync_leader = slot;
    keys->sync_standby = NOBODY;
    world->serving_since = 0;
    for (int i = 0; i < DATA_SLOTS; i++) {
        world->nodes[i].streams_at = 0;
        world->nodes[i].has_all_commits = i == slot;
    }
    world_note(world, "member %d is primary", slot);
}

static bool is_candidate(const struct world *world, int slot)
{
    return world_runs_postgres(world, slot) && world->nodes[slot].has_all_commits;
}

void database_switch_over(struct world *world, int leader, int candidate)
{
    if (world_is_serving(world) && leader == world->keys.leader &&
        candidate == world->keys.sync_standby && is_candidate(world, candidate))
        promote(world, candidate);
}

static void elect(struct world *world)
{
    struct sim_keys *keys = &world->keys;
    if (keys->leader != NOBODY && !world_runs_postgres(world, keys->leader) &&
        (world_is_alive(world, keys->leader) ||
         world->now >= keys->members[keys->leader].expires_at)) {
        world_note(world, "the leader key is free");
        keys->leader = NOBODY;
        world->elects_at = world_soon(world, 0, 3);
    }
    if (keys->leader != NOBODY || keys->paused || world->now < world->elects_at)
        return;
    if (is_candidate(world, keys->sync_standby))
        promote(world, keys->sync_standby);
    else if (is_candidate(world, keys->sync_leader))
        promote(world, keys->sync_leader);
}

static void follow(struct world *world, int slot)
{
    struct sim_node *node = &world->nodes[slot];
    if (slot == world->keys.leader || world->serving_since == 0 || !world_is_alive(world, slot) ||
        node->stopping || !world_can_start_postgres(world, slot))
        node->streams_at = 0;
    else if (node->streams_at == 0)
        node->streams_at = node->has_data ? world_soon(world, 1, 20) : world_soon(world, 5, 200);
    bool streaming = node->streams_at != 0 && world->now >= node->streams_at;
    if (streaming && !node->streaming)
        world_note(world, "member %d streams", slot);
    node->streaming = streaming;
    node->has_data |= streaming;
    if (streaming)
        node->was_streaming_at = world->now;
}

static void commit(struct world *world)
{
    int *standby = &world->keys.sync_standby;
    if (*standby != NOBODY && !world->nodes[*standby].streaming) {
        if (world->now < world->nodes[*standby].was_streaming_at + SYNC_DROP_MS)
            return;
        *standby = NOBODY;
    }
    for (int slot = 0; slot < DATA_SLOTS; slot++) {
        if (*standby == NOBODY && world->nodes[slot].streaming && rng_chance(&world->rng, 500))
            *standby = slot;
        world->nodes[slot].has_all_commits = slot == world->keys.leader || slot == *standby;
    }
}

static void enter_phase(struct world *world, enum upgrade_phase phase)
{
    world->keys.upgrade.phase = phase;
    world->keys.upgrade.until = world_soon(world, 3, phase == UPGRADE_RUNNING ? 120 : 40);
    world_note(world, "upgrade: %s", upgrade_phase_name(phase));
}

void database_request_upgrade(struct world *world, int id)
{
    struct sim_keys *keys = &world->keys;
    if (!world_is_serving(world) || keys->paused || keys->sync_standby == NOBODY ||
        (keys->upgrade.phase != UPGRADE_NONE && keys->upgrade.phase != UPGRADE_FAILED))
        return;
    for (int slot = 0; slot < DATA_SLOTS; slot++)
        if (world_is_alive(world, slot) && world->api.pods[slot].template.programs != BOTH_PROGRAMS)
            return;
    keys->upgrade = (struct sim_upgrade){ .id = id, .leader = keys->leader, .since = world->now };
    enter_phase(world, UPGRADE_PREPARING);
}

static void commit_upgrade(struct world *world)
{
    enter_phase(world, UPGRADE_COMMITTED);
    world->upgraded_at = world->now;
    world->keys.sync_standby = NOBODY;
    world->keys.timeline = 1;
    for (int slot = 0; slot < DATA_SLOTS; slot++)
        world->nodes[slot].has_data = world->nodes[slot].has_all_commits =
            slot == world->keys.leader;
}

static void advance_upgrade(struct world *world)
{
    const struct sim_upgrade *upgrade = &world->keys.upgrade;
    bool cloned = true;
    for (int slot = 0; slot < world->api.workloads.replicas; slot++)
        cloned &= world->nodes[slot].has_data;
    if (upgrade->phase == UPGRADE_COMMITTED && cloned)
        enter_phase(world, UPGRADE_DONE);
    if ((upgrade->phase != UPGRADE_PREPARING && upgrade->phase != UPGRADE_RUNNING) ||
        !world_runs_postgres(world, world->keys.leader))
        return;
    if (world->keys.leader != upgrade->leader ||
        world->api.pods[upgrade->leader].created_at > upgrade->since ||
        (world->faulty && rng_chance(&world->rng, 3)))
        enter_phase(world, UPGRADE_FAILED);
    else if (world->now >= upgrade->until && upgrade->phase == UPGRADE_PREPARING)
        enter_phase(world, UPGRADE_RUNNING);
    else if (world->now >= upgrade->until)
        commit_upgrade(world);
}

static void publish_member(struct world *world, int slot)
{
    const struct sim_node *node = &world->nodes[slot];
    world->keys.members[slot] =
        (struct sim_member_key){ .registered = true,
                                 .running = slot == world->keys.leader
                                                ? world_is_serving(world)
                                                : world_runs_postgres(world, slot),
                                 .streaming = node->streaming,
                                 .cloning = !node->has_data && node->streams_at != 0,
                                 .expires_at = world->now + TTL_MS };
}

void database_tick(struct world *world)
{
    for (int slot = 0; slot < SLOTS; slot++) {
        stop_if_allowed(world, slot);
        run_etcd(world, slot);
    }
    bool quorum = world_votes(world) >= 2;
    if (quorum) {
        elect(world);
        advance_upgrade(world);
    }
    if (!world_is_serving(world))
        world->serving_since = 0;
    else if (world->serving_since == 0)
        world->serving_since = world->now;
    for (int slot = 0; slot < DATA_SLOTS; slot++) {
        follow(world, slot);
        if (quorum && world_is_alive(world, slot))
            publish_member(world, slot);
    }
    if (world->serving_since != 0)
        commit(world);
}
