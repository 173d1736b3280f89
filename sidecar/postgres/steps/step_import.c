#include "sidecar/postgres/steps/step_import.h"

#include <libpq-fe.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "settings/password.h"
#include "sidecar/postgres/datadir/populate.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/steps/step_restore.h"
#include "json/json.h"

enum { URI_PARTS_MAX = 15 }; /* a tool takes 16 variables, and one is the plan */

struct import {
    op_fn *imported;
    bool *was_long;
    struct err failure;
};

static json_t *import_section(const struct config_bootstrap *bootstrap)
{
    return json_object_get(bootstrap->tree, "import");
}

bool import_is_bootstrap_method(const struct config_bootstrap *bootstrap)
{
    return text_equal(bootstrap->method, "import") &&
           json_object_get(import_section(bootstrap), "command") == NULL;
}

/* ---- the result ---- */

bool import_note_failure(bool *was_long, int64_t attempt_ms)
{
    bool repeated = *was_long;
    *was_long = bootstrap_pause_ms(attempt_ms, false) > bootstrap_pause_ms(attempt_ms, true);
    return !(repeated && *was_long);
}

static void after_removal(struct pg_op *op, enum err_code code, const struct err *err)
{
    const char *cause = op_state(op, struct import)->failure.text;
    if (code != ERR_OK)
        log_warn("import: %s", err->text);
    bool *was_long = op_state(op, struct import)->was_long;
    bool capped = import_note_failure(was_long, op_elapsed_ms(op));
    const char *headline =
        *was_long ? "import failed (restart this member to retry at once)" : "import failed";
    bootstrap_fail_after_backoff(op, headline, cause, strlen(cause), capped);
}

/* The attempt may have filled the volume, so it is removed before the pause. */
static void fail_import(struct pg_op *op, const struct err *err)
{
    op_state(op, struct import)->failure = *err;
    op_work(op, populate_remove_leftovers, after_removal);
}

static void on_output_line(struct pg_op *op, const char *line)
{
    if (text_starts_with(line, "error: "))
        err_set(&op_state(op, struct import)->failure, ERR_SYSTEM, "%s", line + strlen("error: "));
    else if (text_starts_with(line, "warning: "))
        log_warn("import: %s", line + strlen("warning: "));
    else
        log_info("import: %s", line);
    if (!text_starts_with(line, "importing "))
        return;
    op_set_progress(op, line, -1);
    pg_server_changed(op->server);
}

static void after_program(struct pg_op *op, const struct tool_result *result)
{
    const struct import *import = op_state(op, struct import);
    struct err err;
    if (command_check_result(result, "pgvigil-upgrade", &err) == ERR_OK)
        import->imported(op);
    else
        fail_import(op, import->failure.code != ERR_OK ? &import->failure : &err);
}

/* ---- the program's input ---- */

/* With an unescaped '@' or '/', libpq takes part of a password for the host, port or database,
 * which its messages quote. */
static bool is_ambiguous_uri(const char *uri)
{
    if (!text_starts_with(uri, "postgres"))
        return false;
    const char *rest = strstr(uri, "://"), *at = strrchr(uri, '@');
    return rest != NULL && at != NULL && strpbrk(rest + strlen("://"), "@/") != at;
}

/* Turns the URI into libpq's variables, so that the password is in no command line. */
static enum err_code add_source(const char *uri, bool needs_database, struct arguments *env,
                                struct err *err)
{
    PQconninfoOption *options = is_ambiguous_uri(uri) ? NULL : PQconninfoParse(uri, NULL);
    bool has_host = false;
    for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL;
         option++) {
        if (option->val == NULL || option->val[0] == '\0')
            continue;
        has_host |= text_starts_with(option->keyword, "host");
        needs_database &= !text_equal(option->keyword, "dbname");
        if (option->envvar != NULL)
            arguments_add(env, "%s=%s", option->envvar, option->val);
        else
            log_warn("import: ignoring %s in the source's URI", option->keyword);
    }
    PQconninfoFree(options);
    if (env->n > URI_PARTS_MAX)
        return err_set(err, ERR_LIMIT, "the source's URI has more than %d parts", URI_PARTS_MAX);
    if (!has_host || needs_database)
        return err_set(
            err, ERR_INVALID,
            "the source's URI is not valid; write it as postgresql://USER:PASSWORD@HOST:PORT/DATABASE, "
            "with special characters percent-encoded and only libpq's parameters");
    return ERR_OK;
}

static void add_parameter(const struct pg_op *op, const char *name, struct text *conf)
{
    auto_free char *value = conf_parameter(op->conf, true, name);
    if (value != NULL && value[0] != '\0')
        conf_add_setting(conf, name, value);
}

