#include "upgrade/import_copy.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clean.h"
#include "base/clock.h"
#include "base/file.h"
#include "postgres/files.h"
#include "program/progress.h"
#include "upgrade/import_script.h"
#include "upgrade/tool.h"
#include "json/json.h"

enum { SCHEMA_MAX = 1 << 30, PIPE_BYTES = 1 << 20, FIRST_USER_OID = 16384 };

void import_use_source(const struct import *import, const char *database)
{
    const char *name;
    json_t *value;
    tool_forget_connection();
    json_object_foreach (import->source, name, value)
        (void)setenv(name, json_string_value(value), 1);
    if (database != NULL)
        (void)setenv("PGDATABASE", database, 1);
    (void)setenv("PGCONNECT_TIMEOUT", "10", 0);
    (void)setenv("PGAPPNAME", "pgvigil-import", 0);
    (void)unsetenv("PGCLIENTENCODING");
}

void import_use_target(const struct import *import, const char *database)
{
    tool_use_private_server(import->private_dir, import->options->user, import->major);
    (void)setenv("PGDATABASE", database, 1);
}

enum err_code import_read_source(const struct import *import, const char *database, const char *sql,
                                 json_t **ret_json, struct err *err)
{
    auto_text struct text value = text_new(CONF_FILE_MAX);
    import_use_source(import, database);
    (void)setenv("PGCLIENTENCODING", "UTF8", 1);
    if (tool_query(import->options->new_bin, sql, &value, err) != ERR_OK)
        return err_wrap(err, "could not read the source");
    return json_parse(text_str(&value), strlen(text_str(&value)), "the source's catalog", ret_json,
                      err);
}

static void add_omissions(const struct import *import, struct command_line *command)
{
    command_add(command, "--no-password");
    command_add(command, "--no-subscriptions");
    command_add(command, "--no-tablespaces");
    if (import->owner == NULL)
        return;
    command_add(command, "--no-owner");
    command_add(command, "--no-privileges");
}

static void begin_dump(const struct import *import, const char *from, struct command_line *command)
{
    import_use_source(import, from);
    command_add(command, "%s/pg_dump", import->options->new_bin);
    command_add(command, TOOL_CONNECTION);
    command_add(command, "--lock-wait-timeout=60000");
    add_omissions(import, command);
    /* The source may be a pgvigil cluster too. */
    if (text_equal(from, "postgres"))
        command_add(command, "--exclude-schema=pgvigil|pgvigil_pooler");
}

/* ---- progress and errors ---- */

