/* Steps that read the WAL of a stopped server with pg_waldump, or trim it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/core/rejoin/rewind_evidence.h"
#include "sidecar/core/view/fact.h"
#include "sidecar/postgres/slots/slot_files.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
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
        log_info("WAL: verified from the latest checkpoint to the cluster's confirmed "
                 "position %s",
                 lsn_format(op->confirmed, position));
    else
        log_warn("WAL: could not verify that it reaches the cluster's confirmed position "
                 "%s: %s",
                 lsn_format(op->confirmed, position), err.text);
    datadir_set_verified_lsn(op->scan, code == ERR_OK ? op->confirmed : LSN_NONE);
    op_done(op);
}

static enum err_code remove_blank_segments(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct controldata *control = arg;
    char wal[LIMIT_PATH];
    (void)err;
    wal_remove_zeroed_segments(path_join(wal, paths->data, "pg_wal"), control->segment_size,
                               controldata_wal_position(control));
    return ERR_OK;
}

static void run_waldump_to_confirmed_lsn(struct pg_op *op, enum err_code code,
                                         const struct err *err)
{
    (void)code, (void)err;
    pg_read_wal_up_to(op, op->confirmed, NULL, after_waldump);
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
    if (control->checkpoint_tli != controldata_timeline(control) || op->confirmed < control->redo) {
        datadir_set_verified_lsn(op->scan, LSN_NONE);
        op_done(op);
        return;
    }
    struct controldata *copy = mem_struct(struct controldata);
    *copy = *control;
    op_work_with_job(op, copy, free, remove_blank_segments, run_waldump_to_confirmed_lsn);
}

/* STEP_CHECK_WAL_PAST_FORK checks whether a stopped server has WAL past the point where the
 * leader's timeline forked. If a held server has none, step_leftovers.c goes on with its files.
 * STEP_TRIM_WAL removes such WAL from a standby that has not replayed it, so that it can follow. */

struct fork_job {
    struct controldata control;
    lsn_t fork;
};

/* Records whether there is WAL past the fork. */
static void end_search(struct pg_op *op, enum fact has_record)
{
    if (has_record == FACT_FALSE && op->found->last_run.held) {
        pg_check_leftovers(op);
        return;
    }
    lsn_t continues_at = has_record == FACT_TRUE ? op->step.lsn : LSN_NONE;
    datadir_set_fork_check_result(op->scan, (struct fork_check){ .continues_at = continues_at });
    op_done(op);
}

static void record_search_timeout(struct pg_op *op)
{
    if (op_deadline_passed(op))
        datadir_set_fork_check_result(op->scan, (struct fork_check){ .ends_by = LSN_NONE });
}

static void on_record_type(struct pg_op *op, const char *line)
{
    op_state(op, struct fork_check)->changes_files |= record_type_needs_rewind(line);
}

static void after_record_types(struct pg_op *op, bool complete)
{
    struct fork_check *result = op_state(op, struct fork_check);
    result->continues_at = op->step.lsn;
    result->changes_files |= !complete;
    if (result->changes_files)
        log_info(
            "WAL: what this standby has past the leader's fork cannot be trimmed, and needs a rewind");
    datadir_set_fork_check_result(op->scan, *result);
    op_done(op);
}

static void record_types_timeout(struct pg_op *op)
{
    const struct fork_check result = { .continues_at = op->step.lsn, .changes_files = true };
    if (op_deadline_passed(op))
        datadir_set_fork_check_result(op->scan, result);
}

/* A standby may have replayed any of its WAL past the fork before a crash, even an earlier one. */
static void read_record_types(struct pg_op *op)
{
    const struct scan_result *found = op->found;
    if (found->last_run.held) {
        end_search(op, FACT_TRUE);
        return;
    }
    op->cleanup = record_types_timeout;
    pg_waldump(op, &(struct waldump){ found->timeline, found->control.segment_size, op->step.lsn,
                                      UINT64_MAX, "--stats=record", on_record_type,
                                      after_record_types });
}

/* Records whether pg_waldump found a record past the fork. Other errors leave that unknown. */
static void after_search(struct pg_op *op, const struct tool_result *result)
{
    bool none = result->code == ERR_OK && result->exit_code == 1 &&
                strstr(result->output, "could not find a valid record after") != NULL;
    if (result->code == ERR_OK && result->exit_code == 0)
        read_record_types(op);
    else
        end_search(op, none ? FACT_FALSE : FACT_UNKNOWN);
}

