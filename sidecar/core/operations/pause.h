#pragma once
/* Which stopped servers are started in a pause (docs/operate/maintenance.md). What a paused member may
 * do towards leading is its mandate (core/election/takeover.h). */

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

/* A request needs this member's stopped server to be started, although the cluster is paused. */
bool pause_start_is_requested(const struct view *view);

/* Another member leads, and nothing starts its server. */
bool pause_keeps_leader_down(const struct view *view);

/* Called in every cycle before the decision: updates view->memory.pause. */
void pause_update_memory(struct view *view);
/* Updates view->memory.pause after a plan for `action` has succeeded. */
void pause_note_plan_success(struct view *view, enum action action);
