/* Creates the first data directory of a cluster (pg_initdb).
 *
 * 1. begin_bootstrap (prepare_bootstrap) prepares the directory and the password files. It ends
 *    the step if a cluster from before a crash is already there.
 * 2. after_prepare chooses one of:
 *    - run_initdb, which an import may follow (step_import.c);
 *    - restore_run (step_restore.c);
 *    - run_command, a user's command, whose leftovers are removed if it fails.
 * 3. finish_bootstrap (complete_data_dir) adds pg_hba.conf lines, recovery settings and markers.
 *
 * Nothing is retried within the step. pg_install_new_cluster is a later one. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "settings/initdb.h"
#include "settings/methods.h"
#include "settings/password.h"
#include "settings/settings.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/datadir/bootstrap_trust.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/populate.h"
#include "sidecar/postgres/datadir/restored_settings.h"
#include "sidecar/postgres/steps/step_import.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/steps/step_restore.h"
#include "sidecar/postgres/version.h"
#include "json/json.h"

static const char *const refused[] = { "pgdata",   "nosync",  "no-sync", "pwfile", "sync-only",
                                       "username", "version", "help",    NULL };

static const char *pwfile_path(char *buffer, const struct pg_paths *paths)
{
    return path_join(buffer, paths->state_dir, "pwfile");
}

/* The input of complete_data_dir. Each string may be NULL. */
struct complete_job {
    char *hba;        /* lines for pg_hba.conf */
    char *recovery;   /* recovery settings */
    char *trust;      /* see bootstrap_trust_line */
    json_t *settings; /* the new cluster's /config */
    bool keep_recovery_conf, restored, by_command;
};

static void drop_complete_job(void *arg)
{
    struct complete_job *job = arg;
    free(job->hba);
    free(job->recovery);
    free(job->trust);
    json_decref(job->settings);
    free(job);
}

static enum err_code append_lines(const char *data, const char *name, const char *lines,
                                  struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text text = text_new(LIMIT_FILE);
    enum err_code code = file_read(path_join(path, data, name), &text, err);
    text_add(&text, lines);
    if (text.overflow)
        return err_set(err, ERR_LIMIT, "%s would exceed %zu bytes", path, text.max);
    return code == ERR_OK || code == ERR_NOT_FOUND /* a backup from Debian has no pg_hba.conf */
               ? file_replace(path, text_str(&text), text.len, MODE_OF_PGDATA, err)
               : code;
}

/* As in Patroni, recovery_conf is written before the first start. It goes into
 * postgresql.auto.conf, which PostgreSQL reads last. */
static enum err_code write_recovery_settings(const char *settings, const char *data,
                                             struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = append_lines(data, "postgresql.auto.conf", settings, err);
    return code == ERR_OK
               ? file_replace(path_join(path, data, "recovery.signal"), "", 0, MODE_OF_PGDATA, err)
               : code;
}

/* Renames standby.signal to recovery.signal: a new cluster's recovery must end in a promotion. */
static enum err_code convert_standby_signal(const char *data, struct err *err)
{
    char standby[LIMIT_PATH], recovery[LIMIT_PATH];
    if (!file_exists(path_join(standby, data, "standby.signal")))
        return ERR_OK;
    return dir_rename(standby, path_join(recovery, data, "recovery.signal"), err);
}

static enum err_code remove_failed_bootstrap(const struct pg_paths *paths, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = file_remove(pwfile_path(path, paths), err);
    return code == ERR_OK ? populate_remove_leftovers(paths, err) : code;
}

static enum err_code complete_data_dir(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct complete_job *job = arg;
    char path[LIMIT_PATH];
    const char *data = populate_result_path(paths);
    if (data == NULL) {
        (void)remove_failed_bootstrap(paths, NULL);
        return err_set(err, ERR_INVALID, "bootstrap did not create a data directory in %s",
                       paths->data);
    }
    enum err_code code = file_remove(pwfile_path(path, paths), err);
    /* As in Patroni, bootstrap.pg_hba is appended to initdb's lines, whereas postgresql.pg_hba
     * replaces the file. */
    if (code == ERR_OK && job->hba != NULL)
        code = append_lines(data, "pg_hba.conf", job->hba, err);
    if (code == ERR_OK && job->recovery != NULL)
        code = write_recovery_settings(job->recovery, data, err);
    if (code == ERR_OK && job->keep_recovery_conf)
        code = convert_standby_signal(data, err);
    if (code == ERR_OK)
        code = restored_settings_keep(data, job->restored, job->settings, paths->data, err);
    if (code == ERR_OK) /* a restored database does not need post_bootstrap */
        code = job->restored ? file_remove(paths->post_bootstrap, err)
                             : file_replace(paths->post_bootstrap, "", 0, 0600, err);
    if (code == ERR_OK && job->by_command) /* the hold is a line in this file */
        code = append_lines(data, "postgresql.auto.conf", "", err);
    if (code == ERR_OK)
        code = job->by_command ? held_subscriptions_begin(paths, err)
                               : held_subscriptions_release(paths, err);
    if (code == ERR_OK)
        code = bootstrap_trust_begin(paths, job->trust, err);
    return code == ERR_OK ? populate_finish_bootstrap(paths, err) : code;
}

