#pragma once
/* A promotion first replays all received WAL. A planned handover therefore waits while clients can
 * still write, for as long as the successor's estimate (cluster/replay_time.h) falls. */
#include "sidecar/core/decision.h"
#include "sidecar/core/plan/plan.h"

enum { AWAIT_REPLAY_MS = 60000 }; /* less than pgvigilctl waits for one phase of a switchover */

/* False for a failover, and for the way out of a stalled or damaged primary. */
bool handover_can_wait(const struct view *view);

/* A stop names no candidate, so it waits for the slowest of those that may win the leader race. */
const char *await_replay_slowest(const struct view *view, const char *successor);
/* Should the handover to this member begin to wait, or go on waiting? */
bool await_replay_is_useful(const struct view *view, const char *successor);
/* Once per cycle, before the decision. `step` is the running one, or NULL. */
void await_replay_update_memory(struct view *view, enum action running, const struct step *step);
/* Returns true, with the decision, if the wait has left too much replay for a switchover to
 * decision->peer. */
bool await_replay_refuse(const struct view *view, struct decision *decision);
