#pragma once
/* Manual operations in pause (docs/operate/maintenance.md). An *unmanaged* server runs on this
 * member's data directory without being the guard's child, usually because an administrator ran
 * pg_ctl start. No deadline fences it. */
#include <stdbool.h>

#include "sidecar/core/decide.h"
#include "sidecar/core/view/view.h"

/* A request needs this member's stopped server to be started, although the cluster is paused. */
bool pause_start_is_requested(const struct view *view);

/* May the fencing suspension flag be cleared (L8, I2)? It may if no server runs on this data
 * directory and an administrator is no longer free to start one. */
bool pause_may_clear_suspension(const struct view *view);

/* Returns true if this standby streams from the last leader while that leader's sidecar is down,
 * which means that the server was started by hand. */
bool pause_last_leader_runs_unmanaged(const struct view *view);

/* Carries out or refuses a failover request on a paused leader whose server is down. Returns false
 * if there is no such request. */
bool pause_decide_failover_request(const struct view *view, struct decision *decision);

/* Called in every cycle before the decision: updates view->memory.pause. */
void pause_update_memory(struct view *view);
/* Updates view->memory.pause after a plan for `action` has succeeded. */
void pause_note_plan_success(struct view *view, enum action action);
