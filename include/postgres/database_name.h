#pragma once
/* A login must give a database's name as it is stored, which is in the encoding of the database in
 * which it was created. Configuration and command lines have it in UTF-8. */

#include "base/text.h"

/* Begins a query that returns names as they are stored, whatever the client's encoding. */
#define DATABASE_NAME_UNCONVERTED "SET LOCAL client_encoding = 'SQL_ASCII';"

/* False if the name is the same in every encoding. */
bool database_name_needs_lookup(const char *name);
/* Appends a query for the stored name of the database that the session's own encoding calls `name`.
 * If there is no row, or an error of class 22, only the bytes of `name` itself can be meant. */
void database_name_lookup_sql(const char *name, struct text *sql);
