/* Creates the roles of a new cluster, as Patroni does (pg_create_roles):
 * 1. read_markers finds what the bootstrap has left to do.
 * 2. connect_for_roles hides the session's statements, and create_roles sends them.
 * 3. If there were markers, end_bootstrap_markers removes them and reload_hba reloads the server.
 *
 * Runs the post_bootstrap command (pg_post_bootstrap):
 * 1. check_marker finds whether it is due.
 * 2. run_command waits for the declared roles, and runs it.
 * 3. remove_marker follows only a success. From then on the command is never run again. */
#include <stdlib.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/session_settings.h"
#include "postgres/warnings.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "sidecar/postgres/datadir/bootstrap_trust.h"
#include "sidecar/postgres/datadir/held_subscriptions.h"
#include "sidecar/postgres/datadir/restored_settings.h"
#include "sidecar/postgres/passwords/passwords.h"
#include "sidecar/postgres/passwords/role_password.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/steps/script_error.h"
#include "sidecar/postgres/steps/step_list.h"

struct role_creation {
    bool trusted;                 /* pg_hba.conf has the temporary line of bootstrap_trust.h */
    bool holds_subscriptions;     /* see held_subscriptions.h */
    char warning[3 * LIMIT_PATH]; /* see restored_settings.h; "": none */
};

/* Appends the SQL that creates a role. It has only the SCRAM verifier, never the password. */
static void add_role(const struct pg_op *op, struct text *sql, const struct config_login *login)
{
    const struct config_postgresql *pg = &op->server->config->postgresql;
    if (login->username == NULL || text_equal(login->username, pg->superuser.username))
        return;
    role_add_create_sql(sql, pg, login->username);
    if (login->password != NULL)
        (void)role_password_add_sql(sql, op->admin, login->username, login->password, NULL);
}

static void reload_hba(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        op_query(op, "SELECT pg_catalog.pg_reload_conf()", SESSION_ANY, op_finish_query);
}

static enum err_code end_bootstrap_markers(const struct pg_paths *paths, struct err *err)
{
    enum err_code code = bootstrap_trust_end(paths, err);
    if (code == ERR_OK)
        code = restored_settings_forget_warning(paths->data, err);
    return code == ERR_OK ? held_subscriptions_release(paths, err) : code;
}

static void after_password_set(struct pg_op *op, const struct session_answer *answer)
{
    if (!op_fail_if_error(op, answer->code, answer->err))
        op_work(op, end_bootstrap_markers, reload_hba);
}

/* Creates the roles. Runs once connected, so that verifiers use the server's SCRAM iterations. */
static void create_roles(struct pg_op *op, const struct session_answer *answer)
{
    if (op_fail_if_error(op, answer->code, answer->err))
        return;
    const struct config_postgresql *pg = &op->server->config->postgresql;
    const struct role_creation *due = op_state(op, struct role_creation);
    auto_text struct text sql = text_new(LIMIT_FILE);
    bool warns = due->warning[0] != '\0';
    passwords_forget(op->passwords);
    add_role(op, &sql, &pg->replication);
    if (!text_equal(pg->rewind.username, pg->replication.username))
        add_role(op, &sql, &pg->rewind);
    if (due->trusted && pg->superuser.password != NULL)
        (void)role_password_add_sql(&sql, op->admin, pg->superuser.username, pg->superuser.password,
                                    NULL);
    if (due->holds_subscriptions)
        warnings_disable_subscriptions_sql(&sql, WARNINGS_COPIED_SUBSCRIPTION);
    if (warns)
        warnings_add_sql(&sql, due->warning);
    text_add(&sql, "RESET track_activities");
    op_query(op, text_str(&sql), SESSION_ANY,
             due->trusted || due->holds_subscriptions || warns ? after_password_set
                                                               : op_finish_query);
}

static enum err_code read_markers(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct role_creation *due = arg;
    auto_text struct text warning = text_new(LIMIT_FILE);
    enum err_code code = restored_settings_read_warning(paths->data, &warning, err);
    (void)text_copy(due->warning, sizeof(due->warning), text_str(&warning));
    due->trusted = bootstrap_trust_is_on(paths);
    due->holds_subscriptions = held_subscriptions_exist(paths);
    return code;
}

static void connect_for_roles(struct pg_op *op, enum err_code code, const struct err *err)
{
    *op_state(op, struct role_creation) = *(struct role_creation *)op->job;
    if (!op_fail_if_error(op, code, err))
        op_query(op, "SET track_activities = off", SESSION_ANY,
                 create_roles); /* see SESSION_SECRET */
}

