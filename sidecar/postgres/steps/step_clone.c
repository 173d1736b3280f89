/* Clones the data directory by trying the replica methods in order (pg_base_backup).
 *
 * 1. begin_method (prepare_clone) prepares the directory and the password file.
 * 2. query_source_version selects programs of the source's version, if there is a source. It is
 *    repeated once for a source that is too old for the session options.
 * 3. run_method calls run_command for a user's method. For pg_basebackup,
 *    query_tablespaces_and_slot comes first, and is repeated once in the spare database.
 *    after_source_query records the tablespaces for a cleanup, and run_base_backup follows.
 * 4. after_method starts install_clone, which makes the result this member's data directory.
 *
 * If the method fails or leaves no data, try_next_method returns to 1. After the last method it
 * removes the leftovers. Any other error fails the step.
 *
 * STEP_REMOVE_DATA is a single job (pg_remove_data), and cannot be undone. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "postgres/inherited.h"
#include "settings/methods.h"
#include "settings/option.h"
#include "sidecar/core/health/login_fault.h"
#include "sidecar/postgres/access/damage_file.h"
#include "sidecar/postgres/conf/conf_write.h"
#include "sidecar/postgres/conf/pgpass.h"
#include "sidecar/postgres/datadir/manual_restore.h"
#include "sidecar/postgres/datadir/populate.h"
#include "sidecar/postgres/datadir/staging.h"
#include "sidecar/postgres/remote/remote_query.h"
#include "sidecar/postgres/steps/step_list.h"
#include "sidecar/postgres/steps/step_program.h"
#include "sidecar/postgres/storage/aside.h"
#include "sidecar/postgres/storage/rewind_obstacles.h"
#include "sidecar/postgres/upgrade/files.h"
#include "sidecar/postgres/upgrade/own_files.h"

/* A cluster that has written less WAL than this is small: its checkpoint need not be spread. */
constexpr lsn_t SMALL_CLUSTER_BYTES = (lsn_t)1 << 30;

/* The first is refused only together with create-slot, because that slot then does not exist. */
static const char *const refused[] = { "slot",     "create-slot", "no-slot",     "pgdata",
                                       "format",   "wal-method",  "xlog-method", "gzip",
                                       "version",  "dbname",      "host",        "port",
                                       "username", "password",    "help",        NULL };

static const char *const *refused_options(const json_t *options)
{
    auto_arguments struct arguments all = { .n = 0 };
    arguments_add_options(&all, options, (const char *const[]){ NULL });
    for (size_t i = 0; i < all.n; i++)
        if (text_equal(all.item[i], "--create-slot"))
            return refused;
    return refused + 1;
}

struct clone {
    size_t method;         /* index of the method that is being tried */
    enum populate_mode by; /* the way of populating that the data directory was prepared for */
    bool slot_available;   /* this member's slot exists on the source, and is not in use */
    bool spare_database;   /* the source has refused postgresql.database */
    int64_t checkpoint_ms; /* how long pg_basebackup may wait for a spread checkpoint */
    bool *clear_orphans;   /* see pg_base_backup */
    struct err failure;    /* the last method's error, kept during the cleanup */
};

static struct clone *clone_state(struct pg_op *op)
{
    return op_state(op, struct clone);
}

static void begin_method(struct pg_op *op);
static void run_method(struct pg_op *op);
static void query_source_version(struct pg_op *op);

/* ---- choosing a method ---- */

static const struct text_list *method_names(const struct pg_op *op)
{
    return op->remote ? &op->server->settings->standby.create_replica_methods
                      : &op->server->config->postgresql.create_replica_methods;
}

/* Returns the method that is being tried. Past the end of the list, its name is NULL. */
static struct method current_method(struct pg_op *op)
{
    size_t index = clone_state(op)->method;
    const struct config *config = op->server->config;
    const struct text_list *names = method_names(op);
    if (op->from_leader || names->n == 0)
        return index == 0 ? method_for_replica(config, "basebackup") : (struct method){ 0 };
    return index < names->n ? method_for_replica(config, names->item[index]) : (struct method){ 0 };
}

