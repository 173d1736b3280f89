#pragma once
/* Keeps the WAL archive complete across failovers (cluster/archive.h). Runs beside the cycle:
 *
 *   the leader        records its archiver's progress, and archives what earlier primaries left
 *   a former primary  archives its own remaining files and reports how far it is */
#include "cluster/archive.h"
#include "sidecar/core/view.h"

struct postgres;
struct archiver;

/* The archive keys as last seen in etcd. */
struct archive_keys {
    struct archive_ledger ledger;
    size_t n_reports;
    struct archive_report reports[LIMIT_MEMBERS];
};

struct archiver *archiver_new(struct postgres *postgres);
void archiver_free(struct archiver *archiver);

/* Once per cycle. */
void archiver_update(struct archiver *archiver, const struct view *view,
                     const struct archive_keys *keys);
/* What this member should write to etcd; NULL: nothing. */
const struct archive_ledger *archiver_ledger(const struct archiver *archiver);
const struct archive_report *archiver_report(const struct archiver *archiver);

/* The ledger as this member knows it, whoever leads. NULL: not read yet. */
const struct archive_ledger *archiver_known_ledger(const struct archiver *archiver);
/* The leader has looked at the archive; see archive_ledger.foreign. */
void archiver_note_foreign(struct archiver *archiver, uint32_t tli);

/* Files that this member is responsible for and has not archived. */
uint64_t archiver_backlog(const struct archiver *archiver);
uint64_t archiver_lag_s(const struct archiver *archiver);
/* The oldest WAL that this member may have to archive for another primary; LSN_NONE: none.
 * False while that is not known. */
bool archiver_needs(const struct archiver *archiver, lsn_t *ret_lsn);
