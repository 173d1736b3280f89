#pragma once
/* Decides whether a new cluster would get initdb's default authentication, which is trust: every
 * local account could then log in as the superuser. No I/O. */
#include "settings/settings.h"

#define INITDB_TRUST_REMEDY                                                                        \
    "Set postgresql.authentication.superuser.password, or choose the authentication with "         \
    "postgresql.pg_hba, or with auth (or auth-local and auth-host) in bootstrap.initdb"

/* True without a superuser password, unless initdb's options name the method for both kinds of
 * connection, or its pg_hba.conf is replaced. bootstrap.pg_hba does not count, because those lines
 * follow initdb's. */
bool initdb_would_trust(const struct config *config, const struct settings *settings);
