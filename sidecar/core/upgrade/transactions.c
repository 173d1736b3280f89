#include "sidecar/core/upgrade/transactions.h"

#include "base/text.h"
#include "sidecar/core/upgrade/obstacles.h"
#include "sidecar/core/upgrade/upgrade.h"

static void put_record(const struct view *view, struct txn *txn)
{
    txn_expect(txn, TXN_UPGRADE, TXN_MOD_REVISION, view->dcs.upgrade.mod_revision);
    txn_put(txn, TXN_UPGRADE, 0);
}

static void put_phase(const struct view *view, struct txn *txn, enum upgrade_phase phase,
                      const char *reason)
{
    txn->upgrade.phase = phase;
    (void)text_copy(txn->upgrade.reason, LIMIT_REASON, reason);
    put_record(view, txn);
}

/* Gives the cluster another identity, and drops what describes the former one's timelines. */
static void put_identity(const struct view *view, struct txn *txn, uint64_t system_id)
{
    txn->system_id = system_id;
    txn_put(txn, TXN_INITIALIZE, 0);
    txn_expect(txn, TXN_SYNC, TXN_MOD_REVISION, view->dcs.sync.mod_revision);
    txn_delete(txn, TXN_HISTORY);
    txn_delete(txn, TXN_CONFIRMED);
    if (txn->timeline != 0)
        txn_put(txn, TXN_TIMELINE, 0);
    else
        txn_delete(txn, TXN_TIMELINE);
    txn_delete(txn, TXN_LEDGER);
}

/* An undo that fails can leave the original data on its new timeline, so nobody else may take that
 * number (T4). Without a member's name, the reservation also binds this member's next promotion. */
static enum err_code begin_undo(const struct view *view, struct txn *txn, struct err *err)
{
    const struct restore_request *request = &view->dcs.upgrade.restore;
    if (request->new_timeline <= restore_used_timeline(view))
        return err_set(err, ERR_REFUSED,
                       "a promotion has taken the undo's timeline; repeat the request");
    if (request->leaderless)
        txn_expect(txn, TXN_HOLDER, TXN_MOD_REVISION, view->dcs.holder.mod_revision);
    txn->upgrade.restored.kept = request->source;
    (void)text_copy(txn->upgrade.restored.keeper, LIMIT_NAME, view->self);
    txn->self[0] = '\0';
    txn->timeline = request->new_timeline;
    txn_put(txn, TXN_RESERVED, 0);
    return ERR_OK;
}

static enum err_code begin_upgrade(const struct view *view, struct txn *txn, struct err *err)
{
    const struct upgrade *record = &view->dcs.upgrade;
    char why[LIMIT_REASON] = "the request has changed";
    if (record->phase != UPGRADE_PREPARING || !view->memory.upgrade.prepared ||
        upgrade_judge(view, record, why) != UPGRADE_POSSIBLE)
        return err_set(err, ERR_REFUSED, "%s", why);
    put_phase(view, txn, UPGRADE_RUNNING,
              upgrade_is_restore(record) ? "the database is stopped"
                                         : "the primary is stopped for pg_upgrade");
    return restore_is_undo(&record->restore) ? begin_undo(view, txn, err) : ERR_OK;
}

/* The comparisons of the leader race take the place of the key, and exclude a bootstrap. */
static enum err_code expect_no_leader(const struct view *view, struct txn *txn, struct err *err)
{
    const struct dcs_view *dcs = &view->dcs;
    char why[LIMIT_REASON];
    if (!restore_may_commit_without_key(view, why))
        return err_set(err, ERR_REFUSED, "%s", why);
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, 0);
    txn_expect(txn, TXN_HOLDER, TXN_MOD_REVISION, dcs->holder.mod_revision);
    txn_expect(txn, TXN_RENEWED, TXN_MOD_REVISION, dcs->renewed_mod_revision);
    txn_expect(txn, TXN_FAILSAFE, TXN_MOD_REVISION, dcs->failsafe_mod_revision);
    if (dcs->initialize == 0)
        txn_expect(txn, TXN_INITIALIZE, TXN_MOD_REVISION, dcs->initialize_create_revision);
    return ERR_OK;
}

