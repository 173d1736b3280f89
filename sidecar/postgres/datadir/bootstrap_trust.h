#pragma once
/* Restored data have the passwords of their source. Until the sidecar has set the configured one, the first
 * line of pg_hba.conf lets it in from this host without one. <state_dir>/bootstrap_trust holds that line for
 * as long as it is needed. Everything but bootstrap_trust_line blocks: thread pool only. */
#include "sidecar/postgres/datadir/place.h"

/* Heap; NULL if the login does not depend on a password, or would refuse a server that asks for none. */
char *bootstrap_trust_line(const struct place *place, const struct config_login *superuser);

/* `line` NULL: none is needed. */
enum err_code bootstrap_trust_begin(const struct place *place, const char *line, struct err *err);
bool bootstrap_trust_is_on(const struct place *place);
/* After pg_hba.conf was written: puts the line in, if one is needed. */
enum err_code bootstrap_trust_apply(const struct place *place, struct err *err);
/* Removes it permanently. The caller reloads the server. */
enum err_code bootstrap_trust_end(const struct place *place, struct err *err);
