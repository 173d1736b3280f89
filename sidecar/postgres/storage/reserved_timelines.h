#pragma once
/* Keeps a promotion from reusing a timeline ID that another server has archived. PostgreSQL chooses
 * the first ID that has no history file, and a standby does not search the archive for it. An empty
 * history file in pg_wal reserves an ID; no standby can follow that timeline. Both functions
 * block. */
#include <stdint.h>

#include "base/err.h"

/* Before a promotion from timeline `own`, reserves the IDs up to `foreign`. The files stay
 * afterwards, because standbys fetch every history file up to the primary's. */
enum err_code timelines_reserve(const char *data, uint32_t own, uint32_t foreign, struct err *err);
/* Before a start, removes the reservations of a promotion that did not happen. PostgreSQL would
 * treat a reserved timeline as the latest, and refuse to start. */
enum err_code timelines_release_unused(const char *data, struct err *err);
