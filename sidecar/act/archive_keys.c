#include "sidecar/act/archive_keys.h"

#include "cluster/archive_json.h"
#include "cluster/keys.h"

void archive_keys_exchange(struct archiver *archiver, const struct cluster *cluster,
                           const struct view *view, struct publish *publish)
{
    struct archive_keys keys = { .ledger =
                                     ledger_from_json(cluster_value(cluster, ARCHIVE_LEDGER_KEY)) };
    struct cluster_key key = { .name = "" };
    while (keys.n_reports < LIMIT_MEMBERS &&
           cluster_next(cluster, ARCHIVE_REPORT_PREFIX, key.name, &key))
        keys.reports[keys.n_reports++] = archive_report_from_json(key.value);
    archiver_update(archiver, view, &keys);
    publish_archive(publish, archiver_ledger(archiver), archiver_report(archiver));
}
