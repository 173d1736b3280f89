/* Clones the data directory by trying the replica methods in order. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "settings/methods.h"
#include "sidecar/postgres/conf/conf_inherited.h"
#include "sidecar/postgres/datadir/files.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/datadir/staging.h"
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

static void begin_method(struct pg_op *op);
static void run_method(struct pg_op *op);
static void query_source_version(struct pg_op *op);

/* ---- choosing a method ---- */

static const struct text_list *method_names(const struct pg_op *op)
{
    return op->remote ? &op->pg->parts.settings->standby.create_replica_methods
                      : &op->pg->parts.config->postgresql.create_replica_methods;
}

/* Returns the method at op->index. Past the end of the list, its name is NULL. */
static struct method current_method(const struct pg_op *op)
{
    const struct config *config = op->pg->parts.config;
    const struct text_list *names = method_names(op);
    if (op->from_leader || names->n == 0)
        return op->index == 0 ? method_for_replica(config, "basebackup") : (struct method){ 0 };
    return op->index < names->n ? method_for_replica(config, names->item[op->index])
                                : (struct method){ 0 };
}

/* Skips the methods that need a source, if there is none. False: no method is left. */
static bool find_usable_method(struct pg_op *op)
{
    for (; current_method(op).name != NULL; op->index++)
        if (op->host[0] != '\0' || current_method(op).no_leader)
            return true;
    return false;
}

static enum populate_mode populate_mode_of(struct method method)
{
    if (method.basebackup)
        return POPULATE_BY_TOOL;
    return method.keep_data ? POPULATE_BY_DELTA : POPULATE_BY_COMMAND;
}

/* ---- after a failure ---- */

static enum err_code remove_failed_clone(struct op_job *job, struct err *err)
{
    return populate_remove_leftovers(&job->paths, err);
}

static void after_cleanup(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        log_warn("clone: %s", err->text);
    postgres_data_changed(op->pg);
    op_fail_with(op, op->code, &op->err);
}

/* The last method's leftovers are removed even with keep_data, or it could fail on them forever. */
static void try_next_method(struct pg_op *op, const struct err *failure)
{
    op->index++;
    if (find_usable_method(op)) {
        log_warn("%s; trying the next method", failure->text);
        begin_method(op);
        return;
    }
    op->err = *failure;
    op->code = failure->code;
    op_work(op, op_job_new(op), remove_failed_clone, after_cleanup);
}

/* pg_basebackup found existing files in a tablespace directory. It has written to none of them, so
 * none may be cleaned up. */
static enum err_code keep_tablespaces(struct op_job *job, struct err *err)
{
    return staging_record_tablespaces(&job->paths, "", err);
}

static void after_tablespaces_kept(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct err failure = op->err;
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else
        try_next_method(op, &failure);
}

/* ---- after a success ---- */

static enum err_code install_clone(struct op_job *job, struct err *err)
{
    job->flag = populate_result_path(&job->paths) == NULL;
    if (job->flag)
        return err_set(err, ERR_INVALID, "clone: the method did not create a data directory in %s",
                       job->paths.data);
    enum err_code code = file_remove(job->paths.post_bootstrap, err);
    if (code == ERR_OK)
        code = file_remove(job->paths.rewinding, err);
    if (code == ERR_OK && job->text != NULL)
        code = inherited_clean_files(populate_result_path(&job->paths), job->text, err);
    if (code == ERR_OK)
        code = manual_restore_reset_to_standby(populate_result_path(&job->paths), err);
    if (code == ERR_OK)
        code = populate_finish_clone(&job->paths, err);
    return code == ERR_OK ? rewind_obstacles_restore(&job->paths, err) : code;
}

static void finish_and_rescan(struct pg_op *op, enum err_code code, const struct err *err)
{
    postgres_data_changed(op->pg);
    op_finish(op, code, err);
}

static void after_install(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK && op->flag)
        try_next_method(op, err);
    else
        finish_and_rescan(op, code, err);
}

