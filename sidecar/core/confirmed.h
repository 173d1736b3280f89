#pragma once
/* S7: the position that the leader publishes as confirmed. */
#include <stddef.h>

#include "sidecar/core/view.h"

/* Recent record boundaries of the local WAL, newest last. A standby's flush position may lie inside a record,
 * and after a restart it has whole records only. All zero is empty. */
enum { WAL_BOUNDARIES_MAX = 16 };
struct wal_boundaries {
    size_t n;
    lsn_t at[WAL_BOUNDARIES_MAX];
};

/* On the leader, in every cycle: the newest known boundary, or LSN_NONE. */
void confirmed_note_boundary(struct wal_boundaries *boundaries, lsn_t boundary);
/* A position on view->pg.timeline for the next renewal; LSN_NONE: there is nothing new to publish. */
lsn_t confirmed_next(const struct wal_boundaries *boundaries, const struct view *view);