/* Skips the methods that need a source, if there is none. False: no method is left. */
static bool find_usable_method(struct pg_op *op)
{
    for (; current_method(op).name != NULL; clone_state(op)->method++)
        if (op->host[0] != '\0' || current_method(op).no_leader)
            return true;
    return false;
}

/* The name comes from /config, whose editors must not choose what a member's shell runs. */
static bool is_undefined_remote_method(const struct pg_op *op, struct method method)
{
    return op->remote && method_is_unknown(method);
}

static enum populate_mode populate_mode_of(struct method method)
{
    if (method.basebackup)
        return POPULATE_BY_TOOL;
    return method.keep_data ? POPULATE_BY_DELTA : POPULATE_BY_COMMAND;
}

static void after_cleanup(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (code != ERR_OK)
        log_warn("clone: %s", err->text);
    op_finish_and_rescan(op, clone_state(op)->failure.code, &clone_state(op)->failure);
}

/* Tries the next replica method. If none is left, removes the leftovers even with keep_data, or
 * every later attempt could fail on them. */
static void try_next_method(struct pg_op *op, const struct err *failure)
{
    clone_state(op)->method++;
    if (find_usable_method(op)) {
        log_warn("%s; trying the next method", failure->text);
        begin_method(op);
        return;
    }
    clone_state(op)->failure = *failure;
    op_work(op, populate_remove_leftovers, after_cleanup);
}

/* Excludes the tablespaces from cleanup, after pg_basebackup has found existing files in one. It
 * has written to none of them. */
static enum err_code keep_tablespaces(const struct pg_paths *paths, struct err *err)
{
    return staging_record_tablespaces(paths, "", err);
}

static void after_tablespaces_kept(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct err failure = clone_state(op)->failure;
    if (!op_fail_if_error(op, code, err))
        try_next_method(op, &failure);
}

struct install_job {
    char *hba;    /* pg_hba.conf for a clone of a standby cluster's remote; otherwise NULL */
    bool no_data; /* result: the method did not create a data directory */
    char source_lost[LIMIT_REASON];
};

static void drop_install_job(void *arg)
{
    struct install_job *job = arg;
    free(job->hba);
    free(job);
}

static enum err_code install_clone(const struct pg_paths *paths, void *arg, struct err *err)
{
    struct install_job *job = arg;
    job->no_data = populate_result_path(paths) == NULL;
    if (job->no_data)
        return err_set(err, ERR_INVALID, "clone: the method did not create a data directory in %s",
                       paths->data);
    enum err_code code = file_remove(paths->post_bootstrap, err);
    if (code == ERR_OK)
        code = file_remove(paths->rewinding, err);
    if (code == ERR_OK && job->hba != NULL)
        code = inherited_remove_source_config(populate_result_path(paths), job->hba, err);
    if (code == ERR_OK)
        code = own_files_restore(paths, populate_result_path(paths), err);
    if (code == ERR_OK)
        code = manual_restore_reset_to_standby(populate_result_path(paths), err);
    if (code == ERR_OK && !damage_file_inherit(populate_result_path(paths), job->source_lost))
        log_warn("clone: could not record that its source has lost files");
    if (code == ERR_OK)
        code = populate_finish_clone(paths, err);
    if (code == ERR_OK)
        code = own_files_forget(paths, err);
    return code == ERR_OK ? rewind_obstacles_restore(paths, err) : code;
}

static void after_install(struct pg_op *op, enum err_code code, const struct err *err)
{
    const struct install_job *job = op->job;
    if (code != ERR_OK && job->no_data)
        try_next_method(op, err);
    else
        op_finish_and_rescan(op, code, err);
}

/* Publishes the progress, from lines such as " 23456/34567 kB (67%), 0/1 tablespace". */
static void on_output_line(struct pg_op *op, const char *line)
{
    int percent = -1;
    const char *open = strchr(line, '(');
    if (open == NULL || sscanf(open, "(%d%%)", &percent) != 1)
        percent = op->activity->clone_percent;
    op_set_progress(op, line, percent);
    if (percent < 0)
        log_info("clone: %s", line);
}

