/* The steps of a major upgrade or a restore in place that run a program or move directories. */
#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/platform.h"
#include "cluster/restored.h"
#include "postgres/warnings.h"
#include "settings/settings.h"
#include "sidecar/postgres/conf/client_tls.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/steps/step_restore.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/upgrade/files.h"
#include "sidecar/postgres/upgrade/survey.h"
#include "json/json.h"

enum { POLL_MS = 5, RESTART_MS = 3000 /* of the pause, kept for the start of either version */ };

struct upgrading {
    const struct upgrade_survey *survey;
    struct upgrade record;
    bool archives;
    bool logical_slots, own_slots;
    bool standby_slots; /* a standby has slots that its clone will lack */
    char last_line[ERR_TEXT_MAX];
};

struct job {
    bool archives;
    char wal[LIMIT_PATH];
};

void pg_plan_upgrade(struct pg_op *op, const struct upgrade_survey *survey, const struct view *view)
{
    *op_state(op, struct upgrading) =
        (struct upgrading){ survey, view->dcs.upgrade, view->pg.has_archived,
                            view->upgrade.logical_slots > 0, view->upgrade.own_slots };
    for (size_t i = 0; i < view->dcs.n_peers; i++)
        op_state(op, struct upgrading)->standby_slots |=
            view->dcs.peers[i].member.upgrade.own_slots;
}

static void on_line(struct pg_op *op, const char *line)
{
    if (line[0] == '\0')
        return;
    log_info("upgrade: %s", line);
    (void)text_copy(op_state(op, struct upgrading)->last_line, ERR_TEXT_MAX, line);
}

static void after_program(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "pgvigil-upgrade", &err);
    if (result->exit_code == 127)
        err_set(&err, code,
                "pgvigil-upgrade is not in PATH; set pgvigil.upgrade_program to its path");
    else if (result->exit_code > 0)
        err_set(&err, code, "%s", op_state(op, struct upgrading)->last_line);
    if (op->step.kind == STEP_PG_UPGRADE)
        op_rescan(op);
    op->cleanup = NULL;
    op_finish(op, code, &err);
}

static void run_program(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct upgrading *state = op_state(op, struct upgrading);
    const struct pg_server *server = op->server;
    const struct job *job = op->job;
    const char *program = server->config->upgrade_program;
    auto_arguments struct arguments arguments = { .n = 0 };
    char path[LIMIT_PATH];
    if (op_fail_if_error(op, code, err))
        return;
    arguments_add(&arguments, "%s", program != NULL ? program : "pgvigil-upgrade");
    arguments_add(&arguments, op->step.kind == STEP_PG_UPGRADE ? "run" : "prepare");
    arguments_add(&arguments, "--old-data=%s", server->paths.data);
    arguments_add(&arguments, "--new-data=%s", upgrade_path(path, server->paths.data, "new"));
    arguments_add(&arguments, "--old-bin=%s", tools_bin_dir(server->tools));
    arguments_add(&arguments, "--new-bin=%s", state->survey->programs.bin_dir);
    arguments_add(&arguments, "--user=%s", server->config->postgresql.superuser.username);
    if (job->wal[0] != '\0')
        arguments_add(&arguments, "--new-wal=%s", upgrade_path(path, job->wal, "new"));
    if (op->step.kind == STEP_PG_UPGRADE) {
        int64_t left_ms = state->record.max_pause_ms - RESTART_MS -
                          mono_diff(loop_now(server->loop), op->memory->upgrade_began);
        arguments_add(&arguments, "--timeout=%d", left_ms > 1000 ? (int)(left_ms / 1000) : 1);
        arguments_add(&arguments, "--member-slots=%s", text_str(&state->survey->member_slots));
        if (state->standby_slots)
            arguments_add(
                &arguments,
                "--warning=the slots that existed only on a standby did not survive the upgrade; create them again");
        if (state->record.accepts_slots)
            arguments_add(&arguments, "--lost-slots=%s",
                          upgrade_path(path, server->paths.data, "slots"));
    }
    op_run_command(op, "/usr/bin/env", (const char *const *)arguments.item, NULL, on_line,
                   after_program);
}

