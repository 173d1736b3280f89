#include "upgrade/tool.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "postgres/session_settings.h"

static int collect_message(void *arg, const char *line)
{
    struct text *messages = arg;
    text_addf(messages, "%s%s", messages->len > 0 ? " " : "", line + strspn(line, " \t"));
    return 0;
}

enum err_code tool_run(const struct command_line *command, const char *input, struct text *output,
                       struct err *err)
{
    auto_text struct text messages = text_new(LIMIT_LOG_LINE);
    auto_text struct text unused = text_new(LIMIT_FILE);
    const struct subprocess_spec spec = {
        command,         input,     output != NULL ? output : &unused,
        collect_message, &messages, .own_group = true
    };
    int status = 0;
    enum err_code code = subprocess_run(&spec, &status, err);
    if (code != ERR_OK || status == 0)
        return code;
    if (messages.len > 0)
        return err_set(err, ERR_REFUSED, "%s", text_str(&messages));
    return err_set(err, ERR_REFUSED, "%s exited with status %d", command->args[0], status);
}

void tool_begin_psql(const char *bin, struct command_line *command)
{
    command_add(command, "%s/psql", bin);
    command_add(command, "-XAtqwz0");
    command_add(command, TOOL_CONNECTION);
    command_add(command, "--set=ON_ERROR_STOP=1");
}

enum err_code tool_query(const char *bin, const char *sql, struct text *values, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    tool_begin_psql(bin, &command);
    return tool_run(&command, sql, values, err);
}

const char *tool_next_value(const struct text *values, const char *previous)
{
    const char *next = previous != NULL ? previous + strlen(previous) + 1 : text_str(values);
    return next < text_str(values) + values->len ? next : NULL;
}

void tool_set_variable(struct text *sql, const char *name, const char *value)
{
    text_addf(sql, "\\set %s '", name);
    for (; value != NULL && *value != '\0'; value++)
        text_addf(sql, strchr("'\\\n\r", *value) != NULL ? "\\%03o" : "%c", *value);
    text_add(sql, "'\n");
}

enum err_code tool_list_databases(const char *bin, struct text *names, struct err *err)
{
    return tool_query(
        bin,
        TOOL_READ_ONLY
        "SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2 ORDER BY 1",
        names, err);
}

/* Unlike --dbname, the variable is never read as a connection string. */
void tool_use_database(const char *name)
{
    (void)setenv("PGDATABASE", name, 1);
}

void tool_set_session(int major)
{
    auto_text struct text settings = text_new(SESSION_SETTINGS_MAX);
    session_settings(SESSION_SUPERUSER, major * 10000, &settings);
    (void)setenv("PGOPTIONS", text_str(&settings), 1);
}

void tool_forget_connection(void)
{
    for (size_t i = 0; environ[i] != NULL;) {
        auto_free char *name = mem_strndup(environ[i], strcspn(environ[i], "="));
        /* Extensions have variables such as PG_NAME. */
        bool of_libpq =
            text_starts_with(name, "PG") && !text_starts_with(name, "PG_") && getenv(name) != NULL;
        if (!of_libpq || unsetenv(name) != 0)
            i++;
    }
}

void tool_use_private_server(const char *private_dir, const char *user, int major)
{
    tool_forget_connection();
    tool_set_session(major);
    (void)setenv("PGHOST", private_dir, 1);
    (void)setenv("PGPORT", "5432", 1);
    (void)setenv("PGUSER", user, 1);
    (void)setenv("PGDATABASE", "postgres", 1);
}

enum err_code tool_read_major(const char *bin, int *ret_major, struct err *err)
{
    auto_command struct command_line command = { .n = 0 };
    auto_text struct text output = text_new(LIMIT_PATH);
    command_add(&command, "%s/postgres", bin);
    command_add(&command, "--version");
    enum err_code code = tool_run(&command, NULL, &output, err);
    const char *printed = text_str(&output);
    if (code == ERR_OK)
        *ret_major = (int)strtol(printed + strcspn(printed, "0123456789"), NULL, 10);
    return code;
}

/* Appends the directories that the sidecar searches, separated by colons. */
static void list_directories(int major, struct text *list)
{
    const char *path = getenv("PATH");
    text_addf(list,
              "%s:/usr/lib/postgresql/%d/bin:/usr/pgsql-%d/bin:/usr/libexec/postgresql%d"
              ":/usr/lib/postgresql%d/bin:/usr/local/pgsql/bin:/opt/bitnami/postgresql/bin",
              path != NULL ? path : "", major, major, major, major);
}

enum err_code tool_find_programs(int major, const char *given, char ret_bin[LIMIT_PATH],
                                 struct err *err)
{
    auto_text struct text list = text_new(LIMIT_FILE);
    char path[LIMIT_PATH];
    if (given != NULL)
        text_add(&list, given);
    else
        list_directories(major, &list);
    for (char *rest = list.data, *bin; (bin = strsep(&rest, ":")) != NULL;) {
        int found = 0;
        if (bin[0] != '/' || !file_exists(path_join(path, bin, "pg_controldata")))
            continue;
        enum err_code code = tool_read_major(bin, &found, err);
        if (code == ERR_CANCELLED || (code != ERR_OK && given != NULL))
            return code;
        if (found == major && text_copy(ret_bin, LIMIT_PATH, bin))
            return ERR_OK;
    }
    return err_set(
        err, ERR_NOT_FOUND,
        "found no server programs of PostgreSQL %d in %s; install both versions on every "
        "data member, and run this on one of them (Helm: use the upgrade values instead)",
        major, given != NULL ? given : "PATH or the usual directories");
}
