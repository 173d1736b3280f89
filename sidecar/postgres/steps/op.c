#include "sidecar/postgres/steps/op.h"

#include <assert.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/datadir.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/steps/options.h"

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

bool op_fail_if_error(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    return code != ERR_OK;
}

void op_finish(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        op_done(op);
}

void op_finish_query(struct pg_op *op, const struct session_answer *answer)
{
    op_finish(op, answer->code, answer->err);
}

void op_finish_and_rescan(struct pg_op *op, enum err_code code, const struct err *err)
{
    datadir_changed(op->scan);
    op_finish(op, code, err);
}

void op_rescan(struct pg_op *op)
{
    datadir_changed(op->scan);
}

struct op_state {
    struct op_state *next;
    const char *name;
    max_align_t bytes[];
};

static void *add_state(struct pg_op *op, const char *name, size_t size)
{
    struct op_state *state = mem_new(sizeof(*state) + size);
    state->next = op->states;
    state->name = name;
    op->states = state;
    return state->bytes;
}

void *op_state_named(struct pg_op *op, const char *name, size_t size)
{
    for (struct op_state *state = op->states; state != NULL; state = state->next)
        if (strcmp(state->name, name) == 0)
            return state->bytes;
    return add_state(op, name, size);
}

const char *op_keep_text(struct pg_op *op, const char *text)
{
    size_t size = strlen(text) + 1;
    return memcpy(add_state(op, "", size), text, size);
}

void op_set_activity(struct pg_op *op, enum member_state state)
{
    op->activity->state = state;
    op_set_transfer(op, (struct transfer){ .program = NULL });
    if (state == MEMBER_STATE_UNKNOWN)
        op_set_progress(op, "", -1);
    pg_server_changed(op->server);
}

void op_set_transfer(struct pg_op *op, struct transfer transfer)
{
    op->activity->transfer = transfer;
    op->activity->progress_at = loop_now(op->server->loop);
}

void op_set_progress(struct pg_op *op, const char *line, int percent)
{
    if (strcmp(op->activity->progress, line) != 0)
        op->activity->progress_at = loop_now(op->server->loop);
    text_copy(op->activity->progress, sizeof(op->activity->progress), line);
    op->activity->clone_percent = percent;
}

void op_set_last_error(struct pg_op *op, const char *text)
{
    text_copy(op->activity->last_error, sizeof(op->activity->last_error), text);
}

int64_t op_elapsed_ms(const struct pg_op *op)
{
    return mono_diff(loop_now(op->server->loop), op->began);
}

bool op_deadline_passed(const struct pg_op *op)
{
    return !mono_before(loop_now(op->server->loop), op->deadline);
}

/* True if the guard is connected and has locked PGDATA. A disconnected one may have exited (G3). */
static bool lock_is_ours(const struct pg_op *op)
{
    return op_guard(op)->connected && op_guard(op)->lock_held;
}

/* ---- the thread pool ---- */

struct op_task {
    struct pg_op *op; /* may be used only on the loop thread */
    struct pg_paths paths;
    bool no_server;
    bool refuse_manual_restore; /* fail if the directory was restored by hand */
    op_work_fn *work;           /* NULL: `work_on` is called */
    op_job_fn *work_on;
    void *job;
    loop_fn *drop;
    op_after_fn *after;
    enum err_code code;
    struct err err;
};

static void free_task(void *arg)
{
    struct op_task *task = arg;
    if (task->drop != NULL)
        task->drop(task->job);
    free(task);
}

static void run_task(void *arg)
{
    struct op_task *task = arg;
    task->code = task->no_server ? datadir_check_unused(&task->paths, &task->err) : ERR_OK;
    if (task->code == ERR_OK && task->refuse_manual_restore)
        task->code = manual_restore_check(&task->paths, &task->err);
    if (task->code == ERR_OK)
        task->code = task->work != NULL ? task->work(&task->paths, &task->err)
                                        : task->work_on(&task->paths, task->job, &task->err);
}

