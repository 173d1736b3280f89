#pragma once
/* When a member searches its databases for damage, and how it reports some (H2). The consequences
 * are in core/plan/gate.h. */
#include "cluster/alarm.h"
#include "sidecar/core/decide.h"

/* Returns a set of signs that this copy may soon replace another. A new one calls for a search. */
uint32_t damage_occasions(const struct view *view);
/* So does a new value of this: a member writes a data ID just before it rewinds or clones (S2). */
int64_t damage_last_copy_revision(const struct view *view);
/* How long the gate waits for that search. `passed_again` counts the databases that it has found
 * sound; it is 0 for a postmaster's first search, and while a finding is being confirmed. */
int64_t damage_patience_ms(const struct view *view, unsigned passed_again);

void damage_fill_member(const struct view *view, struct member *member);
void damage_raise_alarm(struct alarms *alarms, const struct view *view,
                        const struct decision *decision);
