#pragma once
/* The last leader has every commit, unless its data has lost WAL, as after the return to a snapshot.
 * The confirmed position (S7) shows that only up to the last renewal, so it also asks the other
 * members, and does not lead while one of them has more of its history (V4). */
#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* A checkpoint record and a page header. No transaction fits beside the record. */
enum { SHUTDOWN_RECORD_MAX = 168 };

/* This member was the last primary, and another is known to have more of its WAL. */
bool last_leader_is_passed(const struct view *view);

/* For a former primary that runs as a standby and races. Returns true if it has to wait. */
bool last_leader_decide_wait(const struct view *view, struct decision *decision);

/* For a stopped leader that holds the key and may restart in place. Returns true if it first has to
 * ask the other members, to read its WAL, or to release the key. */
bool last_leader_decide_check(const struct view *view, struct decision *decision);

/* The position that the WAL of that stopped leader must reach. */
lsn_t last_leader_required_lsn(const struct view *view);
