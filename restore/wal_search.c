#include "restore/wal_search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/failover.h"
#include "restore/wal_records.h"

enum {
    SEARCH_MS = 10000,
    SEGMENT_MAX = 256 << 20, /* a pod is evicted if two segments exceed the limit of its /tmp */
    GLOBAL_TABLESPACE = 1664,
};

/* ---- reading segments ---- */

struct reader {
    const struct recovery *recovery;
    struct mono deadline;
    const char *managers[WALDUMP_MANAGERS];
    wal_record_fn *visit;
    void *arg;
};

/* pg_waldump reads one timeline, so every copy is named after the last. */
static const char *copy_path(const struct recovery *recovery, uint64_t segment,
                             char path[LIMIT_PATH])
{
    char name[WAL_NAME_MAX];
    return path_join(path, recovery->work,
                     wal_file_name((struct wal_file){ recovery->timeline, segment },
                                   catalog_segment_size(&recovery->catalog), name));
}

static bool fetch(const struct recovery *recovery, uint64_t segment)
{
    char name[WAL_NAME_MAX], path[LIMIT_PATH];
    struct err ignored;
    return file_exists(copy_path(recovery, segment, path)) ||
           repository_fetch(&recovery->options->source, &recovery->destination,
                            wal_path_name(recovery, segment, name), path, &ignored) == ERR_OK;
}

/* Shows the records from the start of the segment, and some that follow it, because one can span two
 * segments. */
static bool read_segment(const struct reader *reader, uint64_t segment)
{
    const struct recovery *recovery = reader->recovery;
    uint64_t size = catalog_segment_size(&recovery->catalog);
    char path[LIMIT_PATH];
    (void)unlink(copy_path(recovery, segment - 1, path));
    (void)unlink(copy_path(recovery, segment + 2, path));
    if (size > SEGMENT_MAX || !mono_before(clock_mono(), reader->deadline) ||
        !fetch(recovery, segment))
        return false;
    lsn_t end = (segment + 1) * size + (fetch(recovery, segment + 1) ? size / 2 : 0);
    const struct waldump_query query = { recovery->work, recovery->timeline, segment * size, end,
                                         .managers = { reader->managers[0], reader->managers[1] } };
    return wal_records_read(recovery, &query, reader->visit, reader->arg, NULL) == ERR_OK;
}

/* ---- the records of DROP DATABASE ---- */

struct row_search {
    uint32_t xid; /* finds this transaction's last DELETE; 0: the last INPLACE of `row` */
    struct database_row row;
    lsn_t before, found;
};

static void on_heap_record(void *arg, const struct wal_record *record)
{
    struct row_search *search = arg;
    if (record->row.tablespace != GLOBAL_TABLESPACE || record->lsn >= search->before)
        return;
    const struct database_row row = { record->row.file, record->row.block, record->row.offset };
    bool matches = search->xid != 0 ? record->kind == WAL_DELETE_ROW && record->xid == search->xid
                                    : record->kind == WAL_OVERWRITE_ROW &&
                                          memcmp(&row, &search->row, sizeof(row)) == 0;
    if (matches) {
        search->row = row;
        search->found = record->lsn;
    }
}

static lsn_t search_backward(const struct recovery *recovery, struct row_search *search)
{
    const struct reader reader = {
        recovery, mono_add(clock_mono(), SEARCH_MS), { "Heap" }, on_heap_record, search
    };
    uint64_t size = catalog_segment_size(&recovery->catalog);
    uint64_t first =
        wal_path_number(recovery, recovery->catalog.backups[recovery->chosen].first_segment);
    for (uint64_t segment = search->before / size; segment >= first && search->found == LSN_NONE;
         segment--)
        if (!read_segment(&reader, segment))
            return LSN_NONE;
    return search->found;
}

lsn_t wal_search_invalidation(const struct recovery *recovery, struct database_row row,
                              lsn_t before)
{
    return search_backward(recovery, &(struct row_search){ .row = row, .before = before });
}

/* ---- where recovery to a time stops ---- */

struct commits {
    const struct target *target;
    bool passed, stopped; /* a transaction has ended before the target, or after it */
    bool unreadable;
    struct row_search drop; /* of a transaction that has not ended */
};

/* The microseconds beyond the milliseconds, which struct wall lacks. */
static long microseconds(const char *time)
{
    const char *point = strchr(time, '.');
    return point != NULL ? strtol(point + 1, NULL, 10) % 1000 : 0;
}

static void note_transaction_end(struct commits *commits, const struct wal_record *record)
{
    char text[LIMIT_NAME];
    struct wall time;
    (void)snprintf(text, sizeof(text), "%sZ", record->ended_at);
    if (iso_parse(text, &time) != ISO_OK) {
        commits->unreadable = true;
        return;
    }
    int64_t late_us = (time.ms - commits->target->time.ms) * 1000 + microseconds(text) -
                      microseconds(commits->target->text);
    commits->stopped = commits->target->exclusive ? late_us >= 0 : late_us > 0;
    commits->passed |= !commits->stopped;
    if (!commits->stopped && record->xid == commits->drop.xid)
        commits->drop.xid = 0;
}

static void on_record(void *arg, const struct wal_record *record)
{
    struct commits *commits = arg;
    if (commits->stopped)
        return;
    if (record->kind == WAL_DROP_DATABASE)
        commits->drop = (struct row_search){ .xid = record->xid, .before = record->lsn };
    else if (record->ended_at[0] != '\0')
        note_transaction_end(commits, record);
}

static bool is_stored(const struct wal_path *path, uint64_t segment)
{
    return path->segments[segment - path->first].size != 0;
}

/* Goes back to a segment that begins before the target. Returns it after reading it, or 0. */
static uint64_t find_start(const struct reader *reader, const struct wal_path *path,
                           uint64_t segment)
{
    struct commits *commits = reader->arg;
    for (;; segment--) {
        *commits = (struct commits){ .target = commits->target };
        if (is_stored(path, segment) && !read_segment(reader, segment))
            return 0;
        if (commits->passed || segment == path->first)
            return segment;
    }
}

struct time_search wal_search_time(const struct recovery *recovery, const struct wal_path *path)
{
    struct commits commits = { .target = &recovery->options->target };
    const struct reader reader = { recovery,
                                   mono_add(clock_mono(), SEARCH_MS),
                                   { "Transaction", "Database" },
                                   on_record,
                                   &commits };
    struct time_search search = { .likely = path->first };
    while (search.likely + 1 < path->end &&
           path->segments[search.likely - path->first].time_s < commits.target->time.ms / 1000)
        search.likely++;
    uint64_t segment = path->end > path->first ? find_start(&reader, path, search.likely) : 0;
    if (segment == 0)
        return search;
    while (!commits.stopped && is_stored(path, segment) && segment + 1 < path->end)
        if (!read_segment(&reader, ++segment))
            break;
    if (commits.unreadable || (!commits.passed && !commits.stopped))
        return search;
    search.needed = segment;
    if (!commits.stopped)
        return search;
    search.likely = segment;
    if (commits.drop.xid != 0 && search_backward(recovery, &commits.drop) != LSN_NONE)
        search.drop = wal_search_invalidation(recovery, commits.drop.row, commits.drop.found);
    return search;
}
