#include "upgrade/twin.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "upgrade/servers.h"
#include "upgrade/tool.h"

static enum err_code write_file(const char *directory, const char *name, const char *content,
                                struct err *err)
{
    char path[LIMIT_PATH];
    return file_replace_unsynced(path_join(path, directory, name), content, strlen(content), 0600,
                                 err);
}

static enum err_code configure(const struct twin *twin, const char *data, struct err *err)
{
    int segment_mb = twin->survey->format.segment_mb;
    auto_text struct text conf = text_newf(
        LIMIT_FILE,
        "%slisten_addresses = ''\nunix_socket_directories = '%s'\n"
        "max_worker_processes = 0\nautovacuum = off\nhuge_pages = off\nshared_buffers = 64MB\n"
        "min_wal_size = %d\nmax_wal_size = %d\n",
        twin->survey->twin_parameters, twin->private_dir, 2 * segment_mb, 2 * segment_mb + 256);
    enum err_code code = write_file(data, "postgresql.conf", text_str(&conf), err);
    return code == ERR_OK ? write_file(data, "pg_hba.conf", "local all all trust\n", err) : code;
}

static enum err_code start_server(const struct twin *twin, const char *bin, const char *data,
                                  const char *options, struct err *err)
{
    enum err_code code = configure(twin, data, err);
    return code == ERR_OK ? servers_start(bin, data, options, err) : code;
}

static enum err_code load_dump(const struct twin *twin, const char *dump, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    command_add(&command, "%s/psql", twin->step.old_bin);
    command_add(&command, "-Xqw");
    command_add(&command, "--set=ON_ERROR_STOP=1");
    command_add(&command, "--set=VERBOSITY=terse");
    command_add(&command, "--output=/dev/null");
    command_add(&command, "--file=%s", dump);
    return subprocess_run_checked(&command, NULL, NULL, err);
}

enum err_code twin_create(struct twin *twin, const char *dump, struct err *err)
{
    auto_command struct command_line initdb = { .n = 0 };
    const struct upgrade_options *step = &twin->step;
    const struct survey *survey = twin->survey;
    tool_use_private_server(twin->private_dir, step->user, survey->major);
    steps_begin_initdb(step->old_bin, survey->major, step->user, survey->format, &initdb);
    command_add(&initdb, "--pgdata=%s", step->old_data);
    command_add(&initdb, "--encoding=%s", survey->encoding);
    command_add(&initdb, "--lc-collate=%s", survey->collate);
    command_add(&initdb, "--lc-ctype=%s", survey->ctype);
    enum err_code code = subprocess_run_checked(&initdb, NULL, NULL, err);
    if (code == ERR_OK) /* -b: the mode in which pg_upgrade loads such a dump */
        code = start_server(twin, step->old_bin, step->old_data, "-b -c fsync=off", err);
    if (code == ERR_OK)
        code = load_dump(twin, dump, err);
    if (code == ERR_OK && inventory_carry(twin->inventory, step->old_bin, err) != ERR_OK)
        findings_note(twin->findings, "obstacle", "%s. Change or remove it.", err->text);
    if (code == ERR_OK)
        code = servers_stop(step->old_data, step->new_data, err);
    return code == ERR_OK ? steps_prepare(step, err) : code;
}

/* ---- the new version ---- */

/* Before postgres prints this parameter, it checks the others against each other and loads
 * shared_preload_libraries. */
static enum err_code check_parameters(const struct twin *twin, struct err *err)
{
    char path[LIMIT_PATH];
    enum err_code code = write_file(twin->private_dir, "parameters", twin->survey->parameters, err);
    if (code == ERR_OK)
        code = servers_check_parameters(twin->step.new_bin, twin->step.new_data,
                                        path_join(path, twin->private_dir, "parameters"),
                                        "shared_memory_size", err);
    if (code != ERR_REFUSED)
        return code;
    findings_note(twin->findings, "obstacle",
                  "PostgreSQL %d rejects the configuration: %s. Remove or correct that; "
                  "pg_file_settings shows where it is set.",
                  twin->step.to, err->text);
    return ERR_OK;
}