void pg_create_roles(struct pg_op *op)
{
    op_work_with_job(op, mem_struct(struct role_creation), free, read_markers, connect_for_roles);
}

/* STEP_POST_BOOTSTRAP. A marker file records that the command is due. It is therefore repeated only
 * until it succeeds, and never runs on data that existed before the cluster. */

struct post_bootstrap {
    const struct declared *declared;
    bool *created;
};

static void after_marker_removed(struct pg_op *op, enum err_code code, const struct err *err)
{
    alarm_clear(op->server->alarms, ALARM_BOOTSTRAP_FAILED);
    op_finish(op, code, err);
}

static enum err_code remove_marker(const struct pg_paths *paths, struct err *err)
{
    return file_remove(paths->post_bootstrap, err);
}

static void report_failure(struct pg_op *op, const struct tool_result *result)
{
    const struct config_postgresql *pg = &op->server->config->postgresql;
    const char *const secrets[] = { pg->superuser.password, pg->replication.password,
                                    pg->rewind.password };
    auto_text struct text line = text_new(ALARM_TEXT_MAX / 2);
    script_error(result->output, secrets, sizeof(secrets) / sizeof(secrets[0]), &line);
    alarm_raise(
        op->server->alarms, ALARM_BOOTSTRAP_FAILED,
        "post_bootstrap failed: %s (exit status %d). Standbys cannot join until it succeeds. Correct the script (Helm: postgresql.initSQL); it is retried automatically",
        text_str(&line), result->exit_code);
    op_fail(op, ERR_SYSTEM, "post_bootstrap: %s (exit status %d)", text_str(&line),
            result->exit_code);
}

static void after_command(struct pg_op *op, const struct tool_result *result)
{
    if (result->code != ERR_OK)
        op_fail(op, result->code, "post_bootstrap: %s", result->err->text);
    else if (result->exit_code != 0)
        report_failure(op, result);
    else
        op_work(op, remove_marker, after_marker_removed);
}

static void run_command(struct pg_op *op)
{
    /* Wait for the roles in roles_file to be created, because the script may use them. */
    if (declared_first_pass_pending(op_state(op, struct post_bootstrap)->declared)) {
        op_run_after(op, 50, run_command);
        return;
    }
    const struct config *config = op->server->config;
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text options = text_new(SESSION_SETTINGS_MAX);
    text_add(&options, "PGOPTIONS=");
    session_settings(SESSION_SCRIPT, pg_server_version(op->server), &options);
    const char *env[] = { NULL, text_str(&options), NULL };
    const struct conf_target target = {
        .login = &config->postgresql.superuser,
        .host = conf_local_host(op->conf),
        .port = op->server->paths.port,
        .database = config->postgresql.database,
        .application_name = "pgvigil_bootstrap",
        .no_session_options = true,
        .version = pg_server_version(op->server),
    };
    conf_conninfo(&op->server->paths, &target, &conninfo);
    auto_free char *passfile = pgpass_variable(&op->server->paths, target.login);
    env[0] = passfile;
    arguments_add_shell(&arguments, config->bootstrap.post_bootstrap, "post_bootstrap");
    arguments_add(&arguments, "%s", text_str(&conninfo));
    op_run_command(op, "/bin/sh", (const char *const *)arguments.item, env, NULL, after_command);
}

static enum err_code check_marker(const struct pg_paths *paths, void *arg, struct err *)
{
    bool *due = arg;
    *due = file_exists(paths->post_bootstrap);
    return ERR_OK;
}

static void after_marker_checked(struct pg_op *op, enum err_code code, const struct err *err)
{
    const bool *due = op->job;
    if (code == ERR_OK && *due)
        *op_state(op, struct post_bootstrap)->created = true;
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else if (!*due)
        after_marker_removed(op, ERR_OK, NULL);
    else if (op->server->config->bootstrap.post_bootstrap == NULL)
        op_work(op, remove_marker, after_marker_removed);
    else
        run_command(op);
}

void pg_post_bootstrap(struct pg_op *op, const struct declared *declared, bool *created)
{
    op_state(op, struct post_bootstrap)->declared = declared;
    op_state(op, struct post_bootstrap)->created = created;
    op_work_with_job(op, mem_struct(bool), free, check_marker, after_marker_checked);
}