/* At 100%, pg_basebackup waits for the last WAL and syncs its files. */
static void on_base_backup_line(struct pg_op *op, const char *line)
{
    on_output_line(op, line);
    int64_t *patience_ms = &op->activity->transfer.patience_ms;
    if (strstr(line, "waiting for checkpoint") != NULL)
        *patience_ms = TRANSFER_PATIENCE_MS + clone_state(op)->checkpoint_ms;
    else
        *patience_ms =
            op->activity->clone_percent == 100 ? TRANSFER_LONG_PATIENCE_MS : TRANSFER_PATIENCE_MS;
}

/* A spread checkpoint begins only after the running one. The last option counts. */
static int64_t checkpoint_wait_ms(const struct pg_op *op, const struct arguments *arguments)
{
    int64_t timeout_s = 300;
    bool spread = false;
    auto_free char *timeout = conf_parameter(op->conf, true, "checkpoint_timeout");
    if (timeout != NULL)
        (void)option_parse_unit(timeout, "s", &timeout_s);
    for (size_t i = 0; i < arguments->n; i++)
        if (text_starts_with(arguments->item[i], "--checkpoint="))
            spread = strcmp(arguments->item[i], "--checkpoint=fast") != 0;
    return spread ? 2 * timeout_s * 1000 : 0;
}

static void after_method(struct pg_op *op, const struct tool_result *result)
{
    op_set_transfer(op, (struct transfer){ "the clone", TRANSFER_LONG_PATIENCE_MS });
    bool basebackup = current_method(op).basebackup;
    struct err err = { .code = ERR_OK };
    enum err_code code = basebackup ? tool_check_result(result, "clone", &err)
                                    : command_check_result(result, "clone", &err);
    if (code == ERR_OK) {
        struct install_job *job = mem_struct(struct install_job);
        if (basebackup)
            memcpy(job->source_lost, op->source_lost, sizeof(job->source_lost));
        if (op->remote)
            job->hba = inherited_build_hba(&op->server->config->bootstrap.pg_hba);
        op_work_with_job(op, job, drop_install_job, install_clone, after_install);
    } else if (basebackup && strstr(result->output, "is not empty") != NULL) {
        err_wrap(
            &err,
            "files of an earlier data directory are in the way; run \"pgvigilctl reinit %s --force\"",
            op->server->config->name);
        clone_state(op)->failure = err;
        op_work(op, keep_tablespaces, after_tablespaces_kept);
    } else {
        try_next_method(op, &err);
    }
}

/* Returns the connection target for the clone source. It never uses a member's name (S7). */
static struct conf_target source_connection(const struct pg_op *op,
                                            const struct config_login *login, const char *database)
{
    return (struct conf_target){
        .login = login,
        .superuser = login == &op->server->config->postgresql.superuser,
        .database = database,
        .application_name = "pgvigil_clone",
        .long_transfer = true,
        .version = pg_server_version(op->server),
    };
}

/* Returns the slot to use: primary_slot_name on the remote, whose own members may have our name. */
static void source_slot(const struct pg_op *op, char ret_slot[LIMIT_NAME])
{
    const char *slot = op->server->settings->standby.primary_slot_name;
    if (op->remote)
        (void)text_copy(ret_slot, LIMIT_NAME, slot != NULL ? slot : "");
    else
        member_slot_name(op->server->config->name, ret_slot);
}

static void run_base_backup(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->server->config->postgresql;
    auto_arguments struct arguments arguments = { .n = 0 };
    char slot[LIMIT_NAME];
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    bool small = op->source_position != LSN_NONE && op->source_position < SMALL_CLUSTER_BYTES;
    op_conninfo(op, source_connection(op, &pg->replication, NULL), &conninfo);
    source_slot(op, slot);
    arguments_add(&arguments, "--pgdata=%s", op->server->paths.staging_data);
    arguments_add(&arguments, "--dbname=%s", text_str(&conninfo));
    arguments_add(&arguments, "--wal-method=stream");
    arguments_add(&arguments, "--checkpoint=%s", small ? "fast" : "spread");
    arguments_add(&arguments, "--no-password");
    arguments_add(&arguments, "--progress");
    if (op->server->settings->use_slots && clone_state(op)->slot_available)
        arguments_add(&arguments, "--slot=%s", slot);
    arguments_add_options(&arguments, pg->basebackup, refused_options(pg->basebackup));
    clone_state(op)->checkpoint_ms = checkpoint_wait_ms(op, &arguments);
    op_run_tool(op, "pg_basebackup", (const char *const *)arguments.item, NULL, on_base_backup_line,
                after_method);
}

