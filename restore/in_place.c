/* Recovers the cluster's own backup into a directory beside its stopped data. It changes neither that
 * data nor the repository; the sidecar commits and installs the result (T1). */
#include "restore/in_place.h"

#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/restored.h"
#include "postgres/carry.h"
#include "postgres/files.h"
#include "postgres/warnings.h"
#include "program/progress.h"
#include "restore/in_place_check.h"
#include "restore/options.h"
#include "restore/restore.h"
#include "restore/wal_search.h"
#include "settings/source.h"
#include "json/json.h"

static const char list_leftovers[] =
    "SELECT 'the restore has brought back ' || count(*) || ' prepared transactions with their locks;"
    " commit or roll back those in pg_prepared_xacts' FROM pg_catalog.pg_prepared_xacts HAVING count(*) > 0;\n"
    "SELECT pg_catalog.format('database %I was being dropped at the target of the restore, and cannot be used', datname) FROM pg_catalog.pg_database WHERE datconnlimit = -2;\n";

/* The sidecar's files are beside --datadir, which an undo does not create. */
static const char *beside_datadir(const struct options *options, const char *name,
                                  char path[LIMIT_PATH])
{
    (void)snprintf(path, LIMIT_PATH, "%.*s/%s",
                   (int)(strrchr(options->datadir, '/') - options->datadir), options->datadir,
                   name);
    return path;
}

/* The check misses a drop that is under way at the target, or that it had no time to find. This is
 * only a warning, because the drop may have been interrupted long before. */
static enum err_code locate_drops(const struct server *server, struct text *warnings,
                                  struct err *err)
{
    const struct recovery *recovery = server->arg;
    char lsn[LSN_TEXT_MAX];
    static const char sql[] =
        "SELECT pg_relation_filenode('pg_database') || translate(ctid::text, '(,)', '   ')"
        " FROM pg_database WHERE datconnlimit = -2;\n";
    auto_text struct text rows = text_new(LIMIT_FILE);
    lsn_t end;
    if (server->options->target.kind != TARGET_TIME || !lsn_parse(server->log.end, &end))
        return ERR_OK;
    enum err_code code = restore_run_sql(server, sql, &rows, err);
    struct database_row row;
    for (char *at = rows.data;
         code == ERR_OK && rows.len > 0 && (row.file = strtoul(at, &at, 10)) != 0;) {
        row.block = strtoul(at, &at, 10);
        row.offset = strtoul(at, &at, 10);
        lsn_t drop = wal_search_invalidation(recovery, row, end);
        if (drop != LSN_NONE)
            text_addf(warnings,
                      "the restore has replayed an unfinished DROP DATABASE. " WAL_SEARCH_OFFER
                      "\n",
                      lsn_format(drop, lsn), recovery->timeline);
    }
    return code;
}

enum err_code in_place_set_passwords(const struct server *server, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text sql = text_new(LIMIT_FILE);
    enum err_code code =
        file_read(beside_datadir(server->options, RESTORE_SQL_FILE, path), &sql, err);
    if (code == ERR_OK && restore_run_sql(server, text_str(&sql), NULL, err) != ERR_OK)
        return err_wrap(err, "could not set the passwords of pgvigil's roles in the restored data");
    return code;
}

/* An undo has no backup, and so no settings. */
static bool restores_predecessor(const struct recovery *recovery)
{
    return recovery->settings != NULL &&
           recovery->catalog.system_id != options_number(recovery->options->system_id);
}

static void warn_of_lost_settings(const struct recovery *recovery, struct text *warnings)
{
    char beside[LIMIT_PATH];
    auto_json json_t *present =
        source_settings_read(beside_datadir(recovery->options, ".", beside), RESTORE_SETTINGS_FILE);
    if (restores_predecessor(recovery) && present != NULL)
        source_settings_warn(recovery->settings, present, recovery->options->old_data, warnings);
}

enum err_code in_place_adapt_catalogs(const struct server *server, struct err *err)
{
    /* A publisher's slot is past the restored position. */
    const char *consequence =
        server->options->undo != NULL
            ? "which would skip changes if it has run since the first restore; in that case, copy its tables again before you enable it"
            : "which would skip changes; copy its tables again before you enable it";
    auto_text struct text sql = text_new(LIMIT_FILE);
    auto_text struct text warnings = text_new(LIMIT_FILE / 4);
    enum err_code code = restore_check_wal_end(server, err);
    if (code == ERR_OK)
        code = restore_check_limits(server, err);
    if (code == ERR_OK)
        code = locate_drops(server, &warnings, err);
    if (code == ERR_OK)
        code = restore_disable_subscriptions(server, consequence, err);
    if (code != ERR_OK)
        return code;
    if (restore_run_sql(server, list_leftovers, &warnings, err) != ERR_OK)
        return err_wrap(err, "could not query the restored data");
    warn_of_lost_settings(server->arg, &warnings);
    warnings_add_sql(&sql, text_str(&warnings));
    return warnings.len > 0 ? restore_run_sql(server, text_str(&sql), NULL, err) : ERR_OK;
}