/* Runs pg_waldump for one record at the fork. No end position or file name is given, because it
 * would ignore a record that extends beyond them. */
static void run_waldump_at_fork(struct pg_op *op, enum err_code code, const struct err *err)
{
    auto_arguments struct arguments arguments = { .n = 0 };
    char position[LSN_TEXT_MAX];
    (void)err;
    if (code != ERR_OK) {
        end_search(op, code == ERR_NOT_FOUND ? FACT_FALSE : FACT_UNKNOWN);
        return;
    }
    arguments_add(&arguments, "--quiet");
    arguments_add(&arguments, "--limit=1");
    arguments_add(&arguments, "--path=%s/pg_wal", op->server->paths.data);
    arguments_add(&arguments, "--timeline=%u", controldata_timeline(&op->found->control));
    arguments_add(&arguments, "--start=%s", lsn_format(op->step.lsn, position));
    op_run_tool(op, "pg_waldump", (const char *const *)arguments.item, NULL, NULL, after_search);
}

/* Checks that the fork's segment exists; pg_waldump would wait 5 s for it. ERR_NOT_FOUND means that
 * the WAL ends earlier: the latest checkpoint precedes the fork, so none has removed the file. */
static enum err_code find_fork_segment(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct fork_job *job = arg;
    char wal[LIMIT_PATH], path[LIMIT_PATH], name[WAL_NAME_MAX];
    const struct controldata *control = &job->control;
    const struct wal_file fork = { controldata_timeline(control),
                                   job->fork / control->segment_size };
    wal_remove_zeroed_segments(path_join(wal, paths->data, "pg_wal"), control->segment_size,
                               controldata_wal_position(control));
    if (access(path_join(path, wal, wal_file_name(fork, control->segment_size, name)), F_OK) == 0)
        return ERR_OK;
    bool absent = errno == ENOENT;
    controldata_redo_file(control, name);
    absent = absent && wal_segment_matches_name(wal, name, control->segment_size);
    return err_set(err, absent ? ERR_NOT_FOUND : ERR_SYSTEM, "could not open %s", path);
}

static struct fork_job *new_fork_job(const struct pg_op *op)
{
    struct fork_job *job = mem_struct(struct fork_job);
    job->control = op->found->control;
    job->fork = op->step.lsn;
    return job;
}

void pg_check_wal_past_fork(struct pg_op *op)
{
    op->cleanup = record_search_timeout;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !op->found->control_known) {
        end_search(op, FACT_UNKNOWN);
        return;
    }
    op_work_with_job(op, new_fork_job(op), free, find_fork_segment, run_waldump_at_fork);
}

static enum err_code trim_wal_at_fork(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct fork_job *job = arg;
    enum err_code code = datadir_check_unused(paths, err);
    if (code == ERR_OK)
        code = slot_files_remove_past(paths->data, job->fork, err);
    if (code != ERR_OK)
        return code;
    return wal_trim(paths, controldata_timeline(&job->control), job->control.segment_size,
                    job->fork, err);
}

/* Removes a standby's WAL past the fork. No data page is newer than the fork, because recovery
 * advances the minimum recovery point before it writes a page. */
void pg_trim_wal(struct pg_op *op)
{
    const struct scan_state *scan = datadir_scan_state(op->scan);
    char position[LSN_TEXT_MAX];
    if (op_guard(op)->child != GUARD_CHILD_NONE || !scan->dir_known ||
        !scan->result.control_known || scan_result_in_backup(&scan->result) ||
        scan->result.last_run.was_primary || scan->result.last_run.held ||
        controldata_wal_position(&scan->result.control) > op->step.lsn) {
        op_fail(op, ERR_CONFLICT, "the data directory has changed since its WAL was searched");
        return;
    }
    log_info("WAL: discarding what this standby has received past the leader's fork at %s",
             lsn_format(op->step.lsn, position));
    op->cleanup = op_rescan;
    op_work_with_job(op, new_fork_job(op), free, trim_wal_at_fork, op_finish);
}
