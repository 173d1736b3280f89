#pragma once
/* Decides what this member does next, as a pure function of the view. It evaluates a list of small
 * named rules, and the first that applies wins (docs/internals/design.md, "The cycle"). */
#include <stddef.h>

#include "sidecar/core/decision.h"
#include "sidecar/core/view/view.h"

struct decision decide(const struct view *view);

/* Adjusts a decision that has to wait for the plan of `running`. The rules see a data directory
 * that is being rewound or replaced as damaged, so this withdraws their advice to reinitialize
 * it. */
void decision_defer(struct decision *decision, enum action running);

enum { DECIDE_RULES_MAX = 80 }; /* the size of tables indexed by rule */

/* Returns the name of the rule at `index` in evaluation order, or NULL past the last rule. */
const char *decide_rule_name(size_t index);
