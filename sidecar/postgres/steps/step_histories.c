/* STEP_FETCH_HISTORIES and STEP_REJECT_HISTORY decide which timeline histories a member of a standby
 * cluster has in pg_wal when it starts (core/remote/archive_start.h). */
#include <stdlib.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "sidecar/core/remote/archive_start.h"
#include "sidecar/core/remote/archive_survey.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/storage/archive_fetch.h"
#include "sidecar/postgres/storage/wal_files.h"

enum { PATIENCE_MS = 15000, POLL_MS = 10 };

struct histories {
    struct archive_survey *survey;
    struct branch_marks branches;
    bool gives_up; /* a promotion has given up every later timeline */
    struct archive_fetch *fetch;
    uint32_t own, wanted, last; /* this member's, the last that is not barred, the last fetched */
};

static struct histories *histories_of(struct pg_op *op)
{
    return op_state(op, struct histories);
}

static enum err_code remove_histories(const struct pg_paths *paths, void *arg, struct err *err)
{
    const uint32_t *first = arg;
    return timelines_remove_from(paths->data, *first, err);
}

static void remove_from(struct pg_op *op, uint32_t tli, op_after_fn *after)
{
    uint32_t *first = mem_struct(uint32_t);
    *first = tli;
    op_work_with_job(op, first, free, remove_histories, after);
}

/* A restart goes on at once if pg_wal is as it was. */
static void finish(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct histories *histories = histories_of(op);
    op->cleanup = NULL;
    if (code == ERR_OK && histories->wanted == histories->own &&
        op->found->newest_history <= histories->own)
        op_done(op);
    else
        op_finish_and_rescan(op, code, err);
}

static void cancel(struct pg_op *op)
{
    archive_fetch_free(take(histories_of(op)->fetch));
    op_rescan(op);
}

static void fetch_next(struct pg_op *op);

static void on_fetched(void *arg, const struct fetch *fetch)
{
    struct pg_op *op = arg;
    struct histories *histories = histories_of(op);
    const struct timeline *history = &fetch->history;
    archive_survey_note(histories->survey, fetch);
    if (fetch->outcome == FETCH_BROKEN)
        log_warn(
            "restore_command did not finish, so this member starts without knowing the archive's timelines");
    const struct timeline *backup = scan_result_in_backup(op->found) ? &op->found->timeline : NULL;
    if (history->n > 0 && !archive_start_bars(&histories->branches, history, backup,
                                              controldata_wal_position(&op->found->control)))
        histories->wanted = history->tli;
    bool found = history->tli != 0;
    histories->last += found;
    histories->fetch = archive_fetch_free(histories->fetch);
    if (found)
        fetch_next(op);
    else if (histories->last > histories->wanted)
        remove_from(op, histories->wanted + 1, finish);
    else
        finish(op, ERR_OK, NULL);
}

static void fetch_next(struct pg_op *op)
{
    char name[WAL_NAME_MAX];
    struct histories *histories = histories_of(op);
    const char *command = op->server->settings->standby.restore_command;
    if (command == NULL) {
        op_fail(op, ERR_CANCELLED, "standby_cluster no longer has a restore_command");
        return;
    }
    histories->fetch = archive_fetch_start(&(struct archive_fetch_spec){
        .server = op->server,
        .purpose = "start",
        .command = command,
        .name = wal_file_name((struct wal_file){ histories->last + 1, WAL_HISTORY }, 1, name),
        .keeps_history = true,
        .deadline = mono_min(op->deadline, mono_add(loop_now(op->server->loop), PATIENCE_MS)),
        .done = on_fetched,
        .arg = op,
    });
}

void pg_plan_histories(struct pg_op *op, struct archive_survey *survey, const struct view *view)
{
    histories_of(op)->survey = survey;
    histories_of(op)->branches = view->dcs.branches;
    histories_of(op)->gives_up = view->memory.promotion.given_up != 0;
}

/* The stop or the clone that precedes this step may not be scanned yet. */
void pg_fetch_histories(struct pg_op *op)
{
    struct histories *histories = histories_of(op);
    const struct scan_result *found = op->found;
    if (!datadir_scan_state(op->scan)->dir_known) {
        op_run_after(op, POLL_MS, pg_fetch_histories);
        return;
    }
    if (!found->control_known || found->last_run.held || !op_is_locked_without_server(op)) {
        op_done(op);
        return;
    }
    uint32_t control = controldata_timeline(&found->control);
    histories->own = found->later_wal > control ? found->later_wal : control;
    histories->wanted = histories->last = histories->own;
    if (histories->gives_up) {
        remove_from(op, histories->own + 1, finish);
        return;
    }
    op->cleanup = cancel;
    fetch_next(op);
}

void pg_reject_history(struct pg_op *op)
{
    if (op_is_locked_without_server(op))
        remove_from(op, op->step.timeline, op_finish_and_rescan);
    else
        op_fail(op, ERR_CONFLICT, "cannot remove a timeline history while PostgreSQL is running");
}
