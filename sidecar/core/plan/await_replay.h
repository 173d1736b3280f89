#pragma once
/* A promotion first replays all received WAL. A planned handover therefore waits while clients can
 * still write, in rounds: each lasts until the successor has replayed the WAL that existed at its
 * beginning. The successor's estimate (cluster/replay_time.h) only decides on a refusal. */
#include "sidecar/core/decision.h"
#include "sidecar/core/run.h"

enum { AWAIT_REPLAY_MS = 60000 }; /* less than pgvigilctl waits for one phase of a switchover */

/* False for a failover, and for the way out of a stalled or damaged primary. */
bool handover_can_wait(const struct view *view);

/* Should the handover begin to wait, or go on waiting? */
bool await_replay_is_due(const struct view *view);
/* Once per cycle, before the decision. It advances the rounds in run->memory. */
void await_replay_update_memory(struct view *view, struct run *run);
/* The wait has only just begun, so a warm successor is about to end it. */
bool await_replay_is_brief(const struct view *view);
/* Returns true, with the decision, if the wait has left too much replay for a switchover to
 * decision->peer. */
bool await_replay_refuse(const struct view *view, struct decision *decision);
