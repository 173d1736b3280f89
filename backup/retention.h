#pragma once
/* Reads the retention from `pgbackrest help`. A configuration can set it for one command only, and
 * a separate expire must remove what the backup command would have. */
#include <stdbool.h>

#include "program/subprocess.h"

/* These take the help of whole commands. */
bool retention_is_automatic(const char *backup_help);
/* False if the two may differ. The help hides the values of several repositories. */
bool retention_is_same(const char *backup_help, const char *expire_help);

/* True if a line from the log of `expire --dry-run` says that this backup would be removed. */
bool retention_line_removes(const char *line, const char *label);

/* Gives `expire` the backup command's value of repo-`option` in one repository, if its own differs.
 * Takes the two commands' help of that option. */
void retention_add_argument(struct command_line *expire, const char *option, int repo,
                            const char *backup_help, const char *expire_help);
