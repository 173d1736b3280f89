#pragma once
/* Skips OIDs whenever a server opens as a primary (W3). A crash can leave a relation's file whose
 * number no WAL has reserved, and a standby that has such a file replays into it. */
#include "sidecar/postgres/upkeep.h"

/* A query that uses up `n` OIDs. */
#define OID_GAP_SQL(n)                                                                             \
    "SELECT max(pg_nextoid('pg_am', 'oid', 'pg_am_oid_index')) FROM generate_series(1, " #n ")"

void oid_gap_init(struct upkeep *upkeep, const struct pg_server *server);
/* Call in every cycle. */
void oid_gap_update(struct upkeep *upkeep, const struct view *view);
