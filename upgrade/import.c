#include "upgrade/import.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "postgres/files.h"
#include "program/progress.h"
#include "upgrade/cause.h"
#include "upgrade/import_copy.h"
#include "upgrade/import_sql.h"
#include "upgrade/import_writes.h"
#include "upgrade/servers.h"
#include "upgrade/steps.h"
#include "upgrade/tool.h"
#include "json/json.h"

enum { SCRIPT_MAX = 1 << 28 };

struct job {
    struct import import;
    json_t *plan, *roles;
    json_t *databases; /* results of import_read_database_sql, with their new name as "target" */
};

/* ---- the source ---- */

static json_t *libpq_variables(void)
{
    json_t *variables = json_object();
    for (char *const *entry = environ; *entry != NULL; entry++) {
        auto_free char *name = mem_strndup(*entry, strcspn(*entry, "="));
        if (text_starts_with(name, "PG"))
            json_object_set_new(variables, name, json_string_nocheck(getenv(name)));
    }
    return variables;
}

/* Policies do not apply to a table's owner unless they are forced, and the new owner is no member
 * of the source's roles. */
static enum err_code check_row_security(const json_t *database, const char *owner, struct err *err)
{
    const json_t *name;
    size_t i;
    json_array_foreach (json_object_get(database, "exempt_owners"), i, name)
        if (owner != NULL && !text_equal(json_string_value(name), owner))
            return err_set(
                err, ERR_REFUSED,
                "tables of role %s have row security policies, which %s would bypass as their new "
                "owner; list the database in import.databases, which keeps the owners",
                json_string_value(name), owner);
    json_array_foreach (json_object_get(database, "forced_roles"), i, name)
        if (owner != NULL && !text_equal(json_string_value(name), owner))
            return err_set(
                err, ERR_REFUSED,
                "row security policies for role %s would not apply to the new owner %s; list the "
                "database in import.databases, which keeps roles and memberships",
                json_string_value(name), owner);
    return ERR_OK;
}

/* pg_dump leaves out a standby's unlogged tables, and succeeds. */
static enum err_code check_standby(struct job *job, const json_t *database, struct err *err)
{
    if (!json_true_at(database, "standby")) { /* the same address may lead to standbys too */
        json_object_set_new(job->import.source, "PGTARGETSESSIONATTRS", json_string("primary"));
        return ERR_OK;
    }
    if (json_true_at(database, "unlogged"))
        return err_set(err, ERR_REFUSED,
                       "the source is a standby, which lacks the rows of unlogged tables; name "
                       "the primary in the URI");
    inventory_warn(job->import.inventory,
                   "the source is a standby, so commits that it has not replayed yet are "
                   "not imported");
    return ERR_OK;
}

static enum err_code add_database(struct job *job, const char *from, json_t *to, struct err *err)
{
    json_t *database = NULL;
    enum err_code code =
        import_read_source(&job->import, from, import_read_database_sql, &database, err);
    if (code != ERR_OK)
        return code;
    json_object_set(database, "target", to);
    json_array_append_new(job->databases, database);
    job->import.total_mb += (long)json_int_at(database, "megabytes");
    if (json_int_at(database, "major") > job->import.major)
        return err_set(err, ERR_INVALID,
                       "the source has PostgreSQL %d, which is newer than %d; use at least its "
                       "version (Helm: postgres.image)",
                       (int)json_int_at(database, "major"), job->import.major);
    code = check_standby(job, database, err);
    return code == ERR_OK ? check_row_security(database, job->import.owner, err) : code;
}

static enum err_code survey_source(struct job *job, struct err *err)
{
    json_t *names = json_object_get(job->plan, "databases"), *name;
    size_t i;
    if (job->import.owner != NULL) {
        job->roles = json_array();
        return add_database(job, NULL, json_object_get(job->plan, "database"), err);
    }
    json_array_foreach (names, i, name)
        if (add_database(job, json_string_value(name), name, err) != ERR_OK)
            return err->code;
    return import_read_source(&job->import, json_string_value(json_array_get(names, 0)),
                              import_read_roles_sql, &job->roles, err);
}

static enum err_code take_inventory(const struct job *job, struct err *err)
{
    struct inventory *inventory = job->import.inventory;
    const char *bin = job->import.options->new_bin;
    const json_t *database;
    size_t i;
    json_array_foreach (job->databases, i, database) {
        inventory->scope.from = (int)json_int_at(database, "major");
        import_use_source(&job->import, json_string_at(database, "datname"));
        (void)setenv("PGCLIENTENCODING", "UTF8", 1);
        if ((i == 0 && inventory_take(inventory, INVENTORY_SHARED, bin, err) != ERR_OK) ||
            inventory_take(inventory, INVENTORY_DATABASE, bin, err) != ERR_OK)
            return err_wrap(err, "could not read the source");
    }
    return ERR_OK;
}

