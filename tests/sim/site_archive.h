#pragma once
/* In some seeds a standby cluster has an archive, in which a promoted copy has left a history. The
 * members start without restore_command there, and get it by a reload. Recovery never follows the copy. */
#include "tests/sim/sim.h"

bool site_archive_is_modelled(const struct sim *sim);
void site_archive_fetch_histories(struct sim *sim, int i);
/* Call after the rest of the node's view of PostgreSQL is filled. */
void site_archive_fill_view(struct sim *sim, int i, struct pg_view *view);
/* An operator restarts each standby leader once, because few faults do while the cluster has that role. */
void site_archive_after_cycle(struct sim *sim, int i);
/* The stopped server has that history in pg_wal. */
bool site_archive_offers_copy(const struct sim *sim, int node);