static const char needs_tables_sql[] =
    "BEGIN;"
    "CREATE TEMP TABLE used_library (used_by text, name text);"
    "CREATE TEMP TABLE used_extension (database text, name text, version text);"
    "CREATE TEMP TABLE used_collation (provider \"char\", locale text, version text);";

static const char comparison_sql[] =
    "SELECT 'obstacle', format('Extension %1$I of database %2$I is not installed for the new version."
    " Install it on every data member (Helm: in postgres.image), or run DROP EXTENSION %1$I.',"
    " name, database) FROM used_extension WHERE name NOT IN (SELECT name FROM pg_available_extensions);"

    "SELECT 'afterwards', format('in database %I, run: ALTER EXTENSION %I UPDATE; -- %s to %s',"
    " database, name, version, default_version)"
    " FROM used_extension JOIN pg_available_extensions USING (name) WHERE version <> default_version"
    " ORDER BY 2;"

    /* Other errors come from what the twin lacks: TLS and included files. */
    "SELECT 'obstacle', format('The new version rejects line %s of pg_hba.conf and its included files: %s. Change the line,"
    " or install a build that supports it.', line_number, error) FROM pg_hba_file_rules"
    " WHERE error ~ 'by this build|invalid authentication method|unrecognized authentication option';"

    /* CREATE COLLATION would accept only locales for this database's encoding. */
    "INSERT INTO pg_collation SELECT (jsonb_populate_record(c, jsonb_build_object("
    " 'oid', 1000000 + n, 'collname', n, 'collprovider', provider, 'collversion', version,"
    " 'collcollate', locale, 'colllocale', locale, 'colliculocale', locale))).*"
    " FROM pg_collation c, (SELECT *, row_number() OVER () n"
    "  FROM (SELECT DISTINCT * FROM used_collation) d) u WHERE collname = 'C';"
    "SELECT 'obstacle', format('Collation %s has version %s on the primary and %s with the new"
    " programs, so indexes could return wrong rows. Use programs for the same operating system"
    " release, or move to a new cluster by logical replication.', collcollate, collversion,"
    " coalesce(pg_collation_actual_version(oid), 'none')) FROM pg_collation"
    " WHERE oid > 1000000 AND collversion IS DISTINCT FROM pg_collation_actual_version(oid);"

    /* Other errors come from a library that is there. */
    "CREATE FUNCTION pg_temp.load_error(name text) RETURNS text LANGUAGE plpgsql AS $$BEGIN"
    " EXECUTE format('LOAD %L', name); RETURN NULL; EXCEPTION WHEN OTHERS THEN RETURN sqlerrm; END$$;"
    "SELECT 'obstacle', format('The new version cannot load %s for %s: %s. Install it on every data"
    " member (Helm: in postgres.image), or stop using it.', name, used_by, error)"
    " FROM used_library, pg_temp.load_error(name) error"
    " WHERE error ~ '^could not (access|load)|^incompatible library';"
    "ROLLBACK";

enum err_code twin_examine_new_version(struct twin *twin, struct err *err)
{
    const struct upgrade_options *step = &twin->step;
    auto_text struct text sql = text_newf(CONF_FILE_MAX + LIMIT_FILE, "%s%s%s", needs_tables_sql,
                                          text_str(&twin->survey->needs), comparison_sql);
    enum err_code code = check_parameters(twin, err);
    struct mono began = clock_mono();
    /* A missing library is left to pg_upgrade, so that the other obstacles are found too. */
    if (code == ERR_OK)
        code =
            start_server(twin, step->new_bin, step->new_data, "-c shared_preload_libraries=", err);
    /* pg_hba_file_rules parses the file, whereas the server keeps the rules that it has loaded. */
    if (code == ERR_OK)
        code = write_file(step->new_data, "pg_hba.conf", twin->survey->hba, err);
    if (code == ERR_OK)
        code = findings_query(twin->findings, step->new_bin, text_str(&sql), err);
    if (code == ERR_OK)
        code = servers_stop(step->old_data, step->new_data, err);
    twin->restart_ms = mono_diff(clock_mono(), began);
    return code;
}
