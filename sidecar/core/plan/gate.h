#pragma once
/* The gate of I2. A plan passes it, on the newest view, before each step that replaces a running
 * leader, resets /sync, gives up data or chooses a timeline. The rules ask the same questions in
 * advance, so that they wait with a reason instead of starting a plan that would be refused.
 * Fencing and the demotion of L2 are never held. */
#include "sidecar/core/plan/await.h"
#include "sidecar/core/run.h"

enum gate_verdict {
    GATE_OPEN,
    GATE_PENDING, /* evidence is being gathered; a long wait raises an alarm */
    GATE_CLOSED,
    GATE_YIELDS, /* the plan ends without a failure, and the rules go on with its request */
};

struct gate {
    enum gate_verdict verdict;
    const char *why; /* static; NULL with GATE_OPEN */
};

/* May step `at` of the plan begin? `memory` has what its earlier steps have found. */
struct gate gate_for_step(const struct view *view, const struct plan *plan, size_t at,
                          const struct plan_memory *memory);
/* Records in view->memory whether the running plan waits for the leader's search for damage. */
void gate_note_wait(struct view *view, const struct run *run);
/* Makes that wait the reason of the decision. */
void gate_explain_wait(const struct view *view, struct decision *decision);

/* May this member's copy become the cluster's? */
struct gate gate_for_leading(const struct view *view);
/* Publishes that verdict, and the findings behind it. */
void gate_fill_member(const struct view *view, struct member *member);
/* May member `name` take over from this one? */
struct gate gate_for_survivor(const struct view *view, const char *name);
/* Replaces a decision to give up data for a damaged leader's by a wait. */
void gate_review(const struct view *view, struct decision *decision);

/* Must a promotion ask the archive for its timelines, because etcd may have been set back (V3)? */
bool gate_asks_archive(const struct view *view);
/* Returns the highest timeline that a promotion must not use (V3). */
uint32_t gate_used_timeline(const struct view *view, const struct plan_memory *memory);

void gate_update_memory(struct view *view);
