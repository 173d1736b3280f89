/* Restores the latest backup to scratch space, checks it, and stores the result in the repository,
 * where every member finds it. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "cluster/backup.h"
#include "program/progress.h"
#include "program/subprocess.h"
#include "restore/options.h"
#include "restore/recovery.h"
#include "restore/repository.h"
#include "restore/restore.h"
#include "json/json.h"

enum { SHOWN_LINES = 100 };

struct scan_result {
    size_t lines;
    struct text first;
};

/* Prints pg_amcheck's output, and keeps its first two lines: the relation and the problem. */
static int on_amcheck_line(void *arg, const char *line)
{
    struct scan_result *findings = arg;
    if (strstr(line, "warning: ") != NULL) {
        progress_print("%s", line);
        return 0;
    }
    if (findings->lines < 2)
        text_addf(&findings->first, "%s%s", findings->lines > 0 ? " " : "",
                  line + strspn(line, " "));
    if (findings->lines++ < SHOWN_LINES)
        progress_print("%s", line);
    return 0;
}

/* pg_amcheck calls amcheck's functions in the schema where it finds them, in which a user can have put
 * a better match. Without the extension, it installs that into pg_catalog of this scratch copy. */
static enum err_code drop_amcheck(const struct server *server, struct err *err)
{
    static const char script_sql[] =
        "SELECT '\\connect -reuse-previous=on postgresql:///'"
        " || regexp_replace(encode(namesend(datname), 'hex'), '..', '%\\&', 'g')"
        " || E'\\nSET session_replication_role = replica; DROP EXTENSION IF EXISTS amcheck CASCADE;'"
        " FROM pg_database WHERE datallowconn AND datconnlimit <> -2";
    auto_text struct text script = text_new(RESTORE_SCRIPT_MAX);
    struct options options = *server->options;
    struct server through = *server;
    through.options = &options;
    enum err_code code = restore_run_sql(&through, script_sql, &script, err);
    if (code == ERR_SYSTEM) { /* as pg_amcheck does without the database postgres */
        options.database = "template1";
        code = restore_run_sql(&through, script_sql, &script, err);
    }
    return code == ERR_OK ? restore_run_sql(&through, text_str(&script), NULL, err) : code;
}

static enum err_code run_amcheck(const struct server *server, struct err *err)
{
    if (drop_amcheck(server, err) != ERR_OK)
        return err_wrap(err, "could not prepare the databases for pg_amcheck");
    auto_command struct command_line command = { .n = 0 };
    struct scan_result findings = { .first = text_new(LIMIT_REASON) };
    const struct subprocess_spec spec = { &command,  NULL,
                                          NULL,      on_amcheck_line,
                                          &findings, .background_child = server->postmaster };
    int status = 0;
    progress_print("running pg_amcheck");
    server_begin_client_command(server, "pg_amcheck", &command);
    command_add(&command, "--all");
    command_add(&command, "--install-missing");
    command_add(&command, "--heapallindexed");
    command_add(&command, "--jobs=%s", server->options->jobs);
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code == ERR_OK && status != 0)
        code = err_set(err, ERR_INVALID, "pg_amcheck exited with status %d: %s", status,
                       text_str(&findings.first));
    text_done(&findings.first);
    return code;
}

/* Restores the backup into `directory`, which is emptied before and after; runs pg_amcheck. */
static enum err_code restore_and_check(struct recovery *recovery, const char *directory,
                                       struct err *err)
{
    char data[LIMIT_PATH], tablespaces[LIMIT_PATH];
    recovery->destination.data = path_join(data, directory, "data");
    recovery->destination.tablespaces = path_join(tablespaces, directory, "tablespaces");
    recovery->server.use = run_amcheck;
    enum err_code code = dir_remove(directory, err);
    if (code == ERR_OK)
        code = dir_make(directory, 0700, err);
    if (code == ERR_OK)
        code = recovery_run(recovery, err);
    if (code == ERR_OK && recovery->catalog.backups[recovery->chosen].damaged)
        code =
            err_set(err, ERR_INVALID,
                    "this backup has page checksum errors, which \"pgbackrest info --set\" lists, "
                    "or was taken while the primary had lost a file");
    (void)dir_remove(directory, NULL);
    recovery->destination = (struct destination){ .data = NULL };
    return code;
}

/* ---- storing the result ---- */

enum { WAIT_MS = 3600000, ATTEMPTS = 3 };
#define PAUSE_S "5"

static enum err_code find_latest_backup(const struct repository *repository,
                                        char ret_label[LIMIT_NAME], struct err *err)
{
    struct catalog catalog;
    enum err_code code = repository_read_catalog(repository, NULL, &catalog, err);
    if (code != ERR_OK)
        return code;
    if (catalog.n > 0)
        memcpy(ret_label, catalog.backups[catalog.n - 1].label, LIMIT_NAME);
    else if (catalog.earlier_label[0] != '\0') /* a major upgrade came in between */
        (void)text_copy(ret_label, LIMIT_NAME, catalog.earlier_label);
    else
        code = err_set(err, ERR_NOT_FOUND, "the repository has no backup any more");
    catalog_done(&catalog);
    return code;
}