static void on_task_done(void *arg)
{
    struct op_task *task = arg;
    struct pg_op *op = task->op;
    op->work = source_free(op->work);
    op->job = task->job;
    task->after(op, task->code, &task->err);
    op->job = NULL;
    free_task(task);
}

static enum err_code fail_without_lock(const struct pg_paths *paths, struct err *err)
{
    return err_set(err, ERR_UNREACHABLE,
                   "cannot modify %s: lost the connection to the guard that held its lock",
                   paths->data);
}

static void start_task(struct pg_op *op, const struct op_task *spec)
{
    struct op_task *task = mem_struct(struct op_task);
    assert(op->work == NULL);
    *task = *spec;
    task->op = op;
    task->paths = op->server->paths;
    task->no_server = op_is_locked_without_server(op);
    task->refuse_manual_restore =
        task->no_server && op->writes && !op->reinit && op->step.kind != STEP_BASE_BACKUP &&
        op->step.kind != STEP_INITDB && op->step.kind != STEP_INSTALL_NEW_CLUSTER;
    if (op->writes && !lock_is_ours(op))
        task->work = fail_without_lock;
    op->work = loop_work(op->server->loop, run_task, on_task_done, free_task, task);
}

void op_work(struct pg_op *op, op_work_fn *work, op_after_fn *after)
{
    start_task(op, &(struct op_task){ .work = work, .after = after });
}

void op_work_with_job(struct pg_op *op, void *job, loop_fn *drop, op_job_fn *work,
                      op_after_fn *after)
{
    start_task(op, &(struct op_task){ .work_on = work, .job = job, .drop = drop, .after = after });
}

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
    passwords_tool_exited(op->passwords, result->output);
    op->tool_done(op, result);
    tool_call_free(ended);
}

static void run_tool(struct pg_op *op, struct tool_spec spec, op_line_fn *line, op_tool_fn *after)
{
    assert(op->tool == NULL);
    op->tool_line = line;
    op->tool_done = after;
    spec.line = on_tool_line;
    spec.done = on_tool_done;
    spec.arg = op;
    op->tool = tools_run(op->server->tools, &spec);
}

void op_run_tool(struct pg_op *op, const char *program, const char *const *args,
                 const char *const *env, op_line_fn *line, op_tool_fn *after)
{
    run_tool(op, (struct tool_spec){ program, args, env, .deadline = op->deadline }, line, after);
}

void op_run_command(struct pg_op *op, const char *program, const char *const *args,
                    const char *const *env, op_line_fn *line, op_tool_fn *after)
{
    const struct tool_spec spec = { program, args, env, .inherits = true,
                                    .deadline = op->deadline };
    run_tool(op, spec, line, after);
}

void op_run_command_until(struct pg_op *op, struct mono deadline, const char *program,
                          const char *const *args, op_tool_fn *after)
{
    const struct tool_spec spec = { program, args, .inherits = true, .deadline = deadline };
    run_tool(op, spec, NULL, after);
}

void op_conninfo(const struct pg_op *op, struct conf_target target, struct text *ret_conninfo)
{
    char hostaddr[CONF_HOSTADDR_MAX];
    if (!op->remote && target.hostaddr == NULL) {
        conf_member_addresses(op->conf, op->host, hostaddr);
        target.hostaddr = hostaddr;
    }
    target.host = op->host;
    target.port = op->port;
    pg_server_conninfo(op->server, op->step.name, &target, ret_conninfo);
}

void op_psql(struct pg_op *op, struct conf_target target, const char *sql, op_tool_fn *after)
{
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    op_conninfo(op, target, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), sql);
    op_run_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after);
}

/* ---- the guard ---- */

/* A guard request cannot be cancelled, so its ticket outlives the operation. `op` is then NULL. */
struct op_ticket {
    struct pg_op *op;
    op_after_fn *after;
};

static void on_guard(void *arg, enum err_code code, const struct err *err)
{
    struct op_ticket *ticket = arg;
    struct pg_op *op = ticket->op;
    op_after_fn *after = ticket->after;
    free(ticket);
    if (op == NULL)
        return;
    op->ticket = NULL;
    after(op, code, err);
}

