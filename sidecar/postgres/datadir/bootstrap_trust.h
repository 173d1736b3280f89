#pragma once
/* A restored data directory has the passwords of its source. Until the sidecar has set the
 * configured password, a trust line at the top of pg_hba.conf lets it connect from this host.
 * <state_dir>/bootstrap_trust holds that line for as long as it is needed. All functions except
 * bootstrap_trust_line block, and must run in the thread pool. */
#include "sidecar/postgres/datadir/paths.h"

#define BOOTSTRAP_TRUST_COMMENT " # pgvigil: until the password is set"

/* Returns the trust line, which the caller frees. Returns NULL if the login does not use a
 * password, or would refuse a server that asks for none. */
char *bootstrap_trust_line(const struct pg_paths *paths, const struct config_login *superuser);

/* Saves the trust line in the state directory, for bootstrap_trust_apply. NULL removes it. */
enum err_code bootstrap_trust_begin(const struct pg_paths *paths, const char *line,
                                    struct err *err);
bool bootstrap_trust_is_on(const struct pg_paths *paths);
/* Inserts the trust line, if one is recorded. Call after pg_hba.conf was written. */
enum err_code bootstrap_trust_apply(const struct pg_paths *paths, struct err *err);
/* Removes the trust line from pg_hba.conf and the state directory. The caller reloads the
 * server. */
enum err_code bootstrap_trust_end(const struct pg_paths *paths, struct err *err);
