#pragma once
/* Finds and runs PostgreSQL's programs. */
#include "program/subprocess.h"

/* Connects as the environment says, and notices a lost server within a minute. */
#define TOOL_CONNECTION "--dbname=keepalives_idle=30 keepalives_interval=10 keepalives_count=3"

/* Begins a script for a server that is in use. */
#define TOOL_READ_ONLY                                                                             \
    "BEGIN READ ONLY; SET LOCAL search_path = pg_catalog; SET LOCAL statement_timeout = '5min';"

/* Runs a program. `input` and `output` may be NULL. If it exits with an error, the result is
 * ERR_REFUSED with its messages; other errors are those of subprocess_run(). */
enum err_code tool_run(const struct command_line *command, const char *input, struct text *output,
                       struct err *err);

/* Runs SQL with psql where libpq's environment points, and appends each value of the results to
 * `values` with a terminating NUL. */
enum err_code tool_query(const char *bin, const char *sql, struct text *values, struct err *err);
/* The command line of tool_query(). */
void tool_begin_psql(const char *bin, struct command_line *command);
/* The value after `previous`, or the first if that is NULL. Returns NULL after the last. */
const char *tool_next_value(const struct text *values, const char *previous);

/* Appends a line that sets a psql variable. NULL is an empty value. */
void tool_set_variable(struct text *sql, const char *name, const char *value);
/* Gets the names of the databases that allow connections, as values. */
enum err_code tool_list_databases(const char *bin, struct text *names, struct err *err);

void tool_use_database(const char *name);
/* Makes later sessions independent of the settings of roles and databases. `major` may be 0. */
void tool_set_session(int major);
/* Removes libpq's variables, so that later sessions cannot reach the server that they name. */
void tool_forget_connection(void);
/* Directs later sessions to the database postgres of a server of upgrade/servers.h. */
void tool_use_private_server(const char *private_dir, const char *user, int major);

enum err_code tool_read_major(const char *bin, int *ret_major, struct err *err);
/* Searches PATH and the usual directories, unless a directory is `given`. Errors: ERR_NOT_FOUND. */
enum err_code tool_find_programs(int major, const char *given, char ret_bin[LIMIT_PATH],
                                 struct err *err);
