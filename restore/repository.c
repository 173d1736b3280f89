#include "restore/repository.h"

#include <string.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/mem.h"
#include "restore/child.h"
#include "restore/say.h"
#include "json/json.h"

enum { INFO_MAX = 1 << 28 }; /* each incremental backup lists all that it refers to */

static void begin(const struct repository *repository, const char *verb,
                  struct command_line *command)
{
    command_add(command, "%s", repository->program);
    if (repository->config_path != NULL)
        command_add(command, "--config-path=%s", repository->config_path);
    if (repository->number != NULL)
        command_add(command, "--repo=%s", repository->number);
    command_add(command, "--stanza=%s", repository->stanza);
    command_add(command, "--no-log-timestamp");
    command_add(command, "%s", verb);
}

struct listener {
    char error[ERR_TEXT_MAX];
    char last[ERR_TEXT_MAX];
    struct mono said;
};

/* "P01 DETAIL: restore file /data/base/5/1259 (bundle 1/8192, 112KB, 45.31%) checksum 1f…" */
static void say_percent(struct listener *listener, const char *line)
{
    const char *end = strstr(line, "%)");
    const char *begin = end;
    if (end == NULL || !say_is_due(&listener->said))
        return;
    while (begin > line && begin[-1] != ' ')
        begin--;
    say("restoring files (%.*s%%)", (int)strcspn(begin, ".%"), begin);
}

/* pgBackRest quotes a configuration line that it cannot parse, which may hold a credential. */
static void cut_quoted_line(char *line)
{
    char *place = strstr(line, " at line ");
    if (place != NULL)
        place[strcspn(place, ":")] = '\0';
}

static int on_line(void *arg, const char *printed)
{
    struct listener *listener = arg;
    char line[LIMIT_LOG_LINE];
    (void)text_copy(line, sizeof(line), printed);
    cut_quoted_line(line);
    const char *error = strstr(line, "ERROR: ");
    if (strstr(line, "DETAIL: ") != NULL)
        say_percent(listener, line);
    else if (error != NULL && listener->error[0] == '\0')
        (void)text_copy(listener->error, sizeof(listener->error), error + strlen("ERROR: "));
    else if (strstr(line, "WARN: ") != NULL)
        say("pgbackrest: %s", strstr(line, "WARN: "));
    else
        (void)text_copy(listener->last, sizeof(listener->last), line);
    return 0;
}

static enum err_code run(struct command_line *command, const char *input, struct text *output,
                         struct err *err)
{
    struct listener listener = { .said = clock_mono() };
    const struct child_spec spec = { command, input, output, on_line, &listener };
    int status;
    command_add(command, "--log-level-console=%s", output != NULL ? "off" : "detail");
    command_add(command, "--log-level-stderr=%s", output != NULL ? "error" : "off");
    enum err_code code = restore_child_run(&spec, &status, err);
    if (code != ERR_OK || status == 0)
        return code;
    /* An error in the configuration precedes the log options and goes to standard output. */
    const char *early = output != NULL ? strstr(text_str(output), "ERROR: ") : NULL;
    if (early != NULL) {
        auto_free char *line = mem_strndup(early, strcspn(early, "\n"));
        (void)on_line(&listener, line);
    }
    return err_set(err, ERR_SYSTEM, "pgbackrest exited with status %d: %s", status,
                   listener.error[0] != '\0' ? listener.error : listener.last);
}

enum err_code repository_catalog(const struct repository *repository, struct catalog *ret_catalog,
                                 struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(INFO_MAX);
    begin(repository, "info", &command);
    command_add(&command, "--output=json");
    enum err_code code = run(&command, NULL, &output, err);
    return code == ERR_OK ? catalog_parse(text_str(&output), ret_catalog, err) : code;
}

