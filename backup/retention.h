#pragma once
/* Reads the retention from `pgbackrest help`. A configuration can set it for one command only, and
 * a separate expire must remove what the backup command would have. */
#include <jansson.h>
#include <stdbool.h>

/* These take the help of whole commands. */
bool retention_is_automatic(const char *backup_help);
/* False if the two may differ. The help hides the values of several repositories. */
bool retention_is_same(const char *backup_help, const char *expire_help);

/* Appends the arguments that give expire the backup command's values of repo-`option`, from the two
 * commands' help of that option. `repo` is the backup's repository, which the help does not name if
 * there is no other. */
void retention_add_arguments(json_t *arguments, const char *option, int repo,
                             const char *backup_help, const char *expire_help);
