#include "cluster/archive.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t segments_per_xlog_id(uint64_t segment_size)
{
    return (UINT64_C(1) << 32) / segment_size;
}

const char *wal_file_name(struct wal_file file, uint64_t segment_size, char ret_name[WAL_NAME_MAX])
{
    uint64_t per_id = segments_per_xlog_id(segment_size);
    if (file.segment == WAL_HISTORY)
        (void)snprintf(ret_name, WAL_NAME_MAX, "%08X.history", file.tli);
    else
        (void)snprintf(ret_name, WAL_NAME_MAX, "%08X%08X%08X", file.tli,
                       (uint32_t)(file.segment / per_id), (uint32_t)(file.segment % per_id));
    return ret_name;
}

static uint32_t parse_hex32(const char *text)
{
    char hex[9] = "";
    memcpy(hex, text, 8);
    return (uint32_t)strtoul(hex, NULL, 16);
}

bool wal_file_parse(const char *name, uint64_t segment_size, struct wal_file *ret_file)
{
    size_t digits = strspn(name, "0123456789ABCDEF");
    if (digits == 8 && strcmp(name + digits, ".history") == 0)
        ret_file->segment = WAL_HISTORY;
    else if (digits == 24 && name[digits] == '\0')
        ret_file->segment =
            parse_hex32(name + 8) * segments_per_xlog_id(segment_size) + parse_hex32(name + 16);
    else
        return false;
    ret_file->tli = parse_hex32(name);
    return true;
}

static void add_pending(struct archive_ledger *ledger, struct wal_range range)
{
    if (range.from >= range.to)
        return;
    if (ledger->n < ARCHIVE_RANGES_MAX)
        ledger->pending[ledger->n++] = range;
    else if (range.tli > ledger->untracked)
        ledger->untracked = range.tli;
}

/* An old timeline's pending range ends before the segment that contains its switch point, because
 * recovery reads that segment from the newer timeline. */
void ledger_advance_timeline(struct archive_ledger *ledger, const struct timeline *timeline,
                             uint64_t segment_size)
{
    for (size_t i = 0; i < timeline->n; i++) {
        uint32_t tli = timeline->entries[i].tli;
        uint64_t end = timeline->entries[i].switch_at / segment_size;
        if (tli > ledger->tli || (tli == ledger->tli && ledger->history_pending))
            add_pending(ledger, (struct wal_range){ tli, WAL_HISTORY, WAL_HISTORY + 1 });
        add_pending(ledger, (struct wal_range){ tli, ledger->next, end });
        if (end > ledger->next || tli >= ledger->tli)
            ledger->next = end;
    }
    if (!ledger->history_pending && timeline_was_skipped(timeline, ledger->tli))
        ledger->reported = ledger->tli;
    ledger->tli = timeline->tli;
    ledger->history_pending = true;
}

/* While the current history file is missing, a skipped timeline would count as the latest. */
uint32_t ledger_next_skipped(const struct archive_ledger *ledger, const struct timeline *timeline)
{
    if (ledger->tli != timeline->tli || ledger->history_pending)
        return 0;
    return timeline_next_skipped(timeline, ledger->histories);
}

void ledger_remove(struct archive_ledger *ledger, struct wal_range done)
{
    const struct archive_ledger before = *ledger;
    ledger->n = 0;
    for (size_t i = 0; i < before.n; i++) {
        struct wal_range range = before.pending[i];
        bool overlaps = range.tli == done.tli && range.from < done.to && done.from < range.to;
        bool splits = range.from < done.from && done.to < range.to;
        /* Half of the ranges are reserved for later promotions. */
        if (!overlaps || (splits && before.n >= ARCHIVE_RANGES_MAX / 2)) {
            add_pending(ledger, range);
            continue;
        }
        add_pending(ledger, (struct wal_range){ range.tli, range.from, done.from });
        add_pending(ledger, (struct wal_range){ range.tli, done.to, range.to });
    }
}

struct wal_file ledger_next_pending(const struct archive_ledger *ledger, struct wal_file after)
{
    uint64_t wanted = after.segment + 1;
    for (size_t i = 0; i < ledger->n; i++) {
        const struct wal_range *range = &ledger->pending[i];
        if (range->tli > after.tli)
            return (struct wal_file){ range->tli, range->from };
        if (range->tli == after.tli && wanted < range->to)
            return (struct wal_file){ range->tli, wanted > range->from ? wanted : range->from };
    }
    return (struct wal_file){ ledger->pending[0].tli, ledger->pending[0].from };
}

uint64_t ledger_count_pending(const struct archive_ledger *ledger)
{
    uint64_t count = 0;
    for (size_t i = 0; i < ledger->n; i++)
        count += ledger->pending[i].to - ledger->pending[i].from;
    return count;
}

uint64_t ledger_oldest_needed(const struct archive_ledger *ledger)
{
    uint64_t oldest = ledger->next;
    for (size_t i = 0; i < ledger->n; i++)
        if (ledger->pending[i].from != WAL_HISTORY && ledger->pending[i].from < oldest)
            oldest = ledger->pending[i].from;
    return oldest;
}

static bool is_pending(const struct archive_ledger *ledger, struct wal_file file)
{
    for (size_t i = 0; i < ledger->n; i++) {
        const struct wal_range *range = &ledger->pending[i];
        if (range->tli == file.tli && range->from <= file.segment && file.segment < range->to)
            return true;
    }
    return false;
}

bool ledger_is_archived(const struct archive_ledger *ledger, const struct timeline *timeline,
                        uint64_t segment_size, struct wal_file file)
{
    bool tracked = file.segment == WAL_HISTORY ||
                   (ledger->since <= file.segment && file.segment < ledger->next);
    if (ledger->tli != timeline->tli || !tracked || file.tli <= ledger->untracked ||
        is_pending(ledger, file))
        return false;
    for (size_t i = 0; i < timeline->n; i++)
        if (timeline->entries[i].tli == file.tli)
            return file.segment < timeline->entries[i].switch_at / segment_size;
    return false;
}
