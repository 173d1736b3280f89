/* Creates the first data directory of a new cluster. Recovery finishes here, before the cluster
 * exists, so a missed target leaves nothing that could be started. */
#include "restore/restore.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/file.h"
#include "cluster/restored.h"
#include "postgres/warnings.h"
#include "program/progress.h"
#include "restore/history_file.h"
#include "restore/inherited.h"
#include "restore/options.h"
#include "restore/recovery.h"
#include "settings/source.h"

/* ---- preliminary checks ---------------------------------------------------------------------- */

static enum err_code check_empty(const char *directory, struct err *err)
{
    bool empty = true;
    enum err_code code = directory != NULL ? dir_is_empty(directory, &empty, err) : ERR_OK;
    if (code == ERR_OK && !empty)
        return err_set(err, ERR_REFUSED,
                       "%s is not empty, and a restore never overwrites data; use an empty volume",
                       directory);
    return code;
}

/* Fails if the stanza that the new cluster will archive into exists. It might be the source's under
 * another name, and pgBackRest would accept the WAL since the system identifier matches. */
static enum err_code check_new_stanza_unused(const struct repository *own, struct err *err)
{
    struct catalog catalog;
    if (own->stanza == NULL)
        return ERR_OK;
    if (repository_read_catalog(own, NULL, &catalog, err) != ERR_OK)
        return err_wrap(err, "could not check that the new cluster's backup repository is unused");
    bool used = catalog.exists;
    catalog_done(&catalog);
    if (used)
        return err_set(
            err, ERR_REFUSED,
            "the new cluster would archive into stanza \"%s\" of a repository where it "
            "already exists, possibly the source's; give it an unused path or stanza "
            "(Helm: backup.path). To bring back the cluster that was lost there, run \"pgvigilctl restore --latest --accept predecessor\"",
            own->stanza);
    return ERR_OK;
}

/* ---- on the recovered server ---- */

static int keep_first_line(void *arg, const char *line)
{
    struct text *first = arg;
    if (first->len == 0)
        text_add(first, line);
    return 0;
}

enum err_code restore_run_sql(const struct server *server, const char *sql, struct text *rows,
                              struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text input = text_newf(2 * (size_t)RESTORE_SCRIPT_MAX,
                                            "SET pg_stat_statements.track_utility = off;\n%s", sql);
    auto_text struct text first_line = text_new(LIMIT_REASON);
    int status = 0;
    (void)setenv("PGDATABASE", server->options->database, 1);
    server_begin_client_command(server, "psql", &command);
    command_add(&command, "--no-psqlrc");
    command_add(&command, "-qAt");
    command_add(&command, "--set=ON_ERROR_STOP=1");
    command_add(&command, "--set=VERBOSITY=sqlstate"); /* a message may quote the statement */
    const struct subprocess_spec spec = { &command,    text_str(&input),
                                          rows,        keep_first_line,
                                          &first_line, .background_child = server->postmaster };
    enum err_code code = subprocess_run(&spec, &status, err);
    return code == ERR_OK && status != 0 ? err_set(err, ERR_SYSTEM, "%s", text_str(&first_line))
                                         : code;
}

/* Sets the superuser's password, which the sidecar needs to log in and set the other ones. */
static enum err_code set_password(const struct server *server, struct err *err)
{
    auto_text struct text password = text_new(LIMIT_PATH);
    auto_text struct text sql = text_new(LIMIT_FILE);
    if (server->options->password_file == NULL)
        return ERR_OK;
    enum err_code code = file_read(server->options->password_file, &password, err);
    if (code != ERR_OK)
        return code;
    text_add(&sql, "ALTER ROLE SESSION_USER VALID UNTIL 'infinity' PASSWORD E'");
    for (size_t i = 0; i < password.len; i++)
        text_addf(&sql, "\\x%02x", (unsigned char)password.data[i]);
    text_add(&sql, "';\n");
    if (restore_run_sql(server, text_str(&sql), NULL, err) != ERR_OK)
        return err_wrap(
            err, "could not set the password of \"%s\", which must be a superuser of the source",
            server->options->user);
    return ERR_OK;
}

/* True if recovery ended before the last archived segment, at a missing or damaged WAL file. */
static bool stopped_at_wal_gap(const struct recovery *recovery)
{
    const char *last = recovery->catalog.last_segment;
    return segment_timeline(last) == recovery->timeline &&
           segment_position(recovery->server.log.segment) < segment_position(last);
}

static enum err_code report_wal_gap(const struct recovery *recovery, struct err *err)
{
    const struct server_log *log = &recovery->server.log;
    return err_set(err, ERR_INVALID,
                   "WAL is missing or damaged after %s, although the archive continues to %s. To "
                   "restore what precedes the gap, set the target LSN to %s",
                   log->segment, recovery->catalog.last_segment, log->end);
}