/* Before pg_basebackup runs, the source is queried for two things. Its tablespaces are needed to
 * clean up after a failure. This member's slot, if it exists, retains the WAL until streaming
 * starts; a standby has no such slot, and a leader may not have it yet. */

static const char slot_is_free[] = "slot";

static void after_tablespaces_recorded(struct pg_op *op, enum err_code code, const struct err *err)
{
    if (!op_fail_if_error(op, code, err))
        run_base_backup(op);
}

static enum err_code record_tablespaces(const struct pg_paths *paths, void *folders,
                                        struct err *err)
{
    return staging_record_tablespaces(paths, folders, err);
}

static enum err_code move_orphans_and_record_tablespaces(const struct pg_paths *paths,
                                                         void *folders, struct err *err)
{
    auto_free char *copy = mem_strdup(folders);
    char *rest = copy;
    enum err_code code = ERR_OK;
    for (char *line; code == ERR_OK && (line = strtok_r(NULL, "\n", &rest)) != NULL;) {
        char *slash = strrchr(line, '/');
        if (slash == NULL)
            continue;
        *slash = '\0';
        code = orphan_move_tablespace(paths, line, slash + 1, err);
    }
    return code == ERR_OK ? record_tablespaces(paths, folders, err) : code;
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
    auto_arguments struct arguments options = { .n = 0 };
    struct text folders = text_new(LIMIT_FILE);
    struct clone *clone = clone_state(op);
    clone->slot_available = false;
    if (result->cut)
        (void)err_set(&err, ERR_LIMIT, "their locations take more than %d kB",
                      LIMIT_PROCESS_OUTPUT >> 10);
    bool known = !result->cut && tool_check_result(result, "psql", &err) == ERR_OK;
    if (!known)
        log_warn("clone: could not list the tablespaces: %s; if the clone fails, remove "
                 "its tablespace files manually",
                 err.text);
    arguments_add_options(&options, op->server->config->postgresql.basebackup, all);
    for (const char *line = result->output; known && *line != '\0';) {
        char location[LIMIT_PATH];
        size_t len = strcspn(line, "\n");
        (void)snprintf(location, sizeof(location), "%.*s", (int)len, line);
        clone->slot_available |= strcmp(location, slot_is_free) == 0;
        if (location[0] == '/' && len < sizeof(location))
            text_addf(&folders, "%s/PG_%d_\n", mapped_location(&options, location),
                      pg_server_version(op->server) / 10000);
        line += len + (line[len] == '\n');
    }
    op_work_with_job(op, text_take(&folders), free,
                     *clone->clear_orphans ? move_orphans_and_record_tablespaces
                                           : record_tablespaces,
                     after_tablespaces_recorded);
    *clone->clear_orphans = false;
}

static void query_tablespaces_and_slot(struct pg_op *op);

static void retry_in_spare_database(struct pg_op *op, const struct tool_result *result)
{
    struct clone *clone = clone_state(op);
    if (result->exit_code == 0 || clone->spare_database ||
        !login_fault_may_be_database(result->output)) {
        after_source_query(op, result);
        return;
    }
    clone->spare_database = true;
    query_tablespaces_and_slot(op);
}

static void query_tablespaces_and_slot(struct pg_op *op)
{
    const struct config_postgresql *pg = &op->server->config->postgresql;
    const struct config_login *login = pg->rewind.username != NULL ? &pg->rewind : &pg->superuser;
    const char *database = clone_state(op)->spare_database ? SESSION_SPARE_DATABASE : pg->database;
    char slot[LIMIT_NAME];
    source_slot(op, slot);
    auto_text struct text sql =
        text_newf(1024,
                  "SELECT pg_tablespace_location(oid) FROM pg_tablespace UNION ALL"
                  " SELECT '%s' FROM pg_replication_slots WHERE slot_name = '%s' AND NOT active"
                  " AND slot_type = 'physical' AND wal_status IS DISTINCT FROM 'lost'",
                  slot_is_free, slot);
    op_psql(op, source_connection(op, login, database), text_str(&sql), retry_in_spare_database);
}

