#pragma once
/* Members of a standby cluster with a timeline that its promotion would discard. Either of two
 * diverged members can be the sound one, whichever has the higher number. */
#include "sidecar/core/view/view.h"

/* Call once per cycle, on every member. */
void other_timelines_remember(struct view *view);
/* Returns such a member, which may be absent, or NULL. */
const char *other_timelines_member(const struct view *view);
/* Returns a registered member whose WAL is not known, or NULL. */
const char *other_timelines_unreported(const struct view *view);
/* Could a member soon turn out to be one? */
bool other_timelines_are_uncompared(const struct view *view);

/* The highest timeline that a member reports or that this promotion has given up. */
uint32_t other_timelines_highest(const struct view *view);
/* Returns that number if a standby cluster has yet to record it in pgvigil/reserved, or else 0. Its
 * promotion must skip the number even if the member that has it is gone by then (V3). */
uint32_t other_timelines_to_reserve(const struct view *view);