enum err_code restore_check_wal_end(const struct server *server, struct err *err)
{
    if (server->options->target.kind == TARGET_LATEST && stopped_at_wal_gap(server->arg))
        return report_wal_gap(server->arg, err);
    return ERR_OK;
}

/* `configured` may be NULL, and then only more than PostgreSQL's default is worth a warning. */
static enum err_code check_limit(const char *name, uint64_t needed, const char *configured,
                                 uint64_t usual, struct err *err)
{
    if (configured != NULL && needed > options_number(configured))
        return err_set(
            err, ERR_REFUSED,
            "the restored data would not start; raise %s to at least %llu, and repeat the command",
            name, (unsigned long long)needed);
    if (configured == NULL && needed > usual)
        progress_print("warning: the restored data starts only if %s is at least %llu", name,
                       (unsigned long long)needed);
    return ERR_OK;
}

enum err_code restore_check_limits(const struct server *server, struct err *err)
{
    enum { DEFAULT_ORIGINS = 10 };
    const struct options *options = server->options;
    auto_text struct text counts = text_new(LIMIT_NAME);
    char *rest;
    if (restore_run_sql(
            server,
            "SELECT count(*) FROM pg_prepared_xacts; SELECT count(*) FROM pg_replication_origin_status;\n",
            &counts, err) != ERR_OK)
        return err_wrap(
            err,
            "could not query the restored data as \"%s\", which must be a superuser of the source",
            options->user);
    enum err_code code =
        check_limit("max_prepared_transactions", strtoull(text_str(&counts), &rest, 10),
                    options->prepared, 0, err);
    return code == ERR_OK ? check_limit(server_origins_setting(server), options_number(rest),
                                        server->version >= 18 ? options->origins : options->slots,
                                        DEFAULT_ORIGINS, err)
                          : code;
}

enum err_code restore_disable_subscriptions(const struct server *server, const char *consequence,
                                            struct err *err)
{
    auto_text struct text names = text_new(LIMIT_FILE), sql = text_new(LIMIT_FILE);
    text_add(&sql, "SELECT pg_catalog.format('%I in database %I', subname, datname)"
                   " FROM pg_catalog.pg_subscription, pg_catalog.pg_database d"
                   " WHERE subenabled AND d.oid = subdbid;\n");
    warnings_disable_subscriptions_sql(&sql, consequence);
    if (restore_run_sql(server, text_str(&sql), &names, err) != ERR_OK)
        return err_wrap(err,
                        "could not disable the subscriptions in the restored data as \"%s\", which "
                        "must be a superuser of the source",
                        server->options->user);
    for (char *rest = names.data, *name; (name = strsep(&rest, "\n")) != NULL && name[0] != '\0';)
        progress_print("disabled subscription %s", name);
    return ERR_OK;
}

static enum err_code finish_after_promotion(const struct server *server, struct err *err)
{
    enum err_code code = restore_check_wal_end(server, err);
    if (code != ERR_OK)
        return code;
    (void)restore_check_limits(server, &(struct err){ .code = ERR_OK });
    return restore_disable_subscriptions(server, WARNINGS_COPIED_SUBSCRIPTION, err);
}

/* ---- recovery ---- */

static enum err_code report_missed_target(struct recovery *recovery, struct err *err)
{
    const struct target *target = &recovery->options->target;
    const struct server_log *log = &recovery->server.log;

    if (log->too_early)
        err_set(err, ERR_INVALID, "the target %s \"%s\" is before the end of backup %s",
                target_kind_name(target), target->text,
                recovery->catalog.backups[recovery->chosen].label);
    else if (target->kind == TARGET_NAME)
        err_set(err, ERR_INVALID, "restore point \"%s\" was not found", target->text);
    else if (stopped_at_wal_gap(recovery))
        err_set(err, ERR_INVALID, "the target %s %s is not reachable: WAL is missing after %s",
                target_kind_name(target), target->text, log->segment);
    else
        err_set(err, ERR_INVALID,
                "the target %s %s is after the last archived %s; choose an earlier one, or latest",
                target_kind_name(target), target->text,
                target->kind == TARGET_TIME ? "commit" : "WAL record");
    return err->code;
}

static bool missed_target(const struct server_log *log)
{
    return log->not_reached || log->too_early;
}

/* Recovers to the target. If a restore point is not found, retries from earlier backups; each retry
 * replays only the WAL that the previous attempt did not. */