/* Runs a user's own replica method, with the arguments that Patroni passes. */
static void run_command(struct pg_op *op, const struct method *method)
{
    static const char *const reserved[] = { "command", "scope",      "role",
                                            "datadir", "connstring", NULL };
    static const char *const reserved_no_params[] = { "command",   "no_params", "no_leader",
                                                      "no_master", "keep_data", NULL };
    const struct config *config = op->server->config;
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    struct conf_target source =
        source_connection(op, &config->postgresql.replication, config->postgresql.database);
    source.hostaddr = ""; /* a script may expect a single host */
    if (op->host[0] != '\0')
        op_conninfo(op, source, &conninfo);
    auto_free char *passfile = pgpass_variable(&op->server->paths, source.login);
    const char *const env[] = { passfile, NULL };
    arguments_add_shell(&arguments, method->command != NULL ? method->command : method->name,
                        method->name);
    if (!method->no_params) {
        arguments_add(&arguments, "--scope=%s", config->scope);
        arguments_add(&arguments, "--role=replica");
        arguments_add(&arguments, "--datadir=%s", op->server->paths.data);
        arguments_add(&arguments, "--connstring=%s", text_str(&conninfo));
    }
    arguments_add_section(&arguments, method->section,
                          method->no_params ? reserved_no_params : reserved);
    op_set_transfer(
        op, (struct transfer){ "the replica method",
                               method->keep_data ? TRANSFER_LONG_PATIENCE_MS : TRANSFER_PATIENCE_MS,
                               .silent = true });
    op_run_command(op, "/bin/sh", (const char *const *)arguments.item, env, on_output_line,
                   after_method);
}

