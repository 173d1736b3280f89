#include "sidecar/act/stale_records.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/archive_json.h"
#include "cluster/keys.h"
#include "sidecar/act/dcs_txn.h"

enum { ATTEMPT_MS = 2000 };

struct stale_records {
    struct loop *loop;
    struct etcd *etcd;
    struct cluster *cluster;
    struct dcs_txn *txn; /* NULL: none in progress */
    struct mono not_before;
    uint64_t unarchived; /* unarchived WAL files listed in the key that is being deleted */
};

struct stale_records *stale_records_new(struct loop *loop, struct etcd *etcd,
                                        struct cluster *cluster)
{
    struct stale_records *records = mem_struct(struct stale_records);
    *records = (struct stale_records){ .loop = loop, .etcd = etcd, .cluster = cluster };
    return records;
}

struct stale_records *stale_records_free(struct stale_records *records)
{
    if (records != NULL)
        dcs_txn_free(records->txn);
    free(records);
    return NULL;
}

static void on_deleted(void *arg, enum err_code code, const struct err *err, int64_t)
{
    struct stale_records *records = arg;
    if (code != ERR_OK)
        log_debug("etcd: could not delete the records of the last pgvigil leader: %s", err->text);
    else
        log_info("etcd: the leader does not run pgvigil; deleted the records of the last one "
                 "that did");
    if (code == ERR_OK && records->unarchived > 0)
        log_warn("archive: %" PRIu64 " WAL files of a former primary are not known to be in the "
                 "archive, and this leader does not archive them; take a new base backup",
                 records->unarchived);
    records->txn = dcs_txn_free(records->txn);
}

void stale_records_delete_if_needed(struct stale_records *records, const struct view *view)
{
    static const char *const keys[] = { KEY_RELEASE, KEY_RENEWED, KEY_CONFIRMED,
                                        ARCHIVE_LEDGER_KEY };
    if (!view_has_stale_leader_records(view) || records->txn != NULL ||
        mono_before(view->now, records->not_before))
        return;
    const struct archive_ledger ledger =
        ledger_from_json(cluster_value(records->cluster, ARCHIVE_LEDGER_KEY));
    records->unarchived = ledger_count_pending(&ledger);
    records->not_before = mono_add(view->now, ATTEMPT_MS);
    records->txn = dcs_txn_new(records->loop, records->etcd, records->cluster);
    /* The view may be old, so delete only if the leader and its lease record are unchanged. */
    dcs_txn_expect(records->txn, KEY_LEADER, ETCD_CREATE_REVISION,
                   view->dcs.leader_create_revision);
    dcs_txn_expect(records->txn, KEY_RELEASE, ETCD_MOD_REVISION, view->dcs.holder.mod_revision);
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
        dcs_txn_delete(records->txn, keys[i]);
    dcs_txn_send(records->txn, records->not_before, on_deleted, records);
}