/* T1. /status keeps its logical slots, so that none is silently recreated. */
static enum err_code record_restore(const struct view *view, struct txn *txn, struct err *err)
{
    const struct upgrade *record = &view->dcs.upgrade;
    const struct upgrade_files *files = &view->upgrade.files;
    uint32_t used = restore_used_timeline(view);
    bool undoes = restore_is_undo(&record->restore);
    bool is_free = undoes
                       ? files->timeline == record->restore.new_timeline && files->timeline >= used
                       : files->timeline > used;
    if (files->restore != record->requested_ms || !is_free)
        return err_set(err, ERR_REFUSED,
                       "the restored data is incomplete, or its timeline is in use");
    bool own = files->system_id == record->old_system_id;
    struct last_restore last = { .id = 0 };
    if (record->restored.system_id == files->system_id)
        last = record->restored;
    uint32_t earlier = last.id != 0 ? restore_original_timeline(view, files->left) : 0;
    bool repeats = earlier != 0;
    uint32_t original = repeats ? earlier : restore_new_original_timeline(view, files->left);
    txn->timeline = files->timeline;
    txn->upgrade.restored = (struct last_restore){
        .id = record->requested_ms,
        .system_id = files->system_id,
        .timeline = files->timeline,
        .original = own && !undoes ? original : 0,
        .unarchived =
            record->restore.accepts_unarchived || !own ? files->timeline : last.unarchived,
        .finished = record->restored.finished,
        .kept = repeats ? last.kept : record->requested_ms,
        .undone = undoes ? earlier : 0,
    };
    (void)text_copy(txn->upgrade.restored.keeper, LIMIT_NAME, repeats ? last.keeper : view->self);
    (void)text_copy(txn->upgrade.restored.stop, RESTORE_STOP_MAX, files->stop);
    return record->restore.leaderless ? expect_no_leader(view, txn, err) : ERR_OK;
}

/* /sync names the leader alone, also in asynchronous mode. /status stays, because the new version's
 * WAL continues after the old one's. */
static enum err_code commit_upgrade(const struct view *view, struct txn *txn, struct err *err)
{
    const struct upgrade_files *files = &view->upgrade.files;
    if (view->dcs.upgrade.phase != UPGRADE_RUNNING || files->stage != STAGE_LINKING ||
        files->system_id == 0)
        return err_set(err, ERR_REFUSED,
                       "the request was withdrawn, or the new data directory cannot be read");
    bool restores = upgrade_is_restore(&view->dcs.upgrade);
    if (restores && record_restore(view, txn, err) != ERR_OK)
        return ERR_REFUSED;
    txn->upgrade.new_system_id = files->system_id;
    txn->upgrade.sync = view->dcs.sync;
    put_phase(view, txn, UPGRADE_COMMITTED,
              restores ? "starting the restored data" : "starting the new version");
    put_identity(view, txn, files->system_id);
    txn_put(txn, TXN_SYNC, 0);
    return ERR_OK;
}

/* /sync returns too, so the leader race finds a member with every commit from before (U6). */
static void revert_upgrade(const struct view *view, struct txn *txn)
{
    const struct upgrade *record = &view->dcs.upgrade;
    txn_expect(txn, TXN_LEADER, TXN_CREATE_REVISION, 0);
    txn_expect(txn, TXN_HOLDER, TXN_MOD_REVISION, view->dcs.holder.mod_revision);
    put_phase(
        view, txn, UPGRADE_REVERTED,
        "an administrator returned to the old version, without the commits since the upgrade");
    put_identity(view, txn, record->old_system_id);
    txn_delete(txn, TXN_STATUS);
    (void)text_copy(txn->self, LIMIT_NAME, record->leader);
    txn->standbys = record->sync.standbys;
    txn->quorum = record->sync.quorum;
    if (record->sync.exists)
        txn_put(txn, TXN_SYNC, 0);
    else
        txn_delete(txn, TXN_SYNC);
}

enum err_code upgrade_build_txn(const struct view *view, enum step_kind kind, struct txn *txn,
                                struct err *err)
{
    txn->upgrade = view->dcs.upgrade;
    if (kind == STEP_BEGIN_UPGRADE)
        return begin_upgrade(view, txn, err);
    if (kind == STEP_COMMIT_UPGRADE)
        return commit_upgrade(view, txn, err);
    if (kind == STEP_REVERT_UPGRADE)
        revert_upgrade(view, txn);
    else if (upgrade_next_record(view, &txn->upgrade))
        put_record(view, txn);
    return ERR_OK;
}