/* True if the repository has a backup after `label`, even one that is still running. */
static bool has_later_backup(const struct repository *repository, const char *label)
{
    auto_json json_t *labels = NULL;
    const char *name;
    json_t *entry;
    (void)repository_list_backups(repository, &labels, NULL);
    json_object_foreach (labels, name, entry)
        if (strcmp(name, label) > 0)
            return true;
    return false;
}

static int ignore_line(void *, const char *)
{
    return 0;
}

/* Sleeps in a child process, so that a signal can interrupt the wait. */
static enum err_code pause_briefly(struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    const struct subprocess_spec spec = { &command, NULL, NULL, ignore_line };
    int status;
    command_add(&command, "sleep");
    command_add(&command, PAUSE_S);
    return subprocess_run(&spec, &status, err);
}

/* Stores the verification result as an annotation of the latest backup. Repeats that after a
 * concurrent backup has finished: one on this machine holds pgBackRest's lock, and one on another
 * machine overwrites the annotation with the backup.info that it read at its start. */
static enum err_code annotate_latest_backup(const struct repository *repository, const char *result,
                                            struct err *err)
{
    char label[LIMIT_NAME], annotated[LIMIT_NAME] = "";
    struct mono deadline = mono_add(clock_mono(), WAIT_MS);
    for (int failures = 0, round = 0;; round++) {
        enum err_code code = find_latest_backup(repository, label, err);
        if (code != ERR_OK)
            return code;
        if (strcmp(label, annotated) != 0)
            code = repository_annotate(repository, label, BACKUP_VERIFY_ANNOTATION, result, err);
        if (code == ERR_OK)
            memcpy(annotated, label, sizeof(annotated));
        bool busy = has_later_backup(repository, label);
        failures += code != ERR_OK && !busy;
        if ((code == ERR_OK && !busy) || code == ERR_CANCELLED || failures == ATTEMPTS ||
            !mono_before(clock_mono(), deadline))
            return code;
        if (round == 0 && busy)
            progress_print(
                "waiting for the backup that is running, which would discard the result");
        if ((code = pause_briefly(err)) != ERR_OK)
            return code;
    }
}

static enum err_code publish_result(const struct repository *repository, const char *label,
                                    const char *failure, int64_t duration_s, struct err *err)
{
    auto_json json_t *result =
        json_pack("{s:I,s:b,s:s,s:I,s:s}", "time", (json_int_t)(clock_wall().ms / 1000), "ok",
                  failure == NULL, "backup", label, "duration_seconds", (json_int_t)duration_s,
                  "message", failure != NULL ? failure : "");
    auto_text struct text content = json_to_text(result, LIMIT_FILE);
    if (annotate_latest_backup(repository, text_str(&content), err) != ERR_OK)
        return err_wrap(err, "could not store the result");
    return ERR_OK;
}

/* ---- the command ---- */

static enum err_code verify_latest_backup(const struct options *options, const char *directory,
                                          struct err *err)
{
    struct recovery recovery;
    struct err other;
    struct mono began = clock_mono();
    enum err_code code = recovery_prepare(&recovery, options, err);
    /* Without a backup there is no result to store; the sidecars raise an alarm for that. */
    if (recovery.catalog.n == 0) {
        recovery_done(&recovery);
        return code;
    }
    if (code == ERR_OK)
        code = restore_and_check(&recovery, directory, err);
    const char *label = recovery.catalog.backups[recovery.catalog.n - 1].label;
    int64_t duration_s = (mono_diff(clock_mono(), began) + 999) / 1000;
    text_make_printable(err->text);
    if (code == ERR_OK) {
        progress_print("backup %s passed verification in %lld s", label, (long long)duration_s);
        code = publish_result(&options->source, label, NULL, duration_s, err);
    } else {
        if (publish_result(&options->source, label, err->text, duration_s, &other) != ERR_OK)
            progress_print("%s", other.text);
        (void)err_wrap(err, "backup %s failed verification", label);
    }
    recovery_done(&recovery);
    return code;
}

enum err_code command_verify(const struct options *options, struct err *err)
{
    char directory[LIMIT_PATH];
    auto_close int lock = open(options->scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0)
        return err_errno(err, errno, "cannot open the scratch directory %s", options->scratch);
    if (flock(lock, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return err_set(err, ERR_CONFLICT, "another verification is using %s", options->scratch);
    return verify_latest_backup(options, path_join(directory, options->scratch, "pgvigil-verify"),
                                err);
}
