/* Replacing the data directory by a copy of another member's. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "sidecar/postgres/datadir/files.h"
#include "sidecar/postgres/datadir/fresh.h"
#include "sidecar/postgres/steps/op.h"
#include "sidecar/postgres/steps/options.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/storage/rewind_obstacles.h"

/* A cluster that has written less WAL than this is small: its checkpoint need not be spread. */
static const lsn_t small_cluster = (lsn_t)1 << 30;

static const char *const refused[] = { "pgdata", "format",   "wal-method", "xlog-method",
                                       "gzip",   "version",  "dbname",     "host",
                                       "port",   "username", "password",   "help",
                                       NULL };

static void begin(struct pg_op *op);
static void next_method(struct pg_op *op);
static void ask_source_version(struct pg_op *op);

static const char *method_name(const struct pg_op *op)
{
    const struct text_list *methods = &op->pg->parts.config->postgresql.create_replica_methods;
    return op->index < methods->n ? methods->item[op->index] : "basebackup";
}

static bool is_base_backup(const struct pg_op *op)
{
    return strcmp(method_name(op), "basebackup") == 0;
}

/* ---- afterwards ---- */

static enum err_code take_over(struct op_job *job, struct err *err)
{
    char path[LIMIT_PATH];
    job->flag = !file_exists(path_join(path, job->place.fresh_data, "PG_VERSION"));
    if (job->flag)
        return err_set(err, ERR_INVALID, "the clone method did not create a data directory in %s",
                       job->place.fresh_data);
    enum err_code code = fresh_complete(&job->place, "clone", err);
    if (code == ERR_OK)
        code = file_remove(job->place.post_bootstrap, err);
    if (code == ERR_OK)
        code = file_remove(job->place.rewinding, err);
    if (code == ERR_OK)
        code = fresh_adopt(&job->place, err);
    return code == ERR_OK ? obstacles_restore(&job->place, err) : code;
}

static void after_take_over(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct text_list *methods = &op->pg->parts.config->postgresql.create_replica_methods;
    /* A method that was content and has made nothing there has failed, too. */
    if (code != ERR_OK && op->flag && op->index + 1 < methods->n) {
        log_warn("clone: %s; trying the next method", err->text);
        op->index++;
        begin(op);
        return;
    }
    if (code != ERR_OK) {
        op_fail_with(op, code, err);
        return;
    }
    postgres_data_changed(op->pg);
    op_done(op);
}

/* ---- a method ---- */

/* "  23456/34567 kB (67%), 0/1 tablespace" */
static void on_line(struct pg_op *op, const char *line)
{
    int percent = -1;
    const char *open = strchr(line, '(');
    if (open == NULL || sscanf(open, "(%d%%)", &percent) != 1)
        percent = op->pg->clone_percent;
    postgres_set_progress(op->pg, line, percent);
    if (percent < 0)
        log_info("clone: %s", line);
}

static enum err_code clear(struct op_job *job, struct err *err)
{
    return fresh_begin(&job->place, job->own, err);
}

/* pg_basebackup found somebody's files in a tablespace's folder: nothing in any of them is its own. */
static enum err_code clear_but_tablespaces(struct op_job *job, struct err *err)
{
    enum err_code code = fresh_expect(&job->place, "", err);
    return code == ERR_OK ? clear(job, err) : code;
}

static void after_clear(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (op->code != ERR_OK) /* of the last method */
        op_fail_with(op, op->code, &op->err);
    else if (code != ERR_OK)
        op_fail_with(op, code, err);
    else
        next_method(op);
}

static void after_method(struct pg_op *op, const struct tool_result *result)
{
    const struct text_list *methods = &op->pg->parts.config->postgresql.create_replica_methods;
    struct err err = { .code = ERR_OK };
    enum err_code code = tool_verdict(result, "clone", &err);
    if (code == ERR_OK) {
        op_work(op, op_job_new(op), take_over, after_take_over);
        return;
    }
    bool taken = is_base_backup(op) && strstr(result->output, "is not empty") != NULL;
    if (taken)
        err_wrap(
            &err,
            "files of an earlier data directory are in the way; run \"pgvigilctl reinit %s --force\"",
            op->pg->parts.config->name);
    op->index++;
    struct op_job *job = op_job_new(op);
    job->own = is_base_backup(op);
    if (op->index < methods->n) {
        log_warn("%s; trying the next method", err.text);
    } else {
        op->code = code;
        op->err = err;
    }
    op_work(op, job, taken ? clear_but_tablespaces : clear, after_clear);
}

/* Tools never use a member's name as application_name (S7). */
static void add_source(const struct pg_op *op, const struct config_login *login,
                       const char *database, struct text *conninfo)
{
    const struct conf_target source = {
        .login = login,
        .superuser = login == &op->pg->parts.config->postgresql.superuser,
        .host = op->host,
        .port = op->port,
        .database = database,
        .application_name = "pgvigil_clone",
        .copies = true,
        .version = postgres_version(op->pg),
    };
    conf_conninfo(&op->pg->place, &source, conninfo);
}

