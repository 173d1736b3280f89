#pragma once
/* Updates the two records of cluster/archive.h from what a member observes: the leader's ledger, and
 * a former primary's report. Neither may ever count a file as archived that is not, because its last
 * copy can then be deleted (I2). sidecar/postgres/storage/archiver.c does the I/O. */
#include "cluster/archive.h"

/* What a scan has found in archive_status and in the spool. UINT64_MAX: there is no such segment. */
struct unarchived {
    bool readable; /* if not, the other fields may be too low */
    unsigned ready, spooled;
    bool history_ready;
    uint64_t oldest_ready;
    uint32_t tli;           /* the timeline that was asked for; 0: none */
    uint64_t oldest_of_tli; /* ready or spooled */
};

/* --- the leader --- */

struct leader_progress {
    struct archive_ledger ledger;
    int64_t
        leader_key; /* create_revision of the leader key while this member owns `ledger`; 0: none */
    uint64_t began; /* for the first ledger after a restore in place; 0: none is due */
    struct wal_file inherited; /* the pending file that was last attempted */
    bool queued;        /* PostgreSQL's archiver has that file, and the ledger still lists it */
    uint32_t reserving; /* the last attempt was for this skipped timeline instead; 0: it was not */
};

struct leader_facts {
    int64_t leader_key;
    bool archives; /* archive_mode is not off */
    const struct timeline *timeline;
    uint64_t segment_size;
    const struct archive_report *reports;
    size_t n_reports;
    struct wal_file ignore_before; /* its timeline is 0 if archive_ignore_before is not set */
};

/* Takes etcd's ledger, unless this member has been writing it under the present leader key. */
void progress_read_ledger(struct leader_progress *progress, const struct archive_ledger *stored,
                          int64_t leader_key);
/* The leader's part of a cycle: inherits the files of a former primary, and drops those that are
 * reported or ignored. Returns true if the ledger has moved to a new timeline. */
bool progress_lead(struct leader_progress *progress, const struct leader_facts *facts);
/* `writing` is the segment that the primary was writing before the scan began, and `was_queued` the
 * field `queued` of that time. */
void progress_note_scan(struct leader_progress *progress, const struct unarchived *found,
                        struct wal_file writing, bool was_queued);
/* The leader has restored in place. `same_cluster`: the ledger is of the data that it replaced. */
void progress_note_restore(struct leader_progress *progress, bool same_cluster);

/* Counts the pending files, and one more if a skipped timeline lacks its history file. */
uint64_t progress_count_inherited(const struct leader_progress *progress,
                                  const struct timeline *timeline);
/* Chooses the next of them, of which there must be one. They take turns, so that a file that fails
 * does not block the rest. */
void progress_choose_inherited(struct leader_progress *progress, const struct timeline *timeline);
struct wal_file progress_chosen(const struct leader_progress *progress);
void progress_note_archived(struct leader_progress *progress); /* the chosen file */

/* --- a former primary --- */

struct former_progress {
    /* The first segment that this member had not completed when it last was the primary. Its timeline
     * is 0 if there is nothing more to report. */
    struct wal_file written_to;
    bool backlog_saved; /* no file before it is only in pg_wal */
    struct archive_report report;
    bool withdrawn; /* etcd may have a report about data that has been replaced */
};

/* `last` is the stopped primary's last complete segment. Returns false if that was known. */
bool report_note_stop(struct former_progress *former, struct wal_file last);
/* `still_spooled`: the files of the previous scan, less one that this member has removed since. */
void report_note_scan(struct former_progress *former, const struct unarchived *found,
                      unsigned still_spooled);
/* The names of WAL files now mean other WAL. */
void report_withdraw(struct former_progress *former);
/* Returns NULL if the key in etcd is to be left alone. */
const struct archive_report *report_to_publish(const struct former_progress *former,
                                               const struct archive_ledger *ledger);

/* True if the history leaves the file's timeline before it, or skips that timeline. A rewind or a
 * clone has discarded that WAL, so it must not reach the archive. */
bool wal_file_is_past_fork(struct wal_file file, const struct timeline *timeline,
                           uint64_t segment_size);
