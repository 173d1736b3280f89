/* The built-in archive_command and restore_command, and the sidecar's listing of the archive. They
 * run pgBackRest, after the checks that it lacks. A check that cannot be made fails the command. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "cluster/timeline.h"
#include "pgbackrest/source.h"
#include "program/progress.h"
#include "restore/repository.h"
#include "settings/backup.h"
#include "json/json.h"

enum { STATUS_MISSING = 1, STATUS_DUPLICATE = 45 }; /* of pgBackRest */

static int pass_on_line(void *, const char *line)
{
    (void)fprintf(stderr, "%s\n", line);
    return 0;
}

static enum err_code run(const struct command_line *command, int *ret_status, struct err *err)
{
    return subprocess_run(&(struct subprocess_spec){ command, .line = pass_on_line }, ret_status,
                          err);
}

static enum err_code replace_process(const struct command_line *command, struct err *err)
{
    sigset_t none;
    sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    execvp(command->args[0], command->args);
    return err_errno(err, errno, "could not execute %s", command->args[0]);
}

static bool file_is(const struct options *options, const char *suffix)
{
    return text_equal(strrchr(options->file, '.'), suffix);
}

static void build_get(const struct options *options, const char *to, struct command_line *command)
{
    pgbackrest_begin_logged_command(&options->source, "archive-get", command);
    command_add(command, "--pg1-path=%s", options->datadir);
    command_add(command, "--no-archive-async");
    command_add(command, "%s", options->file);
    command_add(command, "%s", to);
}

/* ---- archive-get ---- */

static bool is_hidden(const struct options *options)
{
    if (options->no_recovery != NULL)
        return text_starts_with(options->path, "pg_wal/RECOVERY");
    return options->newest_timeline != NULL && file_is(options, ".history") &&
           strtoul(options->file, NULL, 16) > strtoul(options->newest_timeline, NULL, 10);
}

static enum err_code get_file(const struct options *options, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    build_get(options, options->path, &command);
    return replace_process(&command, err);
}

/* ---- archive-push ---- */

/* "info" reads much, so it runs only if the help shows that several repositories are configured. */
static enum err_code check_all_repositories(const struct repository *repository,
                                            const struct restore_source *source, struct err *err)
{
    auto_text struct text output = text_new(PGBACKREST_RESULT_MAX);
    auto_json json_t *info = NULL;
    enum err_code code = repository_query(repository, "help", "archive-push", &output, err);
    if (code != ERR_OK || strstr(text_str(&output), "<multi>") == NULL)
        return code;
    text_clear(&output);
    code = repository_query(repository, "info", "--output=json", &output, err);
    if (code != ERR_OK ||
        (code = json_parse(text_str(&output), output.len, "info", &info, err)) != ERR_OK)
        return code;
    const struct stanza stanza = stanza_from_info(info);
    return restore_source_check(source, &stanza, err); /* an unreadable one takes no WAL either */
}

enum err_code archive_check_owner(const struct options *options, struct err *err)
{
    struct restore_source source;
    auto_json json_t *found = NULL;
    enum err_code code = restore_source_read(options->datadir, &source, err);
    if (code != ERR_OK || source.manifest[0] == '\0')
        return code;
    auto_text struct text manifest =
        text_newf(2 * LIMIT_PATH, "backup/%s/%s", options->source.stanza, source.manifest);
    code = repository_list(&options->source, text_str(&manifest), NULL, &found, err);
    if (text_equal(json_string_at(json_object_get(found, "."), "type"), "file"))
        return err_set(err, ERR_CONFLICT,
                       "this cluster was restored from this repository; archive to another path");
    return code == ERR_OK ? check_all_repositories(&options->source, &source, err) : code;
}

/* pgBackRest would overwrite a history file. One that begins with a comment only reserves a number,
 * and yields to a real one. */