static void run_base_backup(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->pg->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    char slot[LIMIT_NAME];
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    bool small = op->source_position != LSN_NONE && op->source_position < small_cluster;
    add_source(op, &pg->replication, NULL, &conninfo);
    member_slot_name(op->pg->parts.config->name, slot);
    arguments_add(&arguments, "--pgdata=%s", op->pg->place.fresh_data);
    arguments_add(&arguments, "--dbname=%s", text_str(&conninfo));
    arguments_add(&arguments, "--wal-method=stream");
    arguments_add(&arguments, "--checkpoint=%s", small ? "fast" : "spread");
    arguments_add(&arguments, "--no-password");
    arguments_add(&arguments, "--progress");
    if (op->pg->parts.settings->use_slots && op->flag) /* free at the source */
        arguments_add(&arguments, "--slot=%s", slot);
    arguments_add_options(&arguments, pg->basebackup, refused);
    op_tool(op, "pg_basebackup", (const char *const *)arguments.item, NULL, on_line, after_method);
    arguments_done(&arguments);
}

/* ---- what the source is asked before ----
 * Its tablespaces: pg_basebackup leaves what it has put there when it fails. And whether the member's slot is
 * there to keep the WAL from here to the first streaming: a standby has none, and a leader not yet. */

static const char slot_is_free[] = "slot";

static void after_expect(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else
        run_base_backup(op);
}

static enum err_code expect(struct op_job *job, struct err *err)
{
    return fresh_expect(&job->place, job->text, err);
}

static enum err_code move_orphans_and_expect(struct op_job *job, struct err *err)
{
    auto_free char *folders = mem_strdup(job->text);
    char *rest = folders;
    enum err_code code = ERR_OK;
    for (char *line; code == ERR_OK && (line = strtok_r(NULL, "\n", &rest)) != NULL;) {
        char *slash = strrchr(line, '/');
        if (slash == NULL)
            continue;
        *slash = '\0';
        code = orphan_move_tablespace(&job->place, line, slash + 1, err);
    }
    return code == ERR_OK ? expect(job, err) : code;
}

/* Where --tablespace-mapping=OLD=NEW puts it. */
static const char *mapped(const struct arguments *options, const char *location)
{
    static const char option[] = "--tablespace-mapping=";
    size_t len = strlen(location);
    for (size_t i = 0; i < options->n; i++) {
        if (!text_starts_with(options->item[i], option))
            continue;
        const char *old = options->item[i] + strlen(option);
        const char *rest = old + len;
        if (text_starts_with(old, location) && rest[strspn(rest, "/")] == '=')
            return strchr(rest, '=') + 1;
    }
    return location;
}

static void after_source(struct pg_op *op, const struct tool_result *result)
{
    static const char *const all[] = { NULL };
    struct err err = { .code = ERR_OK };
    struct arguments options = { .n = 0 };
    struct text folders = text_new(LIMIT_FILE);
    struct op_job *job = op_job_new(op);
    bool known = tool_verdict(result, "psql", &err) == ERR_OK;
    if (!known)
        log_warn("clone: could not list the tablespaces: %s; if the clone fails, remove "
                 "its tablespace files manually",
                 err.text);
    arguments_add_options(&options, op->pg->parts.config->postgresql.basebackup, all);
    for (const char *line = result->output; known && *line != '\0';) {
        char location[LIMIT_PATH];
        size_t len = strcspn(line, "\n");
        (void)snprintf(location, sizeof(location), "%.*s", (int)len, line);
        job->flag = job->flag || strcmp(location, slot_is_free) == 0;
        if (location[0] == '/' && len < sizeof(location))
            text_addf(&folders, "%s/PG_%d_\n", mapped(&options, location),
                      postgres_version(op->pg) / 10000);
        line += len + (line[len] == '\n');
    }
    arguments_done(&options);
    job->text = text_take(&folders);
    op_work(op, job, op->pg->clear_orphans ? move_orphans_and_expect : expect, after_expect);
    op->pg->clear_orphans = false;
}

static void ask_source(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->pg->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    char slot[LIMIT_NAME];
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text sql = text_new(1024);
    member_slot_name(op->pg->parts.config->name, slot);
    text_addf(&sql,
              "SELECT pg_tablespace_location(oid) FROM pg_tablespace UNION ALL"
              " SELECT '%s' FROM pg_replication_slots WHERE slot_name = '%s' AND NOT active"
              " AND slot_type = 'physical' AND wal_status IS DISTINCT FROM 'lost'",
              slot_is_free, slot);
    add_source(op, pg->rewind.username != NULL ? &pg->rewind : &pg->superuser, pg->database,
               &conninfo);
    arguments_add_question(&arguments, text_str(&conninfo), text_str(&sql));
    op_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_source);
    arguments_done(&arguments);
}

