/* Steps that write PostgreSQL's configuration files and reload the server.
 *
 * 1. The step's pg_* function sets the role. A failed write restores the previous one.
 * 2. start_write (write_files) writes the files.
 * 3. With pg_write_and_validate_conf, validate_files runs "postgres -C". after_validation returns
 *    to 2 without the settings that it rejects, for up to CHECKS_MAX attempts.
 * 4. after_write sends SIGHUP, except in STEP_WRITE_CONF. pg_reload only sends it.
 * 5. pg_verify_reload repeats poll_settings until the reload is in effect. If an error in the
 *    files blocks it, after_errors_read returns to 2, up to REWRITES_MAX times. STEP_RELOAD
 *    writes nothing, so it ends instead, and another reload follows.
 * 6. Before a promotion whose commits must wait, after_settings_polled confirms that the
 *    checkpointer has the setting too.
 * 7. after_reload_verified ends the step, or first calls terminate_blocking_sessions. */
#include "sidecar/postgres/steps/step_conf.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/conf/conf_reject.h"
#include "sidecar/postgres/conf/conf_watch.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"

struct write_job {
    struct conf_files files;
    struct slot_files slot_files;
    enum conf_signal signal;
    bool starting, exclusive;
    bool unsynced; /* see conf_write */
    op_after_fn *when_written;
    struct conf_survey *survey; /* result */
};

static void drop_write_job(void *arg)
{
    struct write_job *job = arg;
    conf_files_done(&job->files);
    slot_files_done(&job->slot_files);
    conf_survey_free(job->survey);
    free(job);
}

static void on_written(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct write_job *job = op->job;
    conf_record_written_files(op->conf, take(job->survey));
    job->when_written(op, code, err);
}

static void end_write(struct pg_op *op)
{
    conf_end_write(op->conf, op->work != NULL, op->code != ERR_OK);
}

void pg_begin_conf_write(struct pg_op *op)
{
    conf_begin_write(op->conf);
    op->cleanup = end_write;
}

static enum err_code write_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct write_job *job = arg;
    const struct conf_write write = {
        .paths = paths,
        .files = &job->files,
        .signal = job->signal,
        .starting = job->starting,
        .exclusive = job->exclusive,
        .unsynced = job->unsynced,
        .ret_survey = &job->survey,
    };
    auto_close int lock_fd = -1;
    enum err_code code = write_lock_acquire(paths, &lock_fd, err);
    if (code == ERR_OK)
        code = slot_files_write(paths->data, paths->state_dir, &job->slot_files, err);
    return code == ERR_OK ? conf_write(&write, err) : code;
}

static void start_write(struct pg_op *op, struct write_request request, op_after_fn *when_written)
{
    struct write_job *job = mem_struct(struct write_job);
    pg_begin_conf_write(op);
    conf_prepare_write(op->conf, request.starting, &job->files);
    if (request.slots != NULL)
        slot_upkeep_take_staged_files(request.slots, &job->slot_files);
    job->signal = request.signal;
    job->starting = request.starting;
    job->unsynced = op->step.kind == STEP_CATCH_UP; /* clients are waiting */
    job->exclusive = request.starting && op_is_locked_without_server(op);
    job->when_written = when_written;
    op_work_with_job(op, job, drop_write_job, write_files, on_written);
}

/* ---- validation with postgres -C ---- */

enum { CHECKS_MAX = 8 };

struct checked_write {
    struct write_request request;
    op_after_fn *when_validated;
    unsigned attempts;
};

static void write_and_validate(struct pg_op *op);

static void after_validation(struct pg_op *op, const struct tool_result *result)
{
    const struct checked_write *write = op_state(op, struct checked_write);
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "postgres -C", &err);
    if (code != ERR_OK && result->code == ERR_OK && write->attempts < CHECKS_MAX &&
        reject_settings_from_output(op->conf, result->output)) {
        write_and_validate(op);
        return;
    }
    /* A failed check does not prevent a start. PostgreSQL reports any remaining error itself. */
    if (code != ERR_OK)
        log_warn("%s", err.text);
    conf_set_validated(op->conf, code == ERR_OK);
    write->when_validated(op, ERR_OK, NULL);
}

