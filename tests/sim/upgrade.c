#include "tests/sim/upgrade.h"

#include <string.h>

#include "base/text.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/upgrade.h"
#include "tests/sim/faults.h"
#include "tests/sim/restore.h"
#include "tests/sim/sim.h"

enum { FROM = 17, TO = 18, PAUSE_MS = 30000 }; /* every upgrade has these numbers */

static bool has_upgrades(const struct sim *sim)
{
    return sim->focus != NULL ? sim->focus->upgrades || sim->focus->restores
                              : sim->seed % 10 == 7 || restore_is_simulated(sim);
}

void upgrade_put(struct kv *kv, const struct upgrade *record)
{
    struct kv_upgrade *stored = &kv->upgrade;
    stored->mod = kv->rev;
    stored->phase = record->phase;
    stored->old_id = record->old_system_id;
    stored->new_id = record->new_system_id;
    stored->leader = node_index(record->leader);
    stored->restore = record->requested_ms;
    stored->leaderless = record->restore.leaderless;
    stored->restored = record->restored;
    stored->sync = record->sync.exists;
    stored->quorum = record->sync.quorum;
    stored->standbys = set_of(&record->sync.standbys);
    (void)text_copy(stored->reason, sizeof(stored->reason), record->reason);
}

void upgrade_get(const struct kv *kv, struct upgrade *ret_record)
{
    const struct kv_upgrade *stored = &kv->upgrade;
    if (ret_record->mod_revision == stored->mod)
        return;
    *ret_record = (struct upgrade){ .phase = stored->phase,
                                    .from = FROM,
                                    .to = TO,
                                    .max_pause_ms = PAUSE_MS,
                                    .old_system_id = stored->old_id,
                                    .new_system_id = stored->new_id,
                                    .sync = { .exists = stored->sync, .quorum = stored->quorum },
                                    .mod_revision = stored->mod };
    ret_record->restored = stored->restored;
    if (stored->restore != 0)
        restore_fill_request(ret_record, stored->restore, stored->leaderless);
    put_name(ret_record->leader, stored->leader);
    put_set(&ret_record->sync.standbys, stored->standbys);
    (void)text_copy(ret_record->reason, LIMIT_REASON, stored->reason);
}

void upgrade_observe(struct sim *sim, int i)
{
    struct view *view = &sim->node[i].view;
    if (!has_upgrades(sim))
        return;
    view->upgrade = (struct upgrade_view){ .files = sim->node[i].seen.upgrade.files,
                                           .major = FROM,
                                           .finding = UPGRADE_FOUND_NOTHING,
                                           .has_statistics = true,
                                           .analyzed = true };
    view->pg.repository |= restore_is_simulated(sim);
    if (view->pg.dir != DATA_DIR_UNKNOWN && upgrade_stage_is_unsettled(view->upgrade.files.stage)) {
        view->pg.dir = DATA_DIR_BROKEN;
        view->pg.system_id = 0;
    }
}

/* ---- the administrator, and the removal of old directories ---- */

static void request_upgrade(struct sim *sim, int leader)
{
    const struct kv *kv = dcs_now(sim);
    struct txn txn;
    for (int i = 0; i < sim->n; i++)
        if (sim->pg[i].system_id != kv->initialize.system_id ||
            sim->pg[i].upgrade.files.stage != STAGE_NONE)
            return;
    txn_init(&txn, "");
    txn.upgrade =
        (struct upgrade){ .phase = UPGRADE_PREPARING, .old_system_id = kv->initialize.system_id };
    put_name(txn.upgrade.leader, leader);
    txn_expect(&txn, TXN_UPGRADE, TXN_MOD_REVISION, kv->upgrade.mod);
    txn_put(&txn, TXN_UPGRADE, 0);
    sim->upgraded = true;
    operator_send(sim, &txn, (struct given){ 0 });
}

/* The primary is known to be down, and the standbys can elect one of themselves. */
static bool may_revert(const struct sim *sim)
{
    const struct kv_upgrade *record = &dcs_now(sim)->upgrade;
    for (int i = 0; i < sim->n; i++) {
        const struct pg *pg = &sim->pg[i];
        bool old = pg->system_id == record->old_id || pg->upgrade.files.stage == STAGE_KEPT;
        if (i == record->leader ? pg_tree_alive(pg) : !old || pg->lost)
            return false;
    }
    node_set failsafe = dcs_now(sim)->failsafe.names;
    return (!record->sync || record->standbys != 0) && !dcs_now(sim)->holder.lifted &&
           (failsafe == 0 || __builtin_popcount(failsafe) == sim->n);
}

