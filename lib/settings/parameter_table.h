#pragma once
/* The PostgreSQL parameters that pgvigil enforces or restricts. */
#include <stddef.h>
#include <stdint.h>

#include "base/text.h"

enum command_line_kind {
    COMMAND_LINE_INT,
    COMMAND_LINE_BOOL,
    COMMAND_LINE_WAL_LEVEL,
    COMMAND_LINE_FORCED, /* always the default */
};

/* A parameter that is passed on the postmaster's command line, as in Patroni, so that ALTER SYSTEM
 * cannot override it and all members use the same value. */
struct command_line {
    const char *name;
    enum command_line_kind kind;
    const char *fallback;
    int64_t min, max;
};

/* Returns the number of command-line parameters, and the table in `ret_rows`. */
size_t parameter_command_line_table(const struct command_line **ret_rows);
/* Returns NULL unless `name` is a command-line parameter. */
const struct command_line *parameter_find_command_line(const char *name);
/* True if the parameter can be set only in /config, not in the local file. These are the
 * command-line parameters, wal_keep_size and wal_keep_segments. */
bool parameter_is_dcs_only(const char *name);
/* Returns why users may not set the parameter, or NULL if they may. */
const char *parameter_refusal_reason(const char *name);
/* If `key` is a PostgreSQL parameter, or the section for them, appends "; " and where it belongs.
 * `dynamic`: with the command that sets it in /config. */
void parameter_add_place(struct text *to, const char *key, bool dynamic);
/* `version` is as server_version_num. */
const char *parameter_default(const struct command_line *row, int version);
