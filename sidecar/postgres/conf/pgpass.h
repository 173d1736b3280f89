#pragma once
/* The password file. One that the user names may be the user's own, so it keeps every other line, and
 * pgvigil's come after those that name a host, between two comments. Such a line may be stale and
 * name a member, so pgvigil's logins use <file>.pgvigil, which has only its lines. Without a password,
 * no file is written. The functions that take `lines` block, and must run in the thread pool. */
#include "sidecar/postgres/datadir/paths.h"

/* The file that has the password of `login`. NULL leaves it to libpq, which reads ~/.pgpass. */
const char *pgpass_file_for(const struct pg_paths *paths, const struct config_login *login);
/* The same for a script's environment. The caller frees it. */
char *pgpass_variable(const struct pg_paths *paths, const struct config_login *login);

/* Makes `lines` pgvigil's part of the file, with the mode that libpq requires. */
enum err_code pgpass_write(const struct pg_paths *paths, const char *lines, struct err *err);
bool pgpass_differs(const struct pg_paths *paths, const char *lines);
/* Restores the mode without which libpq ignores the file. False if a needed file is missing. */
bool pgpass_check(const struct pg_paths *paths, const char *lines);
