#pragma once
/* Builds argument vectors. Options of initdb and pg_basebackup are in the format of Patroni's
 * configuration: a list of strings and one-key objects, or one object. */
#include <jansson.h>
#include <stddef.h>

#include "base/limits.h"
#include "sidecar/postgres/tools.h"

struct arguments {
    size_t n;
    char *item[LIMIT_ARGV + 1]; /* NULL-terminated */
};

void arguments_add(struct arguments *arguments, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void arguments_done(struct arguments *arguments);
#define auto_arguments __attribute__((cleanup(arguments_done)))

/* For /bin/sh: runs a user's `command` in the sidecar's working directory, with the arguments that
 * are added next. `name` is its name in the shell's messages. */
void arguments_add_shell(struct arguments *arguments, const char *command, const char *name);
/* Like tool_check_result, for a user's command. If it is not found, the error does not blame
 * bin_dir. */
enum err_code command_check_result(const struct tool_result *result, const char *name,
                                   struct err *err);
/* Adds the psql arguments that run `sql` and print its result unaligned, as in "a|b". */
void arguments_add_psql_query(struct arguments *arguments, const char *conninfo, const char *sql);
/* Adds --name=value if `value` is a string, a number or a boolean. */
void arguments_add_value(struct arguments *arguments, const char *name, const json_t *value);
/* Adds --name or --name=value for each of `options` that is not in `refused` (NULL-terminated). */
void arguments_add_options(struct arguments *arguments, const json_t *options,
                           const char *const *refused);
/* Adds --name=value for each key in the section of a user's method, except those in `refused`. */
void arguments_add_section(struct arguments *arguments, const json_t *section,
                           const char *const *refused);