static void finish_and_rescan(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        op_finish_and_rescan(op, ERR_OK, NULL);
}

/* Without configured lines, password logins are allowed from any address, including for
 * replication, so that the other members can join. */
static char *initial_hba_lines(const struct text_list *lines)
{
    static const char open[] = "\n# Added by pgvigil: no pg_hba is configured.\n"
                               "host replication all all scram-sha-256\n"
                               "host all all all scram-sha-256\n";
    struct text text = text_new(LIMIT_FILE);
    text_add(&text, lines->n == 0 ? open : "\n# bootstrap.pg_hba\n");
    for (size_t i = 0; i < lines->n; i++)
        text_addf(&text, "%s\n", lines->item[i]);
    return text_take(&text);
}

static bool is_custom_method(const struct config_bootstrap *bootstrap)
{
    return bootstrap->method != NULL && strcmp(bootstrap->method, "initdb") != 0 &&
           !import_is_bootstrap_method(bootstrap);
}

static char *recovery_settings(const json_t *wanted)
{
    const char *name;
    json_t *value;
    struct text text = text_new(LIMIT_FILE);
    if (!json_is_object(wanted))
        return NULL;
    json_object_foreach ((json_t *)(uintptr_t)wanted, name, value) {
        auto_text struct text json_text = text_new(LIMIT_FILE);
        if (!json_is_string(value))
            json_write(&json_text, value);
        conf_add_setting(&text, name,
                         json_is_string(value) ? json_string_value(value) : text_str(&json_text));
    }
    return text_take(&text);
}

static void finish_bootstrap(struct pg_op *op)
{
    struct complete_job *job = mem_struct(struct complete_job);
    const struct config *config = op->server->config;
    const json_t *section = method_for_bootstrap(config).section;
    job->keep_recovery_conf = method_flag(section, "keep_existing_recovery_conf");
    job->by_command = method_bootstraps_by_command(config);
    if (job->by_command)
        job->trust = bootstrap_trust_line(&op->server->paths, &config->postgresql.superuser);
    job->restored = restore_is_bootstrap_method(&op->server->config->bootstrap);
    job->settings = settings_default_config(config);
    settings_add_https_default(job->settings, config);
    job->recovery = recovery_settings(json_object_get(section, "recovery_conf"));
    if (op->server->settings->pg_hba.n == 0)
        job->hba = initial_hba_lines(&op->server->config->bootstrap.pg_hba);
    op_work_with_job(op, job, drop_complete_job, complete_data_dir, finish_and_rescan);
}

/* ---- initdb ---- */

struct initdb {
    bool *import_was_long;
};

static void after_initdb(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_check_result(result, "initdb", &err);
    if (code == ERR_OK && import_is_bootstrap_method(&op->server->config->bootstrap))
        import_into_new_cluster(op, op_state(op, struct initdb)->import_was_long, finish_bootstrap);
    else if (code == ERR_OK)
        finish_bootstrap(op);
    else if (result->exit_code == 1 && op->server->config->bootstrap.initdb != NULL)
        op_fail(op, code,
                "%.330s. If an option is the cause, correct bootstrap.initdb (Helm: "
                "postgresql.initdb) for PostgreSQL %d, or remove it to use that version's defaults",
                err.text, version_major(tools_version(op->server->tools)));
    else
        op_fail_with(op, code, &err);
}

/* Adds initdb's default options. Before 17, libc's C.UTF-8 stands in for the builtin provider. */
static void add_defaults(const struct pg_op *op, struct arguments *arguments)
{
    arguments_add(arguments, "--data-checksums");
    arguments_add(arguments, "--encoding=UTF8");
    if (version_major(tools_version(op->server->tools)) >= 17)
        arguments_add(arguments, "--locale-provider=builtin");
    arguments_add(arguments, "--locale=C.UTF-8");
}

static void run_initdb(struct pg_op *op)
{
    char path[LIMIT_PATH];
    auto_arguments struct arguments arguments = { .n = 0 };
    const struct config *config = op->server->config;
    bool password = config->postgresql.superuser.password != NULL;
    arguments_add(&arguments, "--pgdata=%s", op->server->paths.staging_data);
    arguments_add(&arguments, "--username=%s", config->postgresql.superuser.username);
    if (password) {
        arguments_add(&arguments, "--pwfile=%s", pwfile_path(path, &op->server->paths));
        arguments_add(&arguments, "--auth=scram-sha-256");
    }
    if (config->bootstrap.initdb != NULL)
        arguments_add_options(&arguments, config->bootstrap.initdb, refused);
    else
        add_defaults(op, &arguments);
    arguments_add_options(&arguments, config->bootstrap.initdb_extra, refused);
    op_run_command(op, "initdb", (const char *const *)arguments.item, NULL, NULL, after_initdb);
}

