#pragma once
/* The query that asks an upstream whether it can still send the WAL that a standby needs. */
#include "base/text.h"
#include "cluster/lsn.h"

enum { WAL_CHECK_SQL_MAX = 2048 };

/* The query returns two columns: whether the WAL at `position` was removed, and the active_pid of
 * `slot` (0 if it is inactive, NULL if it does not exist). `slot` must be a valid slot name, or
 * empty. The query needs only the privileges of pg_rewind. */
void wal_check_sql(lsn_t position, const char *slot, struct text *sql);