static void sweep(struct sim *sim, int i)
{
    struct pg *pg = &sim->pg[i];
    if (pg->upgrade.files.stage != sim->node[i].view.upgrade.files.stage)
        return;
    if (pg->upgrade.files.stage == STAGE_KEPT && !pg->has_streamed &&
        dcs_now(sim)->upgrade.phase == UPGRADE_COMMITTED)
        check_broken(sim, "U5", "%s deletes its old data before it streams", node_name(i));
    pg->upgrade.files = (struct upgrade_files){ STAGE_NONE, 0 };
}

void upgrade_after_cycle(struct sim *sim, int i)
{
    const struct view *view = &sim->node[i].view;
    const struct decision *decision = &sim->node[i].machine.decision;
    if (!has_upgrades(sim))
        return;
    if (upgrade_files_are_obsolete(view))
        sweep(sim, i);
    if (decision->needs_reinit && upgrade_data_is_superseded(view) && view_leader_is_primary(view))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REINIT });
    if (sim->healed_us != 0 || sim->restored || sim->quiet)
        return;
    if (restore_is_simulated(sim)) {
        restore_after_cycle(sim, i);
        return;
    }
    if (decision->race_blocked && sim->seed % 3 != 0 && upgrade_revert_objection(view) == NULL &&
        may_revert(sim))
        node_send(sim, i, &(struct machine_event){ .kind = MACHINE_REVERT_UPGRADE });
    if (view_self_leads(view) && strcmp(decision->rule, "idle") == 0 &&
        !upgrade_is_active(&(struct upgrade){ .phase = dcs_now(sim)->upgrade.phase }) &&
        rng_chance(&sim->rng, 150))
        request_upgrade(sim, i);
}

/* ---- steps ---- */

/* The new version has every commit of the old, on a timeline 1 of its own. */
static void install(struct sim *sim, struct pg *pg)
{
    pg->system_id = pg->upgrade.files.system_id;
    pg->branch = branch_new(sim, pg->branch, pg->flush, pg->system_id);
    sim->branch[pg->branch].timeline = (struct timeline){ .tli = 1 };
    pg->control = pg->flush + RECORD;
    pg->flush = pg->control + RECORD;
    pg->upgrade.files.stage = STAGE_SPENT;
}

static void keep(struct sim *sim, int i)
{
    struct pg *pg = &sim->pg[i];
    pg->upgrade = (struct upgrade_disk){
        { STAGE_KEPT, pg->system_id }, false, pg->branch, pg->flush, pg->control
    };
    pg->dir = DATA_DIR_EMPTY;
    pg->system_id = 0;
    pg->branch = -1;
    pg->flush = pg->control = LSN_NONE;
}

static void bring_back(struct pg *pg)
{
    pg->dir = DATA_DIR_VALID;
    pg->system_id = pg->upgrade.files.system_id;
    pg->branch = pg->upgrade.branch;
    pg->flush = pg->upgrade.flush;
    pg->control = pg->min_recovery = pg->upgrade.control;
    pg->upgrade.files.stage = STAGE_SPENT;
}

static enum err_code run_pg_upgrade(struct sim *sim, struct pg *pg)
{
    if (pg->upgrade.files.stage == STAGE_PREPARED && pg->clean_stop) {
        pg->upgrade.files.stage = STAGE_LINKING;
        pg->control = pg->flush; /* it starts and stops the old server */
        pg->flush += RECORD;
    }
    if (pg->upgrade.files.stage != STAGE_LINKING || rng_chance(&sim->rng, 1))
        return ERR_REFUSED;
    pg->upgrade.complete = rng_chance(&sim->rng, 4);
    return pg->upgrade.complete ? ERR_OK : ERR_TIMEOUT;
}