/* ---- a restore ---- */

static void after_restore(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    op_set_progress(op, "", -1);
    op_rescan(op);
    op->cleanup = NULL;
    op_finish(op, restore_in_place_result(result, &err), &err);
}

static void add_parameter(const struct pg_op *op, struct arguments *arguments, const char *option,
                          const char *name)
{
    auto_free char *value = conf_parameter(op->conf, true, name);
    if (value != NULL && value[0] != '\0')
        arguments_add(arguments, "--%s=%s", option, value);
}

/* The survey saw the primary's timeline, which the view lacks just after the stop. */
static void run_restore(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct upgrading *state = op_state(op, struct upgrading);
    const struct job *job = op->job;
    struct restore_in_place command = state->survey->restore;
    auto_arguments struct arguments arguments = { .n = 0 };
    char path[LIMIT_PATH];
    if (op_fail_if_error(op, code, err))
        return;
    command.request = state->record.restore;
    restore_in_place_build(&command, op->server, &arguments);
    arguments_add(&arguments, "--repository-id=%llu",
                  (unsigned long long)command.request.system_id);
    arguments_add(&arguments, "--database=%s", op->server->config->postgresql.database);
    add_parameter(op, &arguments, "preload", "shared_preload_libraries");
    add_parameter(op, &arguments, "prepared", "max_prepared_transactions");
    add_parameter(op, &arguments, "library-path", "dynamic_library_path");
    add_parameter(op, &arguments, "slots", "max_replication_slots");
    add_parameter(op, &arguments, "origins", "max_active_replication_origins");
    if (job->wal[0] != '\0')
        arguments_add(&arguments, "--waldir=%s", upgrade_path(path, job->wal, "new"));
    op_run_command(op, "/usr/bin/env", (const char *const *)arguments.item, NULL,
                   restore_note_output, after_restore);
}

struct restore_job {
    int64_t id;
    char *waldir;
    struct text sql;
    int64_t source;
    struct text settings; /* for RESTORE_SETTINGS_FILE; empty: that file is not written */
};

static void free_restore_job(void *arg)
{
    struct restore_job *job = arg;
    free(job->waldir);
    text_done(&job->sql);
    text_done(&job->settings);
    free(job);
}

static enum err_code prepare_restore_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct restore_job *job = arg;
    char path[LIMIT_PATH];
    enum err_code code = upgrade_files_prepare_restore(paths, job->id, job->waldir, err);
    if (code == ERR_OK && job->source != 0)
        code = upgrade_files_prepare_undo(paths, job->source, err);
    if (code == ERR_OK && job->settings.len > 0)
        code = file_replace(upgrade_path(path, paths->data, RESTORE_SETTINGS_FILE),
                            text_str(&job->settings), job->settings.len, 0600, err);
    return code == ERR_OK ? file_replace(upgrade_path(path, paths->data, RESTORE_SQL_FILE),
                                         text_str(&job->sql), job->sql.len, 0600, err)
                          : code;
}

static void prepare_restore(struct pg_op *op)
{
    const struct upgrading *state = op_state(op, struct upgrading);
    struct restore_job *job = mem_struct(struct restore_job);
    *job = (struct restore_job){ state->record.requested_ms, pg_configured_waldir(op),
                                 text_new(LIMIT_FILE), state->record.restore.source,
                                 text_new(LIMIT_FILE) };
    if (!platform_is_kubernetes()) { /* where the settings come from the Helm values */
        json_t *present = op->server->settings->config;
        auto_json json_t *settings =
            present != NULL ? json_incref(present)
                            : client_tls_first_config(op->server->config, op->server->settings);
        json_write(&job->settings, settings);
    }
    restore_in_place_add_roles(&op->server->config->postgresql, &job->sql);
    if (state->logical_slots || state->own_slots || state->standby_slots)
        warnings_add_sql(
            &job->sql,
            "logical slots and undeclared physical slots did not survive the restore; create them again, and resynchronize their consumers\n");
    op_work_with_job(op, job, free_restore_job, prepare_restore_files, op_finish);
}

