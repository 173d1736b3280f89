#include "sidecar/core/operations/operations.h"

#include <string.h>

#include "sidecar/core/operations/reinit.h"
#include "sidecar/core/operations/restart.h"
#include "sidecar/core/operations/switchover.h"
#include "sidecar/core/remote/promotion.h"

enum { CHECK_POLL_MS = 50, STORED_MS = 5000 };

struct journal_entry *operations_consent(struct journal *journal, const struct view *view,
                                         enum operation_kind kind)
{
    struct journal_entry *entry = journal_edit(journal, journal_pending(journal, kind, false));
    if (entry == NULL)
        entry = journal_begin(journal, kind, view->self, 0);
    entry->stage = ENTRY_REQUESTED;
    entry->inherited = false;
    entry->failed_starts = entry->record.failures = 0;
    journal_expire_in(journal, entry, CONSENT_MS);
    journal_set_phase(journal, entry, "requested", "");
    return entry;
}

void operations_inherit(struct journal *journal, const struct journal_entry *saved)
{
    struct journal_entry *entry = journal_add(journal, &saved->record);
    if (saved->stage == ENTRY_SCHEDULED || saved->stage == ENTRY_COPIED)
        entry->stage = saved->stage;
    entry->restart = saved->restart;
    entry->from_leader = saved->from_leader;
    entry->inherited = entry->acting = true;
}

void operations_merge(struct journal *journal, const struct view *view,
                      const struct operation *stored)
{
    struct journal_entry *entry = journal_edit(journal, journal_find(journal, stored->id));
    bool pending = stored->outcome == OPERATION_PENDING;
    if (entry != NULL) {
        if (entry->record.outcome == OPERATION_PENDING && entry->record.kind == stored->kind &&
            (!pending || !entry->acting)) {
            entry->record = *stored;
            journal->changes++;
        }
    } else if (pending && !operation_is_local(stored)) {
        (void)journal_add(journal, stored);
    } else if (pending && strcmp(stored->target, view->self) == 0) {
        journal_end(journal, journal_add(journal, stored), OPERATION_LOST,
                    "the member restarted without its record of the request");
    }
}

static void advance(const struct operation_cycle *cycle, struct journal_entry *entry)
{
    switch (entry->record.kind) {
    case OPERATION_RESTART:
        restart_advance(cycle, entry);
        break;
    case OPERATION_REINIT:
        reinit_advance(cycle, entry);
        break;
    case OPERATION_ACCEPT_LOSS:
        promotion_advance_consent(cycle, entry);
        break;
    case OPERATION_SWITCHOVER:
    case OPERATION_FAILOVER:
        switchover_advance(cycle, entry);
        break;
    case OPERATION_PROMOTE_CLUSTER:
        promotion_advance(cycle, entry);
        break;
    case OPERATION_UPGRADE: /* these have a key of their own */
    case OPERATION_RESTORE:
    case OPERATION_KIND_MAX:
        break;
    }
}

/* A replaced or restored etcd uses revisions again, and a new request must not get an old outcome.
 * If only the key was deleted, etcd has the record by now. */
static void forget_future_revisions(struct journal *journal, const struct dcs_view *dcs)
{
    for (size_t i = journal->n; i-- > 0;) {
        const struct operation *record = &journal->entries[i].record;
        int64_t latest = record->kind == OPERATION_PROMOTE_CLUSTER ? dcs->config_mod_revision
                                                                   : dcs->failover.mod_revision;
        if (record->revision > latest && record->outcome != OPERATION_PENDING &&
            journal->wall.ms - record->updated_at.ms > STORED_MS)
            journal->entries[i] = journal->entries[--journal->n];
    }
}

void operations_advance(const struct operation_cycle *cycle)
{
    struct journal *journal = cycle->journal;
    bool loaded = cycle->view->dcs.loaded;
    if (loaded) {
        forget_future_revisions(journal, &cycle->view->dcs);
        switchover_notice(journal, cycle->view);
        promotion_notice(journal, cycle->view);
    }
    for (size_t i = 0; i < journal->n; i++) {
        const struct operation *record = &journal->entries[i].record;
        if (record->outcome == OPERATION_PENDING && (loaded || operation_is_local(record)))
            advance(cycle, &journal->entries[i]);
    }
}

void operations_note_step(struct journal *journal, const struct ended *end)
{
    const struct journal_entry *reinit = journal_pending(journal, OPERATION_REINIT, false);
    if (reinit != NULL)
        reinit_record_step(journal, journal_edit(journal, reinit), end);
}

int64_t operations_due_in_ms(const struct journal *journal)
{
    if (restart_check_since(journal).ms != 0)
        return CHECK_POLL_MS;
    const struct journal_entry *entry = journal_pending(journal, OPERATION_RESTART, true);
    int64_t left_ms = entry != NULL ? entry->record.scheduled_at.ms - journal->wall.ms : 0;
    return left_ms > 0 ? left_ms : INT64_MAX;
}