/* ---- a user's bootstrap command, as in Patroni ---- */

/* Fails the operation with the bootstrap command's error, after its leftovers were removed. */
static void after_cleanup(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct err *failure = op_state(op, struct err);
    if (code != ERR_OK)
        log_warn("bootstrap: %s", err->text);
    op_finish_and_rescan(op, failure->code, failure);
}

static void after_command(struct pg_op *op, const struct tool_result *result)
{
    struct err *failure = op_state(op, struct err);
    if (command_check_result(result, "bootstrap command", failure) == ERR_OK)
        finish_bootstrap(op);
    else
        op_work(op, remove_failed_bootstrap, after_cleanup);
}

static void on_output_line(struct pg_op *, const char *line)
{
    log_debug("bootstrap: %s", line);
}

static void run_command(struct pg_op *op, const struct method *method)
{
    static const char *const reserved[] = {
        "command", "no_params", "keep_existing_recovery_conf", "recovery_conf", "scope",
        "datadir", NULL
    };
    auto_arguments struct arguments arguments = { .n = 0 };
    arguments_add_shell(&arguments, method->command, "bootstrap");
    if (!method->no_params) {
        arguments_add(&arguments, "--scope=%s", op->server->config->scope);
        arguments_add(&arguments, "--datadir=%s", op->server->paths.data);
    }
    arguments_add_section(&arguments, method->section, reserved);
    op_set_activity(op, MEMBER_CUSTOM_BOOTSTRAP);
    op_run_command(op, "/bin/sh", (const char *const *)arguments.item, NULL, on_output_line,
                   after_command);
}

struct prepare_job {
    enum populate_mode by;
    struct conf_files files;
    char *password; /* the superuser's; may be NULL */
    bool exists;    /* result: a new cluster is already there */
};

static void drop_prepare_job(void *arg)
{
    struct prepare_job *job = arg;
    conf_files_done(&job->files);
    password_free(job->password);
    free(job);
}

static enum err_code prepare_bootstrap(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct prepare_job *job = arg;
    char path[LIMIT_PATH];
    /* Reuse a cluster that was created before a crash. Another run would only change the system
     * ID. */
    job->exists = populate_pending_bootstrap(paths) != NULL;
    if (job->exists)
        return ERR_OK;
    enum err_code code = populate_begin(paths, job->by, err);
    if (code == ERR_OK)
        code = conf_write_pgpass(paths, &job->files, err);
    if (code == ERR_OK && job->password != NULL)
        code =
            file_replace(pwfile_path(path, paths), job->password, strlen(job->password), 0600, err);
    return code;
}

static void after_prepare(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct config_bootstrap *bootstrap = &op->server->config->bootstrap;
    const struct method method = method_for_bootstrap(op->server->config);
    const struct prepare_job *job = op->job;
    char path[LIMIT_PATH];
    bool custom = is_custom_method(bootstrap);
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else if (job->exists)
        op_done(op);
    else if (restore_is_bootstrap_method(bootstrap))
        restore_run(op, pwfile_path(path, &op->server->paths), finish_bootstrap);
    else if (custom && method.command == NULL)
        op_fail(op, ERR_INVALID, "bootstrap.%s.command is missing", bootstrap->method);
    else if (custom)
        run_command(op, &method);
    else if (initdb_would_trust(op->server->config, op->server->settings))
        op_fail(op, ERR_INVALID,
                "initdb is refused, because every local account could log in as the "
                "superuser. " INITDB_TRUST_REMEDY);
    else
        run_initdb(op);
}

static void begin_bootstrap(struct pg_op *op)
{
    const char *password = op->server->config->postgresql.superuser.password;
    const char *unenforced = op->server->config->refused;
    /* A later correction of bootstrap.dcs would not reach the cluster. */
    if (unenforced != NULL && unenforced[0] != '\0') {
        op_fail(op, ERR_INVALID, "%.*s. Correct that, and reload; no cluster is created with it",
                (int)strcspn(unenforced, "\n"), unenforced);
        return;
    }
    struct prepare_job *job = mem_struct(struct prepare_job);
    op_set_activity(op, MEMBER_INITDB);
    conf_generate(op->conf, &job->files);
    job->password = mem_strdup(password);
    job->by =
        method_bootstraps_by_command(op->server->config) ? POPULATE_BY_COMMAND : POPULATE_BY_TOOL;
    op_work_with_job(op, job, drop_prepare_job, prepare_bootstrap, after_prepare);
}

void pg_initdb(struct pg_op *op, bool *import_was_long)
{
    op_state(op, struct initdb)->import_was_long = import_was_long;
    pg_ensure_version_known(op, begin_bootstrap);
}

void pg_install_new_cluster(struct pg_op *op)
{
    op_work(op, populate_install_bootstrap, finish_and_rescan);
}
