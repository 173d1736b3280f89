#include "sidecar/postgres/wal_reader.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/wal_record.h"
#include "postgres/waldump.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { CONTROL_MS = 10000, WALDUMP_MS = 3600000 };

/* Consecutive segment files of one timeline, which one run of pg_waldump can read. */
struct span {
    struct wal_reader *reader;
    struct pg_paths paths;
    struct controldata control;
    lsn_t from;
    lsn_t to; /* result: the end of the last file; not above `from` if there is none */
    struct timeline timeline; /* result: the one that recovery follows; tli 0: unknown */
};

struct wal_reader {
    const struct pg_server *server;
    wal_reader_fn *done;
    void *arg;
    struct tool_call *tool;
    struct source *work;
    struct span span;
    lsn_t end;
};

static struct wal_file file_at(const struct span *span, const struct timeline *timeline, lsn_t lsn)
{
    uint64_t size = span->control.segment_size;
    return (struct wal_file){ datadir_segment_timeline(timeline, (lsn / size + 1) * size),
                              lsn / size };
}

static bool has_file(const struct span *span, struct wal_file file)
{
    char wal[LIMIT_PATH], name[WAL_NAME_MAX];
    uint64_t size = span->control.segment_size;
    return wal_segment_matches_name(path_join(wal, span->paths.data, "pg_wal"),
                                    wal_file_name(file, size, name), size);
}

/* The control file names a new timeline only after a restartpoint or a page write on it. */
static void find_timeline(struct span *span)
{
    struct timeline own, next;
    span->timeline.tli = 0;
    if (datadir_history(&span->paths, controldata_timeline(&span->control), &own, NULL) != ERR_OK)
        return;
    span->timeline = own;
    char path[LIMIT_PATH];
    for (uint32_t tli = own.tli + 1; file_exists(wal_history_path(path, span->paths.data, tli));
         tli++)
        if (datadir_history(&span->paths, tli, &next, NULL) == ERR_OK && next.n > 0 &&
            timeline_contains(&next, &own, controldata_wal_position(&span->control)) &&
            has_file(span, file_at(span, &next, next.entries[next.n - 1].switch_at)))
            span->timeline = next;
}

static void find_span(void *arg)
{
    struct span *span = arg;
    uint64_t size = span->control.segment_size;
    find_timeline(span);
    uint32_t tli = file_at(span, &span->timeline, span->from).tli;
    for (span->to = span->from - span->from % size;; span->to += size) {
        struct wal_file file = file_at(span, &span->timeline, span->to);
        if (file.tli != tli || !has_file(span, file))
            return;
    }
}

static void finish(struct wal_reader *reader, bool complete)
{
    struct wal_reading reading = { .timeline = reader->span.timeline };
    struct timeline *timeline = &reading.timeline;
    if (complete && timeline->tli != 0 &&
        reader->end >= controldata_wal_position(&reader->span.control))
        reading.end = reader->end;
    while (timeline->n > 0 && timeline->entries[timeline->n - 1].switch_at >= reading.end)
        timeline->tli = timeline->entries[--timeline->n].tli;
    reader->done(reader->arg, &reading);
}

static void read_from(struct wal_reader *reader, lsn_t from);

/* pg_waldump exits with 1 at the first invalid record, which is how WAL normally ends. */
static void on_span_read(void *arg, const struct tool_result *result)
{
    struct wal_reader *reader = arg;
    int exit_code = result->code == ERR_OK ? result->exit_code : -1;
    lsn_t end = waldump_statistics_end(result->output);
    if (end != LSN_NONE)
        reader->end = end;
    else
        log_debug("pg_waldump found no further WAL: %s", result->output);
    if (end == LSN_NONE && !waldump_has_only_messages(result->output))
        exit_code = -1;
    reader->tool = tool_call_free(reader->tool);
    if (exit_code == 0)
        read_from(reader, reader->span.to);
    else
        finish(reader, exit_code == 1);
}

/* The files are named, or pg_waldump would take the segment size from any file, even a zeroed one,
 * and wait for a missing one. */
static void on_span_found(void *arg)
{
    struct wal_reader *reader = ((struct span *)arg)->reader;
    const struct span *span = &reader->span;
    char wal[LIMIT_PATH], first[WAL_NAME_MAX], last[WAL_NAME_MAX];
    reader->work = source_free(reader->work);
    reader->span = *(struct span *)arg;
    free(arg);
    if (span->to <= span->from) {
        finish(reader, true);
        return;
    }
    wal_file_name(file_at(span, &span->timeline, span->from), span->control.segment_size, first);
    wal_file_name(file_at(span, &span->timeline, span->to - 1), span->control.segment_size, last);
    path_join(wal, span->paths.data, "pg_wal");
    struct waldump_buffer buffer;
    const struct waldump_query query = { wal, .start = span->from, .first_file = first,
                                         .last_file = last, .prints = WALDUMP_STATISTICS };
    reader->tool =
        pg_server_run_program(reader->server, WALDUMP_PROGRAM, waldump_arguments(&query, &buffer),
                              WALDUMP_MS, on_span_read, reader);
}

static void read_from(struct wal_reader *reader, lsn_t from)
{
    struct span *span = mem_struct(struct span);
    *span = (struct span){ reader, reader->server->paths, reader->span.control, from };
    reader->work = loop_work(reader->server->loop, find_span, on_span_found, free, span);
}

/* A former primary enters archive recovery only after it has replayed its own WAL. */
static void on_controldata(void *arg, const struct tool_result *result)
{
    struct wal_reader *reader = arg;
    struct controldata *control = &reader->span.control;
    struct err err = { .code = ERR_OK };
    bool read = tool_check_result(result, "pg_controldata", &err) == ERR_OK &&
                controldata_parse(result->output, control, &err) == ERR_OK;
    reader->tool = tool_call_free(reader->tool);
    if (read && control->state == CONTROL_IN_ARCHIVE_RECOVERY && !control->in_backup)
        read_from(reader, reader->end > control->redo ? reader->end : control->redo);
    else
        finish(reader, false);
}

struct wal_reader *wal_reader_start(const struct pg_server *server, lsn_t known,
                                    wal_reader_fn *done, void *arg)
{
    struct wal_reader *reader = mem_struct(struct wal_reader);
    const char *const args[] = { server->paths.data, NULL };
    *reader = (struct wal_reader){ server, done, arg, .end = known };
    reader->tool =
        pg_server_run_program(server, "pg_controldata", args, CONTROL_MS, on_controldata, reader);
    return reader;
}

struct wal_reader *wal_reader_free(struct wal_reader *reader)
{
    if (reader == NULL)
        return NULL;
    tool_call_free(reader->tool);
    source_free(reader->work);
    free(reader);
    return NULL;
}
