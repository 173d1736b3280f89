/* Runs pg_rewind, so that a diverged data directory can follow the leader again.
 *
 * 1. pg_rewind waits for a scan of the data directory, and checks the preconditions.
 * 2. survey collects evidence about the WAL that will be discarded (step_rewind_check.c).
 * 3. write_files (prepare_rewind) writes the configuration, sets obstacles aside, pins the WAL
 *    and writes the marker. While that exists, the directory counts as interrupted.
 * 4. run_rewind runs the program.
 * 5. after_rewind judges its result. A failure leaves the marker, so that only a clone repairs the
 *    directory, unless rewound_nothing proves the data unchanged. In that case
 *    clean_up_after_rewind puts the files back and removes the marker, and retry_rewind returns to
 *    3 if another login or a fallback configuration may help.
 * 6. after_cleanup has a rewind checked (step_rewind_check.c); accept_result removes the marker.
 *
 * Crash recovery is an earlier step: pg_recover, prepare_recovery, run_recovery, after_recovery.
 * The last returns to prepare_recovery if there is a fallback configuration. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/data_sync.h"
#include "postgres/inherited.h"
#include "sidecar/core/health/login_fault.h"
#include "sidecar/core/health/space.h"
#include "sidecar/postgres/conf/conf_fallback.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/datadir/standby_signal.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/steps/step_rewind_check.h"
#include "sidecar/postgres/storage/rewind_obstacles.h"
#include "sidecar/postgres/storage/rewound_wal.h"
#include "sidecar/postgres/storage/spool.h"
#include "sidecar/postgres/storage/wal_files.h"
#include "sidecar/postgres/storage/wal_pin.h"

enum { POLL_MS = 10, SCAN_MS = 10000 };

struct rewind {
    bool connected;      /* pg_rewind has reported its connection to the source */
    bool as_superuser;   /* the source has refused the rewind role */
    bool spare_database; /* it has refused postgresql.database to the current role */
    bool no_sync;        /* the sync of the cleanup replaces pg_rewind's own */
    struct err refusal;  /* of the configured login, which is the one to repair */
    struct rewound_wal wal;
    /* The result of pg_rewind, kept while the data directory is cleaned up. */
    struct err err;
    char moved_log[LIMIT_PATH]; /* see rewind_obstacles_keep_log */
};

static void write_files(struct pg_op *op);

/* After printing this, pg_rewind modifies the directory. If it then fails, the directory must be
 * replaced. */
static const char point_of_no_return[] = "rewinding from last common checkpoint";

/* Recognizes libpq's messages for a lost or refused connection. Such a failure says nothing about
 * the local WAL, and must not lead to a clone. */
static bool is_connection_failure(const char *output)
{
    static const char *const messages[] = { "connection to server", "server closed the connection",
                                            "terminating connection", "the database system is " };
    for (size_t i = 0; i < sizeof(messages) / sizeof(messages[0]); i++)
        if (strstr(output, messages[i]) != NULL)
            return true;
    return false;
}

/* libpq has many more messages for an attempt that fails, such as those of the resolver. Only
 * restore_command is read before that attempt. */
static bool failed_to_connect(struct pg_op *op, const struct tool_result *result)
{
    return !op_state(op, struct rewind)->connected &&
           strstr(result->output, "pg_rewind: error: ") != NULL &&
           strstr(result->output, "restore_command") == NULL;
}

/* Makes a failure for lack of space ERR_LIMIT, which is retried. Only for data that pg_rewind is
 * known not to have changed. */
static void note_lack_of_space(struct pg_op *op, struct err *err, const char *output)
{
    if (strstr(output, "No space left on device") == NULL &&
        strstr(output, "Disk quota exceeded") == NULL &&
        strstr(output, "Check free disk space") == NULL)
        return;
    op->activity->rewind_lacked_space = true;
    err->code = ERR_LIMIT;
    (void)err_wrap(err, "the volume is full, and nothing was rewound; enlarge it, or replace this "
                        "member's data with \"pgvigilctl reinit\"");
}

/* True only if pg_rewind's complete output shows that it has at most read the data (I2). */
static bool rewound_nothing(const struct tool_result *result)
{
    /* With any other error code, the guard did not start pg_rewind. */
    if (result->code == ERR_CANCELLED || result->code == ERR_TIMEOUT || result->cut)
        return false;
    return strstr(result->output, point_of_no_return) == NULL ||
           strstr(result->output, "could not fetch file list") != NULL;
}

