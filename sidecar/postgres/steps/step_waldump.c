#include "sidecar/postgres/steps/step_waldump.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/storage/tree.h"
#include "sidecar/postgres/storage/wal_files.h"

/* ---- one timeline ---- */

struct waldump_run {
    op_record_fn *record;
    op_tool_fn *after;
    struct err unreadable;
    struct waldump_lines lines;
};

static void on_line(struct pg_op *op, const char *line)
{
    struct waldump_run *run = op_state(op, struct waldump_run);
    struct wal_record record;
    if (run->unreadable.code != ERR_OK)
        return;
    if (!wal_record_parse(&run->lines, line, &record))
        (void)err_set(&run->unreadable, ERR_PROTOCOL, "unexpected output: %.200s", line);
    else if (record.kind != WAL_MESSAGE)
        run->record(op, &record);
}

static void after_run(struct pg_op *op, const struct tool_result *result)
{
    const struct waldump_run run = *op_state(op, struct waldump_run);
    struct tool_result checked = *result;
    if (run.unreadable.code != ERR_OK && (result->exit_code == 0 || result->exit_code == 1)) {
        checked.exit_code = WALDUMP_EXIT_UNREADABLE;
        checked.output = run.unreadable.text;
    }
    run.after(op, &checked);
}

void pg_run_waldump(struct pg_op *op, struct waldump_query query, op_record_fn *record,
                    op_tool_fn *after)
{
    char wal[LIMIT_PATH];
    struct waldump_buffer buffer;
    if (query.directory == NULL)
        query.directory = path_join(wal, op->server->paths.data, "pg_wal");
    query.prints = record != NULL ? WALDUMP_RECORDS : WALDUMP_NOTHING;
    *op_state(op, struct waldump_run) = (struct waldump_run){ record, after };
    op_run_tool(op, WALDUMP_PROGRAM, waldump_arguments(&query, &buffer), NULL,
                record != NULL ? on_line : NULL, after_run);
}

void pg_read_wal_up_to(struct pg_op *op, lsn_t end, op_record_fn *record, op_tool_fn *after)
{
    const struct controldata *control = &op->found->control;
    const struct timeline *own = &op->found->timeline;
    lsn_t begin = own->n > 0 ? own->entries[own->n - 1].switch_at : LSN_NONE;
    const struct waldump_query query = { .timeline = controldata_timeline(control),
                                         .start = begin > control->redo ? begin : control->redo,
                                         .end = end,
                                         .managers = { "XLOG" } };
    pg_run_waldump(op, query, record, after);
}

/* ---- along a history ---- */

/* PostgreSQL removes this at its start, and pg_rewind and backups ignore it. */
#define LINKS "base/pgsql_tmp/pgsql_tmp.pgvigil_waldump"

struct waldump_job {
    struct waldump spec;
    lsn_t linked; /* the end of the consecutive segments */
    bool gap;     /* the wanted WAL goes on after them */
};

static bool may_have_segment_after(const char *wal, const struct waldump *spec, lsn_t position)
{
    struct wal_file file;
    auto_dir struct dir dir = { 0 };
    if (dir_list(wal, &dir, NULL) != ERR_OK)
        return true;
    for (const char *name; (name = dir_next(&dir)) != NULL;)
        if (wal_file_parse(name, spec->segment_size, &file) && file.tli == spec->history.tli &&
            file.segment >= position / spec->segment_size &&
            wal_segment_matches_name(wal, name, spec->segment_size))
            return true;
    return false;
}

/* Links each segment under the name that it would have on timeline 1. */
static enum err_code link_segments(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct waldump_job *job = arg;
    const struct waldump *spec = &job->spec;
    char wal[LIMIT_PATH], links[LIMIT_PATH], from[LIMIT_PATH], to[LIMIT_PATH], name[WAL_NAME_MAX];
    uint64_t size = spec->segment_size;
    bool open_ended = spec->end == UINT64_MAX;
    struct stat st;
    path_join(wal, paths->data, "pg_wal");
    if (dir_remove(path_join(links, paths->data, LINKS), err) != ERR_OK ||
        dir_make_all(links, MODE_OF_PGDATA, err) != ERR_OK)
        return err->code;
    for (job->linked = spec->start - spec->start % size; job->linked < spec->end;
         job->linked += size) {
        struct wal_file file = { datadir_segment_timeline(&spec->history, job->linked + size),
                                 job->linked / size };
        if (!wal_segment_matches_name(wal, wal_file_name(file, size, name), size) ||
            stat(path_join(from, wal, name), &st) != 0 ||
            (open_ended && wal_segment_is_stand_in(&st)))
            break;
        file.tli = 1;
        if (symlink(from, path_join(to, links, wal_file_name(file, size, name))) != 0)
            break;
    }
    job->gap =
        open_ended ? may_have_segment_after(wal, spec, job->linked) : job->linked < spec->end;
    return ERR_OK;
}

static enum err_code remove_links(const struct pg_paths *paths, struct err *err)
{
    char links[LIMIT_PATH];
    return dir_remove(path_join(links, paths->data, LINKS), err);
}

static void report(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct waldump_job *state = op_state(op, struct waldump_job);
    if (code != ERR_OK)
        log_warn("%s", err->text);
    state->spec.done(op, !state->gap);
}

static void after_waldump(struct pg_op *op, const struct tool_result *result)
{
    struct waldump_job *state = op_state(op, struct waldump_job);
    struct err err = { .code = ERR_OK };
    bool found_end = state->spec.end == UINT64_MAX && result->exit_code == 1 &&
                     waldump_reached_end(result->output);
    if (!found_end && tool_check_result(result, "pg_waldump", &err) != ERR_OK) {
        if (result->exit_code < 0) { /* before pg_rewind, this error is retried */
            op_fail_with(op, ERR_UNREACHABLE, &err);
            return;
        }
        log_warn("%s", err.text);
        state->gap = true;
    }
    op_work(op, remove_links, report);
}

/* Given a segment's first record as its end, pg_waldump reads only the page header and reports an
 * invalid record. With archiving, every shutdown checkpoint lies there. */
static lsn_t end_of_records(const struct waldump *spec)
{
    enum { SEGMENT_HEADER = 40 };
    return spec->end % spec->segment_size == SEGMENT_HEADER ? spec->end - SEGMENT_HEADER
                                                            : spec->end;
}

static void after_linking(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct waldump_job *state = op_state(op, struct waldump_job);
    char position[LSN_TEXT_MAX], links[LIMIT_PATH];
    *state = *(struct waldump_job *)op->job;
    lsn_t wanted = end_of_records(&state->spec),
          end = state->linked < wanted ? state->linked : wanted;
    if (code != ERR_OK || end <= state->spec.start) {
        log_info("WAL: cannot read it from %s: %s", lsn_format(state->spec.start, position),
                 code != ERR_OK ? err->text : "that segment is not in pg_wal");
        state->spec.done(op, false);
        return;
    }
    const struct waldump_query query = { .directory =
                                             path_join(links, op->server->paths.data, LINKS),
                                         .start = state->spec.start,
                                         .end = end,
                                         .managers = { state->spec.manager },
                                         .only_first = state->spec.manager == NULL };
    pg_run_waldump(op, query, state->spec.record, after_waldump);
}

void pg_waldump(struct pg_op *op, const struct waldump *waldump)
{
    struct waldump_job *job = mem_struct(struct waldump_job);
    job->spec = *waldump;
    op_work_with_job(op, job, free, link_segments, after_linking);
}
