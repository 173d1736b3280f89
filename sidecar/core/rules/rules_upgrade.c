/* Rules of a major upgrade and of a restore in place (core/upgrade/upgrade.h). */
#include "base/text.h"
#include "sidecar/core/rejoin/history.h"
#include "sidecar/core/rules/rules.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/upgrade.h"

static bool decide_record(const struct view *view, struct decision *decision)
{
    struct upgrade next;
    if (!upgrade_next_record(view, &next))
        return false;
    return set_decision(decision, ACT_RECORD_UPGRADE, "%s %s: %s", upgrade_noun(&next),
                        upgrade_phase_name(next.phase), next.reason);
}

static bool decide_move(struct decision *decision, enum upgrade_stage stage, const char *why)
{
    decision->stage = stage;
    return set_decision(decision, ACT_SETTLE_UPGRADE, "%s", why);
}

/* Both directories can have one system identifier, so the record decides (T1). */
static bool decide_restored_files(const struct view *view, struct decision *decision)
{
    int64_t id = view->upgrade.files.restore;
    if (id < 0)
        return set_decision(decision, ACT_WAIT,
                            "<data_dir>.upgrade/restore cannot be read; repair the volume");
    /* The first of several restores still has to put the original data where an undo finds it. */
    if (id == view->dcs.upgrade.restored.id || id == view->dcs.upgrade.restored.kept)
        return decide_move(decision, STAGE_INSTALLING, "the restore is committed");
    if (decide_record(view, decision))
        return true;
    return decide_move(decision, STAGE_LINKING,
                       "the restore has failed, so the old data is used again");
}

/* /initialize decides between the two directories (U1), once no commit can arrive any more (U2). */
static bool decide_unsettled(const struct view *view, struct decision *decision)
{
    const struct upgrade_files *files = &view->upgrade.files;
    const struct upgrade *record = &view->dcs.upgrade;
    if (view->pg.dir == DATA_DIR_UNKNOWN)
        return set_decision(decision, ACT_WAIT, "inspecting the directories of the %s",
                            upgrade_noun(record));
    if (files->stage != STAGE_LINKING)
        return decide_move(decision, files->stage,
                           "the exchange of the data directories has not finished");
    if (files->restore != 0)
        return decide_restored_files(view, decision);
    if (files->system_id != 0 && files->system_id == view->dcs.initialize)
        return decide_move(decision, STAGE_INSTALLING, "the upgrade is committed");
    if (upgrade_is_committed(record) && text_equal(record->leader, view->self))
        return set_decision(
            decision, ACT_WAIT,
            "the upgrade is committed, but its data in <data_dir>.upgrade/new cannot be read; repair the volume, or stop this member and revert the upgrade");
    if (decide_record(view, decision))
        return true;
    return decide_move(decision, STAGE_LINKING,
                       "the upgrade has failed, so the old version's data is used again");
}

static bool wait_for_restored_primary(const struct view *view, struct decision *decision)
{
    if (view->dcs.leader_exists)
        return set_decision(decision, ACT_WAIT, "waiting to clone the restored primary");
    decision->race_blocked = true;
    return set_decision(
        decision, ACT_WAIT,
        "no leader: this member's data is from before a restore; start a member that has the restored data or, if all are lost, run \"pgvigilctl restore --accept unarchived\" with a target");
}

static bool wait_for_upgraded_primary(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    if (upgrade_is_restore(record))
        return wait_for_restored_primary(view, decision);
    if (view->dcs.leader_exists || record->phase != UPGRADE_COMMITTED)
        return set_decision(decision, ACT_WAIT, "waiting to clone the primary of PostgreSQL %d",
                            record->to);
    decision->race_blocked = true;
    return set_decision(
        decision, ACT_WAIT,
        "no leader: this member has no clone of PostgreSQL %d yet; start %s, or give up all commits since the upgrade with \"pgvigilctl accept %s --revert-upgrade --dead %s\"",
        record->to, record->leader, view->self, record->leader);
}

/* T2. A clone that a second restore has overtaken is deleted, because the archive has its commits. */
static bool decide_abandoned(const struct view *view, struct decision *decision)
{
    static const char why[] = "this member's data is from before a restore";
    if (view->memory.upgrade.running)
        return set_decision(decision, ACT_WAIT, "%s", why);
    if (view->guard.tree_alive || view->lease.owns_key)
        return set_decision(decision, view->guard.tree_alive ? ACT_FENCE : ACT_RELEASE, "%s", why);
    if (rule_resume_fencing(view, decision))
        return true;
    if (restore_kept_data_was_moved_back(view))
        return set_decision(decision, ACT_WAIT, RESTORE_MOVED_BACK);
    if (rule_reinit(view, decision))
        return true;
    if (!view_leader_is_primary(view))
        return wait_for_restored_primary(view, decision);
    bool may_delete = view->dcs.upgrade.accepts_space && !restore_left_unarchived_data(view);
    decision->needs_reinit = view->policy.pause || (view->pg.no_space && !may_delete);
    if (decision->needs_reinit)
        return set_decision(
            decision, ACT_WAIT, "%s, and %s; \"pgvigilctl reinit %s\" replaces it", why,
            view->policy.pause ? "the cluster is paused" : "a clone does not fit beside it",
            view->self);
    bool overtaken =
        view->upgrade.files.stage == STAGE_KEPT && upgrade_keeps_data_until_cloned(view);
    copy_member_name(decision->peer, view->dcs.leader);
    decision->keeps_data = !view->pg.no_space && !overtaken;
    return set_decision(decision, ACT_RECLONE, "%s", why);
}