static lsn_t parse_lsn_after(const char *line, const char *words)
{
    char text[LSN_TEXT_MAX];
    lsn_t lsn = LSN_NONE;
    const char *at = strstr(line, words);
    bool found = at != NULL && sscanf(at + strlen(words), "%19s", text) == 1;
    return found && lsn_parse(text, &lsn) ? lsn : LSN_NONE;
}

struct cleanup_job {
    struct rewound_wal wal;
    bool rewound;
    char moved_log[LIMIT_PATH];
    char *hba; /* pg_hba.conf after a rewind from a standby cluster's remote; otherwise NULL */
};

static void drop_cleanup_job(void *arg)
{
    struct cleanup_job *job = arg;
    free(job->hba);
    free(job);
}

/* Puts back the WAL from the last common checkpoint's redo point, where replay starts. pg_rewind
 * keeps it only from the checkpoint record on. */
static enum err_code restore_wal(const struct pg_paths *paths, const struct cleanup_job *job,
                                 struct err *err)
{
    lsn_t start = LSN_NONE, fork = job->wal.fork.switch_at;
    if (wal_read_backup_start_lsn(paths, &start, NULL) != ERR_OK)
        fork = LSN_NONE; /* nothing was rewound */
    return wal_pin_restore(paths, job->wal.segment_size, start, fork, err);
}

static enum err_code remove_marker(const struct pg_paths *paths, struct err *err)
{
    return file_remove(paths->rewinding, err);
}

/* Restores the files that were set aside for pg_rewind, and syncs the file systems. Rewound data counts
 * as interrupted until it has been checked (W4). */
static enum err_code clean_up_after_rewind(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct cleanup_job *job = arg;
    char wal[LIMIT_PATH], label[LIMIT_PATH];
    if (job->moved_log[0] != '\0') /* what is there now came from the source */
        (void)dir_remove(job->moved_log, NULL);
    enum err_code code = rewind_obstacles_restore(paths, err);
    if (code == ERR_OK)
        code = restore_wal(paths, job, err);
    if (code == ERR_OK && job->rewound)
        code = rewound_wal_erase(paths, &job->wal, err);
    /* pg_rewind copies the source's .ready files, which the source archives. */
    if (code == ERR_OK)
        code = wal_mark_done(path_join(wal, paths->data, "pg_wal"), NULL, err);
    if (code == ERR_OK && job->hba != NULL)
        code = inherited_remove_source_config(paths->data, job->hba, err);
    /* pg_rewind removes the file. A full volume must not make the rewind count as interrupted, and
     * the start writes it anyway. */
    if (file_exists(path_join(label, paths->data, "backup_label")))
        (void)standby_signal_ensure(paths->data, NULL);
    if (code == ERR_OK)
        code = data_sync(paths->data, err);
    return code == ERR_OK && !job->rewound ? remove_marker(paths, err) : code;
}

static void accept_result(struct pg_op *op)
{
    op_work(op, remove_marker, op_finish);
}

static void after_cleanup(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct rewind *rewind = op_state(op, struct rewind);
    const struct cleanup_job *job = op->job;
    op->cleanup = op_rescan;
    if (op_fail_if_error(op, rewind->err.code, &rewind->err))
        return;
    if (code == ERR_OK && job->rewound)
        pg_check_rewind(op, &job->wal, accept_result);
    else
        op_finish(op, code, err);
}

static void retry_rewind(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        write_files(op);
}

/* True if pg_rewind failed on an error from the source. The source chooses the language, but libpq
 * always puts a colon and two spaces after the severity. */
static bool source_reported_error(const char *output)
{
    const char *error = strstr(output, "pg_rewind: error: ");
    return error != NULL && strstr(error, ":  ") != NULL;
}

/* True if pg_rewind is to be retried in the spare database or as the superuser. An adopted cluster
 * may lack the rewind role, and the superuser's session gets its errors in English. */
static bool switch_login(struct pg_op *op, const char *output)
{
    struct rewind *rewind = op_state(op, struct rewind);
    if (!source_reported_error(output))
        return false;
    if (rewind->refusal.code == ERR_OK)
        rewind->refusal = rewind->err;
    if (!rewind->spare_database && login_fault_may_be_database(output)) {
        log_warn("pg_rewind: the source reported an error; retrying in " SESSION_SPARE_DATABASE);
        rewind->spare_database = true;
        return true;
    }
    if (rewind->as_superuser || op->server->config->postgresql.rewind.username == NULL) {
        (void)err_set(&rewind->err, rewind->err.code, "%s", rewind->refusal.text);
        return false;
    }
    log_warn("pg_rewind: the source refused the rewind role; retrying as the superuser");
    rewind->as_superuser = true;
    rewind->spare_database = false;
    return true;
}

