#pragma once
/* Adjusts pg_dump's script for the new cluster. It changes only whole statements that pg_dump has
 * composed itself, and never what is quoted: bodies, defaults, comments and names. Does no I/O. */
#include "base/text.h"

/* Begins the server's warning about a statement that was skipped. */
#define IMPORT_SCRIPT_SKIPPED "skipped by pgvigil: "

/* Appends the result. With `as_owner`, the role in the psql variable owner creates everything but
 * the extensions. */
void import_script_adapt(const char *script, bool as_owner, struct text *sql);
