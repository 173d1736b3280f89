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