/* ---- the steps ---- */

static enum err_code prepare_files(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct job *job = arg;
    enum err_code code = upgrade_files_prepare(paths, err);
    return code == ERR_OK ? upgrade_wal_directory(paths, job->wal, err) : code;
}

static void start_preparing(struct pg_op *op)
{
    op_work_with_job(op, mem_struct(struct job), free, prepare_files, run_program);
}

/* The program of an interrupted attempt may still be writing. */
void pg_prepare_upgrade(struct pg_op *op)
{
    const struct upgrading *state = op_state(op, struct upgrading);
    bool restores = upgrade_is_restore(&state->record);
    if (restores ? !state->survey->runs_restore : state->survey->major != state->record.to)
        op_fail(op, ERR_CONFLICT, "another request has asked about another version");
    else if (tools_busy(op->server->tools))
        op_run_after(op, POLL_MS, pg_prepare_upgrade);
    else if (restores)
        prepare_restore(op);
    else
        pg_ensure_version_known(op, start_preparing);
}

static enum err_code begin_linking(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct job *job = arg;
    struct spool_scan scan;
    spool_scan(paths, &(struct spool_query){ .tli = 0 }, &scan);
    if (job->archives && (!scan.readable || scan.ready + scan.spooled > 0))
        return err_set(err, ERR_REFUSED,
                       "WAL from before the stop is not archived; repair archiving");
    enum err_code code = upgrade_files_begin(paths, err);
    return code == ERR_OK ? upgrade_wal_directory(paths, job->wal, err) : code;
}

void pg_run_upgrade(struct pg_op *op)
{
    const struct upgrading *state = op_state(op, struct upgrading);
    if (!datadir_scan_state(op->scan)->dir_known) {
        op_run_after(op, POLL_MS, pg_run_upgrade);
        return;
    }
    const struct restore_request *restore = &state->record.restore;
    bool restores = op->step.kind == STEP_RESTORE;
    /* T3: the archive must have the data that a restore replaces. An undo replaces only a try. */
    bool waived = restores && (restore->accepts_unarchived || restore_is_undo(restore) ||
                               restore->system_id != state->record.old_system_id);
    bool clean = op->found->control_known && op->found->control.state == CONTROL_SHUT_DOWN;
    if (restores && !upgrade_is_pending(&state->record)) {
        op_fail(op, ERR_REFUSED, "the restore was canceled");
        return;
    }
    if (!op_is_locked_without_server(op) || (!clean && !waived)) {
        op_fail(
            op, ERR_REFUSED,
            "the primary did not shut down cleanly in time; check its log, its archiving and its standbys");
        return;
    }
    struct job *job = mem_struct(struct job);
    job->archives = restores ? !waived : state->archives;
    op->cleanup = op_rescan;
    op_work_with_job(op, job, free, begin_linking, restores ? run_restore : run_program);
}

static void after_move(struct pg_op *op, enum err_code code, const struct err *err)
{
    op->cleanup = NULL;
    op_finish_and_rescan(op, code, err);
}

static void start_move(struct pg_op *op, const struct tool_result *result)
{
    static upgrade_files_fn *const moves[STEP_MAX] = {
        [STEP_INSTALL_UPGRADE] = upgrade_files_install,
        [STEP_UNDO_UPGRADE] = upgrade_files_undo,
        [STEP_KEEP_OLD_DATA] = upgrade_files_keep,
        [STEP_RETURN_OLD_DATA] = upgrade_files_return,
    };
    op->cleanup = op_rescan;
    if (!op_fail_if_error(op, result->code, result->err))
        op_work(op, moves[op->step.kind], after_move);
}

/* A pg_upgrade or a clone that was cancelled has to end first. */
void pg_move_upgrade_files(struct pg_op *op)
{
    if (!op_is_locked_without_server(op))
        op_fail(op, ERR_CONFLICT, "cannot move the data directory while PostgreSQL is running");
    else /* the guard runs one program at a time, also across a restart of the sidecar */
        op_run_tool(op, "/bin/true", (const char *const[]){ NULL }, NULL, NULL, start_move);
}
