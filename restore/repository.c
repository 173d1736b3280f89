#include "restore/repository.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "program/subprocess.h"
#include "program/progress.h"
#include "json/json.h"

enum { INFO_MAX = 1 << 28 }; /* large because each incremental backup lists its references */

static void begin_command(const struct repository *repository, const char *subcommand,
                          struct command_line *command)
{
    command_add(command, "%s", repository->program);
    if (repository->config_path != NULL)
        command_add(command, "--config-path=%s", repository->config_path);
    if (repository->number != NULL)
        command_add(command, "--repo=%s", repository->number);
    command_add(command, "--stanza=%s", repository->stanza);
    command_add(command, "--no-log-timestamp");
    command_add(command, "%s", subcommand);
}

struct output_state {
    char error[ERR_TEXT_MAX];
    char last[ERR_TEXT_MAX];
    struct mono last_progress_at;
};

/* Prints the progress from a line such as "P01 DETAIL: restore file /data/base/5/1259 (bundle
 * 1/8192, 112KB, 45.31%) checksum 1f…". */
static void print_percent(struct output_state *output_state, const char *line)
{
    const char *end = strstr(line, "%)");
    const char *begin = end;
    if (end == NULL || !progress_is_due(&output_state->last_progress_at))
        return;
    while (begin > line && begin[-1] != ' ')
        begin--;
    progress_print("restoring files (%.*s%%)", (int)strcspn(begin, ".%"), begin);
}

/* Removes a configuration line that pgBackRest quotes in its error; it may hold a credential. */
static void cut_quoted_line(char *line)
{
    char *at_line = strstr(line, " at line ");
    if (at_line != NULL)
        at_line[strcspn(at_line, ":")] = '\0';
}

static int on_line(void *arg, const char *printed)
{
    struct output_state *output_state = arg;
    char line[LIMIT_LOG_LINE];
    (void)text_copy(line, sizeof(line), printed);
    cut_quoted_line(line);
    const char *error = strstr(line, "ERROR: ");
    if (strstr(line, "DETAIL: ") != NULL)
        print_percent(output_state, line);
    else if (error != NULL && output_state->error[0] == '\0')
        (void)text_copy(output_state->error, sizeof(output_state->error),
                        error + strlen("ERROR: "));
    else if (strstr(line, "WARN: ") != NULL)
        progress_print("pgbackrest: %s", strstr(line, "WARN: "));
    else
        (void)text_copy(output_state->last, sizeof(output_state->last), line);
    return 0;
}

static enum err_code run_pgbackrest(struct command_line *command, struct text *output,
                                    struct err *err)
{
    struct output_state output_state = { .last_progress_at = clock_mono() };
    const struct subprocess_spec spec = { command, NULL, output, on_line, &output_state };
    int status;
    command_add(command, "--log-level-console=%s", output != NULL ? "off" : "detail");
    command_add(command, "--log-level-stderr=%s", output != NULL ? "error" : "off");
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code != ERR_OK || status == 0)
        return code;
    /* An error in the configuration precedes the log options and goes to standard output. */
    const char *early = output != NULL ? strstr(text_str(output), "ERROR: ") : NULL;
    if (early != NULL) {
        auto_free char *line = mem_strndup(early, strcspn(early, "\n"));
        (void)on_line(&output_state, line);
    }
    return err_set(err, ERR_SYSTEM, "pgbackrest exited with status %d: %s", status,
                   output_state.error[0] != '\0' ? output_state.error : output_state.last);
}

enum err_code repository_read_catalog(const struct repository *repository,
                                      struct catalog *ret_catalog, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(INFO_MAX);
    begin_command(repository, "info", &command);
    command_add(&command, "--output=json");
    enum err_code code = run_pgbackrest(&command, &output, err);
    return code == ERR_OK ? catalog_parse(text_str(&output), ret_catalog, err) : code;
}

static enum err_code list_path(const struct repository *repository, const char *path,
                               const char *filter, json_t **ret_files, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(INFO_MAX);
    begin_command(repository, "repo-ls", &command);
    command_add(&command, "--output=json");
    if (filter != NULL)
        command_add(&command, "--filter=%s", filter);
    command_add(&command, "%s", path);
    enum err_code code = run_pgbackrest(&command, &output, err);
    return code == ERR_OK ? json_parse(text_str(&output), output.len, "repo-ls", ret_files, err)
                          : code;
}