static bool decide_start(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    bool prepared = view->memory.upgrade.prepared;
    if (upgrade_is_restore(record))
        return set_decision(decision, prepared ? ACT_RESTORE : ACT_PREPARE_UPGRADE,
                            "a restore was requested");
    return set_decision(decision, prepared ? ACT_UPGRADE : ACT_PREPARE_UPGRADE,
                        "an upgrade to PostgreSQL %d was requested", record->to);
}

static bool decide_restore(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    if (upgrade_is_pending(record) && restore_runs_here_without_key(view)) {
        if (decide_record(view, decision))
            return true;
        return decide_start(view, decision);
    }
    if (upgrade_is_pending(record) && record->restore.leaderless && view->dcs.initialize == 0)
        return set_decision(
            decision, ACT_WAIT,
            "%s is restoring the cluster; \"pgvigilctl restore --cancel\" ends that",
            record->leader);
    if (!restore_has_abandoned_data(view))
        return false;
    return decide_abandoned(view, decision);
}

/* After a revert, the superseded data is the only copy of the commits that were given up. */
static bool decide_superseded(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    if (view->lease.owns_key)
        return set_decision(decision, ACT_RELEASE,
                            "this member's data is of another major version");
    if (rule_resume_fencing(view, decision) || rule_reinit(view, decision))
        return true;
    if (upgrade_is_committed(record) && !view_leader_is_primary(view))
        return wait_for_upgraded_primary(view, decision);
    const char *obstacle = NULL;
    if (record->phase == UPGRADE_REVERTED)
        obstacle = "the upgrade was reverted, and this data has the commits since";
    else if (view->upgrade.files.stage == STAGE_KEPT)
        obstacle = "an old copy is kept already";
    else if (view->pg.no_space && !record->accepts_space)
        obstacle = "a clone does not fit beside it";
    else if (view->policy.pause)
        obstacle = "the cluster is paused";
    decision->needs_reinit = obstacle != NULL;
    if (obstacle != NULL)
        return set_decision(
            decision, ACT_WAIT,
            "this member's data is of another major version than the cluster: %s; \"pgvigilctl reinit %s\" replaces it",
            obstacle, view->self);
    copy_member_name(decision->peer, view->dcs.leader);
    decision->keeps_data = !view->pg.no_space;
    return set_decision(decision, ACT_RECLONE, "the cluster was upgraded to PostgreSQL %d",
                        record->to);
}

/* Keeps data that an upgrade has half changed, or has left behind, from the rules that follow. */
bool rule_upgrade(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    const struct upgrade_files *files = &view->upgrade.files;
    bool down = !view->guard.tree_alive;
    if (down && view->memory.upgrade.running)
        return upgrade_is_restore(record)
                   ? set_decision(decision, ACT_WAIT, "recovering the data of the restore")
                   : set_decision(decision, ACT_WAIT, "upgrading to PostgreSQL %d", record->to);
    if (down && upgrade_stage_is_unsettled(files->stage))
        return decide_unsettled(view, decision);
    if (decide_restore(view, decision))
        return true;
    if (mono_before(view->now, view->memory.upgrade.revert_until) &&
        upgrade_revert_objection(view) == NULL) {
        decision->accepts_loss = true;
        return set_decision(
            decision, ACT_REVERT_UPGRADE,
            "an administrator gave up the commits since the upgrade, to return to PostgreSQL %d",
            record->from);
    }
    bool empty = view->pg.dir == DATA_DIR_EMPTY, superseded = upgrade_data_is_superseded(view);
    bool returns = record->phase == UPGRADE_REVERTED && files->system_id == view->dcs.initialize;
    if (files->stage == STAGE_KEPT && returns && (empty || superseded))
        return down ? decide_move(decision, STAGE_RETURNING, "the upgrade was reverted")
                    : set_decision(decision, ACT_FENCE, "the upgrade was reverted");
    if (superseded)
        return decide_superseded(view, decision);
    if (files->stage == STAGE_KEPT && empty && !view->dcs.leader_exists &&
        upgrade_is_committed(record))
        return wait_for_upgraded_primary(view, decision);
    return upgrade_is_pending(record) && decide_record(view, decision);
}

/* An upgrade begins, and its progress is recorded, when the leader has nothing else to do. */
bool rule_upgrade_due(const struct view *view, struct decision *decision)
{
    const struct upgrade *record = &view->dcs.upgrade;
    if (!upgrade_is_active(record) || !view_self_leads(view))
        return false;
    if (record->phase != UPGRADE_PREPARING)
        return decide_record(view, decision);
    return decide_start(view, decision);
}
