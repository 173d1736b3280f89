#include "tests/controller_sim/world.h"

#include <stdarg.h>
#include <stdio.h>

void world_note(const struct world *world, const char *format, ...)
{
    if (!world->verbose)
        return;
    va_list arguments;
    va_start(arguments, format);
    printf("%7.1f ", (double)world->now / 1000);
    vprintf(format, arguments);
    putchar('\n');
    va_end(arguments);
}

int64_t world_soon(struct world *world, int low_s, int high_s)
{
    return world->now + rng_tail(&world->rng, low_s * 1000, high_s * 1000);
}

bool world_is_alive(const struct world *world, int slot)
{
    return world->api.pods[slot].running && world->now >= world->nodes[slot].down_until;
}

int world_voter_of(int slot)
{
    return slot >= DATA_SLOTS ? WITNESS : slot < WITNESS ? slot : NOBODY;
}

bool world_etcd_is_up(const struct world *world, int slot)
{
    return world_is_alive(world, slot) && world->nodes[slot].has_etcd_data;
}

int world_votes(const struct world *world)
{
    int votes = 0;
    for (int slot = 0; slot < SLOTS; slot++)
        votes += world_etcd_is_up(world, slot);
    return votes;
}

bool world_can_start_postgres(const struct world *world, int slot)
{
    const struct sim_template *template = &world->api.pods[slot].template;
    return template->defect == SOUND &&
           template->programs != (world->upgraded_at != 0 ? OLD_PROGRAMS : NEW_PROGRAMS);
}

bool world_runs_postgres(const struct world *world, int slot)
{
    return slot != NOBODY && world_is_alive(world, slot) && !world->nodes[slot].stopping &&
           world->nodes[slot].has_data && world_can_start_postgres(world, slot);
}

bool world_is_serving(const struct world *world)
{
    return world_runs_postgres(world, world->keys.leader) && world_votes(world) >= 2 &&
           world->keys.upgrade.phase != UPGRADE_RUNNING;
}
