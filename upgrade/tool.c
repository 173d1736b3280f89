#include "upgrade/tool.h"

#include <string.h>

#include "base/clean.h"
#include "base/file.h"
#include "base/mem.h"
#include "postgres/session_settings.h"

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
    return subprocess_run_checked(&command, sql, values, err);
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
