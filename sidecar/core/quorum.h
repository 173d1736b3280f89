#pragma once
/* Quorum commit on the primary: who the voters are, how many of them a commit waits for, and what /sync
 * says while that changes (design part 5, S8). The leader race is in core/vote.h. */
#include <stdbool.h>

#include "cluster/sync_state.h"
#include "sidecar/core/view.h"

/* The mode is quorum, or /sync or synchronous_standby_names still is in its form. */
bool quorum_in_use(const struct view *view);

/* The voters that stay; `ret_why` says why one leaves ("" when all stay). */
struct names quorum_keep(const struct view *view, char ret_why[LIMIT_REASON]);

/* The k of "ANY k" for the standbys that stay. It never raises the number in /sync. 0 in mode on. */
int quorum_any_for(const struct view *view, const struct names *kept);

/* The k of "ANY k" that belongs to /sync as it is. 0 if the plain list does. */
int quorum_any_in_sync(const struct view *view);

/* The voters with those that may join now, and as many confirmations as they can give. False: /sync says
 * that already. */
bool quorum_grown(const struct view *view, struct commit_rule *ret_rule);

/* What /sync must say while synchronous_standby_names changes to `target`: every commit that is
 * acknowledged before, during or after the change meets this rule. */
struct commit_rule quorum_interim(const struct view *view, const struct commit_rule *target);
