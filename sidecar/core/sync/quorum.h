#pragma once
/*
 * Quorum commit on the primary (S8): which standbys are voters, how many of them a commit waits
 * for, and the contents of /sync while that changes. The leader race is in core/election/vote.h.
 */

#include "cluster/sync_state.h"
#include "sidecar/core/view/view.h"

/* The mode is quorum, or /sync or synchronous_standby_names still has a quorum value. */
bool quorum_in_use(const struct view *view);

/* Returns the voters that stay. `ret_why` gets the reason why one is removed, or "". */
struct names quorum_voters_to_keep(const struct view *view, char ret_why[LIMIT_REASON]);

/* The k of "ANY k" for the standbys that stay, at most the k in /sync. 0 in mode "on". */
int quorum_size_for_standbys(const struct view *view, const struct names *kept);

/* The k of "ANY k" that matches the current /sync, or 0 if a plain list of names matches it. */
int quorum_size_in_sync_key(const struct view *view);

/* Computes the "ANY k (names)" rule after adding the standbys that may join now, with k raised as
 * far as voters have caught up. Returns false if /sync has that rule already, or there are no
 * voters. */
bool quorum_rule_with_new_standbys(const struct view *view, struct commit_rule *ret_rule);

/* Returns the "k of these standbys" rule for /sync while synchronous_standby_names changes to
 * `target`. Every commit that is acknowledged before, during or after the change meets this
 * rule. */
struct commit_rule quorum_interim_rule(const struct view *view, const struct commit_rule *target);
