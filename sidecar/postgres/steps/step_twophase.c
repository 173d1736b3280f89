#include "sidecar/postgres/steps/step_twophase.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "postgres/twophase.h"
#include "sidecar/postgres/steps/step_waldump.h"
#include "sidecar/postgres/storage/wal_files.h"

struct twophase_job {
    op_fn *then;
    uint64_t segment_size;
    struct timeline history;
    struct twophase_start start;
    bool has_wal; /* a replica method may have left the checkpoint in the archive */
};

static void run_job(struct pg_op *op, op_job_fn *work, op_after_fn *after)
{
    struct twophase_job *job = mem_struct(struct twophase_job);
    *job = *op_state(op, struct twophase_job);
    op_work_with_job(op, job, free, work, after);
}

static enum err_code remove_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct twophase_job *job = arg;
    return twophase_remove_future_files(paths->data, &job->start, err);
}

static void after_removal(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code == ERR_NOT_FOUND)
        log_warn("%s; replace it with \"pgvigilctl reinit %s --from-leader\"", err->text,
                 op->server->config->name);
    else if (op_fail_if_error(op, code, err))
        return;
    op_state(op, struct twophase_job)->then(op);
}

static void on_record(struct pg_op *op, const struct wal_record *record)
{
    twophase_read_record(&op_state(op, struct twophase_job)->start, record);
}

static void after_waldump(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (result->code != ERR_OK || result->exit_code < 0) { /* the next start tries again */
        op_fail_with(op, tool_check_result(result, "pg_waldump", &err), &err);
        return;
    }
    run_job(op, remove_files, after_removal);
}

static void read_checkpoint(struct pg_op *op, const struct twophase_start *start)
{
    const struct waldump_query query = { .timeline = start->timeline,
                                         .start = start->checkpoint,
                                         .only_first = true };
    pg_run_waldump(op, query, on_record, after_waldump);
}

static bool has_checkpoint_segment(const char *wal, const struct twophase_job *job)
{
    char name[WAL_NAME_MAX];
    const struct wal_file file = { job->start.timeline, job->start.checkpoint / job->segment_size };
    return wal_segment_matches_name(wal, wal_file_name(file, job->segment_size, name),
                                    job->segment_size);
}

static enum err_code find_start(const struct pg_paths *paths, void *arg, struct err *)
{
    struct twophase_job *job = arg;
    char wal[LIMIT_PATH];
    if (!twophase_find_start(paths->data, &job->start))
        return ERR_NOT_FOUND;
    path_join(wal, paths->data, "pg_wal");
    wal_remove_zeroed_segments(wal, job->segment_size, job->start.checkpoint);
    lsn_t end = (job->start.checkpoint / job->segment_size + 1) * job->segment_size;
    if (!has_checkpoint_segment(wal, job)) /* a later timeline may have begun in that segment */
        job->start.timeline = datadir_segment_timeline(&job->history, end);
    job->has_wal = has_checkpoint_segment(wal, job);
    return ERR_OK;
}

static void after_start_found(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct twophase_job *state = op_state(op, struct twophase_job);
    if (code != ERR_NOT_FOUND && op_fail_if_error(op, code, err))
        return;
    *state = *(struct twophase_job *)op->job;
    if (op->found->control.checkpoint == state->start.checkpoint)
        state->start.next_xid = op->found->control.next_xid;
    if (code != ERR_OK)
        state->then(op);
    else if (state->has_wal)
        read_checkpoint(op, &state->start);
    else
        run_job(op, remove_files, after_removal);
}

void pg_remove_future_twophase_files(struct pg_op *op, op_fn *then)
{
    const struct scan_result *found = op->found;
    if (!found->dir.backup_label || !found->control_known || found->control.segment_size == 0) {
        then(op);
        return;
    }
    *op_state(op, struct twophase_job) =
        (struct twophase_job){ then, found->control.segment_size, found->timeline };
    run_job(op, find_start, after_start_found);
}
