#include "sidecar/core/operations/journal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"

static void touch(struct journal *journal, struct journal_entry *entry)
{
    struct wall *at = &entry->record.updated_at;
    at->ms = journal->wall.ms > at->ms ? journal->wall.ms : at->ms + 1;
    journal->changes++;
}

/* Only a few local operations can be pending, so none of them is ever dropped. */
static int importance(const struct operation *record)
{
    return record->outcome != OPERATION_PENDING ? 0 : operation_is_local(record) ? 2 : 1;
}

static struct journal_entry *free_entry(struct journal *journal)
{
    if (journal->n < JOURNAL_MAX)
        return &journal->entries[journal->n++];
    struct journal_entry *least = &journal->entries[0];
    for (size_t i = 1; i < journal->n; i++) {
        const struct operation *a = &journal->entries[i].record, *b = &least->record;
        if (importance(a) != importance(b) ? importance(a) < importance(b)
                                           : a->updated_at.ms < b->updated_at.ms)
            least = &journal->entries[i];
    }
    return least;
}

struct journal_entry *journal_add(struct journal *journal, const struct operation *record)
{
    struct journal_entry *entry = journal_edit(journal, journal_find(journal, record->id));
    if (entry == NULL)
        entry = free_entry(journal);
    *entry = (struct journal_entry){ .record = *record };
    if (record->expires_at.ms != 0)
        entry->deadline = mono_add(journal->now, record->expires_at.ms - journal->wall.ms);
    journal->changes++;
    return entry;
}

/* FNV-1a of what distinguishes a request from those of other members and processes. */
static uint64_t request_hash(const struct journal *journal, const char *target)
{
    char text[2 * LIMIT_NAME];
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    (void)snprintf(text, sizeof(text), "%" PRIu64 " %" PRId64 " %" PRId64 " %s", journal->changes,
                   journal->now.ms, journal->wall.ms, target);
    for (const char *at = text; *at != '\0'; at++)
        hash = (hash ^ (unsigned char)*at) * UINT64_C(0x100000001b3);
    return hash;
}

struct journal_entry *journal_begin(struct journal *journal, enum operation_kind kind,
                                    const char *target, int64_t revision)
{
    struct operation record = { .kind = kind,
                                .phase = "requested",
                                .requested_at = journal->wall,
                                .updated_at = journal->wall,
                                .revision = revision };
    const char *name = operation_kind_name(kind);
    if (revision != 0)
        (void)snprintf(record.id, sizeof(record.id), "%s-%" PRId64, name, revision);
    else
        (void)snprintf(record.id, sizeof(record.id), "%s-%012" PRIx64, name,
                       request_hash(journal, target) >> 16);
    (void)text_copy(record.target, sizeof(record.target), target);
    struct journal_entry *entry = journal_add(journal, &record);
    entry->acting = revision == 0;
    return entry;
}

const struct journal_entry *journal_find(const struct journal *journal, const char *id)
{
    for (size_t i = 0; i < journal->n; i++)
        if (strcmp(journal->entries[i].record.id, id) == 0)
            return &journal->entries[i];
    return NULL;
}

struct journal_entry *journal_at_revision(struct journal *journal, int64_t revision)
{
    for (size_t i = 0; i < journal->n; i++)
        if (journal->entries[i].record.revision == revision)
            return &journal->entries[i];
    return NULL;
}

const struct journal_entry *journal_pending(const struct journal *journal, enum operation_kind kind,
                                            bool scheduled)
{
    for (size_t i = 0; i < journal->n; i++) {
        const struct journal_entry *entry = &journal->entries[i];
        if (entry->record.kind == kind && entry->record.outcome == OPERATION_PENDING &&
            (entry->stage == ENTRY_SCHEDULED) == scheduled)
            return entry;
    }
    return NULL;
}

struct journal_entry *journal_edit(struct journal *journal, const struct journal_entry *entry)
{
    return entry != NULL ? &journal->entries[entry - journal->entries] : NULL;
}

void journal_set_phase(struct journal *journal, struct journal_entry *entry, const char *phase,
                       const char *reason)
{
    struct operation *record = &entry->record;
    if (strcmp(record->phase, phase) != 0 || !text_equal_ignoring_numbers(record->reason, reason))
        touch(journal, entry);
    (void)text_copy(record->phase, sizeof(record->phase), phase);
    (void)text_copy(record->reason, sizeof(record->reason), reason);
}

void journal_count_failure(struct journal *journal, struct journal_entry *entry)
{
    entry->record.failures++;
    touch(journal, entry);
}

void journal_expire_in(struct journal *journal, struct journal_entry *entry, int64_t ms)
{
    entry->deadline.ms = ms != 0 ? journal->now.ms + ms : 0;
    entry->record.expires_at.ms = ms != 0 ? journal->wall.ms + ms : 0;
}

bool journal_has_expired(const struct journal *journal, const struct journal_entry *entry)
{
    return entry->deadline.ms != 0 && !mono_before(journal->now, entry->deadline);
}

void journal_end(struct journal *journal, struct journal_entry *entry,
                 enum operation_outcome outcome, const char *format, ...)
{
    char reason[OPERATION_REASON_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(reason, sizeof(reason), format, args);
    va_end(args);
    (void)text_copy(entry->record.reason, sizeof(entry->record.reason), reason);
    entry->record.outcome = outcome;
    touch(journal, entry);
    entry->ended = journal->changes;
}

const char *server_alarm_or(const struct server_report *server, enum alarm_code code,
                            const char *fallback)
{
    return server->alarms != NULL && alarm_active(server->alarms, code)
               ? server->alarms->message[code]
               : fallback;
}
