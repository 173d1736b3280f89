#include "sidecar/core/rejoin/rewind_evidence.h"

#include <stddef.h>

static bool precedes(uint32_t xid, uint32_t other)
{
    return xid != 0 && (int32_t)(xid - other) < 0;
}

void rewind_evidence_add_discarded(struct rewind_evidence *evidence,
                                   const struct wal_record *record)
{
    bool sets_hints = record->kind == WAL_COMMIT || record->kind == WAL_COMMIT_PREPARED ||
                      record->kind == WAL_ABORT_PREPARED;
    if (sets_hints &&
        (evidence->oldest_commit == 0 || precedes(record->xid, evidence->oldest_commit)))
        evidence->oldest_commit = record->xid;
}

void rewind_evidence_add_checkpoint(struct rewind_evidence *evidence,
                                    const struct wal_record *record)
{
    if (record->kind != WAL_CHECKPOINT)
        return;
    evidence->redo = record->redo;
    evidence->next_xid = (uint32_t)record->next_xid;
    evidence->oldest_running = record->oldest_running;
}

void rewind_evidence_add_running(struct rewind_evidence *evidence, const struct wal_record *record)
{
    if (record->kind == WAL_RUNNING_XACTS)
        evidence->oldest_running = record->oldest_running;
}

void rewind_evidence_add_source(struct rewind_evidence *evidence, const struct wal_record *record)
{
    evidence->copies_database |= record->kind == WAL_COPY_DATABASE;
}

bool rewind_evidence_needs_running(const struct rewind_evidence *evidence)
{
    return evidence->promoted_at_fork || (evidence->was_standby && !evidence->discarded_read);
}

bool rewind_evidence_needs_checkpoint(const struct rewind_evidence *evidence)
{
    return rewind_evidence_needs_running(evidence) ||
           (evidence->was_standby && evidence->oldest_commit != 0);
}

static bool may_keep_hint_bits(const struct rewind_evidence *evidence)
{
    if (!rewind_evidence_needs_checkpoint(evidence))
        return false;
    /* A shutdown checkpoint names no running transaction, even if some are prepared. */
    if (evidence->may_prepare && !evidence->discarded_read && evidence->oldest_running == 0)
        return true;
    return evidence->next_xid == 0 || precedes(evidence->oldest_commit, evidence->next_xid) ||
           (rewind_evidence_needs_running(evidence) &&
            precedes(evidence->oldest_running, evidence->next_xid));
}

const char *rewind_objection(const struct rewind_evidence *evidence)
{
    if (evidence->unflushed)
        return "its recovery was stopped before the last common checkpoint, where replay would resume";
    if (may_keep_hint_bits(evidence))
        return "its hint bits may show the wrong outcome of a transaction that was open from before the "
               "last common checkpoint until the fork";
    if (evidence->copies_database)
        return "the source has moved a database or created one with STRATEGY FILE_COPY, which replay "
               "would repeat from the wrong files";
    if (!evidence->source_read && evidence->databases_differ)
        return "the source has other databases, and its WAL could not be read to rule out that their "
               "files were copied";
    if (evidence->dangling_hint)
        return "an SP-GiST index refers to a page that the rewind has removed, so inserts would fail "
               "after a promotion";
    return NULL;
}
