#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/datadir/manual_restore.h"

#include <assert.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/steps/op_ticket.h"

/* ---- completion ---- */

void op_done(struct pg_op *op)
{
    op->code = ERR_OK;
    source_trigger(op->finish);
}

void op_fail(struct pg_op *op, enum err_code code, const char *format, ...)
{
    char text[ERR_TEXT_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    op->code = err_set(&op->err, code, "%s", text);
    source_trigger(op->finish);
}

void op_fail_with(struct pg_op *op, enum err_code code, const struct err *err)
{
    op_fail(op, code, "%s", err != NULL && err->text[0] != '\0' ? err->text : err_code_name(code));
}

void op_finish(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code == ERR_OK)
        op_done(op);
    else
        op_fail_with(op, code, err);
}

int64_t op_elapsed_ms(const struct pg_op *op)
{
    return mono_diff(loop_now(op->pg->parts.loop), op->began);
}

bool op_deadline_passed(const struct pg_op *op)
{
    return !mono_before(loop_now(op->pg->parts.loop), op->deadline);
}

/* ---- the thread pool ---- */

struct op_job *op_job_new(struct pg_op *op)
{
    struct op_job *job = mem_struct(struct op_job);
    job->op = op;
    job->paths = op->pg->paths;
    job->no_server = op_guard(op)->child == GUARD_CHILD_NONE && op_guard(op)->lock_held;
    job->refuse_manual_restore =
        job->no_server && op->writes && !op->reinit && op->step.kind != STEP_BASE_BACKUP &&
        op->step.kind != STEP_INITDB && op->step.kind != STEP_INSTALL_NEW_CLUSTER;
    return job;
}

static void free_job(void *arg)
{
    struct op_job *job = arg;
    conf_files_done(&job->files);
    slot_files_done(&job->slot_files);
    conf_survey_free(job->survey);
    if (job->text != NULL)
        explicit_bzero(job->text, strlen(job->text));
    free(job->text);
    free(job->recovery);
    free(job->trust);
    free(job);
}

static void run_job(void *arg)
{
    struct op_job *job = arg;
    job->code = job->no_server ? datadir_check_unused(&job->paths, &job->err) : ERR_OK;
    if (job->code == ERR_OK && job->refuse_manual_restore)
        job->code = manual_restore_check(&job->paths, &job->err);
    if (job->code == ERR_OK)
        job->code = job->work(job, &job->err);
}

static void apply_conf_survey(struct postgres *postgres, struct conf_survey *survey)
{
    if (survey->edited.len > 0)
        log_warn("configuration: postgresql.conf was edited and has been generated again; the "
                 "edited file is kept as %s/" CONF_EDITED "*. Use \"pgvigilctl edit-config\" or "
                 "postgresql.base.conf instead",
                 postgres->paths.conf_dir);
    watch_surveyed(postgres, survey);
}

static void on_job_done(void *arg)
{
    struct op_job *job = arg;
    struct pg_op *op = job->op;
    op->work = source_free(op->work);
    op->flag = job->flag;
    memcpy(op->name, job->name, sizeof(op->name));
    if (job->survey != NULL)
        apply_conf_survey(op->pg, take(job->survey));
    op->after_work(op, job->code, &job->err);
    free_job(job);
}

static enum err_code fail_without_lock(struct op_job *job, struct err *err)
{
    return err_set(err, ERR_UNREACHABLE,
                   "cannot modify %s: lost the connection to the guard that held its lock",
                   job->paths.data);
}

void op_work(struct pg_op *op, struct op_job *job,
             enum err_code (*work)(struct op_job *job, struct err *err), op_after_fn *after)
{
    assert(op->work == NULL);
    job->work = op->writes && !lock_is_ours(op) ? fail_without_lock : work;
    op->after_work = after;
    op->work = loop_work(op->pg->parts.loop, run_job, on_job_done, free_job, job);
}

/* ---- tools ---- */

static void on_tool_line(void *arg, const char *line)
{
    struct pg_op *op = arg;
    if (op->tool_line != NULL)
        op->tool_line(op, line);
}

