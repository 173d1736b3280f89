#pragma once
/* Raises file-inaccessible for a file or directory that would make pg_rewind or pg_basebackup fail,
 * such as one that root has left in the data directory. It changes nothing. */
#include "sidecar/postgres/upkeep.h"

/* Call in every cycle. The more files there are, the less often they are searched. */
void file_access_update(struct upkeep *upkeep, const struct view *view);
