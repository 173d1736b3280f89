#pragma once
/* Tells from the WAL and the files whether pg_rewind has left a wrong copy (W4). */
#include <stdint.h>

#include "cluster/wal_record.h"

/* Transaction IDs have no epoch, and 0 is none. */
struct rewind_evidence {
    /* This member's WAL past the fork. */
    bool was_standby, discarded_read;
    bool may_prepare;       /* max_prepared_transactions is above 0 */
    uint32_t oldest_commit; /* or rollback of a prepared transaction */
    bool
        promoted_at_fork; /* so it took transactions for aborted that the source could still commit */
    /* The last common checkpoint; next_xid is 0 if it was not read. */
    bool unflushed; /* this member's own last checkpoint or restartpoint was an earlier one */
    lsn_t redo;
    uint32_t next_xid;
    uint32_t oldest_running; /* at that checkpoint, or as last logged before the fork */
    /* The source's WAL past the fork. */
    bool source_read, copies_database;
    bool databases_differ; /* the rewind has added or removed a database's directory */
    bool dangling_hint;    /* it has removed a page that an SP-GiST metapage names */
};

void rewind_evidence_add_discarded(struct rewind_evidence *evidence,
                                   const struct wal_record *record);
void rewind_evidence_add_checkpoint(struct rewind_evidence *evidence,
                                    const struct wal_record *record);
void rewind_evidence_add_running(struct rewind_evidence *evidence, const struct wal_record *record);
void rewind_evidence_add_source(struct rewind_evidence *evidence, const struct wal_record *record);

bool rewind_evidence_needs_checkpoint(const struct rewind_evidence *evidence);
bool rewind_evidence_needs_running(const struct rewind_evidence *evidence);
/* Why the result must not be started, or NULL. */
const char *rewind_objection(const struct rewind_evidence *evidence);