/* Validates the files with "postgres -C", which reads everything that a start would read. */
static void validate_files(struct pg_op *op, enum err_code code, const struct err *err)
{
    auto_arguments struct arguments argv = { .n = 0 };
    /* Settings that have not changed are not validated again, which saves time in a failover. */
    if (code != ERR_OK || conf_validated(op->conf)) {
        op_state(op, struct checked_write)->when_validated(op, code, err);
        return;
    }
    pg_make_postmaster_argv(op, !conf_role(op->conf)->standby, &argv);
    char **args = argv.item + (strcmp(argv.item[0], "/usr/bin/env") == 0 ? 2 : 1);
    if (argv.n + 2 <= LIMIT_ARGV) {
        argv.item[argv.n++] = mem_strdup("-C");
        argv.item[argv.n++] = mem_strdup("data_directory");
    }
    op_run_tool(op, "postgres", (const char *const *)args, NULL, NULL, after_validation);
}

static void write_and_validate(struct pg_op *op)
{
    struct checked_write *write = op_state(op, struct checked_write);
    write->attempts++;
    start_write(op, write->request, validate_files);
}

void pg_write_and_validate_conf(struct pg_op *op, struct write_request request,
                                op_after_fn *when_validated)
{
    *op_state(op, struct checked_write) = (struct checked_write){ request, when_validated };
    write_and_validate(op);
}

/* Verifies after a reload that the written settings are in effect. The signal alone proves nothing,
 * because PostgreSQL ignores all of its files if one has an error. */

enum { POLL_MS = 2, POLLS_PER_ERROR_CHECK = 10, LAST_POLL_MS = 100, REWRITES_MAX = 6 };
enum { SHOWN_LOADED, SHOWN_SYNC_NAMES, SHOWN_CONNINFO, SHOWN_DELAY, SHOWN_COLUMNS };

#define PG_LOAD_TIME "extract(epoch FROM pg_conf_load_time())"

struct verification {
    op_fn *when_reloaded, *retry_without_rejected;
    unsigned polls, rewrites;
    char loaded_at[LIMIT_NAME]; /* PG_LOAD_TIME before the signal; "": not known */
};

static struct verification *reload_verification(struct pg_op *op)
{
    return op_state(op, struct verification);
}

static void poll_settings(struct pg_op *op);

/* True before a promotion that needs proof that commits will wait. */
static bool must_confirm_commit_wait(const struct pg_op *op)
{
    return op->step.kind == STEP_SET_SYNC_NAMES && conf_role(op->conf)->standby &&
           watch_names_standbys(op->conf);
}

/* Continues after a failed query, unless such a promotion depends on it. Later steps observe
 * the effect, and a reload must also work for a server that refuses the sidecar's sessions. */
static void handle_query_failure(struct pg_op *op, const struct session_answer *answer)
{
    if (must_confirm_commit_wait(op))
        op_fail(op, answer->code,
                "not promoting: cannot confirm that commits will wait for a synchronous standby: "
                "%s. Check that PostgreSQL's checkpointer is running",
                answer->err->text);
    else
        reload_verification(op)->when_reloaded(op);
}

static void after_checkpoint(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    watch_confirm_commits_wait(op->conf);
    reload_verification(op)->when_reloaded(op);
}

static void after_errors_read(struct pg_op *op, const struct session_answer *answer)
{
    struct verification *verification = reload_verification(op);
    if (answer->code != ERR_OK)
        handle_query_failure(op, answer);
    else if (!reject_settings_from_rows(op->conf, answer->result))
        op_run_after(op, POLL_MS, poll_settings);
    else if (verification->retry_without_rejected != NULL &&
             verification->rewrites++ < REWRITES_MAX)
        verification->retry_without_rejected(op);
    else if (verification->retry_without_rejected != NULL)
        op_fail(op, ERR_INVALID,
                "PostgreSQL ignores its configuration files; see the errors in pg_file_settings");
    else {
        conf_compare_with_disk(op->conf); /* leads to another reload, without what was rejected */
        verification->when_reloaded(op);
    }
}

static bool shows_wanted_value(const struct pg_op *op, const PGresult *result, int column,
                               const char *name)
{
    const char *wanted = watch_written_value(op->conf, name);
    if (column == SHOWN_DELAY && !text_equal(wanted, "0"))
        return true; /* SHOW may choose another unit */
    return wanted == NULL || strcmp(PQgetvalue(result, 0, column), wanted) == 0;
}

static bool is_reload_in_effect(struct pg_op *op, const PGresult *result)
{
    if (op->step.kind == STEP_RELOAD)
        return strcmp(PQgetvalue(result, 0, SHOWN_LOADED), reload_verification(op)->loaded_at) != 0;
    return shows_wanted_value(op, result, SHOWN_SYNC_NAMES, "synchronous_standby_names") &&
           shows_wanted_value(op, result, SHOWN_CONNINFO, "primary_conninfo") &&
           shows_wanted_value(op, result, SHOWN_DELAY, "max_standby_streaming_delay");
}

