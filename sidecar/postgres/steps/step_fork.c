/* STEP_CHECK_WAL_PAST_FORK searches a stopped server's WAL for a record that another history lacks
 * (W3). It begins in pg_check_wal_past_fork.
 *
 * 1. search_timeline (find_fork_segment) checks that the fork's segment exists.
 * 2. run_waldump looks for one record there.
 * 3. With a record, end_with_record ends the step, after reading a standby's replay delay.
 * 4. Without one, go_on returns to 1 for a standby's next timeline. After the last,
 *    step_leftovers.c goes on with the files of a held server. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_waldump.h"
#include "sidecar/postgres/storage/wal_files.h"

struct fork_search {
    struct timeline source;
    struct controldata control;
    bool standby; /* it last ran as one */
    uint32_t tli; /* the local timeline that is being searched */
    lsn_t from;
    bool failed; /* on some timeline */
};

static void search_timeline(struct pg_op *op);

static struct fork_search *search_of(struct pg_op *op)
{
    return op_state(op, struct fork_search);
}

static void record_result(struct pg_op *op, struct fork_check result)
{
    result.searched_for = search_of(op)->source.tli;
    datadir_set_fork_check_result(op->scan, result);
}

static void record_timeout(struct pg_op *op)
{
    if (op_deadline_passed(op))
        record_result(op, (struct fork_check){ .ends_by = LSN_NONE });
}

/* Without an answer, the start shows whether there is a backlog to keep. */
static void after_delay_read(struct pg_op *op, const struct tool_result *result)
{
    size_t len = strlen(result->output); /* a warning may precede the value */
    bool zero = text_equal(result->output, "0\n") ||
                (len > 2 && text_equal(result->output + len - 3, "\n0\n"));
    record_result(op, (struct fork_check){ .continues_at = op->step.lsn, .delayed = !zero });
    op_done(op);
}

static void end_with_record(struct pg_op *op)
{
    const struct fork_search *search = search_of(op);
    auto_arguments struct arguments arguments = { .n = 0 };
    char position[LSN_TEXT_MAX];
    log_info("WAL: this member has a record at %s on timeline %u, which timeline %u lacks",
             lsn_format(search->from, position), search->tli, search->source.tli);
    if (!search->standby) {
        record_result(op, (struct fork_check){ .continues_at = op->step.lsn });
        op_done(op);
        return;
    }
    arguments_add(&arguments, "-Crecovery_min_apply_delay");
    arguments_add(&arguments, "-D%s", op->server->paths.data);
    arguments_add(&arguments, "--config-file=%s/postgresql.conf", op->server->paths.conf_dir);
    op_run_tool(op, "postgres", (const char *const *)arguments.item, NULL, NULL, after_delay_read);
}

/* A standby's control file names a later timeline only after a page write or a restartpoint on it. */
static void go_on(struct pg_op *op, bool failed)
{
    struct fork_search *search = search_of(op);
    search->failed |= failed;
    if (search->standby && ++search->tli < search->source.tli &&
        search->tli <= op->found->newest_history) {
        search_timeline(op);
    } else if (!search->failed && op->found->last_run.held) {
        pg_check_leftovers(op);
    } else {
        record_result(op,
                      (struct fork_check){ .ends_by = search->failed ? LSN_NONE : op->step.lsn });
        op_done(op);
    }
}

static void after_waldump(struct pg_op *op, const struct tool_result *result)
{
    bool none =
        result->code == ERR_OK && result->exit_code == 1 && waldump_found_no_record(result->output);
    if (result->code == ERR_OK && result->exit_code == 0)
        end_with_record(op);
    else
        go_on(op, !none);
}

/* Runs pg_waldump for one record at the fork. No end position or file name is given, because it
 * would ignore a record that extends beyond them. */
static void run_waldump(struct pg_op *op, enum err_code code, const struct err *)
{
    struct fork_search *search = search_of(op);
    *search = *(struct fork_search *)op->job;
    if (code != ERR_OK) {
        go_on(op, code != ERR_NOT_FOUND);
        return;
    }
    const struct waldump_query query = { .timeline = search->tli,
                                         .start = search->from,
                                         .only_first = true };
    pg_run_waldump(op, query, NULL, after_waldump);
}

/* ERR_NOT_FOUND: this member has never been on that timeline. */
static enum err_code find_later_fork(const struct pg_paths *paths, struct fork_search *search,
                                     struct err *err)
{
    struct timeline later;
    enum err_code code = datadir_history(paths, search->tli, &later, err);
    if (code == ERR_PROTOCOL || (code == ERR_OK && later.n == 0))
        return err_set(err, ERR_NOT_FOUND, "timeline %u is only reserved", search->tli);
    if (code != ERR_OK)
        return code;
    lsn_t begin = later.entries[later.n - 1].switch_at,
          fork = timeline_divergence(&search->source, &later);
    search->from = fork > begin ? fork : begin;
    return ERR_OK;
}

/* Checks that the fork's segment exists; pg_waldump would wait 5 s for it. ERR_NOT_FOUND means that
 * the WAL ends earlier: the latest checkpoint precedes the fork, so none has removed the file. */
static enum err_code find_fork_segment(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct fork_search *search = arg;
    char wal[LIMIT_PATH], path[LIMIT_PATH], name[WAL_NAME_MAX];
    const struct controldata *control = &search->control;
    path_join(wal, paths->data, "pg_wal");
    search->standby = search->standby && standby_signal_shows_standby(paths->data);
    if (search->tli == controldata_timeline(control))
        wal_remove_zeroed_segments(wal, control->segment_size, controldata_wal_position(control));
    else if (find_later_fork(paths, search, err) != ERR_OK)
        return err->code;
    const struct wal_file fork = { search->tli, search->from / control->segment_size };
    if (access(path_join(path, wal, wal_file_name(fork, control->segment_size, name)), F_OK) == 0)
        return ERR_OK;
    bool absent = errno == ENOENT;
    controldata_redo_file(control, name);
    absent = absent && wal_segment_matches_name(wal, name, control->segment_size);
    return err_set(err, absent ? ERR_NOT_FOUND : ERR_SYSTEM, "could not open %s", path);
}

static void search_timeline(struct pg_op *op)
{
    struct fork_search *job = mem_struct(struct fork_search);
    *job = *search_of(op);
    op_work_with_job(op, job, free, find_fork_segment, run_waldump);
}

void pg_plan_fork_search(struct pg_op *op, const struct timeline *history)
{
    if (history != NULL)
        search_of(op)->source = *history;
}

void pg_check_wal_past_fork(struct pg_op *op)
{
    struct fork_search *search = search_of(op);
    op->cleanup = record_timeout;
    if (op_guard(op)->child != GUARD_CHILD_NONE || !op->found->control_known) {
        go_on(op, true);
        return;
    }
    search->control = op->found->control;
    search->standby = !op->found->last_run.was_primary;
    search->tli = controldata_timeline(&search->control);
    search->from = op->step.lsn;
    search_timeline(op);
}