static struct op_ticket *new_ticket(struct pg_op *op, op_after_fn *after)
{
    struct op_ticket *ticket = mem_struct(struct op_ticket);
    assert(op->ticket == NULL);
    ticket->op = op;
    ticket->after = after;
    op->ticket = ticket;
    return ticket;
}

void op_signal(struct pg_op *op, int signum, op_after_fn *after)
{
    guard_signal(op->server->guard, signum, on_guard, new_ticket(op, after));
}

void op_kill(struct pg_op *op, op_after_fn *after)
{
    guard_kill(op->server->guard, on_guard, new_ticket(op, after));
}

void op_report_handed_over(struct pg_op *op)
{
    guard_report_handover(op->server->guard, on_guard, new_ticket(op, op_finish));
}

void op_suspend_fencing(struct pg_op *op)
{
    guard_suspend_deadline(op->server->guard, op->cookie, on_guard, new_ticket(op, op_finish));
}

void op_start_postmaster(struct pg_op *op, const struct guard_start *start, op_after_fn *after)
{
    guard_start(op->server->guard, start, on_guard, new_ticket(op, after));
}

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
    session_query(op->admin, &query);
}

void op_query(struct pg_op *op, const char *sql, int columns, op_answer_fn *after)
{
    send_admin_query(op, (struct session_query){ .sql = sql, .columns = columns }, after);
}

void op_query_prepared(struct pg_op *op, const char *sql, int columns, op_answer_fn *after)
{
    const struct session_query query = { .sql = sql, .prepare = true, .columns = columns };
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
        .columns = 1,
        .deadline = op->deadline,
        .done = on_probe_answer,
        .arg = op,
    };
    session_query(op->commit, &query);
}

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
        op->timer = loop_timer(op->server->loop, on_tick, op);
    source_arm_at(op->timer, mono_min(mono_add(loop_now(op->server->loop), ms), op->deadline));
}

/* Begins the step if the guard's status, which arrives before the response, shows the lock. */
static void after_lock(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (lock_is_ours(op))
        op->begin(op);
    else
        op_fail(op, code != ERR_OK ? code : ERR_REFUSED, "cannot modify %s: %s",
                op->server->paths.data,
                err->text[0] != '\0' ? err->text : "the guard does not hold its lock");
}

static void lock_and_begin(struct pg_op *op)
{
    if (op->writes && !lock_is_ours(op))
        guard_acquire_lock(op->server->guard, on_guard, new_ticket(op, after_lock));
    else
        op->begin(op);
}

static void on_finish(void *arg)
{
    struct pg_op *op = arg;
    if (op->code == ERR_OK)
        op_set_last_error(op, "");
    else if (!op->step.optional)
        op_set_last_error(op, op->err.text);
    op->done(op->arg, op->code, &op->err);
}

void op_begin(struct pg_op *op, const struct step_call *call, op_fn *begin)
{
    op->memory = call->memory;
    op->began = loop_now(op->server->loop);
    op->deadline = call->deadline;
    op->done = call->done;
    op->arg = call->arg;
    op->begin = begin;
    op->finish = loop_defer(op->server->loop, on_finish, op);
    op_run_after(op, 0, lock_and_begin); /* deferred, so `done` is never called from op_begin */
}

void op_free(struct pg_op *op)
{
    if (op->cleanup != NULL)
        op->cleanup(op);
    if (op->ticket != NULL)
        op->ticket->op = NULL;
    source_free(op->finish);
    source_free(op->timer);
    source_free(op->work);
    tool_call_free(op->tool);
    if (session_busy(op->admin))
        session_close(op->admin);
    session_close(op->commit);
    op_set_activity(op, MEMBER_STATE_UNKNOWN);
    for (struct op_state *state = op->states, *next; state != NULL; state = next) {
        next = state->next;
        free(state);
    }
    free(op);
}