/* patroni-compat 1.2: a user's own method. */
static void run_command(struct pg_op *op, const char *method)
{
    static const char *const ours[] = { "command", NULL };
    static const char *const ours_bare[] = { "command", "no_params", "no_leader", "keep_data",
                                             NULL };
    const struct config *config = op->pg->parts.config;
    const json_t *section = json_object_get(config->postgresql.tree, method);
    const char *command = json_string_value(json_object_get(section, "command"));
    bool no_params = json_is_true(json_object_get(section, "no_params"));
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    add_source(op, &config->postgresql.replication, config->postgresql.database, &conninfo);
    arguments_add(&arguments, "-c");
    arguments_add(&arguments, "exec %s \"$@\"", command != NULL ? command : method);
    arguments_add(&arguments, "%s", method);
    if (!no_params) {
        arguments_add(&arguments, "--scope=%s", config->scope);
        arguments_add(&arguments, "--role=replica");
        arguments_add(&arguments, "--datadir=%s", op->pg->place.fresh_data);
        arguments_add(&arguments, "--connstring=%s", text_str(&conninfo));
    }
    arguments_add_section(&arguments, section, no_params ? ours_bare : ours);
    op_command(op, "/bin/sh", (const char *const *)arguments.item, NULL, on_line, after_method);
    arguments_done(&arguments);
}

static void next_method(struct pg_op *op)
{
    const char *method = method_name(op);
    log_info("clone: %s from %s (%s:%d)", method, op->step.name, op->host, op->port);
    if (is_base_backup(op))
        ask_source(op);
    else
        run_command(op, method);
}

/* ---- before ---- */

static enum err_code prepare(struct op_job *job, struct err *err)
{
    bool empty = true;
    enum err_code code = dir_is_empty(job->place.data, &empty, err);
    if (code == ERR_OK && !empty)
        return err_set(err, ERR_REFUSED, "%s is not empty; refusing to overwrite it with a clone",
                       job->place.data);
    if (code == ERR_OK)
        code = fresh_prepare(&job->place, err);
    if (code == ERR_OK)
        code = fresh_begin(&job->place, job->own, err);
    return code == ERR_OK ? conf_write_pgpass(&job->place, &job->files, err) : code;
}

/* A failure is left to the method: a user's own may not need the source at all. */
static void after_source_version(struct pg_op *op, const struct tool_result *result)
{
    if (pg_retry_older_source(op, result))
        ask_source_version(op);
    else
        pg_match_source(op, result->output, next_method);
}

static void ask_source_version(struct pg_op *op)
{
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    const struct conf_target source = {
        .login = &op->pg->parts.config->postgresql.replication,
        .host = op->host,
        .port = op->port,
        .application_name = "pgvigil_reach",
        .version = pg_source_version(op),
        .walsender = true,
    };
    conf_conninfo(&op->pg->place, &source, &conninfo);
    arguments_add_question(&arguments, text_str(&conninfo), PG_SHOW_VERSION);
    op_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_source_version);
    arguments_done(&arguments);
}

static void after_prepare(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else
        ask_source_version(op);
}

static void begin(struct pg_op *op)
{
    struct op_job *job = op_job_new(op);
    job->own = is_base_backup(op);
    postgres_set_activity(op->pg, MEMBER_CREATING_REPLICA);
    postgres_render(op->pg, &job->files);
    op_work(op, job, prepare, after_prepare);
}

void pg_base_backup(struct pg_op *op)
{
    if (op->host[0] == '\0')
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
    else
        pg_ask_version(op, begin); /* of what a connection string may hold */
}

/* ---- REMOVE_DATA ---- */

static enum err_code remove_data(struct op_job *job, struct err *err)
{
    enum err_code code = fresh_remove_data(&job->place, err);
    return code == ERR_OK && job->text != NULL
               ? orphan_clear_wal(&job->place, job->text, job->number, err)
               : code;
}

/* pg_basebackup's --waldir, or NULL. The caller frees it. */
static char *configured_waldir(const struct pg_op *op)
{
    static const char option[] = "--waldir=";
    struct arguments options = { .n = 0 };
    const char *waldir = NULL;
    arguments_add_options(&options, op->pg->parts.config->postgresql.basebackup, refused);
    for (size_t i = 0; i < options.n; i++)
        if (text_starts_with(options.item[i], option))
            waldir = options.item[i] + strlen(option);
    char *copy = mem_strdup(waldir);
    arguments_done(&options);
    return copy;
}

void pg_remove_data(struct pg_op *op)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE) {
        op_fail(op, ERR_CONFLICT, "cannot remove the data directory while PostgreSQL is running");
        return;
    }
    log_warn("removing data directory %s", op->pg->place.data);
    struct op_job *job = op_job_new(op);
    job->text = configured_waldir(op);
    job->number = op->system_id;
    op->pg->clear_orphans = op->pg->look.found.dir.dir != DATA_DIR_VALID;
    op_work(op, job, remove_data, after_take_over);
}
