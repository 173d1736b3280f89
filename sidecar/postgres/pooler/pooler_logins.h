#pragma once
/* Logs in through the poolers after a declared role's password has changed. PgBouncer opens server
 * connections with the SCRAM keys of the last client login. With outdated keys, the next switchover
 * would disconnect the role's clients.
 *
 * Only a pooler that is connected as the role gets a login, and it never learns the password. */
#include "sidecar/core/plan/poolers.h"
#include "sidecar/postgres/server.h"

struct pooler_logins;

/* Both arguments are borrowed. */
struct pooler_logins *pooler_logins_new(const struct pg_server *server,
                                        const struct pooler_roster *roster);
struct pooler_logins *pooler_logins_free(struct pooler_logins *logins);
void pooler_logins_add(struct pooler_logins *logins, const char *role, const char *password);
