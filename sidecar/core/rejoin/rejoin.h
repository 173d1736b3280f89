#pragma once
/* Decides the measures that shorten a former primary's way back: handing over its unsent WAL (W1),
 * and keeping no recycled segments for pg_rewind to copy (W2). Also the restart that spares a standby a clone. */
#include "sidecar/core/view/view.h"

/* For a leader at the moment it releases the key; a planned stop may have ended in a kill. */
bool rejoin_follows_crash(const struct view *view);
bool rejoin_offers_wal(const struct view *view);
/* For a standby that acquires the key. */
bool rejoin_fetches_wal(const struct view *view);

/* Once per cycle. Maintains memory.rewinder, and requests that restart. */
void rejoin_update_memory(struct view *view);
/* Should this primary remove old segments instead of recycling them? */
bool rejoin_suspends_recycling(const struct view *view);
/* Recovery that has read the history of timeline 2 refuses the leader's 3 unless that descends from it,
 * and chooses again only at a start. PostgreSQL does not show its aim, so one restart is tried. */
bool rejoin_may_aim_at_skipped_timeline(const struct view *view);
