/* STEP_READ_WAL. */
#include <stdlib.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_waldump.h"
#include "sidecar/postgres/storage/wal_files.h"

/* Verifies the local WAL while PostgreSQL is down (S7). pg_control shows only the latest
 * checkpoint, so the WAL that a crash left after it must be read. pg_waldump follows the records as
 * recovery does, and fails if they end before the given position. */

/* If pg_waldump timed out, records the WAL as unverified, so that it is not read again. */
static void record_verify_timeout(struct pg_op *op)
{
    if (op_deadline_passed(op))
        datadir_set_verified_lsn(op->scan, LSN_NONE);
}

static void after_waldump(struct pg_op *op, const struct tool_result *result)
{
    char position[LSN_TEXT_MAX];
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "pg_waldump", &err);
    if (result->code != ERR_OK) { /* the guard disconnected, or a stop interrupted the program */
        op_fail_with(op, code, &err);
        return;
    }
    if (code == ERR_OK)
        log_info("WAL: verified from the latest checkpoint to position %s",
                 lsn_format(op->step.lsn, position));
    else
        log_warn("WAL: could not verify that it reaches position %s, which the cluster has: %s",
                 lsn_format(op->step.lsn, position), err.text);
    datadir_set_verified_lsn(op->scan, code == ERR_OK ? op->step.lsn : LSN_NONE);
    op_done(op);
}

static enum err_code remove_blank_segments(const struct pg_paths *paths, void *arg, struct err *)
{
    const struct controldata *control = arg;
    char wal[LIMIT_PATH];
    wal_remove_zeroed_segments(path_join(wal, paths->data, "pg_wal"), control->segment_size,
                               controldata_wal_position(control));
    return ERR_OK;
}

static void run_waldump(struct pg_op *op, enum err_code, const struct err *)
{
    pg_read_wal_up_to(op, op->step.lsn, NULL, after_waldump);
}

void pg_verify_local_wal(struct pg_op *op)
{
    const struct scan_state *scan = datadir_scan_state(op->scan);
    const struct controldata *control = &scan->result.control;
    op->cleanup = record_verify_timeout;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !scan->result.control_known) {
        op_fail(op, ERR_CONFLICT,
                "cannot verify WAL: PostgreSQL is running or pg_control has not been "
                "read yet");
        return;
    }
    /* With a checkpoint on an earlier timeline, the files of two timelines would have to be
     * read. */
    if (control->checkpoint_tli != controldata_timeline(control) || op->step.lsn < control->redo) {
        datadir_set_verified_lsn(op->scan, LSN_NONE);
        op_done(op);
        return;
    }
    struct controldata *copy = mem_struct(struct controldata);
    *copy = *control;
    op_work_with_job(op, copy, free, remove_blank_segments, run_waldump);
}