/* The format is in upgrade/import.h. */
static void add_plan(const struct pg_op *op, struct arguments *env)
{
    static const char *const needed[] = { "shared_preload_libraries",
                                          "dynamic_library_path",
                                          "extension_control_path",
                                          "shared_buffers",
                                          "maintenance_work_mem",
                                          "max_locks_per_transaction",
                                          "min_wal_size",
                                          "max_wal_size",
                                          NULL };
    const struct config *config = op->server->config;
    auto_json json_t *plan = json_copy(import_section(&config->bootstrap));
    auto_text struct text conf = text_new(LIMIT_FILE);
    const char *name;
    json_t *value;
    for (const char *const *one = needed; *one != NULL; one++)
        add_parameter(op, *one, &conf);
    json_object_foreach (op->server->settings->parameters, name, value)
        if (strchr(name, '.') != NULL) /* an extension's */
            add_parameter(op, name, &conf);
    json_object_set_new(plan, "parameters", json_string(text_str(&conf)));
    json_object_set_new(plan, "reserved",
                        json_pack("[s*,s*]", config->postgresql.replication.username,
                                  config->postgresql.rewind.username));
    auto_text struct text text = json_to_text(plan, LIMIT_FILE);
    arguments_add(env, "IMPORT_PLAN=%s", text_str(&text));
}

struct uri_job {
    char *path, *done_file, *uri;
};

static void drop_uri_job(void *arg)
{
    struct uri_job *job = arg;
    free(job->path);
    free(job->done_file);
    password_free(job->uri);
    free(job);
}

static enum err_code read_uri(const struct pg_paths *, void *arg, struct err *err)
{
    struct uri_job *job = arg;
    if (job->done_file != NULL && file_exists(job->done_file))
        return err_set(err, ERR_REFUSED,
                       "this cluster has had data before, so the source may be outdated. Restore a "
                       "backup or, to import again, remove %s",
                       job->done_file);
    if (password_read_file(job->path, &job->uri, err) != ERR_OK)
        return err_wrap(
            err, "could not read the source's URI (Helm: check import.secret and import.key)");
    return ERR_OK;
}

static void run_program(struct pg_op *op, enum err_code code, const struct err *read_error)
{
    const struct config *config = op->server->config;
    const struct uri_job *job = op->job;
    auto_arguments struct arguments arguments = { .n = 0 }, env = { .n = 0 };
    bool one = json_object_get(import_section(&config->bootstrap), "database") != NULL;
    struct err err;
    if (code != ERR_OK || add_source(job->uri, one, &env, &err) != ERR_OK) {
        fail_import(op, code != ERR_OK ? read_error : &err);
        return;
    }
    add_plan(op, &env);
    arguments_add_shell(&arguments, "", "import");
    arguments_add(&arguments, "%s",
                  config->upgrade_program != NULL ? config->upgrade_program : "pgvigil-upgrade");
    arguments_add(&arguments, "import");
    arguments_add(&arguments, "--new-data=%s", op->server->paths.staging_data);
    arguments_add(&arguments, "--new-bin=%s", tools_bin_dir(op->server->tools));
    arguments_add(&arguments, "--user=%s", config->postgresql.superuser.username);
    op_set_activity(op, MEMBER_CUSTOM_BOOTSTRAP);
    op_run_command(op, "/bin/sh", (const char *const *)arguments.item,
                   (const char *const *)env.item, on_output_line, after_program);
}

static bool is_name(const json_t *value)
{
    return json_string_length(value) > 0 && json_string_length(value) < LIMIT_NAME;
}

static bool is_valid_section(const json_t *section)
{
    const json_t *list = json_object_get(section, "databases");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!is_name(json_array_get(list, i)))
            return false;
    if (json_string_at(section, "uri_file") == NULL)
        return false;
    size_t keys = json_object_size(section) - (json_string_at(section, "done_file") != NULL);
    if (json_array_size(list) > 0)
        return keys == 2 || (keys == 3 && is_name(json_at_path(section, "application.database")) &&
                             is_name(json_at_path(section, "application.role")));
    return keys == 3 && is_name(json_object_get(section, "database")) &&
           is_name(json_object_get(section, "owner"));
}

void import_into_new_cluster(struct pg_op *op, bool *was_long, op_fn *imported)
{
    const json_t *section = import_section(&op->server->config->bootstrap);
    op_state(op, struct import)->imported = imported;
    op_state(op, struct import)->was_long = was_long;
    if (!is_valid_section(section)) {
        fail_import(
            op,
            &(struct err){
                ERR_INVALID,
                "bootstrap.import: expected uri_file with either database and owner, or a list of names in databases" });
        return;
    }
    struct uri_job *job = mem_struct(struct uri_job);
    job->path = mem_strdup(json_string_at(section, "uri_file"));
    job->done_file = mem_strdup(json_string_at(section, "done_file"));
    op_work_with_job(op, job, drop_uri_job, read_uri, run_program);
}
