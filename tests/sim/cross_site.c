#include "tests/sim/cross_site.h"

#include <string.h>

#include "tests/sim/sim.h"

enum { LATE_START_S = 60, REMOVAL_S = 20 };

static bool has_sites(const struct sim *sim)
{
    return sim->focus != NULL ? sim->focus->sites : sim->seed % 37 == 10 || sim->seed % 37 == 24;
}

/* In a third of these runs, the rule is turned on while the cluster runs. */
static bool starts_late(const struct sim *sim)
{
    return sim->seed / 4 % 3 == 0;
}

const char *cross_site_of(const struct sim *sim, int node)
{
    if (!has_sites(sim) || (node == 2 && sim->seed % 5 == 0))
        return "";
    return node % 2 == 0 ? "east" : "west";
}

/* The allowed sites may have no standby at all, so the administrator lifts a restriction after each round of faults. */
enum cross_site cross_site_rule(const struct sim *sim)
{
    bool local = sim->seed % 2 == 0, restricts = sim->seed % 4 < 2 && sim->healed_us == 0;
    if (!has_sites(sim) || (starts_late(sim) && sim->now_us < SECONDS(LATE_START_S)))
        return CROSS_SITE_ANY;
    if (restricts)
        return local ? CROSS_SITE_LOCAL_ONLY : CROSS_SITE_REMOTE_ONLY;
    return local ? CROSS_SITE_PREFER_LOCAL : CROSS_SITE_PREFER_REMOTE;
}

static bool is_forbidden(const struct sim *sim, int primary, int standby)
{
    enum cross_site rule = cross_site_rule(sim);
    const char *own = cross_site_of(sim, primary), *other = cross_site_of(sim, standby);
    if (own[0] == '\0' || (rule != CROSS_SITE_LOCAL_ONLY && rule != CROSS_SITE_REMOTE_ONLY))
        return false;
    return other[0] == '\0' || (strcmp(own, other) == 0) != (rule == CROSS_SITE_LOCAL_ONLY);
}

/* Returns such a standby. One that was there before the rule counts only while it could confirm commits. */
static int find_misplaced(const struct sim *sim)
{
    const struct kv *kv = dcs_now(sim);
    for (int i = 0; kv->sync.exists && i < sim->n; i++) {
        if (!(kv->sync.standbys >> i & 1) || !is_forbidden(sim, kv->sync.leader, i))
            continue;
        if (!sim->any_site_allowed || kv->member[i].exists ||
            (sim->pg[i].state == PG_UP && sim->pg[i].flush >= sim->pg[kv->sync.leader].flush &&
             repl_up(sim, kv->sync.leader, i) && sim->pg[kv->sync.leader].n_waiters == 0))
            return i;
    }
    return NODE_NONE;
}

void cross_site_check(struct sim *sim, bool able)
{
    enum cross_site rule = cross_site_rule(sim);
    sim->any_site_allowed |= rule != CROSS_SITE_LOCAL_ONLY && rule != CROSS_SITE_REMOTE_ONLY;
    int misplaced = has_sites(sim) ? find_misplaced(sim) : NODE_NONE;
    if (misplaced == NODE_NONE || (sim->any_site_allowed && !able))
        sim->misplaced_us = sim->now_us;
    else if (!sim->any_site_allowed || sim->now_us - sim->misplaced_us > SECONDS(REMOVAL_S))
        check_broken(sim, "S14", "/sync names %s, whose site is not allowed", node_name(misplaced));
}
