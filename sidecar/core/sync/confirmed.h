#pragma once
/* Computes the confirmed position: WAL that the synchronous standbys have flushed. The leader
 * publishes it in etcd, and a new primary must contain it (S7). */
#include <stddef.h>

#include "sidecar/core/view/view.h"

/* Recent record boundaries of the local WAL, newest last. The confirmed position must be a
 * boundary, because a standby's flush position may lie inside a record and a restarted standby
 * keeps only whole records. A zeroed struct is empty. */
enum { WAL_BOUNDARIES_MAX = 16 };
struct wal_boundaries {
    size_t n;
    lsn_t at[WAL_BOUNDARIES_MAX];
};

/* Remembers the newest WAL record boundary, unless it is LSN_NONE. Called in every cycle. */
void confirmed_add_record_boundary(struct wal_boundaries *boundaries, lsn_t boundary);
/* Returns the position on view->pg.timeline to publish with the next lease renewal, or LSN_NONE if
 * there is nothing new. */
lsn_t confirmed_lsn_to_publish(const struct wal_boundaries *boundaries, const struct view *view);
