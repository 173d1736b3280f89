#pragma once
/* The SQL that creates pgvigil's replication and rewind roles, with the privileges that Patroni
 * gives them. */
#include "base/text.h"
#include "settings/config.h"

/* Creates the role if it is missing, and gives it its attributes and privileges, but no password.
 * Adds nothing for the superuser. Idempotent. */
void own_role_add_sql(struct text *sql, const struct config_postgresql *pg, const char *role);