/* The size of the relations that initdb did not make. */
static long imported_mb(const char *data)
{
    char base[LIMIT_PATH];
    off_t bytes = 0;
    path_join(base, data, "base");
    FTS *tree = fts_open((char *[]){ base, NULL }, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    if (tree == NULL)
        return 0;
    for (const FTSENT *entry; (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info == FTS_F && strtol(entry->fts_name, NULL, 10) >= FIRST_USER_OID)
            bytes += entry->fts_statp->st_size;
    (void)fts_close(tree);
    return (long)(bytes >> 20);
}

struct stage {
    const struct import *import;
    const char *database;
    struct mono last_progress_at;
    struct err failure;
};

static void show_progress(void *arg)
{
    struct stage *stage = arg;
    if (progress_is_due(&stage->last_progress_at))
        progress_print("importing database %s (%ld of about %ld MB)", stage->database,
                       imported_mb(stage->import->options->new_data), stage->import->total_mb);
}

/* Quoted values, rows and statements do not belong in an Event. A REFRESH has only a name. */
static int keep_error(void *arg, const char *line)
{
    struct stage *stage = arg;
    const char *value = strstr(line, ": \"");
    const struct err before = stage->failure;
    static const char skipped[] = "WARNING:  " IMPORT_SCRIPT_SKIPPED;
    if (text_starts_with(line, skipped))
        inventory_warn(stage->import->inventory,
                       "a privilege in database %s is not copied, because %s", stage->database,
                       line + strlen(skipped));
    else if (before.code == ERR_OK &&
             (strstr(line, ": error: ") != NULL || text_starts_with(line, "ERROR:  ") ||
              text_starts_with(line, "FATAL:  ")))
        err_set(&stage->failure, ERR_REFUSED, "%.*s",
                (int)(value != NULL ? (size_t)(value - line) : strlen(line)), line);
    else if (before.code != ERR_OK && strstr(line, "Error message from server: ") != NULL)
        err_set(&stage->failure, ERR_REFUSED, "%s %s", before.text, strstr(line, "Error message"));
    else if (before.code != ERR_OK &&
             text_starts_with(line, "STATEMENT:  REFRESH MATERIALIZED VIEW "))
        err_set(&stage->failure, ERR_REFUSED, "%s %s", strstr(line, "REFRESH"), before.text);
    return 0;
}

/* ---- the schema ---- */

/* Both sections can create relations: a view that relies on a primary key follows that key. */
static enum err_code copy_section(const struct import *import, const char *section,
                                  const char *from, const char *to, const char *date_style,
                                  struct err *err)
{
    auto_command struct command_line dump = { .n = 0 }, psql = { .n = 0 };
    auto_text struct text script = text_new(SCHEMA_MAX), sql = text_new(SCHEMA_MAX);
    struct stage stage = { import, from, clock_mono() };
    int status = 0;
    begin_dump(import, from, &dump);
    command_add(&dump, "--section=%s", section);
    enum err_code code = subprocess_run_checked(&dump, NULL, &script, err);
    if (code != ERR_OK)
        return code;
    text_add(&sql, "\\set VERBOSITY terse\n\\set ECHO errors\n\\o /dev/null\n");
    tool_set_variable(&sql, "owner", import->owner);
    import_script_adapt(text_str(&script), import->owner != NULL, &sql);
    if (sql.overflow)
        return err_set(err, ERR_LIMIT, "the schema exceeds %d bytes", SCHEMA_MAX);
    import_use_target(import, to);
    (void)setenv("PGDATESTYLE", date_style, 1);
    tool_begin_psql(import->options->new_bin, &psql);
    const struct subprocess_spec spec = { &psql, text_str(&sql), .line = keep_error, .arg = &stage,
                                          .tick = show_progress };
    code = subprocess_run(&spec, &status, err);
    if (code != ERR_OK || status == 0)
        return code;
    *err = stage.failure;
    return err->code != ERR_OK ? err->code
                               : err_set(err, ERR_REFUSED, "psql exited with status %d", status);
}

enum err_code import_copy_schema(const struct import *import, const char *from, const char *to,
                                 struct err *err)
{
    return copy_section(import, "pre-data", from, to, "ISO", err);
}

/* ---- the data ---- */

static void build_restore(const struct import *import, struct command_line *command)
{
    command_add(command, "%s/pg_restore", import->options->new_bin);
    command_add(command, TOOL_CONNECTION);
    command_add(command, "--exit-on-error");
    add_omissions(import, command);
    if (import->owner != NULL)
        command_add(command, "--role=%s", import->owner);
}

enum err_code import_copy_data(const struct import *import, const char *from, const char *to,
                               const char *date_style, struct err *err)
{
    auto_command struct command_line dump = { .n = 0 }, restore = { .n = 0 };
    struct stage dumping = { import }, restoring = { import, from, clock_mono() };
    int ends[2], dumped = 0, restored = 0;
    if (pipe2(ends, O_CLOEXEC) != 0)
        return err_errno(err, errno, "could not create a pipe");
    /* Kept open until pg_dump has exited, so that its error is never just a broken pipe. */
    auto_close int reading = ends[0];
    (void)fcntl(reading, F_SETPIPE_SZ, PIPE_BYTES);
    const struct subprocess_spec writer = { &dump, .line = keep_error, .arg = &dumping,
                                            .output_fd = ends[1] };
    struct subprocess_spec reader = { &restore, .line = keep_error, .arg = &restoring,
                                      .input_fd = reading, .tick = show_progress };
    begin_dump(import, from, &dump);
    command_add(&dump, "--section=data");
    command_add(&dump, "--format=custom");
    command_add(&dump, "--compress=0");
    enum err_code code = subprocess_start(&writer, &reader.background_child, err);
    (void)close(ends[1]);
    if (code != ERR_OK)
        return code;
    import_use_target(import, to);
    (void)setenv("PGDATESTYLE", date_style, 1); /* overrides PGOPTIONS */
    build_restore(import, &restore);
    code = subprocess_run(&reader, &restored, err);
    if (code != ERR_OK || restored != 0)
        subprocess_signal(reader.background_child, SIGKILL);
    enum err_code ended = subprocess_wait(reader.background_child, NULL, &dumped, err);
    subprocess_free(reader.background_child);
    if (code != ERR_OK || ended != ERR_OK)
        return err->code;
    if (dumped == 0 && restored == 0)
        return copy_section(import, "post-data", from, to, date_style, err);
    *err = dumping.failure.code != ERR_OK ? dumping.failure : restoring.failure;
    return err->code != ERR_OK
               ? err->code
               : err_set(err, ERR_REFUSED, "pg_dump exited with status %d, and pg_restore with %d",
                         dumped, restored);
}
