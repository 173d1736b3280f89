#include "sidecar/postgres/steps/step_restore.h"

#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/text.h"
#include "sidecar/postgres/steps/options.h"
#include "json/json.h"

/* An attempt may download the whole database, so the pause after a failure grows with its
 * duration. */
enum { PAUSE_FACTOR = 4, PAUSE_MIN_MS = 10000, PAUSE_MAX_MS = 900000 };

struct restore {
    op_fn *restored;
};

static const char error_prefix[] = "error: ";

static const json_t *restore_section(const struct config_bootstrap *bootstrap)
{
    return json_object_get(bootstrap->tree, "restore");
}

bool restore_is_bootstrap_method(const struct config_bootstrap *bootstrap)
{
    return text_equal(bootstrap->method, "restore") &&
           json_object_get(restore_section(bootstrap), "command") == NULL;
}

static void fail_with_last_error(struct pg_op *op)
{
    op_fail(op, ERR_SYSTEM, "%s", op->activity->last_error);
}

int64_t bootstrap_pause_ms(int64_t attempt_ms, bool capped)
{
    int64_t pause_ms = PAUSE_FACTOR * attempt_ms;
    if (pause_ms < PAUSE_MIN_MS)
        return PAUSE_MIN_MS;
    return capped && pause_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause_ms;
}

void bootstrap_fail_after_backoff(struct pg_op *op, const char *headline, const char *cause,
                                  size_t len, bool capped)
{
    struct err err;
    int64_t pause_ms = bootstrap_pause_ms(op_elapsed_ms(op), capped);
    (void)err_set(&err, ERR_SYSTEM, "%s: %.*s", headline, (int)len, cause);
    log_error("%s; retrying in %lld s", err.text, (long long)(pause_ms / 1000));
    op_set_last_error(op, err.text);
    op_set_activity(op, MEMBER_STATE_UNKNOWN);
    op_run_after(op, pause_ms, fail_with_last_error);
}

void restore_note_output(struct pg_op *op, const char *line)
{
    if (text_starts_with(line, error_prefix))
        return;
    if (text_starts_with(line, "warning: "))
        log_warn("restore: %s", line + strlen("warning: "));
    else
        log_info("restore: %s", line);
    if (!text_starts_with(line, "restoring ") && !text_starts_with(line, "replaying "))
        return;
    op_set_progress(op, line, -1);
    pg_server_changed(op->server);
}

static const char *last_line(const char *output)
{
    const char *line = output + strlen(output);
    if (line > output)
        line--;
    while (line > output && line[-1] != '\n')
        line--;
    return line;
}

static void after_program(struct pg_op *op, const struct tool_result *result)
{
    struct err err = { .code = ERR_OK };
    const char *line = last_line(result->output);
    if (tool_check_result(result, "pgvigil-restore", &err) == ERR_OK) {
        op_state(op, struct restore)->restored(op);
        return;
    }
    if (text_starts_with(line, error_prefix))
        line += strlen(error_prefix);
    else if (result->exit_code == 127)
        line = "pgvigil-restore is not in PATH; set bootstrap.restore.program to its path";
    else
        line = err.text;
    bootstrap_fail_after_backoff(op, "restore failed", line, strcspn(line, "\n"), true);
}

/* Adds one key of bootstrap.restore as an option. Ignoring an unknown key could restore to the
 * wrong point in time, so it is an error. */
static enum err_code add_restore_option(struct arguments *arguments, const char *key,
                                        const json_t *value, struct err *err)
{
    static const char *const known[] = { "latest",    "time",     "lsn",    "name",        "backup",
                                         "exclusive", "timeline", "stanza", "repo",        "bin",
                                         "program",   "preload",  "waldir", "config_path", NULL };
    const char *const *name = known;
    while (*name != NULL && strcmp(*name, key) != 0)
        name++;
    if (*name == NULL)
        return err_set(err, ERR_INVALID, "bootstrap.restore.%s: unknown key", key);
    const char *option = strcmp(key, "config_path") == 0 ? "config-path" : key;
    if (!json_is_string(value) && !json_is_integer(value) && !json_is_boolean(value))
        return err_set(err, ERR_INVALID, "bootstrap.restore.%s: expected text; put it in quotes",
                       key);
    if (strcmp(key, "program") != 0)
        arguments_add_value(arguments, option, value);
    return ERR_OK;
}

/* Adds the default options of pgvigil-restore, which options added later override. */
static void add_defaults(const struct pg_op *op, struct arguments *arguments)
{
    const struct config *config = op->server->config;
    auto_free char *preload = conf_parameter(op->conf, true, "shared_preload_libraries");
    if (preload != NULL && preload[0] != '\0')
        arguments_add(arguments, "--preload=%s", preload);
    auto_free char *libraries = conf_parameter(op->conf, true, "dynamic_library_path");
    if (libraries != NULL && libraries[0] != '\0')
        arguments_add(arguments, "--library-path=%s", libraries);
    arguments_add(arguments, "--datadir=%s", op->server->paths.staging_data);
    arguments_add(arguments, "--user=%s", config->postgresql.superuser.username);
    arguments_add(arguments, "--stanza=%s", config->scope);
    if (tools_bin_dir(op->server->tools)[0] != '\0')
        arguments_add(arguments, "--bin-dir=%s", tools_bin_dir(op->server->tools));
    if (!config->backup.enabled)
        return;
    arguments_add(arguments, "--bin=%s", config->backup.bin);
    arguments_add(arguments, "--own-stanza=%s", config->backup.stanza);
    if (config->backup.config_path != NULL)
        arguments_add(arguments, "--own-config-path=%s", config->backup.config_path);
}

void restore_run(struct pg_op *op, const char *password_file, op_fn *restored)
{
    const struct config *config = op->server->config;
    const json_t *section = restore_section(&config->bootstrap);
    const char *program = json_string_at(section, "program");
    auto_arguments struct arguments arguments = { .n = 0 };
    struct err err = { .code = ERR_OK };
    const char *key;
    json_t *value;
    op_state(op, struct restore)->restored = restored;
    arguments_add_shell(&arguments, "", "restore");
    arguments_add(&arguments, "%s", program != NULL ? program : "pgvigil-restore");
    arguments_add(&arguments, "restore");
    add_defaults(op, &arguments);
    if (config->postgresql.superuser.password != NULL)
        arguments_add(&arguments, "--password-file=%s", password_file);
    json_object_foreach ((json_t *)(uintptr_t)section, key, value) {
        if (add_restore_option(&arguments, key, value, &err) != ERR_OK)
            break;
    }
    op_set_activity(op, MEMBER_CUSTOM_BOOTSTRAP);
    if (err.code != ERR_OK)
        bootstrap_fail_after_backoff(op, "restore failed", err.text, strlen(err.text), true);
    else
        op_run_command(op, "/bin/sh", (const char *const *)arguments.item, NULL,
                       restore_note_output, after_program);
}
