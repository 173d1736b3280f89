/* Steps that write PostgreSQL's configuration files and reload the server. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/write_lock.h"

/* ---- writing ---- */

static enum err_code write_files(struct op_job *job, struct err *err)
{
    const struct conf_write write = {
        .paths = &job->paths,
        .files = &job->files,
        .signal = job->signal,
        .starting = job->starting,
        .exclusive = job->starting && job->no_server,
        .ret_survey = &job->survey,
    };
    auto_close int lock_fd = -1;
    enum err_code code = write_lock_acquire(&job->paths, &lock_fd, err);
    if (code == ERR_OK)
        code = slot_files_write(job->paths.data, job->paths.state_dir, &job->slot_files, err);
    return code == ERR_OK ? conf_write(&write, err) : code;
}

void pg_write_files(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after)
{
    struct op_job *job = op_job_new(op);
    op->pg->writing = true; /* until the operation is freed */
    upstream_address_writing(op->pg, starting);
    postgres_render_conf(op->pg, &job->files);
    hba_writing(op->pg, &job->files);
    if (starting)
        fallback_starting(op->pg);
    if (starting && signal == CONF_SIGNAL_STANDBY)
        slot_upkeep_take_files(op->pg->slot_upkeep, &job->slot_files);
    job->signal = signal;
    job->starting = starting;
    op_work(op, job, write_files, after);
}

/* ---- validation with postgres -C ---- */

enum { CHECKS_MAX = 8 };

static void write_and_validate(struct pg_op *op);

static void after_validation(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "postgres -C", &err);
    if (code != ERR_OK && result->code == ERR_OK && op->checks < CHECKS_MAX &&
        reject_output(op->pg, result->output)) {
        write_and_validate(op);
        return;
    }
    /* A failed check does not prevent a start. PostgreSQL reports any remaining error itself. */
    if (code != ERR_OK)
        log_warn("%s", err.text);
    op->pg->checked = code == ERR_OK;
    op->checked(op, ERR_OK, NULL);
}

/* "-C" reads everything that a start would read, and prints one parameter. */
static void validate_files(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct argv argv = { .n = 0 };
    /* Settings that have not changed are not validated again, which saves time in a failover. */
    if (code != ERR_OK || op->pg->checked) {
        op->checked(op, code, err);
        return;
    }
    pg_make_argv(op, !op->pg->role.standby, &argv);
    char **args = argv.item + (strcmp(argv.item[0], "/usr/bin/env") == 0 ? 2 : 1);
    if (argv.n + 2 <= LIMIT_ARGV) {
        argv.item[argv.n++] = mem_strdup("-C");
        argv.item[argv.n++] = mem_strdup("data_directory");
    }
    op_tool(op, "postgres", (const char *const *)args, NULL, NULL, after_validation);
    for (size_t i = 0; i < argv.n; i++)
        free(argv.item[i]);
}

static void write_and_validate(struct pg_op *op)
{
    op->checks++;
    pg_write_files(op, op->signal, op->starting, validate_files);
}

void pg_write_checked(struct pg_op *op, enum conf_signal signal, bool starting, op_after_fn *after)
{
    op->signal = signal;
    op->starting = starting;
    op->checked = after;
    write_and_validate(op);
}

/* ---- write, then reload ---- */

static void after_sessions_terminated(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        op_done(op);
    else
        op_fail_with(op, answer->code, answer->err);
}

/* A startup process that is already waiting for a session does not read the new delay until that
 * session ends. If it is waiting, terminate every client that is in a transaction. */
static void terminate_blocking_sessions(struct pg_op *op)
{
    op_query(
        op,
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_get_activity(NULL)"
        " WHERE backend_type = 'client backend' AND (xact_start IS NOT NULL OR state = 'disabled')"
        " AND application_name NOT LIKE 'pgvigil%' AND EXISTS"
        " (SELECT FROM pg_stat_get_activity(NULL) AS s WHERE s.backend_type = 'startup'"
        " AND (s.wait_event LIKE 'RecoveryConflict%' OR s.wait_event_type IN ('Lock', 'BufferPin')))",
        SESSION_ROW, 1, after_sessions_terminated);
}

static void after_write(struct pg_op *op, enum err_code code, const struct err *err);

static void write_and_reload(struct pg_op *op)
{
    pg_write_files(op, CONF_SIGNAL_KEEP, false, after_write);
}

static void after_reload_verified(struct pg_op *op)
{
    probe_refresh_settings(op->pg->probe);
    watch_reloaded(op->pg, op->step.kind == STEP_RELOAD);
    if (op->step.kind == STEP_END_REPLAY_BLOCKERS)
        terminate_blocking_sessions(op);
    else
        op_done(op);
}

