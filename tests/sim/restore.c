#include "tests/sim/restore.h"

#include <string.h>

#include "sidecar/core/upgrade/upgrade.h"
#include "tests/sim/faults.h"
#include "tests/sim/sim.h"

bool restore_is_simulated(const struct sim *sim)
{
    return sim->focus != NULL ? sim->focus->restores : sim->seed % 30 == 15 || sim->seed % 30 == 24;
}

void restore_fill_request(struct upgrade *record, int64_t id, bool leaderless)
{
    record->requested_ms = id;
    record->restore = (struct restore_request){ "time", .accepts_unarchived = leaderless,
                                                .leaderless = leaderless };
}

/* ---- the administrator ---- */

static void write_record(struct sim *sim, const struct upgrade *record, int64_t revision)
{
    struct txn txn;
    txn_init(&txn, "");
    txn.upgrade = *record;
    txn_expect(&txn, TXN_UPGRADE, TXN_MOD_REVISION, revision);
    txn_put(&txn, TXN_UPGRADE, 0);
    sim->upgraded = true;
    operator_send(sim, &txn, (struct given){ 0 });
}

void restore_after_cycle(struct sim *sim, int i)
{
    const struct view *view = &sim->node[i].view;
    const struct decision *decision = &sim->node[i].machine.decision;
    const struct upgrade *last = &view->dcs.upgrade;
    if (upgrade_is_pending(last)) {
        struct upgrade canceled = *last;
        canceled.phase = UPGRADE_FAILED;
        if (rng_chance(&sim->rng, 1))
            write_record(sim, &canceled, last->mod_revision);
        return;
    }
    bool idle = view_self_leads(view) && strcmp(decision->rule, "idle") == 0;
    bool stranded = decision->race_blocked && !view->dcs.leader_exists && view->dcs.initialize != 0;
    if (sim->n_branches > BRANCHES_MAX / 3 || !rng_chance(&sim->rng, idle ? 40 : stranded ? 3 : 0))
        return;
    struct upgrade request = { .phase = UPGRADE_PREPARING, .old_system_id = view->dcs.initialize };
    put_name(request.leader, i);
    restore_fill_request(&request, sim->now_us, !idle);
    upgrade_inherit(&request, last);
    write_record(sim, &request, last->mod_revision);
}

/* ---- steps ---- */

/* The archive has what any member has had. The target is a member's last checkpoint or
 * timeline switch. */
static bool recover(struct sim *sim, int i)
{
    const struct pg *source = &sim->pg[rng_next(&sim->rng) % (uint64_t)sim->n];
    struct upgrade_disk *disk = &sim->pg[i].upgrade;
    if (source->dir != DATA_DIR_VALID || source->system_id != dcs_now(sim)->initialize.system_id)
        return false;
    const struct branch *on = &sim->branch[source->branch];
    bool earlier = on->parent >= 0 && rng_chance(&sim->rng, 500);
    lsn_t fork = earlier ? on->fork : source->control > on->fork ? source->control : source->flush;
    disk->branch = branch_new(sim, earlier ? on->parent : source->branch, fork, source->system_id);
    struct timeline *timeline = &sim->branch[disk->branch].timeline;
    if (timeline->tli <= restore_used_timeline(&sim->node[i].view))
        timeline->tli = restore_used_timeline(&sim->node[i].view) + 1;
    disk->control = fork + RECORD;
    disk->flush = disk->control + RECORD;
    disk->files.system_id = source->system_id;
    disk->files.timeline = timeline->tli;
    disk->files.left = on->timeline.tli;
    return true;
}

enum err_code restore_step(struct sim *sim, int i)
{
    struct upgrade_disk *disk = &sim->pg[i].upgrade;
    if (disk->files.stage == STAGE_PREPARED)
        disk->files.stage = STAGE_LINKING;
    if (disk->files.stage != STAGE_LINKING || rng_chance(&sim->rng, 1))
        return ERR_REFUSED;
    disk->complete = rng_chance(&sim->rng, 8) && recover(sim, i);
    return disk->complete ? ERR_OK : ERR_TIMEOUT;
}

void restore_install(struct pg *pg)
{
    pg->dir = DATA_DIR_VALID;
    pg->system_id = pg->upgrade.files.system_id;
    pg->branch = pg->upgrade.branch;
    pg->flush = pg->upgrade.flush;
    pg->control = pg->min_recovery = pg->upgrade.control;
    pg->clean_stop = pg->was_primary = true;
    pg->torn = pg->held = pg->lost = pg->in_recovery = false;
    pg->upgrade = (struct upgrade_disk){ .files = { STAGE_SPENT } };
}

/* ---- invariants ---- */

void restore_committed(struct sim *sim, int i)
{
    struct upgrade_disk *disk = &sim->pg[i].upgrade;
    disk->committed = true;
    sim->restored_branch = disk->branch;
    sim->loss_forgiven |= dcs_now(sim)->upgrade.leaderless; /* as in a manual failover */
    for (int b = 0; b < sim->n_branches; b++) {
        struct branch *branch = &sim->branch[b];
        lsn_t common = wal_common(sim, disk->branch, disk->flush, b, branch->acked);
        branch->acked = common > branch->fork ? common : LSN_NONE;
    }
    for (int node = 0; node < sim->n; node++)
        if (pg_writable(&sim->pg[node]) && !sim->host[node].halted && !check_is_thawing(sim, node))
            check_broken(sim, "T1", "a restore is committed while %s accepts writes",
                         node_name(node));
}

bool restore_has_abandoned(const struct sim *sim, int i)
{
    int at = sim->pg[i].branch;
    while (at > sim->restored_branch)
        at = sim->branch[at].parent;
    return sim->restored_branch != 0 && at != sim->restored_branch;
}

void restore_check_outcome(struct sim *sim, int i, bool installs)
{
    const struct upgrade_disk *disk = &sim->pg[i].upgrade;
    if (installs ? !disk->committed : disk->committed && disk->branch == sim->restored_branch)
        check_broken(sim, "T1", "%s %s", node_name(i),
                     installs ? "installs a restore that was not committed"
                              : "undoes a committed restore");
}

void restore_check_writable(struct sim *sim, int i)
{
    if (restore_has_abandoned(sim, i) && !check_is_thawing(sim, i))
        check_broken(sim, "T2", "%s accepts writes with abandoned data", node_name(i));
}
