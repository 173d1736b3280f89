#include "sidecar/core/rejoin/rewind_evidence.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"

static uint32_t number_after(const char *text, const char *label)
{
    const char *at = text != NULL ? strstr(text, label) : NULL;
    return at != NULL ? (uint32_t)strtoul(at + strlen(label), NULL, 10) : 0;
}

static bool precedes(uint32_t xid, uint32_t other)
{
    return xid != 0 && (int32_t)(xid - other) < 0;
}

void rewind_evidence_add_discarded(struct rewind_evidence *evidence, const char *record)
{
    uint32_t xid = strstr(record, "desc: COMMIT ") != NULL ? number_after(record, "tx:")
                                                           : number_after(record, "_PREPARED ");
    if (evidence->oldest_commit == 0 || precedes(xid, evidence->oldest_commit))
        evidence->oldest_commit = xid;
}

void rewind_evidence_add_checkpoint(struct rewind_evidence *evidence, const char *record)
{
    char text[LSN_TEXT_MAX];
    const char *redo = strstr(record, " redo ");
    if (strstr(record, "desc: CHECKPOINT_") == NULL || redo == NULL)
        return;
    redo += strlen(" redo ");
    (void)snprintf(text, sizeof(text), "%.*s", (int)strcspn(redo, ";"), redo);
    if (!lsn_parse(text, &evidence->redo))
        return;
    evidence->next_xid = number_after(strstr(record, "; xid "), ":");
    evidence->oldest_running = number_after(record, "oldest running xid ");
}

void rewind_evidence_add_running(struct rewind_evidence *evidence, const char *record)
{
    uint32_t xid = number_after(record, "oldestRunningXid ");
    if (xid != 0)
        evidence->oldest_running = xid;
}

void rewind_evidence_add_source(struct rewind_evidence *evidence, const char *record)
{
    evidence->copies_database |= strstr(record, "desc: CREATE_FILE_COPY") != NULL;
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
    return NULL;
}
