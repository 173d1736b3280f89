#include "restore/repository.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "cluster/tested.h"
#include "pgbackrest/messages.h"
#include "pgbackrest/version.h"
#include "program/progress.h"
#include "program/subprocess.h"
#include "json/json.h"

struct output_state {
    struct text error; /* from the first error on; until then the last line */
    struct mono last_progress_at;
};

static int on_line(void *arg, const char *line)
{
    struct output_state *state = arg;
    int percent = pgbackrest_parse_percent(line);
    const char *warning = strstr(line, "WARN: ");
    if (percent >= 0 && progress_is_due(&state->last_progress_at))
        progress_print("restoring files (%d%%)", percent);
    if (warning != NULL) {
        struct err cleaned;
        (void)pgbackrest_parse_error(warning, &cleaned);
        progress_print("pgbackrest: %s", cleaned.text);
    }
    if (strstr(text_str(&state->error), "ERROR: ") == NULL)
        text_clear(&state->error);
    text_addf(&state->error, "%s\n", line);
    return 0;
}

/* Exit statuses up to `tolerated` count as success. */
static enum err_code run_tolerating(int tolerated, struct command_line *command,
                                    struct text *output, struct err *err)
{
    struct output_state state = { text_new(LIMIT_PROCESS_OUTPUT), clock_mono() };
    const struct subprocess_spec spec = { command, NULL, output, on_line, &state };
    int status;
    pgbackrest_add_logging(output != NULL, command);
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code == ERR_OK && status > tolerated) {
        struct err cause;
        /* An error in the configuration precedes the log options and goes to standard output. */
        const char *early = output != NULL ? strstr(text_str(output), "ERROR: ") : NULL;
        (void)pgbackrest_parse_error(early != NULL ? early : text_str(&state.error), &cause);
        code = err_set(err, ERR_SYSTEM, "pgbackrest exited with status %d: %s", status, cause.text);
    }
    text_done(&state.error);
    return code;
}

static enum err_code run_pgbackrest(struct command_line *command, struct text *output,
                                    struct err *err)
{
    return run_tolerating(0, command, output, err);
}

enum err_code repository_query(const struct repository *repository, const char *subcommand,
                               const char *argument, struct text *output, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    pgbackrest_begin_command(repository, subcommand, &command);
    command_add(&command, "%s", argument);
    return run_pgbackrest(&command, output, err);
}

enum err_code repository_check_program(const struct repository *repository, int major,
                                       struct err *err)
{
    auto_text struct text help = text_new(LIMIT_FILE);
    struct err cause;
    if (!pgbackrest_needs_check(major))
        return ERR_OK;
    enum err_code code = repository_query(repository, "help", "restore", &help, err);
    if (code == ERR_OK && pgbackrest_check_version(text_str(&help), major, &cause) != ERR_OK)
        return err_set(err, cause.code, "%s; " PGBACKREST_REMEDY, cause.text);
    return code;
}

bool repository_responds(const struct repository *repository)
{
    auto_text struct text path =
        text_newf(LIMIT_PATH, "archive/%s/archive.info", repository->stanza);
    auto_text struct text content = text_new(LIMIT_FILE);
    struct err ignored;
    return repository_query(repository, "repo-get", text_str(&path), &content, &ignored) == ERR_OK;
}

enum err_code repository_read_catalog(const struct repository *repository,
                                      const struct generation_wish *wish,
                                      struct catalog *ret_catalog, struct err *err)
{
    auto_text struct text output = text_new(PGBACKREST_RESULT_MAX);
    enum err_code code = repository_query(repository, "info", "--output=json", &output, err);
    return code == ERR_OK ? catalog_parse(text_str(&output), wish, ret_catalog, err) : code;
}

enum err_code repository_list(const struct repository *repository, const char *path,
                              const char *filter, json_t **ret_files, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(PGBACKREST_RESULT_MAX);
    pgbackrest_begin_command(repository, "repo-ls", &command);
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
    return repository_list(repository, text_str(&path), filter, ret_files, err);
}

enum err_code repository_list_backups(const struct repository *repository, json_t **ret_files,
                                      struct err *err)
{
    auto_text struct text path = text_newf(LIMIT_PATH, "backup/%s", repository->stanza);
    return repository_list(repository, text_str(&path), "^[0-9]{8}-[0-9]{6}F", ret_files, err);
}

enum err_code repository_read_history(const struct repository *repository,
                                      const struct catalog *catalog, uint32_t tli, struct text *to,
                                      struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    pgbackrest_begin_command(repository, "repo-get", &command);
    command_add(&command, "--ignore-missing"); /* a missing file gives exit status 1 */
    command_add(&command, "archive/%s/%s/%08X.history", repository->stanza, catalog->archive_id,
                tli);
    if (tli > 1 && run_tolerating(1, &command, to, err) != ERR_OK)
        return err_wrap(err, "could not read the history of timeline %u", tli);
    return ERR_OK;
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
    auto_text struct text help = text_new(LIMIT_FILE);
    enum err_code code = repository_query(repository, "help", "restore", &help, err);
    if (code != ERR_OK)
        return code;
    pgbackrest_begin_command(repository, "restore", &command);
    pgbackrest_allow_invalid_pages(text_str(&help), &command);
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

enum err_code repository_fetch(const struct repository *repository,
                               const struct destination *destination, const char *name,
                               const char *to, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    pgbackrest_begin_command(repository, "archive-get", &command);
    add_destination(destination, &command);
    command_add(&command, "--no-archive-async");
    command_add(&command, "%s", name);
    command_add(&command, "%s", to);
    return run_pgbackrest(&command, NULL, err);
}

void repository_build_restore_command(const struct repository *repository,
                                      const struct destination *destination, struct text *to)
{
    auto_command struct command_line command = { .n = 0 };
    pgbackrest_begin_command(repository, "archive-get", &command);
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
    pgbackrest_begin_command(repository, "annotate", &command);
    command_add(&command, "--log-level-file=off");
    command_add(&command, "--set=%s", label);
    command_add(&command, "--annotation=%s=%s", key, value);
    return run_pgbackrest(&command, NULL, err);
}