static void after_rewind(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    op->activity->rewind_lacked_space = false;
    op->activity->transfer.patience_ms = TRANSFER_LONG_PATIENCE_MS; /* for the sync */
    if (tool_check_result(result, "pg_rewind", &err) != ERR_OK &&
        (is_connection_failure(result->output) || failed_to_connect(op, result)))
        err.code = ERR_UNREACHABLE;
    if (err.code != ERR_OK && !rewound_nothing(result)) {
        op_finish_and_rescan(op, err.code, &err);
        return;
    }
    if (err.code == ERR_LIMIT) /* the command is too long, which no retry changes */
        err.code = ERR_INVALID;
    if (err.code == ERR_SYSTEM && !source_reported_error(result->output))
        note_lack_of_space(op, &err, result->output);
    if (err.code == ERR_OK && op->found->last_run.held &&
        strstr(result->output, "no rewind required") != NULL &&
        op_state(op, struct rewind)->wal.fork.switch_at != LSN_NONE)
        (void)err_set(
            &err, ERR_SYSTEM,
            "pg_rewind cannot undo the WAL that crash recovery has written before the fork");
    op_state(op, struct rewind)->err = err;
    bool again = err.code != ERR_OK && err.code != ERR_LIMIT &&
                 (switch_login(op, result->output) ||
                  fallback_on_recovery_failure(op->conf, result->output));
    struct cleanup_job *job = mem_struct(struct cleanup_job);
    job->wal = op_state(op, struct rewind)->wal;
    job->wal.segment_size = op->found->control.segment_size;
    memcpy(job->moved_log, op_state(op, struct rewind)->moved_log, LIMIT_PATH);
    job->rewound = err.code == ERR_OK && job->wal.segment_size != 0 && job->wal.fork.tli != 0 &&
                   !rewound_nothing(result);
    if (op->remote && err.code == ERR_OK)
        job->hba = inherited_build_hba(&op->server->config->bootstrap.pg_hba);
    op_work_with_job(op, job, drop_cleanup_job, clean_up_after_rewind,
                     again ? retry_rewind : after_cleanup);
}

static void on_output_line(struct pg_op *op, const char *line)
{
    log_info("%s", line);
    op_set_progress(op, line, -1);
}

/* Only the copying reports its progress, once a second. The other long phases are local. */
static void on_rewind_line(struct pg_op *op, const char *line)
{
    lsn_t fork = parse_lsn_after(line, "servers diverged at WAL location");
    op_state(op, struct rewind)->connected |= strstr(line, "connected to server") != NULL;
    if (strstr(line, point_of_no_return) != NULL)
        op_state(op, struct rewind)->wal.checkpoint = parse_lsn_after(line, "checkpoint at");
    if (fork != LSN_NONE) /* the line ends with "on timeline N" */
        op_state(op, struct rewind)->wal.fork =
            (struct timeline_entry){ (uint32_t)strtoul(strrchr(line, ' '), NULL, 10), fork };
    bool local = fork != LSN_NONE || strstr(line, " target") != NULL;
    op->activity->transfer.patience_ms = local ? TRANSFER_LONG_PATIENCE_MS : TRANSFER_PATIENCE_MS;
    if (strstr(line, "%) copied") != NULL)
        op_set_progress(op, line, -1);
    else
        on_output_line(op, line);
}

static void run_rewind(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->server->config->postgresql;
    bool superuser = pg->rewind.username == NULL || op_state(op, struct rewind)->as_superuser;
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct config_login login =
        superuser ? pg_server_remote_superuser(op->server) : pg->rewind;
    const struct conf_target source = {
        .login = &login,
        .superuser = superuser,
        .database =
            op_state(op, struct rewind)->spare_database ? SESSION_SPARE_DATABASE : pg->database,
        .application_name = "pgvigil_rewind",
        .primary = !op->source_recovers,
        .long_transfer = true,
        .version = pg_server_version(op->server),
    };
    op_state(op, struct rewind)->connected = false;
    op_conninfo(op, source, &conninfo);
    arguments_add(&arguments, "--target-pgdata=%s", op->server->paths.data);
    arguments_add(&arguments, "--source-server=%s", text_str(&conninfo));
    if (strcmp(op->server->paths.conf_dir, op->server->paths.data) != 0)
        arguments_add(&arguments, "--config-file=%s/postgresql.conf", op->server->paths.conf_dir);
    arguments_add(&arguments, "--no-ensure-shutdown"); /* only STEP_RECOVER may write WAL */
    if (conf_writes_restore_command(op->conf))
        arguments_add(&arguments, "--restore-target-wal");
    if (op_state(op, struct rewind)->no_sync)
        arguments_add(&arguments, "--no-sync");
    arguments_add(&arguments, "--progress");
    op_set_transfer(op, (struct transfer){ "pg_rewind", TRANSFER_PATIENCE_MS });
    op_run_tool(op, "pg_rewind", (const char *const *)arguments.item, NULL, on_rewind_line,
                after_rewind);
}