static enum err_code recover_to_target(struct recovery *recovery, struct err *err)
{
    const struct target *target = &recovery->options->target;
    struct server *server = &recovery->server;
    enum err_code code = recovery_run(recovery, err);
    const struct server_log newest = server->log;
    while (code == ERR_SYSTEM && missed_target(&server->log) && target->kind == TARGET_NAME &&
           target->backup == NULL && recovery->chosen > 0) {
        const struct backup *tried = &recovery->catalog.backups[recovery->chosen];
        progress_print("restore point \"%s\" does not follow backup %s; trying an earlier one",
                       target->text, tried->label);
        server->give_up_after = segment_position(tried->last_segment) + 1;
        server->log = (struct server_log){ .ready = false };
        recovery->chosen = catalog_next_earlier_backup(&recovery->catalog, recovery->chosen);
        code = recovery_run(recovery, err);
    }
    if (code != ERR_SYSTEM || !missed_target(&server->log))
        return code;
    if (!server->log.too_early && !newest.too_early)
        server->log = newest; /* the first attempt reached the end of the archive */
    return report_missed_target(recovery, err);
}

/* ---- after recovery -------------------------------------------------------------------------- */

/* Corrects the new timeline's history file, before it is archived or streamed. pg_rewind misjudges
 * a history whose switch points decrease. */
static enum err_code fix_history_file(const char *data, uint32_t tli, struct err *err)
{
    char name[WAL_NAME_MAX], path[LIMIT_PATH];
    auto_text struct text written = text_new(TIMELINE_FILE_MAX);
    auto_text struct text corrected = text_new(TIMELINE_FILE_MAX);
    (void)snprintf(name, sizeof(name), "pg_wal/%08X.history", tli);
    enum err_code code = file_read(path_join(path, data, name), &written, err);
    if (code != ERR_OK || !history_file_fix_parent(text_str(&written), &corrected))
        return code;
    return file_replace(path, text_str(&corrected), corrected.len, MODE_OF_PGDATA, err);
}

static enum err_code record_source(const struct recovery *recovery, struct err *err)
{
    char path[LIMIT_PATH];
    const char *data = recovery->destination.data;
    const char *label = recovery->catalog.backups[recovery->chosen].label;
    const struct server_log *log = &recovery->server.log;
    auto_text struct text manifest =
        text_newf(LIMIT_PATH, "backup.history/%.4s/%s.manifest.gz\n", label, label);
    auto_text struct text identity =
        text_newf(LIMIT_NAME, "%llu %u\n", (unsigned long long)recovery->catalog.system_id,
                  log->new_timeline);
    enum err_code code = file_replace(path_join(path, data, RESTORED_FILE), text_str(&manifest),
                                      manifest.len, MODE_OF_PGDATA, err);
    if (code == ERR_OK)
        code = file_replace(path_join(path, data, RESTORED_AS_FILE), text_str(&identity),
                            identity.len, MODE_OF_PGDATA, err);
    return code;
}

enum err_code restore_to_target(struct recovery *recovery, server_use_fn *use, struct err *err)
{
    const struct server_log *log = &recovery->server.log;
    const char *data = recovery->options->datadir;
    recovery->destination.data = data;
    recovery->destination.wal = recovery->options->waldir;
    recovery->server.use = use;
    enum err_code code = recover_to_target(recovery, err);
    const char *label = recovery->catalog.backups[recovery->chosen].label;
    if (code == ERR_OK)
        code = inherited_restore_auto_conf(data, text_str(&recovery->auto_conf), err);
    if (code == ERR_OK)
        code = fix_history_file(data, log->new_timeline, err);
    auto_text struct text stop = text_new(LIMIT_REASON);
    const struct err cause = *err;
    server_log_describe_stop(log, &stop);
    if (code == ERR_OK)
        progress_print("restored backup %s; %s", label, text_str(&stop));
    else if (stop.len > 0)
        (void)err_set(err, code, "%s (%s)", cause.text, text_str(&stop));
    if (code == ERR_INVALID && missed_target(log) && recovery->options->command == COMMAND_RESTORE)
        return recovery_append_window_to_error(recovery, err);
    return code;
}

enum err_code command_restore(const struct options *options, struct err *err)
{
    struct recovery recovery;
    enum err_code code = check_empty(options->datadir, err);
    if (code == ERR_OK)
        code = check_empty(options->waldir, err);
    if (code == ERR_OK)
        code = check_new_stanza_unused(&options->own, err);
    if (code != ERR_OK)
        return code;
    code = recovery_prepare(&recovery, options, err);
    recovery.server.set_passwords = set_password;
    if (code == ERR_OK)
        code = restore_to_target(&recovery, finish_after_promotion, err);
    if (code == ERR_OK)
        code = record_source(&recovery, err);
    if (code == ERR_OK)
        code = source_settings_keep(options->datadir, recovery.settings, err);
    recovery_done(&recovery);
    return code;
}