/* ---- running a method ---- */

/* "  23456/34567 kB (67%), 0/1 tablespace" */
static void on_output_line(struct pg_op *op, const char *line)
{
    int percent = -1;
    const char *open = strchr(line, '(');
    if (open == NULL || sscanf(open, "(%d%%)", &percent) != 1)
        percent = op->pg->clone_percent;
    postgres_set_progress(op->pg, line, percent);
    if (percent < 0)
        log_info("clone: %s", line);
}

static void after_method(struct pg_op *op, const struct tool_result *result)
{
    bool basebackup = current_method(op).basebackup;
    struct err err = { .code = ERR_OK };
    enum err_code code = basebackup ? tool_check_result(result, "clone", &err)
                                    : command_check_result(result, "clone", &err);
    if (code == ERR_OK) {
        struct op_job *job = op_job_new(op);
        if (op->remote)
            job->text = inherited_hba(&op->pg->parts.config->bootstrap.pg_hba);
        op_work(op, job, install_clone, after_install);
    } else if (basebackup && strstr(result->output, "is not empty") != NULL) {
        err_wrap(
            &err,
            "files of an earlier data directory are in the way; run \"pgvigilctl reinit %s --force\"",
            op->pg->parts.config->name);
        op->err = err;
        op_work(op, op_job_new(op), keep_tablespaces, after_tablespaces_kept);
    } else {
        try_next_method(op, &err);
    }
}

/* Tools never use a member's name as application_name (S7). */
static void add_source_conninfo(const struct pg_op *op, const struct config_login *login,
                                const char *database, struct text *conninfo)
{
    const struct conf_target source = {
        .login = login,
        .superuser = login == &op->pg->parts.config->postgresql.superuser,
        .host = op->host,
        .port = op->port,
        .database = database,
        .application_name = "pgvigil_clone",
        .long_transfer = true,
        .version = postgres_version(op->pg),
    };
    postgres_conninfo(op->pg, op->step.name, &source, conninfo);
}

/* A slot of this member's name on the remote would belong to a member of the remote's own
 * cluster. */
static void source_slot(const struct pg_op *op, char ret_slot[LIMIT_NAME])
{
    const char *slot = op->pg->parts.settings->standby.primary_slot_name;
    if (op->remote)
        (void)text_copy(ret_slot, LIMIT_NAME, slot != NULL ? slot : "");
    else
        member_slot_name(op->pg->parts.config->name, ret_slot);
}

static void run_base_backup(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->pg->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    char slot[LIMIT_NAME];
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    bool small = op->source_position != LSN_NONE && op->source_position < small_cluster;
    add_source_conninfo(op, &pg->replication, NULL, &conninfo);
    source_slot(op, slot);
    arguments_add(&arguments, "--pgdata=%s", op->pg->paths.staging_data);
    arguments_add(&arguments, "--dbname=%s", text_str(&conninfo));
    arguments_add(&arguments, "--wal-method=stream");
    arguments_add(&arguments, "--checkpoint=%s", small ? "fast" : "spread");
    arguments_add(&arguments, "--no-password");
    arguments_add(&arguments, "--progress");
    if (op->pg->parts.settings->use_slots && op->flag) /* the slot is available on the source */
        arguments_add(&arguments, "--slot=%s", slot);
    arguments_add_options(&arguments, pg->basebackup, refused);
    op_tool(op, "pg_basebackup", (const char *const *)arguments.item, NULL, on_output_line,
            after_method);
    arguments_done(&arguments);
}

/* Before pg_basebackup runs, the source is queried for two things. Its tablespaces are needed to
 * clean up after a failure. This member's slot, if it exists, retains the WAL until streaming
 * starts; a standby has no such slot, and a leader may not have it yet. */

static const char slot_is_free[] = "slot";

static void after_tablespaces_recorded(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else
        run_base_backup(op);
}

