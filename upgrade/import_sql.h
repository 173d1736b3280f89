#pragma once
/* The part of an import that pg_dump does not cover, or covers only for a superuser: roles, and the
 * properties of databases. Does no I/O. */

/* For the source, from version 9.5 on. Each returns one JSON value. */
extern const char import_read_roles_sql[], import_read_database_sql[];

/* For the new cluster. They read the psql variables plan, roles and db, and return warnings. */
extern const char import_create_roles_sql[], import_create_database_sql[];
extern const char import_finish_database_sql[], import_finish_roles_sql[];
