#pragma once
/* An *unmanaged* server runs on this member's data directory without being the guard's child, usually
 * because an administrator ran pg_ctl start in a pause. No deadline fences it (L8). */

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

/* Must this member set the flag that keeps the others from being promoted? During a pause an
 * administrator can start its data as a primary at any time, also while the sidecar is down. */
bool unmanaged_needs_suspension_flag(const struct view *view);

/* May the fencing suspension flag be cleared (L8, I2)? It may if no server runs on this data
 * directory and an administrator is no longer free to start one. */
bool unmanaged_may_clear_suspension(const struct view *view);

/* Returns true if this standby streams from the last leader while that leader's sidecar is down,
 * which means that the server was started by hand. */
bool unmanaged_last_leader_runs(const struct view *view);

bool rule_stop_unmanaged(const struct view *view, struct decision *decision);

/* Updates the part of view->memory.pause that concerns such servers. */
void unmanaged_update_memory(struct view *view);
