#pragma once
/* Options of initdb and pg_basebackup as Patroni's configuration writes them: a list of texts and
 * one-key objects, or one object (patroni-compat 1.2); and argument vectors made of them. */
#include <jansson.h>
#include <stdbool.h>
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

/* For /bin/sh: runs a user's `command` in the sidecar's working directory, with the arguments that are added
 * next. `name` is its name in the shell's messages. */
void arguments_add_shell(struct arguments *arguments, const char *command, const char *name);
/* As tool_verdict, for such a command: bin_dir is not what it lacks if it is not found. */
enum err_code command_verdict(const struct tool_result *result, const char *name, struct err *err);
/* psql, which prints the bare columns of one answer: a|b. */
void arguments_add_question(struct arguments *arguments, const char *conninfo, const char *sql);
/* Adds --name or --name=value for each; those in `refused` (NULL-terminated) are left out. */
void arguments_add_options(struct arguments *arguments, const json_t *options,
                           const char *const *refused);
/* Adds --name=value for each key of a user's method, but for those in `refused`. */
void arguments_add_section(struct arguments *arguments, const json_t *section,
                           const char *const *refused);
