#pragma once
/* A requested backup leaves an empty file in the repository until it has been answered. Without the
 * option resume, pgBackRest writes nothing before the backup's first file, so the next primary
 * would not know of a request that was interrupted by then.
 *
 * The file's name ends like a backup's label, so it counts as an unfinished backup (core/due.h).
 * A failure to write or remove it is only logged. */
#include "backup/agent.h"
#include "cluster/backup.h"

enum { REQUEST_MARK_MAX = sizeof("requested_20300105-030000F") };

void request_mark_write(struct agent *agent, enum backup_type type,
                        char ret_name[REQUEST_MARK_MAX]);
/* Does nothing unless `name`, an entry of the stanza's backup directory, is such a file. */
void request_mark_remove(struct agent *agent, const char *name);