static void after_settings_polled(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code != ERR_OK) {
        handle_query_failure(op, answer);
        return;
    }
    if (!shows_wanted_value(op, answer->result, SHOWN_SYNC_NAMES, "synchronous_standby_names"))
        watch_reset_commits_wait(op->conf);
    bool in_effect = is_reload_in_effect(op, answer->result);
    if (in_effect && must_confirm_commit_wait(op) && !watch_commits_wait(op->conf))
        op_query(op, WATCH_CHECKPOINT_SQL, SESSION_ANY, after_checkpoint);
    else if (in_effect)
        reload_verification(op)->when_reloaded(op);
    else if (mono_diff(op->deadline, loop_now(op->server->loop)) < LAST_POLL_MS)
        op_fail(op, ERR_TIMEOUT, "PostgreSQL has not applied the reload; see the server log");
    else if (++reload_verification(op)->polls % POLLS_PER_ERROR_CHECK == 0)
        op_query(op, REJECT_ROWS_SQL " FROM pg_file_settings WHERE error IS NOT NULL", SESSION_ANY,
                 after_errors_read);
    else
        op_run_after(op, POLL_MS, poll_settings);
}

static void poll_settings(struct pg_op *op)
{
    op_query(op,
             "SELECT " PG_LOAD_TIME ", current_setting('synchronous_standby_names'),"
             " current_setting('primary_conninfo'), current_setting('max_standby_streaming_delay')",
             SHOWN_COLUMNS, after_settings_polled);
}

/* Calls when_reloaded() once the reload is in effect. If an error in the files blocks the reload,
 * retry_without_rejected() (may be NULL) writes them without the cause and reloads again. A step
 * that does not write them ends without the reload in effect. */
static void pg_verify_reload(struct pg_op *op, op_fn *retry_without_rejected, op_fn *when_reloaded)
{
    struct verification *verification = reload_verification(op);
    bool comparable = op->step.kind != STEP_RELOAD || verification->loaded_at[0] != '\0';
    verification->retry_without_rejected = retry_without_rejected;
    verification->when_reloaded = when_reloaded;
    if (op->step.sessionless && watch_commits_wait(op->conf))
        when_reloaded(op);
    else if (must_confirm_commit_wait(op) || (op->server->state == PG_UP && comparable))
        poll_settings(op);
    else
        when_reloaded(op);
}

/* ---- write, then reload ---- */

static const struct write_request for_reload = { .signal = CONF_SIGNAL_KEEP };

/* Terminates every client in a transaction if the startup process is waiting for a session, because
 * it does not read the new max_standby_*_delay until that session ends. */
static void terminate_blocking_sessions(struct pg_op *op)
{
    op_query(
        op,
        "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_get_activity(NULL)"
        " WHERE backend_type = 'client backend' AND (xact_start IS NOT NULL OR state = 'disabled')"
        " AND application_name NOT LIKE 'pgvigil%' AND EXISTS"
        " (SELECT FROM pg_stat_get_activity(NULL) AS s WHERE s.backend_type = 'startup'"
        " AND (s.wait_event LIKE 'RecoveryConflict%' OR s.wait_event = 'BufferCleanup'"
        " OR s.wait_event_type IN ('Lock', 'BufferPin')))",
        1, op_finish_query);
}

static void after_write(struct pg_op *op, enum err_code code, const struct err *err);

static void write_and_reload(struct pg_op *op)
{
    start_write(op, for_reload, after_write);
}

static void after_reload_verified(struct pg_op *op)
{
    probe_refresh_settings(op->server->probe);
    watch_on_reload(op->conf, op->step.kind == STEP_RELOAD);
    if (op->step.kind == STEP_END_REPLAY_BLOCKERS)
        terminate_blocking_sessions(op);
    else
        op_done(op);
}

static void after_signal(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (op_fail_if_error(op, code, err))
        return;
    conf_set_reload_due(op->conf, false);
    pg_verify_reload(op, op->writes ? write_and_reload : NULL, after_reload_verified);
}

bool op_handle_write_result(struct pg_op *op, enum err_code code, const struct err *err)
{
    conf_record_write_result(op->conf, code == ERR_OK);
    return !op_fail_if_error(op, code, err);
}

static void after_write(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_handle_write_result(op, code, err))
        return;
    conf_set_reload_due(op->conf, true); /* until SIGHUP has been sent */
    if (op->step.kind == STEP_WRITE_CONF)
        op_done(op); /* STEP_RELOAD follows as a separate step */
    else
        op_signal(op, SIGHUP, after_signal);
}