static enum err_code record_tablespaces(struct op_job *job, struct err *err)
{
    return staging_record_tablespaces(&job->paths, job->text, err);
}

static enum err_code move_orphans_and_record_tablespaces(struct op_job *job, struct err *err)
{
    auto_free char *folders = mem_strdup(job->text);
    char *rest = folders;
    enum err_code code = ERR_OK;
    for (char *line; code == ERR_OK && (line = strtok_r(NULL, "\n", &rest)) != NULL;) {
        char *slash = strrchr(line, '/');
        if (slash == NULL)
            continue;
        *slash = '\0';
        code = orphan_move_tablespace(&job->paths, line, slash + 1, err);
    }
    return code == ERR_OK ? record_tablespaces(job, err) : code;
}

/* Returns the location to which --tablespace-mapping=OLD=NEW maps `location`. */
static const char *mapped_location(const struct arguments *options, const char *location)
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

static void after_source_query(struct pg_op *op, const struct tool_result *result)
{
    static const char *const all[] = { NULL };
    struct err err = { .code = ERR_OK };
    struct arguments options = { .n = 0 };
    struct text folders = text_new(LIMIT_FILE);
    struct op_job *job = op_job_new(op);
    if (result->cut)
        (void)err_set(&err, ERR_LIMIT, "their locations take more than %d kB",
                      LIMIT_PROCESS_OUTPUT >> 10);
    bool known = !result->cut && tool_check_result(result, "psql", &err) == ERR_OK;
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
            text_addf(&folders, "%s/PG_%d_\n", mapped_location(&options, location),
                      postgres_version(op->pg) / 10000);
        line += len + (line[len] == '\n');
    }
    arguments_done(&options);
    job->text = text_take(&folders);
    op_work(op, job,
            op->pg->clear_orphans ? move_orphans_and_record_tablespaces : record_tablespaces,
            after_tablespaces_recorded);
    op->pg->clear_orphans = false;
}

static void query_tablespaces_and_slot(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->pg->parts.config->postgresql;
    struct arguments arguments = { .n = 0 };
    char slot[LIMIT_NAME];
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text sql = text_new(1024);
    source_slot(op, slot);
    text_addf(&sql,
              "SELECT pg_tablespace_location(oid) FROM pg_tablespace UNION ALL"
              " SELECT '%s' FROM pg_replication_slots WHERE slot_name = '%s' AND NOT active"
              " AND slot_type = 'physical' AND wal_status IS DISTINCT FROM 'lost'",
              slot_is_free, slot);
    add_source_conninfo(op, pg->rewind.username != NULL ? &pg->rewind : &pg->superuser,
                        pg->database, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), text_str(&sql));
    op_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_source_query);
    arguments_done(&arguments);
}

/* Runs a user's own replica method, with the arguments that Patroni passes. */
static void run_command(struct pg_op *op, const struct method *method)
{
    static const char *const reserved[] = { "command", "scope",      "role",
                                            "datadir", "connstring", NULL };
    static const char *const reserved_no_params[] = { "command",   "no_params", "no_leader",
                                                      "no_master", "keep_data", NULL };
    const struct config *config = op->pg->parts.config;
    struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    auto_text struct text passfile = text_new(LIMIT_PATH + 16);
    if (op->host[0] != '\0')
        add_source_conninfo(op, &config->postgresql.replication, config->postgresql.database,
                            &conninfo);
    text_addf(&passfile, "PGPASSFILE=%s", op->pg->paths.pgpass);
    const char *const env[] = { text_str(&passfile), NULL };
    arguments_add_shell(&arguments, method->command != NULL ? method->command : method->name,
                        method->name);
    if (!method->no_params) {
        arguments_add(&arguments, "--scope=%s", config->scope);
        arguments_add(&arguments, "--role=replica");
        arguments_add(&arguments, "--datadir=%s", op->pg->paths.data);
        arguments_add(&arguments, "--connstring=%s", text_str(&conninfo));
    }
    arguments_add_section(&arguments, method->section,
                          method->no_params ? reserved_no_params : reserved);
    op_command(op, "/bin/sh", (const char *const *)arguments.item, env, on_output_line,
               after_method);
    arguments_done(&arguments);
}

