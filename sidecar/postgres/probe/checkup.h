#pragma once
/* Periodically asks the server about slow dangers: limits that are nearly reached, damaged pages,
 * wraparound and collation versions. It only raises alarms, and has a session of its own, so that it
 * never delays the probe. */
#include "sidecar/postgres/server.h"

struct checkup;

struct checkup *checkup_new(const struct pg_server *server);
struct checkup *checkup_free(struct checkup *checkup);
/* Call in every cycle. Nothing is asked while clients wait for this server's promotion. */
void checkup_update(struct checkup *checkup, const struct view *view);
/* The databases whose collation version differs from this server's, or "". */
const char *checkup_collations(const struct checkup *checkup);
/* True if nearly all connections were in use in the last round. */
bool checkup_lacks_connections(const struct checkup *checkup);
