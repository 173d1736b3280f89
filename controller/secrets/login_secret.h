#pragma once
/* The content of a Secret with which an application logs in: host, port, user, password, dbname,
 * uri, jdbc-uri, read-uri, read-jdbc-uri and ca.crt. */
#include "json/json.h"

struct login_defaults {
    const char *release, *ns;
    int port;
    const char *user, *dbname;
    const char *password; /* replaces the Secret's; NULL: keep it, or generate one */
    const char *ca;       /* replaces the Secret's; NULL: keep what is there */
    bool pooler;          /* adds pooler-host, pooler-uri and pooler-jdbc-uri */
};

/* Generates a password of 32 random letters and digits. Returns a new reference. */
json_t *login_secret_generate_password(void);
/* Returns true for a login Secret of this release, or for a part of one that was prepared or
 * restored for the controller to complete. A password alone could be anybody's. */
bool login_secret_is_recognized(const json_t *data, const char *release, const char *user);
/* The keys to write, given those in `data` (NULL: no Secret); new reference, possibly empty.
 * Existing values stay, except that the password in the URIs follows the key `password`, and
 * ca.crt follows the servers'. */
json_t *login_secret_updates(const json_t *data, const struct login_defaults *defaults);