static void run_method(struct pg_op *op)
{
    const struct method method = current_method(op);
    if (method.name == NULL || populate_mode_of(method) != clone_state(op)->by) {
        op_fail(op, ERR_CANCELLED, "create_replica_methods has changed during the clone");
        return;
    }
    if (is_undefined_remote_method(op, method)) {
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

struct prepare_job {
    enum populate_mode by;
    struct conf_files files;
};

static void drop_prepare_job(void *arg)
{
    struct prepare_job *job = arg;
    conf_files_done(&job->files);
    free(job);
}

static enum err_code prepare_clone(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct prepare_job *job = arg;
    enum err_code code = populate_begin(paths, job->by, err);
    return code == ERR_OK ? conf_write_pgpass(paths, &job->files, err) : code;
}

/* Selects programs of the source's version. A failed query is ignored: a method may need no
 * source. */
static void after_source_version(struct pg_op *op, const struct tool_result *result)
{
    struct remote_identity source;
    if (op->remote) /* it publishes no position */
        op->source_position =
            remote_parse_identity(result->output, &source) ? source.position : LSN_NONE;
    if (pg_should_retry_for_older_source(op, result))
        query_source_version(op);
    else
        pg_match_source_version(op, result->output, run_method);
}

static void query_source_version(struct pg_op *op)
{
    const struct conf_target source = {
        .login = &op->server->config->postgresql.replication,
        .application_name = "pgvigil_reach",
        .version = pg_source_version(op),
        .walsender = true,
    };
    auto_arguments struct arguments arguments = { .n = 0 };
    auto_text struct text conninfo = text_new(CONF_CONNINFO_MAX);
    op_conninfo(op, source, &conninfo);
    arguments_add_psql_query(&arguments, text_str(&conninfo), "IDENTIFY_SYSTEM");
    arguments_add(&arguments, "--command=" PG_SHOW_VERSION);
    op_run_tool(op, "psql", (const char *const *)arguments.item, NULL, NULL, after_source_version);
}

static void after_prepare(struct pg_op *op, enum err_code code, const struct err *err)
{
    op_set_transfer(op, (struct transfer){ "the clone", TRANSFER_PATIENCE_MS });
    if (code != ERR_OK)
        op_fail_with(op, code, err);
    else if (op->host[0] != '\0')
        query_source_version(op);
    else
        run_method(op);
}

static void begin_method(struct pg_op *op)
{
    struct prepare_job *job = mem_struct(struct prepare_job);
    job->by = clone_state(op)->by = populate_mode_of(current_method(op));
    op_set_activity(op, MEMBER_CREATING_REPLICA);
    conf_generate(op->conf, &job->files);
    op_work_with_job(op, job, drop_prepare_job, prepare_clone, after_prepare);
}

void pg_base_backup(struct pg_op *op, bool *clear_orphans)
{
    clone_state(op)->clear_orphans = clear_orphans;
    op->activity->rewind_lacked_space = false;
    if (find_usable_method(op))
        pg_ensure_version_known(op,
                                begin_method); /* the connection string depends on the version */
    else if (op->step.name[0] != '\0')
        op_fail(op, ERR_NOT_FOUND, "the address of member %s is unknown", op->step.name);
    else
        op_fail(op, ERR_NOT_FOUND, "there is no source, and no replica method has no_leader");
}

/* ---- REMOVE_DATA ---- */

struct remove_job {
    enum populate_mode by; /* how the data directory will be populated */
    char *waldir;          /* may be NULL */
    uint64_t system_id, predecessor;
    bool superseded;
};

static void drop_remove_job(void *arg)
{
    struct remove_job *job = arg;
    free(job->waldir);
    free(job);
}

static enum err_code remove_data(const struct pg_paths *paths, void *arg, struct err *err)
{
    const struct remove_job *job = arg;
    bool kept = false;
    uint64_t found = upgrade_read_system_id(paths->data);
    if (found == job->system_id) /* a crash just after the upgrade's clone can leave them */
        (void)own_files_forget(paths, NULL);
    if ((job->superseded || (job->predecessor != 0 && found == job->predecessor)) &&
        !paths->fixed && own_files_save(paths, err) != ERR_OK)
        return err->code;
    enum err_code code = populate_discard_data(paths, job->by == POPULATE_BY_DELTA, &kept, err);
    if (code == ERR_OK && kept)
        log_info("keeping the files in %s for a replica method with keep_data", paths->data);
    return code == ERR_OK && !kept && job->waldir != NULL
               ? orphan_clear_wal(paths, job->waldir, job->system_id, err)
               : code;
}

char *pg_configured_waldir(const struct pg_op *op)
{
    static const char option[] = "--waldir=";
    auto_arguments struct arguments options = { .n = 0 };
    const char *waldir = NULL;
    arguments_add_options(&options, op->server->config->postgresql.basebackup, refused + 1);
    for (size_t i = 0; i < options.n; i++)
        if (text_starts_with(options.item[i], option))
            waldir = options.item[i] + strlen(option);
    return mem_strdup(waldir);
}

void pg_remove_data(struct pg_op *op, bool *clear_orphans)
{
    if (op_guard(op)->child != GUARD_CHILD_NONE) {
        op_fail(op, ERR_CONFLICT, "cannot remove the data directory while PostgreSQL is running");
        return;
    }
    while (find_usable_method(op) && is_undefined_remote_method(op, current_method(op)))
        clone_state(op)->method++;
    struct remove_job *job = mem_struct(struct remove_job);
    /* Only a reinit honors keep_data. The remove_data_directory_on_* settings always remove the
     * files. */
    job->by = op->reinit ? populate_mode_of(current_method(op)) : POPULATE_BY_TOOL;
    log_warn("%s data directory %s", job->by == POPULATE_BY_DELTA ? "replacing" : "removing",
             op->server->paths.data);
    job->waldir = pg_configured_waldir(op);
    job->system_id = op->system_id;
    job->predecessor = op->predecessor;
    job->superseded = op->superseded;
    *clear_orphans = op->found->dir.dir != DATA_DIR_VALID;
    op_work_with_job(op, job, drop_remove_job, remove_data, op_finish_and_rescan);
}
