#pragma once
/* Finds and runs PostgreSQL's programs. */
#include "program/postgres_bin.h"
#include "program/subprocess.h"

/* Connects as the environment says, and notices a lost server within a minute. */
#define TOOL_CONNECTION "--dbname=keepalives_idle=30 keepalives_interval=10 keepalives_count=3"

/* Begins a script for a server that is in use. */
#define TOOL_READ_ONLY                                                                             \
    "BEGIN READ ONLY; SET LOCAL search_path = pg_catalog; SET LOCAL statement_timeout = '5min';"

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
