/* Recovers the cluster's own backup into a directory beside its stopped data. It changes neither that
 * data nor the repository; the sidecar commits and installs the result (T1). */
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/restored.h"
#include "postgres/carry.h"
#include "postgres/warnings.h"
#include "program/progress.h"
#include "restore/in_place_check.h"
#include "restore/options.h"
#include "restore/restore.h"

#define HALF_DROPPED " was being dropped at the target of the restore, and cannot be used"

/* A publisher's slot is past the restored position. The catalog is shared, and ALTER SUBSCRIPTION
 * would need a connection to each database. */
static const char disable_subscriptions[] =
    "UPDATE pg_catalog.pg_subscription SET subenabled = false FROM pg_catalog.pg_database d"
    " WHERE subenabled AND d.oid = subdbid RETURNING pg_catalog.format("
    "'the restore has disabled subscription %I in database %I, which would skip changes;"
    " copy its tables again before you enable it', subname, datname);\n";

static const char list_leftovers[] =
    "SELECT 'the restore has brought back ' || count(*) || ' prepared transactions with their locks;"
    " commit or roll back those in pg_prepared_xacts' FROM pg_catalog.pg_prepared_xacts HAVING count(*) > 0;\n"
    "SELECT pg_catalog.format('database %I" HALF_DROPPED
    "', datname) FROM pg_catalog.pg_database WHERE datconnlimit = -2;\n";

/* Recovery to a time stops only at the next commit, and DROP DATABASE removes the files before its own. */
static enum err_code report_dropped_database(const struct server *server, struct err *err)
{
    return err_set(
        err, ERR_REFUSED,
        "recovery to this time replays a DROP DATABASE. Set the target to an LSN before it, or to the exclusive time of the last commit (%s), which discards that commit too. To accept the drop, set it to the exclusive LSN %s",
        server->log.committed[0] != '\0' ? server->log.committed : "none follows the backup",
        server->log.end);
}

static enum err_code adapt_catalogs(const struct server *server, struct err *err)
{
    char path[LIMIT_PATH];
    auto_text struct text sql = text_new(LIMIT_FILE), warnings = text_new(LIMIT_FILE / 4);
    enum err_code code = restore_check_wal_end(server, err);
    if (code == ERR_OK)
        code =
            file_read(path_join(path, server->options->datadir, "../" RESTORE_SQL_FILE), &sql, err);
    if (code != ERR_OK)
        return code;
    text_add(&sql, disable_subscriptions);
    text_add(&sql, list_leftovers);
    if (restore_run_sql(server, text_str(&sql), &warnings, err) != ERR_OK)
        return err_wrap(err, "could not set the passwords of pgvigil's roles in the restored data");
    if (server->options->target.kind == TARGET_TIME &&
        strstr(text_str(&warnings), HALF_DROPPED) != NULL)
        return report_dropped_database(server, err);
    text_clear(&sql);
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

static enum err_code complete_directory(const struct recovery *recovery, struct err *err)
{
    const struct options *options = recovery->options;
    const struct restore_mark mark = { recovery->server.log.new_timeline, recovery->own_timeline,
                                       clock_wall() };
    auto_text struct text result = text_newf(LIMIT_NAME, "%u %u\n", mark.timeline, mark.left);
    char path[LIMIT_PATH];
    bool empty = false;
    if (dir_is_empty(path_join(path, options->datadir, "pg_tblspc"), &empty, NULL) != ERR_OK ||
        !empty)
        return err_set(err, ERR_REFUSED, IN_PLACE_TABLESPACES);
    enum err_code code = sign_history(options->datadir, &mark, err);
    if (code == ERR_OK && file_exists(path_join(path, options->old_data, "postgresql.conf"))) {
        progress_print("this member's present configuration files replace those of the backup");
        code = carry_configuration(options->old_data, options->datadir, err);
    }
    if (code == ERR_OK)
        code = dir_sync_filesystem(options->datadir, err);
    if (code == ERR_OK)
        code = dir_fsync(path_join(path, options->datadir, "pg_wal/archive_status"), err);
    return code == ERR_OK
               ? file_replace(path_join(path, options->datadir, "../" RESTORE_RESULT_FILE),
                              text_str(&result), result.len, 0600, err)
               : code;
}

/* `ret_next` gets another timeline on which to look for a restore point, or 0. A failed attempt is
 * removed at once, because it may have filled a volume that etcd needs to record the failure. */
static enum err_code attempt(const struct options *options, uint32_t *ret_next, struct err *err)
{
    struct recovery recovery;
    enum err_code code = in_place_prepare(&recovery, options, err);
    if (code == ERR_OK)
        code = restore_to_target(&recovery, adapt_catalogs, err);
    if (code == ERR_OK)
        code = complete_directory(&recovery, err);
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