enum err_code repository_list_archive(const struct repository *repository,
                                      const struct catalog *catalog, const char *directory,
                                      const char *filter, json_t **ret_files, struct err *err)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "archive/%s/%s", repository->stanza, catalog->archive_id);
    if (directory != NULL)
        text_addf(&path, "/%s", directory);
    return list_path(repository, text_str(&path), filter, ret_files, err);
}

enum err_code repository_list_backups(const struct repository *repository, json_t **ret_files,
                                      struct err *err)
{
    auto_text struct text path = text_newf(LIMIT_PATH, "backup/%s", repository->stanza);
    return list_path(repository, text_str(&path), "^[0-9]{8}-[0-9]{6}F", ret_files, err);
}

enum err_code repository_read_history(const struct repository *repository,
                                      const struct catalog *catalog, uint32_t tli, struct text *to,
                                      struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    struct output_state output_state = { .error = "" };
    const struct subprocess_spec spec = { &command, NULL, to, on_line, &output_state };
    int status = 1;
    begin_command(repository, "repo-get", &command);
    command_add(&command, "--ignore-missing"); /* a missing file gives exit status 1 */
    command_add(&command, "--log-level-console=off");
    command_add(&command, "--log-level-stderr=error");
    command_add(&command, "archive/%s/%s/%08X.history", repository->stanza, catalog->archive_id,
                tli);
    enum err_code code = tli > 1 ? subprocess_run(&spec, &status, err) : ERR_OK;
    if (code == ERR_OK && status > 1)
        return err_set(err, ERR_SYSTEM, "could not read the history of timeline %u: %s", tli,
                       output_state.error);
    return code;
}

static void add_destination(const struct destination *destination, struct command_line *command)
{
    command_add(command, "--pg1-path=%s", destination->data);
    command_add(command, "--lock-path=%s/lock", destination->work);
    command_add(command, "--log-level-file=off");
}

enum err_code repository_restore(const struct repository *repository, const char *label,
                                 const struct destination *destination, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    begin_command(repository, "restore", &command);
    add_destination(destination, &command);
    command_add(&command, "--set=%s", label);
    /* With this type, pgBackRest does not compare the backup with the newest timeline, which need
     * not be the one to follow. The recovery settings that it writes are replaced later. */
    command_add(&command, "--type=immediate");
    command_add(&command, "--%sdelta", destination->is_retry ? "" : "no-");
    command_add(&command, "--no-link-all");
    if (destination->wal != NULL)
        command_add(&command, "--link-map=pg_wal=%s", destination->wal);
    else
        command_add(&command, "--reset-link-map");
    if (destination->tablespaces != NULL) {
        command_add(&command, "--reset-tablespace-map");
        command_add(&command, "--tablespace-map-all=%s", destination->tablespaces);
    }
    return run_pgbackrest(&command, NULL, err);
}

void repository_build_restore_command(const struct repository *repository,
                                      const struct destination *destination, struct text *to)
{
    auto_command struct command_line command = { .n = 0 };
    begin_command(repository, "archive-get", &command);
    add_destination(destination, &command);
    command_add(&command, "--no-archive-async"); /* before 2.59 it can hang at a timeline switch */
    command_add(&command, "--log-level-console=warn");
    for (size_t i = 0; i < command.n; i++) {
        text_add(to, "'");
        for (const char *at = command.args[i]; *at != '\0'; at++)
            if (*at == '\'' || *at == '%')
                text_add(to, *at == '%' ? "%%" : "'\\''");
            else
                text_add_bytes(to, at, 1);
        text_add(to, "' ");
    }
    /* Map real errors to 255: PostgreSQL takes any exit status up to 125 for the end of the
     * archive, and would promote. */
    text_add(to, "%f \"%p\" || exit $(($? == 1 ? 1 : 255))");
}

enum err_code repository_annotate(const struct repository *repository, const char *label,
                                  const char *key, const char *value, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    begin_command(repository, "annotate", &command);
    command_add(&command, "--log-level-file=off");
    command_add(&command, "--set=%s", label);
    command_add(&command, "--annotation=%s=%s", key, value);
    return run_pgbackrest(&command, NULL, err);
}
