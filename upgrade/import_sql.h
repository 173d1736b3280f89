#pragma once
/* The part of an import that pg_dump does not cover, or covers only for a superuser: roles, and the
 * properties of databases. Does no I/O. */
#include "base/text.h"

/* For the source, from version 10 on. Each returns one JSON value. */
extern const char import_read_roles_sql[], import_read_database_sql[];

/* For the new cluster. They read the psql variables plan, roles and db, and return warnings. */
extern const char import_create_roles_sql[], import_create_database_sql[];
extern const char import_finish_database_sql[], import_finish_roles_sql[];

/* Appends pg_dump's script for a schema, adjusted for the new cluster. With `as_owner`, the role in
 * the psql variable owner creates everything but the extensions. */
void import_sql_adapt_schema(const char *script, bool as_owner, struct text *sql);
