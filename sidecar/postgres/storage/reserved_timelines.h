#pragma once
/* Keeps a promotion from taking the number of a timeline that another server has archived. PostgreSQL
 * takes the first number that has no history file, and a standby does not look into the archive for that.
 * An empty history file in pg_wal reserves a number; no standby can follow it. Both functions block. */
#include <stdint.h>

#include "base/err.h"

/* Before a promotion from timeline `own`. The files stay: standbys fetch every history file up to the
 * primary's. */
enum err_code timelines_reserve(const char *data, uint32_t own, uint32_t foreign, struct err *err);
/* Before a start. If the promotion did not happen, PostgreSQL would take a reserved timeline for the
 * latest and refuse to start. */
enum err_code timelines_release_unused(const char *data, struct err *err);