static void run_method(struct pg_op *op)
{
    const struct method method = current_method(op);
    if (method.name == NULL || populate_mode_of(method) != op->by) {
        op_fail(op, ERR_CANCELLED, "create_replica_methods has changed during the clone");
        return;
    }
    /* The name comes from /config, whose editors must not choose what a member's shell runs. */
    if (op->remote && !method.basebackup && method.section == NULL) {
        struct err err;
        (void)err_set(&err, ERR_INVALID,
                      "standby_cluster.create_replica_methods: this member's file has no section "
                      "postgresql.%s; add it",
                      method.name);
        try_next_method(op, &err);
        return;
    }
    if (op->host[0] != '\0')
        log_info("clone: %s from %s (%s:%d)", method.name, op->step.name, op->host, op->port);
    else
        log_info("clone: %s without a leader", method.name);
    if (method.basebackup)
        query_tablespaces_and_slot(op);
    else
        run_command(op, &method);
}

/* ---- preparation ---- */

static enum err_code prepare_clone(struct op_job *job, struct err *err)
{
    enum err_code code = populate_begin(&job->paths, job->by, err);
    return code == ERR_OK ? conf_write_pgpass(&job->paths, &job->files, err) : code;
}

/* A failed query is not an error here, because a user's own method may not need the source. */
static void after_source_version(struct pg_op *op, const struct tool_result *result)
{
    if (pg_retry_older_source(op, result))
        query_source_version(op);
    else
        pg_match_source_version(op, result->output, run_method);
}

static void query_source_version(struct pg_op *op)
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
    postgres_conninfo(op->pg, op->step.name, &source, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), PG_SHOW_VERSION);
    op_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_source_version);
    arguments_done(&arguments);
}

static void after_prepare(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else if (op->host[0] != '\0')
        query_source_version(op);
    else
        run_method(op);
}

static void begin_method(struct pg_op *op)
{
    struct op_job *job = op_job_new(op);
    job->by = op->by = populate_mode_of(current_method(op));
    postgres_set_activity(op->pg, MEMBER_CREATING_REPLICA);
    postgres_render_conf(op->pg, &job->files);
    op_work(op, job, prepare_clone, after_prepare);
}

void pg_base_backup(struct pg_op *op)
{
    if (find_usable_method(op))
        pg_ensure_version(op, begin_method); /* the connection string depends on the version */
    else if (op->step.name[0] != '\0')
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
    else
        op_fail(op, ERR_NOT_FOUND, "there is no source, and no replica method has no_leader");
}

/* ---- REMOVE_DATA ---- */

static enum err_code remove_data(struct op_job *job, struct err *err)
{
    bool kept = false;
    enum err_code code =
        populate_discard_data(&job->paths, job->by == POPULATE_BY_DELTA, &kept, err);
    if (code == ERR_OK && kept)
        log_info("keeping the files in %s for a replica method with keep_data", job->paths.data);
    return code == ERR_OK && !kept && job->text != NULL
               ? orphan_clear_wal(&job->paths, job->text, job->number, err)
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
    struct op_job *job = op_job_new(op);
    /* Only a reinit honors keep_data. The remove_data_directory_on_* settings always remove the
     * files. */
    job->by = op->reinit ? populate_mode_of(current_method(op)) : POPULATE_BY_TOOL;
    log_warn("%s data directory %s", job->by == POPULATE_BY_DELTA ? "replacing" : "removing",
             op->pg->paths.data);
    job->text = configured_waldir(op);
    job->number = op->system_id;
    op->pg->clear_orphans = op->pg->scan.result.dir.dir != DATA_DIR_VALID;
    op_work(op, job, remove_data, finish_and_rescan);
}