static void after_signal(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK) {
        op_fail_with(op, code, err);
        return;
    }
    op->pg->reload_due = false;
    pg_verify_reload(op, op->writes ? write_and_reload : NULL, after_reload_verified);
}

bool op_files_written(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK) {
        op->pg->role = op->previous_role;
        op_fail_with(op, code, err);
        return false;
    }
    op->pg->role_known = true;
    op->pg->files_differ = false;
    postgres_note_sync_names(op->pg);
    return true;
}

static void after_write(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_files_written(op, code, err))
        return;
    op->pg->reload_due = true; /* until SIGHUP has been sent */
    if (op->step.kind == STEP_WRITE_CONF)
        op_done(op); /* STEP_RELOAD follows as a separate step */
    else
        op_signal(op, SIGHUP, after_signal);
}

/* The files must be read before they are written, or an existing synchronous_standby_names would be
 * lost. */
static bool may_write(struct pg_op *op)
{
    op->previous_role = op->pg->role;
    if (op->pg->role_known)
        return true;
    op_fail(op, ERR_CONFLICT, "the configuration files have not been read yet");
    return false;
}

/* S2: synchronous_standby_names is on disk before the reload. */
void pg_set_sync_names(struct pg_op *op)
{
    if (!may_write(op))
        return;
    if (op->pg->role.sync_names != SYNC_NAMES_PLACEHOLDER)
        op->pg->role.sync_names_former = op->pg->role.sync_names_list;
    op->pg->role.sync_names = op->step.sync_names;
    op->pg->role.sync_names_list = op->step.names;
    op->pg->role.sync_names_any = op->step.any;
    write_and_reload(op);
}

/* Changes primary_conninfo with a reload, not a restart. Without step.name, the standby gets no
 * upstream. */
void pg_follow(struct pg_op *op)
{
    struct conf_role *role = &op->pg->role;
    if (!may_write(op))
        return;
    if (op->host[0] == '\0' && op->step.name[0] != '\0' && !op->remote) {
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
        return;
    }
    memcpy(role->upstream, op->step.name, sizeof(role->upstream));
    memcpy(role->upstream_host, op->host, sizeof(role->upstream_host));
    role->upstream_port = op->port;
    role->cancel_blocking_queries = false;
    role->sync_names = SYNC_NAMES_EMPTY; /* may be left from an abandoned promotion */
    probe_reset_streaming(op->pg->probe);
    upstream_reset(op->pg);
    if (op->pg->state == PG_UP)
        write_and_reload(op);
    else /* no session can verify the reload */
        pg_write_checked(op, CONF_SIGNAL_KEEP, false, after_write);
}

static enum err_code write_files_unsynced(struct op_job *job, struct err *err)
{
    const struct conf_write write = { .paths = &job->paths,
                                      .files = &job->files,
                                      .ret_survey = &job->survey };
    auto_close int lock_fd = -1;
    enum err_code code = write_lock_acquire(&job->paths, &lock_fd, err);
    return code == ERR_OK ? conf_write_unsynced(&write, err) : code;
}

/* If all received WAL is replayed, no session blocks replay, and the failover need not wait for a
 * file write. */
static void after_replay_checked(struct pg_op *op, const struct session_answer *answer)
{
    struct op_job *job;
    if (answer->code != ERR_OK) {
        op_fail_with(op, answer->code, answer->err);
        return;
    }
    if (strcmp(PQgetvalue(answer->result, 0, 0), "t") == 0) {
        op_done(op);
        return;
    }
    op->pg->role.cancel_blocking_queries = true;
    op->pg->writing = true;
    job = op_job_new(op);
    postgres_render_conf(op->pg, &job->files);
    op_work(op, job, write_files_unsynced, after_write);
}

/* Ends the sessions that block replay, by reloading with max_standby_*_delay = 0. A role change or
 * the next reload undoes the setting. */
void pg_end_replay_blockers(struct pg_op *op)
{
    if (may_write(op))
        op_query(op, "SELECT pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn()", SESSION_ROW, 1,
                 after_replay_checked);
}

static void write_conf(struct pg_op *op)
{
    if (may_write(op))
        pg_write_checked(op, CONF_SIGNAL_KEEP, false, after_write);
}

void pg_write_conf(struct pg_op *op)
{
    if (postgres_version(op->pg) == 0) /* the server may be refusing the sidecar's sessions */
        pg_ensure_version(op, write_conf);
    else
        write_conf(op);
}

static void after_load_time_read(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        session_copy_column(answer->result, 0, op->loaded_at, sizeof(op->loaded_at));
    op_signal(op, SIGHUP, after_signal);
}

void pg_reload(struct pg_op *op)
{
    if (op->pg->state == PG_UP)
        op_query(op, "SELECT " PG_LOAD_TIME, SESSION_ROW, 1, after_load_time_read);
    else
        op_signal(op, SIGHUP, after_signal);
}
