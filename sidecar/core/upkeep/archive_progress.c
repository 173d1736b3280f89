#include "sidecar/core/upkeep/archive_progress.h"

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* --- the leader --- */

void progress_read_ledger(struct leader_progress *progress, const struct archive_ledger *stored,
                          int64_t leader_key)
{
    if (progress->leader_key == 0 || progress->leader_key != leader_key)
        progress->ledger = *stored;
}

static void drop_ignored(struct archive_ledger *ledger, const struct timeline *timeline,
                         struct wal_file before)
{
    ledger_remove(ledger, (struct wal_range){ before.tli, 0, before.segment });
    while (ledger->n > 0 && ledger->pending[0].tli < before.tli)
        ledger_remove(ledger, (struct wal_range){ ledger->pending[0].tli, 0, UINT64_MAX });
    for (uint32_t tli; (tli = ledger_next_skipped(ledger, timeline)) != 0 && tli < before.tli;)
        ledger->histories = tli;
    if (ledger->untracked < before.tli)
        ledger->untracked = 0;
}

bool progress_lead(struct leader_progress *progress, const struct leader_facts *facts)
{
    struct archive_ledger *ledger = &progress->ledger;
    progress->leader_key = facts->leader_key;
    if (!facts->archives)
        *ledger = (struct archive_ledger){ .tli = 0 };
    bool promoted = ledger->tli != 0 && ledger->tli != facts->timeline->tli;
    if (promoted)
        ledger_advance_timeline(ledger, facts->timeline, facts->segment_size);
    for (size_t i = 0; i < facts->n_reports; i++)
        ledger_remove(ledger,
                      (struct wal_range){ facts->reports[i].tli, 0, facts->reports[i].next });
    drop_ignored(ledger, facts->timeline, facts->ignore_before);
    return promoted;
}

static void remove_inherited(struct leader_progress *progress)
{
    struct wal_file file = progress->inherited;
    ledger_remove(&progress->ledger,
                  (struct wal_range){ file.tli, file.segment, file.segment + 1 });
    progress->queued = false;
}

void progress_note_scan(struct leader_progress *progress, const struct unarchived *found,
                        struct wal_file writing, bool was_queued)
{
    struct archive_ledger *ledger = &progress->ledger;
    if (!found->readable)
        return;
    ledger->next = min_u64(found->oldest_ready, writing.segment);
    ledger->history_pending = found->history_ready;
    /* `next` now covers a queued segment, but `history_pending` means only the current timeline. */
    bool covered = progress->inherited.segment != WAL_HISTORY || !found->history_ready;
    if (was_queued && progress->queued && covered)
        remove_inherited(progress);
    if (ledger->tli == 0) { /* no backup in this archive is on an earlier timeline */
        ledger->since = ledger->next;
        ledger->began = progress->began < ledger->since ? progress->began : 1;
        progress->began = 0;
        ledger->histories = writing.tli - 1;
    }
    ledger->tli = writing.tli;
}

void progress_note_restore(struct leader_progress *progress, bool same_cluster)
{
    const struct archive_ledger *old = &progress->ledger;
    uint64_t began = old->began != 0 ? old->began : old->since;
    progress->began = same_cluster && began != 0 ? began : 1;
}

uint64_t progress_count_inherited(const struct leader_progress *progress,
                                  const struct timeline *timeline)
{
    bool skipped = ledger_next_skipped(&progress->ledger, timeline) != 0;
    return ledger_count_pending(&progress->ledger) + (skipped ? 1 : 0);
}

void progress_choose_inherited(struct leader_progress *progress, const struct timeline *timeline)
{
    bool reserves = progress->ledger.n == 0 || progress->reserving == 0;
    progress->reserving = reserves ? ledger_next_skipped(&progress->ledger, timeline) : 0;
    if (progress->reserving == 0)
        progress->inherited = ledger_next_pending(&progress->ledger, progress->inherited);
}

struct wal_file progress_chosen(const struct leader_progress *progress)
{
    return progress->reserving != 0 ? (struct wal_file){ progress->reserving, WAL_HISTORY }
                                    : progress->inherited;
}

void progress_note_archived(struct leader_progress *progress)
{
    if (progress->reserving != 0)
        progress->ledger.histories = progress->reserving;
    else
        remove_inherited(progress);
}

/* --- a former primary --- */

bool report_note_stop(struct former_progress *former, struct wal_file last)
{
    struct wal_file end = { last.tli, last.segment + 1 };
    if (end.tli == former->written_to.tli && end.segment == former->written_to.segment)
        return false;
    former->written_to = end;
    former->backlog_saved = false;
    return true;
}

void report_note_scan(struct former_progress *former, const struct unarchived *found,
                      unsigned still_spooled)
{
    /* Once unarchived files have vanished from pg_wal or the spool, their absence proves nothing. */
    bool wal_lost = !found->readable && !former->backlog_saved;
    if (wal_lost || found->spooled < still_spooled) {
        former->written_to = (struct wal_file){ .tli = 0 };
        former->report.busy = false;
    }
    if (!found->readable || found->tli == 0 || found->tli != former->written_to.tli)
        return;
    former->backlog_saved |= found->ready == 0;
    former->report = (struct archive_report){
        .tli = found->tli,
        .next = min_u64(found->oldest_of_tli, former->written_to.segment),
        .busy = found->oldest_of_tli != UINT64_MAX,
    };
}

void report_withdraw(struct former_progress *former)
{
    former->withdrawn |= former->report.tli != 0;
    former->report = (struct archive_report){ .tli = 0 };
    former->written_to = (struct wal_file){ .tli = 0 };
}

const struct archive_report *report_to_publish(const struct former_progress *former,
                                               const struct archive_ledger *ledger)
{
    bool reports = former->report.tli != 0 && ledger->tli != 0;
    return reports || former->withdrawn ? &former->report : NULL;
}

bool wal_file_is_past_fork(struct wal_file file, const struct timeline *timeline,
                           uint64_t segment_size)
{
    if (timeline_was_skipped(timeline, file.tli))
        return true;
    for (uint32_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].tli == file.tli)
            return file.segment * segment_size >= timeline->entries[i].switch_at;
    return false;
}
