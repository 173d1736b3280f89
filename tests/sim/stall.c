/* H1: a PostgreSQL that runs but makes no progress, and what its sidecar observes of that. */
#include "sidecar/core/health/stall.h"

#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

/* A stopped postmaster's backends go on committing, and on a hung disk they do not. Neither shuts down. */
bool fault_stalled(struct sim *sim, struct fault *fault)
{
    struct pg *pg = &sim->pg[fault->target];
    if (pg->state != PG_UP || pg->stalled_us != 0 || !sim_lives(sim, fault->target, PROC_POSTGRES))
        return false;
    pg->stalled_us = sim->now_us;
    pg->disk_hangs = rng_chance(&sim->rng, 500);
    pg->hung = true;
    return true;
}

void fault_stall_ends(struct sim *sim, const struct fault *fault)
{
    sim->pg[fault->target].stalled_us = 0;
}

void stall_observe(struct sim *sim, int i)
{
    const struct pg *pg = &sim->pg[i];
    struct view *view = &sim->node[i].view;
    struct stall_facts *facts = &view->pg.stall;
    bool stalled = pg->stalled_us != 0;
    view->policy.stall_timeout_ms = 3 * view->policy.ttl_ms;
    mono_track_since(&facts->wal_since, stalled && pg->disk_hangs, view->now);
    mono_track_since(&facts->connect_since, stalled && !pg->disk_hangs, view->now);
    mono_track_since(&facts->killed_since, sim->node[i].guard_seen_dying && !view->guard.exiting,
                     view->now);
    if (!stalled && stall_self_test_is_requested(view))
        facts->verified_at = view->now;
    if (stall_find(view).cause != STALL_NONE)
        facts->stalled_at = view->now;
}
