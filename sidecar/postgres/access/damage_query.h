#pragma once
/* The query that finds a database's lost and truncated files (H2). */
#include "base/text.h"
#include "sidecar/postgres/access/damage_file.h"

/* Its rows have a file's path, its relation's file node, the time of the loss, its segment, and whether `known`
 * lacks it. There is at most one for each relation, and LOST_FILES_MAX + 1 in all. */
void damage_query(const struct damage *known, int64_t database, struct text *sql);
