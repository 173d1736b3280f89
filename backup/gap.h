#pragma once
/* Searches the archive for missing WAL between the start of the recoverable window and the backup of
 * the last restore in place. A restore discards the cluster's record of unarchived files, and an
 * undo passes a gap without reading the archive. */
#include "backup/agent.h"

/* Updates "gap" in the primary's status. The whole range is listed once, and after that only the
 * part with missing files. If the archive cannot be listed, the last result stays. */
void gap_search(struct agent *agent);