/* ---- the new cluster ---- */

static void set_json(struct text *sql, const char *name, const json_t *value)
{
    auto_text struct text json = json_to_text(value, SCRIPT_MAX);
    tool_set_variable(sql, name, text_str(&json));
}

/* `database` is one of job.databases, or NULL for a script about the roles. */
static enum err_code run_script(const struct job *job, const char *connect_to,
                                const json_t *database, const char *script, struct err *err)
{
    auto_text struct text sql = text_newf(SCRIPT_MAX, "\\set VERBOSITY terse\n\\encoding UTF8\n");
    auto_text struct text warnings = text_new(CONF_FILE_MAX);
    set_json(&sql, "plan", job->plan);
    set_json(&sql, database != NULL ? "db" : "roles", database != NULL ? database : job->roles);
    text_add(&sql, script);
    import_use_target(&job->import, connect_to);
    enum err_code code = tool_query(job->import.options->new_bin, text_str(&sql), &warnings, err);
    for (const char *warning = NULL; (warning = tool_next_value(&warnings, warning)) != NULL;)
        inventory_warn(job->import.inventory, "%s", warning);
    return code;
}

/* A preloaded library's background workers would run the jobs that are being imported. */
static enum err_code start_server(const struct job *job, struct err *err)
{
    const struct upgrade_options *options = job->import.options;
    const char *directory = job->import.private_dir,
               *parameters = json_string_or_empty(job->plan, "parameters");
    auto_text struct text argument =
        text_newf(LIMIT_PATH, "-c config_file=%s/import.conf", directory);
    auto_text struct text conf = text_newf(
        LIMIT_FILE,
        "%s%slisten_addresses = ''\nunix_socket_directories = '%s'\nhba_file = '%s/pg_hba.conf'\n"
        "fsync = off\nautovacuum = off\nhuge_pages = off\nlog_min_messages = fatal\n",
        parameters,
        strstr(parameters, "shared_preload_libraries") != NULL ? "max_worker_processes = 0\n" : "",
        directory, directory);
    import_use_target(&job->import, "postgres");
    enum err_code code = file_replace_in_directory(directory, "import.conf", &conf, err);
    return code == ERR_OK
               ? servers_start(options->new_bin, options->new_data, text_str(&argument), err)
               : code;
}

/* All schemas come first, so that a missing extension does not wait for hours of copying. */
static enum err_code copy_databases(const struct job *job, struct err *err)
{
    const json_t *database;
    size_t i;
    if (run_script(job, "template1", NULL, import_create_roles_sql, err) != ERR_OK)
        return err_wrap(err, "could not create the roles");
    json_array_foreach (job->databases, i, database) {
        const char *from = json_string_or_empty(database, "datname"),
                   *to = json_string_or_empty(database, "target");
        progress_print("importing the schema of database %s", from);
        if (run_script(job, "template1", database, import_create_database_sql, err) != ERR_OK ||
            import_copy_schema(&job->import, from, to, err) != ERR_OK)
            return err_wrap(err, "database %s", from);
    }
    import_writes_peek(&job->import, job->databases);
    json_array_foreach (job->databases, i, database) {
        const char *from = json_string_or_empty(database, "datname"),
                   *to = json_string_or_empty(database, "target");
        progress_print("importing database %s", from);
        if (import_copy_data(&job->import, from, to, json_string_or_empty(database, "date_style"),
                             err) != ERR_OK)
            return err_wrap(err, "database %s", from);
        progress_print("importing database %s (analyzing)", from);
        if (run_script(job, to, database, import_finish_database_sql, err) != ERR_OK)
            return err_wrap(err, "database %s", from);
    }
    if (run_script(job, "template1", NULL, import_finish_roles_sql, err) != ERR_OK)
        return err_wrap(err, "could not copy the roles");
    return import_writes_end(&job->import, job->databases, err);
}

static enum err_code apply_inventory(const struct import *import, struct err *err)
{
    const char *bin = import->options->new_bin;
    import_use_target(import, "template1");
    (void)setenv("PGCLIENTENCODING", "UTF8", 1);
    enum err_code code = inventory_carry(import->inventory, bin, err);
    if (code == ERR_OK)
        code = inventory_store_warnings(import->inventory, bin, err);
    /* Leaves little for the shutdown, whose time is limited. */
    return code == ERR_OK ? tool_query(bin, "CHECKPOINT", NULL, err) : code;
}

