#pragma once
/* The statements of standby_warm_size. They find pg_buffercache in whichever schema it is, and use
 * it only if superusers own both: another owner could run code as the role that reads the list. */
#include "base/text.h"
#include "settings/config.h"
#include "sidecar/core/upkeep/warming.h"

#define WARM_SCHEMA "pgvigil_warm"
#define WARM_NOT_SET_UP "not set up"
/* Warming does not check the primary's identity, so it must not send the superuser's password. */
#define WARM_NEEDS_ROLE "it needs a rewind role; configure postgresql.authentication.rewind"

/* Returns the rewind role's name, or NULL if it is the superuser, as it is by default. */
const char *warm_sql_reader(const struct config_postgresql *pg);

/* In these two, `reader` is the rewind role.
 * The query returns one row: what an administrator must correct or "", and whether a setup is due. */
void warm_sql_inspect(struct text *sql, const char *reader);
void warm_sql_set_up(struct text *sql, const char *reader);

/* For psql on the primary. It prints the `limit` fullest chunks in file order, one in each line, or
 * the line WARM_NOT_SET_UP. */
void warm_sql_list(struct text *sql, size_t limit, int timeout_ms);
/* Reads a chunk without a lock on its relation. A missing file is no error. */
void warm_sql_read(struct text *sql, const struct warming_chunk *chunk);
