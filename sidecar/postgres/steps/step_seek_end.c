/* STEP_SEEK_END: has a crashed primary any WAL past the point where its successor forked off? If not, no
 * page on its disk is newer than that point, and it can follow without crash recovery and pg_rewind. */
#include <string.h>

#include "base/log.h"
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/files.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/options.h"

static void note(struct pg_op *op, lsn_t ends_by)
{
    op->pg->end_sought = true;
    op->pg->ends_by = ends_by;
    postgres_changed(op->pg);
}

/* pg_rewind then finds out. */
static void give_up(struct pg_op *op)
{
    if (op_is_late(op))
        note(op, LSN_NONE);
}

/* A file that is missing or cannot be read has other messages, and proves nothing. */
static void after_reading(struct pg_op *op, const struct tool_result *result)
{
    char position[LSN_TEXT_MAX];
    bool none = result->code == ERR_OK && result->exit_code == 1 &&
                strstr(result->output, "could not find a valid record after") != NULL;
    if (none)
        log_info("WAL: no local record past the leader's fork at %s; pg_rewind is not needed",
                 lsn_format(op->step.lsn, position));
    note(op, none ? op->step.lsn : LSN_NONE);
    op_done(op);
}

/* No end position or file name: pg_waldump would take a record that reaches beyond them for none. */
static void read_from_fork(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct arguments arguments = { .n = 0 };
    char position[LSN_TEXT_MAX];
    (void)err;
    if (code != ERR_OK || !op->flag) {
        note(op, LSN_NONE);
        op_done(op);
        return;
    }
    arguments_add(&arguments, "--quiet");
    arguments_add(&arguments, "--limit=1");
    arguments_add(&arguments, "--path=%s/pg_wal", op->pg->place.data);
    arguments_add(&arguments, "--timeline=%u", op->pg->look.found.control.checkpoint_tli);
    arguments_add(&arguments, "--start=%s", lsn_format(op->step.lsn, position));
    op_tool(op, "pg_waldump", (const char *const *)arguments.item, NULL, NULL, after_reading);
    arguments_done(&arguments);
}

/* pg_waldump waits 5 s for a missing segment. It is missing if the last record was a WAL switch. */
static enum err_code find_segment(struct op_job *job, struct err *err)
{
    char directory[LIMIT_PATH], path[LIMIT_PATH];
    (void)err;
    path_join(directory, job->place.data, "pg_wal");
    job->flag = file_exists(path_join(path, directory, job->name));
    return ERR_OK;
}

void pg_seek_end(struct pg_op *op)
{
    const struct look *look = &op->pg->look;
    const struct controldata *control = &look->found.control;
    op->cleanup = give_up;
    /* With a checkpoint of the timeline before, recovery would not begin on the one that is read. */
    if (op_guard(op)->child != GUARD_CHILD_NONE || !look->found.control_known ||
        control->checkpoint_tli != controldata_timeline(control)) {
        note(op, LSN_NONE);
        op_done(op);
        return;
    }
    struct op_job *job = op_job_new(op);
    const struct wal_file segment = { .tli = control->checkpoint_tli,
                                      .segment = op->step.lsn / control->segment_size };
    wal_file_name(segment, control->segment_size, job->name);
    op_work(op, job, find_segment, read_from_fork);
}
