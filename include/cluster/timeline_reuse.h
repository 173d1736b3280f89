#pragma once
/* Two sites can give the same number to different timelines. */
#include "cluster/timeline.h"

/* The history of `source` has a different timeline with the number of `own`. PostgreSQL streams it
 * over the local WAL, so pg_rewind either does nothing or cannot find the changed pages. */
bool history_reuses_number(const struct timeline *source, const struct timeline *own);