struct recovery_job {
    struct conf_files files;
    uint64_t segment_size;
    uint64_t wal_to_copy; /* 0: the free space is not checked */
    bool no_server;
    struct conf_survey *survey; /* result */
    char moved_log[LIMIT_PATH]; /* result */
    bool no_sync;               /* result */
};

static void drop_recovery_job(void *arg)
{
    struct recovery_job *job = arg;
    conf_files_done(&job->files);
    conf_survey_free(job->survey);
    free(job);
}

static enum err_code write_configuration(const struct pg_paths *paths, struct recovery_job *job,
                                         struct err *err)
{
    const struct conf_write write = {
        .paths = paths,
        .files = &job->files,
        .signal = CONF_SIGNAL_KEEP,
        .starting = true,
        .exclusive = job->no_server,
        .ret_survey = &job->survey,
    };
    if (file_exists(paths->rewinding))
        return err_set(err, ERR_CONFLICT,
                       "an interrupted pg_rewind cannot be continued; clone this member again "
                       "with \"pgvigilctl reinit\"");
    auto_close int lock_fd = -1;
    enum err_code code = write_lock_acquire(paths, &lock_fd, err);
    if (code == ERR_OK)
        code = wal_pin_restore(paths, job->segment_size, LSN_NONE, UINT64_MAX, err);
    return code == ERR_OK ? conf_write(&write, err) : code;
}

/* With a little more space than at the last attempt, pg_rewind would begin to copy and then fail. */
static enum err_code check_space(const struct pg_paths *paths, uint64_t wal_to_copy,
                                 struct err *err)
{
    char wal[LIMIT_PATH];
    if (wal_to_copy == 0 ||
        (space_allows_rewind(volume_measure(paths->data), wal_to_copy) &&
         space_allows_rewind(volume_measure(path_join(wal, paths->data, "pg_wal")), wal_to_copy)))
        return ERR_OK;
    return err_set(err, ERR_LIMIT, "No space left on device for pg_rewind: less than 10%% is free");
}

/* The configuration is written first, because pg_rewind reads restore_command from it. An
 * interrupted pg_rewind is never run again: it has replaced the WAL that a second run would read. */
static enum err_code prepare_rewind(const struct pg_paths *paths, void *arg, struct err *err)
{
    static const char content[] = "pg_rewind\n";
    struct recovery_job *job = arg;
    enum err_code code = write_configuration(paths, job, err);
    if (code == ERR_OK)
        code = check_space(paths, job->wal_to_copy, err);
    if (code != ERR_OK)
        return code;
    job->no_sync = conf_survey_uses_syncfs(job->survey) && data_sync_is_reliable(paths->data);
    const char *log = conf_survey_configured_value(job->survey, "log_directory");
    rewind_obstacles_keep_log(paths, log != NULL ? log : "log", job->moved_log);
    code = rewind_obstacles_remove(paths, err);
    if (code == ERR_OK) {
        wal_pin(paths);
        code = file_replace(paths->rewinding, content, strlen(content), 0600, err);
    }
    if (code != ERR_OK) { /* the member may have to start without a rewind */
        (void)rewind_obstacles_restore(paths, NULL);
        (void)file_remove(paths->rewinding, NULL);
    }
    return code;
}

static void fail_preparation(struct pg_op *op, struct err failure)
{
    note_lack_of_space(op, &failure, failure.text);
    op_finish(op, failure.code, &failure);
}

static void after_prepare(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct recovery_job *job = op->job;
    conf_record_written_files(op->conf, take(job->survey));
    memcpy(op_state(op, struct rewind)->moved_log, job->moved_log, LIMIT_PATH);
    op_state(op, struct rewind)->no_sync = job->no_sync;
    if (code == ERR_OK)
        run_rewind(op);
    else
        fail_preparation(op, *err);
}