void repository_date(const struct repository *repository, struct catalog *catalog)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_FILE);
    auto_json json_t *files = NULL;
    begin(repository, "repo-ls", &command);
    command_add(&command, "--output=json");
    command_add(&command, "--filter=^%s-", catalog->last_segment);
    command_add(&command, "archive/%s/%s/%.16s", repository->stanza, catalog->archive_id,
                catalog->last_segment);
    if (run(&command, NULL, &output, NULL) != ERR_OK ||
        json_parse(text_str(&output), output.len, "repo-ls", &files, NULL) != ERR_OK)
        return;
    const json_t *file = json_object_iter_value(json_object_iter(files));
    catalog->last_archived.ms = json_integer_value(json_object_get(file, "time")) * 1000;
}

enum err_code repository_timeline(const struct repository *repository,
                                  const struct catalog *catalog, uint32_t tli,
                                  struct timeline *ret_timeline, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text history = text_new(LIMIT_FILE);
    struct listener listener = { .error = "" };
    const struct child_spec spec = { &command, NULL, &history, on_line, &listener };
    int status = 1;
    begin(repository, "repo-get", &command);
    command_add(&command, "--ignore-missing"); /* exit status 1 */
    command_add(&command, "archive/%s/%s/%08X.history", repository->stanza, catalog->archive_id,
                tli);
    enum err_code code = tli > 1 ? restore_child_run(&spec, &status, err) : ERR_OK;
    if (code != ERR_OK)
        return code;
    if (status > 1)
        return err_set(err, ERR_SYSTEM, "could not read the history of timeline %u: %s", tli,
                       listener.error);
    if (status == 0)
        return timeline_parse(tli, text_str(&history), ret_timeline, err);
    *ret_timeline = (struct timeline){ .tli = tli };
    return ERR_OK;
}

static void add_destination(const struct destination *destination, struct command_line *command)
{
    command_add(command, "--pg1-path=%s", destination->data);
    command_add(command, "--lock-path=%s/lock", destination->work);
    command_add(command, "--log-level-file=off");
}

/* The recovery settings that pgBackRest writes are replaced. With the type "immediate" it does not
 * compare the backup with the newest timeline, which need not be the one that is followed. */
enum err_code repository_restore(const struct repository *repository, const char *label,
                                 const struct destination *destination, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    begin(repository, "restore", &command);
    add_destination(destination, &command);
    command_add(&command, "--set=%s", label);
    command_add(&command, "--type=immediate");
    command_add(&command, "--%sdelta", destination->again ? "" : "no-");
    command_add(&command, "--no-link-all");
    if (destination->wal != NULL)
        command_add(&command, "--link-map=pg_wal=%s", destination->wal);
    else
        command_add(&command, "--reset-link-map");
    if (destination->tablespaces != NULL) {
        command_add(&command, "--reset-tablespace-map");
        command_add(&command, "--tablespace-map-all=%s", destination->tablespaces);
    }
    return run(&command, NULL, NULL, err);
}

/* PostgreSQL takes any exit status up to 125 for the end of the archive and would promote there. */
void repository_restore_command(const struct repository *repository,
                                const struct destination *destination, struct text *to)
{
    auto_command struct command_line command = { .n = 0 };
    begin(repository, "archive-get", &command);
    add_destination(destination, &command);
    command_add(&command, "--log-level-console=warn");
    for (size_t i = 0; i < command.n; i++) {
        text_add(to, "'");
        for (const char *at = command.word[i]; *at != '\0'; at++)
            if (*at == '\'' || *at == '%')
                text_add(to, *at == '%' ? "%%" : "'\\''");
            else
                text_add_bytes(to, at, 1);
        text_add(to, "' ");
    }
    text_add(to, "%f \"%p\" || exit $(($? == 1 ? 1 : 255))");
}

enum err_code repository_put(const struct repository *repository, const char *name,
                             const char *content, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_FILE);
    begin(repository, "repo-put", &command);
    command_add(&command, "--raw");
    command_add(&command, "%s", name);
    return run(&command, content, &output, err);
}