static enum err_code move_directories(struct sim *sim, int i, enum step_kind kind)
{
    struct pg *pg = &sim->pg[i];
    enum upgrade_stage stage = kind == STEP_INSTALL_UPGRADE ? STAGE_INSTALLING
                               : kind == STEP_KEEP_OLD_DATA ? STAGE_KEEPING
                                                            : STAGE_RETURNING;
    bool begins = pg->upgrade.files.stage != stage;
    if (begins && stage == STAGE_INSTALLING && pg->upgrade.files.restore != 0)
        restore_check_outcome(sim, i, true);
    else if (begins && stage == STAGE_INSTALLING &&
             dcs_now(sim)->upgrade.new_id != pg->upgrade.files.system_id)
        check_broken(sim, "U1", "%s installs an upgrade that was not committed", node_name(i));
    if (begins && stage == STAGE_KEEPING)
        check_leader_lived(sim, i);
    pg->upgrade.files.stage = stage;
    if (rng_chance(&sim->rng, 950))
        return ERR_TIMEOUT;
    if (stage == STAGE_INSTALLING && pg->upgrade.files.restore != 0)
        restore_install(pg);
    else if (stage == STAGE_INSTALLING)
        install(sim, pg);
    else if (stage == STAGE_KEEPING)
        keep(sim, i);
    else
        bring_back(pg);
    return ERR_OK;
}

enum err_code upgrade_step(struct sim *sim, int i, enum step_kind kind)
{
    struct pg *pg = &sim->pg[i];
    sim->node[i].seen_us = 0; /* each step ends with a new scan */
    if (kind == STEP_PREPARE_UPGRADE) {
        pg->upgrade = (struct upgrade_disk){ .files = { STAGE_PREPARED, rng_next(&sim->rng) | 1 } };
        pg->upgrade.files.restore = sim->node[i].view.dcs.upgrade.requested_ms;
        return ERR_OK;
    }
    if (pg_tree_alive(pg))
        return ERR_REFUSED;
    if (kind == STEP_PG_UPGRADE)
        return run_pg_upgrade(sim, pg);
    if (kind == STEP_RESTORE)
        return restore_step(sim, i);
    if (kind != STEP_UNDO_UPGRADE)
        return move_directories(sim, i, kind);
    if (pg->upgrade.files.restore != 0)
        restore_check_outcome(sim, i, false);
    else if (dcs_now(sim)->initialize.system_id == pg->upgrade.files.system_id)
        check_broken(sim, "U2", "%s undoes a committed upgrade", node_name(i));
    pg->upgrade = (struct upgrade_disk){ .complete = false };
    return ERR_OK;
}

/* ---- invariants ---- */

void upgrade_check_txn(struct sim *sim, const struct request *request, const struct kv *before)
{
    const struct kv *kv = dcs_now(sim);
    if (request->purpose == FOR_STEP(STEP_COMMIT_UPGRADE)) {
        const struct upgrade_disk *disk = &sim->pg[request->node].upgrade;
        if (before->upgrade.phase != UPGRADE_RUNNING || disk->files.stage != STAGE_LINKING)
            check_broken(sim, "U2", "a commit follows the failure of its upgrade");
        if (kv->upgrade.restore != 0)
            restore_committed(sim, request->node);
        bool entitled = kv->upgrade.leaderless
                            ? !kv->leader.exists
                            : kv->leader.exists && kv->leader.owner == request->node;
        if (!disk->complete || !entitled)
            check_broken(sim, "U3", "%s commits without the key or complete data",
                         node_name(request->node));
    }
    /* U6: only these are given up. */
    for (int b = 0; request->purpose == FOR_STEP(STEP_REVERT_UPGRADE) && b < sim->n_branches; b++)
        if (sim->branch[b].system_id == kv->upgrade.new_id)
            sim->branch[b].acked = LSN_NONE;
}

void upgrade_check_start(struct sim *sim, int i, bool writable)
{
    const struct pg *pg = &sim->pg[i];
    if (upgrade_stage_is_unsettled(pg->upgrade.files.stage))
        check_broken(sim, "U1", "%s starts on data that the upgrade has half changed",
                     node_name(i));
    if (writable)
        restore_check_writable(sim, i);
    if (writable && sim->upgraded && pg->system_id != dcs_now(sim)->initialize.system_id)
        check_broken(sim, "U1", "%s accepts writes with the other version", node_name(i));
}
