#pragma once
/* A standby's rounds of standby_warm_size (core/upkeep/warming.h): psql fetches the list from the
 * primary, and the local server reads the files. A cache that the sidecar filled itself would count
 * against the sidecar's memory limit.
 *
 * Each megabyte is a transaction of its own. That is the longest that a recovery conflict, a barrier
 * or a shutdown waits, and that hot_standby_feedback sees its snapshot. */
#include "sidecar/postgres/server.h"

struct warm_reader;

struct warm_reader *warm_reader_new(const struct pg_server *server);
struct warm_reader *warm_reader_free(struct warm_reader *reader);
/* Call in every cycle, before the decision: it ends a round that a plan must not wait for. There
 * are no rounds while the server is `crowded` (routine.h). */
void warm_reader_update(struct warm_reader *reader, const struct view *view, bool crowded);
/* Repeats a failed round at once. */
void warm_reader_reload(struct warm_reader *reader);
/* Sets `warming`, `warming_progress` and, after failures, `warming_error`. */
void warm_reader_fill_facts(const struct warm_reader *reader, struct pg_facts *facts);