static enum err_code sign_history(const char *data, const struct restore_mark *mark,
                                  struct err *err)
{
    char name[WAL_NAME_MAX], path[LIMIT_PATH];
    auto_text struct text written = text_new(TIMELINE_FILE_MAX),
                          marked = text_new(2 * (size_t)TIMELINE_FILE_MAX);
    (void)snprintf(name, sizeof(name), "pg_wal/%08X.history", mark->timeline);
    enum err_code code = file_read(path_join(path, data, name), &written, err);
    if (code != ERR_OK)
        return code;
    restore_mark_add(text_str(&written), mark, &marked);
    return file_replace(path, text_str(&marked), marked.len, MODE_OF_PGDATA, err);
}

enum err_code in_place_complete(const struct recovery *recovery, struct err *err)
{
    const struct options *options = recovery->options;
    const struct restore_mark mark = { recovery->server.log.new_timeline, recovery->own_timeline,
                                       clock_wall() };
    auto_text struct text result = text_newf(LIMIT_REASON, "%u %u\n", mark.timeline, mark.left);
    char path[LIMIT_PATH];
    const char *data = recovery->destination.data;
    bool empty = false;
    server_log_describe_stop(&recovery->server.log, &result);
    if (dir_is_empty(path_join(path, data, "pg_tblspc"), &empty, NULL) != ERR_OK || !empty)
        return err_set(err, ERR_REFUSED, IN_PLACE_TABLESPACES);
    enum err_code code = sign_history(data, &mark, err);
    if (code == ERR_OK && file_exists(path_join(path, options->old_data, "PG_VERSION"))) {
        progress_print("this member's present configuration files replace the recovered ones");
        code = carry_configuration(options->old_data, data, err);
    }
    if (code == ERR_OK && restores_predecessor(recovery))
        code = source_settings_keep(data, recovery->settings, err);
    if (code == ERR_OK)
        code = dir_sync_filesystem(data, err);
    if (code == ERR_OK)
        code = dir_fsync(path_join(path, data, "pg_wal/archive_status"), err);
    return code == ERR_OK ? file_replace(beside_datadir(options, RESTORE_RESULT_FILE, path),
                                         text_str(&result), result.len, 0600, err)
                          : code;
}

/* `ret_next` gets another timeline on which to look for a restore point, or 0. A failed attempt is
 * removed at once, because it may have filled a volume that etcd needs to record the failure. */
static enum err_code attempt(const struct options *options, uint32_t *ret_next, struct err *err)
{
    struct recovery recovery;
    enum err_code code = in_place_prepare(&recovery, options, err);
    recovery.server.set_passwords = in_place_set_passwords;
    if (code == ERR_OK)
        code = restore_to_target(&recovery, in_place_adapt_catalogs, err);
    if (code == ERR_OK)
        code = in_place_complete(&recovery, err);
    const struct branch *left = lineage_find_abandoned(&recovery.lineage, recovery.timeline);
    bool missed = code == ERR_INVALID && options->target.kind == TARGET_NAME &&
                  recovery.server.log.not_reached;
    *ret_next = missed && left != NULL ? left->history.tli : 0;
    recovery_done(&recovery);
    if (code != ERR_OK)
        (void)dir_remove(options->datadir, NULL);
    if (code != ERR_OK && options->waldir != NULL)
        (void)dir_remove(options->waldir, NULL);
    return code;
}

enum err_code command_in_place(const struct options *options, struct err *err)
{
    struct options tried = *options;
    if (options->check != NULL)
        return in_place_check(options, err);
    if (!file_is_absent(options->datadir) ||
        (options->waldir != NULL && !file_is_absent(options->waldir)))
        return err_set(err, ERR_REFUSED, "--datadir and --waldir must not exist");
    for (;;) {
        uint32_t next = 0;
        enum err_code code = attempt(&tried, &next, err);
        if (next == 0 || options->target.timeline != 0)
            return code;
        progress_print(
            "restoring again, to look for the restore point on the abandoned timeline %u", next);
        tried.target.timeline = next;
    }
}
