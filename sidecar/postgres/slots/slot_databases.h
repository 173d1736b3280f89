#pragma once
/* Translates the databases in the settings `slots` and `ignore_slots` to their stored names
 * (postgres/database_name.h), by which the server reports a slot. It asks the server only about
 * names that are not ASCII, and again every few seconds, since a database may be created later. */
#include <jansson.h>

#include "sidecar/postgres/server.h"

struct slot_databases;

struct slot_databases *slot_databases_new(const struct pg_server *server);
struct slot_databases *slot_databases_free(struct slot_databases *databases);

/* Call in every cycle. Returns true if a translation has changed since the last call. */
bool slot_databases_update(struct slot_databases *databases);
/* Replaces the names to look up by those of the current settings. Returns new references to
 * translated copies of them, in which a name need not be UTF-8. */
void slot_databases_translate(struct slot_databases *databases, json_t **ret_slots,
                              json_t **ret_ignored);
/* False until the server has answered for every name. */
bool slot_databases_are_known(const struct slot_databases *databases);