static struct recovery_job *new_recovery_job(struct pg_op *op)
{
    struct recovery_job *job = mem_struct(struct recovery_job);
    job->no_server = op_is_locked_without_server(op);
    job->segment_size = op->found->control.segment_size;
    if (op->activity->rewind_lacked_space)
        job->wal_to_copy =
            job->segment_size +
            (op->source_position > op->position ? op->source_position - op->position : 0);
    conf_generate(op->conf, &job->files);
    /* The checkpoints of crash recovery would remove WAL that pg_rewind then has to read. */
    struct text conf = text_new(CONF_FILE_MAX);
    text_add(&conf, job->files.conf);
    conf_add_setting(&conf, "wal_keep_size", "1TB");
    free(job->files.conf);
    job->files.conf = text_take(&conf);
    return job;
}

static void write_files(struct pg_op *op)
{
    op_work_with_job(op, new_recovery_job(op), drop_recovery_job, prepare_rewind, after_prepare);
}

static void survey(struct pg_op *op)
{
    pg_survey_before_rewind(op, write_files);
}

void pg_rewind(struct pg_op *op)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE) {
        op_fail(op, ERR_CONFLICT, "cannot run pg_rewind while PostgreSQL is running");
        return;
    }
    if (!datadir_scan_state(op->scan)->dir_known) { /* crash recovery has just ended */
        if (op_elapsed_ms(op) < SCAN_MS)
            op_run_after(op, POLL_MS, pg_rewind);
        else /* this error is retried, and permits no clone */
            op_fail(op, ERR_UNREACHABLE, "the data directory could not be inspected");
        return;
    }
    if (op->host[0] == '\0') {
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
        return;
    }
    if (scan_result_in_backup(op->found)) { /* W4 */
        op_fail(
            op, ERR_INVALID,
            "this copy is not consistent yet, so pg_rewind would miss some of its changed pages");
        return;
    }
    op_state(op, struct rewind)->wal.history = op->found->timeline;
    pg_ensure_version_known(op, survey); /* the parameters in the files depend on the version */
}

/* ---- crash recovery ahead of pg_rewind ---- */

static void prepare_recovery(struct pg_op *op);

static void after_recovery(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    if (tool_check_result(result, "postgres --single", &err) == ERR_SYSTEM)
        note_lack_of_space(op, &err, result->output);
    if (err.code == ERR_SYSTEM && fallback_on_recovery_failure(op->conf, result->output))
        prepare_recovery(op);
    else
        op_finish(op, err.code, &err);
}

/* Runs crash recovery in single-user mode. Unlike pg_rewind's, it uses fsync and may be killed. */
static void run_recovery(struct pg_op *op, enum err_code code, const struct err *err)
{
    struct recovery_job *job = op->job;
    auto_arguments struct arguments arguments = { .n = 0 };
    conf_record_written_files(op->conf, take(job->survey));
    if (code != ERR_OK) {
        fail_preparation(op, *err);
        return;
    }
    arguments_add(&arguments, "--single");
    arguments_add(&arguments, "-D%s", op->server->paths.data);
    arguments_add(&arguments, "--config-file=%s/postgresql.conf", op->server->paths.conf_dir);
    /* Its checkpoints belong to no history, so their segment must not be marked .ready. */
    arguments_add(&arguments, "--archive_mode=off");
    arguments_add(&arguments, "template1");
    op_run_tool(op, "postgres", (const char *const *)arguments.item, NULL, on_output_line,
                after_recovery);
}

/* The scan after this step puts standby.signal back, however the step ends. */
static enum err_code write_for_recovery(const struct pg_paths *paths, void *job, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = write_configuration(paths, job, err);
    if (code == ERR_OK)
        code = file_remove(path_join(path, paths->data, "recovery.signal"), err);
    return code == ERR_OK ? standby_signal_move_aside(paths->data, err) : code;
}

static void prepare_recovery(struct pg_op *op)
{
    op->cleanup = op_rescan;
    op_work_with_job(op, new_recovery_job(op), drop_recovery_job, write_for_recovery, run_recovery);
}

void pg_recover(struct pg_op *op)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE)
        op_fail(op, ERR_CONFLICT, "cannot run crash recovery while PostgreSQL is running");
    else if (!datadir_scan_state(op->scan)->dir_known) /* the plan has just stopped the server */
        op_run_after(op, POLL_MS, pg_recover);
    else if (!op->found->control_known || scan_result_in_backup(op->found) ||
             !last_run_needs_recovery(op->found->last_run))
        op_done(op);
    else
        pg_ensure_version_known(op, prepare_recovery);
}
