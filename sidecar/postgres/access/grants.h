#pragma once
/* Keeps the privileges that pgvigil's replication and rewind roles need in its database. They are
 * lost with a REVOKE from PUBLIC, and when the database is created again. */
#include "base/text.h"
#include "sidecar/postgres/upkeep.h"

void grants_init(struct upkeep *upkeep, const struct pg_server *server);
/* Call in every cycle. On the primary, grants what is missing. */
void grants_update(struct upkeep *upkeep, const struct view *view);

/* Appends a grant of the functions that pg_rewind calls. `role` is a quoted identifier. */
void grants_add_rewind_sql(struct text *sql, const char *role);
/* Appends a condition that holds if `role`, an unquoted name, may call those functions. */
void grants_add_rewind_condition(struct text *sql, const char *role);