/* Saves the role settings. Fails the operation if postgresql.conf has not been read yet, since
 * writing it would lose an existing synchronous_standby_names. */
static bool prepare_write_or_fail(struct pg_op *op)
{
    conf_save_previous_role(op->conf);
    if (conf_role_known(op->conf))
        return true;
    op_fail(op, ERR_CONFLICT, "the configuration files have not been read yet");
    return false;
}

/* Writes the step's synchronous_standby_names to disk, and only then reloads (S2). */
void pg_set_sync_names(struct pg_op *op)
{
    struct conf_role role = *conf_role(op->conf);
    if (!prepare_write_or_fail(op))
        return;
    if (role.sync_names != SYNC_NAMES_PLACEHOLDER)
        role.sync_names_former = role.sync_names_list;
    role.sync_names = op->step.sync_names;
    role.sync_names_list = op->step.names;
    role.sync_names_any = op->step.any;
    conf_set_role(op->conf, &role);
    write_and_reload(op);
}

/* Changes primary_conninfo with a reload, not a restart. Without step.name, the standby gets no
 * upstream. */
void pg_follow_upstream(struct pg_op *op, struct upstream *upstream)
{
    struct conf_role role = *conf_role(op->conf);
    if (!prepare_write_or_fail(op))
        return;
    if (op->host[0] == '\0' && op->step.name[0] != '\0' && !op->remote) {
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
        return;
    }
    memcpy(role.upstream, op->step.name, sizeof(role.upstream));
    memcpy(role.upstream_host, op->host, sizeof(role.upstream_host));
    role.upstream_port = op->port;
    role.without_slot = op->step.kind == STEP_CATCH_UP;
    role.reads_to_end = op->step.more_wal && role.standby;
    role.cancel_blocking_queries = false;
    /* They may be left from an abandoned promotion. One that is planned again may still take effect,
     * and its first commits must then wait (S2). */
    if (!op->step.more_wal)
        role.sync_names = SYNC_NAMES_EMPTY;
    conf_set_role(op->conf, &role);
    probe_reset_streaming(op->server->probe);
    upstream_reset(upstream);
    if (op->server->state == PG_UP)
        write_and_reload(op);
    else /* no session can verify the reload */
        pg_write_and_validate_conf(op, for_reload, after_write);
}

/* Sets max_standby_*_delay = 0, unless all received WAL is replayed and so nothing blocks
 * replay. */
static void after_replay_checked(struct pg_op *op, const struct session_answer *answer)
{
    struct conf_role role = *conf_role(op->conf);
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    if (strcmp(PQgetvalue(answer->result, 0, 0), "t") == 0 && !op->memory->wal_appended &&
        !op->step.more_wal) {
        op_done(op);
        return;
    }
    role.cancel_blocking_queries = true;
    conf_set_role(op->conf, &role);
    pg_begin_conf_write(op);
    struct write_job *job = mem_struct(struct write_job);
    job->when_written = after_write;
    job->unsynced = true;
    conf_generate(op->conf, &job->files);
    op_work_with_job(op, job, drop_write_job, write_files, on_written);
}

/* Ends the sessions that block replay, by reloading with max_standby_*_delay = 0. A role change or
 * the next reload undoes the setting. */
void pg_end_replay_blockers(struct pg_op *op)
{
    if (prepare_write_or_fail(op))
        op_query(op, "SELECT pg_last_wal_replay_lsn() >= pg_last_wal_receive_lsn()", 1,
                 after_replay_checked);
}

static void write_conf(struct pg_op *op)
{
    if (prepare_write_or_fail(op))
        pg_write_and_validate_conf(op, for_reload, after_write);
}

void pg_write_conf(struct pg_op *op)
{
    if (pg_server_version(op->server) == 0) /* the server may be refusing the sidecar's sessions */
        pg_ensure_version_known(op, write_conf);
    else
        write_conf(op);
}

static void signal_reload(struct pg_op *op)
{
    op_signal(op, SIGHUP, after_signal);
}

static void after_load_time_read(struct pg_op *op, const struct session_answer *answer)
{
    if (answer->code == ERR_OK)
        session_copy_column(answer->result, 0, reload_verification(op)->loaded_at, LIMIT_NAME);
    signal_reload(op);
}

/* Reads pg_conf_load_time() before SIGHUP is sent, so that the reload can be recognized. */
void pg_reload(struct pg_op *op)
{
    if (op->server->state == PG_UP)
        op_query(op, "SELECT " PG_LOAD_TIME, 1, after_load_time_read);
    else
        signal_reload(op);
}
