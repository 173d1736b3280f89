#pragma once
/* Raises foreign-timeline if restore_command delivers WAL that this primary has not written. The
 * archive may have been away when the timeline was chosen (V2, V3), so the primary asks until
 * archiving has worked, and again while it is stuck. */
#include "cluster/archive.h"
#include "sidecar/postgres/datadir/scan.h"

struct archive_conflict;

struct archive_conflict *archive_conflict_new(const struct pg_server *server,
                                              const struct scan_result *found);
void archive_conflict_free(struct archive_conflict *conflict);
/* Call once per cycle. `ledger` is NULL unless this member is the primary. */
void archive_conflict_update(struct archive_conflict *conflict, const struct view *view,
                             const struct archive_ledger *ledger, bool stuck);
/* Raises the alarm for the archived file `name`. */
void archive_conflict_raise(struct alarms *alarms, const char *name);
