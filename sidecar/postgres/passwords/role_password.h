#pragma once
/* Compares a password with pg_authid.rolpassword, and sets it if it differs. The password itself is
 * never sent to the server. */

#include "base/text.h"
#include "settings/config.h"

struct session;

enum password_match {
    PASSWORD_SAME,
    PASSWORD_OTHER,
    /* The password is not ASCII, so SASLprep (which libpq does not export) may have changed it
     * before it was hashed; or the verifier has too many iterations to check on the loop. */
    PASSWORD_UNKNOWN,
};

/* Compares `password` with `stored`, a SCRAM or MD5 verifier (NULL or "": the role has none). */
enum password_match password_matches(const char *role, const char *password, const char *stored);

/* Appends "ALTER ROLE ... PASSWORD '<SCRAM verifier>';" unless the password is PASSWORD_SAME.
 * Returns whether it did. The session must be connected. */
bool role_password_add_sql(struct text *sql, const struct session *session, const char *role,
                           const char *password, const char *stored);

/* Appends SQL that creates pgvigil's replication or rewind role if it is missing, and gives it the
 * attributes and privileges that Patroni does, but no password. Adds nothing for the superuser.
 * Idempotent. */
void role_add_create_sql(struct text *sql, const struct config_postgresql *pg, const char *role);
