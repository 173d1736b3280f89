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
    txn_delete(txn, TXN_TIMELINE);
    txn_delete(txn, TXN_LEDGER);
}

static enum err_code begin_upgrade(const struct view *view, struct txn *txn, struct err *err)
{
    const struct upgrade *record = &view->dcs.upgrade;
    char why[LIMIT_REASON] = "the request has changed";
    if (record->phase != UPGRADE_PREPARING || !view->memory.upgrade.prepared ||
        upgrade_judge(view, record, why) != UPGRADE_POSSIBLE)
        return err_set(err, ERR_REFUSED, "%s", why);
    put_phase(view, txn, UPGRADE_RUNNING, "the primary is stopped for pg_upgrade");
    return ERR_OK;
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
    txn->upgrade.new_system_id = files->system_id;
    txn->upgrade.sync = view->dcs.sync;
    put_phase(view, txn, UPGRADE_COMMITTED, "starting the new version");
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