static enum err_code check_history(const struct options *options, bool *ret_needed, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text copy = text_newf(LIMIT_PATH, "pg_wal/pgvigil_history%d", (int)getpid());
    auto_text struct text ours = text_new(TIMELINE_FILE_MAX), theirs = text_new(TIMELINE_FILE_MAX);
    int status = 0;
    build_get(options, text_str(&copy), &command);
    enum err_code code = run(&command, &status, err);
    if (code == ERR_OK && status == STATUS_MISSING)
        return ERR_OK;
    if (code == ERR_OK)
        code = status == 0 ? file_read(text_str(&copy), &theirs, err)
                           : err_set(err, ERR_SYSTEM, "could not look for %s in the archive",
                                     options->file);
    (void)unlink(text_str(&copy));
    if (code != ERR_OK || (code = file_read(options->path, &ours, err)) != ERR_OK)
        return code;
    if (text_equal(text_str(&ours), text_str(&theirs)) || text_str(&theirs)[0] == '#')
        return ERR_OK;
    if (text_str(&ours)[0] != '#')
        return err_set(err, ERR_CONFLICT, "the archive has another %s", options->file);
    *ret_needed = false;
    return ERR_OK;
}

static enum err_code push_file(const struct options *options, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    bool needed = true;
    int status = 0;
    enum err_code code = archive_check_owner(options, err);
    if (code == ERR_OK && file_is(options, ".history"))
        code = check_history(options, &needed, err);
    if (code != ERR_OK || !needed)
        return code;
    pgbackrest_begin_logged_command(&options->source, "archive-push", &command);
    command_add(&command, "--pg1-path=%s", options->datadir);
    command_add(&command, "%s", options->path);
    if (!file_is(options, ".partial"))
        return replace_process(&command, err);
    /* Two promotions can end in one .partial file, which no recovery reads. */
    code = run(&command, &status, err);
    if (code == ERR_OK && status != 0 && status != STATUS_DUPLICATE)
        return err_set(err, ERR_SYSTEM, "pgbackrest exited with status %d", status);
    return code;
}

/* ---- archive-list ---- */

/* Prints the names in a directory. With `deeper`, also those in its last directory of segments. */
static enum err_code print_names(const struct options *options, struct text *path, bool deeper,
                                 struct err *err)
{
    for (int depth = 0; depth <= deeper; depth++) {
        auto_json json_t *files = NULL;
        const char *name, *last = NULL;
        json_t *entry;
        enum err_code code =
            repository_list(&options->source, text_str(path), "^[0-9A-F]{8}", &files, err);
        json_object_foreach (files, name, entry) {
            progress_print("%s", name);
            last = name[strspn(name, "0123456789ABCDEF")] == '\0' ? name : last;
        }
        if (last == NULL)
            return code;
        text_addf(path, "/%s", last);
    }
    return ERR_OK;
}

/* Prints the history files and WAL directories of the data's major version, and its last segments.
 * An older archive ID can be that of a reverted upgrade, with the same segment names. */
static enum err_code list_archive(const struct options *options, struct err *err)
{
    char file[LIMIT_PATH];
    auto_text struct text version = text_new(LIMIT_NAME);
    enum err_code code = file_read(path_join(file, options->datadir, "PG_VERSION"), &version, err);
    auto_text struct text top = text_newf(LIMIT_PATH, "archive/%s", options->source.stanza);
    auto_text struct text filter =
        text_newf(LIMIT_NAME, "^%ld-[0-9]+$", strtol(text_str(&version), NULL, 10));
    auto_json json_t *ids = NULL;
    const char *id, *newest = NULL;
    json_t *entry;
    if (repository_responds(&options->source))
        progress_print(ARCHIVE_LIST_RESPONDS);
    if (code == ERR_OK)
        code = repository_list(&options->source, text_str(&top), text_str(&filter), &ids, err);
    json_object_foreach (ids, id, entry)
        newest = newest == NULL || strverscmp(id, newest) > 0 ? id : newest;
    if (code == ERR_OK && newest == NULL)
        return err_set(err, ERR_NOT_FOUND, "the repository has no WAL of this cluster");
    json_object_foreach (ids, id, entry) {
        auto_text struct text path = text_newf(LIMIT_PATH, "%s/%s", text_str(&top), id);
        if (code == ERR_OK)
            code = print_names(options, &path, id == newest, err);
    }
    return code;
}

int command_archive(const struct options *options)
{
    struct err err = { .code = ERR_OK };
    if (options->command == COMMAND_GET && is_hidden(options))
        return STATUS_MISSING;
    enum err_code code = options->command == COMMAND_GET    ? get_file(options, &err)
                         : options->command == COMMAND_PUSH ? push_file(options, &err)
                                                            : list_archive(options, &err);
    if (code != ERR_OK)
        (void)fprintf(stderr, "ERROR: %s\n", err.text);
    return code != ERR_OK;
}
