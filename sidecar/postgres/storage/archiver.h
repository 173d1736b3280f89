#pragma once
/* Keeps the WAL archive complete across failovers (cluster/archive.h). Runs outside the plans.
 *
 * The leader records its archiver's progress in the ledger, an etcd key, and archives the files
 * that earlier primaries left. A former primary archives its own remaining files and reports its
 * progress. */
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/scan.h"

struct archiver;

/* The archive keys as last seen in etcd. */
struct archive_keys {
    struct archive_ledger ledger;
    size_t n_reports;
    struct archive_report reports[LIMIT_MEMBERS];
};

struct archiver *archiver_new(const struct pg_server *server, const struct scan_result *found);
void archiver_free(struct archiver *archiver);

/* Call once per cycle. Updates the archiving progress and alarms, and starts a scan if due. */
void archiver_update(struct archiver *archiver, const struct view *view,
                     const struct archive_keys *keys);
/* Every .ready file has been archived or spooled, so pg_wal may be replaced. */
void archiver_note_backlog_saved(struct archiver *archiver);
/* Return the archiving progress that this member should write to etcd, or NULL if none. */
const struct archive_ledger *archiver_ledger_to_publish(const struct archiver *archiver);
const struct archive_report *archiver_report_to_publish(const struct archiver *archiver);

/* Returns the cluster's archiving progress as this member knows it; NULL until it is read. */
const struct archive_ledger *archiver_known_ledger(const struct archiver *archiver);
/* Adds what the choice of a timeline depends on (V3). */
void archiver_fill_view(const struct archiver *archiver, struct view *view);
/* On the leader, publishes the newest timeline that another server has archived. */
void archiver_set_foreign_timeline(struct archiver *archiver, uint32_t tli);

/* The number of files that this member is responsible for and has not archived. */
uint64_t archiver_backlog(const struct archiver *archiver);
/* True if a clean shutdown would probably leave some of them unarchived. */
bool archiver_is_behind(const struct archiver *archiver);
uint64_t archiver_lag_s(const struct archiver *archiver);
/* Sets *ret_lsn to the oldest WAL that this member may have to archive for another primary, or to
 * LSN_NONE. Returns false while that is not known. */
bool archiver_oldest_needed_lsn(const struct archiver *archiver, lsn_t *ret_lsn);
