#pragma once
/* Command lines of pgBackRest. The caller runs them, with or without an event loop. */
#include "program/subprocess.h"

enum { PGBACKREST_RESULT_MAX = 1 << 28 }; /* each incremental backup lists its references */

/* How pgBackRest finds a repository. */
struct repository {
    const char *program;
    const char *config_path; /* NULL: pgBackRest's default */
    const char *stanza;
    const char *number; /* the repository's number in that configuration; NULL: all */
};

void pgbackrest_begin_command(const struct repository *repository, const char *subcommand,
                              struct command_line *command);
/* The same with timestamps, for output that goes to a log and is not parsed. */
void pgbackrest_begin_logged_command(const struct repository *repository, const char *subcommand,
                                     struct command_line *command);
/* Since 2.60, restore and expire refuse a backup with an invalid page. pgvigil warns of one instead,
 * and keeps a sound one. `help` is that of the subcommand; earlier releases reject the option. */
void pgbackrest_allow_invalid_pages(const char *help, struct command_line *command);
/* Sends the log to standard output or, if a result goes there, only errors to standard error. */
void pgbackrest_add_logging(bool has_result, struct command_line *command);