static void on_tool_done(void *arg, const struct tool_result *result)
{
    struct pg_op *op = arg;
    struct tool_call *ended = op->tool;
    op->tool = NULL; /* `after` may run another one */
    passwords_tool_exited(op->pg->passwords, result->output);
    op->tool_done(op, result);
    tool_call_free(ended);
}

static void run_tool(struct pg_op *op, struct tool_spec spec, op_line_fn *line, op_tool_fn *after)
{
    assert(op->tool == NULL);
    op->tool_line = line;
    op->tool_done = after;
    spec.deadline = op->deadline;
    spec.line = on_tool_line;
    spec.done = on_tool_done;
    spec.arg = op;
    op->tool = tools_run(op->pg->tools, &spec);
}

void op_tool(struct pg_op *op, const char *program, const char *const *args, const char *const *env,
             op_line_fn *line, op_tool_fn *after)
{
    run_tool(op, (struct tool_spec){ .program = program, .args = args, .env = env }, line, after);
}

void op_command(struct pg_op *op, const char *program, const char *const *args,
                const char *const *env, op_line_fn *line, op_tool_fn *after)
{
    const struct tool_spec spec = {
        .program = program, .args = args, .env = env, .inherits = true
    };
    run_tool(op, spec, line, after);
}

/* ---- the guard ---- */

void op_signal(struct pg_op *op, int signum, op_after_fn *after)
{
    guard_signal(op->pg->parts.guard, signum, on_guard, new_ticket(op, after));
}

void op_kill(struct pg_op *op, op_after_fn *after)
{
    guard_kill(op->pg->parts.guard, on_guard, new_ticket(op, after));
}

void op_report_handed_over(struct pg_op *op, op_after_fn *after)
{
    guard_handed_over(op->pg->parts.guard, on_guard, new_ticket(op, after));
}

void op_suspend_fencing(struct pg_op *op, op_after_fn *after)
{
    guard_suspend_deadline(op->pg->parts.guard, op->cookie, on_guard, new_ticket(op, after));
}

void op_start(struct pg_op *op, const struct guard_start *start, op_after_fn *after)
{
    guard_start(op->pg->parts.guard, start, on_guard, new_ticket(op, after));
}

/* ---- queries ---- */

static void on_answer(void *arg, const struct session_answer *answer)
{
    struct pg_op *op = arg;
    op->answered(op, answer);
}

static void send_admin_query(struct pg_op *op, struct session_query query, op_answer_fn *after)
{
    op->answered = after;
    query.deadline = op->deadline;
    query.done = on_answer;
    query.arg = op;
    session_query(op->steps->admin, &query);
}

void op_query(struct pg_op *op, const char *sql, enum session_shape shape, int columns,
              op_answer_fn *after)
{
    send_admin_query(op, (struct session_query){ .sql = sql, .shape = shape, .columns = columns },
                     after);
}

void op_query_prepared(struct pg_op *op, const char *sql, int columns, op_answer_fn *after)
{
    const struct session_query query = {
        .sql = sql, .prepare = true, .shape = SESSION_ROW, .columns = columns
    };
    send_admin_query(op, query, after);
}

static void on_probe_answer(void *arg, const struct session_answer *answer)
{
    struct pg_op *op = arg;
    op->probe_answered(op, answer);
}

/* A transactional message makes a commit record and touches no table. */
void op_probe_commit(struct pg_op *op, op_answer_fn *after)
{
    op->probe_answered = after;
    const struct session_query query = {
        .sql = "SELECT pg_catalog.pg_logical_emit_message(true, 'pgvigil', 'probe')",
        .shape = SESSION_ROW,
        .columns = 1,
        .deadline = op->deadline,
        .done = on_probe_answer,
        .arg = op,
    };
    session_query(op->steps->probe, &query);
}

/* ---- delays ---- */

static void on_tick(void *arg)
{
    struct pg_op *op = arg;
    if (op_deadline_passed(op))
        op_fail(op, ERR_TIMEOUT, "timed out");
    else
        op->tick(op);
}

void op_run_after(struct pg_op *op, int64_t ms, op_fn *fn)
{
    op->tick = fn;
    if (op->timer == NULL)
        op->timer = loop_timer(op->pg->parts.loop, on_tick, op);
    source_arm_at(op->timer, mono_min(mono_add(loop_now(op->pg->parts.loop), ms), op->deadline));
}
