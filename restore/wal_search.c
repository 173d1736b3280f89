#include "restore/wal_search.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/failover.h"

enum {
    SEARCH_MS = 10000,
    SEGMENT_MAX = 256 << 20, /* a pod is evicted if two segments exceed the limit of its /tmp */
};
#define SHARED_RELATION " rel 1664/0/"

/* ---- reading segments ---- */

struct reader {
    const struct recovery *recovery;
    struct mono deadline;
    const char *managers[2];
    subprocess_line_fn *line;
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
 * segments. Errors of pg_waldump are shown too: it always ends with one where the WAL ends. */
static bool read_segment(const struct reader *reader, uint64_t segment)
{
    const struct recovery *recovery = reader->recovery;
    uint64_t size = catalog_segment_size(&recovery->catalog);
    auto_command struct command_line command = { .n = 0 };
    const struct subprocess_spec spec = { &command, .line = reader->line, .arg = reader->arg,
                                          .background_child = recovery->server.postmaster };
    char lsn[LSN_TEXT_MAX], path[LIMIT_PATH];
    int status;
    (void)unlink(copy_path(recovery, segment - 1, path));
    (void)unlink(copy_path(recovery, segment + 2, path));
    if (size > SEGMENT_MAX || !mono_before(clock_mono(), reader->deadline) ||
        !fetch(recovery, segment))
        return false;
    lsn_t end = (segment + 1) * size + (fetch(recovery, segment + 1) ? size / 2 : 0);
    (void)setenv("TZ", "UTC0", 1);
    command_add(&command, "%spg_waldump", recovery->server.bin_dir);
    command_add(&command, "--path=%s", recovery->work);
    command_add(&command, "--timeline=%u", recovery->timeline);
    command_add(&command, "--start=%s", lsn_format(segment * size, lsn));
    command_add(&command, "--end=%s", lsn_format(end, lsn));
    for (size_t i = 0; i < 2 && reader->managers[i] != NULL; i++)
        command_add(&command, "--rmgr=%s", reader->managers[i]);
    return subprocess_run(&spec, &status, NULL) == ERR_OK && status <= 1;
}

/* Returns what follows the label, or "". Release 15 prints fewer colons. */
static const char *after(const char *line, const char *label)
{
    const char *at = strstr(line, label);
    return at != NULL ? at + strlen(label) + strspn(at + strlen(label), ": ") : "";
}

static unsigned long number_after(const char *line, const char *label)
{
    return strtoul(after(line, label), NULL, 10);
}

static lsn_t record_lsn(const char *line)
{
    char text[LSN_TEXT_MAX];
    const char *at = after(line, ", lsn");
    lsn_t lsn;
    (void)snprintf(text, sizeof(text), "%.*s", (int)strcspn(at, ","), at);
    return lsn_parse(text, &lsn) ? lsn : LSN_NONE;
}

/* ---- the records of DROP DATABASE ---- */

struct row_search {
    unsigned long xid; /* finds this transaction's last DELETE; 0: the last INPLACE of `row` */
    struct database_row row;
    lsn_t before, found;
};

static int on_heap_record(void *arg, const char *line)
{
    struct row_search *search = arg;
    if (strstr(line, SHARED_RELATION) == NULL || record_lsn(line) >= search->before)
        return 0;
    const struct database_row row = { number_after(line, SHARED_RELATION),
                                      number_after(line, " blk "), number_after(line, " off") };
    bool matches = search->xid != 0 ? strstr(line, "desc: DELETE ") != NULL &&
                                          number_after(line, ", tx") == search->xid
                                    : strstr(line, "desc: INPLACE ") != NULL &&
                                          memcmp(&row, &search->row, sizeof(row)) == 0;
    if (matches) {
        search->row = row;
        search->found = record_lsn(line);
    }
    return 0;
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
            break;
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
    return (long)(number_after(time, ".") % 1000);
}

static void note_transaction_end(struct commits *commits, const char *line)
{
    enum { TIME_LEN = sizeof("2026-01-31 14:30:00.000000") - 1 };
    const char *zone = strstr(line, " UTC");
    char text[LIMIT_NAME] = "";
    struct wall time;
    if (zone != NULL && zone - line >= TIME_LEN)
        (void)snprintf(text, sizeof(text), "%.*sZ", TIME_LEN, zone - TIME_LEN);
    if (iso_parse(text, &time) != ISO_OK) {
        commits->unreadable = true;
        return;
    }
    int64_t late_us = (time.ms - commits->target->time.ms) * 1000 + microseconds(text) -
                      microseconds(commits->target->text);
    commits->stopped = commits->target->exclusive ? late_us >= 0 : late_us > 0;
    commits->passed |= !commits->stopped;
    if (!commits->stopped && number_after(line, ", tx") == commits->drop.xid)
        commits->drop.xid = 0;
}

static int on_record(void *arg, const char *line)
{
    struct commits *commits = arg;
    const char *what = after(line, "desc");
    if (commits->stopped)
        return 0;
    if (text_starts_with(what, "DROP "))
        commits->drop =
            (struct row_search){ .xid = number_after(line, ", tx"), .before = record_lsn(line) };
    else if (text_starts_with(what, "COMMIT") || text_starts_with(what, "ABORT"))
        note_transaction_end(commits, line);
    return 0;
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