static enum err_code add_remedy(const struct job *job, struct err *err)
{
    static const char *const remedies[][2] = {
        { "hot standby mode", "Use an address that leads only to the source's primary" },
        { "could not read the source",
          "Check the URI (Helm: the Secret in import.secret), and that the source admits this member" },
        { "is not available",
          "Install the extension (Helm: use a postgres.image that has it), or drop it on the source" },
        { "permission denied", "Connect to the source as a role that can read everything" },
        { "row-level security", "Connect to the source as a role with BYPASSRLS" },
        { "user mapping not found",
          "List the database in import.databases, which keeps the owners" },
        { "does not exist",
          "If that is a name in a function's body, run ALTER FUNCTION ... SET search_path on the source" },
        { "REFRESH MATERIALIZED VIEW",
          "To skip the view, empty it on the source with REFRESH ... WITH NO DATA; see docs/install/import.md" },
    };
    static const char full[] = "No space left on device";
    auto_text struct text log = text_new(LIMIT_LOG_LINE);
    const struct err cause = *err;
    cause_from_log(SERVERS_LOG, &log);
    if (strstr(cause.text, full) != NULL || strstr(text_str(&log), full) != NULL)
        return err_set(
            err, cause.code,
            "%s. The source has %ld MB, and WAL and sorting need more; enlarge the volume "
            "(Helm: storage.data.size, or storage.wal.size). %s",
            full, job->import.total_mb,
            strstr(cause.text, full) != NULL ? cause.text : text_str(&log));
    for (size_t i = 0; i < sizeof(remedies) / sizeof(remedies[0]); i++)
        if (strstr(cause.text, remedies[i][0]) != NULL)
            return err_set(err, cause.code, "%.380s. %s", cause.text, remedies[i][1]);
    return cause.code;
}

static enum err_code run_job(struct job *job, struct err *err)
{
    const struct upgrade_options *options = job->import.options;
    char path[LIMIT_PATH];
    if (!file_is_absent(path_join(path, options->new_data, "postmaster.opts")))
        return err_set(err, ERR_REFUSED, "%s has been in use, and an import needs a new cluster",
                       options->new_data);
    enum err_code code = postgres_bin_read_major(options->new_bin, &job->import.major, err);
    if (code == ERR_OK)
        code = survey_source(job, err);
    if (code == ERR_OK)
        code = import_writes_begin(&job->import, job->databases, err);
    if (code == ERR_OK)
        code = take_inventory(job, err);
    if (code == ERR_OK)
        code = start_server(job, err);
    if (code == ERR_OK)
        code = copy_databases(job, err);
    if (code == ERR_OK)
        code = apply_inventory(&job->import, err);
    (void)servers_stop(options->new_data, options->new_data, NULL);
    if (code == ERR_OK)
        code = servers_check_clean_stop(options->new_bin, options->new_data, err);
    if (code == ERR_OK)
        code = steps_sync_cluster(options->new_data, err);
    if (code != ERR_OK)
        return add_remedy(job, err);
    if (job->import.inventory->warnings.len > 0)
        progress_print("the import has finished with warnings, which \"pgvigilctl doctor\" lists");
    else
        progress_print("the import is complete");
    return ERR_OK;
}

enum err_code import_run(const struct upgrade_options *options, const char *private_dir,
                         struct err *err)
{
    const char *text = getenv("IMPORT_PLAN");
    auto_json json_t *plan = text != NULL ? json_parse_or_null(text, strlen(text)) : NULL;
    auto_json json_t *source = libpq_variables(), *databases = json_array();
    if (plan == NULL)
        return err_set(err, ERR_INVALID,
                       "the sidecar runs this command; see docs/install/import.md");
    const char *owner = json_string_at(plan, "owner");
    auto_inventory struct inventory inventory = inventory_new(
        (struct inventory_scope){ owner != NULL ? INVENTORY_IMPORT_ONE : INVENTORY_IMPORT_LIST,
                                  .database = json_string_at(plan, "database"), .owner = owner });
    struct job job = { { options, private_dir, .source = source, .owner = owner,
                         .inventory = &inventory },
                       plan,
                       .databases = databases };
    enum err_code code = run_job(&job, err);
    json_decref(job.roles);
    return code;
}
